//! Reports databases of the platform that would not survive the loss of a node, and a cluster that the vendor does not support.

use super::{CLUSTER, finding};
use crate::{Finding, Severity, platform::Platform, spec::Spec};

/// The last minor version of Kubernetes that the vendor supports, as in the profile `fmp-23.12`.
const LAST_MINOR: u16 = 29;

/// The weaknesses of all databases. They are warnings, because only the platform's vendor can change the archive.
pub(super) fn databases(spec: &Spec) -> Vec<Finding> {
    let weaknesses = spec.platform.iter().flat_map(Platform::weaknesses);
    weaknesses.map(|(message, fix)| finding(CLUSTER, "platform", Severity::Warning, message, fix)).collect()
}

/// Warns if the platform would run without its vendor's requirements.
pub(super) fn support(spec: &Spec) -> Vec<Finding> {
    let why = if spec.kubernetes.minor > LAST_MINOR {
        format!("the platform's vendor supports Kubernetes up to 1.{LAST_MINOR}, not {}", spec.kubernetes)
    } else if spec.profile.name == "general" {
        "the profile `general` does not have the requirements of the platform's vendor".to_owned()
    } else {
        return Vec::new();
    };
    let fix = "write `profile = \"fmp-23.12\"` and a version that it allows, as `fmp init --platform` does";
    spec.platform.iter().map(|_| finding(CLUSTER, "platform", Severity::Warning, why.clone(), fix.to_owned())).collect()
}
