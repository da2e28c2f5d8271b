//! `renew` on the files of a folder, with real certificates, and with an API that keeps objects as Kubernetes does.

use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::{MetadataExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
    process::Child,
    sync::{Arc, Condvar, Mutex},
    time::{Duration, SystemTime},
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use fmp_core::{
    Digest,
    observed::Certificate,
    renewal::{Attempt, Renewal, Renewals},
    resource::{self, CertificateRequest, KeyNumber, Usage},
};
use fmp_pki::Authority;
use rcgen::{CertificateSigningRequestParams, Issuer, KeyPair};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{Output, api::serve, program};

const DAY_S: i64 = 24 * 60 * 60;
const REQUESTS: &str = "/apis/certificates.k8s.io/v1/certificatesigningrequests";
const APPLIED: &str = "/api/v1/namespaces/kube-system/configmaps/fmp-applied";
const LEASES: &str = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases";

fn now() -> i64 {
    i64::try_from(SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap().as_secs()).unwrap()
}

/// The objects of a cluster with a main node and a work node.
#[derive(Default)]
struct Objects {
    requests: BTreeMap<String, Value>,
    lease: Option<Value>,
    /// Whether the main node is Ready.
    ready: bool,
    /// The `cluster.toml` that was applied last, if it is recorded.
    file: Option<&'static str>,
}

/// A cluster with the files of its nodes, each in a folder.
struct Cluster {
    folder: TempDir,
    objects: Arc<Mutex<Objects>>,
    /// Notified after each request.
    answered: Arc<Condvar>,
    authority: Authority,
}

impl Cluster {
    fn new() -> Self {
        Self::with_authority(now())
    }

    /// A cluster whose authority was created at this time, in seconds since 1970. It is valid for ten years.
    fn with_authority(created: i64) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let made = Authority::create(resource::Authority::Cluster, created).unwrap();
        let (certificate, key) = (made.public.unwrap(), made.private.unwrap());
        let text = String::from_utf8(key.expose().to_vec()).unwrap();
        for (path, text) in [("ca.crt", &certificate), ("ca.key", &text)] {
            let path = folder.path().join("main-1/etc/kubernetes/pki").join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        fs::create_dir_all(folder.path().join("api")).unwrap();
        let objects = Arc::new(Mutex::new(Objects { ready: true, ..Objects::default() }));
        let answered = Arc::new(Condvar::new());
        let (kept, notified, signer) = (objects.clone(), answered.clone(), (certificate.clone(), text));
        serve(&folder.path().join("api"), move |request, object| {
            let object = serde_json::from_slice(object).unwrap_or_default();
            let (status, answer) = kept.lock().unwrap().answer(request, object, &signer);
            notified.notify_all();
            format!("{status} {answer}")
        });
        Self { folder, objects, answered, authority: Authority::load(&certificate, &key).unwrap() }
    }

    fn path(&self, node: &str, path: &str) -> PathBuf {
        self.folder.path().join(node).join(path.trim_start_matches('/'))
    }

    /// Gives the node these certificates, which are valid for `days` more.
    fn issue(&self, node: &str, certificates: &[Renewal], days: i64) {
        for folder in ["run/fmp/stamp", "var/lib/fmp", "etc/fmp"] {
            fs::create_dir_all(self.path(node, folder)).unwrap();
        }
        let renewals = Renewals { node: node.to_owned(), certificates: certificates.to_vec() };
        fs::write(self.path(node, "etc/fmp/renewal.json"), serde_json::to_vec(&renewals).unwrap()).unwrap();
        let mut read = vec!["invocation 1\n".to_owned()];
        for renewal in certificates {
            let issued =
                fmp_pki::issue_for(&self.authority, &renewal.request, now(), days * DAY_S + resource::BACKDATED_S);
            let issued = issued.unwrap();
            let (certificate, key) = (self.path(node, &renewal.path), self.path(node, &renewal.key_path));
            fs::create_dir_all(certificate.parent().unwrap()).unwrap();
            fs::write(&certificate, &issued.certificate).unwrap();
            fs::write(&key, issued.key.expose()).unwrap();
            fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).unwrap();
            read.push(format!("{}\t{}\n", renewal.path, Digest::of(&issued.certificate)));
        }
        fs::write(self.path(node, "run/fmp/stamp/kubelet.service"), read.concat()).unwrap();
        self.write_program(node, "systemctl", "echo \"$@\" >>\"$0.log\"");
        self.write_program(node, "timedatectl", "echo yes");
    }

    /// Gives the node a program of systemd.
    fn write_program(&self, node: &str, name: &str, script: &str) {
        let path = self.path(node, name);
        fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    fn start(&self, node: &str) -> Child {
        let config = self.path(node, "etc/fmp/renewal.json");
        let (root, kubeconfig) = (self.path(node, ""), self.path("api", "kubeconfig"));
        let root = root.display().to_string();
        let mut command = program(&format!(
            "renew --config {} --kubeconfig {} --root {} --seconds 60",
            config.display(),
            kubeconfig.display(),
            root.trim_end_matches('/')
        ));
        command.env("PATH", &root).spawn().unwrap()
    }

    fn renew(&self, node: &str) -> Output {
        Output::of(self.start(node))
    }

    fn certificate(&self, node: &str, renewal: &Renewal) -> Certificate {
        let text = fs::read_to_string(self.path(node, &renewal.path)).unwrap();
        let key = fmp_core::Secret::new(fs::read(self.path(node, &renewal.key_path)).unwrap());
        assert_eq!(fmp_pki::is_pair(&text, &key).unwrap(), Some(true));
        fmp_pki::inspect(&text).unwrap()
    }

    fn attempt(&self, node: &str) -> Attempt {
        serde_json::from_slice(&fs::read(self.path(node, "var/lib/fmp/renewal.json")).unwrap()).unwrap()
    }

    fn restarts(&self, node: &str) -> String {
        fs::read_to_string(self.path(node, "systemctl.log")).unwrap_or_default()
    }
}

impl Objects {
    /// Answers as an API server does, and signs approved requests as the controller manager does.
    fn answer(&mut self, request: &str, mut object: Value, signer: &(String, String)) -> (u16, Value) {
        let (method, path) = request.split_once(' ').unwrap();
        let (path, query) = path.split_once('?').unwrap_or((path, ""));
        let name = path.strip_prefix(REQUESTS).and_then(|rest| rest.strip_prefix('/')).unwrap_or_default();
        match (method, path) {
            ("GET", "/api/v1/nodes") if query.ends_with("&continue=rest%3D") => (200, json!({"items": [work()]})),
            ("GET", "/api/v1/nodes") => (200, json!({"metadata": {"continue": "rest="}, "items": [self.main()]})),
            ("GET", "/api/v1/services") => (200, json!({"items": []})),
            ("GET", APPLIED) => match &self.file {
                Some(text) => (200, json!({"data": {"cluster.toml": text}})),
                None => (404, json!({"message": "not found"})),
            },
            ("POST", LEASES) if self.lease.is_some() => (409, json!({"message": "already exists"})),
            ("POST", LEASES) => (201, self.lease.insert(object).clone()),
            ("GET", _) if path.starts_with(LEASES) => (200, self.lease.clone().unwrap()),
            ("PUT", _) if path.starts_with(LEASES) => (200, self.lease.insert(object).clone()),
            ("DELETE", _) if path.starts_with(LEASES) => (200, self.lease.take().unwrap()),
            ("GET", REQUESTS) => (200, json!({"items": self.requests.values().collect::<Vec<_>>()})),
            ("POST", REQUESTS) => {
                let name = format!("{}{}", object["metadata"]["generateName"].as_str().unwrap(), self.requests.len());
                object["metadata"]["name"] = name.as_str().into();
                object["spec"]["username"] = "system:node:work-1".into();
                object["status"] = json!({});
                (201, self.requests.entry(name).or_insert(object).clone())
            }
            ("GET", _) => (200, self.requests[name].clone()),
            ("PUT", _) => {
                let name = name.strip_suffix("/approval").unwrap();
                object["status"]["certificate"] = sign(&object, signer).into();
                self.requests.insert(name.to_owned(), object.clone());
                (200, object)
            }
            _ => (404, json!({"message": request})),
        }
    }

    fn main(&self) -> Value {
        let heard = time::OffsetDateTime::from_unix_timestamp(now()).unwrap();
        let (date, hour, minute) = (heard.date(), heard.hour(), heard.minute());
        let heard = format!("{date}T{hour:02}:{minute:02}:00Z");
        let ready =
            json!({"type": "Ready", "status": if self.ready { "True" } else { "False" }, "lastHeartbeatTime": heard});
        json!({
            "metadata": {"name": "main-1", "labels": {"node-role.kubernetes.io/control-plane": ""}},
            "status": {"addresses": [{"type": "InternalIP", "address": "10.0.0.11"}], "conditions": [ready]},
        })
    }
}

fn work() -> Value {
    json!({
        "metadata": {"name": "work-1", "labels": {"node-role.kubernetes.io/worker": ""}},
        "status": {"addresses": [{"type": "InternalIP", "address": "10.0.0.21"}]},
    })
}

/// Signs the request in `object` for a year.
fn sign(object: &Value, (certificate, key): &(String, String)) -> String {
    let pem = String::from_utf8(STANDARD.decode(object["spec"]["request"].as_str().unwrap()).unwrap()).unwrap();
    let mut request = CertificateSigningRequestParams::from_pem(&pem).unwrap();
    let year = time::OffsetDateTime::from_unix_timestamp(now() + 365 * DAY_S).unwrap();
    (request.params.not_before, request.params.not_after) = (year - time::Duration::days(366), year);
    request.params.use_authority_key_identifier_extension = true;
    let issuer = Issuer::from_ca_cert_pem(certificate, KeyPair::from_pem(key).unwrap()).unwrap();
    STANDARD.encode(request.signed_by(&issuer).unwrap().pem())
}

fn renewal(path: &str, common_name: &str, group: Option<&str>, names: &[&str], restarts: Option<&str>) -> Renewal {
    Renewal {
        path: format!("{path}.crt").into(),
        key_path: format!("{path}.key").into(),
        restarts: restarts.map(Into::into).into_iter().collect(),
        request: CertificateRequest {
            signer: resource::Authority::Cluster,
            common_name: common_name.to_owned(),
            organizations: group.map(str::to_owned).into_iter().collect(),
            names: names.iter().map(|&name| name.to_owned()).collect(),
            usage: if names.is_empty() { Usage::Client } else { Usage::Server },
            days: 365,
            renew_days: 60,
        },
    }
}

/// The certificates of a work node, as its role has them.
fn of_work_node() -> [Renewal; 3] {
    let (user, group) = ("system:node:work-1", Some("system:nodes"));
    [
        renewal("/etc/kubernetes/pki/kube-proxy", "system:kube-proxy", None, &[], None),
        renewal("/var/lib/kubelet/pki/kubelet-client", user, group, &[], None),
        renewal("/var/lib/kubelet/pki/kubelet", user, group, &["DNS:work-1", "IP:10.0.0.21"], Some("kubelet.service")),
    ]
}

fn of_main_node() -> [Renewal; 2] {
    let names = ["DNS:kubernetes", "DNS:main-1", "IP:10.0.0.11"];
    [
        renewal("/etc/kubernetes/pki/apiserver", "kube-apiserver", None, &names, None),
        renewal(
            "/var/lib/kubelet/pki/kubelet",
            "system:node:main-1",
            Some("system:nodes"),
            &names[1..],
            Some("kubelet.service"),
        ),
    ]
}

#[track_caller]
fn check_new(seen: &Certificate, wanted: &Renewal) {
    let request = &wanted.request;
    assert!(seen.not_after > now() + 360 * DAY_S && seen.not_after <= now() + 365 * DAY_S, "{seen:?}");
    assert_eq!((&seen.common_name, &seen.organizations), (&request.common_name, &request.organizations));
    assert_eq!(seen.names, request.names);
}

#[test]
fn a_main_node_signs_its_certificates_itself() {
    let (cluster, wanted) = (Cluster::new(), of_main_node());
    cluster.issue("main-1", &wanted, 200);
    let early = cluster.renew("main-1");
    assert_eq!((early.status, &early.answer["renewed"]), (0, &json!([])), "{early:?}");

    cluster.issue("main-1", &wanted, 80);
    let output = cluster.renew("main-1");
    let paths = wanted.each_ref().map(|renewal| renewal.path.to_string());
    assert_eq!((output.status, &output.answer["renewed"]), (0, &json!(paths)), "{output:?}");
    for renewal in &wanted {
        check_new(&cluster.certificate("main-1", renewal), renewal);
        let key = fs::metadata(cluster.path("main-1", &renewal.key_path)).unwrap();
        assert_eq!(key.mode() & 0o777, 0o600);
    }
    assert_eq!(cluster.restarts("main-1"), "try-restart kubelet.service\n");
    assert!(cluster.objects.lock().unwrap().lease.is_none(), "the next main may begin");
    assert_eq!(cluster.attempt("main-1").problem, None);
    assert_eq!(left_over(&cluster.path("main-1", "etc/kubernetes/pki")), [""; 0]);
}

/// After a rotation, the host has no file of the first authority.
#[test]
fn a_later_authority_signs_too() {
    let (cluster, first) = (Cluster::new(), resource::Authority::Cluster);
    let second = first.with_number(KeyNumber::try_from(2).unwrap());
    for (old, new) in [(first.certificate(), second.certificate()), (first.key(), second.key())] {
        fs::rename(cluster.path("main-1", old), cluster.path("main-1", new)).unwrap();
    }
    let wanted = of_main_node().map(|mut renewal| {
        renewal.request.signer = second;
        renewal
    });
    cluster.issue("main-1", &wanted, 80);
    let output = cluster.renew("main-1");
    assert_eq!(output.answer["renewed"].as_array().map(Vec::len), Some(wanted.len()), "{output:?}");
    wanted.iter().for_each(|renewal| check_new(&cluster.certificate("main-1", renewal), renewal));
}

#[test]
fn a_certificate_that_lasts_as_long_as_its_authority_is_not_renewed() {
    let wanted = of_main_node();
    for (days_of_authority, renewed) in [(80, 0), (90, wanted.len())] {
        let cluster = Cluster::with_authority(now() - (3650 - days_of_authority) * DAY_S);
        cluster.issue("main-1", &wanted, 80);
        let output = cluster.renew("main-1");
        assert_eq!(output.answer["renewed"].as_array().map(Vec::len), Some(renewed), "{output:?}");
    }
}

/// The temporary files in a folder.
fn left_over(folder: &Path) -> Vec<String> {
    let names = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    names.filter(|name| name.starts_with('.')).collect()
}

#[test]
fn main_nodes_wait_for_each_other_until_their_certificates_are_about_to_expire() {
    let (cluster, wanted) = (Cluster::new(), of_main_node());
    cluster.issue("main-1", &wanted, 80);
    let before = cluster.certificate("main-1", &wanted[0]);
    let wait = |reason: &str| {
        let output = cluster.renew("main-1");
        assert_eq!((output.status, output.explanation.trim_end()), (3, reason), "{output:?}");
        assert_eq!(cluster.attempt("main-1").problem.as_deref(), Some(reason));
        assert_eq!(cluster.certificate("main-1", &wanted[0]), before);
    };
    cluster.objects.lock().unwrap().ready = false;
    wait("main-1 is not Ready");
    cluster.objects.lock().unwrap().ready = true;
    fs::write(cluster.path("main-1", "run/fmp/lease"), "").unwrap();
    wait("a run of `fmp` is changing the cluster");
    fs::remove_file(cluster.path("main-1", "run/fmp/lease")).unwrap();
    let lease = json!({"spec": {"holderIdentity": "main-2", "renewTime": "9999-01-01T00:00:00.000000Z"}});
    cluster.objects.lock().unwrap().lease = Some(lease);
    wait("main-2 is renewing its certificates, or has not worked since it did");

    cluster.issue("main-1", &wanted, 5);
    cluster.write_program("main-1", "timedatectl", "echo no");
    assert_eq!(cluster.renew("main-1").status, 3, "by a wrong clock, new certificates would be useless");
    cluster.write_program("main-1", "timedatectl", "echo yes");
    assert_eq!(cluster.renew("main-1").status, 0);
    check_new(&cluster.certificate("main-1", &wanted[0]), &wanted[0]);
}

#[test]
fn a_main_node_that_works_again_completes_what_it_began() {
    let (cluster, wanted) = (Cluster::new(), of_main_node());
    cluster.issue("main-1", &wanted, 200);
    fs::write(cluster.path("main-1", "var/lib/fmp/renewal.json"), r#"{"at": 1, "problem": "killed"}"#).unwrap();
    fs::write(cluster.path("main-1", "run/fmp/stamp/kubelet.service"), format!("{}\told\n", wanted[1].path)).unwrap();
    cluster.objects.lock().unwrap().lease = Some(json!({"spec": {"holderIdentity": "main-1"}}));
    let output = cluster.renew("main-1");
    assert_eq!((output.status, &output.answer["renewed"]), (0, &json!([])), "{output:?}");
    assert_eq!(cluster.restarts("main-1"), "try-restart kubelet.service\n");
    assert!(cluster.objects.lock().unwrap().lease.is_none(), "the next main may begin");
}

#[test]
fn a_cluster_whose_certificates_have_expired_gets_new_ones() {
    let (cluster, wanted) = (Cluster::new(), of_main_node());
    cluster.issue("main-1", &wanted, -400);
    fs::remove_file(cluster.path("api", "kubeconfig")).unwrap();
    let output = cluster.renew("main-1");
    assert_eq!(output.status, 1, "the API does not answer, so no request can be approved: {output:?}");
    wanted.iter().for_each(|renewal| check_new(&cluster.certificate("main-1", renewal), renewal));
}

#[test]
fn a_work_node_gets_its_certificates_by_requests_that_a_main_node_approves() {
    let (cluster, wanted) = (Cluster::new(), of_work_node());
    cluster.issue("main-1", &of_main_node(), 200);
    cluster.issue("work-1", &wanted, 80);
    let waiting = cluster.start("work-1");
    let (objects, minute) = (cluster.objects.lock().unwrap(), Duration::from_mins(1));
    let sent = cluster.answered.wait_timeout_while(objects, minute, |objects| objects.requests.len() < wanted.len());
    let (objects, limit) = sent.unwrap();
    assert!(!limit.timed_out(), "{:?}", objects.requests);
    drop(objects);
    let approved = cluster.renew("main-1");
    assert_eq!(approved.answer["approved"].as_array().map(Vec::len), Some(3), "{approved:?}");
    let output = Output::of(waiting);
    assert_eq!(output.status, 0, "{output:?}");
    wanted.iter().for_each(|renewal| check_new(&cluster.certificate("work-1", renewal), renewal));
    assert_eq!(cluster.restarts("work-1"), "try-restart kubelet.service\n");
}

/// The kubelet of work-1 has written the address of the image storage into its Node.
#[test]
fn a_kubelet_gets_no_certificate_for_the_image_storage() {
    for file in [None, Some("[nodes.work-1]\naddress = '10.0.0.29'\n")] {
        let (cluster, wanted) = (Cluster::new(), of_work_node());
        cluster.objects.lock().unwrap().file = file;
        cluster.issue("main-1", &of_main_node(), 200);
        let hosts = cluster.path("main-1", "etc/containerd/certs.d/docker.io/hosts.toml");
        fs::create_dir_all(hosts.parent().unwrap()).unwrap();
        let storage = if file.is_some() { "10.0.0.31" } else { "10.0.0.21" };
        fs::write(hosts, format!("# Images\n[host.\"https://{storage}:5000/v2/docker.io\"]\n")).unwrap();
        cluster.issue("work-1", &wanted[2..], 80);
        let mut waiting = cluster.start("work-1");
        let (objects, minute) = (cluster.objects.lock().unwrap(), Duration::from_mins(1));
        let sent = cluster.answered.wait_timeout_while(objects, minute, |objects| objects.requests.is_empty());
        drop(sent.unwrap());
        let approved = cluster.renew("main-1");
        waiting.kill().unwrap();
        waiting.wait().unwrap();
        assert_eq!(approved.answer["approved"], json!([]), "{approved:?}");
        assert!(approved.explanation.contains("is not approved"), "{approved:?}");
    }
}
