//! Compares each host with the requirement profile.

use std::collections::BTreeMap;

use fmp_core::{Finding, NodeName, Severity, observed::Fact};

use crate::{Cluster, Result, apply::try_out, observe::QuestionSet};

/// The result of [`check`].
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Checked {
    /// The nodes whose hosts were checked.
    pub checked: Vec<NodeName>,
    /// The nodes whose machines do not exist yet.
    pub absent: Vec<NodeName>,
    /// The nodes whose hosts do not answer, each with the error.
    pub silent: BTreeMap<NodeName, String>,
    /// The unmet requirements.
    pub findings: Vec<Finding>,
}

impl Checked {
    /// The number of errors. A host that does not answer is one.
    pub fn errors(&self) -> usize {
        self.count(Severity::Error) + self.silent.len()
    }

    /// The number of warnings.
    pub fn warnings(&self) -> usize {
        self.count(Severity::Warning)
    }

    fn count(&self, severity: Severity) -> usize {
        self.findings.iter().filter(|finding| finding.severity == severity).count()
    }
}

/// Checks whether the hosts meet their requirements. New hosts also try out their ports; nothing of that stays on them.
///
/// # Errors
/// The cluster can't be observed.
///
/// # Example
/// ```
#[doc = in_folder!("platform")]
/// let cluster = fmp::Cluster::open("cluster.toml")?;
/// let checked = fmp::check(&cluster).await?;
/// for finding in &checked.findings {
///     println!("{}: {}; {}", finding.subject, finding.message, finding.fix);
/// }
/// assert_eq!(checked.errors(), 0);
/// # Ok(()) }
/// ```
pub async fn check(cluster: &Cluster) -> Result<Checked> {
    let mut result = Checked { findings: check_hypervisors(cluster).await?, ..Checked::default() };
    let observed = cluster.observe(QuestionSet::Requirements).await?;
    result.findings.extend(fmp_core::check::all(&cluster.spec, &observed));
    result.findings.extend(crate::platform::missing_images(cluster));
    result.findings.extend(try_out(&cluster.spec, &observed, &cluster.connections()?.providers).await);
    // Nodes that leave the cluster need not meet any requirement.
    for (node, host) in observed.observed.hosts.into_iter().filter(|(node, _)| cluster.spec.nodes.contains_key(node)) {
        match host {
            Fact::Known(_) => result.checked.push(node),
            Fact::Absent => result.absent.push(node),
            Fact::Unknown(why) => _ = result.silent.insert(node, why),
        }
    }
    Ok(result)
}

/// Tries the hypervisors, and checks that they can create the machines which do not exist yet.
async fn check_hypervisors(cluster: &Cluster) -> Result<Vec<Finding>> {
    let Some(machines) = &cluster.connections()?.virtual_machines else { return Ok(Vec::new()) };
    let mut requests = BTreeMap::new();
    let mut unreadable = None;
    for (name, node) in &cluster.spec.nodes {
        match cluster.spec.machine_request(node) {
            Ok(request) => _ = requests.insert(name.clone(), request),
            Err(why) => unreadable = Some(why),
        }
    }
    let mut findings = machines.check(&requests).await;
    findings.extend(unreadable.map(|message| Finding {
        subject: "cluster".to_owned(),
        check: "machine".to_owned(),
        severity: Severity::Error,
        message,
        fix: "correct `authorized-keys` under [environment.vm]".to_owned(),
    }));
    Ok(findings)
}
