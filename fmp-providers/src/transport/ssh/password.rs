//! Logs in with a password, if a server accepts no key.

use russh::{
    MethodKind, MethodSet,
    client::{AuthResult, Handle, KeyboardInteractiveAuthResponse},
};

use fmp_core::Secret;

use super::handshake::Client;

/// Whether a server that offers these methods can accept a password.
pub(super) fn is_accepted(methods: &MethodSet) -> bool {
    methods.iter().any(|method| matches!(method, MethodKind::Password | MethodKind::KeyboardInteractive))
}

/// Logs in with a password. Returns whether the server has accepted it. Some servers take the password only as the answer to a
/// question (`keyboard-interactive`). A server that asks a second question, for example for a one-time code, refuses the login.
pub(super) async fn authenticate(
    handle: &mut Handle<Client>,
    user: &str,
    password: &Secret,
) -> Result<bool, russh::Error> {
    let Ok(password) = str::from_utf8(password.expose()) else { return Ok(false) };
    let others = match handle.authenticate_password(user, password).await? {
        AuthResult::Success => return Ok(true),
        AuthResult::Failure { remaining_methods, .. } => remaining_methods,
    };
    if !others.contains(&MethodKind::KeyboardInteractive) {
        return Ok(false);
    }
    let mut answers = vec![password.to_owned()];
    let mut response = handle.authenticate_keyboard_interactive_start(user, None).await?;
    loop {
        response = match response {
            KeyboardInteractiveAuthResponse::Success => return Ok(true),
            KeyboardInteractiveAuthResponse::Failure { .. } => return Ok(false),
            KeyboardInteractiveAuthResponse::InfoRequest { prompts, .. } => {
                if prompts.len() > answers.len() {
                    return Ok(false);
                }
                handle.authenticate_keyboard_interactive_respond(answers.drain(..prompts.len()).collect()).await?
            }
        };
    }
}
