//! All plans of one run, and their forms for a reviewer.

use std::{fmt::Write as _, path::Path};

use fmp_core::observed::Observation;
use fmp_plan::{
    Standing,
    plan::FORMATS,
    render::{self, Comment},
    upgrade::HopPlan,
};

use super::{
    list::Review,
    reviewed::{HIDDEN_CODE, HIDDEN_END, HIDDEN_REVIEW},
    simulation,
};
use crate::{Cluster, ErrorKind, Result, cluster::text, error::WithKind as _, plans, replace::replace_file};

/// The plan for a cluster, and the plans that follow it in the same run, such as the further hops of an upgrade.
#[derive(Debug)]
pub struct Forecast<'a> {
    pub(super) cluster: &'a Cluster,
    /// The observation for the first plan.
    pub(super) observed: Observation,
    /// Never empty.
    pub(super) plans: Vec<HopPlan>,
    pub(super) assumption: Option<String>,
}

impl<'a> Forecast<'a> {
    /// The forecast for an observed cluster. A simulated copy shows the later plans, if it gets a first plan with the same effects.
    pub fn new(cluster: &'a Cluster, observed: Observation, planned: HopPlan) -> Self {
        let may_continue = !planned.plan.waiting.is_empty() || cluster.route().is_ok_and(|route| !route.is_direct());
        let is_same = |theirs: &HopPlan| Review::of("", [&theirs.plan]) == Review::of("", [&planned.plan]);
        let simulated = (may_continue && planned.standing() == Standing::Steps)
            .then(|| simulation::run_in_copy(cluster, &observed))
            .flatten()
            .filter(|plans| plans.first().is_some_and(is_same));
        let plans = [planned].into_iter().chain(simulated.into_iter().flatten().skip(1)).collect();
        Self { cluster, observed, plans, assumption: None }
    }

    /// The plans in their order. There is at least one. Only the last one may be blocked.
    pub fn plans(&self) -> &[HopPlan] {
        &self.plans
    }

    /// `Blocked` if any change is left after the run.
    pub fn standing(&self) -> Standing {
        self.plans.last().map_or(Standing::InSync, HopPlan::standing)
    }

    /// What the plans assume about the cluster, in a sentence. `None` if the cluster was observed.
    pub fn assumption(&self) -> Option<&str> {
        self.assumption.as_deref()
    }

    /// A short word that stands for exactly the effects of these plans. See [`Reviewed::add_code`](super::Reviewed::add_code).
    pub fn code(&self) -> String {
        self.review().code()
    }

    /// A refused plan allows nothing.
    pub(super) fn review(&self) -> Review {
        let allowed = self.plans.iter().filter(|planned| planned.standing() == Standing::Steps);
        Review::of(&self.cluster.spec.name, allowed.map(|planned| &planned.plan))
    }

    /// The texts of all plans, in one of the [`FORMATS`].
    pub fn text(&self, format: u32) -> String {
        self.plans.iter().map(|planned| render::text_in(&planned.plan, format)).collect::<Vec<_>>().join("\n")
    }

    /// The [`text`](Self::text) as `fmp apply` takes it. It names no commit, so a rebase does not change it.
    pub fn text_with_review(&self, format: u32) -> String {
        let mut text = self.text(format);
        if self.assumption.is_some() {
            text.push_str("\nassumed: the cluster is in sync with another git revision; no host was asked\n");
        }
        _ = write!(text, "\n{}", self.review());
        text
    }

    /// Writes the [text with its review](Self::text_with_review) into a file.
    ///
    /// # Errors
    /// The file can't be written. An existing file then stays as it is.
    pub fn save(&self, format: u32, path: &Path) -> Result<()> {
        replace_file(path, None, |out| out.write_all(self.text_with_review(format).as_bytes())).kind(ErrorKind::Io)
    }

    /// The unified diff from a [saved](Self::save) text to the present one. `None` if they are equal.
    ///
    /// # Errors
    /// The file can't be read.
    pub fn compare_with_file(&self, path: &Path) -> Result<Option<String>> {
        let committed = text::read(path).kind(ErrorKind::Input)?;
        let format = render::format_of(&committed).unwrap_or(*FORMATS.end());
        Ok(plans::committed::difference(path, &committed, &self.text_with_review(format)))
    }

    /// A comment for a pull request, of at most `max_bytes` if these are 2,000 or more. `fmp apply` takes it too. Blocks for up to
    /// three seconds, like [`plans::context`].
    pub fn markdown(&self, max_bytes: usize) -> String {
        let review = self.review();
        let mut hidden = format!("\n{HIDDEN_REVIEW}{}{HIDDEN_END}\n", review.packed());
        // People need the other half. The code allows only a run with exactly these effects.
        if hidden.len() > max_bytes / 2 {
            hidden = format!("\n{HIDDEN_CODE}{}{HIDDEN_END}\n", review.code());
        }
        let (HopPlan { plan, verdict, .. }, later) = (&self.plans[0], &self.plans[1..]);
        let (mut context, timeline) = plans::context_with_timeline(self.cluster, &self.observed, plan);
        context.unused_consents.retain(|consent| later.iter().all(|next| !next.plan.consents.contains(consent)));
        let (context, timeline, assumption) = (&context, &timeline, self.assumption());
        let comment = Comment { plan, verdict, context, timeline, later, assumption };
        comment.markdown(max_bytes.saturating_sub(hidden.len())) + &hidden
    }
}
