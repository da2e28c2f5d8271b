//! Tries operations again that fail for a moment, such as downloads.

use std::{fmt::Display, thread, time::Duration};

/// Calls `attempt`, and calls it again after a failure, at most once for each of `pauses`. `pause` gets the error and the pause
/// from the list, and returns how long to wait, or `None` if another attempt can't succeed. Returns the result of the last attempt.
pub(crate) fn retry<T, E: Display>(
    pauses: &[Duration],
    pause: impl Fn(&E, Duration) -> Option<Duration>,
    mut attempt: impl FnMut() -> Result<T, E>,
) -> Result<T, E> {
    for usual in pauses {
        let error = match attempt() {
            Ok(value) => return Ok(value),
            Err(error) => error,
        };
        let Some(pause) = pause(&error, *usual) else { return Err(error) };
        tracing::warn!(%error, "asked again in {} s", pause.as_secs());
        thread::sleep(pause);
    }
    attempt()
}
