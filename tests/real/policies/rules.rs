//! Tests each kind of rule in both directions: by TCP and UDP, on one node and between two, directly and through a Service.

use std::thread;

use super::{Site, pods::Pod};
use crate::{
    lab::{EVENT_TIMEOUT, VMS, wait_for},
    runner::say,
};

/// The protocols and ports at which every pod answers.
const PORTS: [(&str, u16); 4] = [("tcp", 8080), ("tcp", 8081), ("udp", 8080), ("udp", 8081)];

/// Whether a policy of the server allows connections with this pod at this port.
type Allows = fn(&Pod, (&str, u16)) -> bool;

pub(super) fn check_all(site: &Site<'_>) {
    let range = site.kubectl(&["get", "node", VMS[1], "-o", "jsonpath={.spec.podCIDR}"]);
    let guest = site.peer("guest-2");
    let block = format!("[{{PEERS: [{{ipBlock: {{cidr: {}, except: [{}/32]}}}}]}}]", range.trim(), guest.address);
    let namespace = "[{PEERS: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: guests}}}]}]";
    let cases: [(&str, &str, Allows); 6] = [
        ("deny-all", "[]", |_, _| false),
        ("by label", "[{PEERS: [{podSelector: {matchLabels: {app: front}}}]}]", |pod, _| pod.app == "front"),
        ("by namespace", namespace, |pod, _| pod.app == "guest"),
        ("by port", "[{ports: [{port: 8080, protocol: TCP}, {port: 8081, protocol: UDP}]}]", |_, port| {
            port == ("tcp", 8080) || port == ("udp", 8081)
        }),
        ("by address range", &block, |pod, _| pod.node == VMS[1] && pod.app != "guest"),
        ("allow-all", "[{}]", |_, _| true),
    ];
    for (name, rules, allows) in cases {
        // The policy restricts one direction, so the other must stay open.
        site.set_policy(&format!("policyTypes: [Ingress], ingress: {}", rules.replace("PEERS", "from")));
        check(site, &format!("ingress {name}"), allows, |_, _| true);
        site.set_policy(&format!("policyTypes: [Egress], egress: {}", rules.replace("PEERS", "to")));
        check(site, &format!("egress {name}"), |_, _| true, allows);
    }
}

/// Waits until exactly these connections to and from the server work.
pub(super) fn check(site: &Site<'_>, name: &str, inward: Allows, outward: Allows) {
    let server = &site.server;
    let ways = site.peers.iter().flat_map(|peer| [(peer, server, peer, inward), (server, peer, peer, outward)]);
    let ways: Vec<_> = ways.collect();
    let mistake = |&(from, to, peer, allows): &(&Pod, &Pod, &Pod, Allows)| {
        let targets = [&to.address, &to.service].into_iter().flat_map(|address| PORTS.map(|port| (address, port)));
        let words: String = targets.clone().map(|(address, (how, port))| format!(" {how}/{address}:{port}")).collect();
        let expected: String = targets.map(|(_, port)| if allows(peer, port) { '1' } else { '0' }).collect();
        let found = from.command(site.lab, &format!("try{words}"));
        (found != expected).then(|| format!("{} to {}: {found}, not {expected}", from.name, to.name))
    };
    let mut attempts = 0;
    wait_for(name, EVENT_TIMEOUT, || {
        attempts += 1;
        // An SSH server allows ten commands on one connection.
        let at_once = |ways: &[_]| {
            thread::scope(|scope| {
                let threads: Vec<_> = ways.iter().map(|way| scope.spawn(|| mistake(way))).collect();
                threads.into_iter().filter_map(|thread| thread.join().expect("it is asked")).collect::<Vec<_>>()
            })
        };
        let mistakes: Vec<String> = ways.chunks(6).flat_map(at_once).collect();
        if mistakes.is_empty() { Ok(()) } else { Err(mistakes.join("; ")) }
    });
    say(&format!("  {name}: {} connections as expected, at attempt {attempts}", ways.len() * PORTS.len() * 2));
}
