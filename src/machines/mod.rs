//! Lists the machines of a cluster, switches them off and on, and deletes them.
//!
//! The rules for these changes are in `fmp_plan::safety`. This module observes the cluster, follows the rules, and calls the
//! cluster's [`Environment`].

mod list;

use std::sync::Arc;

use fmp_core::{
    NodeName,
    observed::{Fact, MachineDetail, MachineOrigin::Provisioned, Observation},
    spec::Spec,
};
use fmp_exec::{Applied, Environment, Failure, Task, provider::Power};
use fmp_plan::{safety, verdict::Checkout};
use miette::miette;

pub use self::list::{Machine, Machines, State};
use crate::{
    Cluster, ErrorKind, Result,
    apply::{ApplyError, describe_takeover, take_lease},
    error::WithKind as _,
    observe::QuestionSet,
};

/// What became of a request to change a machine.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
#[must_use]
pub enum Outcome {
    /// The machine was changed, and its environment reports the new state.
    Changed,
    /// The machine was in the wanted state already.
    Unchanged,
    /// The change is not safe, and nothing was changed. The sentence says why, and what a person can do.
    Refused(String),
}

/// Observes a cluster and returns its machines.
///
/// # Errors
/// The cluster can't be observed. A hypervisor or a BMC that does not answer is no error: the state of its machines is unknown.
///
/// # Example
/// ```
#[doc = in_folder!("platform")]
/// let cluster = fmp::Cluster::open_machines("cluster.toml")?;
/// for machine in fmp::machines::list(&cluster).await?.machines {
///     println!("{} is {:?}", machine.node, machine.state);
/// }
/// # Ok(()) }
/// ```
pub async fn list(cluster: &Cluster) -> Result<Machines> {
    Ok(Machines::new(&cluster.spec, &observe(cluster).await?))
}

/// Cuts the power of a node's machine, if it is the right machine and the cluster can do without it. A virtual machine no longer
/// starts with its hypervisor.
///
/// # Errors
/// The cluster can't be observed or has no such node, or the hypervisor or the BMC reports an error.
///
/// # Example
/// ```
#[doc = in_folder!("platform")]
/// use fmp::machines::{Outcome, switch_off};
///
/// let cluster = fmp::Cluster::open_machines("cluster.toml")?;
/// // The cluster has only one main.
/// let outcome = switch_off(&cluster, &"main-1".parse()?).await?;
/// assert!(matches!(outcome, Outcome::Refused(_)));
/// # Ok(()) }
/// ```
pub async fn switch_off(cluster: &Cluster, node: &NodeName) -> Result<Outcome> {
    let environment = environment_of(cluster)?;
    change_alone(cluster, node, Checkout::Unknown, safety::permit_switch_off, || environment.power(node, Power::Off))
        .await
}

/// Switches the machine of a node on.
///
/// # Errors
/// Fails like [`switch_off`].
///
/// # Example
/// ```
#[doc = in_folder!("platform")]
/// use fmp::machines::{Outcome, switch_on};
///
/// let cluster = fmp::Cluster::open_machines("cluster.toml")?;
/// if let Outcome::Refused(why) = switch_on(&cluster, &"work-1".parse()?).await? {
///     eprintln!("{why}");
/// }
/// # Ok(()) }
/// ```
pub async fn switch_on(cluster: &Cluster, node: &NodeName) -> Result<Outcome> {
    let environment = environment_of(cluster)?;
    match safety::permit_switch_on(&cluster.spec, &observe_node(cluster, node).await?, node) {
        Ok(advice) => advice.iter().for_each(|advice| cluster.note(advice)),
        Err(why) => return Ok(Outcome::Refused(why)),
    }
    outcome(node, environment.power(node, Power::On).await)
}

/// Deletes the machine of a node with its disks, if FMP has made it, the node has left, and `cluster.toml` has the consent.
///
/// # Errors
/// Fails like [`switch_off`].
///
/// # Example
/// ```
#[doc = in_folder!("platform")]
/// use fmp::machines::{Outcome, delete};
///
/// let cluster = fmp::Cluster::open_machines("cluster.toml")?;
/// // The node has not left the cluster.
/// let outcome = delete(&cluster, &"work-1".parse()?).await?;
/// assert!(matches!(outcome, Outcome::Refused(_)));
/// # Ok(()) }
/// ```
pub async fn delete(cluster: &Cluster, node: &NodeName) -> Result<Outcome> {
    let environment = environment_of(cluster)?;
    change_alone(cluster, node, Checkout::Current, safety::permit_deletion, || environment.delete(node)).await
}

/// Makes a change that `permit` allows while no other run changes the cluster. Two runs that each take away one main would both find
/// a quorum. The cluster is observed again with the lease, since another run may have ended in between.
///
/// An old checkout may retire a node that is in use again. `tolerated` is the worst checkout that may make the change.
async fn change_alone<'a>(
    cluster: &Cluster,
    node: &NodeName,
    tolerated: Checkout,
    permit: fn(&Spec, &Observation, &NodeName) -> Result<(), String>,
    change: impl FnOnce() -> Task<'a, Result<Applied, Failure>>,
) -> Result<Outcome> {
    let check = |observed: &Observation| {
        let checkout = cluster.checkout(observed).unless_superseded(&cluster.spec, observed);
        match checkout.obstacle(observed).filter(|_| checkout > tolerated) {
            Some(until) => Err(format!("{node} stays as it is until {until}")),
            None => permit(&cluster.spec, observed, node),
        }
    };
    let observed = observe_node(cluster, node).await?;
    if let Err(why) = check(&observed) {
        return Ok(Outcome::Refused(why));
    }
    let providers = &cluster.connections()?.providers;
    let taken =
        take_lease(&cluster.spec, &observed, providers, &mut |holder| cluster.note(&describe_takeover(holder))).await;
    let lease = match taken {
        Ok(lease) => lease,
        Err(ApplyError::Refused(why)) => return Ok(Outcome::Refused(why.to_string())),
        Err(error) => return Err(error.into()),
    };
    let result = match observe(cluster).await.map(|now| check(&now)) {
        Ok(Ok(())) => outcome(node, change().await),
        Ok(Err(why)) => Ok(Outcome::Refused(why)),
        Err(error) => Err(error),
    };
    lease.release().await;
    result
}

/// Observes the cluster. An environment without facts about single machines, such as the local one, has made all that it lists, and
/// lists all that exist.
async fn observe(cluster: &Cluster) -> Result<Observation> {
    let mut observed = cluster.observe(QuestionSet::Plan).await?;
    if let Some(listed) = observed.machines.known().filter(|_| observed.details.machines.is_empty()) {
        let fact = |node| {
            listed
                .get(node)
                .map_or(Fact::Absent, |machine| Fact::Known(MachineDetail::new(Provisioned, machine.running)))
        };
        let nodes = cluster.spec.everyone().map(|(node, _)| node).chain(listed.keys());
        observed.details.machines = nodes.map(|node| (node.clone(), fact(node))).collect();
    }
    Ok(observed)
}

/// Observes the cluster, and refuses a name that neither `cluster.toml` nor the environment knows.
async fn observe_node(cluster: &Cluster, node: &NodeName) -> Result<Observation> {
    let observed = observe(cluster).await?;
    if list::names(&cluster.spec, &observed).contains(node) {
        Ok(observed)
    } else {
        let help = "`fmp machines` lists the nodes";
        Err(ErrorKind::NotFound.error(miette!(help = help, "there is no node {node}: nothing was changed")))
    }
}

fn environment_of(cluster: &Cluster) -> Result<&Arc<dyn Environment>> {
    let help = "docs/BARE_METAL.md shows how to name the BMC of a server";
    let missing = || miette!(help = help, "cluster.toml names no hypervisor and no BMC: nothing was changed");
    cluster.connections()?.environment.as_ref().ok_or_else(missing).kind(ErrorKind::Unsupported)
}

fn outcome(node: &NodeName, result: Result<Applied, Failure>) -> Result<Outcome> {
    match result {
        Ok(Applied::Done) => Ok(Outcome::Changed),
        Ok(Applied::AlreadyDone) => Ok(Outcome::Unchanged),
        Ok(Applied::Stale(found)) => {
            Ok(Outcome::Refused(format!("{}: expected {}, found {}", found.what, found.expected, found.found)))
        }
        Err(failure) => {
            Err(ErrorKind::Host
                .error(miette!(help = "`fmp machines` shows the state of the machine", "{node}: {failure}")))
        }
    }
}
