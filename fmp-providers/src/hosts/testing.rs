//! Hosts for tests. The root of a host is a folder, and the test provides programs such as `systemctl`.

use std::{
    fs,
    path::PathBuf,
    process::Command,
    sync::{Arc, Mutex},
};

use async_trait::async_trait;
use fmp_core::{Digest, NodeName, credentials, host_program};
use fmp_exec::{Applied, Context, Failure, Provider as _};
use fmp_plan::{Step, action::Action, step::Subject};
use tempfile::TempDir;

use crate::{
    hosts::{HostProvider, Managed, Pace},
    transport::{Input, LocalShell, Output, Stream, Traffic, Transport, TransportError},
};

/// A name and a password for a registry, in the form of the registry's HTTP header. The slash in this text shows whether scripts
/// treat it as plain text and not as a part of a pattern.
pub(crate) const CREDENTIALS: &str = "bWU6Y2FuYXJ5/w==";

/// A recorded call of a real program.
pub(crate) struct RecordedCall {
    pub(crate) arguments: String,
    pub(crate) out: String,
    pub(crate) errors: String,
    pub(crate) status: i32,
}

/// Returns the path of the recording `fixtures/FILE.txt`.
pub(crate) fn recording(file: &str) -> PathBuf {
    format!("{}/../fixtures/{file}.txt", env!("CARGO_MANIFEST_DIR")).into()
}

/// Reads the recording `fixtures/FILE.txt`. The scripts `scripts/record-…` write the recordings again.
///
/// A recording is a list of calls. A line with `$` has the arguments, `>` a line of output, `!` a line of errors, and `=` the exit
/// status.
pub(crate) fn recorded_calls(file: &str) -> Vec<RecordedCall> {
    let text = "\n".to_owned() + &fs::read_to_string(recording(file)).unwrap();
    let read = |call: &str| {
        let part = |mark: &str| -> String {
            call.lines().filter_map(|line| line.strip_prefix(mark)).flat_map(|line| [line, "\n"]).collect()
        };
        RecordedCall {
            arguments: call.lines().next().unwrap().to_owned(),
            out: part("> "),
            errors: part("! "),
            status: part("= ").trim().parse().unwrap(),
        }
    };
    text.split("\n$ ").skip(1).map(read).collect()
}

/// Returns the recorded call with these arguments.
pub(crate) fn recorded_call(file: &str, arguments: &str) -> RecordedCall {
    let call = recorded_calls(file).into_iter().find(|call| call.arguments == arguments);
    call.unwrap_or_else(|| panic!("{file} has no call `{arguments}`"))
}

/// The programs that connect to a cluster. This computer may have them, but a test must not start those.
const CLUSTER_PROGRAMS: [&str; 2] = ["etcdctl", "kubectl"];

/// The programs that change this computer's network. Tests get these instead, which print and change nothing.
const NETWORK_PROGRAMS: [&str; 3] = ["ip", "iptables-save", "ip6tables-save"];

/// A host whose root is a folder. The test's programs for this host are in `/programs`.
#[derive(Debug)]
pub(crate) struct Folder {
    shell: LocalShell,
    root: String,
    arguments: Arc<Mutex<Vec<String>>>,
    /// The environment variables of the host, in the form `NAME=VALUE`.
    environment: Arc<Mutex<Vec<String>>>,
    /// The script that mounts file systems before each command. Then each command has its own mount namespace.
    mounts: Arc<Mutex<Option<String>>>,
}

/// Runs a command with the host's mounts, and saves the mounts that are left.
const WITH_MOUNTS: &str = r#"cd "$FMP_ROOT" && eval "$mounts" || exit 90
"$@"
status=$?
cut -d ' ' -f 5 /proc/self/mountinfo >"$FMP_ROOT/mounts-left"
exit $status"#;

#[async_trait]
impl Transport for Folder {
    async fn run(&self, program: &str, args: &[&str], stdin: Input) -> Result<Output, TransportError> {
        let root = format!("FMP_ROOT={}", self.root);
        let usual = std::env::var("PATH").unwrap_or_default();
        let path = format!("PATH={0}/programs:{0}/absent:{usual}", self.root);
        self.arguments.lock().unwrap().extend(args.iter().map(|arg| (*arg).to_owned()));
        // `cat` reads a single file of the host, so its path must be below the folder that is the root.
        let moved: Vec<String> = args
            .iter()
            .map(|arg| {
                if program == "cat" && arg.starts_with('/') { format!("{}{arg}", self.root) } else { (*arg).to_owned() }
            })
            .collect();
        let environment = self.environment.lock().unwrap().clone();
        let mut words: Vec<&str> = environment.iter().map(String::as_str).collect();
        let mounts = self.mounts.lock().unwrap().as_ref().map(|mounts| format!("mounts={mounts}"));
        words.extend([root.as_str(), &path]);
        if let Some(mounts) = &mounts {
            words.extend([mounts, "unshare", "--map-root-user", "--mount", "sh", "-c", WITH_MOUNTS, "sh"]);
        }
        words.push(program);
        words.extend(moved.iter().map(String::as_str));
        self.shell.run("env", &words, stdin).await
    }

    async fn tunnel(&self, port: u16) -> Result<Box<dyn Stream>, TransportError> {
        self.shell.tunnel(port).await
    }

    fn traffic(&self) -> Traffic {
        self.shell.traffic()
    }
}

/// The hosts `a` and `b`, each in a folder, and a store with files of the bundle.
pub(crate) struct Lab {
    folder: TempDir,
    pub(crate) provider: HostProvider,
    pub(crate) cx: Context,
    arguments: Arc<Mutex<Vec<String>>>,
    environment: Arc<Mutex<Vec<String>>>,
    mounts: Arc<Mutex<Option<String>>>,
}

impl Lab {
    pub(crate) fn new() -> Self {
        let folder = TempDir::new().unwrap();
        let (arguments, environment, mounts) = (Arc::default(), Arc::default(), Arc::default());
        let host = |name: &str| {
            let root = folder.path().join(name);
            fs::create_dir_all(root.join("programs")).unwrap();
            let root = root.to_str().unwrap().to_owned();
            let transport = Arc::new(Folder {
                shell: LocalShell::new(),
                root,
                arguments: Arc::clone(&arguments),
                environment: Arc::clone(&environment),
                mounts: Arc::clone(&mounts),
            });
            (name.parse().unwrap(), Managed { transport, address: [192, 0, 2, 1].into(), main: true, pace: Pace::Own })
        };
        let store = fmp_bundle::Store::open(folder.path().join("store")).unwrap();
        let provider = HostProvider::new([host("a"), host("b")].into(), store);
        let cx = Context { epoch: 7, ..Context::default() };
        let lab = Self { folder, provider, cx, arguments, environment, mounts };
        for host in ["a", "b"] {
            // A shell exits with this status if there is no such program.
            CLUSTER_PROGRAMS.iter().for_each(|name| lab.install(host, &format!("absent/{name}"), "exit 127"));
            NETWORK_PROGRAMS.iter().for_each(|name| lab.install(host, &format!("absent/{name}"), "exit 0"));
        }
        lab
    }

    /// Gives the provider the credentials [`CREDENTIALS`] for a registry.
    pub(crate) fn with_registry_credentials(mut self) -> Self {
        let text = format!(r#"{{"auths": {{"x": {{"auth": "{CREDENTIALS}"}}}}}}"#);
        self.provider.credentials.registry = Some(Ok(credentials::read(&text, "x").unwrap()));
        self
    }

    /// Adds `variables` in the form `NAME=VALUE` to the environment of the hosts.
    pub(crate) fn add_variables(&self, variables: &[&str]) {
        self.environment.lock().unwrap().extend(variables.iter().map(|each| (*each).to_owned()));
    }

    /// Runs this script in the root of a host before each later command. What it mounts exists only for that command. The file
    /// `mounts-left` then has the mount points that the command has left.
    pub(crate) fn mount(&self, script: &str) {
        *self.mounts.lock().unwrap() = Some(script.to_owned());
    }

    /// Returns the transport to a host, for calls without the provider.
    pub(crate) fn transport(&self, host: &str) -> Arc<dyn Transport> {
        self.provider.hosts[host].transport.clone()
    }

    pub(crate) fn path(&self, host: &str, path: &str) -> std::path::PathBuf {
        self.folder.path().join(host).join(path.trim_start_matches('/'))
    }

    pub(crate) fn read(&self, path: &str) -> String {
        fs::read_to_string(self.path("a", path)).unwrap()
    }

    /// Returns the parts of a disk of host `a` that have data, each with its number. Comparing them takes much less time than a digest
    /// of the whole disk.
    pub(crate) fn data(&self, disk: &str) -> Vec<(usize, Vec<u8>)> {
        static EMPTY: [u8; 1 << 16] = [0; 1 << 16];
        let disk = fs::read(self.path("a", disk)).unwrap();
        let parts = disk.chunks(EMPTY.len()).enumerate();
        parts.filter(|(_, part)| *part != &EMPTY[..part.len()]).map(|(number, part)| (number, part.to_vec())).collect()
    }

    pub(crate) fn write_file(&self, path: &str, text: &str) {
        let path = self.path("a", path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    /// Adds the test program `name` to host `a`. The program records its calls.
    pub(crate) fn add_program(&self, name: &str, text: &str) {
        self.add_program_to("a", name, text);
    }

    /// Adds the test program `name` to `host`. The program records its calls.
    pub(crate) fn add_program_to(&self, host: &str, name: &str, text: &str) {
        self.install(host, &format!("programs/{name}"), &format!("echo \"$0 $*\" >>\"$FMP_ROOT/calls\"\n{text}"));
    }

    fn install(&self, host: &str, path: &str, script: &str) {
        let (path, draft) = (self.path(host, path), self.path(host, "draft"));
        fs::write(&draft, format!("#!/bin/sh\n{script}\n")).unwrap();
        // Another process writes the program's file, because a program that is open for writing can't be started. If this process
        // wrote the file, a process that another test starts at the same moment would inherit the open file.
        let installed = Command::new("install").args(["-D", "-m", "755"]).args([&draft, &path]).status().unwrap();
        assert!(installed.success());
        fs::remove_file(draft).unwrap();
    }

    /// Gives both hosts a program `fmp-host` with this shell script.
    pub(crate) fn add_host_program(&mut self, text: &str) {
        for host in ["a", "b"] {
            self.add_program_to(host, host_program::NAME, text);
        }
        self.provider.program = Some(format!("/programs/{}", host_program::NAME));
    }

    pub(crate) fn add_text(&mut self, text: &str) -> Digest {
        let mut texts = (*self.cx.texts).clone();
        texts.insert(Digest::of(text), text.into());
        self.cx.texts = Arc::new(texts);
        Digest::of(text)
    }

    pub(crate) async fn apply_to(&self, host: &str, action: Action) -> Result<Applied, Failure> {
        let node: NodeName = host.parse().unwrap();
        self.carry_out(host, Subject::Host(node), action).await
    }

    /// Carries out `action` as a step on the cluster, which any main can run.
    pub(crate) async fn apply_to_cluster(&self, action: Action) -> Result<Applied, Failure> {
        self.carry_out("cluster", Subject::Cluster, action).await
    }

    async fn carry_out(&self, scope: &str, subject: Subject, action: Action) -> Result<Applied, Failure> {
        let step = Step::alone(format!("{scope}/step"), subject, action);
        self.provider.apply(&self.cx, &step).await
    }

    pub(crate) async fn apply(&self, action: Action) -> Result<Applied, Failure> {
        self.apply_to("a", action).await
    }

    /// Returns all arguments of all programs that the provider has started.
    pub(crate) fn arguments(&self) -> String {
        self.arguments.lock().unwrap().join("\n")
    }

    /// Returns the sorted names of the files in a folder of host `a`.
    pub(crate) fn file_names(&self, folder: &str) -> Vec<String> {
        let names = fs::read_dir(self.path("a", folder)).unwrap();
        let mut names: Vec<_> = names.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }
}
