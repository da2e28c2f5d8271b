//! Plans the virtual machines of hypervisors, and keeps a node from getting a second one.
//!
//! A machine stays where it is when its table names another place. Hypervisors that answer report it wherever it is. For the
//! others, the label of its Node says where it was provisioned.

use fmp_core::{
    NodeName,
    observed::{Details, Fact, MachineDetail, MachineOrigin, Observed},
    resource::PLACE_LABEL,
    spec::{Node, Spec},
};

use super::{HostView, Sides, Task, Work};
use crate::{
    action::Action,
    fact::FactKey,
    plan::{Note, Reason, Verb},
    safety,
};

/// Checks that the table of `node` describes the machine that the node has or had. Returns the consent that gives up a machine
/// which FMP can't see.
///
/// # Errors
/// Returns the condition to wait for.
pub(super) fn check_place(sides: Sides<'_>, name: &NodeName, node: &Node) -> Result<Option<String>, String> {
    check_place_of_machine(sides.spec, sides.observed, &sides.release.machines, name, node)
}

/// Checks the place of a node's machine as the planner does, for a caller that provisions the machine without a plan.
///
/// # Errors
/// Returns the condition to wait for.
pub fn check_place_of_machine(
    spec: &Spec,
    observed: &Observed,
    details: &Details,
    name: &NodeName,
    node: &Node,
) -> Result<Option<String>, String> {
    let (Some(hypervisors), Some(wanted)) = (&spec.hypervisors, &node.vm) else { return Ok(None) };
    if let Some(machine) = details.machine(name).filter(|machine| machine.is_made_by_fmp()) {
        let stays = spec.nodes.contains_key(name);
        return difference(name, node, machine).filter(|_| stays).map_or(Ok(None), Err);
    }
    let until = match &observed.api {
        Fact::Known(api) => {
            let label = api.nodes.get(name.as_str()).and_then(|object| object.labels.get(PLACE_LABEL));
            let is_seen = |label: &str| hypervisors.looks_at(label, node) && details.silent_hypervisors.is_empty();
            let earlier = label.filter(|label| **label != wanted.place.label() && !is_seen(label));
            let place = if wanted.place.id.is_some() { "with the id" } else { "on" };
            earlier.map(|earlier| format!("its machine {place} {earlier} is found: write that place back"))
        }
        Fact::Unknown(why)
            if matches!(observed.hosts.get(name), Some(Fact::Absent)) && may_have_lived(spec, observed) =>
        {
            Some(format!("the API says where its machine was: {why}; bring the API back"))
        }
        Fact::Absent | Fact::Unknown(_) => None,
    };
    let consent = Spec::word_that_destroyed(name);
    match until {
        None => Ok(None),
        Some(_) if spec.is_destroyed(name) => Ok(Some(consent)),
        Some(until) => Err(format!("{until}, or, if that machine is gone for good, write `consent = [\"{consent}\"]`")),
    }
}

/// Whether the cluster may have had an API, and so Nodes with labels.
fn may_have_lived(spec: &Spec, observed: &Observed) -> bool {
    let is_silent = |name: &NodeName| matches!(observed.hosts.get(name), Some(Fact::Unknown(_)) | None);
    spec.nodes.keys().any(is_silent) || safety::signs_of_life(spec, observed).next().is_some()
}

/// Returns a condition to wait for if a machine that FMP made can't become the one that its table describes.
fn difference(name: &NodeName, node: &Node, machine: &MachineDetail) -> Option<String> {
    let is_unfinished = machine.origin == MachineOrigin::Unfinished;
    let way_out =
        if is_unfinished { format!("run `fmp machines delete {name}`") } else { "retire the node".to_owned() };
    // An unfinished machine gets a corrected address with a new seed. The environment refuses that after FMP has logged in.
    if let Some(address) = machine.address.filter(|address| *address != node.address && !is_unfinished) {
        return Some(format!("its table has the address of its machine: write {address} back, or {way_out}"));
    }
    let (place, wanted) = (machine.place.as_ref()?, &node.vm.as_ref()?.place);
    // Proxmox migrates machines by itself, and their ids stay.
    let may_move = wanted.id.is_some() && !is_unfinished;
    (place.id != wanted.id || (place.host != wanted.host && !may_move))
        .then(|| format!("its table has the place of its machine: write {place} there, or {way_out}"))
}

/// The work that provisions the machine of a node, or finishes it.
///
/// # Errors
/// Returns the condition to wait for.
pub(super) fn work(sides: Sides<'_>, host: &HostView<'_>, node: &Node) -> Result<Work, String> {
    if !matches!(host.state, Fact::Absent) {
        return Err("it is proven that its machine does not exist".to_owned());
    }
    let details = &sides.release.machines;
    let nodes = sides.observed.api.known().into_iter().flat_map(|api| &api.nodes);
    let mut owners = nodes.filter(|(other, seen)| *other != host.name.as_str() && seen.address == Some(node.address));
    // The machine of a renamed table may be on the silent hypervisor.
    if let Some(((owner, _), silent)) = owners.next().zip(details.silent_hypervisors.keys().next()) {
        return Err(format!("{silent} says whether it has the machine of {owner}, whose address is {}", node.address));
    }
    let request = sides.spec.machine_request(node).map_err(|why| format!("its `authorized-keys` are known: {why}"))?;
    let why = match (details.machine(host.name), details.silent_hypervisors.keys().next()) {
        (Some(_), _) => Some(Reason::words("an earlier run began it; its disks stay")),
        (None, Some(silent)) => {
            Some(Reason::words(format!("{silent} does not answer, but the cluster has never had this node there")))
        }
        (None, None) => None,
    };
    let action = Action::ProvisionMachine { request: Box::new(request) };
    Ok(Work::new(Verb::Create, Task::One(action), vec![FactKey::Machine { node: host.name.clone() }]).with_reasons(why))
}

/// Returns notes about a hypervisor that holds a quorum, and about machines that the cluster no longer uses.
pub(crate) fn notes_about_machines(spec: &Spec, observed: &Observed, details: &Details) -> Vec<Note> {
    let crowded = safety::hypervisor_with_quorum(spec, details).map(|(host, mains)| Note {
        about: format!("hypervisor {host}"),
        what: format!("it holds {mains} of {} main nodes, so etcd loses its quorum with it", spec.mains().count()),
    });
    let unused = |(name, machine): (&NodeName, &Fact<MachineDetail>)| {
        let machine = machine.known().filter(|machine| machine.is_made_by_fmp())?;
        let table = match spec.retired.get(name) {
            Some(node) => safety::has_left(observed, name, node).ok().map(|()| String::new())?,
            None if spec.nodes.contains_key(name) => return None,
            None => format!("a table [retired.{name}] and "),
        };
        let what = format!(
            "its machine on {} stays, with its disks; to delete it, write {table}`consent = [\"{}\"]` and run `fmp machines delete \
             {name}`",
            machine.place.as_ref()?,
            Spec::word_that_deletes_machine(name)
        );
        Some(Note { about: name.to_string(), what })
    };
    crowded.into_iter().chain(details.machines.iter().filter_map(unused)).collect()
}
