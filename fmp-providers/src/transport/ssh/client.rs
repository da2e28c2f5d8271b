//! The state that all connections of one run share: the user's answers, the keys that hosts have accepted, and jump hosts.

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex as StdMutex, PoisonError},
};

use async_trait::async_trait;
use fmp_core::{
    Secret,
    spec::{SettingsVersion, SshOptions, SshTarget},
};
use russh::keys::{PrivateKey, PublicKey, decode_secret_key, ssh_key::public::KeyData};
use tokio::sync::{Mutex, OnceCell};

use super::{
    BadTarget, Endpoint, HostKeys, Ssh,
    config::Config,
    settings::{Precedence, UserSource},
};
use crate::transport::{
    Stream,
    dial::{Dialer, TcpDialer},
    question::{NoAnswer, ask},
};

/// How many times the user can type a password before FMP gives up, as with `ssh`.
pub(super) const ATTEMPTS: usize = 3;

/// The largest number of jump hosts on the way to a host. A longer chain means a loop in the configuration.
const MAX_JUMPS: usize = 8;

/// What a password is needed for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PasswordFor {
    /// The login by SSH.
    Login,
    /// `sudo` on the host.
    Sudo,
}

/// Connects to hosts as the program `ssh` does: with the user's `~/.ssh/config`, SSH agent, private keys and `known_hosts`.
///
/// FMP asks for a passphrase or a password of `sudo` on the terminal when it is needed first, and then remembers the answer until
/// the program ends. All clones share the answers and the connections to jump hosts.
#[derive(Debug, Clone, Default)]
pub struct SshClient {
    shared: Arc<Shared>,
    /// The length of the chain of jump hosts that this client is already connecting for. It is 0 for a client that connects to
    /// nodes.
    jumps: usize,
    /// Whether this client has separate connections to jump hosts, instead of sharing those of the client from which it was made.
    has_own_jump_hosts: bool,
}

#[derive(Debug, Default)]
struct Shared {
    is_silent: bool,
    /// Locked while a question is open, so that connections that need the same answer wait for it.
    answers: Mutex<Answers>,
    accepted: StdMutex<Vec<KeyData>>,
    /// The connections to jump hosts, by `has_own_jump_hosts` of the client and the names of the hosts.
    jumps: StdMutex<BTreeMap<(bool, String), Arc<Ssh>>>,
    local_user: OnceCell<Option<String>>,
}

#[derive(Debug, Default)]
struct Answers {
    keys: BTreeMap<PathBuf, Result<Arc<PrivateKey>, NoAnswer>>,
    /// Known passwords. The key `USER@HOST` has the password for one host, and the key `USER` has the last password of this user.
    passwords: BTreeMap<String, Secret>,
    /// The passwords that `USER@HOST` has refused. FMP does not send them there again, because the host might lock the user.
    refused: BTreeMap<(PasswordFor, String), Vec<Secret>>,
    /// Why the last question for a password had no answer. Then FMP does not ask again for other hosts.
    declined: Option<NoAnswer>,
}

impl SshClient {
    /// Returns a client that asks for passwords.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns a client that never asks for a password. A login that needs one fails.
    pub fn silent() -> Self {
        Self { shared: Arc::new(Shared { is_silent: true, ..Shared::default() }), ..Self::default() }
    }

    /// Returns a client that shares the answers with this one, but has its own connections to jump hosts. Data of other connections
    /// can't delay it there.
    #[must_use]
    pub fn with_own_jump_hosts(&self) -> Self {
        Self { has_own_jump_hosts: true, ..self.clone() }
    }

    /// Returns a connection to the host that `cluster.toml` describes by `target` and `options`. `~/.ssh/config` decides what
    /// they leave open. The connection opens when it is first used.
    ///
    /// # Errors
    /// `host-key` or `identity` is not valid.
    pub fn connect(&self, target: &SshTarget, options: &SshOptions) -> Result<Ssh, BadTarget> {
        let precedence = Precedence {
            port_is_given: !options.is_port_open,
            user: if options.is_user_open { UserSource::Configured } else { UserSource::Given },
            proxy_is_given: options.jump.is_some(),
        };
        Ok(Ssh::with(self.endpoint(target, options)?, Some(precedence), self.clone()))
    }

    /// Returns a connection like [`connect`](Self::connect), but uses `~/.ssh/config` only for jump hosts.
    ///
    /// # Errors
    /// `host-key` or `identity` is not valid.
    pub fn connect_without_config(&self, target: &SshTarget, options: &SshOptions) -> Result<Ssh, BadTarget> {
        Ok(Ssh::with(self.endpoint(target, options)?, None, self.clone()))
    }

    /// Returns the connection to a node of a cluster with these `settings`. The first release did not read `~/.ssh/config`, and
    /// clusters with its settings still connect in the same way.
    ///
    /// # Errors
    /// `host-key` or `identity` is not valid.
    pub fn connect_with_settings(
        &self,
        settings: SettingsVersion,
        target: &SshTarget,
        options: &SshOptions,
    ) -> Result<Ssh, BadTarget> {
        if settings >= SettingsVersion::V2 {
            self.connect(target, options)
        } else {
            self.connect_without_config(target, options)
        }
    }

    /// Returns the connection that `ssh` would make to `[USER@]HOST[:PORT]`. The host is no node, so like a jump host it never gets
    /// the password of another host.
    pub(crate) fn connect_by_name(&self, host: &str) -> Ssh {
        Ssh::jump_host(host, None, Self { jumps: self.jumps + 1, ..self.clone() })
    }

    fn endpoint(&self, target: &SshTarget, options: &SshOptions) -> Result<Endpoint, BadTarget> {
        let mut endpoint = Endpoint::of(target)?;
        if let Some(jump) = &options.jump {
            endpoint.dialer = self.jump(jump);
        }
        Ok(endpoint)
    }

    /// Returns a dialer that connects through jump hosts. `hosts` has the form of OpenSSH's `ProxyJump`.
    pub(super) fn jump(&self, hosts: &str) -> Arc<dyn Dialer> {
        if self.jumps == MAX_JUMPS {
            return Arc::new(EndlessJump);
        }
        let client = Self { jumps: self.jumps + 1, ..self.clone() };
        let (before, last) = hosts.rsplit_once(',').map_or((None, hosts), |(before, last)| (Some(before), last));
        let jump = Arc::new(Ssh::jump_host(last, before, client));
        let mut jumps = self.shared.jumps.lock().unwrap_or_else(PoisonError::into_inner);
        jumps.entry((self.has_own_jump_hosts, hosts.to_owned())).or_insert(jump).clone()
    }

    /// Whether `user`, the login name that `ssh` would use, comes from OpenSSH's configuration. Otherwise it is the local user's
    /// name.
    pub(super) async fn is_configured_user(&self, user: &str) -> bool {
        let options = ["-F".to_owned(), "none".to_owned()];
        let local = self
            .shared
            .local_user
            .get_or_init(|| async { Config::of("localhost", &options).await.value("user").map(str::to_owned) });
        local.await.as_deref() != Some(user)
    }

    /// Whether a host has accepted this key before. Other hosts probably accept it, too.
    pub(super) fn has_accepted(&self, key: &PublicKey) -> bool {
        self.shared.accepted.lock().unwrap_or_else(PoisonError::into_inner).contains(key.key_data())
    }

    /// Remembers that a host has accepted this key.
    pub(super) fn remember_accepted(&self, key: &PublicKey) {
        if !self.has_accepted(key) {
            self.shared.accepted.lock().unwrap_or_else(PoisonError::into_inner).push(key.key_data().clone());
        }
    }

    /// Returns the private key with the name `path` and the encrypted text `text`. Asks for its passphrase once.
    pub(super) async fn unlock(&self, path: &Path, text: &Secret) -> Result<Arc<PrivateKey>, NoAnswer> {
        let mut answers = self.shared.answers.lock().await;
        if let Some(known) = answers.keys.get(path) {
            return known.clone();
        }
        let key = self.ask_for_passphrase(path, text).await.map(Arc::new);
        answers.keys.insert(path.to_owned(), key.clone());
        key
    }

    async fn ask_for_passphrase(&self, path: &Path, text: &Secret) -> Result<PrivateKey, NoAnswer> {
        for _ in 0..ATTEMPTS {
            let passphrase = self.ask(format!("Enter passphrase for key '{}': ", path.display())).await?;
            let text = text.clone();
            // Decrypting is slow by design: it takes a large part of a second.
            let key = tokio::task::spawn_blocking(move || {
                let (text, passphrase) =
                    (str::from_utf8(text.expose()).ok()?, str::from_utf8(passphrase.expose()).ok()?);
                decode_secret_key(text, Some(passphrase)).ok()
            });
            if let Ok(Some(key)) = key.await {
                return Ok(key);
            }
        }
        Err(NoAnswer::Declined)
    }

    /// Returns the password of `user` on `host`. `refused` are the passwords that the host did not accept. Hosts often have the
    /// same password, and `sudo` has that of the login, so FMP tries a known password before it asks.
    pub(super) async fn password(
        &self,
        purpose: PasswordFor,
        user: &str,
        host: &str,
        refused: &[Secret],
    ) -> Result<Secret, NoAnswer> {
        let mut answers = self.shared.answers.lock().await;
        let answers = &mut *answers;
        let there = format!("{user}@{host}");
        let all_refused = answers.refused.entry((purpose, there.clone())).or_default();
        all_refused.extend_from_slice(refused);
        let is_new = |password: &&Secret| all_refused.iter().all(|other| other.expose() != password.expose());
        // A jump host may have another owner, so it never gets the password of another host.
        let names = if self.jumps > 0 { vec![there.clone()] } else { vec![there.clone(), user.to_owned()] };
        let known = names.iter().filter_map(|name| answers.passwords.get(name)).find(is_new);
        if let Some(password) = known {
            return Ok(password.clone());
        }
        if let Some(why) = answers.declined {
            return Err(why);
        }
        let again = if refused.is_empty() { "" } else { "Permission denied, please try again.\n" };
        let question = match purpose {
            PasswordFor::Login => format!("{again}{there}'s password: "),
            PasswordFor::Sudo => format!("{again}[sudo] password for {user} on {host}: "),
        };
        let answer = self.ask(question).await;
        match &answer {
            Ok(password) => answers.passwords.extend(names.into_iter().map(|name| (name, password.clone()))),
            Err(why) => answers.declined = Some(*why),
        }
        answer
    }

    async fn ask(&self, question: String) -> Result<Secret, NoAnswer> {
        if self.shared.is_silent { Err(NoAnswer::Nowhere) } else { ask(question).await }
    }
}

impl Ssh {
    /// Returns the connection to a jump host: `[USER@]HOST[:PORT]`. The hosts in `before` come before it.
    fn jump_host(jump: &str, before: Option<&str>, client: SshClient) -> Self {
        let (user, place) = jump.rsplit_once('@').map_or((None, jump), |(user, place)| (Some(user), place));
        let port = place.rsplit_once(':').filter(|(host, _)| !host.contains(':') || host.ends_with(']'));
        let port = port.and_then(|(host, port)| Some((host, port.parse().ok()?)));
        let host = port.map_or(place, |(host, _)| host);
        let endpoint = Endpoint {
            dialer: before.map_or_else(|| Arc::new(TcpDialer) as Arc<dyn Dialer>, |before| client.jump(before)),
            host: host.trim_start_matches('[').trim_end_matches(']').to_owned(),
            port: port.map_or(22, |(_, port)| port),
            user: user.unwrap_or("root").to_owned(),
            host_keys: HostKeys::Known,
            identity: None,
        };
        let user = if user.is_some() { UserSource::Given } else { UserSource::OpenSsh };
        let precedence = Precedence { port_is_given: port.is_some(), user, proxy_is_given: before.is_some() };
        Self::with(endpoint, Some(precedence), client)
    }
}

/// A dialer that refuses a loop of jump hosts.
#[derive(Debug)]
struct EndlessJump;

#[async_trait]
impl Dialer for EndlessJump {
    async fn dial(&self, _: &str, _: u16) -> io::Result<Box<dyn Stream>> {
        Err(io::Error::other("`ProxyJump` in ~/.ssh/config leads in a circle"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_loop_of_jump_hosts_is_refused() {
        let client = SshClient { jumps: MAX_JUMPS, ..SshClient::silent() };
        let error = client.jump("bastion").dial("work-1", 22).await.err().unwrap();
        assert!(error.to_string().contains("circle"), "{error}");
    }

    #[test]
    fn connections_share_a_jump_host_unless_they_need_their_own() {
        let client = SshClient::silent();
        let count = || client.shared.jumps.lock().unwrap().len();
        let _shared = [client.jump("bastion"), client.clone().jump("bastion")];
        assert_eq!(count(), 1);
        let _own = client.with_own_jump_hosts().jump("bastion");
        assert_eq!(count(), 2);
    }

    #[test]
    fn a_connection_without_the_configuration_uses_only_cluster_toml() {
        let target = SshTarget { host: "lab".into(), port: 22, user: "root".into(), host_key: None, identity: None };
        let (client, options) = (SshClient::silent(), SshOptions::default());
        assert!(client.connect(&target, &options).unwrap().precedence.is_some());
        assert!(client.connect_without_config(&target, &options).unwrap().precedence.is_none());
    }

    #[tokio::test]
    async fn a_known_password_is_used_for_other_hosts_but_not_for_jump_hosts() {
        let (client, known) = (SshClient::silent(), Secret::new("open sesame"));
        client.shared.answers.lock().await.passwords.insert("tom".to_owned(), known.clone());
        let password = async |client: &SshClient, refused: &[Secret]| {
            let password = client.password(PasswordFor::Sudo, "tom", "work-1", refused).await;
            password.map(|password| password.expose().to_vec())
        };
        assert_eq!(password(&client, &[]).await.unwrap(), known.expose());
        assert_eq!(password(&SshClient { jumps: 1, ..client.clone() }, &[]).await, Err(NoAnswer::Nowhere));
        assert_eq!(password(&client, &[known]).await, Err(NoAnswer::Nowhere), "the host has refused it");
        assert_eq!(password(&client, &[]).await, Err(NoAnswer::Nowhere), "another session must not send it again");
    }
}
