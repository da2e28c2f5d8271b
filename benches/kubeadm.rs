//! Brings the same cluster up with FMP and with kubeadm in turn, and compares the times. The command is `cargo bench --bench kubeadm`.
//!
//! Both start with booted, bare machines, send all programs by SSH, and end when all seven nodes are ready. What differs is in kubeadm's
//! favour: it installs neither kube-proxy nor a DNS server, and its images are on the machines before it starts. Work nodes join at the same
//! time. Main nodes join one after the other, because kubeadm can't add several members to etcd at once.
//!
//! The benchmark needs root's rights, systemd-nspawn, a bundle of Kubernetes 1.29.15, and kubeadm with its images:
//!
//! ```console
//! $ export FMP_KUBERNETES=1.29.15 FMP_LOCK=target/kubernetes-1.29.lock
//! $ ./scripts/build-bundle
//! $ fmp --lock target/kubeadm.lock bundle build --manifest benches/kubeadm/bundle.toml
//! ```

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a benchmark fail")]

mod shared;

use std::{
    env,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::Arc,
    time::Instant,
};

use fmp::{
    bundle::{Store, lock},
    core::{
        NodeName,
        bundle::Lock,
        spec::{Role, Spec},
    },
    planner::codec,
    providers::{
        environment::{Local, LocalLink},
        transport::{Input, Transport as _},
    },
};
use shared::NAME;
use tokio::task::JoinSet;

/// How many pairs of bring-ups are compared.
const PAIRS: usize = 3;

const PREPARE: &str = include_str!("kubeadm/prepare.sh");

const CONFIG: &str = include_str!("kubeadm/kubeadm.yaml");

/// Writes a program or an image: `PATH`.
const RECEIVE: &str = r#"mkdir -p "$(dirname "$1")"; cat >"$1"; chmod 755 "$1""#;

/// Installs the first main node. The input is kubeadm's configuration.
const INIT: &str = "cat >/etc/kubeadm.yaml
kubeadm init --config /etc/kubeadm.yaml --upload-certs --ignore-preflight-errors=all --skip-phases=addon 2>&1";

/// Adds a node: `ADDRESS TOKEN HASH OPTION…`. ADDRESS is the one of the first main node, HASH the one of its certificate authority.
const JOIN: &str = r#"address=$1 token=$2 hash=$3
shift 3
kubeadm join "$address:6443" --token "$token" --discovery-token-ca-cert-hash "$hash" --ignore-preflight-errors=all "$@" 2>&1"#;

/// Waits until so many nodes are ready: `NUMBER`. Gives up after five minutes.
const READY: &str = r#"export KUBECONFIG=/etc/kubernetes/admin.conf
timeout 300 sh -c 'until [ "$(kubectl get nodes --no-headers 2>/dev/null | grep -cw Ready)" = "$1" ]; do sleep 0.3; done' sh "$1""#;

/// The programs that every node needs, and where kubeadm and containerd expect them.
const PROGRAMS: [(&str, &str); 10] = [
    ("kubeadm", "/usr/bin/kubeadm"),
    ("kubelet", "/usr/bin/kubelet"),
    ("kubectl", "/usr/bin/kubectl"),
    ("containerd", "/usr/bin/containerd"),
    ("containerd-shim-runc-v2", "/usr/bin/containerd-shim-runc-v2"),
    ("ctr", "/usr/bin/ctr"),
    ("bridge", "/opt/cni/bin/bridge"),
    ("host-local", "/opt/cni/bin/host-local"),
    ("loopback", "/opt/cni/bin/loopback"),
    ("portmap", "/opt/cni/bin/portmap"),
];

const IMAGES_OF_MAINS: [&str; 4] =
    ["etcd-image", "kube-apiserver-image", "kube-controller-manager-image", "kube-scheduler-image"];

/// The machines of the cluster, and the programs and images for them.
struct Cluster {
    spec: Spec,
    machines: Arc<Local>,
    store: Store,
    lock: Lock,
}

/// Runs a script on a machine and returns its output.
async fn run(machine: &LocalLink, script: &str, args: &[&str], input: Input) -> String {
    let words = [&["-euc", script, "sh"], args].concat();
    let output = machine.run("sh", &words, input).await.unwrap();
    assert!(output.success(), "{script}\n{args:?}\n{}{}", output.text(), output.complaint());
    output.text().into_owned()
}

impl Cluster {
    fn machine(&self, name: &NodeName) -> LocalLink {
        LocalLink::new(self.machines.clone(), name.clone())
    }

    /// Returns the programs and images that a node needs, with their places on the machine.
    fn files(&self, role: Role) -> Vec<(PathBuf, String)> {
        let images_of_mains = if role == Role::Main { &IMAGES_OF_MAINS[..] } else { &[] };
        let images = ["pause-image"].iter().chain(images_of_mains);
        let images = images.map(|image| (*image, format!("/var/lib/kubeadm-images/{image}.tar")));
        let programs = PROGRAMS.iter().map(|(program, place)| (*program, (*place).to_owned()));
        let path = |name| self.store.path(self.lock.entry(name).unwrap_or_else(|| panic!("no lock has {name}")).digest);
        programs.chain(images).map(|(name, place)| (path(name), place)).collect()
    }

    /// Sends the programs and images to all machines at the same time, and starts containerd.
    async fn prepare(&self) {
        let mut preparing = JoinSet::new();
        for (number, (name, node)) in self.spec.nodes.iter().enumerate() {
            let (machine, files) = (self.machine(name), self.files(node.role));
            let hosts = self.spec.nodes.iter().map(|(name, node)| format!("{} {name}", node.address));
            let args =
                [node.address.to_string(), format!("10.244.{number}.0/24"), hosts.collect::<Vec<_>>().join("\n")];
            preparing.spawn(async move {
                for (file, place) in files {
                    let file = tokio::fs::File::open(file).await.unwrap();
                    run(&machine, RECEIVE, &[&place], Input::Reader(Box::new(file))).await;
                }
                run(&machine, PREPARE, &args.each_ref().map(String::as_str), Input::Empty).await;
            });
        }
        preparing.join_all().await;
    }

    /// Brings the cluster up with kubeadm.
    async fn bring_up_with_kubeadm(&self) {
        let mut mains = self.spec.of_role(Role::Main);
        let (name, node) = mains.next().unwrap();
        let (first, address) = (self.machine(name), node.address.to_string());
        let told = run(&first, INIT, &[], CONFIG.replace("ADDRESS", &address).into_bytes().into()).await;
        let of_config = |key| CONFIG.split_once(key).and_then(|(_, rest)| rest.split([',', '\n']).next()).unwrap();
        let (token, key) = (of_config("token: "), of_config("certificateKey: "));
        let hash = told.split_whitespace().find(|word| word.starts_with("sha256:")).unwrap();
        let join = [&address, token, hash];
        for (name, node) in mains {
            let own = node.address.to_string();
            let as_main = ["--control-plane", "--certificate-key", key, "--apiserver-advertise-address", &own];
            run(&self.machine(name), JOIN, &[&join[..], &as_main].concat(), Input::Empty).await;
        }
        let joins = self.spec.of_role(Role::Work).map(|(name, _)| {
            let (machine, join) = (self.machine(name), join.map(str::to_owned));
            async move { run(&machine, JOIN, &join.each_ref().map(String::as_str), Input::Empty).await }
        });
        joins.collect::<JoinSet<_>>().join_all().await;
        run(&first, READY, &[&self.spec.nodes.len().to_string()], Input::Empty).await;
    }
}

/// Runs `fmp` and returns its output.
fn fmp(file: &Path, args: &[&str], code: i32) -> String {
    let lock = shared::lock_path();
    let mut command = Command::new(env!("CARGO_BIN_EXE_fmp"));
    command.arg("--file").arg(file).arg("--lock").arg(lock).args(args).stdin(Stdio::null());
    let output = command.output().unwrap();
    assert_eq!(output.status.code(), Some(code), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[expect(clippy::print_stdout, reason = "a table of results")]
fn main() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let folder = tempfile::tempdir().unwrap();
    let (file, spec) = shared::write_cluster(folder.path());
    let read_lock = |path: &Path| {
        lock::read(&root.join(path)).unwrap().unwrap_or_else(|| panic!("{} does not exist", path.display()))
    };
    let mut lock = read_lock(&shared::lock_path());
    assert_eq!(lock.kubernetes().map(|version| version.minor), Some(29), "kubeadm is that of Kubernetes 1.29");
    lock.merge(read_lock(Path::new("target/kubeadm.lock")));
    let cache = env::var_os("XDG_CACHE_HOME").map(PathBuf::from);
    let cache = cache.unwrap_or_else(|| PathBuf::from(env::var_os("HOME").unwrap()).join(".cache"));
    let cluster = Cluster {
        spec,
        machines: Arc::new(Local::new(NAME)),
        store: Store::open(cache.join("fmp/store")).unwrap(),
        lock,
    };
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let renew_machines = || {
        fmp(&file, &["destroy", "--name", NAME], 0);
        runtime.block_on(shared::create_machines(&cluster.machines, &cluster.spec));
    };
    let mut ratios = Vec::new();
    for pair in 1..=PAIRS {
        renew_machines();
        let plan = codec::read(&fmp(&file, &["plan", "--format", "json"], 2)).unwrap();
        let begun = Instant::now();
        let output = fmp(&file, &["apply", "--yes", "--json"], 0);
        let own = begun.elapsed().as_secs_f64();
        let times = shared::show_times(&plan, &shared::read_messages(&output));
        println!("  all steps {:.1} s, critical path {:.1} s", times.all_steps, times.critical_path);

        renew_machines();
        let begun = Instant::now();
        runtime.block_on(cluster.prepare());
        let prepared = begun.elapsed().as_secs_f64();
        runtime.block_on(cluster.bring_up_with_kubeadm());
        let kubeadm = begun.elapsed().as_secs_f64();
        println!(
            "pair {pair}: FMP {own:.1} s, kubeadm {kubeadm:.1} s (copying {prepared:.1} s), ratio {:.2}",
            own / kubeadm
        );
        ratios.push(own / kubeadm);
    }
    fmp(&file, &["destroy", "--name", NAME], 0);
    ratios.sort_by(f64::total_cmp);
    println!("median ratio {:.2}", ratios[ratios.len() / 2]);
}
