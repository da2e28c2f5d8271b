//! Decides what a step may take away from the running cluster, judged by an observation.
//!
//! The planner asks this module for each disruptive step, and the executor asks again just before the step. Unknown
//! never counts as safe. The module knows nothing of hosts: for steps that already run, the caller passes the
//! capabilities that they disrupt.

// This lint forbids `_` arms for enums. So a new action, fact or kind of resource does not compile until this module
// says what it may take away.
#![cfg_attr(not(test), warn(clippy::wildcard_enum_match_arm))]

mod authorities;
mod birth;
mod disk;
mod drains;
mod etcd_release;
mod foreign;
mod keys;
mod lasting;
mod machines;
mod nodes;
mod quorum;
mod settings;
mod skew;
mod survivor;
mod unmanaged;
mod verdict;

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    observed::{Fact, Host, Observed, UnitSeen},
    paths::key,
    resource::Capability,
    spec::Spec,
};

pub(crate) use authorities::{key_of as key_of_authority, silent_host};
pub(crate) use birth::{Birth, birth, is_end_agreed, number_of_etcd, signs as signs_of_life};
pub use birth::{Sign, permit_birth};
pub use disk::Refused as DiskRefused;
pub(crate) use disk::disk_refused;
pub use drains::permit_drain;
pub(crate) use drains::{destinations, permit_last_drain};
pub(crate) use etcd_release::{EtcdObstacle, EtcdReleases};
pub(crate) use foreign::foreign;
pub(crate) use keys::{KeyObstacle, KeyVerdict, facts_about_keys, judge_keys, needed_by_secrets, running_keys};
pub(crate) use lasting::judge as judge_settings;
pub(crate) use machines::{has_left, hypervisor_with_quorum};
pub use machines::{permit_deletion, permit_switch_off, permit_switch_on};
pub use nodes::evictable;
pub(crate) use nodes::{Nodes, eviction_agreed, fails_unnoticed, has_not_started, max_unavailable};
pub(crate) use quorum::owner;
pub(crate) use skew::{Versions, kubelet_version, versions_used};
pub use skew::{begins_minor_upgrade, broken_skew};
pub use survivor::permit_continuation;
pub(crate) use survivor::{Outlook, mains_to_bring_back, outlook};
pub(crate) use unmanaged::unmanaged_machine;
pub use verdict::{Ground, Health, Refusal, Unseen, Verdict};

use crate::action::{Action, Disrupts};

use fmp_core::role::paths::unit::BACKUP_TIMER;
/// The unit that runs etcd.
pub(crate) use fmp_core::role::paths::unit::ETCD;

/// Returns the capabilities that `action` takes away on `node` while the action runs, provided that they work before.
///
/// Capabilities depend on each other: a stop of etcd also stops the apiserver of the same main. The controllers of that
/// main then stop working too, since they talk only to their own apiserver. A change of etcd's members takes away the
/// voter itself, so other steps that need the voters wait.
pub(crate) fn disrupted(node: &NodeName, action: &Action) -> BTreeSet<Capability> {
    match action.describe().disrupts {
        Disrupts::Nothing => BTreeSet::new(),
        Disrupts::Units(units) => units.iter().flat_map(|unit| capabilities_of_unit(node, unit)).collect(),
        Disrupts::Membership => BTreeSet::from([Capability::Voter(node.clone()), Capability::Membership(node.clone())]),
        Disrupts::Pods(node) => BTreeSet::from([Capability::Pods(node.clone())]),
        Disrupts::System => BTreeSet::from([Capability::Pods(node.clone())]),
    }
}

/// Whether `unit` belongs to the node itself, and not to the control plane or etcd.
pub(crate) fn is_of_node(unit: &str) -> bool {
    let of_cluster = [ETCD, "kube-apiserver.service", "kube-controller-manager.service", "kube-scheduler.service"];
    !of_cluster.contains(&unit)
}

/// Whether FMP has set up `unit` on `host`, and the unit is or may be in a state that `is` accepts.
fn may_have_unit(host: &Host, unit: &str, is: impl Fn(&UnitSeen) -> bool) -> bool {
    host.ledger.contains_key(&key::unit(unit))
        && match host.units.get(unit) {
            Some(Fact::Known(seen)) => is(seen),
            Some(Fact::Absent) => false,
            Some(Fact::Unknown(_)) | None => true,
        }
}

fn capabilities_of_unit(node: &NodeName, unit: &str) -> BTreeSet<Capability> {
    let controllers = [Capability::ControllerManager(node.clone()), Capability::Scheduler(node.clone())];
    let apiserver = std::iter::once(Capability::Apiserver(node.clone())).chain(controllers);
    match unit {
        ETCD => std::iter::once(Capability::Voter(node.clone())).chain(apiserver).collect(),
        "kube-apiserver.service" => apiserver.collect(),
        "kube-controller-manager.service" => BTreeSet::from([Capability::ControllerManager(node.clone())]),
        "kube-scheduler.service" => BTreeSet::from([Capability::Scheduler(node.clone())]),
        BACKUP_TIMER => BTreeSet::new(),
        // Pods continue to run while any other unit of FMP restarts. But with a bad configuration, a load balancer or kubelet
        // does not come back, and its node is lost. So these units restart node by node.
        _ => BTreeSet::from([Capability::Pods(node.clone())]),
    }
}

/// Decides whether all of `disrupts` may be taken away at the same time: the disruptions of one step and of all steps
/// that already run.
pub fn permit(spec: &Spec, observed: &Observed, disrupts: &BTreeSet<Capability>) -> Verdict {
    permit_among(spec, observed, &Nodes::new(spec, observed), disrupts)
}

/// Decides like [`permit`], with `nodes` counted beforehand: a caller that judges many steps counts the nodes only
/// once.
pub(crate) fn permit_among(
    spec: &Spec,
    observed: &Observed,
    nodes: &Nodes<'_>,
    disrupts: &BTreeSet<Capability>,
) -> Verdict {
    let mut grounds = Vec::new();
    let mut consents = BTreeSet::new();
    for capability in disrupts {
        let (node, ground) = match capability {
            Capability::Voter(node) => (node, quorum::quorum_ground(spec, &observed.etcd, disrupts)),
            Capability::Membership(node) => (node, quorum::membership_ground(spec, &observed.etcd, disrupts)),
            Capability::Apiserver(node) => (node, apiserver_ground(spec, observed, disrupts)),
            Capability::Pods(node) => (node, nodes.ground(disrupts)),
            // Another main's controller manager or scheduler becomes the leader. With a single main, the apiserver and the pods
            // work without controllers for a while.
            Capability::ControllerManager(_) | Capability::Scheduler(_) => continue,
        };
        let Some(ground) = ground else { continue };
        if !ground.holds() {
            match consent(capability, node) {
                Some(consent) if spec.consents.contains(&consent) => _ = consents.insert(consent),
                consent => return Verdict::Unsafe(Refusal { ground, consent }),
            }
        }
        if !grounds.contains(&ground) {
            grounds.push(ground);
        }
    }
    if consents.is_empty() { Verdict::Safe(grounds) } else { Verdict::Consented { consents, grounds } }
}

/// The consent by which a person accepts the loss of `capability` on `node`. No consent allows a change of members that
/// etcd would not survive, or that can't be judged.
fn consent(capability: &Capability, node: &NodeName) -> Option<String> {
    match capability {
        Capability::Membership(_) => None,
        Capability::Voter(_)
        | Capability::Apiserver(_)
        | Capability::ControllerManager(_)
        | Capability::Scheduler(_)
        | Capability::Pods(_) => Some(format!("outage {node}")),
    }
}

/// Returns the consent to an outage of `node`, or what to wait for without it.
pub(crate) fn outage(spec: &Spec, node: &NodeName, until: &str) -> Result<String, String> {
    let consent = format!("outage {node}");
    if spec.consents.contains(&consent) {
        Ok(consent)
    } else {
        Err(format!("{until}, or cluster.toml says `consent = [\"{consent}\"]`"))
    }
}

/// Counts the apiservers for a step that takes some of them away. Another apiserver must answer meanwhile, but an
/// apiserver that is known not to answer may always be started again. Returns `None` if the cluster has no API yet.
fn apiserver_ground(spec: &Spec, observed: &Observed, disrupts: &BTreeSet<Capability>) -> Option<Ground> {
    let api = match &observed.api {
        Fact::Known(api) => api,
        Fact::Absent => return None,
        Fact::Unknown(why) => return Some(Ground::Unseen { what: Unseen::Apiservers, why: why.clone() }),
    };
    let mains = || spec.mains().map(|(node, _)| node);
    let is_taken = |node: &&NodeName| disrupts.contains(&Capability::Apiserver((*node).clone()));
    let health = |node: &NodeName| api.ready.get(node).map_or(Health::Unknown, Health::of);
    Some(Ground::Apiservers {
        apiservers: mains().map(|node| (node.to_string(), health(node))).collect(),
        taken: mains().filter(is_taken).map(ToString::to_string).collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        action::UnitBefore,
        testing::{Lab, node},
    };

    fn restart(main: &str, unit: &str) -> BTreeSet<Capability> {
        disrupted(&node(main), &Action::RestartUnit { unit: unit.into(), before: UnitBefore::Active })
    }

    fn verdict(lab: &Lab, disrupts: &BTreeSet<Capability>) -> Verdict {
        permit(&lab.spec, &lab.seen, disrupts)
    }

    #[track_caller]
    fn check_unsafe(lab: &Lab, disrupts: &BTreeSet<Capability>, until: &str) {
        match verdict(lab, disrupts) {
            Verdict::Unsafe(found) => assert!(found.to_string().starts_with(until), "{found}"),
            other => panic!("{other:?}"),
        }
    }

    #[track_caller]
    fn check_safe(lab: &Lab, disrupts: &BTreeSet<Capability>) {
        assert!(matches!(verdict(lab, disrupts), Verdict::Safe(_)), "{:?}", verdict(lab, disrupts));
    }

    #[test]
    fn one_main_at_a_time_may_restart_anything() {
        let lab = Lab::settled(3, 0);
        for unit in [ETCD, "kube-apiserver.service", "kube-scheduler.service", "kubelet.service"] {
            check_safe(&lab, &restart("main-2", unit));
        }
    }

    #[test]
    fn steps_that_run_at_the_same_time_are_counted_together() {
        let lab = Lab::settled(3, 0);
        let both: BTreeSet<_> = restart("main-1", ETCD).into_iter().chain(restart("main-2", ETCD)).collect();
        check_unsafe(&lab, &both, "2 of etcd's 3 voters stay healthy meanwhile, now 1 would");
    }

    #[test]
    fn an_apiserver_waits_for_another_one_to_answer() {
        let mut lab = Lab::settled(3, 0);
        lab.api().ready.insert(node("main-2"), Fact::Unknown("no answer".into()));
        lab.api().ready.remove(&node("main-3"));
        check_unsafe(&lab, &restart("main-1", "kube-apiserver.service"), "another apiserver answers meanwhile");
        check_safe(&lab, &restart("main-2", "kube-apiserver.service"));
    }

    #[test]
    fn an_apiserver_that_cannot_be_seen_may_be_the_one_that_answers() {
        let mut lab = Lab::settled(3, 0);
        lab.api().ready =
            [(node("main-1"), Fact::Unknown("no answer".into())), (node("main-2"), Fact::Known(false))].into();
        assert_eq!(lab.api().ready.get(&node("main-3")), None);
        check_unsafe(&lab, &restart("main-1", "kube-apiserver.service"), "another apiserver answers meanwhile");
        check_safe(&lab, &restart("main-2", "kube-apiserver.service"));
    }

    #[test]
    fn an_alarm_is_no_reason_to_keep_a_member_from_restarting() {
        let mut lab = Lab::settled(3, 0);
        (1..=3).for_each(|main| _ = lab.member(main).alarms.insert("NOSPACE".into()));
        check_safe(&lab, &restart("main-1", ETCD));
        lab.member(2).healthy = Fact::Known(false);
        check_unsafe(&lab, &restart("main-1", ETCD), "2 of etcd's 3 voters stay healthy meanwhile, now 1 would");
        check_safe(&lab, &restart("main-2", ETCD));
    }

    #[test]
    fn an_api_or_etcd_that_does_not_exist_yet_can_not_be_lost() {
        let mut lab = Lab::settled(3, 0);
        lab.seen.api = Fact::Absent;
        check_safe(&lab, &restart("main-1", ETCD));
        lab.seen.etcd = Fact::Absent;
        check_safe(&lab, &restart("main-1", ETCD));
    }

    #[test]
    fn a_restart_is_not_safe_while_the_api_or_etcd_is_unknown() {
        let mut lab = Lab::settled(3, 0);
        lab.seen.api = Fact::Unknown("timeout".into());
        check_unsafe(&lab, &restart("main-1", "kube-apiserver.service"), "an apiserver answers: timeout, or");
        lab.seen.etcd = Fact::Unknown("timeout".into());
        check_unsafe(&lab, &restart("main-1", ETCD), "etcd's members are seen: timeout, or");
    }

    #[test]
    fn a_single_main_needs_only_the_consent_to_its_outage() {
        let lab = Lab::settled(1, 0);
        check_unsafe(&lab, &restart("main-1", ETCD), "1 of etcd's 1 voters stay healthy meanwhile, now 0 would, or");
        let lab = Lab::agreed(1, 0, &["outage main-1"]);
        match verdict(&lab, &restart("main-1", ETCD)) {
            Verdict::Consented { consents, grounds } => {
                assert_eq!(consents, BTreeSet::from(["outage main-1".to_owned()]));
                assert!(grounds.iter().any(|ground| !ground.holds()));
            }
            other => panic!("{other:?}"),
        }
        let lab = Lab::agreed(1, 1, &["outage work-1"]);
        check_unsafe(&lab, &restart("main-1", ETCD), "1 of etcd's 1 voters");
    }

    #[test]
    fn a_membership_change_and_a_restart_elsewhere_are_not_safe_together() {
        let mut lab = Lab::settled(3, 0);
        lab.wipe(1);
        let learner = Action::AddEtcdLearner { peer_url: crate::testing::url(1) };
        let change = disrupted(&node("main-1"), &learner);
        check_safe(&lab, &change);
        let both: BTreeSet<_> = change.into_iter().chain(restart("main-2", ETCD)).collect();
        check_unsafe(&lab, &both, "2 of etcd's 3 voters stay healthy meanwhile");
    }

    fn addition_of_learner(main: u8) -> BTreeSet<Capability> {
        let peer_url = crate::testing::url(main);
        disrupted(&node(&format!("main-{main}")), &Action::AddEtcdLearner { peer_url })
    }

    #[test]
    fn two_membership_changes_are_not_safe_together_even_with_consents() {
        let mut lab = Lab::agreed(5, 0, &["outage main-1", "outage main-2"]);
        lab.wipe(1);
        lab.wipe(2);
        check_safe(&lab, &addition_of_learner(1));
        let both: BTreeSet<_> = addition_of_learner(1).into_iter().chain(addition_of_learner(2)).collect();
        check_unsafe(&lab, &both, "one change of etcd's members is over before the next one begins");
    }

    #[test]
    fn a_membership_change_waits_for_other_learners_and_for_a_quorum_of_other_voters() {
        let mut lab = Lab::agreed(3, 0, &["outage main-1"]);
        lab.wipe(1);
        check_safe(&lab, &addition_of_learner(1));
        lab.take_in(9);
        lab.member(9).learner = true;
        check_unsafe(
            &lab,
            &addition_of_learner(1),
            "etcd's learner https://198.18.0.19:2380 has its vote or is removed",
        );
        lab.etcd().remove(&crate::testing::url(9));
        lab.member(2).healthy = Fact::Unknown("no answer".into());
        check_unsafe(&lab, &addition_of_learner(1), "2 of etcd's 3 voters are healthy without main-1; now 1");
        lab.seen.etcd = Fact::Unknown("timeout".into());
        let verdict = verdict(&lab, &BTreeSet::from([Capability::Membership(node("main-1"))]));
        assert!(matches!(verdict, Verdict::Unsafe(Refusal { ground: Ground::Unseen { .. }, .. })), "{verdict:?}");
    }

    /// For each capability that has a rule: if the observation lacks what the rule counts, the verdict is unsafe.
    #[test]
    fn unknown_is_never_safe() {
        let all = |node: &NodeName| {
            let node = || node.clone();
            [
                Capability::Voter(node()),
                Capability::Membership(node()),
                Capability::Apiserver(node()),
                Capability::Pods(node()),
            ]
        };
        let mut lab = Lab::settled(3, 1);
        lab.seen.etcd = Fact::Unknown("timeout".into());
        lab.seen.api = Fact::Unknown("timeout".into());
        for capability in all(&node("main-1")) {
            let found = verdict(&lab, &BTreeSet::from([capability.clone()]));
            match &found {
                Verdict::Unsafe(Refusal { ground: Ground::Unseen { why, .. }, .. }) => assert_eq!(why, "timeout"),
                other => panic!("{capability:?}: {other:?}"),
            }
            assert!(!found.permits());
        }
    }

    #[test]
    fn a_verdict_tells_the_facts_that_it_used() {
        let mut lab = Lab::settled(3, 1);
        lab.member(3).healthy = Fact::Unknown("no answer".into());
        let Verdict::Unsafe(refusal) = verdict(&lab, &restart("main-1", ETCD)) else { panic!("it is safe") };
        let health = [("main-1", Health::Healthy), ("main-2", Health::Healthy), ("main-3", Health::Unknown)];
        let voters = health.into_iter().map(|(name, health)| (name.to_owned(), health)).collect();
        assert_eq!(refusal.ground, Ground::Quorum { voters, taken: BTreeSet::from(["main-1".to_owned()]) });
        assert_eq!(refusal.consent.as_deref(), Some("outage main-1"));
        let written = serde_json::to_string(&Verdict::Unsafe(refusal.clone())).unwrap();
        assert_eq!(serde_json::from_str::<Verdict>(&written).unwrap(), Verdict::Unsafe(refusal));
    }

    #[test]
    fn a_safe_verdict_has_grounds_that_all_hold() {
        let lab = Lab::settled(3, 1);
        for disrupts in [restart("main-1", ETCD), restart("work-1", "kubelet.service")] {
            let Verdict::Safe(grounds) = verdict(&lab, &disrupts) else { panic!("{disrupts:?} is not safe") };
            assert!(!grounds.is_empty() && grounds.iter().all(Ground::holds), "{grounds:?}");
        }
    }
}
