//! The loop that drives the state machine of a run. The loop sends the run's commands to providers, and returns the answers to
//! the run as events.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
    time::Duration,
};

use fmp_core::{
    NodeName,
    observed::{Observation, Observed},
    spec::Spec,
};
use fmp_exec::{
    Applied, Context, Judgement, Provider, Questions,
    journal::{self, Header},
    judge,
    lease::client::LeaseClient,
    run::{Run, RunCommand, RunEnd, RunEvent, earlier, uncordons_after_failed_drains},
};
use fmp_plan::{HopPlan, Plan, Planner, Standing, Step, codec};
use fmp_providers::driver::{self, DriveError, Judge, lease::Lease};

use super::{ApplyError, Approval, Event, Options, Report, interrupts::Interrupts, process};
use crate::observe;

/// How often a cluster is checked before the next hop of an upgrade is refused, and the pause between two checks. Pods and Nodes need
/// some time after the hop before.
const UPGRADE_CHECKS: u32 = 18;
const UPGRADE_PAUSE_MS: u64 = 5_000;

/// The target state of a cluster, and the questions whose answers a plan needs.
#[derive(Clone, Copy)]
pub(super) struct TargetState<'a> {
    pub(super) spec: &'a Spec,
    pub(super) planner: &'a Planner<'a>,
    pub(super) questions: &'a Questions,
}

/// Checks the safety of a step with the planner's function, and with a new observation.
impl Judge for TargetState<'_> {
    fn questions(&self, steps: &[&Step]) -> Questions {
        judge::questions_for(self.questions, self.spec, steps)
    }

    fn judge(&self, observed: &Observed, step: &Step, in_flight: &[&Step]) -> Judgement {
        judge::judge(self.spec, observed, step, in_flight)
    }
}

/// A run and everything that it needs.
pub(super) struct Driver<'a, 'o> {
    target: TargetState<'a>,
    providers: &'a [Arc<dyn Provider>],
    interrupts: &'a Interrupts,
    options: &'a mut Options<'o>,
    run: Run,
    planned: Option<(Observed, Plan)>,
    lease: Option<Lease>,
    warned: BTreeSet<String>,
    /// How the last plan was carried out, or why it was not. Each round clears this before it takes the lease.
    last: Option<Result<driver::Report, DriveError>>,
}

impl<'a, 'o> Driver<'a, 'o> {
    pub(super) fn new(
        target: TargetState<'a>,
        providers: &'a [Arc<dyn Provider>],
        interrupts: &'a Interrupts,
        options: &'a mut Options<'o>,
    ) -> Self {
        let run = Run::new(process::record_of_this_process(), options.approval).on_route(target.planner.goal().route);
        let run = if options.waits_for_api { run } else { run.without_api_retries() };
        Self {
            target,
            providers,
            interrupts,
            options,
            run,
            planned: None,
            lease: None,
            warned: BTreeSet::new(),
            last: None,
        }
    }

    pub(super) async fn run(mut self, first: Option<(Observed, Plan)>) -> Result<Report, ApplyError> {
        let begun = match first {
            Some((observed, plan)) => {
                try_out_new_hosts(self.target.spec, self.providers, &observed, &plan).await?;
                self.accept_plan(observed, plan)
            }
            None => self.run.on(RunEvent::Started),
        };
        let mut commands = VecDeque::from(begun);
        loop {
            let next = match commands.pop_front() {
                Some(RunCommand::Tell(news)) => {
                    self.emit_event(&Event::Run(news));
                    continue;
                }
                Some(RunCommand::Finish(end)) => return self.report(end),
                Some(RunCommand::Observe { after_ms }) => self.observe(after_ms).await?,
                Some(RunCommand::TakeLease(lease)) => self.take_lease(*lease).await?,
                Some(RunCommand::Fence(hosts)) => self.fence(&hosts).await,
                Some(RunCommand::CarryOut) => self.carry_out().await,
                Some(RunCommand::Sync(hosts)) => self.sync(&hosts).await,
                Some(RunCommand::Release) => self.release().await,
                None => unreachable!("a run has a command until it is over"),
            };
            commands.extend(next);
        }
    }

    fn emit_event(&mut self, event: &Event<'_>) {
        (self.options.events)(event);
    }

    fn accept_plan(&mut self, observed: Observed, plan: Plan) -> Vec<RunCommand> {
        let (observed, plan) = self.planned.insert((observed, plan));
        self.run.on(RunEvent::Planned { spec: self.target.spec, observed, plan })
    }

    async fn observe(&mut self, mut after_ms: u64) -> Result<Vec<RunCommand>, ApplyError> {
        let mut checks_left = if self.options.waits_for_api { UPGRADE_CHECKS } else { 1 };
        loop {
            let (observed, planned) = self.plan(after_ms).await?;
            let HopPlan { plan, verdict, .. } = planned;
            let is_first = self.planned.is_none();
            // With the lease, the run replaces a plan that is out of date.
            let is_approved = self.options.approval == Approval::EveryPlan || self.lease.is_some();
            let may_run = is_first || is_approved && plan.standing() == Standing::Steps;
            let reviewed = self.options.reviewed.as_ref().filter(|_| may_run);
            let unreviewed = reviewed.map(|reviewed| reviewed.excess([&plan])).unwrap_or_default();
            let refusal = match verdict.upgrade.filter(|obstacles| may_run && obstacles.stop_this_plan) {
                _ if may_run && !verdict.unfit.is_empty() => ApplyError::Unfit(verdict.unfit),
                Some(_) if checks_left > 1 && !is_first => {
                    (checks_left, after_ms) = (checks_left - 1, UPGRADE_PAUSE_MS);
                    continue;
                }
                Some(obstacles) => ApplyError::Upgrade(obstacles),
                None if !unreviewed.is_empty() => ApplyError::Unreviewed(unreviewed),
                None => {
                    if is_first {
                        try_out_new_hosts(self.target.spec, self.providers, &observed, &plan).await?;
                    }
                    self.warn(verdict.warnings);
                    return Ok(self.accept_plan(observed.observed, plan));
                }
            };
            if let Some(lease) = self.lease.take() {
                lease.release().await;
            }
            return Err(refusal);
        }
    }

    /// Reports the warnings that no earlier plan of this loop had.
    fn warn(&mut self, warnings: Vec<String>) {
        for warning in warnings.into_iter().filter(|warning| self.warned.insert(warning.clone())) {
            self.options.cluster.inspect(|cluster| cluster.note(&format!("warning: {warning}")));
        }
    }

    async fn plan(&mut self, after_ms: u64) -> Result<(Observation, HopPlan), ApplyError> {
        let TargetState { spec, planner, questions } = self.target;
        tokio::time::sleep(Duration::from_millis(after_ms)).await;
        let mut questions = questions.clone();
        if self.planned.is_none() {
            observe::add_requirements(&mut questions, spec);
        }
        let unread = self.options.unread.clone();
        let mut observed = observe::for_verdict(self.providers, planner, questions).await;
        self.run.leave_out_stuck_hosts(&mut observed.observed);
        let unread = match (self.options.newer_files)(&observed) {
            Some(until) => unread.until_newer(until),
            None => unread,
        };
        let checkout = self.options.cluster.map(|cluster| cluster.checkout(&observed)).unwrap_or_default();
        let planner = planner.clone().with_unread(unread).with_checkout(checkout);
        observe::plan(self.providers, &planner, observed).await.map_err(ApplyError::Plan)
    }

    async fn take_lease(&mut self, lease: LeaseClient) -> Result<Vec<RunCommand>, ApplyError> {
        self.last = None;
        let events = &mut self.options.events;
        let taken = super::begin_lease(lease, self.providers, &mut |holder| events(&Event::TookOver(holder))).await?;
        let event = match taken {
            Ok(lease) => {
                let lease = self.lease.insert(lease);
                match &self.planned {
                    Some((observed, _)) if lease.is_taken() => {
                        self.run.compare_epochs(observed, &lease.record());
                        RunEvent::LeaseTaken
                    }
                    Some(_) | None => RunEvent::LeaseDeferred,
                }
            }
            Err(refused) => RunEvent::LeaseRefused(refused),
        };
        Ok(self.run.on(event))
    }

    /// The context of every step in this round.
    fn context(&self) -> Context {
        let record = self.lease.as_ref().map(Lease::record);
        let texts = self.planned.as_ref().map(|(_, plan)| Arc::new(plan.texts.clone()));
        Context {
            epoch: record.as_ref().map_or(0, |record| record.epoch),
            run: record.map(|record| record.instance.as_str().into()).unwrap_or_default(),
            texts: texts.unwrap_or_default(),
        }
    }

    async fn fence(&mut self, hosts: &BTreeSet<NodeName>) -> Vec<RunCommand> {
        let cx = self.context();
        let mut fenced = BTreeMap::new();
        for provider in self.providers {
            fenced.extend(provider.fence(&cx, hosts).await);
        }
        self.run.on(RunEvent::Fenced(fenced))
    }

    async fn carry_out(&mut self) -> Vec<RunCommand> {
        let cx = self.context();
        let Some((observed, plan)) = &self.planned else { return self.run.on(RunEvent::Rejected) };
        let mut options = driver::Options::new(self.interrupts.subscribe());
        options.limits = self.options.limits;
        options.lease = self.lease.as_ref().map(Lease::hold);
        options.journal = self.options.journal.clone().map(|path| {
            let cluster = self.target.spec.name.clone();
            let (plan, began) = (codec::digest(plan), observed.now);
            (path, Header { format: journal::FORMAT, cluster, plan, epoch: cx.epoch, began })
        });
        let events = &mut self.options.events;
        if let Some(hop) = fmp_plan::upgrade::hop_of(plan) {
            events(&Event::Hop(hop));
        }
        let mut sink = |progress: &fmp_exec::Progress| events(&Event::Progress(progress));
        let report = driver::run(plan, self.providers, cx.clone(), &self.target, options, &mut sink).await;
        if let (Ok(report), Some(lease)) = (&report, &self.lease) {
            for step in uncordons_after_failed_drains(self.target.spec, plan, &report.outcome) {
                let has_worked = uncordon(self.providers, lease, &cx, &step).await.is_some();
                let result =
                    if has_worked { "done, because the drain has failed" } else { "failed: the node stays cordoned" };
                self.options.cluster.inspect(|cluster| cluster.note(&format!("{} {result}", step.id)));
            }
        }
        self.run.on(match self.last.insert(report) {
            Ok(report) => RunEvent::CarriedOut { outcome: &report.outcome, lease_lost: report.lease_lost.as_ref() },
            Err(_) => RunEvent::Rejected,
        })
    }

    async fn sync(&mut self, hosts: &BTreeSet<NodeName>) -> Vec<RunCommand> {
        for provider in self.providers {
            for failure in provider.sync(hosts).await {
                self.emit_event(&Event::Unsynced(&failure));
            }
        }
        self.run.on(RunEvent::Synced)
    }

    async fn release(&mut self) -> Vec<RunCommand> {
        if let Some(lease) = self.lease.take() {
            lease.release().await;
        }
        if let Some(Ok(report)) = &self.last {
            (self.options.events)(&Event::CarriedOut(report));
        }
        self.run.on(RunEvent::Released)
    }

    fn report(self, end: RunEnd) -> Result<Report, ApplyError> {
        match (end, self.planned, self.last) {
            (RunEnd::Refused(refused), ..) => Err(ApplyError::Refused(refused)),
            (RunEnd::Unfenced(fenced), ..) => Err(ApplyError::Unfenced(earlier::obstacles(&fenced))),
            (_, _, Some(Err(error))) => Err(ApplyError::Rejected(error)),
            (end, Some((observed, plan)), last) => {
                (self.options.events)(&Event::Finished(&observed));
                Ok(Report { end, plan, last: last.and_then(Result::ok) })
            }
            (_, None, _) => unreachable!("a run that is over has planned"),
        }
    }
}

/// Carries out a step that uncordons a node, if the lease still allows it.
async fn uncordon(providers: &[Arc<dyn Provider>], lease: &Lease, cx: &Context, step: &Step) -> Option<Applied> {
    let cx = Context { epoch: lease.epoch_for(step.node()?).await.ok()?, ..cx.clone() };
    providers.iter().find(|provider| provider.claims(&step.subject))?.apply(&cx, step).await.ok()
}

/// Refuses new hosts that can't reach each other or don't run FMP's programs. A plan that is blocked or empty changes no host, so
/// it needs no trial: the hosts may be foreign.
async fn try_out_new_hosts(
    spec: &Spec,
    providers: &[Arc<dyn Provider>],
    observed: &Observed,
    plan: &Plan,
) -> Result<(), ApplyError> {
    if plan.standing() != Standing::Steps {
        return Ok(());
    }
    let unfit = super::try_out(spec, observed, providers).await;
    if unfit.is_empty() { Ok(()) } else { Err(ApplyError::Unfit(unfit)) }
}
