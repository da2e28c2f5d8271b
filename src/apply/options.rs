//! The options of a run, and the events that it reports.

use std::{fmt, path::PathBuf};

use fmp_core::{manifest::Unread, observed::Observed};
use fmp_exec::{
    Failure, Limits, Progress,
    lease::LeaseRecord,
    run::{Approval, RunNews},
};
use fmp_plan::Plan;
use fmp_providers::driver;
use tokio::sync::mpsc;

use crate::{Cluster, review::Reviewed};

/// Something that happened during [`apply`](super::apply()).
#[derive(Debug)]
#[non_exhaustive]
pub enum Event<'a> {
    /// An earlier run died without releasing its lease, and this run has taken it.
    TookOver(&'a LeaseRecord),
    /// The plan that is being carried out has made progress.
    Progress(&'a Progress),
    /// A host did not confirm that it has written everything to its disk.
    Unsynced(&'a Failure),
    /// A plan was carried out, completely or as far as possible.
    CarriedOut(&'a driver::Report),
    /// The plan that is carried out next belongs to an upgrade with several hops. The text says which hop it is.
    Hop(&'a str),
    /// Something happened between two plans.
    Run(RunNews),
    /// The run is over. The last plan was made from this observation.
    Finished(&'a Observed),
}

/// A function that says what a person has to do first if the files of a run are older than those that were applied last.
pub type NewerFiles<'a> = Box<dyn Fn(&Observed) -> Option<String> + Send + 'a>;

/// The options of a run.
#[non_exhaustive]
pub struct Options<'a> {
    /// The first plan, and the observation from which it was made. `None`: the run observes and plans by itself.
    pub first: Option<(Observed, Plan)>,
    /// Which plans may be carried out.
    pub approval: Approval,
    /// Files in folders of manifests that could not be read. Objects that may be defined there are not deleted.
    pub unread: Unread,
    /// While this function returns something for the newest observation, nothing is deleted because it is missing in the files.
    pub newer_files: NewerFiles<'a>,
    /// How many steps may run at the same time, and how often each step is tried.
    pub limits: Limits,
    /// The file to which events are appended.
    pub journal: Option<PathBuf>,
    /// Receives a message for each request to stop.
    pub interrupts: mpsc::Receiver<()>,
    /// Whether to wait some seconds for an API that does not answer right after a plan.
    pub waits_for_api: bool,
    /// The function that is called for every event.
    pub events: Box<dyn FnMut(&Event<'_>) + Send + 'a>,
    /// The cluster whose checkout is compared before each plan, and that gets the warnings.
    pub(super) cluster: Option<&'a Cluster>,
    /// What was reviewed. The run ends before a plan that does more.
    pub(super) reviewed: Option<Reviewed>,
}

impl<'a> Options<'a> {
    /// Options with which every plan is carried out, without a journal and without requests to stop. `events` is called for
    /// every event.
    pub fn new(events: impl FnMut(&Event<'_>) + Send + 'a) -> Self {
        Self {
            first: None,
            approval: Approval::EveryPlan,
            unread: Unread::default(),
            newer_files: Box::new(|_| None),
            limits: Limits::default(),
            journal: None,
            interrupts: Self::no_interrupts(),
            waits_for_api: true,
            events: Box::new(events),
            cluster: None,
            reviewed: None,
        }
    }

    /// A channel that never receives a request to stop.
    pub(super) fn no_interrupts() -> mpsc::Receiver<()> {
        mpsc::channel(1).1
    }
}

impl Default for Options<'_> {
    fn default() -> Self {
        Self::new(|_| {})
    }
}

impl fmt::Debug for Options<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { first, approval, limits, journal, waits_for_api, .. } = self;
        f.debug_struct("Options")
            .field("first", first)
            .field("approval", approval)
            .field("limits", limits)
            .field("journal", journal)
            .field("waits_for_api", waits_for_api)
            .finish_non_exhaustive()
    }
}
