//! Tests of the checks. A host that meets all requirements has no findings. Each row of [`CASES`] changes one fact of
//! such a host, and names the finding that this causes.

mod policies;
mod root;
mod setup;
mod storage;
mod unmet;
mod version;

use std::{collections::BTreeSet, net::Ipv4Addr};

use super::*;
use crate::{
    observed::{Cgroup, ClockSync, Disk, Listener},
    profile::Profiles,
    spec::{self, Ingress, MachineKind, Role},
    tree::Tree,
};

const GB: u64 = 1_000_000_000;

/// Changes the facts about a host.
type Change = fn(&mut HostFacts);

fn example(file: &str) -> Spec {
    let text = match file {
        "local-7" => include_str!("../../../fixtures/local-7/cluster.toml"),
        _ => include_str!("../../../fixtures/ssh-7/cluster.toml"),
    };
    spec::parse(file, text, &Profiles::shipped()).unwrap()
}

/// The facts about a host that exactly meets the requirements of `spec` for the node `name`.
fn facts_without_problems(spec: &Spec, name: &str) -> HostFacts {
    let node = &spec.nodes[name];
    let size = spec.profile.size(spec.machines, node.role);
    let asked = questions(spec, &spec.profile, node.role);
    let system = &spec.profile.systems[0];
    let version = if system.id == "debian" { "12" } else { "22.04" };
    HostFacts {
        hostname: name.to_owned(),
        machine_id: format!("{:032x}", node.address.to_bits()),
        architecture: "x86_64".to_owned(),
        os_id: system.id.clone(),
        os_version: version.to_owned(),
        os_name: format!("{} {version}", system.name),
        kernel: "5.15.0-105-generic".to_owned(),
        systemd: 249,
        cpus: size.cpus,
        memory_bytes: u64::from(size.memory_gb) * (1 << 30) / 100 * 97,
        root_bytes: if node.role == Role::Work { 343 * GB } else { 39 * GB },
        root_free_bytes: if node.role == Role::Work { 300 * GB } else { 30 * GB },
        disks: vec![Disk { name: "vda".to_owned(), bytes: u64::from(size.disk_gb) * GB }],
        cgroup: Cgroup::V2,
        swap_bytes: 0,
        clock_offset_ms: 20,
        clock_sync: ClockSync::Synchronised,
        programs: asked.programs.into_iter().map(|name| (name.clone(), format!("/usr/sbin/{name}"))).collect(),
        modules: asked.modules,
        sysctls: asked.sysctls.into_iter().map(|name| (name, "0".to_owned())).collect(),
        listeners: BTreeMap::from([
            (22, Listener { owner: "ssh.service".to_owned() }),
            (2379, Listener { owner: "etcd.service".to_owned() }),
            (6443, Listener { owner: "kube-apiserver".to_owned() }),
            (10250, Listener { owner: "kubelet.service".to_owned() }),
        ]),
        addresses: BTreeSet::from([Ipv4Addr::LOCALHOST, node.address]),
        prefixes: BTreeMap::from([(Ipv4Addr::LOCALHOST, 8), (node.address, 24)]),
        selinux_off: BTreeSet::new(),
        firewall: None,
    }
}

/// The findings about the node `name`, whose host meets all requirements before `change`. Each has the form
/// `check: message; fix`.
fn host_findings(spec: &Spec, name: &str, change: Change) -> Vec<String> {
    let mut facts = facts_without_problems(spec, name);
    change(&mut facts);
    let findings = host(spec, &name.parse().unwrap(), &facts);
    // Rows of [`CASES`] often contain only the beginning of a finding, so this checks that the finding has a solution.
    assert!(findings.iter().all(|finding| finding.fix.len() > 5), "no solution: {findings:#?}");
    findings.into_iter().map(|finding| format!("{}: {}; {}", finding.check, finding.message, finding.fix)).collect()
}

#[test]
fn a_good_host_has_no_findings() {
    for file in ["local-7", "ssh-7"] {
        let spec = example(file);
        for name in spec.nodes.keys() {
            assert_eq!(host_findings(&spec, name.as_str(), |_| {}), [""; 0], "{name} of {file}");
        }
    }
}

const CASES: &[(&str, Change, &str)] = &[
    ("main-1", |f| f.cpus = 2, "cpu: 2 processors, but profile fmp-23.12 requires 4; give the machine 4 processors"),
    (
        "main-1",
        |f| f.memory_bytes = 16_300_000_000,
        "memory: 15.1 GiB of memory, but profile fmp-23.12 requires 16 GB (15.2 GiB usable); \
         give the machine 16 GB of memory",
    ),
    (
        "work-1",
        |f| f.disks[0].bytes = 240 * GB,
        "disk: 240.0 GB of disks, but profile fmp-23.12 requires 250 GB; add disks",
    ),
    ("work-1", |f| f.disks[0].name = "loop0".into(), "disk: 0.0 GB of disks, but profile fmp-23.12 requires 250 GB"),
    (
        "main-1",
        |f| f.root_bytes = 35 * GB,
        "root: the root file system has 35.0 GB, but profile fmp-23.12 requires 36.0 GB",
    ),
    (
        "work-1",
        |f| f.root_bytes = 314 * GB,
        "storage: the root file system has 314.0 GB and no disk is named for data, but profile fmp-23.12 requires 350 GB or a \
         disk; name an empty disk under [nodes.work-1.storage]",
    ),
    ("main-1", |f| f.root_free_bytes = 5 * GB, "root-free: 5.0 GB free in the root file system; below 5.8 GB (15 %)"),
    (
        "main-1",
        |f| f.architecture = "aarch64".into(),
        "architecture: the processor is aarch64, profile fmp-23.12 allows",
    ),
    ("main-1", |f| f.os_id = "debian".into(), "system: Ubuntu 22.04 (debian 22.04) is not allowed; profile fmp-23.12"),
    ("main-1", |f| f.os_version = "20.04".into(), "system: Ubuntu 22.04 (ubuntu 20.04) is not allowed"),
    (
        "main-1",
        |f| f.kernel = "4.15.0-20-generic".into(),
        "kernel: the kernel is 4.15.0-20-generic, but profile fmp-23.12",
    ),
    ("main-1", |f| f.kernel = "new".into(), "kernel: the kernel is new, but profile fmp-23.12 requires 4.18 or later"),
    ("main-1", |f| f.systemd = 237, "systemd: systemd is 237, but profile fmp-23.12 requires 239 or later; update"),
    ("main-1", |f| f.swap_bytes = 1 << 30, "swap: 1024 MiB of swap, profile fmp-23.12 allows none; `swapoff -a`"),
    (
        "main-1",
        |f| f.selinux_off = ["haproxy_connect_any", "keepalived_connect_any"].map(str::to_owned).into(),
        "selinux: SELinux keeps the node's load balancer from the API: haproxy_connect_any is off; `setsebool -P \
         haproxy_connect_any=1`",
    ),
    (
        "main-1",
        |f| f.firewall = Some("firewalld".into()),
        "firewall: firewalld is active and may block connections between nodes and pods; \
         `systemctl disable --now firewalld`, or allow the addresses",
    ),
    ("main-1", |f| f.addresses.clear(), "address: no interface has the node's address 192.0.2.11; the host has"),
    (
        "main-1",
        |f| f.hostname = "db-7".into(),
        "hostname: the host name is db-7, and the file calls this node main-1; `hostnamectl",
    ),
    ("main-1", |f| f.clock_sync = ClockSync::Unsynchronised, "time-service: no time service sets the clock"),
    ("main-1", |f| f.clock_sync = ClockSync::Unknown, "time-service: whether a time service sets the clock"),
    (
        "main-1",
        |f| _ = f.programs.remove("conntrack"),
        "program: `conntrack` is not installed, but profile fmp-23.12 requires it; `apt-get install conntrack`",
    ),
    ("main-1", |f| _ = f.modules.remove("overlay"), "module: kernel module overlay is neither built in nor found"),
    ("main-1", |f| _ = f.sysctls.remove("net.ipv4.ip_forward"), "sysctl: sysctl net.ipv4.ip_forward can't be set to 1"),
    (
        "main-1",
        |f| listen(f, 6443, "nginx.service"),
        "port: nginx.service listens on port 6443, which is for kube-apis",
    ),
    (
        "work-1",
        |f| listen(f, 80, "apache2.service"),
        "port: apache2.service listens on port 80, which is for the entra",
    ),
    (
        "work-1",
        |f| listen(f, 30080, "java"),
        "port: java listens on port 30080, which is for NodePort services; stop j",
    ),
];

fn listen(facts: &mut HostFacts, port: u16, owner: &str) {
    facts.listeners.insert(port, Listener { owner: owner.to_owned() });
}

#[test]
fn every_problem_is_found_with_figures_and_a_solution() {
    let spec = example("ssh-7");
    for (name, change, wanted) in CASES {
        let found = host_findings(&spec, name, *change);
        assert!(found.len() == 1 && found[0].starts_with(wanted), "wanted {wanted}\nfound {found:#?}");
    }
}

#[test]
fn every_check_has_a_test_case() {
    // The fixtures have Kubernetes 1.29 and allow both versions of cgroups. Their nodes share no address and no file system,
    // and none has large reserves. Other tests cover these five checks.
    let tested: BTreeSet<&str> = CASES.iter().filter_map(|(_, _, wanted)| wanted.split(':').next()).collect();
    let untested: Vec<&str> = CHECKS.iter().map(|(word, _)| *word).filter(|word| !tested.contains(word)).collect();
    assert_eq!(untested, ["cgroup", "entrance", "kubernetes", "reserved", "share"]);
}

#[test]
fn a_version_of_cgroups_that_the_profile_does_not_allow_is_found() {
    let mut spec = example("ssh-7");
    spec.profile.host.cgroups = vec![Cgroup::V2];
    let findings = host_findings(&spec, "main-1", |f| f.cgroup = Cgroup::V1);
    assert!(
        findings.len() == 1 && findings[0].starts_with("cgroup: cgroups are mounted as version 1, which"),
        "{findings:#?}"
    );
    assert!(
        findings[0].ends_with("`systemd.unified_cgroup_hierarchy=1` on the kernel's command line"),
        "{findings:#?}"
    );
}

#[test]
fn systems_are_allowed_as_the_vendor_lists_them() {
    let spec = example("ssh-7");
    for (id, version, words) in [
        ("ubuntu", "24.04", ""),
        ("astra", "1.7.5.16", ""),
        ("astra", "1.7.4", "is not allowed"),
        ("astra", "1.7_x86-64", "does not say which update it is"),
        ("rocky", "8.6", ""),
        ("rocky", "8.10", "is not allowed"),
        ("rocky", "9.4", "is not allowed"),
    ] {
        let name = "main-1".parse().unwrap();
        let facts =
            HostFacts { os_id: id.into(), os_version: version.into(), ..facts_without_problems(&spec, "main-1") };
        let messages: Vec<String> = host(&spec, &name, &facts).into_iter().map(|finding| finding.message).collect();
        let right =
            if words.is_empty() { messages.is_empty() } else { messages.len() == 1 && messages[0].contains(words) };
        assert!(right, "{id} {version}: {messages:?}");
    }
}

#[test]
fn the_local_profile_lets_machines_share_a_computer() {
    let spec = example("local-7");
    let change: Change = |f| {
        f.cgroup = Cgroup::V1;
        f.swap_bytes = 1 << 30;
        f.clock_sync = ClockSync::Unknown;
        f.modules.clear();
        f.disks.clear();
        f.root_free_bytes = GB;
    };
    assert_eq!(host_findings(&spec, "work-1", change), [""; 0]);
}

#[test]
fn a_virtual_machine_is_compared_with_its_own_profile() {
    let mut spec = example("local-7");
    spec.nodes.get_mut("work-1").unwrap().machine = MachineKind::Vm;
    for (name, asks) in [("work-1", true), ("work-2", false)] {
        let findings = host_findings(&spec, name, |facts| {
            (facts.swap_bytes, facts.memory_bytes) = (1 << 30, 1 << 30);
        });
        let refused =
            |check: &str| findings.iter().any(|line| line.contains(check) && line.contains("profile local-vm"));
        assert_eq!((refused("swap: "), refused("memory: ")), (asks, asks), "{name}: {findings:?}");
    }
}

/// The findings about all hosts of the fixture `ssh-7` together. `change` gets each node's name and can change its
/// facts.
fn cluster_findings(change: fn(&str, &mut HostFacts)) -> Vec<String> {
    let spec = example("ssh-7");
    let changed = |name: &NodeName| {
        let mut facts = facts_without_problems(&spec, name.as_str());
        change(name.as_str(), &mut facts);
        facts
    };
    let facts: BTreeMap<&NodeName, HostFacts> = spec.nodes.keys().map(|name| (name, changed(name))).collect();
    let hosts = facts.iter().map(|(name, facts)| (*name, facts)).collect();
    let findings = cluster(&spec, &hosts);
    assert!(findings.iter().all(|finding| finding.fix.len() > 5), "no solution: {findings:#?}");
    findings.into_iter().map(|f| format!("{} {}: {}", f.subject, f.check, f.message)).collect()
}

#[test]
fn values_that_must_differ_between_hosts_are_compared() {
    assert_eq!(cluster_findings(|_, _| {}), [""; 0]);
    assert_eq!(
        cluster_findings(|name, facts| {
            if name.starts_with("main") {
                facts.machine_id = "cafe".to_owned();
            }
            if name == "work-2" || name == "work-3" {
                facts.hostname = "Ubuntu".to_owned();
            }
        }),
        [
            "cluster unique-hostname: work-2, work-3 have the same host name ubuntu",
            "cluster unique-machine-id: main-1, main-2, main-3 have the same machine id cafe",
        ]
    );
}

/// The findings about all hosts of the fixture `local-7` together, with this network mode. `change` gets each node's
/// name and can change its facts.
fn link_findings(mode: &str, change: fn(&str, &mut HostFacts)) -> Vec<String> {
    let text = include_str!("../../../fixtures/local-7/cluster.toml");
    link_findings_of_file(&text.replace("mode = \"routed\"", &format!("mode = \"{mode}\"")), change)
}

fn link_findings_of_file(text: &str, change: fn(&str, &mut HostFacts)) -> Vec<String> {
    let spec = spec::parse("cluster.toml", text, &Profiles::shipped()).unwrap();
    let changed = |name: &NodeName| {
        let mut facts = facts_without_problems(&spec, name.as_str());
        change(name.as_str(), &mut facts);
        facts
    };
    let facts: BTreeMap<&NodeName, HostFacts> = spec.nodes.keys().map(|name| (name, changed(name))).collect();
    let found = cluster(&spec, &facts.iter().map(|(name, facts)| (*name, facts)).collect());
    found.into_iter().map(|f| format!("{} {}: {}; {}", f.subject, f.check, f.message, f.fix)).collect()
}

#[test]
fn nodes_outside_of_the_common_network_are_found_if_the_mode_needs_one() {
    assert_eq!(link_findings("routed", |_, _| {}), [""; 0]);
    let move_to_another_network = |name: &str, facts: &mut HostFacts| {
        if name == "work-2" {
            facts.prefixes.values_mut().for_each(|prefix| *prefix = 28);
        }
    };
    let finding = "work-2 link: 198.18.0.22/28 is not in the network 198.18.0.0/24 like 6 of 7 nodes: `mode = \"routed\"` needs all nodes \
                in one network; use `mode = \"flannel\"` under [network], or addresses in one network";
    assert_eq!(link_findings("routed", move_to_another_network), [finding]);
    assert_eq!(link_findings("flannel", move_to_another_network), [""; 0]);
    assert_eq!(link_findings("external", move_to_another_network), [""; 0]);
    // The machine that stores images has no pods, so it may be in another network.
    let stored = "images.source = 'storage'\n[cluster]";
    let machine = "[nodes.images-1]\nrole = 'images'\naddress = '198.18.0.31'\n[nodes.main-1]";
    let text = include_str!("../../../fixtures/local-7/cluster.toml");
    let text = text.replacen("[cluster]", stored, 1).replacen("[nodes.main-1]", machine, 1);
    let move_to_another_network = |name: &str, facts: &mut HostFacts| {
        if name == "images-1" {
            facts.prefixes.values_mut().for_each(|prefix| *prefix = 28);
        }
    };
    assert_eq!(link_findings_of_file(&text, move_to_another_network), [""; 0]);
    // An address may have no known prefix length, for example at the end of a point-to-point link. Then its network is
    // unknown.
    assert_eq!(link_findings("routed", |_, facts| facts.prefixes.clear()), [""; 0]);
}

#[test]
fn one_wrong_clock_is_the_only_one_reported() {
    let one = |name: &str, facts: &mut HostFacts| {
        if name == "main-1" {
            facts.clock_offset_ms = -3000;
        }
    };
    assert_eq!(
        cluster_findings(one),
        ["main-1 clock: the clock is 3020 ms behind most others, at most 500 ms are allowed"]
    );
    let all = |_: &str, facts: &mut HostFacts| facts.clock_offset_ms = 9000;
    assert_eq!(cluster_findings(all), ["cluster clock: the hosts' clocks are 9000 ms ahead of this computer's"]);
}

#[test]
fn questions_depend_on_the_role() {
    let spec = example("ssh-7");
    let asks = |role, port| questions(&spec, &spec.profile, role).ports.iter().any(|ports| ports.0.contains(&port));
    assert!(asks(spec::Role::Main, 2380) && !asks(spec::Role::Work, 2380));
    assert!(asks(spec::Role::Work, 31000) && asks(spec::Role::Main, 10250));
}

#[test]
fn main_nodes_with_a_virtual_address_need_keepalived() {
    let text = include_str!("../../../fixtures/ssh-7/cluster.toml");
    let external = "kind = \"external\"\nhost = \"api.fmp.example.org\"";
    let text = text.replace(external, "kind = \"keepalived\"\naddress = \"192.0.2.10\"");
    let spec = spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap();
    let host_findings = |name: &str, change: Change| {
        let mut facts = facts_without_problems(&spec, name);
        change(&mut facts);
        let findings = host(&spec, &name.parse().unwrap(), &facts);
        findings.into_iter().map(|found| format!("{}: {}", found.check, found.message)).collect::<Vec<_>>()
    };
    let remove_keepalived: Change = |facts| _ = facts.programs.remove("keepalived");
    let remove_bash: Change = |facts| _ = facts.programs.remove("bash");
    let requires = "`kind = \"keepalived\"` under [entrance.api] requires it";
    assert_eq!(host_findings("main-1", |_| ()), [""; 0]);
    assert_eq!(
        host_findings("main-1", remove_keepalived),
        [format!("entrance: `keepalived` is not installed, but {requires}")]
    );
    assert_eq!(host_findings("main-1", remove_bash), [format!("entrance: `bash` is not installed, but {requires}")]);
    assert_eq!(host_findings("work-1", remove_keepalived), [""; 0]);
    let listen_with_tomcat: Change =
        |facts| _ = facts.listeners.insert(8443, Listener { owner: "tomcat.service".to_owned() });
    let taken = "entrance: tomcat.service listens on port 8443, which is for the API's entrance";
    assert_eq!(host_findings("main-1", listen_with_tomcat), [taken]);
    let listen_with_balancer: Change =
        |facts| _ = facts.listeners.insert(8443, Listener { owner: "fmp-balancer.service".to_owned() });
    assert_eq!(host_findings("main-1", listen_with_balancer), [""; 0]);
}

#[test]
fn a_missing_program_is_reported_with_the_package_of_its_system() {
    let text = include_str!("../../../fixtures/ssh-7/cluster.toml");
    let disk = "[nodes.work-1.storage]\ndisk = \"/dev/disk/by-id/wwn-0x5000c500a1b2c3d4\"\n";
    let text = format!("{text}\n[storage]\nkind = \"disk\"\nfilesystem = \"xfs\"\n{disk}");
    let spec = spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap();
    let fix = |(id, version): (&str, &str), program: &str| {
        let mut facts = facts_without_problems(&spec, "work-1");
        facts.programs.insert("mkfs.xfs".to_owned(), "/usr/sbin/mkfs.xfs".to_owned());
        facts.programs.extend(["xfs_repair", "xfs_info", "xfs_growfs"].map(|name| (name.to_owned(), name.to_owned())));
        facts.programs.remove(program);
        (facts.os_id, facts.os_version) = (id.to_owned(), version.to_owned());
        let found = host(&spec, &"work-1".parse().unwrap(), &facts);
        let of_programs = found.into_iter().filter(|found| ["program", "storage"].contains(&found.check.as_str()));
        of_programs.map(|found| found.fix).collect::<Vec<_>>().join("; ")
    };
    for (system, program, wanted) in [
        (("ubuntu", "22.04"), "conntrack", "`apt-get install conntrack`"),
        (("rocky", "8.6"), "conntrack", "`dnf install conntrack-tools`"),
        (("astra", "1.7.5.16"), "ip", "`apt-get install iproute2`"),
        (("rocky", "8.6"), "ip", "`dnf install iproute`"),
        (("rocky", "8.6"), "xfs_growfs", "`dnf install xfsprogs`"),
        // This edition is older than all editions of Ubuntu that have a data file.
        (("ubuntu", "20.04"), "ip", "`apt-get install iproute2`"),
        (("arch", ""), "ip", "install the package that brings `ip`"),
    ] {
        assert_eq!(fix(system, program), wanted, "{system:?} {program}");
    }
}

#[test]
fn a_profile_names_a_package_as_the_system_does() {
    for name in Profiles::shipped().names() {
        let profile = Profiles::shipped().load(name).unwrap();
        for (program, packages) in &profile.host.programs {
            let of = |manager| os::systems().iter().filter(move |system| system.manager == manager);
            for (by, package) in packages {
                let others = of(by.manager()).filter(|system| system.package_of(program) != Some(package));
                // From Rocky Linux 9 on, the package of iptables has another name.
                let is_renamed = program == "iptables" && by.manager() == os::Manager::Rpm;
                let expected: &[&str] = if is_renamed { &["rocky-9", "rocky-10"] } else { &[] };
                assert_eq!(others.map(|system| &*system.word).collect::<Vec<_>>(), expected, "{program} of {name}");
            }
        }
    }
}

#[test]
fn a_program_in_a_users_profile_has_the_package_named_there() {
    let user_profile = "schema = 1\ninherits = 'local'\n[host.programs]\nemacs = { apt = 'emacs-nox' }";
    let text = include_str!("../../../fixtures/local-7/cluster.toml");
    let text = text.replace("profile = \"local\"", "profile = \"own.toml\"");
    let spec = spec::parse("cluster.toml", &text, &Profiles::shipped().with("own.toml", user_profile)).unwrap();
    let findings = host_findings(&spec, "work-1", |facts| _ = facts.programs.remove("emacs"));
    assert_eq!(
        findings,
        ["program: `emacs` is not installed, but profile own.toml requires it; `apt-get install emacs-nox`"]
    );
}

#[test]
fn work_nodes_with_a_virtual_address_need_keepalived() {
    let text = include_str!("../../../fixtures/ssh-7/cluster.toml");
    let text = format!("{text}\n[entrance.apps]\nkind = \"keepalived\"\naddress = \"192.0.2.20\"\n");
    let spec = spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap();
    let findings_without_keepalived = |name: &str| {
        let mut facts = facts_without_problems(&spec, name);
        facts.programs.remove("keepalived");
        let findings = host(&spec, &name.parse().unwrap(), &facts);
        findings.into_iter().map(|found| format!("{}: {}", found.check, found.message)).collect::<Vec<_>>()
    };
    let requires = "`kind = \"keepalived\"` under [entrance.apps] requires it";
    assert_eq!(
        findings_without_keepalived("work-1"),
        [format!("entrance: `keepalived` is not installed, but {requires}")]
    );
    assert_eq!(findings_without_keepalived("main-1"), [""; 0]);
    let asked = |name: &str| questions(&spec, &spec.profile, spec.nodes[name].role).programs.contains("keepalived");
    assert!(asked("work-1") && !asked("main-1"));
}

#[test]
fn virtual_addresses_must_be_in_the_network_of_their_nodes() {
    let text = include_str!("../../../fixtures/ssh-7/cluster.toml");
    let services = "services = [\"192.0.2.30\", \"192.0.2.250-192.0.3.5\"]";
    let text = format!("{text}\n[entrance.apps]\nkind = \"keepalived\"\naddress = \"198.18.7.7\"\n{services}\n");
    let spec = spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap();
    let host_findings = |name: &str, change: Change| {
        let mut facts = facts_without_problems(&spec, name);
        change(&mut facts);
        host(&spec, &name.parse().unwrap(), &facts).into_iter().map(|found| found.message).collect::<Vec<_>>()
    };
    let message = |range: &str| {
        format!(
            "{range} under [entrance.apps] is not in this machine's network 192.0.2.0/24, so machines there can't reach it"
        )
    };
    assert_eq!(host_findings("work-1", |_| ()), [message("198.18.7.7"), message("192.0.2.250-192.0.3.5")]);
    assert_eq!(host_findings("work-1", |facts| facts.prefixes.clear()), [""; 0], "what has no prefix says nothing");
    assert_eq!(host_findings("main-1", |_| ()), [""; 0]);
}

#[test]
fn programs_on_the_ports_of_the_ingress_are_found() {
    let text = include_str!("../../../fixtures/local-7/cluster.toml");
    let text = format!("{text}\n[components.ingress]\nkind = \"traefik\"\n");
    let host_findings = |spec: &Spec| {
        let mut facts = facts_without_problems(spec, "main-1");
        facts.listeners.insert(443, Listener { owner: "nginx.service".to_owned() });
        let asked = questions(spec, &spec.profile, Role::Main).ports.iter().any(|ports| ports.0.contains(&443));
        let findings = host(spec, &"main-1".parse().unwrap(), &facts);
        (asked, findings.into_iter().map(|found| format!("{}: {}", found.check, found.message)).collect::<Vec<_>>())
    };
    let mut spec = spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap();
    assert_eq!(host_findings(&spec), (false, Vec::new()), "it runs on the work nodes, whose ports the profile names");
    spec.nodes.retain(|_, node| node.role == Role::Main);
    let taken = "port: nginx.service listens on port 443, which is for the ingress".to_owned();
    assert_eq!(host_findings(&spec), (true, vec![taken]));
    spec.components.ingress = Ingress::None;
    assert_eq!(host_findings(&spec), (false, Vec::new()));
}

/// The machine that stores images needs disk space, `tar` and its port. It needs nothing that is only for pods.
#[test]
fn a_machine_that_stores_images_is_asked_for_what_it_needs() {
    let text = include_str!("../../../fixtures/ssh-7/cluster.toml");
    let image_storage =
        "[images]\nsource = \"storage\"\n[nodes.images-1]\nrole = \"images\"\naddress = \"192.0.2.31\"\n";
    let spec = spec::parse("cluster.toml", &format!("{text}\n{image_storage}"), &Profiles::shipped()).unwrap();
    let asked = questions(&spec, &spec.profile, Role::Images);
    assert_eq!(asked.programs, ["flock", "tar"].map(str::to_owned).into());
    assert!(asked.ports.iter().all(|ports| ports.0 == (5000..=5000)), "{:?}", asked.ports);
    let host_findings = |change: Change| {
        let mut facts = facts_without_problems(&spec, "images-1");
        (facts.swap_bytes, facts.modules) = (1, BTreeSet::new());
        change(&mut facts);
        let findings = host(&spec, &"images-1".parse().unwrap(), &facts);
        findings.into_iter().map(|found| format!("{}: {}", found.check, found.message)).collect::<Vec<_>>()
    };
    assert_eq!(host_findings(|_| ()), Vec::<String>::new());
    let port: Change = |facts| _ = facts.listeners.insert(5000, Listener { owner: "other.service".to_owned() });
    assert_eq!(host_findings(port), ["port: other.service listens on port 5000, which is for the image storage"]);
    let root: Change = |facts| facts.root_bytes = 10 * GB;
    assert!(host_findings(root)[0].starts_with("root: the root file system has 10.0 GB"), "{:?}", host_findings(root));
    let archiver: Change = |facts| _ = facts.programs.remove("tar");
    assert_eq!(host_findings(archiver), ["program: `tar` is not installed, but profile fmp-23.12 requires it"]);
}

#[test]
fn reserves_that_leave_nothing_to_pods_are_found() {
    let mut spec = example("ssh-7");
    let facts = facts_without_problems(&spec, "work-1");
    let mut findings = |system: &str, kube: &str| {
        let table = |field: &str, memory: &str| {
            let amounts =
                [("cpu", "100m"), ("memory", memory)].map(|(name, amount)| (name.into(), Tree::Text(amount.into())));
            (field.to_owned(), Tree::Map(amounts.into()))
        };
        spec.nodes.get_mut("work-1").unwrap().kubelet =
            [table("systemReserved", system), table("kubeReserved", kube)].into();
        host(&spec, &"work-1".parse().unwrap(), &facts).into_iter().map(|found| found.message).collect::<Vec<_>>()
    };
    assert_eq!(findings("1Gi", "1Gi"), [""; 0]);
    let found = findings("8Ti", "8Ti");
    assert_eq!(found.len(), 1);
    assert!(found[0].starts_with("the kubelet reserves 16777216 of "), "{found:?}");
}

#[test]
fn a_host_that_does_not_answer_is_reported() {
    let spec = example("ssh-7");
    let hosts = BTreeMap::from([
        ("main-1".parse().unwrap(), Fact::Unknown("no route to host".to_owned())),
        ("main-2".parse().unwrap(), Fact::Absent),
    ]);
    let observed = Observed {
        now: 0,
        machines: Fact::Absent,
        hosts,
        other_keys: BTreeMap::new(),
        etcd: Fact::Absent,
        api: Fact::Absent,
    };
    let findings = all(&spec, &observed);
    assert_eq!(findings.len(), 1);
    assert_eq!((findings[0].subject.as_str(), findings[0].check.as_str()), ("main-1", "reach"));
    assert!(
        findings[0].message.contains("no route to host") && findings[0].fix.contains("[nodes.main-1.ssh]"),
        "{findings:?}"
    );
}
