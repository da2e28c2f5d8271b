//! Makes the plan for the hop of an upgrade that comes next. Without an upgrade this is the plan for the wanted state.
//!
//! A hop begins only after the hop before it has no steps left. So everything that a version needs, such as rights in the API, exists
//! before this version starts.

mod position;
mod restore;

use std::sync::Arc;

use fmp_core::{
    manifest::Unread,
    observed::{Details, Observed},
    role::{self, LowerError, Lowered},
    spec::Spec,
    upgrade::{Hop, Part, Route, release_numbers},
};

use self::position::Position;
pub(crate) use self::position::next_hops;
pub use self::restore::{RestoreAdvice, advice_for_restore};
use crate::{
    Inputs, Plan, Standing,
    diff::Release,
    dry_run,
    plan::Note,
    safety::{EtcdReleases, begins_minor_upgrade},
    verdict::{self, Checkout, Verdict},
};

const SUBJECT_OF_NOTES: &str = "upgrade";

/// How the note of a hop begins. The formats of plans have no field for the hop.
const HOP: &str = "hop ";

/// The wanted state of a cluster, and the route to it.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Goal<'a> {
    /// The parsed `cluster.toml`.
    pub spec: &'a Spec,
    /// The route to this specification.
    pub route: &'a Route,
    /// Files in folders of manifests that could not be read.
    pub unread: &'a Unread,
    /// Whether the files have the commit that was applied last.
    pub checkout: Checkout,
}

/// A function that returns the wanted resources for the position and the specification of a hop.
#[doc(hidden)]
pub type Lower<'a> = &'a dyn Fn(usize, &Spec) -> Result<Arc<Lowered>, LowerError>;

/// The result of planning: the plan for one hop of a route, and the verdict on it.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct HopPlan {
    /// The position of the hop in [`Route::hops`].
    pub hop: usize,
    /// Whether no unit has the version of this hop yet.
    pub begins_hop: bool,
    /// The plan.
    pub plan: Plan,
    /// Whether the plan may be carried out.
    pub verdict: Verdict,
}

impl HopPlan {
    /// The state of the cluster. A plan that its verdict refuses is blocked, whatever steps it has.
    pub fn standing(&self) -> Standing {
        if self.verdict.refuses() { Standing::Blocked } else { self.plan.standing() }
    }

    /// The last hop of `route` that the cluster has begun before this plan. It may be unfinished.
    pub fn present<'a>(&self, route: &'a Route) -> &'a Hop {
        &route.hops()[self.hop.saturating_sub(self.begins_hop.into())]
    }
}

impl<'a> Goal<'a> {
    /// Collects the inputs of plans that do not depend on an observation.
    pub const fn new(spec: &'a Spec, route: &'a Route, unread: &'a Unread) -> Self {
        Self { spec, route, unread, checkout: Checkout::Current }
    }

    /// Says whether the files have the commit that was applied last. By default they have it.
    #[must_use]
    pub const fn with_checkout(self, checkout: Checkout) -> Self {
        Self { checkout, ..self }
    }

    /// Makes the next plan on the route, with its verdict.
    ///
    /// # Errors
    /// The bundle lacks a program or an image that the cluster needs.
    pub fn plan(self, observed: &Observed, details: &Details) -> Result<HopPlan, LowerError> {
        self.plan_from(observed, details, self.lower(observed))
    }

    /// Returns a function that computes the wanted resources of a hop.
    #[doc(hidden)]
    pub fn lower(self, observed: &Observed) -> impl Fn(usize, &Spec) -> Result<Arc<Lowered>, LowerError> {
        move |hop, spec| role::lower(spec, &self.route.hops()[hop].lock, observed).map(Arc::new)
    }

    /// Like [`plan`](Self::plan), for a caller that keeps wanted resources. `lower` gets the position and the specification of a hop.
    ///
    /// # Errors
    /// The errors of `lower`.
    pub fn plan_from(
        self,
        observed: &Observed,
        details: &Details,
        lower: impl Fn(usize, &Spec) -> Result<Arc<Lowered>, LowerError>,
    ) -> Result<HopPlan, LowerError> {
        self.judge(self.draft(observed, details, &lower)?, observed, details, &lower)
    }

    /// Makes the next plan. Its verdict is complete only after [`judge`](Self::judge).
    ///
    /// # Errors
    /// The errors of `lower`.
    #[doc(hidden)]
    pub fn draft(self, observed: &Observed, details: &Details, lower: Lower<'_>) -> Result<HopPlan, LowerError> {
        let checkout = self.checkout.unless_superseded(self.spec, observed);
        let mut planned =
            Goal { unread: &checkout.unread(self.unread, observed), ..self }.next_plan(observed, details, lower)?;
        planned.plan.consents.extend(verdict::consents(self.spec, &planned));
        checkout.guard(self.spec, observed, &mut planned);
        Ok(planned)
    }

    fn next_plan(self, observed: &Observed, details: &Details, lower: Lower<'_>) -> Result<HopPlan, LowerError> {
        let hops = self.route.hops();
        let running = position::etcd_releases(self.spec, hops, observed, details);
        let at @ Position { reached, is_complete } = position::position(self.spec, hops, observed, &running);
        let plan_for = |hop: usize| -> Result<HopPlan, LowerError> {
            let spec = hops[hop].spec_with_charts_for(self.spec, at.control_plane(hops));
            let Lowered { desired, waiting } = &*lower(hop, &spec)?;
            let inputs = Inputs { spec: &spec, bundle: self.route.bundle(), desired, silent: waiting, observed };
            let etcd = EtcdReleases { wanted: hops[hop].etcd().to_owned(), running: running.clone() };
            let containerd = hops[hop].lock.entry("containerd").and_then(|entry| release_numbers(&entry.version));
            let has_containerd_2 = containerd.is_some_and(|[major, ..]| major >= 2);
            let dry_runs = dry_run::usable(&spec, observed, details);
            let machines = details.of_machines();
            let release = Release { etcd, has_containerd_2, has_later_hops: hop + 1 < hops.len(), dry_runs, machines };
            let mut plan = crate::plan_with_release(inputs, self.unread, &release);
            let has_arrived = !release.has_later_hops && hop == reached && is_complete;
            if !self.route.is_direct() && !has_arrived {
                plan.notes.splice(0..0, notes(hops, hop));
            }
            // A cluster may be one minor version older than the first hop.
            let begins_hop =
                hop > reached || (hop == 0 && !self.route.is_direct() && begins_minor_upgrade(&spec, observed));
            let lacking = if plan.standing() == Standing::InSync {
                Vec::new()
            } else {
                verdict::lacking_texts(desired, observed)
            };
            Ok(HopPlan { hop, begins_hop, plan, verdict: Verdict { lacking, ..Verdict::default() } })
        };
        let Some(next_hop) = hops.get(reached + 1).filter(|_| is_complete) else { return plan_for(reached) };
        // The plan for the present hop would undo what an interrupted run has prepared for the next one, such as a drain.
        let prepared =
            match position::is_delivered(self.spec, next_hop, observed).then(|| plan_for(reached + 1)).transpose()? {
                Some(next) if next.plan.waiting.is_empty() => return Ok(next),
                other => other,
            };
        let present = plan_for(reached)?;
        if !present.plan.steps.is_empty() {
            return Ok(present);
        }
        let mut next = prepared.map_or_else(|| plan_for(reached + 1), Ok)?;
        // Steps that leave the cluster at the present hop would be undone by the plan for that hop.
        if !next.plan.waiting.is_empty() && !position::is_reached_by(next_hop, &next.plan) {
            next.plan.hold("this hop can begin");
        }
        Ok(next)
    }
}

/// The notes that tell a reviewer where the plan for the hop `at` is on the route.
fn notes(hops: &[Hop], at: usize) -> Vec<Note> {
    let last = hops.len() - 1;
    let whole = format!("from {} to {}", hops[0].control_plane, hops[last].control_plane);
    let this = match at {
        0 => format!("{last} hops {whole} follow after this plan"),
        _ => format!("{HOP}{at} of {last} {whole}: {}", describe(&hops[at - 1], &hops[at])),
    };
    let later: Vec<String> = hops[at..].windows(2).map(|pair| describe(&pair[0], &pair[1])).collect();
    let later = (!later.is_empty()).then(|| format!("later plans: {}", later.join("; ")));
    [this].into_iter().chain(later).map(|what| Note { about: SUBJECT_OF_NOTES.to_owned(), what }).collect()
}

/// The hop to which `plan` belongs, in words. `None` if the plan is not part of an upgrade with several hops.
pub fn hop_of(plan: &Plan) -> Option<&str> {
    plan.notes.iter().find(|note| note.about == SUBJECT_OF_NOTES).map(|note| note.what.as_str())
}

/// Like [`hop_of`], without the plan that comes before the first hop.
pub(crate) fn change_of_hop(plan: &Plan) -> Option<&str> {
    hop_of(plan).filter(|words| words.starts_with(HOP))
}

/// What `hop` changes in a cluster that has the versions of `before`, such as `etcd 3.5.36 to 3.6.17`.
pub fn describe(before: &Hop, hop: &Hop) -> String {
    match hop.part {
        Part::ControlPlane => format!("control plane {} to {}", before.control_plane, hop.control_plane),
        Part::Etcd => format!("etcd {} to {}", before.etcd(), hop.etcd()),
        _ => format!("nodes {} to {}", before.kubelets, hop.kubelets),
    }
}
