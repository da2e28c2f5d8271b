//! Compares a node's machine with the machines that the environment has made.
//!
//! An environment knows its machines by the names of their nodes. So a renamed table asks for a second machine, at the
//! address of the first. The first would lose its connections, and its etcd member would look as if it had lost its
//! data. Therefore no machine is made while another one has its address.

use fmp_core::{
    NodeName,
    observed::{Fact, Machine},
    spec::Node,
};

use super::{Delta, HostView, Sides, Task, Work, provisioning};
use crate::{
    action::Action,
    fact::FactKey,
    plan::{Reason, Verb},
};

pub(super) fn delta(sides: Sides<'_>, host: &HostView<'_>) -> Delta {
    let facts = vec![FactKey::Machine { node: host.name.clone() }];
    let Some(node) = sides.spec.nodes.get(host.name) else { return Delta::InSync };
    let machine = match &sides.observed.machines {
        Fact::Unknown(why) => {
            return Delta::blocked(format!("the environment says which machines it has: {why}"));
        }
        Fact::Known(machines) => machines.get(host.name),
        Fact::Absent => None,
    };
    let consent = match provisioning::check_place(sides, host.name, node) {
        Ok(consent) => consent,
        Err(until) => return Delta::Blocked { until },
    };
    match machine {
        Some(machine) if has_other_kind(machine, node) => Delta::blocked(format!(
            "its machine is made as `machine = \"{}\"`: it was made as another one, and none becomes another; write what it \
             is, or retire the node first",
            node.machine.as_str()
        )),
        Some(_) if let Some(until) = obstacle_of_moved_address(host, node) => Delta::Blocked { until },
        Some(machine) if machine.running => Delta::InSync,
        Some(_) => {
            Delta::from(Work::new(Verb::Update, Task::One(Action::StartMachine), facts).with_reasons([Reason::Off]))
        }
        None if let Some(until) = obstacle_of_used_address(sides, host.name, node) => Delta::Blocked { until },
        None if sides.spec.hypervisors.is_some() => {
            Delta::from(provisioning::work(sides, host, node).map(|work| Some(work.with_consents(consent))))
        }
        None => {
            let action = Action::CreateMachine { address: node.address, vm: node.virtual_machine() };
            Delta::from(Work::new(Verb::Create, Task::One(action), facts))
        }
    }
}

/// Returns whether a node has no machine, and none can be made for it now. Then it gets no Node either. On hypervisors the Node
/// of any blocked machine stays as it is, because its label says where the machine was.
pub(super) fn is_refused(sides: Sides<'_>, host: &HostView<'_>) -> bool {
    let is_missing = sides.spec.makes_machines() && matches!(host.state, Fact::Absent);
    (is_missing || sides.spec.hypervisors.is_some()) && matches!(delta(sides, host), Delta::Blocked { .. })
}

/// Returns whether a machine was created as another kind (container or virtual machine) than `cluster.toml` wants.
fn has_other_kind(machine: &Machine, node: &Node) -> bool {
    machine.kind.is_some_and(|kind| kind != node.machine)
}

/// Returns a condition to wait for if an existing machine has another address than its table says. A machine keeps the
/// address with which it was made.
fn obstacle_of_moved_address(host: &HostView<'_>, node: &Node) -> Option<String> {
    let own = &host.state.known()?.facts.addresses;
    if own.is_empty() || own.contains(&node.address) {
        return None;
    }
    let own: Vec<String> = own.iter().map(ToString::to_string).collect();
    Some(format!(
        "its machine has the address {}: it was made with another one and keeps it; write that into [nodes.{}]: {}",
        node.address,
        host.name,
        own.join(" or ")
    ))
}

/// Returns a condition to wait for if another machine has the address that a new machine would get.
fn obstacle_of_used_address(sides: Sides<'_>, name: &NodeName, node: &Node) -> Option<String> {
    let (spec, address) = (sides.spec, node.address);
    let new = format!("give {name} another address");
    if let Some(owner) = owner_of_address(sides, name, node) {
        let way_out = if spec.has_table(owner.as_str()) {
            new
        } else {
            format!(
                "call its table [nodes.{owner}] again; for a new machine {new}, and write [retired.{owner}] with this one"
            )
        };
        return Some(format!("no other machine has its address {address}: the machine of {owner} has it; {way_out}"));
    }
    let member = sides.observed.etcd.known()?.members.get(&node.peer_url())?;
    (member.healthy == Fact::Known(true)).then(|| {
        format!(
            "no other machine has its address {address}: a member of etcd answers there; write its table back, or {new}"
        )
    })
}

/// Returns another node whose machine exists and has the address of `node`.
fn owner_of_address<'a>(sides: Sides<'a>, name: &NodeName, node: &Node) -> Option<&'a NodeName> {
    let observed = sides.observed;
    let member = observed.etcd.known().and_then(|etcd| etcd.members.get(&node.peer_url()));
    let has_address = |other: &NodeName| {
        if let Some(host) = observed.host(other) {
            return host.facts.addresses.contains(&node.address);
        }
        if let Some(address) = sides.release.machines.machine(other).and_then(|machine| machine.address) {
            return address == node.address;
        }
        // A machine without a table is not asked. Its address is taken from its Node and its etcd member.
        let seen = observed.api.known().and_then(|api| api.nodes.get(other.as_str()));
        seen.is_some_and(|seen| seen.address == Some(node.address))
            || member.is_some_and(|member| member.name == other.as_str())
    };
    let reported = &sides.release.machines.machines;
    let unfinished = reported.iter().filter(|(_, machine)| machine.known().is_some()).map(|(other, _)| other);
    observed.machines.known()?.keys().chain(unfinished).find(|other| *other != name && has_address(other))
}

#[cfg(test)]
mod tests {
    use fmp_core::spec::{Environment, MachineKind};

    use super::*;
    use crate::{
        Plan,
        render::text,
        testing::{Lab, ids, node, waits},
    };

    /// A cluster in sync whose machines were made by its environment.
    fn lab_with_machines(mains: u8, works: u16) -> Lab {
        let mut lab = Lab::settled_as(mains, works, |spec| spec.environment = Environment::Sim);
        let machine = |name: &NodeName| (name.clone(), Machine { running: true, kind: None });
        lab.seen.machines = Fact::Known(lab.spec.nodes.keys().map(machine).collect());
        for (name, node) in lab.spec.nodes.clone() {
            lab.host(name.as_str()).facts.addresses = [node.address].into();
            lab.api().nodes.get_mut(name.as_str()).unwrap().address = Some(node.address);
        }
        lab
    }

    /// Gives a table another name. The environment has no machine of this name, and so no host.
    fn rename(lab: &mut Lab, from: &str, to: &str) {
        let table = lab.spec.nodes.remove(from).unwrap();
        lab.spec.nodes.insert(node(to), table);
        lab.seen.hosts.remove(from);
        lab.seen.hosts.insert(node(to), Fact::Absent);
    }

    #[track_caller]
    fn check_waits(plan: &Plan, name: &str, until: &str) {
        let told = waits(plan, &format!("{name}/machine")).unwrap_or_else(|| panic!("{:#?}", plan.waiting));
        assert!(told.starts_with(until), "{told}");
        assert_eq!(ids(plan).iter().filter(|id| id.starts_with(name)).count(), 0, "{:#?}", ids(plan));
    }

    #[test]
    fn a_container_does_not_become_a_virtual_machine_or_the_reverse() {
        let mut lab = Lab::settled(1, 1);
        lab.spec.environment = Environment::Local;
        let made = |kind| Machine { running: true, kind };
        for (kind, waits) in [(Some(MachineKind::Vm), true), (Some(MachineKind::Container), false), (None, false)] {
            lab.seen.machines = Fact::Known([(node("main-1"), made(None)), (node("work-1"), made(kind))].into());
            let told = text(&lab.plan());
            assert_eq!(told.contains("work-1/machine waits until its machine is made as"), waits, "{kind:?}: {told}");
        }
    }

    #[test]
    fn a_renamed_table_gets_no_second_machine_at_the_same_address() {
        for name in ["main-3", "work-1"] {
            let mut lab = lab_with_machines(3, 1);
            assert_eq!(ids(&lab.plan()), Vec::<&str>::new());
            let address = lab.spec.nodes[name].address;
            let new = format!("{name}x");
            rename(&mut lab, name, &new);
            let until = format!(
                "no other machine has its address {address}: the machine of {name} has it; call its table [nodes.{name}] again"
            );
            check_waits(&lab.plan(), &new, &until);
            // A machine that is off keeps its address.
            let Fact::Known(machines) = &mut lab.seen.machines else { panic!() };
            machines.get_mut(name).unwrap().running = false;
            if name == "main-3" {
                lab.member(3).healthy = Fact::Known(false);
            }
            check_waits(&lab.plan(), &new, &until);
        }
    }

    #[test]
    fn no_machine_is_made_where_a_member_of_etcd_answers() {
        let mut lab = lab_with_machines(3, 1);
        rename(&mut lab, "main-3", "main-4");
        let Fact::Known(machines) = &mut lab.seen.machines else { panic!() };
        machines.remove("main-3");
        check_waits(
            &lab.plan(),
            "main-4",
            "no other machine has its address 198.18.0.13: a member of etcd answers there",
        );
        lab.member(3).healthy = Fact::Known(false);
        assert!(ids(&lab.plan()).contains(&"main-4/machine"));
    }

    #[test]
    fn a_machine_keeps_its_address() {
        let mut lab = lab_with_machines(3, 2);
        let [one, two] = ["work-1", "work-2"].map(|name| lab.spec.nodes[name].address);
        lab.spec.nodes.get_mut("work-1").unwrap().address = two;
        lab.spec.nodes.get_mut("work-2").unwrap().address = one;
        let plan = lab.plan();
        let until = "it was made with another one and keeps it; write that into [nodes.work-1]";
        check_waits(&plan, "work-1", &format!("its machine has the address {two}: {until}: {one}"));
        check_waits(&plan, "work-2", &format!("its machine has the address {one}"));
    }
}
