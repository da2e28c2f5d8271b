//! Finds the problems of a cluster, with their causes and fixes.

mod archive;
mod journals;
mod outdated;

use std::fmt;

pub use archive::SupportArchive;
use fmp_core::{
    Severity,
    observed::{Fact, Observation},
};
#[doc(inline)]
pub use fmp_plan::doctor::{Fix, Kind, Problem};
use fmp_plan::{Plan, doctor::diagnose_in_detail};

use crate::{Cluster, Result, observe::QuestionSet};

/// The result of [`doctor`]. Its text has a paragraph for each problem.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Diagnosis {
    /// The problems, errors first.
    pub problems: Vec<Problem>,
    /// Known faults that the cluster keeps until it gets newer settings or a newer bundle, each with its fix.
    pub outdated: Vec<&'static str>,
    /// The observation in which the problems were found.
    pub observed: Observation,
    /// The plan for this observation.
    pub plan: Plan,
}

/// Observes a cluster and returns its problems. Changes nothing on any host.
///
/// # Errors
/// The cluster can't be observed, or no plan can be made.
///
/// # Example
/// ```
#[doc = in_folder!("replaced")]
/// let cluster = fmp::Cluster::open("cluster.toml")?;
/// let diagnosis = fmp::doctor(&cluster).await?;
/// for problem in &diagnosis.problems {
///     println!("{}: {}; {}", problem.subject, problem.what, problem.fix);
/// }
/// assert!(diagnosis.errors() > 0);
/// # Ok(()) }
/// ```
pub async fn doctor(cluster: &Cluster) -> Result<Diagnosis> {
    let observed = cluster.observe(QuestionSet::Health).await?;
    let plan = cluster.plan(&observed)?;
    let problems = diagnose_in_detail(&cluster.spec, &observed, &plan);
    Ok(Diagnosis { problems, outdated: outdated::notes(&cluster.spec, &cluster.lock).collect(), observed, plan })
}

impl Diagnosis {
    /// The number of problems that are errors.
    pub fn errors(&self) -> usize {
        self.problems.iter().filter(|problem| problem.severity == Severity::Error).count()
    }
}

impl fmt::Display for Diagnosis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.problems.is_empty() {
            let is_new = self.observed.etcd == Fact::Absent && self.observed.api == Fact::Absent;
            return f.write_str(if is_new {
                "the cluster is not installed yet; `fmp check` examines its hosts\n"
            } else {
                "no problems found\n"
            });
        }
        for Problem { subject, kind, severity, what, evidence, cause, fix } in &self.problems {
            let word = match severity {
                Severity::Error => "error",
                Severity::Warning => "warning",
            };
            writeln!(f, "{subject}: {word}: {}: {what}", kind.as_str())?;
            evidence.iter().try_for_each(|line| writeln!(f, "  seen: {line}"))?;
            writeln!(f, "  likely cause: {cause}\n  fix: {fix}")?;
        }
        writeln!(f, "{} errors, {} warnings", self.errors(), self.problems.len() - self.errors())
    }
}
