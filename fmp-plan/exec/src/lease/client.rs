//! Takes and renews the lease for a run.
//!
//! [`LeaseClient`] is a state machine without I/O: each event gives one command, whose result is the next event. Before each
//! command to a host, [`LeaseClient::permits`] says whether the lease still allows this command. All times are milliseconds of
//! one clock, which also runs while the process or its computer is suspended.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::NodeName;
use fmp_plan::step::Subject;

use super::{Answer, Glance, LeaseRecord, Refused, covers, decide, next_epoch};
use crate::{Effect, Failure, FailureKind, Retry};

/// The time between two renewals in milliseconds. Five renewals in a row can fail before the lease expires.
const RENEWAL_MS: u64 = 5_000;

/// The time between two attempts to take the lease, in milliseconds, while machines are being created or switched on.
const RETRY_PAUSE_MS: u64 = 1_000;

/// The time limit for new machines to answer, in milliseconds. The step that starts a machine has the same limit.
const MACHINES_TIMEOUT_MS: u64 = 600_000;

/// The lease of one run.
#[derive(Debug, Clone)]
pub struct LeaseClient {
    mains: BTreeSet<NodeName>,
    /// The record of this run. Its epoch is 0 until one is chosen.
    record: LeaseRecord,
    /// The newest epoch that any host has reported before this run.
    newest_reported: u64,
    /// Mains that are known to be switched off.
    off: BTreeSet<NodeName>,
    /// Whether to take the lease only before the first step on a host, since too few mains exist yet.
    is_deferred: bool,
    /// Whether the lease of a dead process was already released. This is done only once.
    has_evicted: bool,
    stage: Stage,
    /// The time when the mains were last asked to grant the lease.
    asked_ms: u64,
    /// The time of the last request that the mains granted.
    granted_ms: Option<u64>,
    lost: Option<Refused>,
}

/// The event that the client waits for.
#[derive(Debug, Clone)]
enum Stage {
    /// The lease was not requested yet.
    Idle,
    /// All mains were asked whether the lease is free.
    Glancing(Attempt),
    /// One main was asked to grant the lease. The mains in `left` follow one by one, beginning with the last.
    OneByOne { until_ms: u64, left: Vec<NodeName> },
    /// All mains were asked to grant the lease.
    Taking(Attempt),
    /// Some mains granted the lease and others did not, so the lease is being released.
    Releasing(Attempt, Refused),
    /// The driver checks whether the process that holds the lease has ended.
    FindingHolder(Refused),
    /// The lease of a dead process is being released.
    Evicting,
    /// Too few mains answer yet, so the client tries again at `due_ms`.
    Pausing { until_ms: u64, due_ms: u64 },
    /// The run holds the lease, which is renewed next at this time.
    Held { due_ms: u64 },
    /// The mains were asked to renew the lease.
    Renewing,
    /// The lease was refused or lost.
    Over,
}

/// The time limit for taking the lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Attempt {
    /// The lease has to be granted now, since the run can't start without it.
    Now,
    /// The lease has to be granted as soon as enough machines answer, and before this time.
    Deferred { until_ms: u64 },
}

/// An event that the driver sends to the client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LeaseEvent {
    /// The run starts.
    Started,
    /// A step on a host waits for the lease: see [`Permit::Wait`].
    Needed,
    /// The answers to [`LeaseCommand::Glance`].
    Glances(BTreeMap<NodeName, Glance>),
    /// The answers to [`LeaseCommand::Take`].
    Answers(BTreeMap<NodeName, Answer>),
    /// The result of [`LeaseCommand::FindHolder`].
    Holder(HolderState),
    /// [`LeaseCommand::Release`] is done.
    Released,
    /// The time of [`LeaseCommand::Wait`] has come.
    Wake,
}

/// Whether a process that holds a lease still runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HolderState {
    /// The process has certainly ended.
    Ended,
    /// The process may still run. This is also the answer for a process on another computer, for example.
    MayRun,
}

/// A command from the client to the driver.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LeaseCommand {
    /// Ask these mains whether the lease is free, then send [`LeaseEvent::Glances`].
    Glance(BTreeSet<NodeName>),
    /// Ask these mains to grant or renew the lease, then send [`LeaseEvent::Answers`].
    Take(BTreeSet<NodeName>, LeaseRecord),
    /// Find out whether the process in this record has ended, then send [`LeaseEvent::Holder`].
    FindHolder(LeaseRecord),
    /// Release this lease on all mains, then send [`LeaseEvent::Released`].
    Release(LeaseRecord),
    /// Let the run start or continue. If a time is given, send [`LeaseEvent::Wake`] at this time. As soon as a step waits for
    /// the lease, send [`LeaseEvent::Needed`].
    Wait(Option<u64>),
    /// Do nothing more, since the lease was refused or lost. [`LeaseClient::lost`] contains the reason.
    Stop,
}

/// Whether the lease allows a step to start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Permit {
    /// The step may start, and its command contains this epoch. The epoch is 0 if there is no lease yet: steps on machines
    /// need none.
    Begin(u64),
    /// The step has to wait until the lease is taken. Send [`LeaseEvent::Needed`], then ask again after each event.
    Wait,
}

impl LeaseClient {
    /// Creates a client for the lease on `mains`, for the run in `record`. `newest_reported` is the newest epoch that any host
    /// has reported.
    pub fn new(mains: BTreeSet<NodeName>, record: LeaseRecord, newest_reported: u64) -> Self {
        Self {
            mains,
            record: LeaseRecord { epoch: 0, ..record },
            newest_reported,
            off: BTreeSet::new(),
            is_deferred: false,
            has_evicted: false,
            stage: Stage::Idle,
            asked_ms: 0,
            granted_ms: None,
            lost: None,
        }
    }

    /// Sets the mains that are known to be switched off. If the other mains are too few to grant the lease, the run starts
    /// without the lease, and takes it before the first step on a host.
    #[must_use]
    pub(crate) fn with_mains_off(self, off: BTreeSet<NodeName>) -> Self {
        Self { off, ..self }
    }

    /// Lets the run start without the lease, and take it before the first step on a host. This is for a cluster without any
    /// main yet.
    #[must_use]
    pub fn deferred(self) -> Self {
        Self { is_deferred: true, ..self }
    }

    /// Returns the mains that store the lease.
    pub const fn mains(&self) -> &BTreeSet<NodeName> {
        &self.mains
    }

    /// Returns whether the lease was granted.
    pub const fn is_taken(&self) -> bool {
        self.granted_ms.is_some()
    }

    /// Returns the record of this run. Its epoch is 0 until one is chosen.
    pub const fn record(&self) -> &LeaseRecord {
        &self.record
    }

    /// Returns why the lease was refused or lost, if it was.
    pub const fn lost(&self) -> Option<&Refused> {
        self.lost.as_ref()
    }

    /// Returns whether a step on `subject` may start now. Has to be called just before the step's command is sent: since the
    /// last check, this process may have been suspended while another run took over.
    ///
    /// Machines may be created and switched on without a lease, since before that no main can store one. Two runs can't create
    /// the same machine, because the environment has only one machine of each name.
    ///
    /// # Errors
    /// Fails if the lease may have expired and has to be renewed first, or if another run has the lease. No command was sent
    /// in this case.
    pub fn permits(&self, subject: &Subject, now_ms: u64) -> Result<Permit, Failure> {
        if let Some(refused) = &self.lost {
            return Err(failure_before_start(Retry::Never, refused.to_string()));
        }
        match (self.granted_ms, subject) {
            (None, Subject::Machine(_)) => Ok(Permit::Begin(0)),
            (None, Subject::Host(_) | Subject::Cluster) => Ok(Permit::Wait),
            (Some(granted_ms), _) if covers(granted_ms, now_ms) => Ok(Permit::Begin(self.record.epoch)),
            (Some(_), _) => {
                let what =
                    "this run was suspended for so long that its lease may have expired; waiting for its renewal";
                Err(failure_before_start(Retry::Later, what.to_owned()))
            }
        }
    }

    /// Handles an event and returns the next command. After an unexpected event, the client continues to wait for the same
    /// thing.
    pub fn on(&mut self, now_ms: u64, event: LeaseEvent) -> LeaseCommand {
        match (self.stage.clone(), event) {
            (Stage::Idle, LeaseEvent::Started) if !self.is_deferred => self.ask_if_free(Attempt::Now, now_ms),
            (Stage::Idle, LeaseEvent::Needed) => self.try_deferred(now_ms + MACHINES_TIMEOUT_MS, now_ms),
            (Stage::Glancing(attempt), LeaseEvent::Glances(glances)) => {
                match next_epoch(&glances, self.newest_reported) {
                    Ok(epoch) => {
                        self.record.epoch = epoch;
                        self.request_first(attempt, now_ms)
                    }
                    Err(refused) => self.handle_refusal(attempt, refused, now_ms),
                }
            }
            (Stage::OneByOne { until_ms, left }, LeaseEvent::Answers(answers)) => match decide(&answers) {
                Ok(()) => self.request_from_all(Attempt::Deferred { until_ms }, now_ms),
                Err(Refused::NoMajority { .. }) => self.request_from_next(until_ms, left, now_ms),
                Err(refused) => self.handle_refusal(Attempt::Deferred { until_ms }, refused, now_ms),
            },
            (Stage::Taking(attempt), LeaseEvent::Answers(answers)) => match decide(&answers) {
                Ok(()) => self.handle_grant(now_ms),
                Err(refused) => self.handle_refusal(attempt, refused, now_ms),
            },
            (Stage::Releasing(attempt, refused), LeaseEvent::Released) => self.give_up(attempt, refused),
            (Stage::FindingHolder(Refused::Held(holding)), LeaseEvent::Holder(HolderState::Ended)) => {
                self.has_evicted = true;
                self.enter(Stage::Evicting, LeaseCommand::Release(holding.record))
            }
            (Stage::FindingHolder(refused), LeaseEvent::Holder(_)) => self.end_without_lease(refused),
            (Stage::Evicting, LeaseEvent::Released) => self.ask_if_free(Attempt::Now, now_ms),
            (Stage::Pausing { until_ms, due_ms }, LeaseEvent::Wake) => {
                // If the process was suspended during the pause, the time limit is extended by the delay.
                self.try_deferred(until_ms + now_ms.saturating_sub(due_ms), now_ms)
            }
            (Stage::Held { .. }, LeaseEvent::Wake) => self.request_lease(Stage::Renewing, self.mains.clone(), now_ms),
            (Stage::Renewing, LeaseEvent::Answers(answers)) => self.handle_renewal_answers(&answers, now_ms),
            (Stage::Pausing { due_ms, .. } | Stage::Held { due_ms }, _) => LeaseCommand::Wait(Some(due_ms)),
            (Stage::Over, _) => LeaseCommand::Stop,
            _ => LeaseCommand::Wait(None),
        }
    }

    fn enter(&mut self, stage: Stage, command: LeaseCommand) -> LeaseCommand {
        self.stage = stage;
        command
    }

    fn ask_if_free(&mut self, attempt: Attempt, now_ms: u64) -> LeaseCommand {
        self.asked_ms = now_ms;
        self.record.epoch = 0;
        self.enter(Stage::Glancing(attempt), LeaseCommand::Glance(self.mains.clone()))
    }

    fn request_lease(&mut self, stage: Stage, mains: BTreeSet<NodeName>, now_ms: u64) -> LeaseCommand {
        self.asked_ms = now_ms;
        self.enter(stage, LeaseCommand::Take(mains, self.record.clone()))
    }

    fn request_from_all(&mut self, attempt: Attempt, now_ms: u64) -> LeaseCommand {
        self.request_lease(Stage::Taking(attempt), self.mains.clone(), now_ms)
    }

    /// Tries to take the lease while machines are being started.
    fn try_deferred(&mut self, until_ms: u64, now_ms: u64) -> LeaseCommand {
        let attempt = Attempt::Deferred { until_ms };
        // The epoch is chosen only once. With another epoch, mains that have already granted the lease would take this run for
        // another one.
        if self.record.epoch == 0 { self.ask_if_free(attempt, now_ms) } else { self.request_first(attempt, now_ms) }
    }

    /// Asks the mains to grant the lease. While machines are being started, the mains are asked one by one. If two runs asked
    /// all mains at the same time, each run might get the lease on some of them. In this order, one run gets the first main
    /// and then all others.
    fn request_first(&mut self, attempt: Attempt, now_ms: u64) -> LeaseCommand {
        match attempt {
            Attempt::Now => self.request_from_all(attempt, now_ms),
            Attempt::Deferred { until_ms } => {
                self.request_from_next(until_ms, self.mains.iter().rev().cloned().collect(), now_ms)
            }
        }
    }

    fn request_from_next(&mut self, until_ms: u64, mut left: Vec<NodeName>, now_ms: u64) -> LeaseCommand {
        match left.pop() {
            Some(main) => self.request_lease(Stage::OneByOne { until_ms, left }, [main].into(), now_ms),
            None => self.request_from_all(Attempt::Deferred { until_ms }, now_ms),
        }
    }

    fn handle_grant(&mut self, now_ms: u64) -> LeaseCommand {
        self.granted_ms = Some(self.asked_ms);
        self.schedule_renewal(now_ms)
    }

    /// Schedules the next renewal: [`RENEWAL_MS`] after the last request, or now if the answers took longer.
    fn schedule_renewal(&mut self, now_ms: u64) -> LeaseCommand {
        let due_ms = now_ms.max(self.asked_ms + RENEWAL_MS);
        self.enter(Stage::Held { due_ms }, LeaseCommand::Wait(Some(due_ms)))
    }

    fn handle_renewal_answers(&mut self, answers: &BTreeMap<NodeName, Answer>, now_ms: u64) -> LeaseCommand {
        match decide(answers) {
            Ok(()) => self.handle_grant(now_ms),
            // Enough mains may answer again before the lease expires.
            Err(Refused::NoMajority { .. }) if self.granted_ms.is_some_and(|granted| covers(granted, now_ms)) => {
                self.schedule_renewal(now_ms)
            }
            Err(refused) => self.end_without_lease(refused),
        }
    }

    fn handle_refusal(&mut self, attempt: Attempt, refused: Refused, now_ms: u64) -> LeaseCommand {
        match (attempt, &refused) {
            (Attempt::Deferred { until_ms }, Refused::NoMajority { .. }) if now_ms < until_ms => {
                let due_ms = now_ms.max(self.asked_ms + RETRY_PAUSE_MS);
                self.enter(Stage::Pausing { until_ms, due_ms }, LeaseCommand::Wait(Some(due_ms)))
            }
            // No main was asked to grant the lease yet, so none has to release it.
            _ if self.record.epoch == 0 => self.give_up(attempt, refused),
            _ => self.enter(Stage::Releasing(attempt, refused), LeaseCommand::Release(self.record.clone())),
        }
    }

    fn give_up(&mut self, attempt: Attempt, refused: Refused) -> LeaseCommand {
        match &refused {
            _ if attempt != Attempt::Now => self.end_without_lease(refused),
            Refused::Held(holding) if !self.has_evicted => {
                let holder = holding.record.clone();
                self.enter(Stage::FindingHolder(refused), LeaseCommand::FindHolder(holder))
            }
            _ if refused.ends_with_power(|main| self.off.contains(main)) => {
                (self.record.epoch, self.is_deferred) = (0, true);
                self.enter(Stage::Idle, LeaseCommand::Wait(None))
            }
            _ => self.end_without_lease(refused),
        }
    }

    fn end_without_lease(&mut self, refused: Refused) -> LeaseCommand {
        self.lost = Some(refused);
        self.enter(Stage::Over, LeaseCommand::Stop)
    }
}

fn failure_before_start(retry: Retry, what: String) -> Failure {
    Failure { effect: Effect::None, retry, kind: FailureKind::Other(what), source: None }
}

#[cfg(test)]
mod tests;
