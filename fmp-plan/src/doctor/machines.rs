//! Finds problems that hypervisors and BMCs show: machines in an unknown state, other sizes, and too many mains in one place.

use fmp_core::{
    NodeName, Severity,
    check::CLUSTER,
    observed::{Fact, MachineDetail, MachineOrigin},
    resource::MachineSizes,
    spec::Node,
};

use super::{Cluster, Fix, Kind, Problem};
use crate::safety;

pub(super) fn problems(cluster: &Cluster<'_>) -> Vec<Problem> {
    let of_node = |(name, node): (&NodeName, &Node)| match cluster.details.machines.get(name)? {
        Fact::Unknown(why) => Some(unknown_machine(name, why)),
        Fact::Known(machine) if machine.origin == MachineOrigin::Provisioned => {
            other_sizes(name, &node.vm.as_ref()?.sizes, machine)
        }
        // A Node without a kubelet has no UUID yet.
        Fact::Known(machine) if machine.origin == MachineOrigin::Server => {
            cluster.details.system_uuids.get(name)?;
            Some(unknown_machine(name, &cluster.details.identity_of_server(name).err()?))
        }
        Fact::Known(_) | Fact::Absent => None,
    };
    crowded_hypervisor(cluster).into_iter().chain(cluster.spec.nodes.iter().filter_map(of_node)).collect()
}

fn unknown_machine(name: &NodeName, why: &str) -> Problem {
    Problem {
        subject: name.to_string(),
        kind: Kind::MachineUnknown,
        severity: Severity::Warning,
        what: "FMP can't tell whether the machine is on".to_owned(),
        evidence: vec![why.to_owned()],
        cause: "its hypervisor or BMC does not answer, or cluster.toml names the wrong one".to_owned(),
        fix: Fix::Hand(
            "repair the access; until then the node is replaced only with the consent `destroyed`".to_owned(),
        ),
    }
}

fn other_sizes(name: &NodeName, wanted: &MachineSizes, machine: &MachineDetail) -> Option<Problem> {
    let cpus = machine.cpus.filter(|cpus| *cpus != wanted.cpus);
    let cpus = cpus.map(|cpus| format!("cpus: it has {cpus}, cluster.toml wants {}", wanted.cpus));
    let sizes = [
        ("memory-gb", machine.memory_bytes, wanted.memory_gb),
        ("disk-gb", machine.disk_bytes, wanted.disk_gb),
        ("data-gb", machine.data_bytes, wanted.data_gb.unwrap_or(0)),
    ];
    // Storages round sizes up to their extents, so tenths of a GB are compared.
    let differs = |(key, bytes, gb): (&str, Option<u64>, u32)| {
        let tenths = Some(bytes?.saturating_mul(10) >> 30).filter(|tenths| *tenths != u64::from(gb) * 10)?;
        Some(format!("{key}: it has {}.{}, cluster.toml wants {gb}", tenths / 10, tenths % 10))
    };
    let evidence: Vec<String> = cpus.into_iter().chain(sizes.into_iter().filter_map(differs)).collect();
    (!evidence.is_empty()).then(|| Problem {
        subject: name.to_string(),
        kind: Kind::MachineSize,
        severity: Severity::Warning,
        what: "the machine has other sizes than cluster.toml wants".to_owned(),
        evidence,
        cause: "the machine or the file has changed, and FMP resizes no machine".to_owned(),
        fix: Fix::Hand("resize the machine on its hypervisor, or write its sizes into its table `vm`".to_owned()),
    })
}

fn crowded_hypervisor(cluster: &Cluster<'_>) -> Option<Problem> {
    let (host, mains) = safety::hypervisor_with_quorum(cluster.spec, cluster.details)?;
    Some(Problem {
        subject: CLUSTER.to_owned(),
        kind: Kind::Placement,
        severity: Severity::Warning,
        what: format!("etcd loses its quorum if the hypervisor {host} fails"),
        evidence: vec![format!("{host} holds {mains} of {} main nodes", cluster.spec.mains().count())],
        cause: "cluster.toml places them there, or they have migrated".to_owned(),
        fix: Fix::Hand("migrate main nodes to other hypervisors, and write that into `vm.host`".to_owned()),
    })
}
