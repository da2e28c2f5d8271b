//! Tests of the findings about settings of the host that keep pods from working.

use std::net::Ipv4Addr;

use super::*;
use crate::observed::{Host, HostHealth, HostSetup, Link};

/// The findings about work-1 as a new host with these settings. `extra` is added to `cluster.toml`.
fn setup_findings(mode: &str, extra: &str, change: impl FnOnce(&mut HostHealth)) -> Vec<String> {
    let text = include_str!("../../../../fixtures/ssh-7/cluster.toml");
    let text = text.replace("mode = \"flannel\"", &format!("mode = \"{mode}\"")).replace("settings = 3\n", "");
    let text = text.replace("[cluster]", extra);
    let spec = spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap_or_else(|found| panic!("{found:?}"));
    let node: NodeName = "work-1".parse().unwrap();
    let link = Link { mtu: 1500, addresses: [spec.nodes[&node].address].into() };
    let mut health = HostHealth { links: [("eth0".to_owned(), link)].into(), ..empty_health() };
    change(&mut health);
    let host = new_host(facts_without_problems(&spec, "work-1"), health);
    let findings = super::super::setup::findings(&spec, &node, &host);
    findings
        .into_iter()
        .map(|found| format!("{:?} {}: {}; {}", found.severity, found.check, found.message, found.fix))
        .collect()
}

pub(super) fn empty_health() -> HostHealth {
    HostHealth {
        disks_with_one_id: [].into(),
        root: None,
        backups: None,
        file_systems: BTreeMap::new(),
        links: BTreeMap::new(),
        routes: BTreeSet::new(),
        etcd_fsync: Fact::Absent,
        name: Fact::Absent,
        entrances: Fact::Absent,
        setup: HostSetup::default(),
    }
}

pub(super) fn new_host(facts: HostFacts, health: HostHealth) -> Host {
    Host {
        facts,
        cluster_id: Fact::Absent,
        pinned_machine_id: Fact::Absent,
        ledger: BTreeMap::new(),
        files: BTreeMap::new(),
        units: BTreeMap::new(),
        certificates: BTreeMap::new(),
        secrets: BTreeMap::new(),
        images: Fact::Absent,
        etcd_data: false,
        etcd_born: false,
        epoch: 0,
        running: BTreeSet::new(),
        pod_cidr: None,
        volume: None,
        packages: None,
        health: Some(health),
        strangers: BTreeMap::new(),
    }
}

const V1: &str = "[cluster]";
const V2: &str = "[cluster]\nsettings = 2";

#[track_caller]
fn is_one(findings: &[String], begins: &str) {
    assert!(matches!(findings, [one] if one.starts_with(begins)), "{findings:#?}");
}

#[test]
fn files_of_an_earlier_pod_network_are_named_if_containerd_would_use_them() {
    let leave = |file: &str| {
        let file = file.to_owned();
        move |health: &mut HostHealth| _ = health.setup.pod_networks.insert(file)
    };
    let calico = "10-calico.conflist";
    is_one(
        &setup_findings("flannel", V1, leave(calico)),
        "Error pod-network: /etc/cni/net.d has 10-calico.conflist of",
    );
    is_one(&setup_findings("external", V1, leave(calico)), "Warning pod-network: ");
    assert_eq!(setup_findings("flannel", V1, leave("87-podman-bridge.conflist")), [""; 0], "containerd ignores it");
    assert_eq!(setup_findings("flannel", V1, leave("10-fmp.conflist")), [""; 0]);
    assert_eq!(setup_findings("routed", V2, leave(calico)), [""; 0], "containerd reads another folder");
}

#[test]
fn a_bridge_of_an_earlier_pod_network_is_named() {
    let bridge = |health: &mut HostHealth| {
        let link = Link { mtu: 1500, addresses: [Ipv4Addr::new(10, 244, 3, 1)].into() };
        health.links.insert("cni0".to_owned(), link);
    };
    is_one(&setup_findings("flannel", V1, bridge), "Error pod-bridge: the bridge cni0 of another pod network has the");
    assert_eq!(setup_findings("flannel", V2, bridge), [""; 0], "the plug-in replaces the address");
    assert_eq!(setup_findings("external", V1, bridge), [""; 0]);
}

#[test]
fn dns_servers_that_pods_can_not_reach_are_named() {
    let servers = |host: &'static str, pods: &'static str| {
        move |health: &mut HostHealth| {
            health.setup.dns_servers = vec![host.to_owned()];
            health.setup.dns_servers_for_pods = pods.split_whitespace().map(str::to_owned).collect();
        }
    };
    let error = "Error dns: /etc/resolv.conf names the DNS server 127.0.0.1, which the cluster's DNS can't reach";
    for settings in [V1, V2] {
        is_one(&setup_findings("flannel", settings, servers("127.0.0.1", "")), error);
        assert_eq!(setup_findings("flannel", settings, servers("127.0.0.53", "192.0.2.1")), [""; 0]);
        let isolated = "Warning dns: the host has no DNS server, so";
        is_one(&setup_findings("flannel", settings, servers("127.0.0.53", "")), isolated);
        assert_eq!(setup_findings("flannel", settings, servers("192.0.2.1", "192.0.2.1")), [""; 0]);
    }
    is_one(&setup_findings("flannel", V1, servers("127.0.0.1", "192.0.2.1")), error);
    assert_eq!(setup_findings("flannel", V2, servers("127.0.0.1", "192.0.2.1")), [""; 0]);
    let forward = "[components.dns]\nkind = \"coredns\"\nforward = [\"192.0.2.1\"]\n[cluster]";
    is_one(&setup_findings("flannel", forward, servers("127.0.0.1", "")), "Warning dns: ");
    assert_eq!(setup_findings("flannel", forward, servers("127.0.0.53", "")), [""; 0]);
}

#[test]
fn faulty_versions_of_iptables_and_small_mtus_are_named() {
    let version = |text: &'static str| move |health: &mut HostHealth| health.setup.iptables = Some(text.to_owned());
    is_one(
        &setup_findings("flannel", V1, version("iptables v1.8.2 (nf_tables)")),
        "Error iptables: iptables 1.8.2 loses",
    );
    for text in ["iptables v1.8.2 (legacy)", "iptables v1.8.3 (nf_tables)", "iptables v1.6.1"] {
        assert_eq!(setup_findings("flannel", V1, version(text)), [""; 0]);
    }
    let small = |health: &mut HostHealth| health.links.values_mut().for_each(|link| link.mtu = 1450);
    is_one(&setup_findings("flannel", V1, small), "Warning mtu: eth0 has an MTU of 1450 bytes");
    assert_eq!(setup_findings("external", V1, small), [""; 0]);
}
