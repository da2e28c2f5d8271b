//! One version of `cluster.toml` with everything that follows from it. All rounds of a simulated run share this.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

use fmp_core::{
    bundle::Lock,
    manifest::Unread,
    observed::{Details, Fact, Observation, Observed},
    role::{
        self, Given, LowerError, Lowered,
        paths::unit::{ETCD, KUBELET},
    },
    spec::Spec,
    upgrade::Route,
};
use fmp_exec::{Questions, ask, judge, provider::HostQuestions};
use fmp_plan::{
    Plan, Step,
    upgrade::{Goal, HopPlan},
    verdict::Checkout,
};

use crate::{World, world::Pace};

/// A specification, its bundle, and the questions and wanted resources that follow from them.
#[derive(Debug)]
pub struct Case {
    /// The specification of the cluster.
    pub spec: Spec,
    /// The lock of the bundle.
    pub lock: Arc<Lock>,
    /// Files in folders of manifests that contained no object of the API.
    unread: Unread,
    checkout: Checkout,
    /// The questions of the observation before a plan.
    pub(crate) questions: Questions,
    /// The questions of the observation that judges a step's safety: first for most steps, then for steps that start an empty
    /// etcd.
    safety_questions: [Questions; 2],
    /// The hops to the specification.
    pub(crate) route: Route,
    /// Wanted resources that were already computed, by their hop and the observed facts on which they depend.
    lowered: Mutex<BTreeMap<(usize, Given), Arc<Lowered>>>,
}

/// How many entries `lowered` keeps for each hop. This is enough for most rounds.
const MAX_LOWERED: usize = 8;

impl Case {
    /// Prepares a specification for simulated runs.
    ///
    /// # Errors
    /// Fails if the bundle lacks a program or image that the cluster needs.
    pub fn new(spec: Spec, lock: Arc<Lock>) -> Result<Self, LowerError> {
        let route = Route::new(&spec, &lock)?;
        let questions = ask::questions_on_route(&spec, &route)?;
        let safety_questions =
            [judge::questions_for(&questions, &spec, &[]), without_files(judge::questions_of_birth(&questions, &spec))];
        let unread = Unread::default();
        Ok(Self {
            spec,
            route,
            lock,
            unread,
            checkout: Checkout::Current,
            questions,
            safety_questions,
            lowered: Mutex::default(),
        })
    }

    /// Adds files in folders of manifests that contained no object. Plans then do not delete objects that these files may have
    /// contained.
    #[must_use]
    pub fn keeping(self, unread: Unread) -> Self {
        Self { unread, ..self }
    }

    /// Says whether the files have the commit that was applied last.
    #[must_use]
    pub fn with_checkout(self, checkout: Checkout) -> Self {
        Self { checkout, ..self }
    }

    /// The questions of the observation that judges the safety of these steps.
    pub(crate) fn safety_questions(&self, steps: &[&Step]) -> &Questions {
        let [usual, for_new_etcd] = &self.safety_questions;
        if steps.iter().any(|step| judge::gives_birth(step)) { for_new_etcd } else { usual }
    }

    /// Returns the plan that brings the observed cluster to the specification.
    ///
    /// # Errors
    /// Fails if the bundle lacks a program or image that the cluster needs.
    pub fn plan(&self, observed: &Observed) -> Result<Plan, LowerError> {
        Ok(self.plan_hop(observed, &Details::default())?.plan)
    }

    /// Like [`plan`](Self::plan), and also uses what hypervisors and BMCs have reported.
    ///
    /// # Errors
    /// Fails like [`plan`](Self::plan).
    pub fn plan_in_detail(&self, observation: &Observation) -> Result<Plan, LowerError> {
        Ok(self.plan_hop(observation, &observation.details.of_machines())?.plan)
    }

    pub(super) fn plan_hop(&self, observed: &Observed, details: &Details) -> Result<HopPlan, LowerError> {
        let lower = |hop, spec: &Spec| self.lower_hop(hop, spec, observed);
        self.goal().draft(observed, details, &lower)
    }

    /// Returns the plan with its verdict, for a cluster with the pods of `world`.
    pub(crate) fn plan_with_verdict(&self, observed: &Observation, world: &World) -> Result<HopPlan, LowerError> {
        let mut details = observed.details.clone();
        details.risks = Some(Fact::Known(world.risks()));
        self.goal().plan_from(observed, &details, |hop, spec| self.lower_hop(hop, spec, observed))
    }

    const fn goal(&self) -> Goal<'_> {
        Goal::new(&self.spec, &self.route, &self.unread).with_checkout(self.checkout)
    }

    /// Returns a simulated world in the state that `observed` describes.
    ///
    /// # Errors
    /// Fails if the bundle lacks a program or image that the cluster needs.
    pub fn mirror(&self, observed: &Observed, pace: Pace) -> Result<World, LowerError> {
        self.mirror_with(observed, &Details::default(), pace)
    }

    /// Like [`mirror`](Self::mirror), and also copies what hypervisors and BMCs have reported.
    ///
    /// # Errors
    /// Fails like [`mirror`](Self::mirror).
    pub fn mirror_in_detail(&self, observation: &Observation, pace: Pace) -> Result<World, LowerError> {
        self.mirror_with(observation, &observation.details.of_machines(), pace)
    }

    fn mirror_with(&self, observed: &Observed, details: &Details, pace: Pace) -> Result<World, LowerError> {
        let hops = self.route.hops();
        let hop = if self.route.is_direct() { 0 } else { self.plan_hop(observed, details)?.hop };
        let spec = hops[hop].spec(&self.spec);
        Ok(World::mirror(&spec, &self.lower_hop(hop, &spec, observed)?.desired, (observed, details), pace))
    }

    /// The wanted resources of all machines. They depend on some observed facts.
    ///
    /// # Errors
    /// Fails if the bundle lacks a program or image that the cluster needs.
    pub(super) fn lower(&self, observed: &Observed) -> Result<Arc<Lowered>, LowerError> {
        self.lower_hop(self.route.hops().len() - 1, &self.spec, observed)
    }

    fn lower_hop(&self, hop: usize, spec: &Spec, observed: &Observed) -> Result<Arc<Lowered>, LowerError> {
        let given = (hop, Given::of(spec, observed));
        let mut kept = self.lowered.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(lowered) = kept.get(&given) {
            return Ok(lowered.clone());
        }
        let lowered = Arc::new(role::lower_given(spec, &self.route.hops()[hop].lock, &given.1)?);
        if kept.len() >= MAX_LOWERED * self.route.hops().len() {
            kept.clear();
        }
        kept.insert(given, lowered.clone());
        Ok(lowered)
    }
}

/// Reduces questions to those that the rules for a new etcd need: about etcd, the API and two units, but not about files.
fn without_files(mut ask: Questions) -> Questions {
    for host in ask.hosts.values_mut() {
        let units = [ETCD.into(), KUBELET.into()].into();
        *host = HostQuestions { main: host.main, units, ..HostQuestions::default() };
    }
    ask
}
