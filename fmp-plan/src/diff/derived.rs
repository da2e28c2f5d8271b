//! Compares files whose text depends on more than their own host: on other nodes, or on the cluster's name.
//!
//! Files of the load balancer and the entrance, and the unit of the apiserver, depend on other nodes. Deleting a node's table
//! from `cluster.toml` leaves the node as it is, so these files continue to name the node. A node is taken out of them only if
//! it leaves through `[retired.NAME]`, or if the cluster no longer has it.
//!
//! Kubeconfigs contain the cluster's name, but no program uses it. So they keep the old name if the cluster is renamed.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName, etcd,
    observed::{Fact, FileSeen, NodeSeen, Observed},
    resource::File,
    role::paths::{BALANCER_CONFIG, KEEPALIVED},
    spec::{Node, Spec},
};

use super::{Delta, HostView, Sides, unnamed_members, unnamed_nodes};

const APISERVER_UNIT: &str = "/kube-apiserver.service";

/// A node that is named in a file.
struct NamedNode<'a> {
    /// The name of the node, if the file contains it.
    name: Option<&'a str>,
    address: &'a str,
}

/// The delta of a file that should stay as it is although its text differs from the wanted one. None if the file is compared
/// like any other.
pub(super) fn delta(sides: Sides<'_>, host: &HostView<'_>, wanted: &File) -> Option<Delta> {
    delta_that_keeps_nodes(sides, host, wanted)
        .or_else(|| differs_only_by_cluster_name(host, wanted).then_some(Delta::InSync))
}

/// Returns whether a kubeconfig differs from the wanted one only by the name of the cluster. The name only connects the parts
/// of the file with each other, so a restart for it would interrupt users for nothing.
fn differs_only_by_cluster_name(host: &HostView<'_>, wanted: &File) -> bool {
    let seen = host.ask(|host| host.files.get(&*wanted.path));
    let Some((seen, text)) = seen.known().and_then(|seen| Some((seen, seen.text.as_deref()?))) else { return false };
    let (Some(old), Some(new)) = (cluster_name_in_kubeconfig(text), cluster_name_in_kubeconfig(&wanted.content.text))
    else {
        return false;
    };
    // Some names need quotes in YAML.
    let without =
        |line: &str, name: &str| Some(line.trim_end_matches('"').strip_suffix(name)?.trim_end_matches('"').to_owned());
    let is_same = |(found, wanted): (&str, &str)| {
        found == wanted || without(found, old).is_some_and(|rest| Some(rest) == without(wanted, new))
    };
    seen.mode == wanted.mode
        && text.lines().count() == wanted.content.text.lines().count()
        && text.lines().zip(wanted.content.text.lines()).all(is_same)
}

/// The name of the cluster in a kubeconfig of FMP, whose context is called `USER@CLUSTER`.
fn cluster_name_in_kubeconfig(text: &str) -> Option<&str> {
    let context = text.lines().find_map(|line| line.strip_prefix("current-context: "))?;
    context.rsplit_once('@').map(|(_, cluster)| cluster)
}

/// The delta of a file that would lose a node whose table was merely deleted. None if the file loses no such node.
fn delta_that_keeps_nodes(sides: Sides<'_>, host: &HostView<'_>, wanted: &File) -> Option<Delta> {
    if wanted.path.ends_with(APISERVER_UNIT) {
        return delta_despite_goaway_flag(sides, host, wanted);
    }
    let read: fn(&str) -> Vec<NamedNode<'_>> = match &*wanted.path {
        BALANCER_CONFIG => balancer_servers,
        KEEPALIVED => keepalived_peers,
        _ => return None,
    };
    let Fact::Known(seen) = host.ask(|host| host.files.get(&*wanted.path)) else { return None };
    if host.lacks_text(wanted) {
        let has_tables =
            sides.observed.api.known().is_some() && unnamed_nodes(sides.spec, sides.observed).next().is_none();
        return (!has_tables)
            .then(|| Delta::blocked(host.until_known(&wanted.path, "it may name a node without a table")));
    }
    let text = seen.text.as_deref()?;
    let stay: BTreeSet<&str> = read(&wanted.content.text).iter().map(|named| named.address).collect();
    let mut kept = BTreeSet::new();
    let mut until = None;
    for named in read(text).into_iter().filter(|named| !stay.contains(named.address)) {
        match unlisted_node_in_cluster(sides.spec, sides.observed, &named) {
            Ok(None) => {}
            Ok(Some(name)) => {
                until.get_or_insert_with(|| {
                    format!(
                        "{name} has left the cluster by way of [retired.{name}], or cluster.toml has its table again: {} on {} \
                         names it",
                        wanted.path, host.name
                    )
                });
                kept.insert(named.address);
            }
            Err(unknown) => _ = until.get_or_insert(unknown),
        }
    }
    let until = until?;
    Some(if differs_only_by_addresses(seen, wanted, &kept) { Delta::InSync } else { Delta::blocked(until) })
}

/// Keeps the flag `--goaway-chance` of an apiserver while a main votes whose table was deleted. With several apiservers, this
/// flag makes clients reconnect now and then, so that they spread. A restart only to remove the flag would interrupt clients.
fn delta_despite_goaway_flag(sides: Sides<'_>, host: &HostView<'_>, wanted: &File) -> Option<Delta> {
    unnamed_members(sides.spec, sides.observed).next()?;
    let seen = host.ask(|host| host.files.get(&*wanted.path));
    let text = seen.known()?.text.as_deref()?;
    let rest = text.lines().filter(|line| !line.trim_start().starts_with("--goaway-chance="));
    rest.eq(wanted.content.text.lines()).then_some(Delta::InSync)
}

/// The servers in a configuration of the load balancer: `server NAME ADDRESS:PORT …`.
fn balancer_servers(text: &str) -> Vec<NamedNode<'_>> {
    let server = |line| {
        let mut words = str::split_whitespace(line);
        let name = words.next().filter(|word| *word == "server").and_then(|_| words.next())?;
        let (address, _) = words.next()?.split_once(':')?;
        Some(NamedNode { name: Some(name), address })
    };
    text.lines().filter_map(server).collect()
}

/// The nodes that share an address with this one, from the configuration of keepalived. Each node has a line with its address.
fn keepalived_peers(text: &str) -> Vec<NamedNode<'_>> {
    let lines = text.lines().map(str::trim).skip_while(|line| *line != "unicast_peer {").skip(1);
    lines.take_while(|line| *line != "}").map(|address| NamedNode { name: None, address }).collect()
}

/// Returns the name of the node that a file names, if the cluster still has this node and `cluster.toml` has no table for it.
///
/// # Errors
/// Returns the fact that has to be known first.
fn unlisted_node_in_cluster(spec: &Spec, observed: &Observed, named: &NamedNode<'_>) -> Result<Option<String>, String> {
    let is_told = |(name, node): (&NodeName, &Node)| {
        named.name == Some(name.as_str()) || node.address.to_string() == named.address
    };
    if spec.everyone().any(is_told) {
        return Ok(None);
    }
    match &observed.api {
        Fact::Known(_) => {}
        Fact::Absent => return Ok(None),
        Fact::Unknown(why) => {
            return Err(format!("the API says whether the cluster still has the node at {}: {why}", named.address));
        }
    }
    let has_address = |seen: &NodeSeen| seen.address.is_some_and(|own| own.to_string() == named.address);
    let is_named = |(name, seen): &(&String, &NodeSeen)| named.name == Some(name.as_str()) || has_address(seen);
    let node = unnamed_nodes(spec, observed).find(is_named).map(|(name, _)| name.clone());
    let url = etcd::peer_url(named.address);
    let member = || unnamed_members(spec, observed).find(|(known, _)| **known == url);
    Ok(node.or_else(|| member().map(|(_, member)| member.name.clone())))
}

/// The line in which the load balancer's configuration says how many API servers are a majority.
const MAJORITY: &str = "    acl most_live ";

/// Returns whether a file differs from the wanted one only by lines that name these addresses, and by the number of nodes.
fn differs_only_by_addresses(seen: &FileSeen, wanted: &File, kept: &BTreeSet<&str>) -> bool {
    let names = |line: &str, address: &str| {
        line.contains(&format!(" {address}:")) || line.contains(&format!(" address={address};"))
    };
    let is_kept = |line: &&str| kept.iter().any(|address| names(line, address));
    let is_number = |line: &&str| line.starts_with(MAJORITY);
    let seen_lines = seen.text.iter().flat_map(|text| text.lines());
    let rest = seen_lines.filter(|line| !is_kept(line) && !is_number(line));
    seen.mode == wanted.mode && rest.eq(wanted.content.text.lines().filter(|line| !is_number(line)))
}

#[cfg(test)]
mod tests {
    use fmp_core::{observed::Fact, spec::SettingsVersion};

    use crate::{
        Standing,
        testing::{Lab, ids, node, waits},
    };

    /// A cluster where the tables of two running mains were deleted from `cluster.toml`.
    fn lab_without_tables_of_mains() -> Lab {
        without_tables_of_mains(Lab::settled(3, 2))
    }

    fn without_tables_of_mains(mut lab: Lab) -> Lab {
        lab.rewrite(|spec| ["main-2", "main-3"].iter().for_each(|name| _ = spec.nodes.remove(&node(name))));
        lab
    }

    #[test]
    fn deleting_the_tables_of_mains_changes_nothing_on_other_nodes() {
        for settings in [SettingsVersion::V1, SettingsVersion::V2, SettingsVersion::V3] {
            let plan = without_tables_of_mains(Lab::settled_as(3, 2, |spec| spec.settings = settings)).plan();
            assert_eq!((plan.standing(), &plan.changes), (Standing::InSync, &Vec::new()), "{:?}", plan.waiting);
            let told: Vec<&str> = plan.notes.iter().map(|note| note.about.as_str()).collect();
            assert!(told.contains(&"Node main-2") && told.contains(&"Node main-3"), "{told:?}");
        }
    }

    #[test]
    fn renaming_the_cluster_restarts_no_program() {
        let mut lab = Lab::settled(3, 2);
        lab.rewrite(|spec| spec.name = "other".to_owned());
        let plan = lab.plan();
        assert_eq!(ids(&plan), ["cluster/object/ConfigMap/kube-system/fmp-cluster"], "{:?}", plan.waiting);
    }

    #[test]
    fn a_kubeconfig_with_another_difference_than_the_name_is_written() {
        const PATH: &str = "/etc/kubernetes/kubelet.conf";
        let mut lab = Lab::settled(3, 2);
        lab.rewrite(|spec| spec.name = "other".to_owned());
        let Some(Fact::Known(seen)) = lab.host("work-1").files.get_mut(PATH) else { panic!("no kubeconfig") };
        seen.text = seen.text.as_ref().map(|text| text.replace("server: https://", "server: http://"));
        assert!(ids(&lab.plan()).contains(&"work-1/files"));
    }

    #[test]
    fn a_changed_balancer_waits_until_its_forgotten_main_has_left() {
        let mut lab = lab_without_tables_of_mains();
        lab.rewrite(|spec| spec.nodes.get_mut(&node("main-1")).unwrap().address = [198, 18, 0, 99].into());
        lab.seen.etcd = fmp_core::observed::Fact::Unknown("timeout".into());
        let plan = lab.plan();
        let until = waits(&plan, "work-1/file/etc/fmp/haproxy.cfg").unwrap_or_else(|| panic!("{:?}", plan.waiting));
        assert!(until.starts_with("main-2 has left the cluster by way of [retired.main-2]"), "{until}");
    }

    #[test]
    fn balancers_drop_a_main_that_the_cluster_no_longer_has() {
        let mut lab = lab_without_tables_of_mains();
        for (name, main) in [("main-2", 2), ("main-3", 3)] {
            lab.api().nodes.remove(name);
            lab.etcd().remove(&crate::testing::url(main));
        }
        let plan = lab.plan();
        assert!(plan.changes.iter().any(|change| change.id == "work-1/file/etc/fmp/haproxy.cfg"), "{:?}", plan.changes);
    }

    #[test]
    fn balancers_drop_no_main_while_the_api_does_not_answer() {
        let mut lab = lab_without_tables_of_mains();
        lab.seen.api = fmp_core::observed::Fact::Unknown("timeout".into());
        let plan = lab.plan();
        let until = waits(&plan, "work-1/file/etc/fmp/haproxy.cfg").unwrap_or_else(|| panic!("{:?}", plan.waiting));
        assert!(until.starts_with("the API says whether the cluster still has the node at 198.18.0.12"), "{until}");
    }
}
