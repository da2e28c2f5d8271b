//! Tests of nodes with separate disks: which directories are mounted, and which resources come after the mounts.

use std::collections::BTreeSet;

use crate::{
    graph::Desired,
    profile::Profiles,
    resource::{Filesystem, Resource, ResourceId, Volume, lvm::LogicalVolume},
    role::{
        lower, paths,
        testing::{bundle, cluster, empty_observation, node, text},
    },
    spec::{SettingsVersion, Spec, Storage, Volumes},
};

const DISK: &str = "/dev/disk/by-id/wwn-0x5000c500a1b2c3d4";

/// A cluster in which `work-1` has a disk for the directories `mounts`. `work-2` has no disk.
fn cluster_with_disk(mounts: &[&str]) -> Spec {
    let mut spec = cluster("1.29.15", "flannel");
    let mounts = mounts.iter().map(|mount| (*mount).to_owned()).collect();
    spec.storage = Some(Storage { filesystem: Filesystem::Xfs, logical: None, mounts });
    spec.nodes.get_mut("work-1").unwrap().disks.insert(DISK.to_owned());
    spec
}

fn lowered(spec: &Spec) -> Desired {
    lower(spec, &bundle("1.29.15"), &empty_observation(spec)).unwrap().desired
}

fn volume(desired: &Desired, name: &str) -> Option<Volume> {
    let handle = desired.find(&ResourceId::node(&node(name), paths::key::VOLUME))?;
    match desired.resource(handle) {
        Resource::Volume(volume) => Some(volume.clone()),
        other => panic!("{other:?}"),
    }
}

/// The keys of all resources on `work-1` that directly need its volume.
fn resources_on_volume(desired: &Desired) -> BTreeSet<String> {
    let volume = desired.find(&ResourceId::node(&node("work-1"), paths::key::VOLUME)).unwrap();
    let needs = desired.iter().filter(|(handle, ..)| desired.dependencies(*handle).contains(&volume));
    needs.map(|(_, id, _)| id.key.to_string()).collect()
}

#[test]
fn only_a_node_with_a_disk_has_a_volume() {
    let desired = lowered(&cluster_with_disk(&["/var/lib/kubelet"]));
    assert_eq!(volume(&desired, "work-2"), None);
    assert_eq!(volume(&desired, "main-1"), None);
    let volume = volume(&desired, "work-1").unwrap();
    assert_eq!((&*volume.disk, volume.filesystem), (DISK, Filesystem::Xfs));
    let directories: Vec<&str> = volume.mounts.iter().map(|mount| &*mount.directory).collect();
    assert_eq!(directories, ["/srv/fmp", "/var/lib/kubelet"]);
}

#[test]
fn files_come_after_the_mount_of_their_directory() {
    let desired = lowered(&cluster_with_disk(&["/var/lib/containerd", "/var/lib/kubelet"]));
    let expected = [
        "certificate/var/lib/kubelet/pki/kubelet-client.crt",
        "certificate/var/lib/kubelet/pki/kubelet.crt",
        "file/var/lib/kubelet/config.yaml",
        "unit/containerd.service",
        "unit/kubelet.service",
    ];
    assert_eq!(resources_on_volume(&desired), expected.map(str::to_owned).into());
    let with_other_mount = lowered(&cluster_with_disk(&["/data/databases"]));
    assert_eq!(resources_on_volume(&with_other_mount), BTreeSet::new());
}

#[test]
fn a_kubelet_waits_for_the_volumes_of_its_pods() {
    let mut spec = cluster_with_disk(&["/data/pods"]);
    let unit = |spec: &Spec, name: &str| text(&lowered(spec), name, "/etc/systemd/system/kubelet.service");
    assert!(unit(&spec, "work-1").contains("\nRequiresMountsFor=/var/lib/kubelet\n"));
    spec.components.volumes = Volumes::LocalPath { directory: "/data/pods".to_owned() };
    assert!(unit(&spec, "work-1").contains("\nRequiresMountsFor=/var/lib/kubelet /data/pods\n"));
    assert!(unit(&spec, "main-1").contains("\nRequiresMountsFor=/var/lib/kubelet\n"), "mains have no volume");
    assert!(resources_on_volume(&lowered(&spec)).contains("unit/kubelet.service"));
    spec.storage = None;
    spec.nodes.get_mut("work-1").unwrap().disks.clear();
    assert!(unit(&spec, "work-1").contains("\nRequiresMountsFor=/var/lib/kubelet\n"));
}

#[test]
fn data_directories_are_bind_mounts_of_the_volume() {
    let mut spec = cluster_with_disk(&["/var/lib/kubelet"]);
    let texts = |spec: &Spec| {
        let volume = volume(&lowered(spec), "work-1").unwrap();
        let texts: Vec<String> = volume.mounts.iter().map(|mount| mount.content.text.to_string()).collect();
        (volume.uuid.to_string(), texts)
    };
    let (uuid, shared) = texts(&spec);
    assert!(shared[0].contains(&format!("\nWhat=UUID={uuid}\nWhere=/srv/fmp\nType=xfs\n")), "{}", shared[0]);
    spec.profile = Profiles::shipped().load("fmp-23.12").unwrap();
    let (_, own) = texts(&spec);
    assert!(own[0].contains(&format!("\nWhat=/dev/disk/by-uuid/{uuid}\n")), "systemd waits for it: {}", own[0]);
    assert!(own[1].contains("\nWhat=/srv/fmp/var/lib/kubelet\nWhere=/var/lib/kubelet\nType=none\nOptions=bind\n"));
    assert!(own[1].contains("\nRequiresMountsFor=/srv/fmp\n"), "{}", own[1]);
}

/// A copy of the disk may have the same UUID, and a disk on the network may come long after the boot.
#[test]
fn from_settings_3_on_systemd_waits_for_the_configured_disk() {
    let mut spec = cluster_with_disk(&["/var/lib/kubelet"]);
    spec.profile = Profiles::shipped().load("fmp-23.12").unwrap();
    let of_work_node = |spec: &Spec| volume(&lowered(spec), "work-1").unwrap();
    spec.settings = SettingsVersion::V2;
    assert_eq!(of_work_node(&spec).wait, None);
    spec.settings = SettingsVersion::V3;
    let volume = of_work_node(&spec);
    let units: Vec<&str> = volume.mounts.iter().map(|mount| &*mount.content.text).collect();
    assert!(units[0].contains(&format!("\nWhat={DISK}\nWhere=/srv/fmp\nType=xfs\nOptions=nofail\n")), "{}", units[0]);
    assert!(units[1].contains("\nOptions=bind,nofail\n"), "{}", units[1]);
    let wait = volume.wait.unwrap();
    // The name is that of `systemd-escape --path --suffix=device`.
    let unit = r"dev-disk-by\x2did-wwn\x2d0x5000c500a1b2c3d4.device";
    assert_eq!(*wait.path, *format!("/etc/systemd/system/{unit}.d/fmp.conf"));
    assert_eq!(&*wait.content.text, "[Unit]\nJobRunningTimeoutSec=infinity\n");
    spec.profile = Profiles::shipped().load("local").unwrap();
    assert_eq!(of_work_node(&spec).wait, None, "machines that share a kernel have no udev");
}

#[test]
fn systemd_239_knows_every_directive_of_a_mount() {
    const MOUNT_DIRECTIVES: [&str; 7] =
        ["Description", "RequiresMountsFor", "What", "Where", "Type", "Options", "WantedBy"];
    let volume = volume(&lowered(&cluster_with_disk(&["/var/lib/kubelet", "/data"])), "work-1").unwrap();
    for line in volume.mounts.iter().flat_map(|mount| mount.content.text.lines()) {
        let directive = line.split_once('=').map(|(directive, _)| directive);
        assert!(
            line.is_empty() || line.starts_with('[') || MOUNT_DIRECTIVES.contains(&directive.unwrap_or(line)),
            "{line}"
        );
    }
}

#[test]
fn disks_joined_by_lvm_are_one_volume() {
    let mut spec = cluster_with_disk(&["/var/lib/kubelet"]);
    let plain = volume(&lowered(&spec), "work-1").unwrap();
    assert_eq!(plain.group, None);
    let logical = LogicalVolume { group: "fmp".into(), volume: "data".into() };
    spec.storage.as_mut().unwrap().logical = Some(logical.clone());
    let one = volume(&lowered(&spec), "work-1").unwrap();
    spec.nodes.get_mut("work-1").unwrap().disks.insert("/dev/disk/by-id/another".to_owned());
    let two = volume(&lowered(&spec), "work-1").unwrap();
    assert_eq!(&*two.disk, "/dev/fmp/data");
    assert_eq!((&one.uuid, &one.mounts), (&two.uuid, &two.mounts), "a disk more changes no mount");
    assert_ne!(one.uuid, plain.uuid);
    let group = two.group.unwrap();
    assert_eq!(group.logical, logical);
    let disks: Vec<&str> = group.disks.iter().map(|member| &*member.disk).collect();
    assert_eq!(disks, ["/dev/disk/by-id/another", DISK]);
    assert_ne!(group.disks[0].id, group.disks[1].id);
    assert_eq!(group.disks[1].id, one.group.unwrap().disks[0].id);
}

#[test]
fn a_root_grows_to_the_size_that_its_node_needs() {
    let mut spec = cluster_with_disk(&["/var/lib/kubelet"]);
    spec.profile.storage.root_gb = 40;
    spec.profile.storage.root_enough_gb = 350;
    for name in ["main-1", "work-1", "work-2"] {
        spec.nodes.get_mut(name).unwrap().grows_root = true;
    }
    let desired = lowered(&spec);
    let find = |name, unit| desired.find(&ResourceId::node(&node(name), paths::key::unit(unit)));
    for (name, gb) in [("main-1", 40), ("work-1", 40), ("work-2", 350)] {
        let unit = text(&desired, name, "/etc/systemd/system/fmp-root.service");
        assert!(unit.contains(&format!(" {gb}000000000 \\\n    40000000000\n")), "{name}: {unit}");
        let before_containerd = desired.dependencies(find(name, paths::unit::CONTAINERD).unwrap());
        assert!(before_containerd.contains(&find(name, paths::unit::ROOT).unwrap()), "{name}");
    }
    assert_eq!(find("main-2", paths::unit::ROOT), None);
}
