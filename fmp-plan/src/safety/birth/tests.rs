//! Tests every sign that a cluster was alive, and what a consent allows.

use std::collections::BTreeSet;

use fmp_core::{
    observed::{Fact, LedgerEntry, Machine},
    role::paths::{etcd_note, key},
};

use super::permit_birth;
use crate::{
    Action, Plan, Standing,
    lint::lint,
    testing::{CLUSTER, Lab, comes_after, ids, node, step, waits},
};

const CONSENT: &str = "lose-etcd 0123456789ab-1";

/// All mains were replaced one after the other. The new mains have the cluster's id and its keys, but never had etcd
/// data or a kubelet.
fn lab_with_replaced_mains(mains: u8, works: u16, consents: &[&str]) -> Lab {
    let mut lab = Lab::agreed(mains, works, consents);
    lab.seen.etcd = Fact::Absent;
    lab.seen.api = Fact::Unknown("no etcd".into());
    for main in 1..=mains {
        let name = format!("main-{main}");
        let host = lab.host(&name);
        (host.etcd_data, host.etcd_born) = (false, false);
        host.ledger.remove(key::ETCD_MEMBER);
        ["etcd.service", "kube-apiserver.service", "kubelet.service"]
            .iter()
            .for_each(|unit| lab.unstarted(&name, unit));
    }
    lab
}

/// An installation was interrupted: the hosts have the cluster's id, but no etcd or kubelet was ever alive.
fn lab_with_interrupted_installation(mains: u8, works: u16, consents: &[&str]) -> Lab {
    let mut lab = lab_with_replaced_mains(mains, works, consents);
    (1..=works).for_each(|work| lab.unstarted(&format!("work-{work}"), "kubelet.service"));
    lab
}

fn note_etcd_number(lab: &mut Lab, name: &str, number: u32) {
    let entry = LedgerEntry { kind: "file".into(), cluster_id: CLUSTER.into(), previous: "absent".into() };
    lab.host(name).ledger.insert(key::file(&etcd_note(number)), entry);
}

fn number_of_births(plan: &Plan) -> usize {
    plan.steps.iter().filter(|step| matches!(step.action, Action::BootstrapEtcd { .. })).count()
}

/// Checks that the plan starts no empty etcd, and that the member of main-1 waits with these words.
#[track_caller]
fn check_refused(lab: &Lab, words: &[&str]) {
    let plan = lab.plan();
    let until = waits(&plan, "main-1/etcd-member").unwrap_or_else(|| panic!("{:?}", plan.waiting));
    words.iter().for_each(|words| assert!(until.contains(words), "{words}: {until}"));
    assert_eq!((number_of_births(&plan), plan.consents.len()), (0, 0));
    assert!(permit_birth(&lab.spec, &lab.seen, &node("main-1"), &BTreeSet::new()).is_err());
}

#[track_caller]
fn check_etcd_is_born(lab: &Lab, consents: &[&str]) -> Plan {
    let plan = lab.plan();
    assert_eq!(number_of_births(&plan), lab.spec.mains().count(), "{:?}", plan.waiting);
    assert_eq!(plan.consents.iter().map(String::as_str).collect::<Vec<_>>(), consents);
    assert_eq!(lint(&plan), []);
    assert_eq!(permit_birth(&lab.spec, &lab.seen, &node("main-1"), &BTreeSet::new()), Ok(()));
    plan
}

#[test]
fn an_interrupted_first_installation_continues() {
    for (mains, works) in [(1, 0), (3, 0), (3, 2), (5, 1)] {
        check_etcd_is_born(&lab_with_interrupted_installation(mains, works, &[]), &[]);
    }
}

#[test]
fn every_sign_that_a_cluster_was_alive_forbids_an_empty_etcd() {
    let lost = "lose every object of the API";
    for mains in [1, 3, 5] {
        check_refused(&lab_with_replaced_mains(mains, 2, &[]), &["(work-1: its kubelet is enabled)", lost, CONSENT]);
    }
    let mut voter = lab_with_interrupted_installation(3, 1, &[]);
    voter.host("main-2").etcd_born = true;
    check_refused(&voter, &["(main-2: its member of etcd was ready)", lost, CONSENT]);
    let mut noted = lab_with_interrupted_installation(3, 0, &[]);
    note_etcd_number(&mut noted, "main-3", 1);
    check_refused(&noted, &["(main-3: it has a note of its etcd)", lost, CONSENT]);
    let mut retired = lab_with_replaced_mains(3, 1, &[]);
    retired.retire("work-1");
    check_refused(&retired, &["(work-1: its kubelet is enabled)", lost]);
}

/// A person restored a backup on one main. The two mains without data must not outvote that main with empty members.
#[test]
fn mains_without_data_start_no_empty_etcd_beside_restored_data() {
    let mut lab = lab_with_replaced_mains(3, 1, &[]);
    lab.host("main-1").etcd_data = true;
    lab.host("main-1").ledger.insert(
        key::ETCD_MEMBER.into(),
        LedgerEntry { kind: "etcd-member".into(), cluster_id: CLUSTER.into(), previous: "absent".into() },
    );
    let plan = lab.plan();
    assert_eq!(number_of_births(&plan), 0);
    let until = waits(&plan, "main-2/etcd-member").unwrap();
    assert!(until.contains("main-2 can only join; start the members that have data, or restore a backup"), "{until}");
    assert!(!until.contains("consent"), "{until}");
}

#[test]
fn a_kubelet_of_another_program_is_no_sign_of_an_earlier_etcd() {
    let mut lab = lab_with_replaced_mains(3, 1, &[]);
    lab.host("work-1").ledger.remove(&key::unit("kubelet.service"));
    check_etcd_is_born(&lab, &[]);
}

#[test]
fn a_host_that_does_not_answer_forbids_an_empty_etcd() {
    let mut lab = lab_with_interrupted_installation(3, 2, &[]);
    lab.silence("work-2");
    check_refused(&lab, &["work-2 says whether this cluster was alive: no route", "take its table out", CONSENT]);
    lab.agree(CONSENT);
    check_etcd_is_born(&lab, &[CONSENT]);
    let mut bare = Lab::bare(3, 2);
    bare.silence("work-2");
    check_refused(&bare, &["bring work-2 back, or take its table out of cluster.toml until it answers"]);
    bare.seen.hosts.insert(node("work-2"), Fact::Absent);
    check_etcd_is_born(&bare, &[]);
}

#[test]
fn a_machine_that_is_being_created_allows_an_empty_etcd() {
    let main = node("main-1");
    for name in ["main-3", "work-1"] {
        let mut lab = Lab::bare(3, 1);
        lab.silence(name);
        assert!(permit_birth(&lab.spec, &lab.seen, &main, &BTreeSet::new()).is_err(), "{name}");
        assert_eq!(permit_birth(&lab.spec, &lab.seen, &main, &[&node(name)].into()), Ok(()), "{name}");
    }
}

#[test]
fn only_a_consent_that_names_this_etcd_gives_it_up() {
    for other in ["lose-etcd 0123456789ab-2", "lose-etcd ffffffffffff-1"] {
        check_refused(&lab_with_replaced_mains(3, 1, &[other]), &[CONSENT]);
    }
    let mut lab = lab_with_replaced_mains(3, 1, &[CONSENT]);
    lab.host("main-2").etcd_born = true;
    let plan = check_etcd_is_born(&lab, &[CONSENT]);
    assert!(comes_after(&plan, "main-2/etcd-member/bootstrap", "main-2/etcd-member/forget"));
    assert!(!ids(&plan).contains(&"main-1/etcd-member/forget"));
    let silent = Plan { consents: BTreeSet::new(), ..plan.clone() };
    let found = lint(&silent);
    assert!(found.iter().any(|found| found.what.contains("starts an empty etcd without a consent")), "{found:?}");
    for name in ["main-1", "main-2", "main-3", "work-1"] {
        let note = format!("{name}/etcd-note");
        let Action::WriteFiles { files, .. } = &step(&plan, &note).action else { panic!() };
        assert_eq!(&*files[0].path, etcd_note(2));
        assert!(comes_after(&plan, &note, "main-3/etcd-member/bootstrap"));
        assert!(comes_after(&plan, "main-1/unit/kube-apiserver.service", &note), "nothing is stored before");
    }
}

#[test]
fn a_consent_is_used_once() {
    let mut lab = lab_with_replaced_mains(3, 1, &[CONSENT]);
    note_etcd_number(&mut lab, "work-1", 2);
    check_refused(&lab, &["lose-etcd 0123456789ab-2"]);
}

/// The etcd gets a new number in both cases: if a run was interrupted after it started the etcd, and if the consent was given
/// long before.
#[test]
fn a_consent_that_names_an_etcd_that_lives_is_used_up() {
    let mut lab = Lab::agreed(3, 1, &[CONSENT]);
    let plan = lab.plan();
    let names = ["main-1", "main-2", "main-3", "work-1"];
    assert_eq!(ids(&plan), names.map(|name| format!("{name}/etcd-note")));
    assert_eq!(lint(&plan), []);
    names.iter().for_each(|name| note_etcd_number(&mut lab, name, 2));
    assert_eq!(lab.plan().standing(), Standing::InSync);
}

#[test]
fn a_joining_host_gets_a_note_about_the_current_etcd() {
    let mut lab = Lab::settled(3, 2);
    ["main-1", "main-2", "main-3", "work-1"].iter().for_each(|name| note_etcd_number(&mut lab, name, 2));
    lab.clear("work-2");
    assert!(comes_after(&lab.plan(), "work-2/etcd-note", "work-2/trust"));
}

/// If no work node shows that the cluster had an etcd, each main that replaces another one has to record this.
#[test]
fn a_main_that_takes_the_place_of_one_without_quorum_notes_that_there_was_an_etcd() {
    let mut lab = Lab::settled(3, 0);
    lab.seen.etcd = Fact::Unknown("no quorum".into());
    lab.seen.api = Fact::Unknown("no etcd".into());
    ["main-1", "main-2"].iter().for_each(|name| lab.clear(name));
    let plan = lab.plan();
    let notes: Vec<&str> = ids(&plan).into_iter().filter(|id| id.ends_with("/etcd-note")).collect();
    assert_eq!(notes, ["main-1/etcd-note", "main-2/etcd-note"]);
    assert_eq!(lint(&plan), []);
    let mut with_works = Lab::settled(3, 1);
    with_works.seen.etcd = Fact::Unknown("no quorum".into());
    with_works.clear("main-1");
    assert!(!ids(&with_works.plan()).contains(&"main-1/etcd-note"), "work-1 shows it");
}

#[test]
fn a_machine_without_a_table_forbids_an_empty_etcd_despite_a_consent() {
    let mut lab = lab_with_replaced_mains(3, 1, &[CONSENT]);
    lab.seen.machines = Fact::Known([(node("main-9"), Machine { running: true, kind: None })].into());
    check_refused(&lab, &["main-9 says whether it holds etcd's data", "write its table back"]);
}
