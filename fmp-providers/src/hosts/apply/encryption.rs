//! Makes the API encrypt all Secrets with another key.

use fmp_core::{Secret, resource::KeyNumber};
use fmp_exec::{Applied, Failure};

use super::{Work, objects::run_on_any_main};
use crate::cluster::{STORED_SECRETS, beginning_of_secrets};

const SCRIPT: &str = include_str!("scripts/encrypt.sh");
const KUBECTL: &str = include_str!("../../kubectl.sh");

/// Writes every Secret again. All API servers must already use `key`.
pub(super) async fn encrypt_secrets(work: Work<'_>, key: KeyNumber) -> Result<Applied, Failure> {
    let script = work.with_host_program(&format!("{KUBECTL}\n{STORED_SECRETS}\n{SCRIPT}"));
    run_on_any_main(work, &script, &[&beginning_of_secrets(key)], &Secret::new([])).await
}
