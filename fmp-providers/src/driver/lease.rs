//! Takes the lease on the mains and renews the lease while a run lasts.
//!
//! This module sends the requests to the mains and reads the clock. [`LeaseClient`] decides which mains to ask, when to ask them,
//! and what their answers mean.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use fmp_core::NodeName;
pub use fmp_exec::provider::LeaseStore;
use fmp_exec::{
    Effect, Failure, FailureKind, Retry,
    lease::{
        Answer, EXPIRY_MS, Glance, LeaseRecord, Refused,
        client::{HolderState, LeaseClient, LeaseCommand, LeaseEvent, Permit},
    },
};
use fmp_plan::step::Subject;
use rustix::time::{ClockId, clock_gettime};
use tokio::{
    sync::{Notify, watch},
    task::{JoinHandle, JoinSet},
    time::timeout,
};

/// How long a lease lasts after its last renewal.
pub const EXPIRY: Duration = Duration::from_millis(EXPIRY_MS);

/// The time limit for the answer of one main. Two renewals are due in this time, so a later answer is useless.
const ANSWER_LIMIT: Duration = Duration::from_secs(10);

/// The lease store of each main.
pub type Stores = BTreeMap<NodeName, Arc<dyn LeaseStore>>;

/// A function that returns the time in milliseconds. The clock must keep running while the process is stopped or the computer
/// sleeps.
type Clock = fn() -> u64;

/// Returns the milliseconds since this computer was booted, including sleep. Setting the computer's time does not change the
/// result.
pub(super) fn since_boot_ms() -> u64 {
    let time = clock_gettime(ClockId::Boottime);
    let (seconds, nanoseconds) = (time.tv_sec.unsigned_abs(), time.tv_nsec.unsigned_abs());
    seconds * 1_000 + nanoseconds / 1_000_000
}

/// A lease that a background task renews. A dropped lease is no longer renewed and expires.
#[derive(Debug)]
pub struct Lease {
    hold: Hold,
    renewal: JoinHandle<()>,
}

/// The run's view of its lease: whether the lease is lost, and whether a step may begin.
#[derive(Debug, Clone)]
pub struct Hold {
    pub(super) lost: watch::Receiver<Option<Refused>>,
    /// Receives a message after each event of the client. The channel closes when the lease is given up.
    changed: watch::Receiver<()>,
    shared: Arc<SharedLease>,
}

/// Data that the run shares with the task that renews the lease.
#[derive(Debug)]
struct SharedLease {
    stores: Stores,
    clock: Clock,
    client: Mutex<LeaseClient>,
    /// Notified when a step waits until the lease is taken.
    needed: Notify,
    lost: watch::Sender<Option<Refused>>,
}

/// A function that finds out whether the process that holds a lease has ended.
pub type FindHolder<'a> = &'a mut (dyn FnMut(&LeaseRecord) -> HolderState + Send);

impl Hold {
    /// Returns the run's view of the lease, and the sender that notifies the run of each change.
    fn new(clock: Clock, stores: Stores, client: LeaseClient) -> (Self, watch::Sender<()>) {
        let ((tell, lost), (tell_change, changed)) = (watch::channel(None), watch::channel(()));
        let (client, needed) = (Mutex::new(client), Notify::new());
        let shared = Arc::new(SharedLease { stores, clock, client, needed, lost: tell });
        (Self { lost, changed, shared }, tell_change)
    }

    /// Returns the time by the lease's clock, in milliseconds.
    pub(super) fn now_ms(&self) -> u64 {
        (self.shared.clock)()
    }

    /// Returns the epoch for the command of a step on `subject`, as [`LeaseClient::permits`] does. If the step needs the lease,
    /// waits until the lease is taken. Every step calls this function just before it sends its command.
    ///
    /// # Errors
    /// The lease may have expired and must be renewed first, or another run has the lease. No command was sent to a host.
    pub(super) async fn permits(&self, subject: &Subject) -> Result<u64, Failure> {
        let mut changed = self.changed.clone();
        let permit = || self.shared.client().permits(subject, (self.shared.clock)());
        if let Permit::Begin(epoch) = permit()? {
            return Ok(epoch);
        }
        self.shared.needed.notify_one();
        loop {
            let is_kept = changed.changed().await.is_ok();
            if let Permit::Begin(epoch) = permit()? {
                return Ok(epoch);
            }
            if !is_kept {
                let kind = FailureKind::Other("this run no longer has the lease".to_owned());
                return Err(Failure { effect: Effect::None, retry: Retry::Never, kind, source: None });
            }
        }
    }
}

impl SharedLease {
    fn client(&self) -> MutexGuard<'_, LeaseClient> {
        self.client.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn on(&self, event: LeaseEvent) -> LeaseCommand {
        let (command, lost) = {
            let mut client = self.client();
            (client.on((self.clock)(), event), client.lost().cloned())
        };
        if lost.is_some() {
            self.lost.send_replace(lost);
        }
        command
    }

    /// Carries out the client's commands until the run can begin or the lease is refused. Returns the client's next command,
    /// which is to wait or to stop.
    async fn begin(&self, find: FindHolder<'_>) -> LeaseCommand {
        let mut command = self.on(LeaseEvent::Started);
        loop {
            let event = match command {
                LeaseCommand::Wait(_) | LeaseCommand::Stop => return command,
                LeaseCommand::FindHolder(holder) => LeaseEvent::Holder(find(&holder)),
                command => self.ask(command).await,
            };
            command = self.on(event);
        }
    }

    /// Carries out the client's commands until the lease is lost. Notifies the run through `changed` after each event.
    async fn keep(&self, mut command: LeaseCommand, changed: watch::Sender<()>) {
        while command != LeaseCommand::Stop {
            let event = self.ask(command).await;
            command = self.on(event);
            changed.send_replace(());
        }
    }

    async fn ask(&self, command: LeaseCommand) -> LeaseEvent {
        match command {
            LeaseCommand::Glance(mains) => LeaseEvent::Glances(glance(&self.of(&mains)).await),
            LeaseCommand::Take(mains, record) => LeaseEvent::Answers(take(&self.of(&mains), &record).await),
            LeaseCommand::Release(record) => {
                release(&self.stores, &record).await;
                LeaseEvent::Released
            }
            LeaseCommand::Wait(Some(due_ms)) => {
                let pause = Duration::from_millis(due_ms.saturating_sub((self.clock)()));
                let needed = timeout(pause, self.needed.notified()).await;
                needed.map_or(LeaseEvent::Wake, |()| LeaseEvent::Needed)
            }
            LeaseCommand::Wait(None) | LeaseCommand::Stop => {
                self.needed.notified().await;
                LeaseEvent::Needed
            }
            LeaseCommand::FindHolder(_) => LeaseEvent::Holder(HolderState::MayRun),
        }
    }

    fn of(&self, mains: &BTreeSet<NodeName>) -> Stores {
        self.stores
            .iter()
            .filter(|(main, _)| mains.contains(*main))
            .map(|(main, one)| (main.clone(), one.clone()))
            .collect()
    }
}

impl Lease {
    /// Takes the lease on a majority of the mains. The epoch of the lease becomes greater than every epoch that the mains know,
    /// and greater than `heard`, the greatest epoch observed on any host.
    ///
    /// # Errors
    /// [`Refused`]. The error names the holder of the lease if a main has reported one.
    pub async fn acquire(stores: Stores, record: LeaseRecord, heard: u64) -> Result<Self, Refused> {
        Self::acquire_with_clock(since_boot_ms, stores, record, heard).await
    }

    /// Takes the lease like [`Lease::acquire`], with another clock.
    pub(super) async fn acquire_with_clock(
        clock: Clock,
        stores: Stores,
        record: LeaseRecord,
        heard: u64,
    ) -> Result<Self, Refused> {
        let client = LeaseClient::new(stores.keys().cloned().collect(), record, heard);
        Self::begin_with_clock(clock, stores, client, &mut |_| HolderState::MayRun).await
    }

    /// Takes the lease now or later, as `client` decides. `stores` must contain every main that the client may ask. `find` finds
    /// out whether the current holder has ended.
    ///
    /// # Errors
    /// [`Refused`]. The error names the holder of the lease if a main has reported one.
    pub async fn begin(stores: Stores, client: LeaseClient, find: FindHolder<'_>) -> Result<Self, Refused> {
        Self::begin_with_clock(since_boot_ms, stores, client, find).await
    }

    async fn begin_with_clock(
        clock: Clock,
        stores: Stores,
        client: LeaseClient,
        find: FindHolder<'_>,
    ) -> Result<Self, Refused> {
        let (hold, changed) = Hold::new(clock, stores, client);
        let command = hold.shared.begin(find).await;
        let lost = hold.shared.client().lost().cloned();
        lost.map_or_else(|| Ok(Self::hold_with_renewal(hold, command, changed)), Err)
    }

    /// Returns a lease for a run that begins before a majority of the mains is running. The first step on a host takes the lease.
    /// `heard` is the greatest epoch observed on any host, as in [`Lease::acquire`].
    pub fn once_there(stores: Stores, record: LeaseRecord, heard: u64) -> Self {
        Self::once_there_with_clock(since_boot_ms, stores, record, heard)
    }

    /// Returns the same lease as [`Lease::once_there`], with another clock.
    pub(super) fn once_there_with_clock(clock: Clock, stores: Stores, record: LeaseRecord, heard: u64) -> Self {
        let client = LeaseClient::new(stores.keys().cloned().collect(), record, heard).deferred();
        let (hold, changed) = Hold::new(clock, stores, client);
        Self::hold_with_renewal(hold, LeaseCommand::Wait(None), changed)
    }

    fn hold_with_renewal(hold: Hold, command: LeaseCommand, changed: watch::Sender<()>) -> Self {
        let shared = hold.shared.clone();
        let renewal = tokio::spawn(async move { shared.keep(command, changed).await });
        Self { hold, renewal }
    }

    /// Whether the lease is taken. While the run still waits for machines, the lease is not taken.
    pub fn is_taken(&self) -> bool {
        self.hold.shared.client().is_taken()
    }

    /// Returns the record of this run as holder, with the epoch of the run's commands. The epoch is 0 before the lease is taken.
    pub fn record(&self) -> LeaseRecord {
        self.hold.shared.client().record().clone()
    }

    /// Returns the epoch for a command on `node` that belongs to no plan, as soon as the lease allows this command.
    ///
    /// # Errors
    /// Another run has the lease. No command may be sent to a host.
    pub async fn epoch_for(&self, node: &NodeName) -> Result<u64, Failure> {
        self.hold.permits(&Subject::Host(node.clone())).await
    }

    /// Returns the state of the lease for the loop that runs the plan.
    pub fn hold(&self) -> Hold {
        self.hold.clone()
    }

    /// Ends the lease of a process that has certainly ended. If the process only seems to have ended, wait until its lease
    /// expires instead.
    #[deprecated(note = "`Lease::begin` takes the lease of a dead holder over by itself")]
    pub async fn bury(stores: &Stores, holder: &LeaseRecord) {
        release(stores, holder).await;
    }

    /// Stops the renewal and releases the lease on all mains.
    pub async fn release(self) {
        self.renewal.abort();
        release(&self.hold.shared.stores, &self.record()).await;
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.renewal.abort();
    }
}

async fn glance(stores: &Stores) -> BTreeMap<NodeName, Glance> {
    ask(stores, |store| async move {
        timeout(ANSWER_LIMIT, store.glance()).await.unwrap_or_else(|_| Glance::Silent(no_answer()))
    })
    .await
}

async fn take(stores: &Stores, record: &LeaseRecord) -> BTreeMap<NodeName, Answer> {
    ask(stores, |store| {
        let record = record.clone();
        async move { timeout(ANSWER_LIMIT, store.take(&record)).await.unwrap_or_else(|_| Answer::Silent(no_answer())) }
    })
    .await
}

/// Releases the lease on all mains. If a main can't be reached, the lease expires there.
async fn release(stores: &Stores, record: &LeaseRecord) {
    ask(stores, |store| {
        let record = record.clone();
        async move { timeout(ANSWER_LIMIT, store.release(&record)).await.unwrap_or_default() }
    })
    .await;
}

fn no_answer() -> String {
    format!("no answer within {} s", ANSWER_LIMIT.as_secs())
}

/// Asks all mains the same question at the same time and returns their answers.
async fn ask<T, F>(stores: &Stores, question: impl Fn(Arc<dyn LeaseStore>) -> F) -> BTreeMap<NodeName, T>
where
    T: Send + 'static,
    F: Future<Output = T> + Send + 'static,
{
    let mut asked = JoinSet::new();
    for (main, store) in stores {
        let (main, answer) = (main.clone(), question(store.clone()));
        asked.spawn(async move { (main, answer.await) });
    }
    asked.join_all().await.into_iter().collect()
}
