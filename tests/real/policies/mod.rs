//! Tests that network policies are enforced on two virtual machines with Debian's kernel. The main node is a container.

mod pods;
mod rules;

use std::{
    cell::RefCell,
    fs,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use fmp::{bundle::lock, core::bundle::Entry};

use self::pods::Pod;
use crate::{
    lab::{EVENT_TIMEOUT, Lab, ProgramResult, VMS, check_throughout, cluster_file, fixture, lock_path, wait_for},
    runner::say,
};

/// The time limit for a run of `fmp`. The first one builds the image of virtual machines.
const APPLY: Duration = Duration::from_mins(25);

const KEY: &str = "enforce-policies = true\n";
const UNIT: &str = "kube-network-policies";

const COMPONENTS: &str = "
[components.ingress]
kind = \"traefik\"

[components.metrics]
kind = \"metrics-server\"

[components.volumes]
kind = \"local-path\"
";

/// The cluster of this test. Policies select the server, which runs on the first virtual machine.
struct Site<'a> {
    lab: &'a Lab,
    /// The `cluster.toml` that enforces policies, and the same file without the key.
    file: PathBuf,
    without: PathBuf,
    server: Pod,
    peers: Vec<Pod>,
    /// The changes during which a request failed twice. They fail the test at its end, so that one run gives all figures.
    outages: RefCell<Vec<String>>,
}

pub(crate) fn run(lab: &Lab) {
    let site = Site::without_enforcement(lab);
    site.print_speed("without the program");
    site.check_running_cluster_begins_to_enforce();
    rules::check_all(&site);
    site.check_open_connections();
    site.check_probes_under_deny_all();
    site.check_examples();
    site.print_speed("with a policy");
    site.check_restarts();
    site.check_doctor();
    site.check_enforcement_ends();
    site.print_speed("without the program");
    site.check_components();
    assert!(site.outages.borrow().is_empty(), "requests failed twice: {:?}", site.outages.borrow());
    lab.destroy_for(&site.file);
}

/// Tests the same key on containers. Their kernel is that of this computer, which may lack the module.
pub(crate) fn run_on_containers(lab: &Lab) {
    let file = lab.write_variant("policies.toml", |text| text.replace("[network]\n", &format!("[network]\n{KEY}")));
    lab.fmp_for(&file, &["apply", "--yes"]).exits(0).says(&["in sync after"]);
    let policy = include_str!("../../../examples/network-policies/only-front-end.yaml").replace("shop", "default");
    lab.kubectl_reading(&policy, &["apply", "-f", "-"]);
    let [plan, check, status, doctor] =
        ["plan", "check", "status", "doctor"].map(|command| lab.fmp_for(&file, &[command]));
    if Path::new("/sys/module/nft_queue").exists() {
        status.exits(0).says(&["policies: enforced on all nodes"]);
    } else {
        say(&format!("{}{}", plan.out, status.out));
        let unable = "not enforced for pods on main-1, main-2, main-3 and others";
        plan.exits(0).says(&[unable]);
        check.exits(0).says(&["the kernel has no module nft_queue", "NetworkPolicy default/only-front-end", unable]);
        status.exits(0).says(&["the kernel can't do it on main-1"]);
        doctor.says(&["NetworkPolicy default/only-front-end"]);
    }
    crate::workload::run(lab);
    lab.kubectl_reading(&policy, &["delete", "-f", "-"]);
    lab.fmp(&["apply", "--yes"]).exits(0).says(&["in sync after"]);
}

impl<'a> Site<'a> {
    fn without_enforcement(lab: &'a Lab) -> Self {
        let text = cluster_file("real/policies/cluster.toml");
        let file = lab.write_variant("policies.toml", |_| text.clone());
        let without = lab.write_variant("no-policies.toml", |_| text.replace(KEY, ""));
        lab.fmp_within(&without, &["apply", "--yes"], APPLY).exits(0);
        pods::import_image(lab);
        for space in ["shop", "guests"] {
            lab.kubectl_for(&without, &["create", "namespace", space]);
            lab.kubectl_for(&without, &["-n", space, "wait", "--for=create", "serviceaccount/default"]);
        }
        let peers = [("shop", "front"), ("shop", "other"), ("guests", "guest")];
        let peers = peers.into_iter().flat_map(|(space, app)| [(space, app, 0), (space, app, 1)]);
        let mut peers = pods::create(lab, &without, &peers.chain([("shop", "orders", 0)]).collect::<Vec<_>>());
        Self {
            lab,
            file,
            without,
            server: peers.pop().expect("it is the last one"),
            peers,
            outages: RefCell::default(),
        }
    }

    fn kubectl(&self, args: &[&str]) -> String {
        self.lab.kubectl_for(&self.file, args)
    }

    fn create(&self, manifests: &str) {
        self.lab.kubectl_reading_for(&self.file, manifests, &["apply", "-f", "-"]);
    }

    fn fmp(&self, args: &[&str]) -> ProgramResult {
        self.lab.fmp_within(&self.file, args, APPLY)
    }

    fn peer(&self, name: &str) -> &Pod {
        self.peers.iter().find(|pod| pod.name == name).expect("the test has created it")
    }

    /// Makes a policy with these fields the only one of the server.
    fn set_policy(&self, fields: &str) {
        self.create(&format!(
            "apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {{name: only-front-end, namespace: shop}}\n\
             spec: {{podSelector: {{matchLabels: {{app: orders}}}}, {fields}}}\n"
        ));
    }

    fn allow_only_front_end(&self) {
        self.create(include_str!("../../../examples/network-policies/only-front-end.yaml"));
    }

    fn wait_until_reached(&self, from: &str, expected: bool) {
        wait_for(&format!("{from} reaches the server: {expected}"), EVENT_TIMEOUT, || {
            (self.peer(from).reaches(self.lab, &self.server) == expected).then_some(()).ok_or_else(String::new)
        });
    }

    /// The ids of the containers of the probe. They change with each restart.
    fn containers(&self) -> String {
        self.kubectl(&[
            "get",
            "pods",
            "-A",
            "-l",
            "pod",
            "-o",
            "jsonpath={.items[*].status.containerStatuses[*].containerID}",
        ])
    }

    fn check_running_cluster_begins_to_enforce(&self) {
        self.allow_only_front_end();
        self.lab.fmp_for(&self.without, &["check"]).says(&["NetworkPolicy shop/only-front-end", KEY.trim()]);
        self.wait_until_reached("other-2", true);
        let before = self.containers();
        self.watch("switched on", || drop(self.fmp(&["apply", "--yes"]).exits(0).says(&["in sync after"])));
        assert!(!self.peer("other-2").reaches(self.lab, &self.server), "the run ends when policies are enforced");
        assert_eq!(self.containers(), before);
        say(&self.fmp(&["status"]).exits(0).says(&["policies: enforced on"]).out);
        let listeners = self.lab.sh(VMS[0], "ss -Hltnp | grep kube-network | awk '{print $4}'");
        assert_eq!(listeners, "127.0.0.1:7446\n");
    }

    /// A connection ends when a policy comes that forbids it. An allowed one stays.
    fn check_open_connections(&self) {
        let (allowed, forbidden) = (self.peer("front-2"), self.peer("other-2"));
        self.kubectl(&["-n", "shop", "delete", "networkpolicy", "--all"]);
        self.wait_until_reached("other-2", true);
        for pod in [allowed, forbidden] {
            assert_eq!(pod.command(self.lab, &format!("hold {}:8080", self.server.service)), "1");
        }
        self.allow_only_front_end();
        let began = Instant::now();
        wait_for("the forbidden connection ends", EVENT_TIMEOUT, || {
            (forbidden.command(self.lab, "held") == "0").then_some(()).ok_or_else(String::new)
        });
        assert_eq!(allowed.command(self.lab, "held"), "1");
        say(&format!("  an open connection ended within {} s after its policy came", began.elapsed().as_secs()));
    }

    fn check_probes_under_deny_all(&self) {
        self.set_policy("policyTypes: [Ingress, Egress]");
        let before = self.containers();
        let new = pods::create(self.lab, &self.file, &[("shop", "orders", 1)]);
        // The kubelet gives up after three failed probes, which take at most a minute.
        check_throughout("the pods stay ready", Duration::from_mins(1), || {
            let pods = self.kubectl(&["-n", "shop", "get", "pods", "-l", "app=orders", "--no-headers"]);
            (pods.matches(" 1/1 ").count() == 2).then_some(()).ok_or(pods)
        });
        assert!(!self.peer("front-2").reaches(self.lab, &new[0]));
        self.kubectl(&["-n", "shop", "delete", "pod", &new[0].name]);
        assert_eq!(self.containers(), before);
        say("  readiness and liveness probes pass under deny-all");
    }

    fn check_examples(&self) {
        self.allow_only_front_end();
        self.create(include_str!("../../../examples/network-policies/no-way-out.yaml"));
        let inward = |pod: &Pod, port: (&str, u16)| pod.app == "front" && port == ("tcp", 8080);
        rules::check(self, "both examples", inward, |pod, _| pod.app != "guest");
        assert_eq!(self.server.command(self.lab, "resolve front-2.shop.svc.cluster.local."), "1");
        // The SSH server of the main node answers every connection.
        let outside = "try tcp/198.18.0.11:22";
        assert_eq!([&self.server, self.peer("guest-1")].map(|pod| pod.command(self.lab, outside)), ["0", "1"]);
        self.kubectl(&["-n", "shop", "delete", "networkpolicy", "no-way-out"]);
    }

    /// Prints the medians of three measurements between two pods, on one node and between two nodes.
    fn print_speed(&self, state: &str) {
        for name in ["front-1", "front-2"] {
            let measure = |_| self.peer(name).figures::<3>(self.lab, &format!("speed {}:8080", self.server.address));
            let rounds = [0; 3].map(measure);
            let [rate, trip, opening] = [0, 1, 2].map(|at| {
                let mut figures = rounds.map(|round| round[at]);
                figures.sort_unstable();
                figures[1]
            });
            say(&format!("  {state}, from {name}: {rate} MB/s, round trip {trip} µs, new connection {opening} µs"));
        }
    }

    /// Makes a change while a pod connects 20 times a second to an allowed port of the server, and also tries a forbidden one.
    /// Returns for how many milliseconds the forbidden port was open.
    fn watch(&self, what: &str, change: impl FnOnce()) -> u64 {
        let (client, address) = (self.peer("front-2"), &self.server.service);
        client.command(self.lab, &format!("watch {address}:8080 {address}:8081"));
        change();
        self.wait_until_reached("front-1", true);
        let [requests, once, twice, slowest, open] = client.figures(self.lab, "report");
        say(&format!(
            "  {what}: {requests} requests, {once} failed once, {twice} twice, the slowest took {slowest} ms; the forbidden \
             port was open for {open} ms"
        ));
        assert!(requests > 0, "{what}");
        self.outages.borrow_mut().extend((twice > 0).then(|| what.to_owned()));
        open
    }

    fn check_restarts(&self) {
        let run_id = || self.lab.sh(VMS[0], &format!("systemctl show --value -p InvocationID {UNIT}"));
        let restarted = |change: &dyn Fn()| {
            let before = run_id();
            change();
            wait_for("the program runs again", EVENT_TIMEOUT, || {
                let has_restarted = run_id() != before;
                let state = self.lab.sh(VMS[0], &format!("systemctl is-active {UNIT} || true"));
                (has_restarted && state == "active\n").then_some(()).ok_or(state)
            });
            assert!(!self.peer("other-2").reaches(self.lab, &self.server), "policies are enforced again");
        };
        assert_eq!(self.watch("no change", || self.wait_until_reached("other-2", false)), 0);
        for (what, command) in [("killed", "kill --signal=KILL"), ("restarted", "restart")] {
            self.watch(what, || restarted(&|| drop(self.lab.sh(VMS[0], &format!("systemctl {command} {UNIT}")))));
        }
        let apply = || self.lab.command_with(&self.file, &self.lock_with_other_program(), &["apply", "--yes"]);
        self.watch("upgraded", || restarted(&|| drop(self.lab.run(apply(), None).exits(0))));
        assert_eq!(self.peer("front-2").command(self.lab, "held"), "1", "an open connection stays");
    }

    /// Writes a lock in which the program has another digest, as after an upgrade.
    fn lock_with_other_program(&self) -> PathBuf {
        let (program, path) = (self.lab.path_of("other-program"), self.lab.path_of("other.lock"));
        let store = fmp::Files::from(&self.file).open_store().expect("there is a store");
        let mut lock = lock::read(&lock_path()).ok().flatten().expect("the runner has checked that it is there");
        let entry = lock.entry(UNIT).expect("the bundle has the program").clone();
        let content = fs::read(store.path(entry.digest)).expect("it is stored");
        fs::write(&program, [content, vec![0]].concat()).expect("the target directory can be written");
        let stored = store.put_file(&program).expect("the store can be written");
        lock.insert(Entry { digest: stored.digest, size: stored.size, ..entry });
        lock::write(&path, &lock).expect("the target directory can be written");
        path
    }

    fn check_doctor(&self) {
        self.fmp(&["apply", "--yes"]).exits(0);
        let enforces_nothing = "enforces no NetworkPolicy on this node";
        assert!(!self.fmp(&["doctor"]).out.contains(enforces_nothing));
        self.lab.sh(VMS[0], "/opt/fmp/bin/*/fmp-host policies --remove");
        say(&self.fmp(&["doctor"]).says(&[enforces_nothing, "systemctl restart"]).out);
        self.fmp(&["status"]).says(&["NOT healthy", "kube-network-policies does not work on vm-1"]);
        self.lab.sh(VMS[0], &format!("systemctl stop {UNIT}"));
        self.fmp(&["apply", "--yes"]).exits(0);
        assert!(!self.peer("other-2").reaches(self.lab, &self.server));
    }

    fn check_enforcement_ends(&self) {
        let before = self.containers();
        self.watch("switched off", || drop(self.lab.fmp_within(&self.without, &["apply", "--yes"], APPLY).exits(0)));
        assert!(self.peer("other-2").reaches(self.lab, &self.server));
        assert_eq!(self.containers(), before);
        assert_eq!(self.kubectl(&["get", "networkpolicies", "-n", "kube-system", "-o", "name"]), "");
        assert_eq!(self.lab.sh(VMS[0], "/opt/fmp/bin/*/fmp-host policies"), "{\"enforced\":false}\n");
    }

    /// FMP's components work although an administrator has forbidden everything in their namespace.
    fn check_components(&self) {
        self.create(&fixture("real/policies/strict.yaml"));
        let file =
            self.lab.write_variant("components.toml", |_| cluster_file("real/policies/cluster.toml") + COMPONENTS);
        self.lab.fmp_within(&file, &["apply", "--yes"], APPLY).exits(0);
        self.create(&fixture("real/volume-write.yaml"));
        self.kubectl(&["wait", "--for=jsonpath={.status.phase}=Succeeded", "--timeout=300s", "pod/writer"]);
        let has = |answer: String, word: &str| answer.contains(word).then_some(()).ok_or(answer);
        wait_for("metrics of the nodes", EVENT_TIMEOUT, || {
            has(self.fmp(&["kubectl", "--", "top", "pod", "-n", "shop", "front-1"]).out, "front-1")
        });
        let request = "bash -c 'exec 3<>/dev/tcp/198.18.0.32/80; printf \"GET / HTTP/1.0\\r\\n\\r\\n\" >&3; timeout 5 cat <&3' || :";
        wait_for("an answer through Traefik", EVENT_TIMEOUT, || has(self.lab.sh("main-1", request), "probe"));
        assert_eq!(self.server.command(self.lab, "resolve guest-2.guests.svc.cluster.local."), "1");
        say("  DNS, metrics, volumes and ingress work under deny-all in kube-system");
    }
}
