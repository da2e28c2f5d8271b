//! The verdict on a plan: whether it may be carried out, what may stop it, and what its observation does not show.
//!
//! A verdict follows from the same inputs as its plan. It is not stored in the plan, because it also depends on facts that change
//! all the time, such as the health of pods. Read [`Verdict`] first.

mod checkout;
mod needs;
mod requirements;
mod upgrade;
mod workloads;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use fmp_core::{
    Finding, NodeName,
    graph::Desired,
    observed::{Details, Observed},
    resource::Resource,
    role::LowerError,
    sources,
};

pub(crate) use self::workloads::consents;
pub use self::{checkout::Checkout, requirements::unfit, upgrade::Obstacles};
use crate::{
    Action,
    diff::HostView,
    render::listed_nodes,
    upgrade::{Goal, HopPlan, Lower},
};

/// The verdict on a plan. Its text has the reasons for a refusal first, and is empty if there is nothing to say.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Verdict {
    /// The requirements that new hosts do not meet.
    pub unfit: Vec<Finding>,
    /// What would stop the upgrade that this plan or a later one begins.
    pub upgrade: Option<Obstacles>,
    /// Whether changes wait because the checkout is [old](Checkout::Old).
    pub is_checkout_old: bool,
    /// Risks that do not keep the plan from being carried out, one sentence each.
    pub warnings: Vec<String>,
    /// The facts that the observation lacks. `fmp apply` observes them, and may come to another verdict.
    pub lacking: Vec<Lacking>,
}

/// A fact that matters for a plan and that its observation lacks.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Lacking {
    /// The present text of a file that changes. The plan assumes the worst about it.
    Text {
        /// The path of the file.
        path: String,
        /// The nodes that have the file.
        nodes: Vec<NodeName>,
    },
    /// The programs, ports, kernel settings and file systems of these hosts.
    Requirements(Vec<NodeName>),
    /// The pods and disruption budgets, for this reason.
    Workloads(String),
}

impl Verdict {
    /// Whether the plan must not be carried out.
    pub fn refuses(&self) -> bool {
        !self.unfit.is_empty()
            || self.is_checkout_old
            || self.upgrade.as_ref().is_some_and(|upgrade| upgrade.stop_this_plan)
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_checkout_old {
            writeln!(f, "every change waits: this checkout lacks the commit that was applied last")?;
        }
        if !self.unfit.is_empty() {
            writeln!(f, "new hosts do not meet their requirements:")?;
        }
        self.unfit.iter().try_for_each(|it| writeln!(f, "  {}: {}; {}", it.subject, it.message, it.fix))?;
        self.upgrade.iter().try_for_each(|obstacles| writeln!(f, "{obstacles}"))?;
        self.warnings.iter().try_for_each(|warning| writeln!(f, "warning: {warning}"))?;
        if !self.lacking.is_empty() {
            writeln!(f, "the observation lacks these facts; `fmp observe` asks for them:")?;
        }
        self.lacking.iter().try_for_each(|lacking| writeln!(f, "  {lacking}"))
    }
}

impl fmt::Display for Lacking {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let listed = |nodes: &[NodeName]| listed_nodes(&nodes.iter().collect());
        match self {
            Self::Text { path, nodes } => write!(f, "the text of {path} on {}", listed(nodes)),
            Self::Requirements(nodes) => write!(f, "the programs, ports and disks of {}", listed(nodes)),
            Self::Workloads(why) => write!(f, "which pods can be evicted: {why}"),
        }
    }
}

/// The parts of [`Goal::plan`], for a caller that asks hosts only for what the verdict needs.
#[doc(hidden)]
impl Goal<'_> {
    /// The hosts that have to be asked about their requirements, and were not.
    pub fn unchecked_hosts(self, observed: &Observed) -> Vec<NodeName> {
        requirements::unchecked(self.spec, observed, crate::safety::begins_minor_upgrade(self.spec, observed))
    }

    /// Whether the plan begins an upgrade or one of its hops, or comes before the first one.
    pub fn is_before_hop(self, observed: &Observed, planned: &HopPlan) -> bool {
        upgrade::begins(self, observed, planned).is_some()
    }

    /// Whether the verdict depends on [`Details::risks`].
    pub fn needs_risks(self, observed: &Observed, planned: &HopPlan) -> bool {
        observed.api.known().is_some() && (!drained_nodes(planned).is_empty() || self.is_before_hop(observed, planned))
    }

    /// Completes the verdict of a [draft](Self::draft).
    ///
    /// # Errors
    /// The errors of `lower`.
    pub fn judge(
        self,
        mut planned: HopPlan,
        observed: &Observed,
        details: &Details,
        lower: Lower<'_>,
    ) -> Result<HopPlan, LowerError> {
        let begins = upgrade::begins(self, observed, &planned);
        let mut verdict = std::mem::take(&mut planned.verdict);
        verdict.unfit = unfit(self.spec, observed);
        let doubts = sources::doubts(self.spec);
        verdict.warnings.extend(doubts.map(|(path, until)| format!("{path}: its changes wait until {until}")));
        let unchecked = requirements::unchecked(self.spec, observed, begins.is_some());
        verdict.lacking.extend((!unchecked.is_empty()).then_some(Lacking::Requirements(unchecked)));
        verdict.lacking.extend(workloads::lacking(details).filter(|_| self.needs_risks(observed, &planned)));
        if let Some(stop_this_plan) = begins {
            let mut lines = needs::unmet(self, observed, &planned, lower)?;
            lines.extend(upgrade::problems(self.spec, observed, details, &planned.plan));
            lines.extend(upgrade::refused_drains(self.spec, observed));
            let of_drains = workloads::obstacles(self.spec, observed, details, &self.spec.nodes.keys().collect());
            lines.extend(of_drains.iter().map(|line| format!("cluster: {line}")));
            verdict.upgrade =
                (!lines.is_empty()).then_some(Obstacles { to: self.spec.kubernetes, lines, stop_this_plan });
            verdict.warnings.extend(workloads::clients_of_removed_apis(self.spec, details));
        } else {
            // A drain that fails leaves its node as it was, and the same plan may remove the obstacle.
            let of_drains = workloads::obstacles(self.spec, observed, details, &drained_nodes(&planned));
            verdict.warnings.extend(of_drains.iter().map(|line| format!("a drain may fail: {line}")));
        }
        Ok(HopPlan { verdict, ..planned })
    }
}

fn drained_nodes(planned: &HopPlan) -> BTreeSet<&NodeName> {
    let drains = planned.plan.steps.iter().filter(|step| matches!(step.action, Action::DrainNode { .. }));
    drains.filter_map(|step| step.node()).collect()
}

/// The files of `desired` whose present text the observation lacks.
pub(crate) fn lacking_texts(desired: &Desired, observed: &Observed) -> Vec<Lacking> {
    let mut files: BTreeMap<&str, Vec<NodeName>> = BTreeMap::new();
    let mut last: Option<HostView<'_>> = None;
    for (_, id, resource) in desired.iter() {
        let (Resource::File(file), Some(node)) = (resource, id.scope.node()) else { continue };
        let host = last.filter(|host| host.has_name(node)).unwrap_or_else(|| HostView::new(observed, node));
        if !host.bare && host.lacks_text(file) {
            files.entry(&file.path).or_default().push(node.clone());
        }
        last = Some(host);
    }
    files.into_iter().map(|(path, nodes)| Lacking::Text { path: path.to_owned(), nodes }).collect()
}
