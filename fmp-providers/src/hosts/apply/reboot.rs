//! Reboots a host, and waits until it has booted.

use std::time::Duration;

use fmp_exec::{Applied, Effect, Failure, FailureKind, Retry, limits::BOOT_LIMIT_MS};
use tokio::time::{Instant, sleep, timeout};

use super::{Work, transport_failure};
use crate::{
    hosts::{UPDATES, error_with_causes},
    transport::Input,
};

const SCRIPT: &str = include_str!("scripts/reboot.sh");

/// The script that succeeds unless the host is about to shut down.
const HAS_BOOTED: &str = r#"[ ! -e "${FMP_ROOT:-}/run/fmp/rebooting" ]"#;

/// The time limit for one question, and the pause after it. A host that shuts down may leave a connection open.
const QUESTION_TIMEOUT: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_secs(2);

/// Reboots the host if it still waits for that. If the answer is lost, the step is tried again once the host answers.
pub(super) async fn reboot(work: Work<'_>) -> Result<Applied, Failure> {
    let answer = work.run(work.host()?, &format!("{UPDATES}\n{SCRIPT}"), &[], Input::Empty).await;
    if matches!(answer, Ok(Applied::Done) | Err(Failure { kind: FailureKind::Lost(_), .. })) {
        wait_for_boot(work).await?;
    }
    answer
}

/// Waits through all errors but another host key: a host refuses logins while it shuts down and while it boots.
async fn wait_for_boot(work: Work<'_>) -> Result<(), Failure> {
    let (node, host) = work.host()?;
    let limit = host.pace.time_limit(Duration::from_millis(BOOT_LIMIT_MS));
    let end = Instant::now() + limit;
    loop {
        let last = match timeout(QUESTION_TIMEOUT, host.transport.run("sh", &["-c", HAS_BOOTED], Input::Empty)).await {
            Ok(Ok(output)) if output.success() => return Ok(()),
            Ok(Ok(_)) => "it does not shut down".to_owned(),
            Ok(Err(error)) if error.is_another_key() => return Err(transport_failure(node, error)),
            Ok(Err(error)) => error_with_causes(&error),
            Err(_) => "it does not answer".to_owned(),
        };
        if Instant::now() >= end {
            let what = format!("{node} to come back from its reboot");
            let kind = FailureKind::Deadline { what, seconds: limit.as_secs(), last };
            return Err(Failure { effect: Effect::MayHaveHappened, retry: Retry::Never, kind, source: None });
        }
        sleep(PAUSE).await;
    }
}
