//! Decides whether etcd may continue with the data of one main, after a quorum of its members permanently lost their data.
//!
//! The lost members may have acknowledged changes that the remaining main never received. So a person has to agree, by a
//! consent that names the etcd that ends. And no lost member may come back with its data: together they could form the old
//! quorum beside the new etcd. The planner and the check just before the step share one rule.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    observed::{Fact, Host, Observed},
    spec::{Role, Spec},
};

use super::{
    ETCD,
    birth::{etcd_name, signs, unnamed_machine},
};

/// The ways in which an etcd that does not answer can recover.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Outlook<'a> {
    /// etcd may get its quorum back by itself, or there is no data with which it could continue.
    Open,
    /// The quorum is permanently lost. Nothing can be done before this condition holds.
    Lost(String),
    /// etcd may continue with the data of this main, because of these consents.
    Agreed {
        /// The main that still has its data.
        survivor: &'a NodeName,
        /// The consent to lose changes.
        consent: String,
        /// The consents that say which machines are gone for good.
        destroyed: BTreeSet<String>,
    },
}

/// The mains of a cluster, by what is known of etcd's data there.
#[derive(Debug, Default)]
struct Mains<'a> {
    with_data: Vec<&'a NodeName>,
    without_data: usize,
    /// Mains that may have data, each with the reason why this is unknown.
    unseen: Vec<(&'a NodeName, &'a str)>,
    /// The consents that declare a machine destroyed, for mains that do not answer.
    destroyed: BTreeSet<String>,
    /// Whether all members with data run now, and belong to an etcd that was alive. A member that does not run may only have to be
    /// started.
    is_running: bool,
}

impl<'a> Mains<'a> {
    /// `new` has the nodes whose machines are being created. These machines can't have data.
    fn new(spec: &'a Spec, observed: &'a Observed, new: &BTreeSet<&NodeName>) -> Self {
        let mut mains = Self { is_running: true, ..Self::default() };
        let was_alive = was_alive(spec, observed);
        for (name, _) in spec.everyone().filter(|(_, node)| node.role == Role::Main) {
            let leaves = spec.retired.contains_key(name);
            match observed.hosts.get(name) {
                Some(Fact::Known(host)) if host.etcd_data && !(leaves && has_left(host)) => {
                    mains.with_data.push(name);
                    mains.is_running &= (host.etcd_born || was_alive) && has_tried_to_run(host);
                }
                // A retired main that has left etcd is not counted, unless a consent declares it destroyed.
                Some(Fact::Known(_) | Fact::Absent) if leaves && !spec.is_destroyed(name) => {}
                Some(Fact::Known(_) | Fact::Absent) => mains.without_data += 1,
                Some(Fact::Unknown(_)) | None if new.contains(name) => mains.without_data += 1,
                _ if spec.is_destroyed(name) => {
                    mains.without_data += 1;
                    mains.destroyed.insert(Spec::word_that_destroyed(name));
                }
                Some(Fact::Unknown(_)) if observed.is_off(name) => mains.unseen.push((name, "it is switched off")),
                Some(Fact::Unknown(why)) => mains.unseen.push((name, why.as_str())),
                None => mains.unseen.push((name, "it was not asked")),
            }
        }
        mains
    }

    const fn quorum(&self) -> usize {
        (self.with_data.len() + self.without_data + self.unseen.len()) / 2 + 1
    }
}

/// Whether the cluster's etcd was alive, even if the remaining members were never ready. The answer is no during an installation:
/// then no host shows an earlier quorum, or a consent has given up the previous etcd.
fn was_alive(spec: &Spec, observed: &Observed) -> bool {
    let is_given_up = |name| spec.consents.contains(&Spec::word_that_loses(name));
    signs(spec, observed).next().is_some() && !etcd_name(spec, observed).is_some_and(is_given_up)
}

/// Whether the member of a leaving main has left etcd. FMP deletes the certificates of such a main only afterwards. Until then a plan
/// starts its member again if etcd has no quorum.
fn has_left(host: &Host) -> bool {
    match host.units.get(ETCD) {
        Some(Fact::Known(unit)) => unit.is_down() && !host.ledger.keys().any(|key| key.starts_with("certificate")),
        Some(Fact::Absent) => true,
        Some(Fact::Unknown(_)) | None => false,
    }
}

/// Whether etcd runs or is starting on the host, or can't start there because its data is incomplete.
fn has_tried_to_run(host: &Host) -> bool {
    host.units.get(ETCD).and_then(Fact::known).is_some_and(|unit| !unit.is_down() || !unit.condition)
}

/// Decides whether and how the cluster's etcd can recover.
pub(crate) fn outlook<'a>(spec: &'a Spec, observed: &'a Observed) -> Outlook<'a> {
    outlook_with_new_machines(spec, observed, &BTreeSet::new())
}

fn outlook_with_new_machines<'a>(spec: &'a Spec, observed: &'a Observed, new: &BTreeSet<&NodeName>) -> Outlook<'a> {
    let mains = Mains::new(spec, observed, new);
    let is_silent = matches!(observed.etcd, Fact::Unknown(_));
    if !is_silent || !mains.is_running || mains.with_data.len() + mains.unseen.len() >= mains.quorum() {
        return Outlook::Open;
    }
    let (Some(survivor), Some(etcd)) = (mains.with_data.first().copied(), etcd_name(spec, observed)) else {
        return Outlook::Open;
    };
    if let Some((name, why)) = mains.unseen.first() {
        return Outlook::Lost(format!(
            "{name} says whether it has etcd's data: {why}; if its machine is gone for good, write `consent = [\"{}\"]`",
            Spec::word_that_destroyed(name)
        ));
    }
    if let Some(name) = unnamed_machine(spec, observed) {
        return Outlook::Lost(format!(
            "{name} says whether it has etcd's data: its machine exists, and cluster.toml does not name it; write its table back"
        ));
    }
    let directory = &spec.profile.settings.directories.etcd;
    if mains.with_data.len() > 1 {
        let names: Vec<&str> = mains.with_data.iter().map(|name| name.as_str()).collect();
        return Outlook::Lost(format!(
            "etcd has a quorum: only {} still have its data; bring back another main, restore a backup, or keep only the newest data: stop \
             etcd and move {directory}/member away on all of them but the one with the highest revision in etcd's metrics",
            names.join(" and ")
        ));
    }
    let consent = Spec::word_that_loses_changes(etcd);
    if !spec.consents.contains(&consent) {
        let was_ready = observed.host(survivor).is_some_and(|host| host.etcd_born);
        let lost = if was_ready {
            format!("changes that etcd had confirmed, and that {survivor} never received, are then lost")
        } else {
            format!(
                "{survivor} was never ready, so it may have received nothing, and all objects of the API are then lost"
            )
        };
        return Outlook::Lost(advice_with_consent(&mains, survivor, directory, (&consent, &lost)));
    }
    Outlook::Agreed { survivor, consent, destroyed: mains.destroyed }
}

/// Says what a person can do if only `survivor` has data, and what the consent loses. FMP can't see whether a main without data was a
/// member of etcd, nor whether its earlier machine still exists.
fn advice_with_consent(
    mains: &Mains<'_>,
    survivor: &NodeName,
    directory: &str,
    (consent, lost): (&str, &str),
) -> String {
    let said: Vec<String> = mains.destroyed.iter().map(|destroyed| format!("`{destroyed}`")).collect();
    let source = if said.is_empty() { String::new() } else { format!(" (cluster.toml says {})", said.join(", ")) };
    format!(
        "etcd has a quorum: {} of its {} mains have lost its data{source}, and only {survivor} still has it; bring back a main that has \
         {directory}, restore a backup, or go on with the data of {survivor} by `consent = [\"{consent}\"]`: {lost}, \
         and the earlier machines of the other mains must stay off; if those mains were not members of etcd, nothing is lost: take \
         their tables out of cluster.toml until etcd answers",
        mains.without_data,
        mains.without_data + 1
    )
}

/// Returns what to wait for if etcd has no quorum because mains do not answer. Only the user can know whether their machines are
/// gone.
pub(crate) fn mains_to_bring_back(spec: &Spec, observed: &Observed) -> Option<String> {
    let mains = Mains::new(spec, observed, &BTreeSet::new());
    let lacks_quorum = matches!(observed.etcd, Fact::Unknown(_)) && mains.with_data.len() < mains.quorum();
    // FMP may be able to start a machine that is off.
    let is_off = mains.unseen.iter().any(|(name, _)| observed.is_off(name));
    if !lacks_quorum || is_off || !mains.is_running || mains.with_data.is_empty() || mains.unseen.is_empty() {
        return None;
    }
    let names: Vec<&str> = mains.unseen.iter().map(|(name, _)| name.as_str()).collect();
    let consents: Vec<String> = names.iter().map(|name| format!("\"{}\"", Spec::word_that_destroyed(name))).collect();
    Some(format!(
        "it has a quorum: enough of {} answer; if their machines are gone for good, give them new ones, or write their tables under \
         [retired] with `consent = [{}]`; the plan then says how etcd can go on",
        names.join(", "),
        consents.join(", ")
    ))
}

/// Decides whether etcd may continue with the data of `node` now, just before the step that does this. `new` has the nodes whose
/// machines are being created.
///
/// # Errors
/// Returns the condition that has to hold first.
pub fn permit_continuation(
    spec: &Spec,
    observed: &Observed,
    node: &NodeName,
    new: &BTreeSet<&NodeName>,
) -> Result<(), String> {
    if let Fact::Known(etcd) = &observed.etcd {
        // An earlier attempt of the same step has started this etcd.
        let is_only_member = spec.nodes.get(node).is_some_and(|main| etcd.members.keys().eq([&main.peer_url()]));
        return if is_only_member { Ok(()) } else { Err(format!("{node} belongs to the etcd that answers")) };
    }
    match outlook_with_new_machines(spec, observed, new) {
        Outlook::Agreed { survivor, .. } if survivor == node => Ok(()),
        Outlook::Agreed { survivor, .. } => Err(format!("etcd goes on with the data of {survivor}")),
        Outlook::Lost(until) => Err(until),
        Outlook::Open => Err("etcd gets its quorum back by itself, or is seen to have lost it for good".to_owned()),
    }
}

#[cfg(test)]
mod tests;
