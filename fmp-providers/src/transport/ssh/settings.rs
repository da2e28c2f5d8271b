//! The settings of one login: what `cluster.toml` says, completed by OpenSSH's configuration.

use std::{
    env,
    path::{Path, PathBuf},
    sync::Arc,
};

use super::{
    Endpoint, SshClient,
    config::{Config, Tokens},
    known_hosts::KeyName,
};
use crate::transport::dial::CommandDialer;

/// The files that OpenSSH reads if its configuration names no private key.
const USUAL_KEYS: [&str; 5] = ["id_ed25519", "id_ecdsa", "id_rsa", "id_ed25519_sk", "id_ecdsa_sk"];

/// How FMP connects to a host and logs in there.
#[derive(Debug, Clone)]
pub(super) struct LoginSettings {
    pub(super) endpoint: Endpoint,
    /// The name that a certificate of the host must contain.
    pub(super) principal: String,
    /// The names of the host in `known_hosts`. The first known one counts.
    pub(super) key_names: Vec<KeyName>,
    /// Groups of `known_hosts` files. The first group that knows the host counts.
    pub(super) known_hosts: Vec<Vec<PathBuf>>,
    /// The files of private keys, besides the one in `endpoint`.
    pub(super) identities: Vec<PathBuf>,
    pub(super) certificates: Vec<PathBuf>,
    /// Whether FMP uses only those keys of the SSH agent that `identities` names.
    pub(super) identities_only: bool,
    /// The socket of the SSH agent.
    pub(super) agent: Option<PathBuf>,
    /// The user name with which `ssh` would log in, if it differs from the endpoint's.
    pub(super) user_of_ssh: Option<String>,
    /// Why `ssh` refuses its configuration, if it does.
    pub(super) problem: Option<String>,
}

/// For each setting of a login: whether the endpoint or OpenSSH's configuration takes precedence.
#[derive(Debug, Clone, Copy)]
pub(super) struct Precedence {
    /// Whether the endpoint's port counts, not that of OpenSSH's configuration.
    pub(super) port_is_given: bool,
    pub(super) user: UserSource,
    /// Whether the endpoint's dialer counts, not the jump host of OpenSSH's configuration.
    pub(super) proxy_is_given: bool,
}

/// Where the user of a login comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum UserSource {
    /// The endpoint.
    Given,
    /// The user in OpenSSH's configuration if it names one, otherwise the endpoint's user.
    Configured,
    /// The user name with which `ssh` would log in. If none is configured, this is the local user's name.
    OpenSsh,
}

impl LoginSettings {
    /// Returns the settings without OpenSSH's configuration.
    pub(super) fn plain(endpoint: &Endpoint) -> Self {
        let key_names = openssh_key_names(&endpoint.host, endpoint.port).collect();
        Self {
            endpoint: endpoint.clone(),
            principal: endpoint.host.to_lowercase(),
            key_names,
            known_hosts: vec![usual_known_hosts()],
            identities: USUAL_KEYS.iter().filter_map(|name| Some(env::home_dir()?.join(".ssh").join(name))).collect(),
            certificates: Vec::new(),
            identities_only: false,
            agent: env::var_os("SSH_AUTH_SOCK").map(PathBuf::from),
            user_of_ssh: None,
            problem: None,
        }
    }

    /// Returns the settings that `ssh` uses for the host of `endpoint`, except those that `precedence` gives to the endpoint.
    pub(super) async fn configured(endpoint: &Endpoint, precedence: Precedence, client: &SshClient) -> Self {
        let mut options = Vec::new();
        if precedence.port_is_given {
            options.extend(["-p".to_owned(), endpoint.port.to_string()]);
        }
        if precedence.user == UserSource::Given {
            options.extend(["-l".to_owned(), endpoint.user.clone()]);
        }
        let config = Config::of(&endpoint.host, &options).await;
        let mut settings = Self::plain(endpoint);
        settings.problem.clone_from(&config.problem);
        let target = &mut settings.endpoint;
        config.value("hostname").unwrap_or(&endpoint.host).clone_into(&mut target.host);
        target.port = config.value("port").and_then(|port| port.parse().ok()).unwrap_or(endpoint.port);
        if let Some(user) = config.value("user").filter(|user| *user != target.user) {
            if precedence.user != UserSource::Configured || client.is_configured_user(user).await {
                user.clone_into(&mut target.user);
            } else {
                settings.user_of_ssh = Some(user.to_owned());
            }
        }
        settings.add_host_keys(&config, &endpoint.host);
        settings.add_keys(&config, &endpoint.host);
        if !precedence.proxy_is_given {
            settings.add_proxy(&config, &endpoint.host, client);
        }
        settings
    }

    fn add_host_keys(&mut self, config: &Config, given: &str) {
        let Endpoint { host, port, .. } = &self.endpoint;
        let alias = config.value("hostkeyalias").map(str::to_lowercase);
        self.principal = alias.clone().unwrap_or_else(|| host.to_lowercase());
        let known_to_ssh = alias.into_iter().map(KeyName::OpenSsh).chain(openssh_key_names(host, *port));
        self.key_names = known_to_ssh.chain(key_names(given, *port).map(KeyName::Exact)).collect();
        let files = [config.value("userknownhostsfile"), config.value("globalknownhostsfile")];
        let tokens = tokens(&self.endpoint, &self.principal, given);
        let files = files.into_iter().flatten().flat_map(str::split_whitespace).map(|file| tokens.path(file)).collect();
        self.known_hosts.insert(0, files);
    }

    fn add_keys(&mut self, config: &Config, given: &str) {
        let tokens = tokens(&self.endpoint, &self.principal, given);
        let paths =
            |key: &str| config.values(key).filter(|value| *value != "none").map(|value| tokens.path(value)).collect();
        let (identities, certificates): (Vec<PathBuf>, _) = (paths("identityfile"), paths("certificatefile"));
        let agent = config.values("identityagent").next().map(|agent| match agent {
            "none" => None,
            "SSH_AUTH_SOCK" => self.agent.clone(),
            _ => match agent.strip_prefix('$').filter(|name| !name.starts_with('{')) {
                Some(variable) => env::var_os(variable).map(PathBuf::from),
                None => Some(tokens.path(agent)),
            },
        });
        if config.values("identityfile").next().is_some() {
            self.identities = identities;
        }
        self.certificates = certificates;
        self.identities_only = config.value("identitiesonly") == Some("yes");
        if let Some(agent) = agent {
            self.agent = agent;
        }
    }

    fn add_proxy(&mut self, config: &Config, given: &str, client: &SshClient) {
        if let Some(jumps) = config.value("proxyjump") {
            self.endpoint.dialer = client.jump(jumps);
        } else if let Some(command) = config.value("proxycommand") {
            let command = tokens(&self.endpoint, &self.principal, given).expand(command);
            self.endpoint.dialer = Arc::new(CommandDialer::new(command));
        }
    }
}

fn tokens<'a>(endpoint: &'a Endpoint, key_name: &'a str, given: &'a str) -> Tokens<'a> {
    Tokens { given, host: &endpoint.host, key_name, port: endpoint.port, user: &endpoint.user }
}

/// Returns the names under which `known_hosts` can have a host. If the port is not 22, the name contains it, but OpenSSH also
/// accepts the key that the host has without the port.
fn key_names(host: &str, port: u16) -> impl Iterator<Item = String> + use<> {
    let host = host.to_lowercase();
    (port != 22).then(|| format!("[{host}]:{port}")).into_iter().chain([host])
}

fn openssh_key_names(host: &str, port: u16) -> impl Iterator<Item = KeyName> + use<> {
    let is_complete = move |name: &str| port == 22 || name.starts_with('[');
    key_names(host, port)
        .map(move |name| if is_complete(&name) { KeyName::OpenSsh(name) } else { KeyName::WithoutPort(name) })
}

/// Whether OpenSSH reads this file if its configuration names no private key. Earlier versions also read keys of two other kinds.
pub(super) fn is_usual_key(path: &Path) -> bool {
    let folder = env::home_dir().map(|home| home.join(".ssh"));
    let usual = |name: &str| USUAL_KEYS.contains(&name) || ["id_dsa", "id_xmss"].contains(&name);
    path.parent() == folder.as_deref() && path.file_name().and_then(|name| name.to_str()).is_some_and(usual)
}

fn usual_known_hosts() -> Vec<PathBuf> {
    let own = env::home_dir().map(|home| home.join(".ssh/known_hosts"));
    own.into_iter().chain([PathBuf::from("/etc/ssh/ssh_known_hosts")]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_names_that_ssh_keygen_gives_are_usual() {
        let folder = env::home_dir().unwrap().join(".ssh");
        assert!(is_usual_key(&folder.join("id_rsa")) && is_usual_key(&folder.join("id_dsa")));
        assert!(!is_usual_key(&folder.join("id_work")) && !is_usual_key(Path::new("/keys/id_rsa")));
    }
}
