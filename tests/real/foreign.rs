//! Tests a host whose ledger names another cluster. FMP must change no host at all.

use std::{env, fs, path::PathBuf, process::Command};

use crate::{
    lab::{EVENT_TIMEOUT, Lab, SshSettings, WITHOUT_IMAGE_CACHE, cluster, operator_key, wait_for},
    runner::say,
};

const HOST: &str = "work-4";

/// A node and its file that the test edits. FMP must not repair this file while a host belongs to another cluster.
const DRIFT: (&str, &str) = ("work-1", "/etc/crictl.yaml");

/// Returns the digests of the files that FMP could change: on the foreign host, and on the node with the edited file.
fn state(lab: &Lab) -> [String; 2] {
    let places = "/var/lib/fmp /etc/fmp /etc/kubernetes /etc/systemd/system";
    let ledger = format!("find {places} -type f ! -name epoch {WITHOUT_IMAGE_CACHE} -exec sha256sum {{}} + | sort");
    [lab.sh(HOST, &ledger), lab.sh(DRIFT.0, &format!("sha256sum {}", DRIFT.1))]
}

pub(crate) fn run(lab: &Lab) {
    an_api_of_another_cluster(lab);
    a_ledger_of_another_cluster(lab);
    if env::var_os("FMP_FULL").is_some() {
        the_address_of_another_clusters_host(lab);
    }
}

fn a_ledger_of_another_cluster(lab: &Lab) {
    lab.sh(DRIFT.0, &format!("echo '# by hand' >> {}", DRIFT.1));
    lab.sh(HOST, "cp -p /var/lib/fmp/cluster-id /run/own-id; tr 0-9a-f 1-9a-f0 </run/own-id >/var/lib/fmp/cluster-id");
    let other = lab.sh(HOST, "cat /var/lib/fmp/cluster-id");
    let before = state(lab);
    let names = [HOST, other.trim(), &format!("adopt {HOST}")];
    lab.fmp(&["plan"]).exits(3).says(&names);
    lab.fmp(&["apply", "--yes"]).exits(3).says(&names);
    let (_, plan) = lab.plan();
    assert!(plan.steps.is_empty() && plan.changes.is_empty(), "{plan:#?}");
    assert_eq!(state(lab), before, "something was changed");
    lab.sh(HOST, "cp -p /run/own-id /var/lib/fmp/cluster-id");
    lab.fmp(&["apply", "--yes"]).exits(0);
}

/// Checks that the API has the same cluster id as the hosts. While the API names another cluster, FMP must change no host.
fn an_api_of_another_cluster(lab: &Lab) {
    let own = lab.sh("main-1", "cat /var/lib/fmp/cluster-id");
    let says = |id: &str| {
        let annotation = format!("fmp.io/cluster-id={id}");
        lab.kubectl(&["-n", "kube-system", "annotate", "--overwrite", "configmap", "fmp-cluster", &annotation]);
    };
    let template = r#"go-template={{index .metadata.annotations "fmp.io/cluster-id"}}"#;
    let said = lab.kubectl(&["-n", "kube-system", "get", "configmap", "fmp-cluster", "-o", template]);
    assert_eq!(said.trim(), own.trim());
    lab.sh(DRIFT.0, &format!("echo '# by hand' >> {}", DRIFT.1));
    says("other");
    let before = state(lab);
    lab.fmp(&["apply", "--yes"]).exits(3).says(&["names cluster other", own.trim(), "fmp-cluster"]);
    assert_eq!(state(lab), before, "something was changed");
    says(own.trim());
    lab.fmp(&["apply", "--yes"]).exits(0);
}

/// The name of another cluster on the same network link, and the name and the address of its only main.
const OTHER_CLUSTER: (&str, &str, &str) = ("fmp-real-b", "b-1", "198.18.0.31");

/// The machine of the other cluster. It is deleted when this value is dropped, also after a failed test.
struct OtherCluster<'a> {
    lab: &'a Lab,
    file: PathBuf,
}

impl OtherCluster<'_> {
    fn delete(&self) {
        self.lab.fmp_for(&self.file, &["destroy", "--name", OTHER_CLUSTER.0]).exits(0);
    }

    /// Returns the path on this computer of a file on the other cluster's machine.
    fn path_of(path: &str) -> PathBuf {
        PathBuf::from(format!("/var/lib/fmp-local/{}/machines/{}/root/{path}", OTHER_CLUSTER.0, OTHER_CLUSTER.1))
    }
}

impl Drop for OtherCluster<'_> {
    fn drop(&mut self) {
        self.delete();
    }
}

/// Creates a second real cluster. A variant of the lab's `cluster.toml` then names the main of the second cluster as one of its
/// hosts. FMP must not change this main.
fn the_address_of_another_clusters_host(lab: &Lab) {
    let (cluster, node, address) = OTHER_CLUSTER;
    let (file, version) = (lab.path_of("other.toml"), crate::lab::kubernetes());
    let text = format!(
        "[cluster]\nname = \"{cluster}\"\nprofile = \"local\"\nkubernetes = \"{version}\"\n\
         [environment]\nkind = \"local\"\n\
         [network]\nmode = \"routed\"\npods = \"10.244.0.0/16\"\nservices = \"10.96.0.0/16\"\n\
         [entrance.api]\nkind = \"none\"\n[nodes.{node}]\nrole = \"main\"\naddress = \"{address}\"\n"
    );
    fs::write(&file, text).expect("the target directory can be written");
    let other = OtherCluster { lab, file };
    other.delete();
    lab.fmp_for(&other.file, &["apply", "--yes"]).exits(0);
    connect_bridges(lab);
    let read = |path: &str| fs::read_to_string(OtherCluster::path_of(path)).expect("the machine has it");
    let host_key = read("etc/ssh/ssh_host_ed25519_key.pub").split_whitespace().take(2).collect::<Vec<_>>().join(" ");
    let ours = lab.write_ssh_variant("foreign.toml", |node, way| {
        let (host, host_key) = (address.to_owned(), host_key.clone());
        if node == HOST { SshSettings { host, host_key, identity: operator_key(cluster), ..way } } else { way }
    });
    let state = || {
        let mut find = Command::new("sh");
        let tree = format!("find etc var/lib/fmp opt -type f {WITHOUT_IMAGE_CACHE} -exec sha256sum {{}} + | sort");
        find.args(["-c", &tree]).current_dir(OtherCluster::path_of(""));
        lab.run(find, None).exits(0).out
    };
    let before = state();
    // The kernel of the other machine finds out within seconds that another machine is its gateway now.
    wait_for("the foreign host answers", EVENT_TIMEOUT, || {
        let ran = lab.run_fmp_in_lab_network(&ours, &["plan"]);
        if ran.code == Some(3) { Ok(()) } else { Err(format!("{ran:?}")) }
    });
    let names = [HOST, read("var/lib/fmp/cluster-id").trim(), "its ledger names cluster"].map(str::to_owned);
    lab.run_fmp_in_lab_network(&ours, &["apply", "--yes"]).exits(3).says(&names.each_ref().map(String::as_str));
    assert_eq!(state(), before, "the other cluster was changed");
    say("  a host of another real cluster: reported and not changed");
}

/// Connects the bridges of both clusters. Only this cluster's bridge keeps the gateway's address.
fn connect_bridges(lab: &Lab) {
    let (ours, theirs) = (format!("fmp-{}", cluster()), format!("fmp-{}", OTHER_CLUSTER.0));
    let script = format!(
        "set -e; ip link add to-b netns {ours} type veth peer name to-a netns {theirs}; \
         ip -n {ours} link set to-b master br0 up; ip -n {theirs} link set to-a master br0 up; \
         ip -n {theirs} addr flush dev br0"
    );
    let mut shell = Command::new("sh");
    shell.args(["-c", &script]);
    lab.run(shell, None).exits(0);
}
