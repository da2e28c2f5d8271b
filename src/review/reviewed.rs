//! Reads what a person has reviewed, and finds what a plan does beyond it.

use std::path::{Path, PathBuf};

use fmp_core::observed::Observation;
use fmp_plan::{Plan, render, upgrade::HopPlan};
use miette::miette;

use super::{Forecast, effects::Effect, list::Review};
use crate::{Cluster, ErrorKind, Result, cluster::text, error::WithKind as _, plans};

/// The last line of a plan's Markdown begins with one of these, and ends with [`HIDDEN_END`]. Browsers do not show it.
pub(super) const HIDDEN_REVIEW: &str = "<!-- fmp review ";
pub(super) const HIDDEN_CODE: &str = "<!-- fmp code ";
pub(super) const HIDDEN_END: &str = " -->";

/// The content of a file that `fmp apply` takes.
#[derive(Debug)]
pub enum Saved {
    /// A plan as JSON, which is carried out itself.
    Plan(Box<Plan>),
    /// The text or the Markdown of a plan, which limits a new plan.
    Reviewed(Reviewed),
}

impl Saved {
    /// Reads any output of `fmp plan`, except its graph.
    ///
    /// # Errors
    /// The file can't be read, is damaged, or has an unknown format.
    pub fn read(path: &Path) -> Result<Self> {
        let text = text::read(path).kind(ErrorKind::Input)?;
        let mut reviewed = Reviewed::default();
        // Markdown comes first, since its code blocks may quote a text that looks like a review.
        let is_whole = if text.starts_with("### ") || text.starts_with("<!-- ") {
            reviewed.add_markdown(&text)
        } else if Review::is_in(&text) {
            reviewed.reviews.extend(Review::parse(&text));
            !reviewed.reviews.is_empty()
        } else if render::format_of(&text).is_some() {
            reviewed.text = Some((path.to_owned(), text));
            true
        } else {
            return Ok(Self::Plan(Box::new(plans::parse(path, &text)?)));
        };
        let help = "it is incomplete, or another release of FMP wrote it; make a new one with `fmp plan`";
        let damaged = || miette!(help = help, "{} does not end with a review that can be read", path.display());
        is_whole.then_some(Self::Reviewed(reviewed)).ok_or_else(damaged).kind(ErrorKind::Input)
    }
}

/// What people have reviewed. The default allows no change.
#[derive(Debug, Clone, Default)]
pub struct Reviewed {
    reviews: Vec<Review>,
    /// Each allows a run whose [`Forecast::code`] it is.
    codes: Vec<String>,
    /// The path and the content of a plan's text. It has no review, so it allows only an equal plan.
    text: Option<(PathBuf, String)>,
}

impl Reviewed {
    /// Adds what the Markdown of a [`Forecast`] shows. Returns whether it ends with a review.
    pub fn add_markdown(&mut self, markdown: &str) -> bool {
        let last = markdown.trim_end().lines().next_back().and_then(|line| line.strip_suffix(HIDDEN_END));
        let review = last.and_then(|line| Review::unpack(line.strip_prefix(HIDDEN_REVIEW)?));
        let code = last.and_then(|line| line.strip_prefix(HIDDEN_CODE));
        let is_found = review.is_some() || code.is_some();
        self.reviews.extend(review);
        self.codes.extend(code.map(str::to_owned));
        is_found
    }

    /// Allows the run whose [`Forecast::code`] is `code`.
    pub fn add_code(&mut self, code: &str) {
        self.codes.push(code.trim().to_owned());
    }

    /// What `plans` do that was not reviewed, in lines such as `+ work-1 work-2: drain`.
    pub fn excess<'p>(&self, plans: impl IntoIterator<Item = &'p Plan>) -> Vec<String> {
        let mut plans = plans.into_iter().peekable();
        let Some(cluster) = plans.peek().map(|plan| plan.cluster.clone()) else { return Vec::new() };
        let is_listed =
            |effect: &Effect| self.reviews.iter().any(|it| it.cluster == cluster && it.effects.contains(effect));
        let mut excess = Review::of(&cluster, plans);
        excess.effects.retain(|effect| !effect.included_in().iter().any(is_listed));
        let groups = excess.by_places();
        groups.iter().flat_map(|(places, all)| all.iter().map(move |what| format!("+ {places}: {what}"))).collect()
    }

    /// The limit for the run that begins with `planned`, or the difference between this plan and what was reviewed.
    pub(crate) fn admit(
        &self,
        cluster: &Cluster,
        observed: &Observation,
        planned: &HopPlan,
    ) -> Result<Result<Self, Vec<String>>> {
        let (mut limit, plan) = (self.clone(), &planned.plan);
        if let Some((path, text)) = self.text.as_ref().filter(|_| !plan.steps.is_empty()) {
            if let Some(difference) = plans::committed::compare_with_text(cluster, observed, plan, path, text)? {
                return Ok(Err(difference.lines().map(str::to_owned).collect()));
            }
            limit.reviews.push(Review::of(&plan.cluster, [plan]));
        }
        if !self.codes.is_empty() {
            let review = Forecast::new(cluster, observed.clone(), planned.clone()).review();
            limit.reviews.extend(self.codes.contains(&review.code()).then_some(review));
        }
        let mut excess = limit.excess([plan]);
        if excess.is_empty() {
            return Ok(Ok(limit));
        }
        let other = self.reviews.iter().find(|review| review.cluster != plan.cluster);
        excess.splice(0..0, other.map(|it| format!("the review is for the cluster {}", it.cluster.escape_default())));
        Ok(Err(excess))
    }
}
