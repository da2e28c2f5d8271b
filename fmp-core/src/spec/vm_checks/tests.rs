//! Tests of files with hypervisors and BMCs.

use std::collections::BTreeMap;

use crate::{
    observed::{Fact, Observed},
    profile::Profiles,
    resource::{MachineSizes, PLACE_LABEL},
    spec::{Environment, Problems, Spec, parse},
};

const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAA";
const LIBVIRT: &str = "kind = 'libvirt'\nhosts = ['kvm-1', 'admin@kvm-2']";
const PROXMOX: &str = "kind = 'proxmox'\nurls = ['https://PVE1:8006/']\ntoken = 'env:T'\nuploads = 'files'";
const BMC: &str = "bmc = { url = 'https://bmc/redfish/v1/Systems/1/', user = 'fmp', password = 'env:P' }";

/// A file with one main and one work node, whose tables end with `main` and `work`.
fn file(environment: &str, main: &str, work: &str) -> String {
    let vm = format!(
        "[environment.vm]\nimage = 'file:debian-13.qcow2'\nsha256 = '{}'\nbridge = 'br0'\ngateway = '192.0.2.1/24'\n\
         authorized-keys = ['{KEY} me', 'file:admins.pub']\n",
        "A".repeat(64)
    );
    format!(
        "[cluster]\nname = 'fmp'\nkubernetes = '1.29.15'\nprofile = 'general'\n[environment]\n{environment}\n{}\
         [nodes.main-1]\nrole = 'main'\naddress = '192.0.2.11'\n{main}\n[nodes.work-1]\nrole = 'work'\naddress = '192.0.2.21'\n{work}\n",
        if environment.contains("'ssh'") { "" } else { &vm }
    )
}

fn read(text: &str) -> Result<Spec, Problems> {
    parse("cluster.toml", text, &Profiles::shipped())
}

#[test]
fn a_machine_gets_the_sizes_of_the_profile_and_a_data_disk_its_name() {
    let work = "vm = { host = 'admin@kvm-2', memory-gb = 8, data-gb = 100 }\n[storage]\nkind = 'disk'";
    let spec = read(&file(LIBVIRT, "vm.host = 'kvm-1'", work).replace("profile = 'general'\n", "")).unwrap();
    assert_eq!((spec.environment, spec.makes_machines(), &*spec.profile.name), (Environment::Ssh, true, "general"));
    let [main, work] = ["main-1", "work-1"].map(|name| &spec.nodes[name]);
    assert_eq!(main.vm.as_ref().unwrap().sizes, MachineSizes { cpus: 2, memory_gb: 2, disk_gb: 20, data_gb: None });
    assert_eq!(
        work.vm.as_ref().unwrap().sizes,
        MachineSizes { cpus: 1, memory_gb: 8, disk_gb: 20, data_gb: Some(100) }
    );
    assert_eq!(work.disks, ["/dev/disk/by-id/virtio-fmp-data".to_owned()].into());
    assert_eq!(work.labels[PLACE_LABEL], "kvm-2");
}

#[test]
fn a_machine_that_would_be_too_small_is_found_before_it_exists() {
    let found = |main: &str| -> Vec<String> {
        let spec = read(&file(LIBVIRT, main, "vm.host = 'kvm-1'")).unwrap();
        let hosts = spec.nodes.keys().map(|name| (name.clone(), Fact::Absent)).collect();
        let observed = Observed {
            now: 0,
            machines: Fact::Absent,
            hosts,
            other_keys: BTreeMap::new(),
            etcd: Fact::Absent,
            api: Fact::Absent,
        };
        let findings = crate::check::all(&spec, &observed).into_iter();
        findings.filter(|finding| finding.subject == "main-1").map(|finding| finding.check).collect()
    };
    assert_eq!(found("vm.host = 'kvm-1'"), [""; 0]);
    assert_eq!(found("vm = { host = 'kvm-1', cpus = 1, memory-gb = 1 }"), ["cpu", "memory", "reserved"]);
    assert_eq!(found("vm.host = 'kvm-1'\n[kubelet]\nsystemReserved = { memory = '2Gi' }"), ["reserved"]);
}

#[test]
fn a_request_needs_the_files_of_keys() {
    let mut spec =
        read(&file(PROXMOX, "vm = { host = 'pve1', id = 211 }", "vm = { host = 'pve1', id = 212 }")).unwrap();
    assert_eq!(spec.machine_request(&spec.nodes["main-1"]), Err("file:admins.pub was not read".to_owned()));
    spec.hypervisors.as_mut().unwrap().vm.read_login_keys(|_| Ok(format!("{KEY}B\n")));
    let request = spec.machine_request(&spec.nodes["main-1"]).unwrap();
    assert_eq!(request.login_keys, [KEY.to_owned(), format!("{KEY}B")]);
    assert_eq!((request.place.to_string(), request.dns), ("pve1 (id 211)".to_owned(), vec![request.gateway]));
}

#[test]
fn simulated_servers_exist_and_simulated_hypervisors_make_machines() {
    let servers = read(&file("kind = 'ssh'\nsimulated = true", BMC, "")).unwrap();
    assert_eq!((servers.environment, servers.makes_machines(), servers.has_bmcs()), (Environment::Sim, false, true));
    assert_eq!(servers.nodes["main-1"].bmc.as_ref().unwrap().url, "https://bmc/redfish/v1/Systems/1");
    let guests = read(&file("kind = 'libvirt'\nsimulated = true", "", "")).unwrap();
    assert_eq!(
        (guests.environment, guests.makes_machines(), guests.environment_kind()),
        (Environment::Sim, true, "libvirt")
    );
}

#[test]
fn each_mistake_is_one_problem_that_shows_no_secret() {
    let (ssh, on_kvm) = ("kind = 'ssh'", "vm.host = 'kvm-1'");
    let (id, both) =
        ("vm = { host = 'pve1', id = 211 }", format!(", ca = 'file:a', fingerprint = '{}' }}", "ab".repeat(32)));
    for (text, message) in [
        (file(LIBVIRT, on_kvm, ""), "work-1 has no `vm.host`"),
        (file(LIBVIRT, on_kvm, "vm.host = 'kvm-2'"), "`kvm-2` is not among `environment.hosts`"),
        (file(LIBVIRT, on_kvm, "vm = { host = 'kvm-1', id = 100 }"), "`id` is not used"),
        (file(LIBVIRT, on_kvm, "vm = { host = 'kvm-1', data-gb = 9 }"), "the disk of work-1 is not used"),
        (file(LIBVIRT, on_kvm, on_kvm).replace("2.21", "3.21"), "work-1 is not in 192.0.2.0/24"),
        (file(LIBVIRT, on_kvm, on_kvm).replace("2.21", "2.1"), "work-1 has the address of the gateway"),
        (file(LIBVIRT, on_kvm, on_kvm).replace("kvm-2", "kvm-1"), "admin@kvm-1 is named twice"),
        (file(LIBVIRT, on_kvm, on_kvm).replace("'br0'", "'br0,tag=1'"), "`br0,tag=1` is not a name"),
        (file(LIBVIRT, on_kvm, &format!("{on_kvm}\n{BMC}")), "`bmc` is not used"),
        (file(ssh, "", "").replace("'ssh'", "'libvirt'"), "`[environment.vm]` is missing"),
        (file(PROXMOX, id, "vm.host = 'pve1'"), "work-1 has no `vm.id`"),
        (file(PROXMOX, id, id), "main-1 and work-1 have the same id 211"),
        (file(PROXMOX, id, &id.replace('2', "3")).replace("env:T", "canary"), "a secret must not be in this file"),
        (file(ssh, on_kvm, ""), "`vm` is not used"),
        (file(ssh, BMC, BMC), "main-1 and work-1 have the same BMC"),
        (file(ssh, &BMC.replace("https", "http"), ""), "is not an HTTPS URL"),
        (file(ssh, &BMC.replace("//", "//fmp:canary@"), ""), "must have no user"),
        (file(ssh, &BMC.replace("env:P", "canary"), ""), "a secret must not be in this file"),
        (file(ssh, &BMC.replace(" }", &both), ""), "`fingerprint` is written, too"),
    ] {
        let problems = read(&text).unwrap_err();
        let told: Vec<String> = problems.iter().map(ToString::to_string).collect();
        assert!(told.len() == 1 && told[0].contains(message), "{message}: {told:?}");
        let mut shown = String::new();
        miette::NarratableReportHandler::new().render_report(&mut shown, &problems).unwrap();
        assert!(!shown.contains("canary"), "{shown}");
    }
}

#[test]
fn only_rocky_linux_10_asks_for_a_newer_processor() {
    for (image, is_newer) in [("Rocky-9-GenericCloud", false), ("Rocky-10-GenericCloud", true)] {
        let text = file(LIBVIRT, "vm.host = 'kvm-1'", "vm.host = 'kvm-1'").replace("debian-13", image);
        let mut spec = parse("cluster.toml", &text, &Profiles::shipped()).unwrap();
        spec.hypervisors.as_mut().unwrap().vm.read_login_keys(|_| Ok(KEY.to_owned()));
        assert_eq!(spec.machine_request(&spec.nodes["main-1"]).unwrap().needs_x86_64_v3, is_newer, "{image}");
    }
}
