//! The entry for programs: from a specification, a lock and an observation to a plan with its verdict.

use std::borrow::Cow;

use fmp_core::{bundle::Lock, manifest::Unread, observed::Observation, role::LowerError, spec::Spec, upgrade::Route};

use crate::{
    upgrade::{Goal, HopPlan},
    verdict::Checkout,
};

/// Makes the plans for one `cluster.toml` and one `bundle.lock`. The `fmp` program makes its plans with this type.
///
/// Planning needs no I/O, and equal inputs give equal plans. One planner can plan for any number of observations.
///
/// # Example
/// ```
/// use std::fs::read_to_string;
///
/// use fmp_plan::{Planner, Standing, render};
///
/// # std::env::set_current_dir("../tests/released/stored/settings-2-upgrade")?;
/// let spec = read_to_string("cluster.toml")?.parse()?;
/// let lock = read_to_string("bundle.lock")?.parse()?;
/// let observation = read_to_string("observed.json")?.parse()?; // from `fmp observe`
///
/// let planned = Planner::new(&spec, &lock)?.plan(&observation)?;
/// assert_eq!(planned.standing(), Standing::Steps);
/// print!("{}{}", render::text(&planned.plan), planned.verdict);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// # Caveats
/// Besides these files, `fmp plan` looks at the folders of manifests and at the git checkout. Give the same knowledge to
/// [`with_unread`](Self::with_unread) and [`with_checkout`](Self::with_checkout), or let `fmp::Cluster` read it.
#[derive(Debug, Clone)]
pub struct Planner<'a> {
    spec: &'a Spec,
    route: Cow<'a, Route>,
    unread: Unread,
    checkout: Checkout,
}

impl<'a> Planner<'a> {
    /// Returns the planner for the cluster that `spec` describes, with the binaries and images of `lock`.
    ///
    /// # Errors
    /// The lock is for an upgrade, and lacks a minor version on its way.
    pub fn new(spec: &'a Spec, lock: &Lock) -> Result<Self, LowerError> {
        Ok(Self::on_route(spec, Cow::Owned(Route::new(spec, lock)?)))
    }

    /// Like [`new`](Self::new), for a caller that has the route of `spec` already.
    #[doc(hidden)]
    pub fn on_route(spec: &'a Spec, route: Cow<'a, Route>) -> Self {
        Self { spec, route, unread: Unread::default(), checkout: Checkout::Current }
    }

    /// Names the files in folders of manifests that gave no object. Plans then delete no object that may have been in such a file.
    /// The module [`model`](crate::model#manifests) has an example.
    #[must_use]
    pub fn with_unread(self, unread: Unread) -> Self {
        Self { unread, ..self }
    }

    /// Says whether the files have the commit that was applied last. By default they have it.
    ///
    /// ```
    /// use fmp_plan::{Planner, Standing, verdict::Checkout};
    ///
    /// # std::env::set_current_dir("../tests/released/stored/settings-2-upgrade")?;
    /// # let read = std::fs::read_to_string;
    /// # let (spec, lock) = (read("cluster.toml")?.parse()?, read("bundle.lock")?.parse()?);
    /// # let observation = read("observed.json")?.parse()?;
    /// let planner = Planner::new(&spec, &lock)?.with_checkout(Checkout::Old);
    /// assert_eq!(planner.plan(&observation)?.standing(), Standing::Blocked);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn with_checkout(self, checkout: Checkout) -> Self {
        Self { checkout, ..self }
    }

    /// Makes the plan that turns the observed state into the wanted one, and the verdict on it. During an upgrade across
    /// several minor versions, this is the plan for the next hop.
    ///
    /// # Errors
    /// The lock lacks a binary or an image that the cluster needs. A host that does not answer is no error: its changes
    /// [wait](crate::Plan::waiting).
    pub fn plan(&self, observation: &Observation) -> Result<HopPlan, LowerError> {
        self.goal().plan(observation, &observation.details)
    }

    /// The parts of [`plan`](Self::plan), for a caller that asks the hosts for more facts between them.
    #[doc(hidden)]
    pub fn goal(&self) -> Goal<'_> {
        Goal::new(self.spec, &self.route, &self.unread).with_checkout(self.checkout)
    }
}
