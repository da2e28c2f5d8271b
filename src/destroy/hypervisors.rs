//! Destroys a cluster whose machines are on hypervisors.
//!
//! The disks of such a machine may hold volumes, which `fmp destroy` leaves on every other host too. So the name of the cluster
//! is not enough to delete one: a consent has to name the machine. The other machines are cleaned and stay.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    observed::{Fact, MachineDetail, MachineOrigin, Observation},
    spec::Spec,
};
use fmp_exec::Applied;
use miette::miette;

use super::clean_hosts;
use crate::{Cluster, ErrorKind, Result};

pub(super) async fn destroy(cluster: &Cluster, observed: &Observation) -> Result<()> {
    let spec = &cluster.spec;
    check_addresses(spec, observed)?;
    check_consents(spec, observed)?;
    let has_consent = |node: &&NodeName| spec.consents.contains(&Spec::word_that_deletes_machine(node));
    let is_own = |node: &&NodeName| observed.details.machine(node).is_some_and(MachineDetail::is_made_by_fmp);
    let nodes = || spec.everyone().map(|(node, _)| node);
    let deleted: BTreeSet<&NodeName> = nodes().filter(has_consent).filter(is_own).collect();
    let is_clean = |node: &&NodeName| match observed.hosts.get(*node) {
        Some(Fact::Known(host)) => matches!(host.cluster_id, Fact::Absent) && host.ledger.is_empty(),
        Some(Fact::Absent) => true,
        Some(Fact::Unknown(_)) | None => false,
    };
    let skipped: BTreeSet<&NodeName> = nodes().filter(|node| deleted.contains(node) || is_clean(node)).collect();
    let unclean: Vec<&NodeName> = nodes().filter(|node| !skipped.contains(node)).collect();
    // Cleaning needs the lease, which the mains store. So it comes before any machine is deleted.
    if unclean.iter().any(|node| observed.host(node).is_some()) {
        clean_hosts(cluster, observed, &skipped).await?;
    } else if !unclean.is_empty() {
        for node in &unclean {
            if let Some(Fact::Unknown(why)) = observed.hosts.get(*node) {
                cluster.note(&format!("{node}: {why}"));
            }
        }
        let help = "bring them and their hypervisors back, then run `fmp destroy` again";
        return Err(ErrorKind::Host.error(miette!(
            help = help,
            "{} hosts do not answer: nothing was removed",
            unclean.len()
        )));
    }
    delete(cluster, &deleted).await?;
    let kept = observed.details.machines.keys().filter(is_own).filter(|node| !deleted.contains(node));
    let consents: Vec<String> = kept.map(|node| format!("\"{}\"", Spec::word_that_deletes_machine(node))).collect();
    if !consents.is_empty() {
        cluster.note(&format!(
            "{} machines stay, with their disks; to delete them, write `consent = [{}]` and run `fmp destroy` again",
            consents.len(),
            consents.join(", ")
        ));
    }
    Ok(())
}

/// Refuses a file whose nodes have finished machines at other addresses. Hypervisors know a cluster only by its name, so a copy of
/// `cluster.toml` with other addresses finds the machines of the original.
fn check_addresses(spec: &Spec, observed: &Observation) -> Result<()> {
    for (name, node) in spec.everyone() {
        let finished = observed.details.machine(name).filter(|machine| machine.origin == MachineOrigin::Provisioned);
        if let Some(own) = finished.and_then(|machine| machine.address).filter(|own| *own != node.address) {
            let help = "correct the table, unless the machine belongs to another cluster with the same name";
            let written = node.address;
            return Err(ErrorKind::Refused.error(miette!(
                help = help,
                "the machine of {name} has the address {own}, and its table {written}: nothing was removed"
            )));
        }
    }
    Ok(())
}

/// Refuses to begin if a machine that a consent names may exist, and FMP can't delete it.
fn check_consents(spec: &Spec, observed: &Observation) -> Result<()> {
    let details = &observed.details;
    for name in spec.consents.iter().filter_map(|consent| consent.strip_prefix("delete-machine ")) {
        let doubt = match details.machines.get(name) {
            Some(Fact::Known(_)) => None,
            Some(Fact::Unknown(why)) => Some(why),
            Some(Fact::Absent) | None => details.silent_hypervisors.values().next(),
        };
        if let Some(why) = doubt {
            let help = "repair the access to the hypervisor, or remove the consent; then run `fmp destroy` again";
            let error = miette!(help = help, "the machine of {name} is unknown, so nothing was removed: {why}");
            return Err(ErrorKind::Host.error(error));
        }
    }
    Ok(())
}

async fn delete(cluster: &Cluster, nodes: &BTreeSet<&NodeName>) -> Result<()> {
    let Some(environment) = &cluster.connections()?.environment else { return Ok(()) };
    let mut left = 0;
    for node in nodes {
        let why = match environment.delete(node).await {
            Ok(Applied::Done | Applied::AlreadyDone) => {
                cluster.progress(&format!("{node}: deleted"));
                continue;
            }
            Ok(Applied::Stale(found)) => found.to_string(),
            Err(failure) => failure.to_string(),
        };
        left += 1;
        cluster.note(&format!("{node}: {why}"));
    }
    if left == 0 {
        return Ok(());
    }
    let help = "solve the problems above, then run `fmp destroy` again";
    Err(ErrorKind::Host.error(miette!(help = help, "{left} machines could not be deleted")))
}

#[cfg(test)]
mod tests {
    use fmp_exec::Environment as _;

    use super::*;
    use crate::{Files, observe::QuestionSet};

    const CLUSTER: &str = include_str!("../../fixtures/scenarios/hypervisors/three.toml");

    #[tokio::test]
    async fn only_machines_that_a_consent_names_and_a_hypervisor_shows_are_deleted() {
        let folder = tempfile::tempdir().unwrap();
        let mut files = Files::from(folder.path().join("cluster.toml"));
        files.store = Some(folder.path().join("store"));
        let consents = "consent = ['delete-machine main-1', 'delete-machine main-2']";
        std::fs::write(&files.file, format!("{consents}\n{CLUSTER}")).unwrap();
        let cluster = Cluster::open_machines(files).unwrap();
        let world = cluster.connections().unwrap().world.clone().unwrap();
        for (name, node) in cluster.spec.mains() {
            world.provision(name, &cluster.spec.machine_request(node).unwrap()).await.unwrap();
        }
        let left = async || {
            let observed = cluster.observe(QuestionSet::Plan).await.unwrap();
            let is_done = destroy(&cluster, &observed).await.is_ok();
            let has = |world: &mut fmp_sim::World| {
                ["main-1", "main-2", "main-3"].map(|name| world.has(&name.parse().unwrap()))
            };
            (is_done, world.change(has).await.unwrap())
        };
        let copy = CLUSTER.replace("192.0.2.", "198.51.100.");
        let copy = fmp_core::spec::parse("copy.toml", &copy, &fmp_core::profile::Profiles::shipped()).unwrap();
        assert!(check_addresses(&copy, &cluster.observe(QuestionSet::Plan).await.unwrap()).is_err());
        // With a `host-key`, the host answers although its hypervisor does not.
        let mut observed = cluster.observe(QuestionSet::Plan).await.unwrap();
        observed.details.machines.insert("main-2".parse().unwrap(), Fact::Unknown("kvm-2 is silent".to_owned()));
        assert!(destroy(&cluster, &observed).await.is_err());
        world.change(|world| world.stop_hypervisor("kvm-2")).await.unwrap();
        assert_eq!(left().await, (false, [true; 3]));
        world.change(|world| world.start_hypervisor("kvm-2")).await.unwrap();
        assert_eq!(left().await, (true, [false, false, true]));
    }
}
