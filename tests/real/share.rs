//! Tests shared volumes with NFS. The kernel of containers may have no NFS, so both work nodes are virtual machines. The first one
//! is also the server.

use std::{
    fs,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    thread,
    time::Instant,
};

use crate::{
    lab::{EVENT_TIMEOUT, Lab, MAINS, VM, VMS, cluster, cluster_file, fixture, operator_key, wait_for},
    runner::say,
    vm::BRING_UP,
};

/// Makes a machine an NFS server for both virtual machines, and gives the name `files` its own address.
const SERVE: &str = "mkdir /export
echo '/export 198.18.0.31(rw,no_root_squash,no_subtree_check) 198.18.0.32(rw,no_root_squash,no_subtree_check)' >/etc/exports
systemctl --quiet unmask nfs-server.service; systemctl start nfs-server.service
. /etc/fmp-machine; echo \"${ADDRESS%/*} files\" >>/etc/hosts";

/// The file that the pods write, on the server.
const NAMES: &str = "cat /export/fmp-*/volumes/*/names";

pub(crate) fn run(lab: &Lab) {
    let file = lab.path_of("share.toml");
    fs::write(&file, cluster_file("real/share.toml")).expect("the folder can be written");
    let began = Instant::now();
    let tell = |what: &str| say(&format!("  {:.0} s: {what}", began.elapsed().as_secs_f64()));
    thread::scope(|scope| {
        for (name, last) in [(VM, 31), (VMS[1], 32)] {
            scope.spawn(move || {
                lab.create_vm(name, Ipv4Addr::new(198, 18, 0, last), &[]);
                lab.sh(name, SERVE);
            });
        }
    });
    tell("two machines, each with a server of its own under the same name");
    let different = "files:/export is a different file system on [vm-1] and on [vm-2]";
    lab.fmp_within(&file, &["apply", "--yes"], BRING_UP).exits(3).says(&[different]);
    tell(&format!("apply ends with 3: {different}"));
    let repair = "echo '198.18.0.31 files' >/etc/hosts; rm /var/lib/fmp/share; systemctl restart fmp-share.service";
    lab.sh(VMS[1], repair);
    lab.is_in_sync_for(&file, &["plan"]);
    lab.sh(MAINS[0], "test -f /srv/fmp-shared/volumes");
    tell("in sync after the commands that FMP has named");

    check_silent_server_is_found(lab, &file);
    tell("`fmp accept` tries the share, and `fmp doctor` finds a server that does not answer");

    start_pod(lab, &file, "before", VMS[1]);
    assert_eq!(output_of_pod(lab, &file, "before"), "before\n");
    lab.cut_power(&[VMS[1]]);
    tell("a pod on vm-2 has written a file, and vm-2 is lost");
    check_pod_waits_for_the_mount(lab, &file);
    tell("without the mount a pod waits, and nothing is on the node's disk");
    assert_eq!(output_of_pod(lab, &file, "after"), "before\nafter\n");
    tell("the pod on vm-1 reads the file of vm-2");

    lab.sh(VM, "umount /srv/fmp-shared");
    wait_for("the share is mounted again", EVENT_TIMEOUT, || lab.try_sh(VM, "test -d /srv/fmp-shared/volumes"));
    tell("the share is back after an `umount`");
    lab.run_fmp_in_lab_network(&file_for_ssh(lab), &["destroy", "--name", cluster()]).exits(0);
    lab.sh(VM, "test ! -e /srv/fmp-shared && test ! -e /var/lib/kubelet && ! grep ' nfs4 ' /proc/mounts");
    assert_eq!(lab.sh(VM, NAMES), "before\nafter\n");
    tell("`fmp destroy` has cleaned vm-1, and the files are on the server");
    lab.destroy_for(&file);
}

fn check_silent_server_is_found(lab: &Lab, file: &Path) {
    let out = lab.path_of("acceptance").display().to_string();
    // The verdict does not count, because this cluster has no DNS.
    lab.fmp_for(file, &["accept", "--out", &out]);
    let page = fs::read_to_string(format!("{out}.md")).expect("the page was written");
    assert!(page.contains("| share | passed |") && page.contains("| volumes | passed |"), "{page}");
    assert!(!lab.kubectl_for(file, &["get", "persistentvolumes"]).contains("shared"));
    lab.sh(VMS[1], "iptables -I OUTPUT -p tcp --dport 2049 -j DROP");
    let found = lab.fmp_for(file, &["doctor"]);
    lab.sh(VMS[1], "iptables -D OUTPUT -p tcp --dport 2049 -j DROP");
    found.says(&["vm-2", "files:/export is mounted, and does not answer"]);
}

/// Starts the pod `after` while its node has not mounted the share, and then mounts it.
fn check_pod_waits_for_the_mount(lab: &Lab, file: &Path) {
    lab.sh(VM, "systemctl stop fmp-share.service");
    start_pod(lab, file, "after", VM);
    wait_for("the kubelet refuses the volume", EVENT_TIMEOUT, || {
        let events = lab.kubectl_for(file, &["get", "events", "--field-selector=involvedObject.name=after"]);
        if events.contains("not a directory") { Ok(()) } else { Err(events) }
    });
    assert_eq!(lab.sh(VM, "find /srv/fmp-shared -mindepth 1 -printf '%y %P'"), "f volumes");
    lab.sh(VM, "systemctl start fmp-share.service");
}

fn start_pod(lab: &Lab, file: &Path, name: &str, node: &str) {
    let manifest = fixture("real/share.yaml").replace("POD", name).replace("NODE", node);
    lab.kubectl_reading_for(file, &manifest, &["apply", "-f", "-"]);
}

fn output_of_pod(lab: &Lab, file: &Path, name: &str) -> String {
    let pod = format!("pod/{name}");
    lab.kubectl_for(file, &["wait", "--for=jsonpath={.status.phase}=Succeeded", "--timeout=240s", &pod]);
    lab.kubectl_for(file, &["logs", &pod])
}

/// Writes a `cluster.toml` that reaches the remaining machines by SSH. With it `fmp destroy` cleans them instead of deleting them.
fn file_for_ssh(lab: &Lab) -> PathBuf {
    let whole = cluster_file("real/share.toml");
    let (head, _) = whole.split_once("[nodes.").expect("it has nodes");
    let head = head.replace("\"local\"", "\"ssh\"").replace("settings = 3", "profile = \"local-vm\"");
    let table = |(name, role): (&str, &str)| {
        let (address, key, identity) = (lab.address(name), lab.host_key(name), operator_key(cluster()));
        format!(
            "[nodes.{name}]\nrole = \"{role}\"\naddress = \"{address}\"\nssh.host-key = \"{key}\"\nssh.identity = \"file:{}\"\n",
            identity.display()
        )
    };
    let path = lab.path_of("share-ssh.toml");
    fs::write(&path, head + &[(MAINS[0], "main"), (VM, "work")].map(table).concat())
        .expect("the folder can be written");
    path
}
