//! `fmp validate`: prints what is wrong with the files.

use fmp::Files;
use fmp_core::Severity;

use super::{Exit, check, output};

/// `fmp validate`.
pub(crate) fn run(files: &Files) -> miette::Result<Exit> {
    let findings = fmp::validate(files)?;
    findings.iter().for_each(|finding| output::print(&check::paragraph(finding)));
    let is_valid = findings.iter().all(|finding| finding.severity != Severity::Error);
    if is_valid {
        output::print(&format!("{} and its files are valid\n", files.file.display()));
    }
    Ok(Exit::success_if(is_valid))
}
