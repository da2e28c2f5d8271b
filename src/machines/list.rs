//! The machines of a cluster as one list. Its JSON is described in `docs/BARE_METAL.md`: keys are added, but never renamed or
//! removed.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    observed::{Fact, MachineDetail, MachineOrigin, Observation},
    spec::{Role, Spec},
};
use serde::Serialize;

/// The machines of a cluster.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Machines {
    /// The name of the cluster.
    pub cluster: String,
    /// The machines of the nodes in `cluster.toml`, and those that FMP has made for nodes without a table. Sorted by name.
    pub machines: Vec<Machine>,
}

/// The machine of one node.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Machine {
    /// The name of the node.
    pub node: NodeName,
    /// The role of the node. `None` if `cluster.toml` has no table for it.
    pub role: Option<Role>,
    /// Whether its table is under `[retired]`.
    pub retired: bool,
    /// Whether the machine exists and is on.
    pub state: State,
    /// The machine's hypervisor, or the address of its BMC.
    pub host: Option<String>,
    /// The number of the machine, on hypervisors that number them.
    pub id: Option<u32>,
    /// The UUID that the hypervisor or the BMC reports.
    pub uuid: Option<String>,
    /// The number of processors.
    pub cpus: Option<u32>,
    /// The size of the memory.
    pub memory_bytes: Option<u64>,
    /// The size of the system disk.
    pub disk_bytes: Option<u64>,
    /// The size of the data disk.
    pub data_bytes: Option<u64>,
    /// What a person should know, such as why the state is unknown.
    pub note: Option<String>,
}

/// Whether a machine exists and is on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum State {
    /// The environment reports that the machine is on, or the machine answers.
    On,
    /// The environment reports that the machine is off.
    Off,
    /// It is proven that the machine does not exist.
    Absent,
    /// Nothing proves one of the other states.
    Unknown,
}

impl Machines {
    pub(super) fn new(spec: &Spec, observed: &Observation) -> Self {
        let machines = names(spec, observed).into_iter().map(|node| Machine::new(spec, observed, node)).collect();
        Self { cluster: spec.name.clone(), machines }
    }
}

/// The nodes of `cluster.toml`, and those of which the environment has a machine.
pub(super) fn names<'a>(spec: &'a Spec, observed: &'a Observation) -> BTreeSet<&'a NodeName> {
    spec.everyone().map(|(node, _)| node).chain(observed.details.machines.keys()).collect()
}

impl Machine {
    fn new(spec: &Spec, observed: &Observation, node: &NodeName) -> Self {
        let table = spec.nodes.get(node).or_else(|| spec.retired.get(node));
        let detail = observed.details.machine(node);
        let configured = table.and_then(|table| table.vm.as_ref()).map(|vm| &vm.place);
        let place = detail.and_then(|detail| detail.place.as_ref()).or(configured);
        let (state, remark) = state_and_note(observed, node);
        Self {
            node: node.clone(),
            role: table.map(|table| table.role),
            retired: spec.retired.contains_key(node),
            state,
            host: place.map(|place| place.host.clone()),
            id: place.and_then(|place| place.id),
            uuid: detail.and_then(|detail| detail.uuid.clone()),
            cpus: detail.and_then(|detail| detail.cpus),
            memory_bytes: detail.and_then(|detail| detail.memory_bytes),
            disk_bytes: detail.and_then(|detail| detail.disk_bytes),
            data_bytes: detail.and_then(|detail| detail.data_bytes),
            note: remark.or_else(|| table.is_none().then(|| "cluster.toml has no table for it".to_owned())),
        }
    }
}

fn state_and_note(observed: &Observation, node: &NodeName) -> (State, Option<String>) {
    let power = |is_running| if is_running { State::On } else { State::Off };
    let by_answer = if observed.host(node).is_some() { State::On } else { State::Unknown };
    match observed.details.machines.get(node) {
        Some(Fact::Known(detail)) => {
            let is_another = detail.origin == MachineOrigin::Foreign || observed.details.is_other_server(node);
            (if is_another { by_answer } else { power(detail.running) }, note_about(observed, node, detail))
        }
        Some(Fact::Unknown(why)) => (by_answer, Some(why.clone())),
        Some(Fact::Absent) => (State::Absent, None),
        None => (by_answer, None),
    }
}

fn note_about(observed: &Observation, node: &NodeName, detail: &MachineDetail) -> Option<String> {
    let remark = match detail.origin {
        MachineOrigin::Server => return observed.details.identity_of_server(node).err(),
        MachineOrigin::Foreign => "a machine that FMP did not make has its name or id",
        MachineOrigin::Unfinished => "its first boot is not finished",
        _ if detail.may_restart && !detail.running => "its hypervisor may start it again",
        _ => return None,
    };
    Some(remark.to_owned())
}
