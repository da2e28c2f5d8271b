//! Tests `fmp doctor` on real machines. The doctor must find each problem, and the solution that it names must work.

use std::{fs, os::unix::fs::PermissionsExt as _, process::Command};

use crate::{
    entrance, image,
    lab::{EVENT_TIMEOUT, Lab, MAINS, wait_for},
    secrets, workload,
};

pub(crate) fn run(lab: &Lab) {
    has_no_errors(lab, "no problems found");
    lab.sh("work-1", "systemctl stop fmp-balancer.service");
    lab.sh("main-2", "systemctl stop etcd.service");
    lab.kubectl(&["cordon", "work-3"]);
    lab.fmp(&["doctor"]).exits(1).says(&[
        "work-1: error: unit-down: fmp-balancer.service does not run",
        "main-2: error: unit-down: etcd.service does not run",
        "main-2: error: etcd-member: its etcd member does not answer",
        "`fmp apply` fixes it: main-2/unit/etcd.service",
        "work-3: warning: cordoned",
    ]);
    lab.fmp(&["apply", "--yes"]).exits(0);
    // After its etcd member was down, an apiserver needs a moment until it is ready again.
    has_no_errors(lab, "it was cordoned by hand");
    lab.kubectl(&["uncordon", "work-3"]);
    has_no_errors(lab, "no problems found");
    finds_network_problems(lab);
    finds_dns_and_budget_problems(lab);
    finds_missing_controllers(lab);
    finds_entrance_problems(lab);
    finds_leftovers(lab);
    finds_failing_pods(lab);
    finds_a_lost_node(lab);
    collects_no_secret(lab);
}

/// Removes a route on `work-1` while flanneld is stopped, and gives an interface of `work-3` a smaller MTU.
fn finds_network_problems(lab: &Lab) {
    let pods = lab.kubectl(&["get", "node", "work-2", "-o", "jsonpath={.spec.podCIDR}"]);
    lab.sh("work-1", &format!("systemctl stop flanneld.service && ip route del {pods}"));
    let link = |mtu: u32| {
        let name = format!("$(ip -o -4 addr show to {} | tr -s ' ' | cut -d ' ' -f 2)", lab.address("work-3"));
        lab.sh("work-3", &format!("ip link set dev \"{name}\" mtu {mtu}"));
    };
    link(1400);
    lab.fmp(&["doctor"]).exits(1).says(&[
        "work-1: error: route: it has no route to the pods of 1 other nodes",
        &format!("no route to {pods}, the pods of work-2"),
        "`fmp apply` fixes it: work-1/unit/flanneld.service",
        "work-3: error: mtu: the MTU of its interface",
        "is 1400, that of most other nodes 1500",
    ]);
    link(1500);
    lab.fmp(&["apply", "--yes"]).exits(0);
    has_no_errors(lab, "no problems found");
}

/// Creates a disruption budget that allows no eviction of `CoreDNS`. Then removes all pods of `CoreDNS`.
fn finds_dns_and_budget_problems(lab: &Lab) {
    let kubectl = |args: &[&str]| lab.kubectl(&[&["--namespace", "kube-system"], args].concat());
    kubectl(&["create", "poddisruptionbudget", "canary", "--selector=k8s-app=kube-dns", "--min-available=100%"]);
    has_no_errors(lab, "kube-system/canary: 2 of 2 pods are healthy, the budget requires 2");
    kubectl(&["delete", "poddisruptionbudget", "canary"]);
    kubectl(&["scale", "deployment", "coredns", "--replicas=0"]);
    has_error(lab, "cluster: error: dns: the cluster's DNS does not answer");
    lab.fmp(&["doctor"]).exits(1).says(&["`fmp apply` fixes it: cluster/object/Deployment/kube-system/coredns"]);
    lab.fmp(&["apply", "--yes"]).exits(0);
    has_no_errors(lab, "no problems found");
}

/// Stops all schedulers, so that the lease of the scheduler expires.
fn finds_missing_controllers(lab: &Lab) {
    for main in MAINS {
        lab.sh(main, "systemctl stop kube-scheduler.service");
    }
    has_error(lab, "cluster: error: lease: no scheduler is active: new pods stay pending");
    lab.fmp(&["apply", "--yes"]).exits(0);
    has_no_errors(lab, "no problems found");
}

/// Gives a second machine the shared address of the mains. Then stops keepalived on all mains, so that no machine has the
/// address.
fn finds_entrance_problems(lab: &Lab) {
    let shared = |what: &str| lab.sh("work-2", &format!("ip address {what} {}/32 dev lo", entrance::ADDRESS));
    shared("add");
    has_error(lab, "and work-2 have the address of the API's entrance");
    shared("del");
    has_no_errors(lab, "no problems found");
    for main in MAINS {
        lab.sh(main, "systemctl stop fmp-entrance.service");
    }
    has_error(lab, "cluster: error: entrance: no main has the address of the API's entrance");
    lab.fmp(&["apply", "--yes"]).exits(0);
    has_no_errors(lab, "no problems found");
}

/// Creates a Node that is not in `cluster.toml`, and a command that is still running after its run has ended.
fn finds_leftovers(lab: &Lab) {
    lab.kubectl_reading(
        r#"{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "work-9"}}"#,
        &["create", "-f", "-"],
    );
    has_no_errors(lab, "work-9: warning: zombie: its Node still exists, but cluster.toml has no such node");
    lab.kubectl(&["delete", "node", "work-9"]);
    let file = "/run/fmp/running/fmp-0-work-4-canary";
    lab.sh("work-4", &format!("mkdir -p /run/fmp/running; systemd-run --unit=canary flock {file} tail -f /dev/null"));
    has_no_errors(lab, "work-4: warning: zombie: commands of a run of fmp are still running");
    lab.sh("work-4", &format!("systemctl stop canary.service; rm -f {file}"));
    has_no_errors(lab, "no problems found");
}

/// Creates pods with three problems: the image is missing, the program fails, or no node is suitable.
fn finds_failing_pods(lab: &Lab) {
    workload::deploy(lab);
    let canary = |name: &str, image: &str, more: &[&str]| {
        let image = format!("--image={image}");
        let usual = ["run", name, &image, "--image-pull-policy=Never"];
        lab.kubectl(&[&usual[..], more].concat());
    };
    canary("canary-image", "fmp.test/nobody:1", &[]);
    canary("canary-fails", image::REFERENCE, &["--command", "--", "/bin/busybox", "false"]);
    let nowhere = r#"--overrides={"spec": {"nodeSelector": {"canary": "nowhere"}}}"#;
    canary("canary-unbound", image::REFERENCE, &[nowhere]);
    for words in [
        "image-pull: 1 pods can't get their image",
        "default/canary-image on work-",
        "pod-fails: 1 pods do not keep running",
        "pod-unbound: 1 pods can't be scheduled",
        "default/canary-unbound: Unschedulable",
    ] {
        has_no_errors(lab, words);
    }
    lab.kubectl(&["delete", "pod", "canary-image", "canary-fails", "canary-unbound", "--now"]);
    has_no_errors(lab, "no problems found");
}

/// Stops the kubelet of a node, and deletes a pod that can't terminate without this kubelet.
fn finds_a_lost_node(lab: &Lab) {
    let first = "jsonpath={.items[0].metadata.name}";
    let pod = lab.kubectl(&["get", "pods", "-l", "app=who", "--field-selector=spec.nodeName=work-1", "-o", first]);
    lab.sh("work-1", "systemctl stop kubelet.service");
    lab.kubectl(&["delete", "pod", &pod, "--wait=false"]);
    has_error(lab, "pod-stuck: 1 pods can't terminate, since their node is not Ready");
    has_error(lab, "it lasts 40 s");
    lab.fmp(&["doctor"]).exits(1).says(&[
        "work-1: error: node-not-ready: its Node is not Ready",
        "likely cause: kubelet.service does not run",
        &format!("default/{pod} on work-1: Terminating"),
        "`fmp apply` fixes it: work-1/unit/kubelet.service",
    ]);
    lab.fmp(&["apply", "--yes"]).exits(0);
    has_no_errors(lab, "no problems found");
}

/// Checks that the archive for support contains the journals of every host and no secret of a main.
fn collects_no_secret(lab: &Lab) {
    let path = lab.path_of("support.tar.gz");
    let name = path.to_str().expect("it is text");
    // `fmp doctor` writes the archive whether it finds problems or not. So the test does not check the exit code.
    lab.fmp(&["doctor", "--bundle", name]).says(&["of its journals"]);
    assert_eq!(fs::metadata(&path).expect("it was written").permissions().mode() & 0o777, 0o600);
    let unpacked = Command::new("tar").args(["-xzOf", name]).output().expect("it can be unpacked");
    let text = String::from_utf8_lossy(&unpacked.stdout);
    for word in ["== etcd.service", "== kubelet.service", "\"at_most_us\""] {
        assert!(text.contains(word), "it has no `{word}`");
    }
    let secrets = secrets::of_host(lab, "main-1");
    assert!(secrets.len() > 10, "{} lines of secrets", secrets.len());
    assert!(!secrets.iter().any(|secret| text.contains(secret.as_str())), "a secret of main-1 was collected");
}

/// Waits until the doctor finds no errors and prints `words`.
fn has_no_errors(lab: &Lab, words: &str) {
    wait_for(words, EVENT_TIMEOUT, || {
        let ran = lab.fmp(&["doctor"]);
        if ran.code == Some(0) && ran.out.contains(words) { Ok(()) } else { Err(ran.out) }
    });
}

/// Waits until the doctor finds an error and prints `words`.
fn has_error(lab: &Lab, words: &str) {
    wait_for(words, EVENT_TIMEOUT, || {
        let ran = lab.fmp(&["doctor"]);
        if ran.code == Some(1) && ran.out.contains(words) { Ok(()) } else { Err(ran.out) }
    });
}

/// Waits until the doctor reports that the machine `off` is switched off and that its Node is not Ready.
pub(crate) fn finds_a_machine_that_is_off(lab: &Lab, off: &str) {
    let told = [format!("{off}: error: machine-off"), format!("{off}: error: node-not-ready")];
    wait_for("the doctor says why a node is not Ready", EVENT_TIMEOUT, || {
        let ran = lab.fmp(&["doctor"]);
        let knows = ran.code == Some(1) && told.iter().all(|line| ran.out.contains(line));
        if knows { Ok(()) } else { Err(format!("{}{}", ran.out, ran.err)) }
    });
}
