//! Refuses changes to the permanent properties of a node: its role, its name, and the address of a main. The module `settings`
//! does the same for permanent properties of the cluster.
//!
//! On each single host such a change looks like any other edit, but together the edits would take the cluster apart.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    graph::Desired,
    observed::{EtcdMember, Fact, Observed},
    role::paths::{
        key,
        unit::{ETCD, KUBELET, REGISTRY},
        unit_file,
    },
    spec::{Role, Spec},
};

use super::{authorities, may_have_unit, settings};
use crate::plan::Waiting;

/// Returns the consents by which settings change.
///
/// # Errors
/// Returns the reasons why nothing is planned at all.
pub(crate) fn judge(spec: &Spec, desired: &Desired, observed: &Observed) -> Result<BTreeSet<String>, Vec<Waiting>> {
    let refused = [
        refused_main_roles(spec, observed),
        refused_role_changes(spec, observed),
        refused_address_changes(spec, observed),
        refused_name_changes(spec, observed),
    ]
    .concat();
    let judged = [settings::judge(spec, desired, observed), authorities::judge(spec, desired, observed)];
    let (mut refused, mut consents) = (refused, BTreeSet::new());
    for judged in judged {
        match judged {
            Ok(more) => consents.extend(more),
            Err(more) => refused.extend(more),
        }
    }
    if refused.is_empty() { Ok(consents) } else { Err(refused) }
}

/// Refuses another role for a main whose member still votes. The main would continue to vote, while all other nodes are told that
/// it has no apiserver.
fn refused_main_roles(spec: &Spec, observed: &Observed) -> Vec<Waiting> {
    let Fact::Known(etcd) = &observed.etcd else { return Vec::new() };
    let nodes_of_other_roles = spec.nodes.iter().filter(|(_, node)| node.role != Role::Main);
    let votes = nodes_of_other_roles.filter(|(_, node)| etcd.members.contains_key(&node.peer_url()));
    let waiting = |(name, _): (&NodeName, _)| Waiting {
        what: name.to_string(),
        until: format!(
            "it has left the mains: call its table [retired.{name}], with `role = \"main\"`, apply, and write it as another \
             node after that"
        ),
        node: Some(name.clone()),
    };
    votes.map(waiting).collect()
}

/// Refuses another role for a work node, or for the machine that stores images. Its programs would continue to run, and its data
/// and certificates would stay.
fn refused_role_changes(spec: &Spec, observed: &Observed) -> Vec<Waiting> {
    let changed = spec.nodes.iter().filter_map(|(name, node)| {
        let role = role_in_use(observed, name, node.role)?;
        (role != node.role).then_some((name, role))
    });
    let waiting = |(name, role): (&NodeName, Role)| Waiting {
        what: name.to_string(),
        until: format!(
            "its `role` is \"{role}\" again: a node in use keeps its role; call its table [retired.{name}], with that role, \
             apply, and write it as another node after that"
        ),
        node: Some(name.clone()),
    };
    changed.map(waiting).collect()
}

/// The role that the host of `name` has now, if it is in use and is no main. When a node leaves, FMP disables its units
/// and deletes its Node.
fn role_in_use(observed: &Observed, name: &NodeName, wanted: Role) -> Option<Role> {
    let host = observed.host(name)?;
    let starts = |unit: &str| may_have_unit(host, unit, |seen| seen.enabled == "enabled");
    if starts(REGISTRY) {
        return Some(Role::Images);
    }
    let is_in_use = match wanted {
        Role::Main | Role::Work => starts(KUBELET),
        // A machine that is to store images is not asked about its kubelet.
        Role::Images => observed.api.known().is_some_and(|api| api.nodes.contains_key(name.as_str())),
    };
    // On a main, FMP writes the unit of etcd before it enables the kubelet.
    let is_main = host.ledger.contains_key(&key::file(&unit_file(ETCD)));
    (is_in_use && !is_main).then_some(Role::Work)
}

/// Refuses another address for a main that is in use. Members of etcd know each other by their addresses, and their certificates
/// name these addresses. If the machine is gone, its replacement may have another address.
fn refused_address_changes(spec: &Spec, observed: &Observed) -> Vec<Waiting> {
    let Fact::Known(etcd) = &observed.etcd else { return Vec::new() };
    let moved = spec.mains().filter_map(|(name, node)| {
        let wanted_url = node.peer_url();
        // A machine that got another address does not answer at the address that etcd knows, but still has its data.
        let has_data = observed.host(name).is_some_and(|host| host.etcd_data);
        let mut lives = etcd.members.iter().filter(|(_, member)| has_data || member.healthy == Fact::Known(true));
        let (url, _) = lives.find(|(_, member)| member.name == name.as_str())?;
        // The new address may be that of another main, if two tables were mixed up.
        let is_own = |member: &EtcdMember| member.name.is_empty() || member.name == name.as_str();
        (!etcd.members.get(&wanted_url).is_some_and(is_own)).then_some((name, url))
    });
    let waiting = |(name, url): (&NodeName, &String)| Waiting {
        what: name.to_string(),
        until: format!(
            "its `address` is again the one by which etcd knows it, {url}: a main that lives keeps its address; \
             retire it, and let it join again with another one"
        ),
        node: Some(name.clone()),
    };
    moved.map(waiting).collect()
}

/// Refuses another name for a node. Under the new name its kubelet would start anew while the old pods still run, and
/// the old Node would stay behind.
fn refused_name_changes(spec: &Spec, observed: &Observed) -> Vec<Waiting> {
    let Fact::Known(api) = &observed.api else { return Vec::new() };
    let renamed = spec.nodes.keys().filter_map(|name| {
        let certificates = observed.host(name)?.certificates.values().filter_map(Fact::known);
        let mut called = certificates.filter_map(|seen| seen.common_name.strip_prefix("system:node:"));
        let before = called.find(|before| *before != name.as_str() && api.nodes.contains_key(*before))?;
        Some((name, before))
    });
    let waiting = |(name, before): (&NodeName, &str)| Waiting {
        what: name.to_string(),
        until: format!(
            "it is called {before} again, as the cluster knows its machine: to give it another name, call its table \
             [retired.{before}], apply, and write it as {name} after that"
        ),
        node: Some(name.clone()),
    };
    renamed.map(waiting).collect()
}

#[cfg(test)]
mod tests {
    use fmp_core::{observed::Fact, spec::Role};

    use crate::{
        Standing,
        testing::{Lab, node, waits},
    };

    #[track_caller]
    fn check_refused(lab: &Lab, what: &str, until: &str) {
        let plan = lab.plan();
        assert_eq!((plan.standing(), plan.steps.len()), (Standing::Blocked, 0));
        let reason = waits(&plan, what).unwrap_or_else(|| panic!("{:?}", plan.waiting));
        assert!(reason.contains(until), "{reason}");
    }

    #[test]
    fn a_main_that_is_an_etcd_member_can_not_become_a_work_node() {
        let mut lab = Lab::settled(3, 2);
        lab.spec.nodes.get_mut(&node("main-3")).unwrap().role = Role::Work;
        check_refused(&lab, "main-3", "call its table [retired.main-3]");
    }

    #[test]
    fn other_nodes_keep_their_role_too() {
        let mut lab = Lab::settled(1, 3);
        for name in ["work-1", "work-2"] {
            lab.spec.nodes.get_mut(&node(name)).unwrap().role = Role::Main;
        }
        let asked = Lab::settled_as(1, 3, |spec| spec.nodes.clone_from(&lab.spec.nodes));
        lab.add_questions_of(&asked.seen);
        check_refused(&lab, "work-1", "its `role` is \"work\" again");
        check_refused(&lab, "work-2", "call its table [retired.work-2]");
        let api = std::mem::replace(&mut lab.seen.api, Fact::Unknown("no answer".into()));
        check_refused(&lab, "work-1", "call its table [retired.work-1]");
        lab.seen.api = api;
        lab.clear("work-1");
        assert_eq!(waits(&lab.plan(), "work-1"), None, "another machine has its name");
        let mut lab = Lab::pulling(1, 2);
        lab.spec.nodes.get_mut(&node("work-1")).unwrap().role = Role::Images;
        lab.spec.nodes.get_mut(&node("images-1")).unwrap().role = Role::Work;
        check_refused(&lab, "work-1", "its `role` is \"work\" again");
        check_refused(&lab, "images-1", "its `role` is \"images\" again");
    }

    #[test]
    fn a_main_that_lives_keeps_its_address() {
        let mut lab = Lab::settled(3, 1);
        lab.spec.nodes.get_mut(&node("main-2")).unwrap().address = [192, 0, 2, 99].into();
        check_refused(&lab, "main-2", "by which etcd knows it, https://");
        lab.member(2).healthy = Fact::Known(false);
        check_refused(&lab, "main-2", "by which etcd knows it, https://");
        lab.clear("main-2");
        let replaced = lab.plan();
        assert!(
            waits(&replaced, "main-2").is_none_or(|until| !until.contains("keeps its address")),
            "it is another machine"
        );
    }

    #[test]
    fn two_mains_do_not_swap_their_addresses() {
        let mut lab = Lab::settled(3, 1);
        let [two, three] = ["main-2", "main-3"].map(|name| lab.spec.nodes[name].address);
        lab.spec.nodes.get_mut("main-2").unwrap().address = three;
        lab.spec.nodes.get_mut("main-3").unwrap().address = two;
        check_refused(&lab, "main-2", &format!("by which etcd knows it, https://{two}:2380"));
        check_refused(&lab, "main-3", &format!("by which etcd knows it, https://{three}:2380"));
    }

    #[test]
    fn a_node_keeps_its_name_until_it_has_left() {
        let mut lab = Lab::settled(3, 2);
        let (before, after) = (node("work-2"), node("worker-b"));
        let table = lab.spec.nodes.remove(&before).unwrap();
        lab.spec.nodes.insert(after.clone(), table);
        let host = lab.seen.hosts.remove(&before).unwrap();
        lab.seen.hosts.insert(after, host);
        check_refused(&lab, "worker-b", "it is called work-2 again");
        lab.api().nodes.remove("work-2");
        assert_eq!(waits(&lab.plan(), "worker-b"), None, "it has left, and may be called anything");
    }
}
