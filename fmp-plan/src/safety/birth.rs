//! Decides whether an empty etcd may be started.
//!
//! If the cluster was alive before, an empty etcd loses every object of its API. The module knows the signs by which
//! such a cluster is recognised, and the name of the etcd that a person can give up. The planner and the check just
//! before the step share one rule.

use std::{collections::BTreeSet, fmt};

use fmp_core::{
    NodeName,
    observed::{Fact, Host, Observed},
    role::paths::unit::KUBELET,
    spec::{Node, Role, Spec},
};
use serde::{Deserialize, Serialize};

/// The decision whether an empty etcd may be started.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Birth {
    /// An empty etcd may start: every host answers, and none shows that the cluster had an etcd.
    Free,
    /// An empty etcd may start by this consent, although the cluster had an etcd or may have had one.
    Agreed(String),
    /// An empty etcd may not start before this condition holds.
    Refused(String),
}

/// How a host shows that the cluster's etcd was alive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Sign {
    /// The etcd member on the host was ready once.
    Member,
    /// The host's kubelet is enabled. FMP enables a kubelet only after the API has its Node.
    Kubelet,
    /// The host has a note about the cluster's etcd, written by FMP.
    Note,
}

impl Sign {
    /// Returns the sign that `host` shows, if it shows any.
    pub(crate) fn of(host: &Host) -> Option<Self> {
        let mut kubelet = host.own_units().filter(|(unit, _)| *unit == KUBELET).filter_map(|(_, seen)| seen.known());
        if host.etcd_born {
            Some(Self::Member)
        } else if kubelet.any(|seen| seen.enabled == "enabled") {
            Some(Self::Kubelet)
        } else {
            host.noted_etcd().map(|_| Self::Note)
        }
    }
}

impl fmt::Display for Sign {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Member => "its member of etcd was ready",
            Self::Kubelet => "its kubelet is enabled",
            Self::Note => "it has a note of its etcd",
        })
    }
}

/// Decides whether an empty etcd may be started with `node` among its first members, while no etcd answers.
pub(crate) fn birth(spec: &Spec, observed: &Observed, node: &NodeName) -> Birth {
    birth_with_new_machines(spec, observed, node, &BTreeSet::new())
}

/// Decides like `birth`, while the machines of the nodes in `new` are being created. These machines can't show any
/// sign.
fn birth_with_new_machines(spec: &Spec, observed: &Observed, node: &NodeName, new: &BTreeSet<&NodeName>) -> Birth {
    for (name, _) in nodes_that_may_show_signs(spec).filter(|(_, node)| node.role == Role::Main) {
        match observed.hosts.get(name) {
            Some(Fact::Known(host)) if host.etcd_born && host.etcd_data => {
                return Birth::Refused(with_data(&format!("{name} was a voter once"), node));
            }
            Some(Fact::Known(_) | Fact::Absent) => {}
            Some(Fact::Unknown(_)) | None if new.contains(name) => {}
            Some(Fact::Unknown(why)) => {
                return Birth::Refused(format!("{name} says whether it holds etcd's data: {why}"));
            }
            None => return Birth::Refused(format!("{name} says whether it holds etcd's data: it was not asked")),
        }
    }
    let consent = consent(spec, observed);
    let refused = match signs(spec, observed).next() {
        Some((name, sign)) if has_data(spec, observed) => {
            with_data(&format!("this cluster was alive ({name}: {sign})"), node)
        }
        Some((name, sign)) => refusal_without_data(spec, name, sign, consent.as_deref()),
        None => match first_unseen_work_node(spec, observed, new) {
            Some((name, why)) => refusal_while_node_is_unseen(name, why, consent.as_deref()),
            None => return Birth::Free,
        },
    };
    let Some(consent) = consent.filter(|consent| spec.consents.contains(consent)) else {
        return Birth::Refused(refused);
    };
    match unnamed_machine(spec, observed) {
        Some(name) => Birth::Refused(format!(
            "{name} says whether it holds etcd's data: its machine exists, and cluster.toml does not name it; write its table back"
        )),
        None => Birth::Agreed(consent),
    }
}

/// Returns a machine of this cluster that `cluster.toml` does not name. FMP does not ask it, and it may run a member of the earlier
/// etcd. The members of a new etcd would have the same ids as those of the earlier one.
pub(super) fn unnamed_machine<'a>(spec: &Spec, observed: &'a Observed) -> Option<&'a NodeName> {
    observed.machines.known()?.keys().find(|name| !spec.has_table(name.as_str()))
}

/// Decides whether `node` may start an empty etcd now.
///
/// The rule is that of `birth`, applied again just before the step. Since the plan was made, the other first members
/// may have started, and etcd may answer. `new` has the nodes whose machines are being created.
///
/// # Errors
/// Returns the condition that has to hold first.
pub fn permit_birth(
    spec: &Spec,
    observed: &Observed,
    node: &NodeName,
    new: &BTreeSet<&NodeName>,
) -> Result<(), String> {
    // An earlier attempt of the same step has created this data.
    if observed.host(node).is_some_and(|host| host.etcd_data) {
        return Ok(());
    }
    if let Fact::Known(etcd) = &observed.etcd {
        let member_of_node = spec.nodes.get(node).and_then(|main| etcd.members.get(&main.peer_url()));
        let is_awaited = member_of_node.is_some_and(|member| !member.started && !member.learner);
        return if is_awaited { Ok(()) } else { Err(format!("{node} joins the etcd that answers")) };
    }
    // A caller may have asked only the mains. The basis of the plan already covers the other nodes, so they count like
    // new ones.
    let unasked = spec.everyone().map(|(name, _)| name).filter(|name| !observed.hosts.contains_key(*name));
    match birth_with_new_machines(spec, observed, node, &unasked.chain(new.iter().copied()).collect()) {
        Birth::Free | Birth::Agreed(_) => Ok(()),
        Birth::Refused(until) => Err(until),
    }
}

/// The hosts that show that the cluster's etcd was alive, each with its sign.
pub(crate) fn signs<'a>(spec: &'a Spec, observed: &'a Observed) -> impl Iterator<Item = (&'a NodeName, Sign)> {
    nodes_that_may_show_signs(spec).filter_map(|(name, _)| Some((name, Sign::of(observed.host(name)?)?)))
}

/// The number of the cluster's etcd: the highest number that a host has noted, or 1.
pub(crate) fn number_of_etcd(observed: &Observed) -> u32 {
    let hosts = observed.hosts.values().filter_map(Fact::known);
    hosts.filter_map(Host::noted_etcd).max().unwrap_or(1)
}

/// The consent by which a person gives up the cluster's etcd. Returns `None` if no main reports the id of the cluster.
pub(crate) fn consent(spec: &Spec, observed: &Observed) -> Option<String> {
    etcd_name(spec, observed).map(Spec::word_that_loses)
}

/// Whether `cluster.toml` has a consent to give up the present etcd: `lose-etcd` or `lose-changes`.
pub(crate) fn is_end_agreed(spec: &Spec, observed: &Observed) -> bool {
    let ends = |name: &String| [Spec::word_that_loses(name), Spec::word_that_loses_changes(name)];
    etcd_name(spec, observed).is_some_and(|name| ends(&name).iter().any(|consent| spec.consents.contains(consent)))
}

/// The name of the cluster's etcd. Each etcd of a cluster has its own name, so that a consent to give it up works only once.
/// Returns `None` if no main reports the id of the cluster.
pub(super) fn etcd_name(spec: &Spec, observed: &Observed) -> Option<String> {
    /// This many characters of a cluster's id are enough to tell clusters apart.
    const LENGTH: usize = 12;
    let id = spec.mains().find_map(|(name, _)| observed.host(name)?.cluster_id.known())?;
    let id = id.get(..LENGTH).unwrap_or(id);
    Some(format!("{id}-{}", number_of_etcd(observed)))
}

/// The nodes whose hosts may show signs of an earlier etcd. Retired machines that were destroyed are left out.
fn nodes_that_may_show_signs(spec: &Spec) -> impl Iterator<Item = (&NodeName, &Node)> {
    spec.everyone().filter(|(name, _)| !(spec.retired.contains_key(*name) && spec.is_destroyed(name)))
}

/// Whether any main has etcd data, no matter which etcd wrote the data.
fn has_data(spec: &Spec, observed: &Observed) -> bool {
    spec.mains().any(|(name, _)| observed.host(name).is_some_and(|host| host.etcd_data))
}

/// The first work node that may show a sign but can't be seen, and why not.
fn first_unseen_work_node<'a>(
    spec: &'a Spec,
    observed: &'a Observed,
    new: &BTreeSet<&NodeName>,
) -> Option<(&'a NodeName, &'a str)> {
    let why = |name: &NodeName| match observed.hosts.get(name) {
        Some(Fact::Known(_) | Fact::Absent) => None,
        Some(Fact::Unknown(_)) if observed.is_off(name) => Some("it is switched off"),
        Some(Fact::Unknown(why)) => Some(why.as_str()),
        None => Some("it was not asked"),
    };
    let works = nodes_that_may_show_signs(spec).filter(|(name, node)| node.role == Role::Work && !new.contains(name));
    works.into_iter().find_map(|(name, _)| Some((name, why(name)?)))
}

fn with_data(why: &str, node: &NodeName) -> String {
    format!("etcd has a quorum: {why}, so {node} can only join; start the members that have data, or restore a backup")
}

fn refusal_without_data(spec: &Spec, name: &NodeName, sign: Sign, consent: Option<&str>) -> String {
    let directory = &spec.profile.settings.directories.etcd;
    let ways = [format!("bring back a main that has {directory}"), "restore a backup there".to_owned()];
    format!(
        "etcd has its data again: this cluster was alive ({name}: {sign}), and no main has that data any more; an empty etcd would \
         lose every object of the API: all workloads, Secrets and volume claims; {}",
        advice_with_consent(ways, consent)
    )
}

fn refusal_while_node_is_unseen(name: &NodeName, why: &str, consent: Option<&str>) -> String {
    let ways = [format!("bring {name} back"), "take its table out of cluster.toml until it answers".to_owned()];
    format!(
        "{name} says whether this cluster was alive: {why}; if it was, an empty etcd would lose every object of the API; {}",
        advice_with_consent(ways, consent)
    )
}

/// Lists what a person can do, with the consent last.
fn advice_with_consent([first, second]: [String; 2], consent: Option<&str>) -> String {
    match consent {
        Some(consent) => format!("{first}, {second}, or give those objects up with `consent = [\"{consent}\"]`"),
        None => format!("{first}, or {second}"),
    }
}

#[cfg(test)]
mod tests;
