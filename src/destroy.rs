//! Removes everything that FMP installed on the hosts.

mod hypervisors;

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    observed::{Host, Observed, Pin},
    spec::{Environment, Node, Role, Spec},
};
use fmp_exec::{Applied, Context};
use fmp_providers::simulated::{SimWorld, state_file};
use miette::{IntoDiagnostic as _, miette};

use crate::{Cluster, ErrorKind, Files, Message, Result, apply::lease_of, error::WithKind as _, observe::QuestionSet};

/// Destroys the cluster with the name `name`, and all its data. Deletes local machines; from other hosts it removes everything that
/// the host's ledger lists. A virtual machine on a hypervisor is deleted only with the consent `delete-machine NODE`.
/// Takes [`Files`], because local machines can be deleted without a bundle.
///
/// # Errors
/// `cluster.toml` has another name, or a host could not be cleaned. `listener` gets a note for each such host.
///
/// # Example
/// ```
#[doc = in_folder!("leaving")]
/// fmp::destroy("cluster.toml", "leaving", |message| println!("{message:?}")).await?;
/// assert!(fmp::check(&fmp::Cluster::open("cluster.toml")?).await?.checked.is_empty());
/// # Ok(()) }
/// ```
pub async fn destroy(
    files: impl Into<Files>,
    name: &str,
    listener: impl Fn(Message<'_>) + Send + Sync + 'static,
) -> Result<()> {
    let files = files.into();
    let spec = files.read_spec_of_machines()?;
    if name != spec.name {
        let help = "give the name from cluster.toml with `--name`";
        let other = miette!(help = help, "the cluster is called {}, not {name}: nothing was removed", spec.name);
        return Err(ErrorKind::Refused.error(other));
    }
    match spec.environment {
        Environment::Local => delete_machines(&spec, &listener).await.kind(ErrorKind::Host)?,
        Environment::Ssh => {
            let cluster = Cluster::open_machines(files)?.on_message(listener);
            let observed = cluster.observe(QuestionSet::Plan).await?;
            if spec.hypervisors.is_some() {
                hypervisors::destroy(&cluster, &observed).await?;
            } else {
                clean_hosts(&cluster, &observed, &BTreeSet::new()).await?;
            }
        }
        Environment::Sim => {
            let path = state_file(&files.file);
            SimWorld::new(path.clone(), &spec).forget().await.into_diagnostic().kind(ErrorKind::Io)?;
            listener(Message::Progress(&format!("deleted the simulated cluster in {}", path.display())));
        }
    }
    Ok(())
}

async fn delete_machines(spec: &Spec, listener: &(impl Fn(Message<'_>) + Sync)) -> miette::Result<()> {
    let local = fmp_providers::environment::Local::new(&spec.name);
    let machines = local.machines().map_err(|error| miette!(help = error.remedy(), "{error}"))?;
    // Machines that were created only partly are not listed, so all nodes of cluster.toml are deleted as well.
    let nodes: BTreeSet<_> = machines.keys().chain(spec.nodes.keys()).collect();
    for node in nodes {
        local.delete(node).await.map_err(|error| miette!(help = error.remedy(), "{node}: {error}"))?;
        if machines.contains_key(node) {
            listener(Message::Progress(&format!("{node}: deleted")));
        }
    }
    listener(Message::Progress(&format!("{} machines deleted", machines.len())));
    Ok(())
}

/// Returns why the host of a node is left as it is: it has another owner by now, or the file names the wrong host. The cluster's id does not
/// tell it, because a main that has left its cluster keeps the id, and a copy of its disk has it too.
fn why_not_ours(spec: &Spec, name: &NodeName, node: &Node, host: &Host) -> Option<String> {
    let address = node.address;
    if !host.facts.addresses.is_empty() && !host.facts.addresses.contains(&address) {
        return Some(format!("the host that answers does not have the address {address}; correct the table of {name}"));
    }
    let sign = match (host.pin(), host.strangers.first_key_value()) {
        (Pin::Other(_), _) => "it is not the machine that joined the cluster".to_owned(),
        (Pin::Same | Pin::Missing, Some((installer, path))) => format!("{installer} is installed there ({path})"),
        (Pin::Same | Pin::Missing, None) => return None,
    };
    let consent = Spec::word_that_adopted(name);
    (!spec.is_adopted(name)).then(|| {
        format!("{sign}; to remove everything that FMP installed on this host, write `consent = [\"{consent}\"]`")
    })
}

/// The ids of the clusters to which the hosts belong. Only the mains are asked, or all hosts if no main has an id because the
/// mains are clean already.
fn cluster_ids<'o>(spec: &Spec, observed: &'o Observed) -> BTreeSet<&'o String> {
    let named = |node: &NodeName| observed.host(node)?.cluster_id.known();
    let mains: BTreeSet<_> = spec.mains().filter_map(|(node, _)| named(node)).collect();
    if mains.is_empty() { spec.nodes.keys().chain(spec.retired.keys()).filter_map(named).collect() } else { mains }
}

/// Cleans the hosts of all nodes but those in `skipped`.
async fn clean_hosts(cluster: &Cluster, observed: &Observed, skipped: &BTreeSet<&NodeName>) -> Result<()> {
    let connections = cluster.connections()?;
    let ids = cluster_ids(&cluster.spec, observed);
    let [id] = ids.iter().copied().collect::<Vec<_>>()[..] else {
        return Err(miette!(
            help = "remove hosts of another cluster from this cluster.toml, and clean them with the cluster.toml of their own \
                    cluster",
            "the hosts belong to {} clusters, so it is not clear what to remove: nothing was removed",
            ids.len()
        ))
        .kind(ErrorKind::Refused);
    };
    let lease = lease_of(cluster, observed).await?;
    let cx = Context { epoch: lease.record().epoch, ..Context::default() };
    let mut left = 0;
    // Work nodes come first, so that the API still answers while the work nodes are stopped.
    let leaving = cluster.spec.retired.iter();
    let others = [Role::Work, Role::Images, Role::Main].into_iter().flat_map(|role| cluster.spec.of_role(role));
    for (node, table) in leaving.chain(others).filter(|(node, _)| !skipped.contains(node)) {
        let host = observed.host(node).filter(|host| host.cluster_id.known() == Some(id));
        if let Some(why) = host.and_then(|host| why_not_ours(&cluster.spec, node, table, host)) {
            left += 1;
            cluster.note(&format!("{node}: nothing was removed: {why}"));
            continue;
        }
        match connections.hosts.destroy(&cx, node, id).await {
            Ok(Applied::Done | Applied::AlreadyDone) => cluster.progress(&format!("{node}: cleaned")),
            Ok(Applied::Stale(found)) => {
                left += 1;
                cluster.note(&format!("{node}: nothing was removed: {found}"));
            }
            Err(failure) => {
                left += 1;
                cluster.note(&format!("{node}: {failure}"));
            }
        }
    }
    lease.release().await;
    if left == 0 {
        Ok(())
    } else {
        Err(miette!(
            help = "solve the problems above, then run `fmp destroy` again",
            "{left} hosts could not be cleaned"
        ))
        .kind(ErrorKind::Host)
    }
}

#[cfg(test)]
mod tests {
    use fmp_core::{profile::Profiles, spec};

    use super::*;

    /// A cluster with three mains. The third main was replaced by a new machine.
    const CLUSTER: &str = include_str!("../tests/released/stored/replaced/cluster.toml");
    const OBSERVED: &str = include_str!("../tests/released/stored/replaced/observed.json");

    /// Returns why `main-1` is left as it is after `change`. The file begins with `consents`.
    fn why(consents: &str, change: fn(&mut Host)) -> Option<String> {
        let spec = spec::parse("cluster.toml", &format!("{consents}\n{CLUSTER}"), &Profiles::shipped()).unwrap();
        let observed: Observed = serde_json::from_str(OBSERVED).unwrap();
        let (name, node) = spec.mains().next().unwrap();
        let mut host = observed.host(name).unwrap().clone();
        change(&mut host);
        why_not_ours(&spec, name, node, &host)
    }

    #[test]
    fn a_host_with_another_owner_is_cleaned_only_with_a_consent() {
        assert_eq!(why("", |_| {}), None);
        let signs: [fn(&mut Host); 2] = [
            |host| _ = host.strangers.insert("kubeadm".to_owned(), "/etc/kubernetes/manifests/x.yaml".to_owned()),
            |host| "f".repeat(32).clone_into(&mut host.facts.machine_id),
        ];
        for sign in signs {
            let told = why("", sign).unwrap();
            assert!(told.ends_with("`consent = [\"adopt main-1\"]`"), "{told}");
            assert_eq!(why("consent = [\"adopt main-1\"]", sign), None);
        }
    }

    #[test]
    fn a_host_at_another_address_is_never_cleaned() {
        let told = why("consent = [\"adopt main-1\"]", |host| host.facts.addresses = [[192, 0, 2, 1].into()].into());
        assert!(told.unwrap().contains("correct the table of main-1"));
    }
}
