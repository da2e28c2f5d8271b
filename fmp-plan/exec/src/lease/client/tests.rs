//! Tests the client for a lease on three mains, with different answers of the mains.

use super::*;
use crate::lease::{EXPIRY_MS, Holding};

fn node(name: &str) -> NodeName {
    name.parse().unwrap()
}

fn mains() -> BTreeSet<NodeName> {
    ["main-1", "main-2", "main-3"].map(node).into()
}

fn record(holder: &str) -> LeaseRecord {
    let instance = format!("boot.{holder}");
    LeaseRecord { holder: holder.into(), host: "desk".into(), pid: 7, epoch: 0, since: 0, instance }
}

fn client() -> LeaseClient {
    LeaseClient::new(mains(), record("ada"), 0)
}

fn from_all_mains<T: Clone>(answer: &T) -> BTreeMap<NodeName, T> {
    mains().into_iter().map(|main| (main, answer.clone())).collect()
}

fn free_glances() -> LeaseEvent {
    LeaseEvent::Glances(from_all_mains(&Glance::Free { newest: 4 }))
}

fn silent_glances() -> LeaseEvent {
    LeaseEvent::Glances(from_all_mains(&Glance::Silent("off".into())))
}

fn answers(answer: &Answer) -> LeaseEvent {
    LeaseEvent::Answers(from_all_mains(answer))
}

fn silent_answers() -> LeaseEvent {
    answers(&Answer::Silent("off".into()))
}

fn holding(epoch: u64) -> Holding {
    Holding { record: LeaseRecord { epoch, ..record("bob") }, age_s: 3 }
}

fn with_epoch(epoch: u64) -> LeaseRecord {
    LeaseRecord { epoch, ..record("ada") }
}

/// A client whose lease was granted at time 0.
fn client_with_lease() -> LeaseClient {
    let mut client = client();
    client.on(0, LeaseEvent::Started);
    client.on(0, free_glances());
    assert_eq!(client.on(0, answers(&Answer::Granted)), LeaseCommand::Wait(Some(RENEWAL_MS)));
    client
}

#[test]
fn a_client_takes_the_lease_with_the_next_epoch_and_renews_it() {
    let mut client = client();
    assert_eq!(client.on(100, LeaseEvent::Started), LeaseCommand::Glance(mains()));
    assert_eq!(client.on(200, free_glances()), LeaseCommand::Take(mains(), with_epoch(5)));
    assert_eq!(client.on(300, answers(&Answer::Granted)), LeaseCommand::Wait(Some(200 + RENEWAL_MS)));
    assert!(client.is_taken());
    assert_eq!(client.on(5_200, LeaseEvent::Wake), LeaseCommand::Take(mains(), with_epoch(5)));
    assert_eq!(client.on(5_300, answers(&Answer::Granted)), LeaseCommand::Wait(Some(10_200)));
}

#[test]
fn a_lease_is_lost_if_no_main_answers_until_it_may_have_expired() {
    let mut client = client_with_lease();
    let mut now_ms = RENEWAL_MS;
    while client.lost().is_none() {
        assert!(now_ms < EXPIRY_MS + RENEWAL_MS);
        client.on(now_ms, LeaseEvent::Wake);
        client.on(now_ms, silent_answers());
        now_ms += RENEWAL_MS;
    }
    assert!(matches!(client.lost(), Some(Refused::NoMajority { .. })));
    assert!(matches!(client.permits(&Subject::Cluster, now_ms), Err(Failure { retry: Retry::Never, .. })));
}

#[test]
fn a_lease_is_lost_at_once_if_another_run_has_taken_over() {
    let mut client = client_with_lease();
    client.on(RENEWAL_MS, LeaseEvent::Wake);
    assert_eq!(client.on(RENEWAL_MS, answers(&Answer::Overtaken(6))), LeaseCommand::Stop);
    assert_eq!(client.lost(), Some(&Refused::Overtaken(6)));
}

#[test]
fn a_suspended_run_starts_no_step_before_it_has_renewed_its_lease() {
    let mut client = client_with_lease();
    let host = Subject::Host(node("main-1"));
    assert_eq!(client.permits(&host, 10_000).unwrap(), Permit::Begin(5));
    assert_eq!(client.permits(&host, 600_000).unwrap_err().retry, Retry::Later);
    client.on(600_000, LeaseEvent::Wake);
    client.on(600_010, answers(&Answer::Granted));
    assert_eq!(client.permits(&host, 600_020).unwrap(), Permit::Begin(5));
}

#[test]
fn a_lease_that_only_a_minority_granted_is_released() {
    let mut client = client();
    client.on(0, LeaseEvent::Started);
    client.on(0, free_glances());
    let mut some = from_all_mains(&Answer::Silent("off".into()));
    some.insert(node("main-1"), Answer::Granted);
    assert_eq!(client.on(0, LeaseEvent::Answers(some)), LeaseCommand::Release(with_epoch(5)));
    assert_eq!(client.on(0, LeaseEvent::Released), LeaseCommand::Stop);
    assert!(matches!(client.lost(), Some(Refused::NoMajority { answered: 1, .. })));
}

#[test]
fn the_lease_of_a_process_that_has_ended_is_taken_over_once() {
    let mut client = client();
    client.on(0, LeaseEvent::Started);
    let held = LeaseEvent::Glances(from_all_mains(&Glance::Held(holding(9))));
    assert_eq!(client.on(0, held.clone()), LeaseCommand::FindHolder(holding(9).record));
    let mut other = client.clone();
    assert_eq!(other.on(0, LeaseEvent::Holder(HolderState::MayRun)), LeaseCommand::Stop);
    assert_eq!(other.lost(), Some(&Refused::Held(holding(9))));
    assert_eq!(client.on(0, LeaseEvent::Holder(HolderState::Ended)), LeaseCommand::Release(holding(9).record));
    assert_eq!(client.on(0, LeaseEvent::Released), LeaseCommand::Glance(mains()));
    assert_eq!(client.on(0, held), LeaseCommand::Stop);
}

#[test]
fn a_run_that_switches_on_mains_takes_the_lease_before_its_first_step_on_a_host() {
    let mut client = client().with_mains_off(mains());
    client.on(0, LeaseEvent::Started);
    assert_eq!(client.on(0, silent_glances()), LeaseCommand::Wait(None));
    let (machine, host) = (Subject::Machine(node("main-1")), Subject::Host(node("main-1")));
    assert_eq!(client.permits(&machine, 0).unwrap(), Permit::Begin(0));
    assert_eq!(client.permits(&host, 0).unwrap(), Permit::Wait);
    assert_eq!(client.on(50, LeaseEvent::Needed), LeaseCommand::Glance(mains()));
    assert_eq!(client.on(60, silent_glances()), LeaseCommand::Wait(Some(1_050)));
    assert_eq!(client.on(1_050, LeaseEvent::Wake), LeaseCommand::Glance(mains()));
    let one = |main: &str| LeaseCommand::Take([node(main)].into(), with_epoch(5));
    assert_eq!(client.on(1_060, free_glances()), one("main-1"));
    let silent = |main: &str| LeaseEvent::Answers([(node(main), Answer::Silent("off".into()))].into());
    assert_eq!(client.on(1_070, silent("main-1")), one("main-2"));
    let granted = LeaseEvent::Answers([(node("main-2"), Answer::Granted)].into());
    assert_eq!(client.on(1_080, granted), LeaseCommand::Take(mains(), with_epoch(5)));
    client.on(1_090, answers(&Answer::Granted));
    assert_eq!(client.permits(&host, 1_100).unwrap(), Permit::Begin(5));
}

#[test]
fn the_time_limit_for_new_machines_does_not_include_suspended_time() {
    let mut client = client().deferred();
    assert_eq!(client.on(0, LeaseEvent::Started), LeaseCommand::Wait(None));
    client.on(0, LeaseEvent::Needed);
    assert_eq!(client.on(0, silent_glances()), LeaseCommand::Wait(Some(RETRY_PAUSE_MS)));
    let mut now_ms = 2 * MACHINES_TIMEOUT_MS;
    client.on(now_ms, LeaseEvent::Wake);
    let mut tries = 0;
    while let LeaseCommand::Wait(Some(due_ms)) = client.on(now_ms, silent_glances()) {
        now_ms = due_ms;
        client.on(now_ms, LeaseEvent::Wake);
        tries += 1;
    }
    assert_eq!(tries, MACHINES_TIMEOUT_MS / RETRY_PAUSE_MS - 1);
    assert!(client.lost().is_some());
}

#[test]
fn a_run_stops_waiting_for_machines_if_another_run_has_the_lease() {
    let mut client = client().deferred();
    client.on(0, LeaseEvent::Needed);
    let held = LeaseEvent::Glances(from_all_mains(&Glance::Held(holding(1))));
    assert_eq!(client.on(0, held), LeaseCommand::Stop);
    assert_eq!(client.lost(), Some(&Refused::Held(holding(1))));
}
