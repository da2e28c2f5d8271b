//! Logs in to a new machine, always with a pinned host key.

use std::{collections::BTreeMap, fmt, io::ErrorKind, net::Ipv4Addr, sync::Arc, time::Duration};

use fmp_core::{
    NodeName,
    spec::{SettingsVersion, Spec, SshOptions, SshTarget},
};
use russh::keys::PublicKey;
use tokio::time::{Instant, sleep};

use crate::{
    hosts::error_with_causes,
    transport::{BadTarget, Input, Output, SshClient, Transport, TransportError, question::within},
};

const SCRIPT: &str = include_str!("host-key.sh");

/// The pause between two attempts to log in.
const PAUSE: Duration = Duration::from_secs(2);

/// The time limit for finding out whether an address is in use. An address without a machine fails after ten seconds.
const PROBE_LIMIT: Duration = Duration::from_secs(30);

/// Connects to the operating systems of machines.
pub trait Guests: Send + Sync + fmt::Debug {
    /// Returns a new connection to the machine of `node` that accepts only `host_key`. It opens when it is first used.
    ///
    /// # Errors
    /// The key or the node's SSH settings are not valid.
    fn connect(&self, node: &NodeName, host_key: &str) -> Result<Arc<dyn Transport>, BadTarget>;

    /// Whether `cluster.toml` has a `host-key` for `node`. No new machine can have that key.
    fn has_own_host_key(&self, _node: &NodeName) -> bool {
        false
    }
}

/// Connects to machines by SSH, with the settings of their nodes.
#[derive(Debug)]
pub struct SshGuests {
    client: SshClient,
    settings: SettingsVersion,
    nodes: BTreeMap<NodeName, (SshTarget, SshOptions)>,
}

impl SshGuests {
    /// Returns the connections to all nodes of `spec`, also to retired ones.
    pub fn new(spec: &Spec, client: SshClient) -> Self {
        let nodes = spec.everyone().map(|(name, node)| (name.clone(), (node.ssh.clone(), node.ssh_options.clone())));
        Self { client, settings: spec.settings, nodes: nodes.collect() }
    }
}

impl Guests for SshGuests {
    fn connect(&self, node: &NodeName, host_key: &str) -> Result<Arc<dyn Transport>, BadTarget> {
        let (target, options) = self.nodes.get(node).ok_or_else(|| BadTarget::Identity(node.to_string()))?;
        let target = SshTarget { host_key: Some(host_key.to_owned()), ..target.clone() };
        Ok(Arc::new(self.client.connect_with_settings(self.settings, &target, options)?))
    }

    fn has_own_host_key(&self, node: &NodeName) -> bool {
        self.nodes.get(node).is_some_and(|(target, _)| target.host_key.is_some())
    }
}

/// Why FMP could not work on a machine.
#[derive(Debug, thiserror::Error)]
pub(super) enum GuestError {
    #[error(transparent)]
    Settings(#[from] BadTarget),
    #[error(
        "{node} did not answer within {minutes} minutes: {last}; check `bridge`, `vlan` and `gateway` under \
         [environment.vm], and look at the machine's console"
    )]
    Silent { node: NodeName, minutes: u64, last: String },
    #[error(
        "the address of {node} is in use by another machine ({seen}); switch that machine off, or give {node} another \
         `address`"
    )]
    AddressInUse { node: NodeName, seen: String },
    #[error(
        "FMP can't log in to {node}: {why}; `authorized-keys` under [environment.vm] has to contain the key with which \
         you log in"
    )]
    Login { node: NodeName, why: String },
    #[error("replacing the host key of {node} failed: {said}")]
    Script { node: NodeName, said: String },
}

/// The operating system of one machine, which may still be booting.
#[derive(Clone, Copy)]
pub(super) struct Guest<'a> {
    pub(super) guests: &'a dyn Guests,
    pub(super) node: &'a NodeName,
    /// The time limit for the boot, and again for each script.
    pub(super) limit: Duration,
}

impl Guest<'_> {
    /// Checks that no machine answers at `address`. Any `host_key` will do, since every answer counts.
    pub(super) async fn check_address(self, address: Ipv4Addr, host_key: &str) -> Result<(), GuestError> {
        let connection = self.guests.connect(self.node, host_key)?;
        let seen = match within(PROBE_LIMIT, connection.run("true", &[], Input::Empty)).await {
            Some(Err(error)) if error.is_another_key() => "an SSH server answers there".to_owned(),
            Some(Ok(_) | Err(TransportError::Authentication { .. })) => "it has the same host key".to_owned(),
            // With another `host`, the refusal may come from a forwarded port.
            Some(Err(TransportError::Unreachable { host, port, source }))
                if source.kind() == ErrorKind::ConnectionRefused && host == address.to_string() =>
            {
                format!("{host} refuses connections to port {port}")
            }
            _ => return Ok(()),
        };
        Err(GuestError::AddressInUse { node: self.node.clone(), seen })
    }

    /// Waits for the first boot, and returns the lasting host key that the machine has generated.
    pub(super) async fn generate_key(self, temporary: &str) -> Result<String, GuestError> {
        let output = self.run_script(&[temporary], "generate").await?;
        // Only the key itself goes into the description, whatever else the guest prints.
        let key = PublicKey::from_openssh(output.text().trim()).map(|key| PublicKey::from(key.key_data().clone()));
        let unreadable =
            |error| GuestError::Script { node: self.node.clone(), said: format!("no public key: {error}") };
        key.and_then(|key| key.to_openssh()).map_err(unreadable)
    }

    /// Makes the machine show its lasting key, and checks with a new connection that it does.
    pub(super) async fn switch_key(self, temporary: &str, lasting: &str) -> Result<(), GuestError> {
        self.run_script(&[temporary, lasting], "switch").await?;
        self.wait_for_login(lasting).await
    }

    pub(super) async fn wait_for_login(self, host_key: &str) -> Result<(), GuestError> {
        self.run(&[host_key], "true", &[]).await.map(drop)
    }

    async fn run_script(self, host_keys: &[&str], task: &str) -> Result<Output, GuestError> {
        let output = self.run(host_keys, "sh", &["-c", SCRIPT, "fmp", task]).await?;
        let said = format!("status {}: {}", output.status, output.complaint());
        if output.success() { Ok(output) } else { Err(GuestError::Script { node: self.node.clone(), said }) }
    }

    /// Runs a program as soon as the machine answers with one of `host_keys`. The program may run more than once.
    ///
    /// A booting machine may refuse logins or show another key for a moment, so these errors count after a tenth of the limit.
    async fn run(self, host_keys: &[&str], program: &str, args: &[&str]) -> Result<Output, GuestError> {
        let (begun, mut refused_since, node) = (Instant::now(), None, self.node.clone());
        loop {
            let last = match self.try_keys(host_keys, program, args).await? {
                Some(Ok(output)) => return Ok(output),
                Some(Err(error)) if error.is_transient() => error_with_causes(&error),
                Some(Err(error)) => {
                    let why = error_with_causes(&error);
                    if refused_since.get_or_insert_with(Instant::now).elapsed() >= self.limit / 10 {
                        return Err(if error.is_another_key() {
                            GuestError::AddressInUse { node, seen: why }
                        } else {
                            GuestError::Login { node, why }
                        });
                    }
                    why
                }
                None => "a program on it does not end".to_owned(),
            };
            if begun.elapsed() >= self.limit {
                return Err(GuestError::Silent { node, minutes: self.limit.as_secs() / 60, last });
            }
            sleep(PAUSE).await;
        }
    }

    /// Tries one key after the other while the machine shows a different one. Returns `None` at the time limit.
    async fn try_keys(
        self,
        host_keys: &[&str],
        program: &str,
        args: &[&str],
    ) -> Result<Option<Result<Output, TransportError>>, BadTarget> {
        let mut answer = None;
        for key in host_keys {
            answer = within(self.limit, self.guests.connect(self.node, key)?.run(program, args, Input::Empty)).await;
            if !matches!(&answer, Some(Err(error)) if error.is_another_key()) {
                break;
            }
        }
        Ok(answer)
    }
}
