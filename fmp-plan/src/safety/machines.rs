//! Decides whether a person may switch a machine off or on, or delete it, and finds a hypervisor that etcd depends on.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    NodeName,
    observed::{Details, Fact, MachineDetail, MachineOrigin, Observation, Observed},
    spec::{Node, Role, Spec},
};

use super::{ETCD, Verdict, capabilities_of_unit, outage, permit};

/// Decides whether the power of a node's machine may be cut.
///
/// The machine must be the node's own, and etcd and the API must work without it. A node that works needs the consent to its
/// outage, since its pods get no time to end.
///
/// # Errors
/// Returns why not, and what the person can do.
pub fn permit_switch_off(spec: &Spec, observation: &Observation, name: &NodeName) -> Result<(), String> {
    let (node, machine) = own_machine(spec, observation, name)?;
    if machine.origin == MachineOrigin::Server {
        let identity = observation.details.identity_of_server(name);
        identity.map_err(|why| format!("it is not proven that the BMC in its table manages {name}: {why}"))?;
    }
    if !machine.running || machine.origin == MachineOrigin::Unfinished {
        return Ok(());
    }
    let waits = |until: String| format!("{name} stays on until {until}");
    let has_member = observation.etcd.known().map(|etcd| etcd.members.contains_key(&node.peer_url()));
    let is_main = spec.has_role(name.as_str(), Role::Main) || has_member.unwrap_or(node.role == Role::Main);
    let disrupts = if is_main { capabilities_of_unit(name, ETCD) } else { BTreeSet::new() };
    // Every working node needs the consent to its outage here. So that consent gives up the API only if there is one main.
    let mut strict = spec.clone();
    let has_spare_mains = spec.mains().count() > 1;
    if has_spare_mains {
        strict.consents.clear();
    }
    if let Verdict::Unsafe(mut refusal) = permit(&strict, observation, &disrupts) {
        refusal.consent.take_if(|_| has_spare_mains);
        return Err(waits(refusal.to_string()));
    }
    let may_work = match &observation.api {
        Fact::Known(_) if !node.role.is_of_kubernetes() => {
            spec.nodes.contains_key(name) && observation.host(name).is_some()
        }
        Fact::Known(api) => api.nodes.get(name.as_str()).is_some_and(|seen| seen.ready),
        Fact::Absent => false,
        Fact::Unknown(_) => true,
    };
    // FMP can't drain a leaving node that it does not reach.
    let is_lost = spec.retired.contains_key(name) && observation.host(name).is_none();
    if may_work && !is_lost {
        outage(spec, name, "it has left the cluster, so that nothing runs there").map_err(waits)?;
    }
    Ok(())
}

/// Decides whether a node's machine may be switched on. Returns what the person has to do afterwards, if anything.
///
/// After a power cut no API answers that could confirm a server's identity. So only a server that is known to be another one is
/// refused.
///
/// # Errors
/// Returns why not, and what the person can do.
pub fn permit_switch_on(spec: &Spec, observation: &Observation, name: &NodeName) -> Result<Option<String>, String> {
    let (node, machine) = own_machine(spec, observation, name)?;
    if machine.origin == MachineOrigin::Unfinished {
        return Err(format!("the machine of {name} is unfinished; `fmp apply` finishes and starts it"));
    }
    if machine.origin == MachineOrigin::Server && observation.details.is_other_server(name) {
        return Err(format!("the BMC in the table of {name} manages another server; correct its `url`"));
    }
    let has_gone = spec.retired.contains_key(name) && has_left(observation, name, node).is_ok();
    Ok((has_gone && !machine.running).then(|| {
        format!(
            "{name} has left the cluster, but may still have its services and keys; run `fmp apply` when it has booted, to remove them"
        )
    }))
}

/// Decides whether a node's machine may be deleted with its disks. FMP must have made the machine, the cluster must not need
/// it, and a consent must name it.
///
/// # Errors
/// Returns why not, and what the person can do.
pub fn permit_deletion(spec: &Spec, observation: &Observation, name: &NodeName) -> Result<(), String> {
    let (node, machine) = own_machine(spec, observation, name)?;
    if !machine.is_made_by_fmp() {
        return Err(format!("FMP did not make the machine of {name}, so it never deletes it"));
    }
    let host = observation.host(name);
    if machine.origin != MachineOrigin::Unfinished || host.is_some() {
        if !spec.retired.contains_key(name) {
            return Err(format!(
                "{name} is a node of the cluster; rename its table to [retired.{name}] and run `fmp apply`"
            ));
        }
        has_left(observation, name, node).map_err(|why| format!("{name} has not left the cluster: {why}"))?;
        // A departure leaves keys on the machine if no other one has them.
        if host.is_some_and(|host| host.secrets.values().any(|secret| !matches!(secret, Fact::Absent))) {
            return Err(format!("{name} still has keys of the cluster; run `fmp apply`"));
        }
    }
    let consent = Spec::word_that_deletes_machine(name);
    if spec.consents.contains(&consent) {
        return Ok(());
    }
    Err(format!("the disks of {name} would be lost, with all volumes on them; agree with `consent = [\"{consent}\"]`"))
}

/// The table of a node, and the machine that its hypervisor or BMC has found for it.
fn own_machine<'a>(
    spec: &'a Spec,
    observation: &'a Observation,
    name: &NodeName,
) -> Result<(&'a Node, &'a MachineDetail), String> {
    let node = spec.nodes.get(name).or_else(|| spec.retired.get(name));
    let node = node.ok_or_else(|| format!("cluster.toml has no table [nodes.{name}] or [retired.{name}]"))?;
    match observation.details.machines.get(name) {
        Some(Fact::Known(machine)) if machine.origin == MachineOrigin::Foreign => {
            Err(format!("FMP did not make the machine that has the name or id of {name}, so it leaves it alone"))
        }
        // A copy of `cluster.toml` with other addresses finds the machines of the original.
        Some(Fact::Known(MachineDetail { origin: MachineOrigin::Provisioned, address: Some(address), .. }))
            if *address != node.address =>
        {
            Err(format!(
                "the machine of {name} has the address {address}, and its table {}; correct the table, unless the machine \
                 belongs to another cluster with the name {}",
                node.address, spec.name
            ))
        }
        Some(Fact::Known(machine)) => Ok((node, machine)),
        Some(Fact::Absent) => Err(format!("{name} has no machine")),
        Some(Fact::Unknown(why)) => Err(format!("the state of {name} is unknown: {why}")),
        None => Err(format!("{name} has neither a hypervisor nor a BMC in cluster.toml")),
    }
}

/// Checks that neither etcd nor the API has the node.
///
/// # Errors
/// Returns what the cluster still has of it, or may have.
pub(crate) fn has_left(observed: &Observed, name: &NodeName, node: &Node) -> Result<(), String> {
    let is_own = |(url, member): (&String, &fmp_core::observed::EtcdMember)| {
        *url == node.peer_url() || member.name == name.as_str()
    };
    match (&observed.etcd, &observed.api) {
        (Fact::Known(etcd), _) if etcd.members.iter().any(is_own) => {
            Err("etcd has its member; run `fmp apply`".to_owned())
        }
        (_, Fact::Known(api)) if api.nodes.contains_key(name.as_str()) => {
            Err("the API has its Node; run `fmp apply`".to_owned())
        }
        (Fact::Known(_), Fact::Known(_)) => Ok(()),
        (Fact::Unknown(why), _) | (_, Fact::Unknown(why)) => Err(format!("the cluster does not answer: {why}")),
        // If the other mains have lost their data, this machine may have the last copy.
        (Fact::Absent, _) | (_, Fact::Absent) => Err("no main under [nodes] holds the cluster".to_owned()),
    }
}

/// The hypervisor without which etcd would have no quorum, and the number of its mains. A single main survives no loss anyway.
pub(crate) fn hypervisor_with_quorum<'a>(spec: &'a Spec, details: &'a Details) -> Option<(&'a str, usize)> {
    let mut mains: BTreeMap<&str, usize> = BTreeMap::new();
    for (name, node) in spec.mains() {
        let found = details.machine(name).filter(|machine| machine.is_made_by_fmp());
        let place = found.and_then(|machine| machine.place.as_ref()).unwrap_or(&node.vm.as_ref()?.place);
        *mains.entry(&place.host).or_default() += 1;
    }
    let total: usize = mains.values().sum();
    mains.into_iter().find(|(_, count)| total > 1 && total - count <= total / 2)
}
