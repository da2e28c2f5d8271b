//! Tests when etcd may continue with the data of one main, and which consents this needs.

use std::collections::BTreeSet;

use fmp_core::observed::{Fact, Machine};

use super::permit_continuation;
use crate::{
    Action, Plan, Standing,
    lint::lint,
    testing::{Lab, comes_after, ids, node, url, waits},
};

const CONSENT: &str = "lose-changes 0123456789ab-1";
const CONTINUE: &str = "main-1/etcd-member/continue";

/// A cluster whose etcd has no quorum. `mains` has a letter for each main: `x` has its data and runs etcd, `s` has its data and
/// stopped etcd, `u` runs etcd and was never ready, `w` lost its data, `n` is a new machine, `?` does not answer.
fn lab(mains: &str, consents: &[&str]) -> Lab {
    let mut lab = Lab::agreed(u8::try_from(mains.len()).unwrap(), 1, consents);
    lab.seen.etcd = Fact::Unknown("no leader".into());
    lab.seen.api = Fact::Unknown("no etcd".into());
    for (main, state) in (1..).zip(mains.chars()) {
        let name = format!("main-{main}");
        match state {
            'x' => lab.stop(&name, "etcd.service", "activating"),
            'u' => {
                lab.stop(&name, "etcd.service", "activating");
                lab.host(&name).etcd_born = false;
            }
            's' => lab.stop(&name, "etcd.service", "inactive"),
            'w' => lab.wipe(main),
            'n' => lab.clear(&name),
            '?' => lab.silence(&name),
            other => panic!("{other}"),
        }
    }
    lab
}

/// Whether the step on `main-1` may begin now.
fn permitted(lab: &Lab) -> Result<(), String> {
    permit_continuation(&lab.spec, &lab.seen, &node("main-1"), &BTreeSet::new())
}

fn continuations(plan: &Plan) -> Vec<&str> {
    plan.steps
        .iter()
        .filter(|step| matches!(step.action, Action::ContinueEtcd { .. }))
        .map(|step| step.id.as_str())
        .collect()
}

/// Checks that etcd does not continue with the data of one main, and that `what` waits with these words.
#[track_caller]
fn check_waits(lab: &Lab, what: &str, words: &[&str]) {
    let plan = lab.plan();
    assert_eq!(continuations(&plan), [""; 0]);
    let until = waits(&plan, what).unwrap_or_else(|| panic!("{:?}", plan.waiting));
    words.iter().for_each(|words| assert!(until.contains(words), "{words}: {until}"));
    assert!(permitted(lab).is_err());
}

#[track_caller]
fn check_continues(lab: &Lab, consents: &[&str]) -> Plan {
    let plan = lab.plan();
    assert_eq!(continuations(&plan), [CONTINUE], "{:?}", plan.waiting);
    assert_eq!(plan.consents.iter().map(String::as_str).collect::<Vec<_>>(), consents);
    assert_eq!(lint(&plan), []);
    assert_eq!(permitted(lab), Ok(()));
    plan
}

#[test]
fn etcd_goes_on_with_the_data_of_one_main_only_by_a_consent_that_names_it() {
    for mains in ["xww", "xnn", "xwn", "xnnnn"] {
        let until = [
            "only main-1 still has it",
            "never received",
            "restore a backup",
            "must stay off",
            "not members of etcd",
            CONSENT,
        ];
        check_waits(&lab(mains, &[]), "main-1/etcd-member", &until);
        for other in ["lose-changes 0123456789ab-2", "lose-etcd 0123456789ab-1"] {
            check_waits(&lab(mains, &[other]), "main-1/etcd-member", &[CONSENT]);
        }
        check_continues(&lab(mains, &[CONSENT]), &[CONSENT]);
    }
}

#[test]
fn etcd_keeps_its_members_while_it_may_get_its_quorum_back() {
    for mains in ["xxw", "xx?", "x??", "sww", "xxxnn"] {
        let lab = lab(mains, &[CONSENT]);
        assert_eq!(continuations(&lab.plan()), [""; 0], "{mains}");
        assert!(permitted(&lab).is_err(), "{mains}");
    }
}

/// The first installation reached a quorum without this member. The member's data is all that is left, and may be empty.
#[test]
fn etcd_goes_on_with_a_member_that_was_never_ready_if_a_host_shows_that_etcd_was_alive() {
    for mains in ["uww", "unw", "unn"] {
        check_waits(&lab(mains, &[]), "main-1/etcd-member", &["main-1 was never ready", "all objects", CONSENT]);
        check_continues(&lab(mains, &[CONSENT]), &[CONSENT]);
    }
    let mut installing = Lab::bare(3, 0);
    installing.host("main-1").etcd_data = true;
    assert!(permitted(&installing).is_err());
    assert_eq!(super::outlook(&installing.spec, &installing.seen), super::Outlook::Open);
}

/// A run that replaced the lost etcd by an empty one was killed after it had started the first member.
#[test]
fn an_empty_etcd_that_a_consent_has_allowed_gets_its_other_members() {
    let plan = lab("uww", &["lose-etcd 0123456789ab-1"]).plan();
    assert_eq!(continuations(&plan), [""; 0]);
    assert!(ids(&plan).contains(&"main-2/etcd-member/bootstrap"), "{:?}", ids(&plan));
}

#[test]
fn a_person_chooses_among_several_mains_with_data() {
    check_waits(&lab("xxwww", &[CONSENT]), "main-2/etcd-member", &["only main-1 and main-2", "highest revision"]);
}

/// A main that does not answer may have its data, and may come back. Two of them could form the old quorum.
#[test]
fn a_silent_main_counts_as_lost_only_if_its_machine_is_said_to_be_destroyed() {
    check_waits(
        &lab("x??", &[CONSENT]),
        "cluster/etcd",
        &["main-2, main-3", r#"consent = ["destroyed main-2", "destroyed main-3"]"#],
    );
    check_waits(&lab("x?www", &[CONSENT]), "main-1/etcd-member", &["main-2 says whether it has", "destroyed main-2"]);
    // A consent that was left in `cluster.toml` may be wrong by now.
    let left = lab("x??", &["destroyed main-2", "destroyed main-3"]);
    check_waits(&left, "main-1/etcd-member", &["cluster.toml says `destroyed main-2`, `destroyed main-3`", CONSENT]);
    let consents = ["destroyed main-2", "destroyed main-3", CONSENT];
    check_continues(&lab("x??", &consents), &consents);
    let mut retired = lab("xxx", &consents);
    for main in ["main-2", "main-3"] {
        retired.retire(main);
        retired.silence(main);
    }
    check_continues(&retired, &consents);
    check_continues(&lab("x?www", &[CONSENT, "destroyed main-2"]), &["destroyed main-2", CONSENT]);
}

/// FMP stops a silent member before it removes the member from etcd. If the run ends in between, the member still has its vote.
#[test]
fn a_stopped_member_of_a_leaving_main_can_bring_the_quorum_back() {
    let mut lab = lab("xws", &[CONSENT]);
    lab.unit("main-3", "etcd.service").enabled = "disabled".into();
    lab.retire("main-3");
    let plan = lab.plan();
    assert_eq!(continuations(&plan), [""; 0]);
    assert!(ids(&plan).contains(&"main-3/retire/vote"), "{:?}", ids(&plan));
    assert!(permitted(&lab).is_err());
    lab.host("main-3").ledger.retain(|key, _| !key.starts_with("certificate"));
    assert_eq!(continuations(&lab.plan()), [CONTINUE], "it has left etcd");
}

#[test]
fn a_machine_without_a_table_may_have_the_data_of_a_member() {
    let mut lab = lab("xww", &[CONSENT]);
    lab.seen.machines = Fact::Known([(node("main-9"), Machine { running: true, kind: None })].into());
    check_waits(&lab, "main-1/etcd-member", &["main-9 says whether it has etcd's data", "write its table back"]);
}

#[test]
fn the_new_etcd_gets_its_own_name_before_another_main_joins() {
    let plan = check_continues(&lab("xww", &[CONSENT]), &[CONSENT]);
    for name in ["main-1", "main-2", "main-3", "work-1"] {
        assert!(comes_after(&plan, &format!("{name}/etcd-note"), CONTINUE), "{name}");
    }
    assert!(!ids(&plan).contains(&"main-1/unit/etcd.service"), "the step of the member starts it");
    // The run was interrupted before the hosts recorded the new etcd.
    let mut lab = Lab::agreed(3, 1, &[CONSENT]);
    lab.wipe(2);
    lab.wipe(3);
    [2, 3].iter().for_each(|main| _ = lab.etcd().remove(&url(*main)));
    let plan = lab.plan();
    assert_eq!(lint(&plan), []);
    assert!(comes_after(&plan, "main-2/etcd-member/add", "work-1/etcd-note"), "{:?}", ids(&plan));
    assert_ne!(plan.standing(), Standing::InSync);
}

#[test]
fn a_machine_that_is_being_created_has_no_data() {
    let lab = lab("xw?", &[CONSENT]);
    assert!(permitted(&lab).is_err());
    let new = node("main-3");
    assert_eq!(permit_continuation(&lab.spec, &lab.seen, &node("main-1"), &[&new].into()), Ok(()));
}

/// The answer to an earlier attempt of the step was lost.
#[test]
fn the_step_may_be_repeated_after_it_took_effect() {
    let mut lab = Lab::settled(3, 0);
    assert!(permitted(&lab).is_err());
    [2, 3].iter().for_each(|main| _ = lab.etcd().remove(&url(*main)));
    assert_eq!(permitted(&lab), Ok(()));
}
