//! Tests that every node reaches every pod, through a Service and at the pod's address. People must reach pods with `kubectl`.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
    process::Command,
    thread,
};

use fmp::providers::transport::Input;

use crate::{
    image,
    lab::{EVENT_TIMEOUT, Lab, WORKS, all_nodes, fixture, wait_for},
};

/// The port at which every node answers for the Service, as in the fixture.
const NODE_PORT: u16 = 30080;

/// How many requests the test sends in each way. Each request reaches one of four pods by chance. One of the pods gets no request
/// once in ten million runs.
const QUESTIONS: usize = 64;

/// The HTTP request of the test.
const REQUEST: &str = "GET /cgi-bin/who HTTP/1.0\r\n\r\n";

/// A pod of the test's Deployment.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Pod {
    name: String,
    address: String,
    node: String,
}

pub(crate) fn run(lab: &Lab) {
    deploy(lab);
    check_all_routes(lab);
}

/// Checks every way to reach a pod: from nodes, from pods, by name, and with `kubectl`.
pub(crate) fn check_all_routes(lab: &Lab) {
    check_node_ports(lab);
    check_kubectl_reaches_pods(lab);
}

/// Creates one pod on each work node. A second call changes nothing.
pub(crate) fn deploy(lab: &Lab) {
    let busybox = static_busybox(lab);
    let archive = image::archive(&busybox);
    thread::scope(|scope| {
        for node in WORKS {
            scope.spawn(|| import(lab, node, image::REFERENCE, archive.clone()));
        }
    });
    lab.kubectl_reading(&fixture("real/workload.yaml"), &["apply", "-f", "-"]);
    wait_for("one pod runs on each work node", EVENT_TIMEOUT, || pods(lab).map(drop));
}

/// Imports the image of the test's web server on `node`, without creating a pod.
pub(crate) fn import_test_image(lab: &Lab, node: &str) {
    import(lab, node, image::REFERENCE, image::archive(&static_busybox(lab)));
}

/// Imports the image `reference` from an archive on `node`, unless the node has it.
pub(crate) fn import(lab: &Lab, node: &str, reference: &str, archive: Vec<u8>) {
    let script = format!(
        "cat >/run/who.tar; /opt/fmp/bin/*/ctr -n k8s.io images ls -q | grep -qx {reference} || /opt/fmp/bin/*/ctr -n k8s.io images import /run/who.tar; rm /run/who.tar"
    );
    let output = lab.ask(node, &script, Input::from(archive)).expect("the node answers");
    assert!(output.success(), "{node}: {output:?}");
}

/// Returns the path of a static busybox, which needs no library and runs in an image and on every machine. It comes from this
/// computer or from Debian's package.
pub(crate) fn static_busybox(lab: &Lab) -> PathBuf {
    let has_no_library = |path: &Path| {
        let mut ldd = Command::new("ldd");
        ldd.arg(path).env("LC_ALL", "C");
        lab.run(ldd, None).code != Some(0)
    };
    let folder = lab.path_of("busybox");
    let unpacked = folder.join("bin/busybox");
    let places = [PathBuf::from("/bin/busybox"), unpacked.clone()];
    if let Some(path) = places.into_iter().find(|path| path.exists() && has_no_library(path)) {
        return path;
    }
    fs::create_dir_all(&folder).expect("the target directory can be written");
    let fetch = "apt-get download busybox-static && dpkg-deb -x busybox-static_*.deb . && rm busybox-static_*.deb";
    let mut shell = Command::new("sh");
    shell.args(["-c", fetch]).current_dir(&folder);
    lab.run(shell, None).exits(0);
    assert!(has_no_library(&unpacked), "busybox-static is static");
    unpacked
}

/// Returns the pods of the Deployment, if each work node has exactly one pod and all pods are ready.
fn pods(lab: &Lab) -> Result<BTreeMap<String, Pod>, String> {
    let path = r#"jsonpath={range .items[*]}{.metadata.name} {.status.podIP} {.spec.nodeName} {.status.conditions[?(@.type=="Ready")].status}{"\n"}{end}"#;
    // A node that shuts down ends its pods, but their objects stay in the API.
    let alive = "--field-selector=status.phase!=Failed,status.phase!=Succeeded";
    let ran = lab.fmp(&["kubectl", "--", "get", "pods", "-l", "app=who", alive, "-o", path]);
    let pod = |line: &str| {
        let [name, address, node, "True"] = line.split(' ').collect::<Vec<_>>()[..] else { return None };
        let pod = Pod { name: name.to_owned(), address: address.to_owned(), node: node.to_owned() };
        Some((pod.name.clone(), pod))
    };
    let pods: Option<BTreeMap<String, Pod>> = ran.out.lines().map(pod).collect();
    let pods = pods.ok_or_else(|| format!("not all are ready: {}", ran.out))?;
    let nodes: BTreeSet<&str> = pods.values().map(|pod| pod.node.as_str()).collect();
    if pods.len() == WORKS.len() && nodes == BTreeSet::from(WORKS) {
        Ok(pods)
    } else {
        Err(format!("{}{}", ran.out, ran.err))
    }
}

/// Checks that each node reaches each pod through its `NodePort` and through the `ClusterIP`, and that pods see each other's own
/// addresses.
fn check_node_ports(lab: &Lab) {
    let pods = wait_for("one pod is ready on each work node", EVENT_TIMEOUT, || pods(lab));
    let cluster_ip = lab.kubectl(&["get", "service", "who", "-o", "jsonpath={.spec.clusterIP}"]);
    for node in all_nodes() {
        let address = lab.address(node);
        wait_for("its NodePort reaches each pod", EVENT_TIMEOUT, || {
            let answer = |_| lab.send_and_receive(&address, NODE_PORT, REQUEST).unwrap_or_else(|why| why);
            check_all_pods_answered(node, &(0..QUESTIONS).map(answer).collect::<String>(), &pods)
        });
        let often = format!("i=0; while [ $i -lt {QUESTIONS} ]; do {}; i=$((i+1)); done", question(&cluster_ip, 80));
        wait_for("the ClusterIP reaches each pod", EVENT_TIMEOUT, || {
            check_all_pods_answered(node, &lab.try_sh(node, &often)?, &pods)
        });
    }
    check_pods_see_pod_addresses(lab, &pods, &cluster_ip);
    check_address_outside_cluster(lab, &pods);
    check_names_resolve(lab, &pods, &cluster_ip);
}

/// The command that starts a server on a host. The server answers with the address of its client.
const START_ADDRESS_SERVER: &str = "systemctl stop canary-says 2>/dev/null || true
    cat >/run/canary-says <<'end'
use IO::Socket::INET;
my $listener = IO::Socket::INET->new(LocalPort => 8123, Listen => 5, ReuseAddr => 1) or die;
while (my $client = $listener->accept) { print $client $client->peerhost; close $client }
end
    systemd-run --quiet --collect --unit=canary-says perl /run/canary-says";

/// Checks that a server outside the pods' network sees the address of the pod's node, because this server has no route to pods.
/// The test server is a program on a main.
fn check_address_outside_cluster(lab: &Lab, pods: &BTreeMap<String, Pod>) {
    lab.sh("main-1", START_ADDRESS_SERVER);
    for Pod { name, node, .. } in pods.values() {
        let (asked, seen) = (lab.address("main-1"), lab.address(node));
        wait_for("what is outside sees the node", EVENT_TIMEOUT, || {
            let ran = lab.fmp(&["kubectl", "--", "exec", name, "--", "busybox", "nc", &asked, "8123"]);
            if ran.out.trim() == seen { Ok(()) } else { Err(format!("{node}: {}{}", ran.out, ran.err)) }
        });
    }
    lab.sh("main-1", "systemctl stop canary-says");
}

/// Checks from a pod on each node that names of the cluster lead to addresses, and addresses to names. The answers come from DNS
/// pods on two nodes.
fn check_names_resolve(lab: &Lab, pods: &BTreeMap<String, Pod>, cluster_ip: &str) {
    for Pod { name, node, .. } in pods.values() {
        let reverse = format!("{}.in-addr.arpa", cluster_ip.rsplit('.').collect::<Vec<_>>().join("."));
        let (who, api) = ("who.default.svc.cluster.local", "kubernetes.default.svc.cluster.local");
        let questions = [(who, cluster_ip), (api, "10.96.0.1"), (&reverse, who)];
        for (asked, answer) in questions {
            let kind = if asked.ends_with(".arpa") { "-type=ptr" } else { "-type=a" };
            wait_for("names resolve", EVENT_TIMEOUT, || {
                let ran = lab.fmp(&["kubectl", "--", "exec", name, "--", "busybox", "nslookup", kind, asked]);
                // The first lines of the output name the DNS server and its address, so only the last word of a line is compared.
                let told = ran.out.lines().any(|line| line.split_whitespace().last() == Some(answer));
                if told { Ok(()) } else { Err(format!("{node}: {asked}: {}{}", ran.out, ran.err)) }
            });
        }
    }
}

/// Returns the command that sends the request from the shell of a machine.
pub(crate) fn question(address: &str, port: u16) -> String {
    format!("printf '{}' | socat -t 5 - TCP:{address}:{port},connect-timeout=5", REQUEST.escape_default())
}

/// Returns the command that sends the request from the shell of a pod. busybox's `wget` in Debian 12 crashes with numeric
/// addresses, so the command uses `nc`.
pub(crate) fn question_of_a_pod(address: &str, port: u16) -> String {
    format!("printf '{}' | busybox nc -w 10 {address} {port}", REQUEST.escape_default())
}

/// Returns the name of the pod that has answered, and the address of the client that this pod has seen.
fn pod_and_client(answer: &str) -> Option<(&str, &str)> {
    answer.trim_end().rsplit(['\n', '\r']).next()?.split_once(' ')
}

fn check_all_pods_answered(node: &str, answers: &str, pods: &BTreeMap<String, Pod>) -> Result<(), String> {
    let of_pods = |line: &&str| !line.is_empty() && !line.starts_with("HTTP/") && !line.starts_with("Content-Type:");
    let told: BTreeSet<&str> =
        answers.lines().filter(of_pods).map(|line| line.split(' ').next().unwrap_or_default()).collect();
    let wanted: BTreeSet<&str> = pods.keys().map(String::as_str).collect();
    if told == wanted { Ok(()) } else { Err(format!("{node}: answers came from {told:?}, pods are {wanted:?}")) }
}

/// Sends requests from each pod to the pod on the next node, directly and through the Service. A pod on another node may answer
/// for the Service.
fn check_pods_see_pod_addresses(lab: &Lab, pods: &BTreeMap<String, Pod>, cluster_ip: &str) {
    for (client, server) in pods.values().zip(pods.values().cycle().skip(1)) {
        let answer = answer_to_pod(lab, client, &server.address, image::PORT);
        assert_eq!(
            pod_and_client(&answer),
            Some((server.name.as_str(), client.address.as_str())),
            "{client:?} asked {server:?}"
        );
        wait_for("another pod answers by the Service", EVENT_TIMEOUT, || {
            let answer = answer_to_pod(lab, client, cluster_ip, 80);
            let (name, address) = pod_and_client(&answer).ok_or_else(|| format!("no answer: {answer}"))?;
            // If a pod reaches itself through a Service, the kernel must replace the client's address. This is the only such
            // case.
            if name == client.name {
                return Err("it reached itself".to_owned());
            }
            assert_eq!(address, client.address, "{name} sees who asks");
            Ok(())
        });
    }
}

/// Returns the answer to a request that the pod `client` sends.
fn answer_to_pod(lab: &Lab, client: &Pod, address: &str, port: u16) -> String {
    lab.kubectl(&["exec", &client.name, "--", "busybox", "sh", "-c", &question_of_a_pod(address, port)])
}

/// Checks `kubectl logs`, `exec` and `port-forward` with a pod on each work node.
fn check_kubectl_reaches_pods(lab: &Lab) {
    for Pod { name, node, .. } in pods(lab).expect("one pod is ready on each work node").values() {
        let logs = lab.kubectl(&["logs", name]);
        assert!(logs.contains("/cgi-bin/who"), "{node}: {logs}");
        let hostname = lab.kubectl(&["exec", name, "--", "busybox", "hostname"]);
        assert_eq!(hostname.trim(), name, "{node}");
        let forward = format!("kubectl port-forward pod/{name} 18080:{} >/run/forward.log 2>&1 & echo $!", image::PORT);
        let process = lab.sh("main-1", &forward);
        let answer =
            wait_for("the port is forwarded", EVENT_TIMEOUT, || lab.try_sh("main-1", &question("127.0.0.1", 18080)));
        lab.sh("main-1", &format!("kill {process}"));
        assert_eq!(pod_and_client(&answer).map(|(name, _)| name), Some(name.as_str()), "{node}: {answer}");
    }
}
