//! Runs the driver with a provider whose answers each test chooses.

use std::{
    cell::Cell,
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use fmp_core::{
    Digest, NodeName,
    observed::Observed,
    resource::{Capability, Check},
    spec::Environment,
};
use fmp_exec::{
    Applied, Context, Effect, Failure, FailureKind, Judgement, Provider, Questions, Retry, Task, Watched,
    journal::{self, Header, Line},
    lease::{Answer, Glance, LeaseRecord, Refused},
    merge,
};
use fmp_plan::{Action, Plan, Step, StepId, action::UnitBefore, plan::Basis, step::Subject};
use tokio::{
    sync::mpsc,
    time::{Instant, sleep},
};

use super::{
    DriveError, Judge, Options, Report,
    lease::{Lease, LeaseStore, Stores},
    run,
};

fn node(name: &str) -> NodeName {
    name.parse().unwrap()
}

fn step(id: &str, host: &str, after: &[&str]) -> Step {
    Step {
        after: after.iter().map(|&id| StepId::new(id)).collect(),
        ..Step::alone(
            id,
            Subject::Host(node(host)),
            Action::RestartUnit { unit: "x.service".into(), before: UnitBefore::Active },
        )
    }
}

fn plan(steps: impl IntoIterator<Item = Step>) -> Plan {
    Plan {
        format: fmp_plan::plan::FORMAT,
        cluster: "test".into(),
        environment: Environment::Ssh,
        basis: Basis { spec: Digest::of("spec"), bundle: Digest::of("bundle"), facts: Vec::new() },
        changes: Vec::new(),
        steps: steps.into_iter().collect(),
        waiting: Vec::new(),
        notes: Vec::new(),
        consents: BTreeSet::new(),
        budgets: BTreeMap::new(),
        texts: BTreeMap::new(),
    }
}

/// A provider for tests. Each test decides how long the steps take, and which of them fail.
#[derive(Debug, Default)]
struct ScriptedProvider {
    /// How long each step takes. `None` means one second.
    seconds: Option<u64>,
    /// How many times a step fails before it succeeds.
    fails: Mutex<BTreeMap<&'static str, u32>>,
    /// The steps that never end.
    hangs: BTreeSet<&'static str>,
    /// The steps that panic.
    panics: BTreeSet<&'static str>,
    observations: Mutex<u32>,
    /// Whether the computer sleeps for an hour during the first observation. The rest of the answers then takes 20 s.
    is_interrupted_by_sleep: bool,
    begun: Mutex<Vec<String>>,
    epochs: Mutex<Vec<u64>>,
}

impl Provider for ScriptedProvider {
    fn claims(&self, subject: &Subject) -> bool {
        matches!(subject, Subject::Host(_) | Subject::Machine(_))
    }

    fn observe<'a>(&'a self, _: &'a Context, _: &'a Questions) -> Task<'a, Observed> {
        let mut observations = self.observations.lock().unwrap();
        *observations += 1;
        let sleeps = self.is_interrupted_by_sleep && *observations == 1;
        Box::pin(async move {
            if sleeps {
                STANDBY_MS.set(STANDBY_MS.get() + 3_600_000);
                sleep(Duration::from_secs(20)).await;
            }
            merge::nothing()
        })
    }

    fn apply<'a>(&'a self, cx: &'a Context, step: &'a Step) -> Task<'a, Result<Applied, Failure>> {
        Box::pin(async move {
            self.epochs.lock().unwrap_or_else(PoisonError::into_inner).push(cx.epoch);
            self.begun.lock().unwrap_or_else(PoisonError::into_inner).push(step.id.to_string());
            sleep(Duration::from_secs(self.seconds.unwrap_or(1))).await;
            let id = step.id.as_str();
            assert!(!self.panics.contains(id), "{id} panics");
            if self.hangs.contains(id) {
                std::future::pending::<()>().await;
            }
            let mut fails = self.fails.lock().unwrap_or_else(PoisonError::into_inner);
            match fails.get_mut(id) {
                Some(left) if *left > 0 => {
                    *left -= 1;
                    let kind = FailureKind::Unreachable("n".into());
                    Err(Failure { effect: Effect::None, retry: Retry::Later, kind, source: None })
                }
                _ => Ok(Applied::Done),
            }
        })
    }

    fn watch<'a>(&'a self, _: &'a Context, _: &'a Check) -> Task<'a, Result<Watched, Failure>> {
        Box::pin(async { Ok(Watched::Holds) })
    }
}

/// A judge that allows a step only while no other step is running.
struct OneStepAtATime;

impl Judge for OneStepAtATime {
    fn questions(&self, _: &[&Step]) -> Questions {
        Questions::default()
    }

    fn judge(&self, _: &Observed, _: &Step, in_flight: &[&Step]) -> Judgement {
        match in_flight {
            [] => Judgement::Ready,
            [one, ..] => Judgement::Unsafe(format!("{} is in flight", one.id)),
        }
    }
}

/// Returns the default options, without any request to stop.
fn options() -> Options {
    Options::new(mpsc::channel(1).1)
}

async fn drive(plan: &Plan, provider: ScriptedProvider, options: Options) -> Report {
    let providers: [Arc<dyn Provider>; 1] = [Arc::new(provider)];
    run(plan, &providers, Context::default(), &OneStepAtATime, options, &mut |_| {}).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn steps_on_different_hosts_run_at_the_same_time() {
    let plan = plan([step("a", "a", &[]), step("b", "b", &[]), step("c", "c", &["a", "b"])]);
    let report = drive(&plan, ScriptedProvider::default(), options()).await;
    assert!(report.outcome.complete());
    assert_eq!(report.took.as_secs(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_step_with_a_temporary_failure_is_tried_again() {
    let provider = ScriptedProvider { fails: Mutex::new([("a", 3)].into()), ..ScriptedProvider::default() };
    let report = drive(&plan([step("a", "a", &[])]), provider, options()).await;
    assert!(report.outcome.complete());
    assert_eq!(report.took, Duration::from_millis(4 * 1000 + 500 + 1000 + 2000));
}

#[tokio::test(start_paused = true)]
async fn steps_that_are_judged_together_count_each_other_as_running() {
    let disrupting = |id| Step { disrupts: [Capability::Pods(node(id))].into(), ..step(id, id, &[]) };
    let provider = Arc::new(ScriptedProvider::default());
    let providers: [Arc<dyn Provider>; 1] = [provider.clone()];
    let plan = plan([disrupting("a"), disrupting("b"), disrupting("c")]);
    let report = run(&plan, &providers, Context::default(), &OneStepAtATime, options(), &mut |_| {}).await.unwrap();
    assert!(report.outcome.complete());
    assert!(report.took >= Duration::from_secs(3), "{:?}", report.took);
}

#[tokio::test(start_paused = true)]
async fn a_provider_that_panics_fails_its_step_alone() {
    let provider = ScriptedProvider { panics: ["a"].into(), ..ScriptedProvider::default() };
    let report = drive(&plan([step("a", "a", &[]), step("b", "b", &[])]), provider, options()).await;
    assert_eq!(report.outcome.failed[0].why.effect, Effect::MayHaveHappened);
    assert_eq!(report.outcome.done, [StepId::new("b")]);
}

#[tokio::test]
async fn a_subject_without_a_provider_is_refused_before_the_first_step() {
    let plan = plan([Step { subject: Subject::Cluster, ..step("a", "a", &[]) }]);
    let providers: [Arc<dyn Provider>; 1] = [Arc::new(ScriptedProvider::default())];
    let refused = run(&plan, &providers, Context::default(), &OneStepAtATime, options(), &mut |_| {}).await;
    assert!(matches!(refused, Err(DriveError::NoProvider(Subject::Cluster))));
}

#[tokio::test]
async fn a_subject_with_two_providers_is_refused_before_the_first_step() {
    let one = || Arc::new(ScriptedProvider::default()) as Arc<dyn Provider>;
    let plan = plan([step("a", "a", &[])]);
    let refused = run(&plan, &[one(), one()], Context::default(), &OneStepAtATime, options(), &mut |_| {}).await;
    assert!(matches!(refused, Err(DriveError::ManyProviders { claims: 2, .. })));
}

#[tokio::test(start_paused = true)]
async fn after_a_request_to_stop_the_run_waits_only_for_its_time_limit() {
    let (stop, interrupts) = mpsc::channel(1);
    let provider = ScriptedProvider { hangs: ["a"].into(), ..ScriptedProvider::default() };
    tokio::spawn(async move {
        sleep(Duration::from_secs(5)).await;
        stop.send(()).await.unwrap();
    });
    let plan = plan([step("a", "a", &[]), step("b", "b", &[]), step("c", "a", &["a"])]);
    let report = drive(&plan, provider, Options::new(interrupts)).await;
    assert_eq!(report.outcome.in_flight[0].step, StepId::new("a"));
    assert_eq!(report.outcome.not_begun[0].step, StepId::new("c"));
    assert_eq!(report.took, Duration::from_secs(5) + super::PATIENCE);
}

#[tokio::test(start_paused = true)]
async fn the_journal_has_all_events_of_the_run() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("journal");
    let header = Header {
        format: journal::FORMAT,
        cluster: "test".into(),
        plan: Digest::of("plan"),
        epoch: 3,
        began: 1_700_000_000,
    };
    let options = Options { journal: Some((path.clone(), header.clone())), ..options() };
    let report = drive(&plan([step("a", "a", &[])]), ScriptedProvider::default(), options).await;
    assert!(report.journal.is_none());
    let lines = journal::read(&std::fs::read_to_string(path).unwrap());
    assert_eq!(lines[0], Line::Run(header));
    assert_eq!(lines.len(), 6, "{lines:?}");
}

#[tokio::test(start_paused = true)]
async fn a_journal_that_can_not_be_written_stops_nothing() {
    let header = Header {
        format: journal::FORMAT,
        cluster: "test".into(),
        plan: Digest::of("plan"),
        epoch: 3,
        began: 1_700_000_000,
    };
    let options = Options { journal: Some(("/nowhere/journal".into(), header)), ..options() };
    let report = drive(&plan([step("a", "a", &[])]), ScriptedProvider::default(), options).await;
    assert!(report.journal.is_some());
    assert!(report.outcome.complete());
}

/// A main whose lease is in memory. A test can make the main stop answering.
#[derive(Debug, Default)]
struct Main(Mutex<(Option<LeaseRecord>, u64, bool)>);

impl Main {
    fn silence(&self) {
        self.0.lock().unwrap().2 = true;
    }
}

#[async_trait::async_trait]
impl LeaseStore for Main {
    async fn glance(&self) -> Glance {
        match &*self.0.lock().unwrap() {
            (_, _, true) => Glance::Silent("off".into()),
            (Some(record), ..) => Glance::Held(fmp_exec::lease::Holding { record: record.clone(), age_s: 1 }),
            (None, newest, _) => Glance::Free { newest: *newest },
        }
    }

    async fn take(&self, record: &LeaseRecord) -> Answer {
        let (held, newest, silent) = &mut *self.0.lock().unwrap();
        if *silent {
            return Answer::Silent("off".into());
        }
        match held {
            Some(other) if other != record => {
                Answer::Held(fmp_exec::lease::Holding { record: other.clone(), age_s: 1 })
            }
            None if record.epoch <= *newest => Answer::Overtaken(*newest),
            _ => {
                (*held, *newest) = (Some(record.clone()), record.epoch.max(*newest));
                Answer::Granted
            }
        }
    }

    async fn release(&self, record: &LeaseRecord) {
        let held = &mut self.0.lock().unwrap().0;
        if held.as_ref() == Some(record) {
            *held = None;
        }
    }
}

thread_local! {
    /// How long the simulated computer has slept, in milliseconds.
    static STANDBY_MS: Cell<u64> = const { Cell::new(0) };
    static TEST_START: Instant = Instant::now();
}

/// Returns the time in milliseconds. The clock keeps running while the simulated computer sleeps.
fn clock_ms() -> u64 {
    let passed = TEST_START.with(Instant::elapsed);
    u64::try_from(passed.as_millis()).unwrap() + STANDBY_MS.get()
}

fn record(holder: &str) -> LeaseRecord {
    let instance = format!("boot.{holder}");
    LeaseRecord { holder: holder.into(), host: "desk".into(), pid: 7, epoch: 0, since: 1_700_000_000, instance }
}

fn mains() -> (Vec<Arc<Main>>, Stores) {
    let mains: Vec<Arc<Main>> = (0..3).map(|_| Arc::default()).collect();
    let stores = mains.iter().zip(1..).map(|(main, n)| (node(&format!("main-{n}")), main.clone() as _)).collect();
    (mains, stores)
}

#[tokio::test(start_paused = true)]
async fn one_run_at_a_time_and_the_epoch_grows() {
    let (_, stores) = mains();
    let first = Lease::acquire_with_clock(clock_ms, stores.clone(), record("ada"), 0).await.unwrap();
    let refused = Lease::acquire_with_clock(clock_ms, stores.clone(), record("bob"), 0).await.unwrap_err();
    assert!(matches!(&refused, Refused::Held(holding) if holding.record.holder == "ada"), "{refused}");
    first.release().await;
    let second = Lease::acquire_with_clock(clock_ms, stores.clone(), record("bob"), 0).await.unwrap();
    assert_eq!(second.record().epoch, 2);
    second.release().await;
    assert_eq!(Lease::acquire_with_clock(clock_ms, stores, record("eve"), 30).await.unwrap().record().epoch, 31);
}

#[tokio::test(start_paused = true)]
async fn a_lost_lease_stops_the_run() {
    let (mains, stores) = mains();
    let lease = Lease::acquire_with_clock(clock_ms, stores, record("ada"), 0).await.unwrap();
    let options = Options { lease: Some(lease.hold()), ..options() };
    mains[0].silence();
    mains[1].silence();
    let provider = ScriptedProvider { hangs: ["a"].into(), ..ScriptedProvider::default() };
    let report = drive(&plan([step("a", "a", &[])]), provider, options).await;
    assert!(matches!(report.lease_lost, Some(Refused::NoMajority { .. })));
    assert!(report.took < Duration::from_secs(30) + super::PATIENCE);
}

#[tokio::test(start_paused = true)]
async fn a_lease_survives_one_silent_main() {
    let (mains, stores) = mains();
    let lease = Lease::acquire_with_clock(clock_ms, stores, record("ada"), 0).await.unwrap();
    mains[0].silence();
    sleep(Duration::from_mins(10)).await;
    assert_eq!(*lease.hold().lost.borrow(), None);
}

/// Two hundred hosts, of which each needs four minutes for its steps. The run's own work must leave time for each renewal.
#[tokio::test(start_paused = true)]
async fn a_long_run_on_many_hosts_keeps_its_lease() {
    let (_, stores) = mains();
    let lease = Lease::acquire_with_clock(clock_ms, stores, record("ada"), 0).await.unwrap();
    let steps = (100..300).flat_map(|host| {
        let (host, id) = (format!("host-{host}"), move |at: u8| format!("{host}/{at}"));
        let name = host.clone();
        (0..4_u8).map(move |at| {
            let before = at.checked_sub(1).map(&id);
            step(&id(at), &name, &before.iter().map(String::as_str).collect::<Vec<_>>())
        })
    });
    let options = Options { lease: Some(lease.hold()), ..options() };
    let report =
        drive(&plan(steps), ScriptedProvider { seconds: Some(60), ..ScriptedProvider::default() }, options).await;
    assert!(report.outcome.complete() && report.lease_lost.is_none(), "{:?}", report.lease_lost);
    assert_eq!(report.took, Duration::from_mins(4));
}

/// Runs a plan of two steps. During the first step the computer sleeps for ten minutes, and `meanwhile` is called.
async fn run_with_standby(stores: Stores, meanwhile: impl FnOnce() + Send + 'static) -> (Report, Vec<String>) {
    let lease = Lease::acquire_with_clock(clock_ms, stores, record("ada"), 0).await.unwrap();
    let options = Options { lease: Some(lease.hold()), ..options() };
    let provider = Arc::new(ScriptedProvider::default());
    let providers: [Arc<dyn Provider>; 1] = [provider.clone()];
    let plan = plan([step("a", "a", &[]), step("b", "b", &["a"])]);
    let sleeps = async {
        sleep(Duration::from_millis(500)).await;
        STANDBY_MS.set(STANDBY_MS.get() + 600_000);
        meanwhile();
    };
    let mut sink = |_: &fmp_exec::Progress| {};
    let (report, ()) =
        tokio::join!(run(&plan, &providers, Context::default(), &OneStepAtATime, options, &mut sink), sleeps);
    let begun = provider.begun.lock().unwrap().clone();
    (report.unwrap(), begun)
}

#[tokio::test(start_paused = true)]
async fn after_sleep_a_run_begins_no_step_before_its_lease_is_renewed() {
    let (report, begun) = run_with_standby(mains().1, || {}).await;
    assert!(report.outcome.complete());
    assert_eq!(begun, ["a", "b"]);
    assert!(report.took >= Duration::from_secs(5), "it did not wait for the renewal: {:?}", report.took);
}

#[tokio::test(start_paused = true)]
async fn after_sleep_a_run_that_lost_its_lease_begins_no_more_steps() {
    let (mains, stores) = mains();
    let overtakes = move || {
        for main in &mains {
            main.0.lock().unwrap().0 = Some(LeaseRecord { epoch: 2, ..record("bob") });
        }
    };
    let (report, begun) = run_with_standby(stores, overtakes).await;
    assert_eq!(begun, ["a"]);
    assert!(matches!(&report.lease_lost, Some(Refused::Held(holding)) if holding.record.holder == "bob"));
}

/// The lease is renewed while the last hosts answer, so it does not keep the step from beginning.
#[tokio::test(start_paused = true)]
async fn answers_from_before_a_sleep_permit_no_step() {
    let lease = Lease::acquire_with_clock(clock_ms, mains().1, record("ada"), 0).await.unwrap();
    let options = Options { lease: Some(lease.hold()), ..options() };
    let provider = Arc::new(ScriptedProvider { is_interrupted_by_sleep: true, ..ScriptedProvider::default() });
    let providers: [Arc<dyn Provider>; 1] = [provider.clone()];
    let plan = plan([Step { disrupts: [Capability::Pods(node("a"))].into(), ..step("a", "a", &[]) }]);
    let report = run(&plan, &providers, Context::default(), &OneStepAtATime, options, &mut |_| {}).await.unwrap();
    assert!(report.outcome.complete());
    assert_eq!(*provider.observations.lock().unwrap(), 2);
}

/// Runs a plan that begins before any main answers: it creates a machine and then changes this machine. Returns the names of the
/// steps and their epochs.
async fn run_before_first_main(stores: Stores, holder: &str) -> (Report, Vec<String>, Vec<u64>) {
    let lease = Lease::once_there_with_clock(clock_ms, stores, record(holder), 0);
    let options = Options { lease: Some(lease.hold()), ..options() };
    let provider = Arc::new(ScriptedProvider::default());
    let providers: [Arc<dyn Provider>; 1] = [provider.clone()];
    let machine = Step { subject: Subject::Machine(node("main-1")), ..step("machine", "main-1", &[]) };
    let plan = plan([machine, step("trust", "main-1", &["machine"])]);
    let report = run(&plan, &providers, Context::default(), &OneStepAtATime, options, &mut |_| {}).await.unwrap();
    let begun = provider.begun.lock().unwrap().clone();
    let epochs = provider.epochs.lock().unwrap().clone();
    sleep(Duration::from_mins(2)).await;
    assert_eq!(lease.hold().lost.borrow().is_some(), report.lease_lost.is_some(), "the lease was not renewed");
    (report, begun, epochs)
}

#[tokio::test(start_paused = true)]
async fn of_two_first_runs_one_gets_the_lease_and_the_other_learns_who_has_it() {
    let (mains, stores) = mains();
    mains.iter().for_each(|main| main.silence());
    let made = async {
        for main in mains.iter().rev() {
            sleep(Duration::from_secs(20)).await;
            main.0.lock().unwrap().2 = false;
        }
    };
    let (ada, bob, ()) =
        tokio::join!(run_before_first_main(stores.clone(), "ada"), run_before_first_main(stores, "bob"), made);
    let (won, lost) = if ada.0.outcome.complete() { (ada, bob) } else { (bob, ada) };
    assert_eq!((won.1, lost.1), (vec!["machine".to_owned(), "trust".to_owned()], vec!["machine".to_owned()]));
    assert!(won.0.outcome.complete() && won.0.took > Duration::from_secs(40), "{:?}", won.0.took);
    assert!(matches!(lost.0.lease_lost, Some(Refused::Held(_))), "{:?}", lost.0.lease_lost);
}

#[tokio::test(start_paused = true)]
async fn a_run_that_switches_mains_on_uses_a_greater_epoch_than_they_know() {
    let (mains, stores) = mains();
    mains.iter().for_each(|main| *main.0.lock().unwrap() = (None, 5, true));
    let switched_on = async {
        sleep(Duration::from_secs(20)).await;
        mains.iter().take(2).for_each(|main| main.0.lock().unwrap().2 = false);
    };
    let ((report, begun, epochs), ()) = tokio::join!(run_before_first_main(stores, "ada"), switched_on);
    assert!(report.outcome.complete(), "{:?}", report.outcome);
    assert_eq!((begun, epochs), (vec!["machine".to_owned(), "trust".to_owned()], vec![0, 6]));
}

/// A main that does not answer the first request for the lease.
#[derive(Debug, Default)]
struct MainIgnoringFirstRequest(Main, AtomicBool);

#[async_trait::async_trait]
impl LeaseStore for MainIgnoringFirstRequest {
    async fn glance(&self) -> Glance {
        self.0.glance().await
    }

    async fn take(&self, record: &LeaseRecord) -> Answer {
        if self.1.swap(true, Ordering::SeqCst) { self.0.take(record).await } else { Answer::Silent("off".into()) }
    }

    async fn release(&self, record: &LeaseRecord) {
        self.0.release(record).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_run_is_not_blocked_by_its_own_partial_lease() {
    let (_, mut stores) = mains();
    stores.insert(node("main-2"), Arc::new(MainIgnoringFirstRequest::default()));
    stores.insert(node("main-3"), Arc::new(MainIgnoringFirstRequest::default()));
    let (report, begun, epochs) = run_before_first_main(stores, "ada").await;
    assert!(report.outcome.complete(), "{:?}", report.lease_lost);
    assert_eq!((begun.len(), epochs), (2, vec![0, 1]));
}
