//! Compares FMP with the program `ssh`: both connect to real SSH servers on this computer, with the same `~/.ssh/config`.
//!
//! The servers listen on loopback only, and have their keys and settings in a temporary folder. Without the programs of OpenSSH,
//! the test prints that it is skipped and ends.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

use std::{
    env,
    fmt::Write as _,
    fs,
    net::{TcpListener, TcpStream},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use fmp_core::spec::{SshOptions, SshTarget};
use fmp_providers::transport::{Input, SshClient, Transport as _, TransportError};

/// The variable that contains the folder of the servers. The test sets it when it starts itself a second time, with the
/// environment in which `ssh` and FMP find the configuration.
const FOLDER: &str = "FMP_TEST_SSH_FOLDER";

/// The variable that contains a private key with a passphrase, which `cluster.toml` can name as `env:FMP_TEST_SSH_KEY`.
const KEY: &str = "FMP_TEST_SSH_KEY";

const SSHD: &str = "/usr/sbin/sshd";

/// What `ssh` and FMP should do with a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Expected {
    /// Both log in.
    Both,
    /// Both refuse, and FMP gives a reason that contains this text.
    Neither(&'static str),
    /// Only FMP logs in.
    Fmp,
}

use Expected::{Both, Fmp, Neither};

/// The hosts: a name, its lines in `~/.ssh/config`, its lines in `known_hosts`, and what should happen.
///
/// `KEY` stands for the server's public key, `HOST` for its address and port as `known_hosts` has them, `DIR` for the folder, and
/// `PORT` for the port. If a host has no line that begins with `Port`, it is on the first server.
const HOSTS: &[(&str, &str, &str, Expected)] = &[
    ("plain", "", "HOST KEY", Both),
    ("hashed", "", "HASHED KEY", Both),
    ("wildcard", "", "[127.0.0.?]:* KEY", Both),
    ("negated", "", "*,!HOST,!127.0.0.1 KEY", Neither("is not known")),
    ("tabs", "", "  HOST\tKEY\ta comment", Both),
    ("other-encoding", "", "HOST KEY B\u{fc}ro", Both),
    ("unreadable-lines", "", "HOST nonsense\nHOST ssh-ed25519 AAAA\nHOST KEY", Both),
    ("capitals", "HostName LocalHost", "[LocalHost]:PORT KEY", Both),
    ("without-port", "", "127.0.0.1 KEY", Both),
    ("alias", "HostKeyAlias The-Host", "the-host KEY", Both),
    ("unknown", "", "", Neither("is not known")),
    ("changed", "", "HOST OTHER", Neither("has changed")),
    ("revoked", "", "HOST KEY\n@revoked * KEY", Neither("is revoked")),
    ("certified", "", "@cert-authority [127.0.0.1]:* AUTHORITY", Both),
    ("other-authority", "", "@cert-authority * OTHER", Neither("is not known")),
    ("second-file", "UserKnownHostsFile DIR/none DIR/%n.known", "HOST KEY", Both),
    ("no-key", "IdentityFile DIR/other", "HOST KEY", Neither("refuses the SSH login")),
    ("rsa", "IdentityFile DIR/rsa", "HOST KEY", Both),
    ("passphrase", "IdentityFile DIR/locked", "HOST KEY", Both),
    ("user-certificate", "IdentityFile DIR/signed\nCertificateFile DIR/certificate", "HOST KEY", Both),
    ("agent", "IdentityAgent DIR/agent\nIdentityFile none", "HOST KEY", Both),
    (
        "agent-and-public-key",
        "IdentityAgent DIR/full-agent\nIdentitiesOnly yes\nIdentityFile DIR/user.pub",
        "HOST KEY",
        Both,
    ),
    ("many-keys", "IdentityAgent DIR/full-agent\nIdentityFile none", "HOST KEY", Fmp),
    ("strict-server", "Port STRICT", "[127.0.0.1]:STRICT KEY", Both),
    ("jump", "Port STRICT\nProxyJump plain,USER@second-file:PORT", "[127.0.0.1]:STRICT KEY", Both),
    ("refused-jump", "ProxyJump strict-server", "HOST KEY", Neither("AllowTcpForwarding")),
    ("proxy-command", "ProxyCommand ssh -W %h:%p plain", "HOST KEY", Both),
    ("included", "Include DIR/included", "HOST KEY", Both),
];

/// The servers and agents. They are stopped when this value is dropped.
struct Servers {
    folder: tempfile::TempDir,
    running: Vec<Child>,
}

impl Drop for Servers {
    fn drop(&mut self) {
        for child in &mut self.running {
            _ = child.kill();
            _ = child.wait();
        }
    }
}

impl Servers {
    fn path(&self, name: &str) -> String {
        self.folder.path().join(name).to_str().unwrap().to_owned()
    }

    fn write(&self, name: &str, text: impl AsRef<[u8]>) {
        fs::write(self.path(name), text).unwrap();
    }

    fn write_program(&self, name: &str, text: &str) {
        self.write(name, format!("#!/bin/sh\n{text}\n"));
        fs::set_permissions(self.path(name), fs::Permissions::from_mode(0o755)).unwrap();
    }

    fn public_key(&self, name: &str) -> String {
        let text = fs::read_to_string(self.path(&format!("{name}.pub"))).unwrap();
        text.split(' ').take(2).collect::<Vec<_>>().join(" ").trim().to_owned()
    }

    /// Creates a key pair in the file `name`.
    fn create_key(&self, name: &str, kind: &str, passphrase: &str) {
        run("ssh-keygen", &["-q", "-t", kind, "-a", "1", "-N", passphrase, "-C", name, "-f", &self.path(name)]);
    }

    /// Starts an SSH agent with these keys, on the socket `name`.
    fn start_agent(&mut self, name: &str, keys: &[&str]) {
        let socket = self.path(name);
        let agent = Command::new("ssh-agent").args(["-D", "-a", &socket]).stdout(Stdio::null()).spawn().unwrap();
        self.running.push(agent);
        wait_until(|| Path::new(&socket).exists());
        for key in keys {
            let added = Command::new("ssh-add").args(["-q", &self.path(key)]).env("SSH_AUTH_SOCK", &socket).status();
            assert!(added.unwrap().success(), "{key}");
        }
    }

    /// Starts an SSH server with these further settings, and returns its port.
    fn start_server(&mut self, name: &str, settings: &str) -> u16 {
        let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let dir = self.folder.path().display();
        let config = format!(
            "ListenAddress 127.0.0.1:{port}\nHostKey {dir}/host\nHostCertificate {dir}/host-cert.pub\nPidFile none\n\
             AuthorizedKeysFile {dir}/authorized\nTrustedUserCAKeys {dir}/authority.pub\nStrictModes no\nUsePAM no\n\
             PermitRootLogin yes\nPasswordAuthentication no\nKbdInteractiveAuthentication no\nMaxStartups 100\n{settings}\n"
        );
        self.write(name, &config);
        // From OpenSSH 9.8 on, a server blocks addresses from which logins fail.
        let lenient = format!("{config}PerSourcePenalties no\n");
        self.write("lenient", &lenient);
        if Command::new(SSHD).args(["-t", "-f", &self.path("lenient")]).output().unwrap().status.success() {
            self.write(name, &lenient);
        }
        // A server that root starts needs this folder. It stays empty.
        _ = fs::create_dir_all("/run/sshd");
        let log = fs::File::create(self.path(&format!("{name}.log"))).unwrap();
        let server = Command::new(SSHD).args(["-D", "-e", "-f", &self.path(name)]).stderr(log).spawn().unwrap();
        self.running.push(server);
        wait_until(|| TcpStream::connect(("127.0.0.1", port)).is_ok());
        port
    }
}

fn run(program: &str, args: &[&str]) {
    let output = Command::new(program).args(args).stdin(Stdio::null()).output().unwrap();
    assert!(output.status.success(), "{program} {args:?}: {}", String::from_utf8_lossy(&output.stderr));
}

fn wait_until(is_ready: impl Fn() -> bool) {
    let started = Instant::now();
    while !is_ready() {
        assert!(started.elapsed() < Duration::from_secs(30), "it does not start");
        std::thread::yield_now();
    }
}

fn user() -> String {
    String::from_utf8(Command::new("id").arg("-un").output().unwrap().stdout).unwrap().trim().to_owned()
}

/// Starts the servers and agents, and writes the configuration.
fn start() -> Servers {
    let mut servers = Servers { folder: tempfile::tempdir().unwrap(), running: Vec::new() };
    for key in ["host", "authority", "user", "other", "signed", "a", "b", "c", "d", "e", "f", "g"] {
        servers.create_key(key, "ed25519", "");
    }
    servers.create_key("rsa", "rsa", "");
    servers.create_key("locked", "ed25519", "open sesame");
    let (authority, user) = (servers.path("authority"), user());
    run("ssh-keygen", &["-q", "-s", &authority, "-I", "host", "-h", "-n", "127.0.0.1", &servers.path("host.pub")]);
    run("ssh-keygen", &["-q", "-s", &authority, "-I", "user", "-n", &user, &servers.path("signed.pub")]);
    fs::rename(servers.path("signed-cert.pub"), servers.path("certificate")).unwrap();
    let accepted = ["user", "rsa", "locked"].map(|name| servers.public_key(name)).join("\n");
    servers.write("authorized", accepted + "\n");
    let port = servers.start_server("server", "");
    let strict = servers.start_server("strict", "AllowTcpForwarding no\nMaxSessions 1\nMaxAuthTries 2");
    servers.start_agent("agent", &["user"]);
    servers.start_agent("full-agent", &["a", "b", "c", "d", "e", "f", "g", "user"]);

    let fill = |text: &str| {
        let text = text.replace("HASHED", "HOST").replace("HOST", "[127.0.0.1]:PORT").replace("DIR", &servers.path(""));
        let text =
            text.replace("AUTHORITY", &servers.public_key("authority")).replace("OTHER", &servers.public_key("other"));
        let text = text.replace("KEY", &servers.public_key("host")).replace("USER", &user);
        text.replace("PORT", &port.to_string()).replace("STRICT", &strict.to_string())
    };
    let mut config = String::new();
    for (name, settings, known, _) in HOSTS {
        // The text of Latin-1 has one byte for each character.
        let known: Vec<u8> = fill(known).chars().map(|character| u8::try_from(character).unwrap()).collect();
        servers.write(&format!("{name}.known"), [known, b"\n".to_vec()].concat());
        // OpenSSH adds up the identities of all matching blocks.
        let identity = if settings.contains("IdentityFile") { "" } else { "IdentityFile DIR/user\n" };
        writeln!(config, "Host {name}\n{}", fill(&format!("{identity}{settings}"))).unwrap();
    }
    run("ssh-keygen", &["-q", "-H", "-f", &servers.path("hashed.known")]);
    servers.write("included", format!("User {user}\nUserKnownHostsFile {}/%n.known\n", servers.path("")));
    let general = "Host *\nHostName 127.0.0.1\nPort PORT\nUser USER\nIdentityAgent none\nUserKnownHostsFile DIR/%n.known\n\
                   GlobalKnownHostsFile none\nStrictHostKeyChecking yes\n";
    servers.write("config", config + &fill(general));
    let ssh =
        env::split_paths(&env::var_os("PATH").unwrap()).map(|folder| folder.join("ssh")).find(|path| path.exists());
    fs::create_dir(servers.path("bin")).unwrap();
    let call = format!("exec {} -F {} \"$@\"", ssh.unwrap().display(), servers.path("config"));
    servers.write_program("bin/ssh", &call);
    servers.write_program("answer", "echo open sesame");
    servers
}

fn ssh_logs_in(host: &str) -> bool {
    let output = Command::new("ssh").args([host, "true"]).stdin(Stdio::null()).output().unwrap();
    output.status.success()
}

/// Logs in as FMP does. Returns why not if FMP refuses.
async fn fmp_logs_in(host: &str, user: &str, identity: Option<String>) -> Result<(), String> {
    let target = SshTarget { host: host.into(), port: 22, user: user.into(), host_key: None, identity };
    let mut options = SshOptions::default();
    options.is_port_open = true;
    let ssh = SshClient::new().connect(&target, &options).unwrap();
    match ssh.run("true", &[], Input::Empty).await {
        // A user without `sudo` can log in.
        Ok(_) | Err(TransportError::SudoRefused { .. }) => Ok(()),
        Err(error) => {
            let causes = std::iter::successors(Some(&error as &dyn std::error::Error), |error| error.source());
            Err(causes.map(ToString::to_string).collect::<Vec<_>>().join(": "))
        }
    }
}

async fn compare(folder: &Path) {
    let user = user();
    let mut differences = Vec::new();
    for (host, _, _, expected) in HOSTS {
        let (ssh, fmp) = (ssh_logs_in(host), fmp_logs_in(host, &user, None).await);
        let is_right = match expected {
            Both => ssh && fmp.is_ok(),
            Fmp => !ssh && fmp.is_ok(),
            Neither(reason) => !ssh && fmp.as_ref().is_err_and(|error| error.contains(reason)),
        };
        if !is_right {
            differences.push(format!("{host}: expected {expected:?}, ssh logs in: {ssh}, FMP: {fmp:?}"));
        }
    }
    assert!(differences.is_empty(), "{}\n{}", folder.display(), differences.join("\n"));
    assert_eq!(fmp_logs_in("no-key", &user, Some(format!("env:{KEY}"))).await, Ok(()), "a key in a variable");
}

#[test]
fn fmp_accepts_what_ssh_accepts() {
    if let Some(folder) = env::var_os(FOLDER) {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        return runtime.block_on(compare(&PathBuf::from(folder)));
    }
    let programs = ["ssh", "ssh-keygen", "ssh-agent", "ssh-add"];
    let exists = |program: &&str| Command::new(program).arg("-?").output().is_ok();
    if !Path::new(SSHD).exists() || !programs.iter().all(exists) {
        assert!(env::var_os("CI").is_none(), "this test needs OpenSSH, and CI skips no test");
        // The test harness would hide the output of `eprintln!`.
        let line = b"\nskipped: fmp_accepts_what_ssh_accepts needs the client and the server of OpenSSH\n";
        std::io::Write::write_all(&mut std::io::stderr(), line).unwrap();
        return;
    }
    let servers = start();
    let path = format!("{}:{}", servers.path("bin"), env::var("PATH").unwrap());
    let output = Command::new(env::current_exe().unwrap())
        .args(["--exact", "fmp_accepts_what_ssh_accepts", "--nocapture"])
        .env(FOLDER, servers.folder.path())
        .env(KEY, fs::read_to_string(servers.path("locked")).unwrap())
        .env("PATH", path)
        .env("SSH_ASKPASS", servers.path("answer"))
        .env("SSH_ASKPASS_REQUIRE", "force")
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}
