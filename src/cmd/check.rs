//! `fmp check`: compares each host with the requirement profile.

use fmp::Cluster;
use fmp_core::{Finding, Severity};

use super::{Exit, output};

/// Prints a paragraph for each unmet requirement, errors first.
pub(crate) async fn run(cluster: &Cluster) -> miette::Result<Exit> {
    let result = fmp::check(cluster).await?;
    for profile in cluster.spec().profiles() {
        for relaxed in &profile.relaxes {
            output::print(&format!("profile {} lowers a requirement: {relaxed}\n", profile.name));
        }
    }
    for node in &result.absent {
        output::print(&format!("{node}: not checked, since the machine does not exist yet\n"));
    }
    for (node, why) in &result.silent {
        output::print(&format!("{node}: error: the host does not answer: {why}\n"));
    }
    result.findings.iter().for_each(|finding| output::print(&paragraph(finding)));
    let (checked, errors, warnings) = (result.checked.len(), result.errors(), result.warnings());
    output::print(&format!("{checked} hosts checked: {errors} errors, {warnings} warnings\n"));
    Ok(Exit::success_if(errors == 0))
}

pub(crate) fn paragraph(finding: &Finding) -> String {
    let word = match finding.severity {
        Severity::Error => "error",
        Severity::Warning => "warning",
    };
    format!("{}: {word}: {}: {}\n  fix: {}\n", finding.subject, finding.check, finding.message, finding.fix)
}
