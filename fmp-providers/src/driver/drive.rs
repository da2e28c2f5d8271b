//! The loop of a run: starts a task for each command of the executor, and feeds the results back to the executor as events.

use std::{collections::BTreeMap, future::pending, sync::Arc, time::Duration};

use fmp_core::observed::Observed;
use fmp_exec::{
    Command, Context, Effect, Event, Executor, FailureSummary, Millis, Outcome, PlanError, Progress, Retry, StepAt,
    Watched, canary::Canary, judge, lease::Refused, step_tracker::StepTracker,
};
use fmp_plan::{Plan, Step};
use tokio::{
    sync::mpsc,
    task::{Id, JoinError, JoinSet},
    time::{Instant, sleep_until},
};

use super::{
    Judge, Options, Report,
    journal::Journal,
    lease::{Hold, since_boot_ms},
    routes::Routes,
};

/// One run of a plan.
pub(super) struct Drive<'a> {
    plan: &'a Plan,
    routes: Routes,
    cx: Arc<Context>,
    judge: &'a dyn Judge,
    sink: &'a mut (dyn FnMut(&Progress) + Send),
    executor: Executor,
    canary: Canary,
    journal: Journal,
    started: Instant,
    tasks: JoinSet<TaskResult>,
    /// The steps that each task is about.
    about: BTreeMap<Id, Vec<StepAt>>,
    steps: StepTracker,
    /// When the last observation began: by a clock that also runs while the computer sleeps, and by one that does not.
    observed_since: (u64, Instant),
    wake: Option<Instant>,
    interrupts: mpsc::Receiver<()>,
    patience: Duration,
    /// The time at which the run stops waiting for running steps.
    deadline: Option<Instant>,
    lease: Option<Hold>,
    lease_lost: Option<Refused>,
}

/// The result of a task: an event of a step, or an observation.
enum TaskResult {
    Happened(Event),
    Seen(Box<Observed>),
}

/// The event that has ended the loop's wait.
enum WakeReason {
    Task(Result<(Id, TaskResult), JoinError>),
    Time,
    StopRequested,
    Deadline,
    LeaseLost(Refused),
}

impl<'a> Drive<'a> {
    pub(super) fn new(
        plan: &'a Plan,
        routes: Routes,
        cx: Context,
        judge: &'a dyn Judge,
        options: Options,
        sink: &'a mut (dyn FnMut(&Progress) + Send),
    ) -> Result<Self, PlanError> {
        Ok(Self {
            plan,
            routes,
            cx: Arc::new(cx),
            judge,
            sink,
            executor: Executor::new(plan, options.limits)?,
            canary: Canary::new(plan),
            journal: Journal::open(options.journal),
            started: Instant::now(),
            observed_since: (0, Instant::now()),
            tasks: JoinSet::new(),
            about: BTreeMap::new(),
            steps: StepTracker::default(),
            wake: None,
            interrupts: options.interrupts,
            patience: options.patience,
            deadline: None,
            lease: options.lease,
            lease_lost: None,
        })
    }

    pub(super) async fn finish(mut self) -> Report {
        let mut outcome = self.run_executor(Event::Started);
        while outcome.is_none() {
            self.observe_if_asked();
            outcome = match self.next().await {
                WakeReason::Task(joined) => self.handle_finished_task(joined),
                WakeReason::Time => {
                    self.wake = None;
                    self.run_executor(Event::Wake)
                }
                WakeReason::StopRequested | WakeReason::Deadline => self.interrupt(),
                WakeReason::LeaseLost(why) => {
                    self.lease_lost = Some(why);
                    self.interrupt()
                }
            };
        }
        Report {
            outcome: outcome.unwrap_or_default(),
            journal: self.journal.problem(),
            lease_lost: self.lease_lost,
            took: self.started.elapsed(),
        }
    }

    async fn next(&mut self) -> WakeReason {
        tokio::select! {
            biased;
            () = wait_for_stop_request(&mut self.interrupts) => WakeReason::StopRequested,
            why = wait_for_lost_lease(self.lease.as_mut()), if self.lease_lost.is_none() => WakeReason::LeaseLost(why),
            Some(joined) = self.tasks.join_next_with_id() => WakeReason::Task(joined),
            () = wait_until(self.deadline) => WakeReason::Deadline,
            () = wait_until(self.wake) => WakeReason::Time,
        }
    }

    fn interrupt(&mut self) -> Option<Outcome> {
        self.deadline = Some(Instant::now() + self.patience);
        self.run_executor(Event::Interrupt)
    }

    fn handle_finished_task(&mut self, joined: Result<(Id, TaskResult), JoinError>) -> Option<Outcome> {
        let id = joined.as_ref().map_or_else(JoinError::id, |(id, _)| *id);
        let steps = self.about.remove(&id).unwrap_or_default();
        match joined {
            Ok((_, TaskResult::Happened(event))) => self.handle_step_event(event),
            Ok((_, TaskResult::Seen(observed))) => self.judge_all(&steps, &observed),
            Err(error) => self.handle_panic(&steps, &error),
        }
    }

    fn handle_step_event(&mut self, event: Event) -> Option<Outcome> {
        self.steps.hear(&event);
        if let Event::Watched(step) = event {
            self.canary.passed(step);
        }
        self.run_executor(event)
    }

    /// Judges `steps` one after another. Each step is judged with the permitted earlier steps counted as running. If the computer
    /// slept during the observation, the hosts are asked again.
    fn judge_all(&mut self, steps: &[StepAt], observed: &Observed) -> Option<Outcome> {
        self.steps.observed();
        let (asked_ms, asked) = self.observed_since;
        if !judge::counts(self.clock_ms().saturating_sub(asked_ms), millis(asked.elapsed())) {
            steps.iter().for_each(|step| self.steps.judge(*step));
            return None;
        }
        let mut outcome = None;
        for &at in steps {
            let judgement = self.judge.judge(observed, self.step(at), &self.steps.in_flight(self.plan));
            outcome = outcome.or(self.run_executor(Event::Judged(at, judgement)));
        }
        outcome
    }

    /// Handles the panic of a task. A panicking provider is a bug in FMP. Only the steps of this task fail; the run continues
    /// with the other steps.
    fn handle_panic(&mut self, steps: &[StepAt], error: &JoinError) -> Option<Outcome> {
        // A task is either an observation or a running step. If none of the task's steps is running, the task was the observation
        // that these steps wait for.
        if !steps.iter().any(|step| self.steps.is_in_flight(*step)) {
            self.steps.observed();
        }
        let mut outcome = None;
        for &step in steps {
            let why = FailureSummary {
                effect: Effect::MayHaveHappened,
                retry: Retry::Never,
                what: "this step crashed; this is a bug in FMP, please report it".to_owned(),
                causes: vec![error.to_string()],
            };
            outcome = outcome.or(self.handle_step_event(Event::Failed(step, why)));
        }
        outcome
    }

    fn run_executor(&mut self, event: Event) -> Option<Outcome> {
        let (mut news, mut outcome) = (Vec::new(), None);
        for command in self.executor.on(self.now(), event) {
            match command {
                Command::Judge(step) => self.steps.judge(step),
                Command::Apply(step) => self.apply(step),
                Command::Watch(step) => self.watch(step),
                Command::Wake(at) => self.wake = Some(self.started + Duration::from_millis(at.0)),
                Command::Tell(progress) => {
                    (self.sink)(&progress);
                    news.push(progress);
                }
                Command::Finish(end) => outcome = Some(end),
            }
        }
        self.journal.write(&news);
        outcome
    }

    fn apply(&mut self, at: StepAt) {
        self.steps.begin(at);
        let (step, cx) = (self.step(at).clone(), self.cx.clone());
        let (provider, lease) = (self.routes.provider_of(&step.subject), self.lease.clone());
        let node_check = self.canary.before(at).cloned();
        self.spawn(vec![at], async move {
            let applied = async {
                if let Some(check) = &node_check {
                    provider.check_node(&cx, check).await?;
                }
                let epoch = match &lease {
                    Some(lease) => lease.permits(&step.subject).await?,
                    None => cx.epoch,
                };
                provider.apply(&Context { epoch, ..(*cx).clone() }, &step).await
            };
            TaskResult::Happened(match applied.await {
                Ok(applied) => Event::Applied(at, applied),
                Err(failure) => Event::Failed(at, FailureSummary::from(&failure)),
            })
        });
    }

    fn watch(&mut self, at: StepAt) {
        self.steps.begin(at);
        let (step, cx) = (self.step(at), self.cx.clone());
        let (check, provider) = (step.watch.clone(), self.routes.provider_of(&step.subject));
        let node_check = self.canary.after(at).cloned();
        self.spawn(vec![at], async move {
            let watched = async {
                if let Some(check) = &check {
                    let Watched::Holds = provider.watch(&cx, check).await?;
                }
                match &node_check {
                    Some(check) => provider.check_node(&cx, check).await,
                    None => Ok(()),
                }
            };
            TaskResult::Happened(match watched.await {
                Ok(()) => Event::Watched(at),
                Err(failure) => Event::Failed(at, FailureSummary::from(&failure)),
            })
        });
    }

    /// Starts an observation for all steps that have asked for one. Only one observation runs at a time.
    fn observe_if_asked(&mut self) {
        let asked = self.steps.to_observe_for();
        if asked.is_empty() {
            return;
        }
        self.observed_since = (self.clock_ms(), Instant::now());
        let steps: Vec<&Step> = asked.iter().map(|at| self.step(*at)).collect();
        let (ask, cx, providers) = (self.judge.questions(&steps), self.cx.clone(), self.routes.all.clone());
        self.spawn(asked, async move { TaskResult::Seen(Box::new(super::observe(&providers, &cx, &ask).await)) });
    }

    fn spawn(&mut self, about: Vec<StepAt>, task: impl Future<Output = TaskResult> + Send + 'static) {
        let id = self.tasks.spawn(task).id();
        self.about.insert(id, about);
    }

    fn step(&self, at: StepAt) -> &'a Step {
        &self.plan.steps[at.index()]
    }

    fn now(&self) -> Millis {
        Millis(millis(self.started.elapsed()))
    }

    /// The time in milliseconds by a clock that also runs while the computer sleeps.
    fn clock_ms(&self) -> u64 {
        self.lease.as_ref().map_or_else(since_boot_ms, Hold::now_ms)
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

async fn wait_until(time: Option<Instant>) {
    match time {
        Some(time) => sleep_until(time).await,
        None => pending().await,
    }
}

/// Waits until a person asks the run to stop. If the channel is closed, no such request can come, and this function never
/// returns.
async fn wait_for_stop_request(interrupts: &mut mpsc::Receiver<()>) {
    if interrupts.recv().await.is_none() {
        pending::<()>().await;
    }
}

async fn wait_for_lost_lease(lease: Option<&mut Hold>) -> Refused {
    if let Some(lease) = lease
        && let Ok(why) = lease.lost.wait_for(Option::is_some).await
        && let Some(why) = &*why
    {
        return why.clone();
    }
    pending().await
}
