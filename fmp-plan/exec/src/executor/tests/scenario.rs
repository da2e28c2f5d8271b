//! Tests the executor's rules one by one, with small plans.

use std::collections::BTreeMap;

use fmp_plan::{Action, StepId, step::Budget};

use super::run::{Run, StepExt as _, names, node, plan, step};
use crate::{
    Applied, Event, Executor, Judgement, Limits, Mismatch, PlanError, Retry,
    outcome::{FlightStage, WhyNot},
    progress::News,
};

fn refused(steps: impl IntoIterator<Item = fmp_plan::Step>) -> PlanError {
    Executor::new(&plan(steps), Limits::default()).unwrap_err()
}

fn mismatch() -> Mismatch {
    Mismatch { what: "main-1: file /etc/x".into(), expected: "absent".into(), found: "a file".into() }
}

#[test]
fn refuses_a_step_that_waits_for_a_missing_step() {
    let error = refused([step("a", "n", &["z"])]);
    assert_eq!(error, PlanError::Dangling { step: StepId::new("a"), after: StepId::new("z") });
}

#[test]
fn refuses_an_id_that_is_used_twice() {
    assert_eq!(refused([step("a", "n", &[]), step("a", "n", &[])]), PlanError::Duplicate(StepId::new("a")));
}

#[test]
fn refuses_steps_out_of_order() {
    assert_eq!(refused([step("b", "n", &[]), step("a", "n", &[])]), PlanError::Order(StepId::new("a")));
}

#[test]
fn refuses_a_cycle_of_steps_and_names_one_of_them() {
    let error = refused([step("a", "n", &["b"]), step("b", "n", &["c"]), step("c", "n", &["b"])]);
    assert!(matches!(&error, PlanError::Cycle(id) if id.as_str() != "a"), "{error}");
}

#[test]
fn refuses_units_that_wait_for_each_other() {
    let error = refused([
        step("a1", "a", &[]).unit("a", Budget::Works),
        step("a2", "a", &["b2"]).unit("a", Budget::Works),
        step("b1", "b", &["a1"]).unit("b", Budget::Works),
        step("b2", "b", &[]).unit("b", Budget::Works),
    ]);
    assert_eq!(error, PlanError::UnitCycle { one: node("a"), other: node("b") });
}

#[test]
fn refuses_a_unit_without_a_budget() {
    let mut without = plan([step("a", "n", &[]).unit("n", Budget::Works)]);
    without.budgets.remove(&Budget::Works);
    let error = Executor::new(&without, Limits::default()).unwrap_err();
    assert_eq!(error, PlanError::NoBudget { step: StepId::new("a"), budget: Budget::Works });
}

#[test]
fn a_plan_without_steps_is_done_at_once() {
    assert!(Run::new(&plan([])).outcome().complete());
}

#[test]
fn a_step_waits_for_the_watch_of_its_input() {
    let mut run = Run::new(&plan([step("a", "n", &[]).watched(), step("b", "n", &["a"])]));
    run.succeed("a");
    assert_eq!(run.open(), ["watch a"]);
    run.succeed("a");
    run.succeed("b");
    assert_eq!(names(&run.outcome().done), ["a", "b"]);
}

#[test]
fn nodes_do_not_wait_for_each_other() {
    let mut run = Run::new(&plan([
        step("a/1", "a", &[]),
        step("a/2", "a", &["a/1"]),
        step("b/1", "b", &[]),
        step("b/2", "b", &["b/1"]),
    ]));
    run.succeed("a/1");
    assert_eq!(run.open(), ["apply b/1", "apply a/2"]);
}

#[test]
fn the_number_of_parallel_steps_on_a_host_is_limited() {
    let ids = ["a", "b", "c", "d", "e", "f"];
    let mut run = Run::new(&plan(ids.map(|id| step(id, "n", &[]))));
    assert_eq!(run.open().len(), 4);
    run.succeed("c");
    assert_eq!(run.open(), ["apply a", "apply b", "apply d", "apply e"]);
}

#[test]
fn the_number_of_parallel_uploads_is_limited_per_host_and_in_total() {
    let limits = Limits { uploads_per_host: 1, uploads: 2, ..Limits::default() };
    let steps = [("a/1", "a"), ("a/2", "a"), ("b/1", "b"), ("c/1", "c"), ("c/2", "c")];
    let steps = steps.map(|(id, host)| step(id, host, &[]).upload());
    let mut run = Run::limited(&plan(steps.into_iter().chain([step("c/3", "c", &[])])), limits);
    assert_eq!(run.open(), ["apply a/1", "apply b/1", "apply c/3"]);
    run.succeed("b/1");
    assert_eq!(run.open(), ["apply a/1", "apply c/3", "apply c/1"]);
    run.succeed("a/1");
    assert_eq!(run.open(), ["apply c/3", "apply c/1", "apply a/2"]);
}

#[test]
fn a_unit_holds_its_slot_until_its_last_watch() {
    let mut run = Run::new(&plan([
        step("main-1/a", "main-1", &[]).unit("main-1", Budget::Mains),
        step("main-1/b", "main-1", &["main-1/a"]).watched().unit("main-1", Budget::Mains),
        step("main-2/a", "main-2", &[]).unit("main-2", Budget::Mains),
    ]));
    run.succeed("main-1/a");
    run.succeed("main-1/b");
    assert_eq!(run.open(), ["watch main-1/b"]);
    run.succeed("main-1/b");
    assert_eq!(run.open(), ["apply main-2/a"]);
}

#[test]
fn a_unit_starts_only_after_all_steps_of_others_that_it_needs() {
    let mut run = Run::new(&plan([
        step("n/drain", "n", &[]).unit("n", Budget::Works),
        step("n/restart", "n", &["n/drain", "n/upload"]).unit("n", Budget::Works),
        step("n/upload", "n", &[]).upload(),
    ]));
    assert_eq!(run.open(), ["apply n/upload"]);
    run.fail_step("n/upload", Retry::Never);
    let why: Vec<_> = run.outcome().not_begun.iter().map(|not| (not.step.as_str(), &not.why)).collect();
    let needs = WhyNot::Needs(StepId::new("n/upload"));
    assert_eq!(why, [("n/drain", &needs), ("n/restart", &needs)]);
}

#[test]
fn a_unit_may_wait_for_a_foreign_step_between_two_of_its_own_steps() {
    let mut run = Run::new(&plan([
        step("a", "n", &[]).unit("n", Budget::Works),
        step("b", "n", &["a"]),
        step("c", "n", &["b"]).unit("n", Budget::Works),
    ]));
    run.succeed_each(["a", "b", "c"]);
    assert!(run.outcome().complete());
}

#[test]
fn units_that_depend_on_each_other_in_one_direction_never_deadlock() {
    // Step `b/1` is ready first, but its unit must not take the only slot. Step `b/2` of the same unit waits for `a/1`, which
    // needs this slot.
    let mut run = Run::new(&plan([
        step("a/1", "a", &["z"]).unit("a", Budget::Mains),
        step("b/1", "b", &[]).unit("b", Budget::Mains),
        step("b/2", "b", &["a/1"]).unit("b", Budget::Mains),
        step("z", "z", &[]),
    ]));
    run.succeed_each(["z", "a/1", "b/1", "b/2"]);
    assert!(run.outcome().complete());
}

#[test]
fn a_failed_unit_keeps_its_slot_and_blocks_only_its_dependents() {
    let mut run = Run::new(&plan([
        step("main-1/a", "main-1", &[]).unit("main-1", Budget::Mains),
        step("main-1/b", "main-1", &["main-1/a"]),
        step("main-2/a", "main-2", &[]).unit("main-2", Budget::Mains),
        step("main-2/b", "main-2", &["main-2/a"]),
        step("work-1/a", "work-1", &[]),
    ]));
    run.fail_step("main-1/a", Retry::Never);
    run.succeed("work-1/a");
    let outcome = run.outcome();
    assert_eq!(outcome.failed[0].step.as_str(), "main-1/a");
    assert_eq!(names(&outcome.done), ["work-1/a"]);
    let why: Vec<_> = outcome.not_begun.iter().map(|not| (not.step.as_str(), not.why.clone())).collect();
    let no_slot = WhyNot::NoSlot { budget: Budget::Mains, held_by: vec![node("main-1")] };
    let needs = |id| WhyNot::Needs(StepId::new(id));
    assert_eq!(why, [("main-1/b", needs("main-1/a")), ("main-2/a", no_slot), ("main-2/b", needs("main-2/a"))]);
}

#[test]
fn temporary_failures_are_retried_with_longer_and_longer_pauses() {
    let limits = Limits::default();
    let mut run = Run::new(&plan([step("a", "n", &[])]));
    for tried in 1..limits.tries {
        let before = run.now;
        run.fail_step("a", Retry::Later);
        run.advance_to_wake();
        assert_eq!(run.now.since(before), limits.pause_after(tried));
    }
    run.fail_step("a", Retry::Later);
    assert_eq!(run.outcome().failed.len(), 1);
}

#[test]
fn permanent_failures_are_never_retried() {
    let mut run = Run::new(&plan([step("a", "n", &[])]));
    run.fail_step("a", Retry::Never);
    assert_eq!(run.outcome().failed.len(), 1);
}

#[test]
fn after_a_failed_watch_only_the_watch_is_repeated() {
    let mut run = Run::new(&plan([step("a", "n", &[]).watched()]));
    run.succeed("a");
    run.fail_step("a", Retry::Later);
    run.advance_to_wake();
    assert_eq!(run.open(), ["watch a"]);
}

#[test]
fn a_disruptive_step_is_judged_before_every_attempt() {
    let mut run = Run::new(&plan([step("a", "n", &[]).disrupts()]));
    run.succeed("a");
    run.fail_step("a", Retry::Later);
    run.advance_to_wake();
    assert_eq!(run.open(), ["judge a"]);
}

#[test]
fn the_result_of_an_earlier_change_is_still_watched() {
    let mut run = Run::new(&plan([step("a", "n", &[]).disrupts().watched(), step("b", "n", &[]).watched()]));
    run.judge_step("a", Judgement::AlreadyDone);
    run.answer_apply("b", Applied::AlreadyDone);
    assert_eq!(run.open(), ["watch a", "watch b"]);
    run.succeed_each(["a", "b"]);
    assert_eq!(names(&run.outcome().already_done), ["a", "b"]);
}

#[test]
fn an_unsafe_unit_returns_its_slot_to_the_next_unit() {
    let mut run = Run::new(&plan([
        step("main-1/a", "main-1", &[]).disrupts().unit("main-1", Budget::Mains),
        step("main-2/a", "main-2", &[]).disrupts().unit("main-2", Budget::Mains),
    ]));
    run.judge_step("main-1/a", Judgement::Unsafe("main-2 does not answer".into()));
    assert_eq!(run.open(), ["judge main-2/a"]);
    run.succeed("main-2/a");
    run.succeed("main-2/a");
    run.advance_to_wake();
    run.succeed_each(["main-1/a", "main-1/a"]);
    assert!(run.outcome().complete());
}

#[test]
fn an_unsafe_step_does_not_return_the_slot_of_a_unit_with_a_failed_step() {
    let mut run = Run::new(&plan([
        step("main-1/a", "main-1", &[]).disrupts().unit("main-1", Budget::Mains),
        step("main-1/b", "main-1", &[]).disrupts().unit("main-1", Budget::Mains),
        step("main-2/a", "main-2", &[]).disrupts().unit("main-2", Budget::Mains),
    ]));
    run.fail_step("main-1/a", Retry::Never);
    run.judge_step("main-1/b", Judgement::Unsafe("main-2 does not answer".into()));
    assert!(run.open().is_empty(), "{:?}", run.open());
}

#[test]
fn a_step_that_stays_unsafe_fails_and_its_slot_is_returned() {
    let mut run = Run::new(&plan([step("main-1/a", "main-1", &[]).disrupts().unit("main-1", Budget::Mains)]));
    for _ in 1..Limits::default().judgements {
        run.judge_step("main-1/a", Judgement::Unsafe("main-2 does not answer".into()));
        run.advance_to_wake();
    }
    run.judge_step("main-1/a", Judgement::Unsafe("main-2 does not answer".into()));
    assert_eq!(run.outcome().failed[0].why.what, "main-2 does not answer");
    let taken = run.news.iter().filter(|news| matches!(news, News::SlotTaken { .. })).count();
    let returned = run.news.iter().filter(|news| matches!(news, News::SlotReturned { .. })).count();
    assert_eq!(taken, returned);
}

#[test]
fn after_a_stale_step_running_steps_finish_and_no_others_start() {
    let mut run = Run::new(&plan([step("a", "a", &[]), step("b", "b", &[]).watched(), step("c", "b", &["b"])]));
    run.answer_apply("a", Applied::Stale(mismatch()));
    run.succeed_each(["b", "b"]);
    let outcome = run.outcome();
    assert_eq!(outcome.stale[0].fact, mismatch());
    assert_eq!(names(&outcome.done), ["b"]);
    assert_eq!(outcome.not_begun[0].why, WhyNot::Stale);
}

#[test]
fn the_first_interrupt_waits_for_running_steps() {
    let mut run = Run::new(&plan([step("a", "a", &[]), step("b", "a", &["a"]), step("c", "c", &[]).disrupts()]));
    run.send(Event::Interrupt);
    run.succeed("a");
    let outcome = run.outcome();
    assert!(outcome.interrupted);
    assert_eq!(names(&outcome.done), ["a"]);
    assert!(outcome.not_begun.iter().all(|not| not.why == WhyNot::Interrupted));
    assert_eq!(outcome.not_begun.len(), 2);
}

#[test]
fn the_second_interrupt_names_steps_that_may_still_run() {
    let mut run = Run::new(&plan([step("a", "a", &[]), step("b", "b", &[]).watched()]));
    run.succeed("b");
    run.send(Event::Interrupt);
    run.send(Event::Interrupt);
    let in_flight = &run.outcome().in_flight;
    assert_eq!((in_flight[0].step.as_str(), in_flight[0].stage), ("a", FlightStage::Applying));
    assert_eq!((in_flight[1].step.as_str(), in_flight[1].stage), ("b", FlightStage::Watching));
}

#[test]
fn at_an_interrupt_paused_steps_fail_with_their_last_failure() {
    let mut run = Run::new(&plan([step("a", "a", &[])]));
    run.fail_step("a", Retry::Later);
    run.send(Event::Interrupt);
    assert_eq!(run.outcome().failed[0].why, super::run::failure(Retry::Later));
}

/// The steps for the first members of a new etcd on three mains, each after an upload to its host.
fn birth_of_etcd() -> Vec<fmp_plan::Step> {
    let mains = ["main-1", "main-2", "main-3"];
    let members: BTreeMap<_, _> = mains.iter().map(|main| (node(main), format!("https://{main}:2380"))).collect();
    let steps = mains.iter().flat_map(|main| {
        let (upload, member) = (format!("{main}/artifact"), format!("{main}/member"));
        let action = Action::BootstrapEtcd { members: members.clone() };
        [step(&upload, main, &[]).upload(), fmp_plan::Step { action, ..step(&member, main, &[&upload]).watched() }]
    });
    steps.collect()
}

#[test]
fn a_first_member_does_not_wait_for_a_quorum_that_can_not_come() {
    let mut run = Run::new(&plan(birth_of_etcd()));
    run.succeed("main-1/artifact");
    // The step was judged and applied, and now waits for its member to be healthy.
    (0..2).for_each(|_| run.succeed("main-1/member"));
    run.fail_step("main-2/artifact", Retry::Never);
    assert!(run.open().contains(&"watch main-1/member".to_owned()), "main-3 may still start");
    run.fail_step("main-3/artifact", Retry::Never);
    let failed = &run.outcome().failed;
    assert_eq!(failed[0].step.as_str(), "main-1/member");
    let why = "etcd needs 2 of its 3 first members; others can't start: main-2/artifact, main-3/artifact failed";
    assert_eq!(failed[0].why.what, why);
}

#[test]
fn seventy_five_thousand_steps_are_carried_out() {
    let host = |n: usize| format!("n{:04}", n / 15);
    let id = |n: usize| format!("{}/{:02}", host(n), n % 15);
    let steps = (0..75_000).map(|n| {
        let inputs = if n % 15 == 0 { Vec::new() } else { vec![id(n - 1)] };
        let inputs: Vec<&str> = inputs.iter().map(String::as_str).collect();
        let step = step(&id(n), &host(n), &inputs);
        match n % 15 {
            0..5 => step.upload(),
            5..10 => step.watched(),
            _ => step.disrupts().unit(&host(n), Budget::Works),
        }
    });
    let mut run = Run::new(&plan(steps));
    while run.outcome.is_none() {
        run.succeed_last();
    }
    assert_eq!(run.outcome().done.len(), 75_000);
}
