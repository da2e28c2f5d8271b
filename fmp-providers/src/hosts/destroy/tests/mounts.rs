//! Tests a removal with real mounts and links. Each command runs in its own mount namespace, so this computer's mounts don't
//! change.

use std::os::unix::fs::symlink;

use super::{others::digests, *};
use crate::prerequisites::has_user_namespaces;

/// The data folders of a node.
const FOLDERS: [&str; 3] = ["/var/lib/containerd", "/var/lib/kubelet", "/var/lib/etcd"];

/// A main with data in its folders. `/outside` is foreign.
fn main_with_data() -> Lab {
    let lab = Lab::new();
    lab.write_file("/var/lib/fmp/cluster-id", "ours\n");
    for unit in ["containerd.service", "kubelet.service"] {
        lab.write_file(&format!("/var/lib/fmp/ledger/unit%2F{unit}"), &format!("kind unit\nunit {unit}\n"));
    }
    lab.write_file("/var/lib/fmp/ledger/etcd-member", "kind etcd-member\n");
    lab.write_file("/var/lib/fmp/ledger/key", "kind certificate\nsecret /var/lib/kubelet/pki/kubelet.key\n");
    lab.write_file("/outside/data", "precious");
    lab.add_program("systemctl", "true");
    lab
}

fn write_data(lab: &Lab) {
    for path in
        ["containerd/io.containerd.x/data", "kubelet/pods/1/data", "kubelet/pki/kubelet.key", "etcd/member/data"]
    {
        lab.write_file(&format!("/var/lib/{path}"), "ours");
    }
    std::fs::create_dir_all(lab.path("a", r"/var/lib/kubelet/pods/a 2\c/volume")).unwrap();
    std::fs::create_dir_all(lab.path("a", "/run/containerd/rootfs")).unwrap();
    std::fs::create_dir_all(lab.path("a", "/var/lib/containerd/io.containerd.x/fs")).unwrap();
}

/// Mounts foreign folders inside the data folders, as the kubelet does with volumes.
const VOLUMES: &str = r"mount --bind outside 'var/lib/kubelet/pods/a 2\c/volume' && mount --bind outside run/containerd/rootfs
mount --bind outside var/lib/containerd/io.containerd.x/fs && mount -t tmpfs none var/lib/containerd/io.containerd.x/fs";

/// Returns the mount points on host `a` that the last command has left.
fn mounts_left(lab: &Lab) -> Vec<String> {
    let root = lab.path("a", "").canonicalize().unwrap().to_str().unwrap().to_owned();
    let left = lab.read("/mounts-left");
    left.lines().filter_map(|path| path.strip_prefix(&root)).map(str::to_owned).collect()
}

#[tokio::test]
async fn what_is_mounted_in_data_folders_is_kept_also_behind_links() {
    if !has_user_namespaces() {
        return;
    }
    for link in [None, Some("/var/lib"), Some("/var"), Some(FOLDERS[0]), Some(FOLDERS[1]), Some(FOLDERS[2])] {
        let lab = main_with_data();
        if let Some(link) = link {
            let (from, to) = (lab.path("a", link), lab.path("a", "/disk/place"));
            std::fs::create_dir_all(to.parent().unwrap()).unwrap();
            std::fs::create_dir_all(&from).unwrap();
            std::fs::rename(&from, &to).unwrap();
            symlink(&to, &from).unwrap();
        }
        write_data(&lab);
        lab.mount(VOLUMES);
        assert_eq!(destroy(&lab).await, Applied::Done, "{link:?}");
        assert_eq!(lab.read("/outside/data"), "precious", "{link:?}");
        assert_eq!(mounts_left(&lab), Vec::<String>::new(), "{link:?}");
        for folder in &FOLDERS[..2] {
            assert!(lab.path("a", folder).symlink_metadata().is_err(), "{folder} is left, {link:?}");
        }
        assert!(!lab.path("a", "/var/lib/etcd/member").exists(), "{link:?}");
        // The target of a link belongs to the user who made the link, so its data stays. But keys are deleted there.
        let is_kept = link.is_some_and(|link| FOLDERS[..2].contains(&link));
        let data = ["/disk/place/io.containerd.x/data", "/disk/place/pods/1/data"];
        assert_eq!(data.iter().any(|data| lab.path("a", data).exists()), is_kept, "{link:?}");
        assert!(!lab.path("a", "/disk/place/pki/kubelet.key").exists(), "{link:?}");
    }
}

/// The user has mounted a disk for one program. The folder of another program is a link to a disk that also holds the user's own
/// files.
#[tokio::test]
async fn mounts_of_a_person_stay() {
    if !has_user_namespaces() {
        return;
    }
    let lab = main_with_data();
    write_data(&lab);
    std::fs::create_dir_all(lab.path("a", "/disk/theirs")).unwrap();
    std::fs::remove_dir_all(lab.path("a", FOLDERS[1])).unwrap();
    symlink(lab.path("a", "/disk"), lab.path("a", FOLDERS[1])).unwrap();
    lab.mount("mount --bind outside var/lib/containerd && mount --bind outside disk/theirs");
    assert_eq!(destroy(&lab).await, Applied::Done);
    assert_eq!(lab.read("/outside/data"), "precious");
    assert_eq!(mounts_left(&lab), ["/var/lib/containerd", "/disk/theirs"]);
}

/// A process uses the volume, or the program that unmounts it does not end.
#[tokio::test]
async fn nothing_is_removed_while_a_mount_does_not_end() {
    if !has_user_namespaces() {
        return;
    }
    let busy = "mount --bind outside var/lib/kubelet/pods/1 && exec 7<var/lib/kubelet/pods/1/data";
    let hangs = "mount --bind outside var/lib/kubelet/pods/1 && mkdir -p programs && cp hanging programs/umount";
    for mounts in [busy, hangs] {
        let lab = main_with_data();
        lab.add_variables(&["FMP_PATIENCE_S=1"]);
        write_data(&lab);
        lab.write_file("/hanging", "#!/bin/sh\nexec sleep 1000\n");
        std::fs::set_permissions(lab.path("a", "/hanging"), std::os::unix::fs::PermissionsExt::from_mode(0o755))
            .unwrap();
        lab.mount(mounts);
        let before = digests(&lab);
        let failure = lab.provider.destroy(&lab.cx, &"a".parse().unwrap(), "ours").await.unwrap_err().to_string();
        assert!(failure.contains("/var/lib/kubelet/pods/1 is still mounted"), "{failure}");
        let changed = ["/var/lib/fmp/epoch"].map(|path| lab.path("a", path).to_str().unwrap().to_owned());
        let mut after = digests(&lab);
        after.retain(|path, _| !changed.contains(path));
        assert_eq!(after, before);
        // After the file system was unmounted, the same command succeeds.
        lab.mount("rm -f programs/umount");
        assert_eq!(destroy(&lab).await, Applied::Done);
    }
}
