//! Checks the host key of a server during the handshake.

use russh::{
    client::{self, DisconnectReason},
    keys::PublicKeyOrCertificate,
};

use super::host_key::Trusted;
use crate::transport::TransportError;

/// FMP's side of the SSH protocol. It only checks the server's host key.
#[derive(Debug)]
pub(super) struct Client {
    pub(super) trusted: Trusted,
}

/// Why the handshake has failed: an error of the protocol, or a host key that FMP does not trust.
#[derive(Debug)]
pub(super) enum HandshakeError {
    Protocol(russh::Error),
    Distrust(TransportError),
}

impl From<russh::Error> for HandshakeError {
    fn from(error: russh::Error) -> Self {
        Self::Protocol(error)
    }
}

impl client::Handler for Client {
    type Error = HandshakeError;

    async fn check_server_key(&mut self, seen: &PublicKeyOrCertificate) -> Result<bool, HandshakeError> {
        self.trusted.check(seen).map(|()| true).map_err(HandshakeError::Distrust)
    }

    async fn disconnected(&mut self, reason: DisconnectReason<HandshakeError>) -> Result<(), HandshakeError> {
        match reason {
            DisconnectReason::ReceivedDisconnect(_) => Ok(()),
            DisconnectReason::Error(error) => Err(error),
        }
    }
}
