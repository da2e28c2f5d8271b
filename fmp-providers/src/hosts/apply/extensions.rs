//! Removes replaced authorities from those that extensions of the API trust.

use fmp_core::Secret;
use fmp_exec::{Applied, Failure};

use super::{Work, objects::run_on_any_main};

const SCRIPT: &str = concat!(include_str!("../../kubectl.sh"), include_str!("scripts/extensions.sh"));

/// Makes the API servers publish their authorities again. `kubernetes` is the expected number of authorities for certificates of
/// clients, and `front_proxy` the number for certificates of API servers. All API servers must already trust only these.
pub(super) async fn forget_authorities(
    work: Work<'_>,
    kubernetes: usize,
    front_proxy: usize,
) -> Result<Applied, Failure> {
    let words = [kubernetes.to_string(), front_proxy.to_string()];
    run_on_any_main(work, SCRIPT, &words.each_ref().map(String::as_str), &Secret::new([])).await
}
