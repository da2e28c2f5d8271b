//! The seven machines of the tests, functions that run `fmp` and programs on the machines, and functions that wait for a state.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    fs,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::{Arc, Mutex},
    thread,
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use fmp::{
    core::{NodeName, resource::VirtualMachine},
    planner::{Plan, codec},
    providers::{
        environment::{Local, LocalLink},
        transport::{Dialer as _, Input, NamespaceDialer, Output, Transport as _},
    },
};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _},
    process::Child,
    runtime::Runtime,
    task::JoinHandle,
    time::timeout,
};

pub(crate) use crate::places::{built_path, bundled_program, kubernetes, lock_path, network_namespace, operator_key};

/// Returns the name of the cluster, which only these tests use.
pub(crate) fn cluster() -> &'static str {
    "fmp-real"
}

/// The consents in the lab's `cluster.toml`. They allow FMP to remove the components and entrances that a check has added.
const CONSENTS: &str = "consent = [\"change components.ingress\", \"change components.metrics\", \
                      \"change components.volumes\", \"change entrance.api\", \"change entrance.apps\"]\n";

/// The names of the mains.
pub(crate) const MAINS: [&str; 3] = ["main-1", "main-2", "main-3"];

/// The names of the work nodes.
pub(crate) const WORKS: [&str; 4] = ["work-1", "work-2", "work-3", "work-4"];

/// The name of the machine that stores images. Only some checks create this machine.
pub(crate) const IMAGES: &str = "images-1";

/// The names of work nodes that only some checks add.
pub(crate) const MORE_WORKS: [&str; 2] = ["work-5", "work-6"];

/// The names of virtual machines. Only some checks create these machines.
pub(crate) const VM: &str = VMS[0];
pub(crate) const VMS: [&str; 2] = ["vm-1", "vm-2"];

/// The time limit for one run of `fmp`. Creating the cluster takes two minutes on two processors that also compile.
pub(crate) const RUN: Duration = Duration::from_mins(10);

/// The time limit for a stopped run of `fmp` to print its last messages.
pub(crate) const STOP_TIMEOUT: Duration = Duration::from_secs(15);

/// The time limit for a command on a machine. The longest commands restart an apiserver, which takes a quarter of a minute.
const COMMAND_TIMEOUT: Duration = Duration::from_mins(2);

/// The time limit for events that need no run of `fmp`: a boot, an election, or the start of a pod.
pub(crate) const EVENT_TIMEOUT: Duration = Duration::from_mins(4);

/// The command that prints the names of the cluster's processes on a machine. It prints nothing if there are none.
pub(crate) const CLUSTER_PROCESSES: &str =
    "cat /proc/[0-9]*/comm 2>/dev/null | grep -xE 'etcd|kube-.*|kubelet|containerd.*|flanneld' || true";

/// Arguments of `find` that leave out the cached list of images. An observation writes this list, and it changes with the pods.
pub(crate) const WITHOUT_IMAGE_CACHE: &str = "! -path '*var/lib/fmp/images'";

/// The shortest and the longest pause between two checks of a state.
const SHORTEST_PAUSE: Duration = Duration::from_millis(500);
const LONGEST_PAUSE: Duration = Duration::from_secs(5);

/// The machines of the test, and the folder with the files of the checks.
pub(crate) struct Lab {
    runtime: Runtime,
    local: Local,
    network: NamespaceDialer,
    links: Mutex<BTreeMap<&'static str, Arc<LocalLink>>>,
    folder: PathBuf,
}

/// How a program has ended, and its output.
#[derive(Debug)]
pub(crate) struct ProgramResult {
    /// The command line of the program.
    pub(crate) typed: String,
    /// The exit code of the program, or `None` if a signal has ended the program.
    pub(crate) code: Option<i32>,
    /// The standard output of the program.
    pub(crate) out: String,
    /// The error output of the program.
    pub(crate) err: String,
}

impl ProgramResult {
    /// Checks the exit code of the program.
    #[track_caller]
    pub(crate) fn exits(self, code: i32) -> Self {
        assert_eq!(self.code, Some(code), "`{}` printed\n{}{}", self.typed, self.out, self.err);
        self
    }

    /// Returns an error with the program's output unless the exit code is 0. This result suits [`wait_for`].
    pub(crate) fn success_or_output(self) -> Result<(), String> {
        if self.code == Some(0) { Ok(()) } else { Err(format!("{:?}\n{}{}", self.code, self.out, self.err)) }
    }

    /// Returns the plan that the program has printed as JSON.
    #[track_caller]
    pub(crate) fn plan(&self) -> Plan {
        codec::read(&self.out)
            .unwrap_or_else(|error| panic!("{} gave no plan: {error}\n{}{}", self.typed, self.out, self.err))
    }

    /// Checks that the output or the error output contains each of `words`. Line breaks do not matter.
    #[track_caller]
    pub(crate) fn says(self, words: &[&str]) -> Self {
        let (out, err) = (on_one_line(&self.out), on_one_line(&self.err));
        for word in words {
            let told = out.contains(word) || err.contains(word);
            assert!(told, "`{}` does not say `{word}` but\n{}{}", self.typed, self.out, self.err);
        }
        self
    }
}

/// Returns `text` on one line, without the frame around an error message.
fn on_one_line(text: &str) -> String {
    text.split_whitespace().filter(|word| *word != "│").collect::<Vec<_>>().join(" ")
}

/// The fields of a Node object that the tests need.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NodeSeen {
    /// Whether the Node is Ready.
    pub(crate) ready: bool,
    /// The version of the kubelet.
    pub(crate) version: String,
}

/// The settings for reaching one host over SSH.
#[derive(Debug, Clone)]
pub(crate) struct SshSettings {
    /// The address of the host.
    pub(crate) host: String,
    /// The port of the host's SSH server.
    pub(crate) port: u16,
    /// The user for the login.
    pub(crate) user: String,
    /// The host key that the host must present.
    pub(crate) host_key: String,
    /// The path of the private key for the login.
    pub(crate) identity: PathBuf,
}

/// Returns the names of all seven nodes.
pub(crate) fn all_nodes() -> impl Iterator<Item = &'static str> {
    MAINS.into_iter().chain(WORKS)
}

impl Lab {
    /// Creates the lab's folder and its `cluster.toml`. No machine exists yet.
    pub(crate) fn new() -> Self {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(cluster());
        fs::create_dir_all(&folder).expect("the target directory can be written");
        let file = CONSENTS.to_owned() + &cluster_file("local-7/cluster.toml");
        fs::write(folder.join("cluster.toml"), file).expect("the target directory can be written");
        let local = Local::new(cluster());
        let runtime = Runtime::new().expect("a runtime can be made");
        let network = NamespaceDialer::new(network_namespace());
        Self { runtime, local, network, links: Mutex::new(links()), folder }
    }

    /// Returns the path of the file `name` in the lab's folder.
    pub(crate) fn path_of(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    /// Returns the text of the lab's `cluster.toml` without its consents. The files of the checks have their own consents.
    fn text(&self) -> String {
        fs::read_to_string(self.path_of("cluster.toml")).expect("it was written").replace(CONSENTS, "")
    }

    /// Writes another `cluster.toml` to the lab's folder: the lab's own text after `edit` has changed it.
    pub(crate) fn write_variant(&self, name: &str, edit: impl FnOnce(&str) -> String) -> PathBuf {
        let (text, file) = (self.text(), self.path_of(name));
        let edited = edit(&text);
        assert_ne!(text, edited, "{name} is another file");
        fs::write(&file, edited).expect("the target directory can be written");
        file
    }

    /// Deletes all machines of the lab's `cluster.toml`.
    pub(crate) fn destroy(&self) {
        self.destroy_for(&self.path_of("cluster.toml"));
    }

    /// Deletes all machines of the `cluster.toml` `file`.
    pub(crate) fn destroy_for(&self, file: &Path) {
        self.fmp_for(file, &["destroy", "--name", cluster()]).exits(0);
        // New machines with these names have other host keys, so new connections are needed.
        *self.links.lock().expect("no thread has panicked") = links();
    }

    /// Brings the cluster in sync, whatever state the previous check has left. The lease of a killed run expires within half a
    /// minute.
    pub(crate) fn bring_in_sync(&self) {
        wait_for("the cluster comes in order", RUN, || self.fmp(&["apply", "--yes"]).success_or_output());
    }

    /// Returns the command `fmp` with `args`, without starting it.
    pub(crate) fn command(&self, args: &[&str]) -> Command {
        self.command_for(&self.path_of("cluster.toml"), args)
    }

    /// Returns the command `fmp` for the `cluster.toml` `file`.
    pub(crate) fn command_for(&self, file: &Path, args: &[&str]) -> Command {
        self.command_with(file, &lock_path(), args)
    }

    /// Returns the command `fmp` for the `cluster.toml` `file` and the bundle in `lock`.
    pub(crate) fn command_with(&self, file: &Path, lock: &Path, args: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_fmp"));
        command.arg("--file").arg(file).arg("--lock").arg(lock).args(args);
        command.env("XDG_STATE_HOME", self.path_of("state")).stdin(Stdio::null());
        // If the tests run in a terminal, FMP must not ask there for passwords.
        command.env("SSH_ASKPASS", "false").env("SSH_ASKPASS_REQUIRE", "force");
        command
    }

    /// Runs `fmp` with the lab's `cluster.toml`.
    pub(crate) fn fmp(&self, args: &[&str]) -> ProgramResult {
        self.run(self.command(args), None)
    }

    /// Runs `fmp` with the `cluster.toml` `file`.
    pub(crate) fn fmp_for(&self, file: &Path, args: &[&str]) -> ProgramResult {
        self.fmp_within(file, args, RUN)
    }

    /// Runs `fmp` with the `cluster.toml` `file` and the time limit `within`.
    pub(crate) fn fmp_within(&self, file: &Path, args: &[&str], within: Duration) -> ProgramResult {
        self.run_within(self.command_for(file, args), None, within)
    }

    /// Runs `fmp kubectl -- …`, which must succeed. Returns the output.
    pub(crate) fn kubectl(&self, args: &[&str]) -> String {
        self.kubectl_for(&self.path_of("cluster.toml"), args)
    }

    /// Runs `fmp kubectl -- …` with the `cluster.toml` `file`.
    pub(crate) fn kubectl_for(&self, file: &Path, args: &[&str]) -> String {
        self.fmp_for(file, &[&["kubectl", "--"], args].concat()).exits(0).out
    }

    /// Runs `fmp kubectl -- …` with the input `stdin`.
    pub(crate) fn kubectl_reading(&self, stdin: &str, args: &[&str]) -> String {
        self.kubectl_reading_for(&self.path_of("cluster.toml"), stdin, args)
    }

    /// Runs `fmp kubectl -- …` with the `cluster.toml` `file` and the input `stdin`.
    pub(crate) fn kubectl_reading_for(&self, file: &Path, stdin: &str, args: &[&str]) -> String {
        self.run(self.command_for(file, &[&["kubectl", "--"], args].concat()), Some(stdin)).exits(0).out
    }

    /// Returns the exit code of `fmp plan` and the plan.
    pub(crate) fn plan(&self) -> (Option<i32>, Plan) {
        let ran = self.fmp(&["plan", "--format", "json"]);
        (ran.code, ran.plan())
    }

    /// Returns the plan that `fmp plan` makes for the `cluster.toml` `file`.
    pub(crate) fn plan_for(&self, file: &Path) -> Plan {
        self.fmp_for(file, &["plan", "--format", "json"]).plan()
    }

    /// Connects to a port of a machine from this computer, sends `words`, and returns the complete answer.
    pub(crate) fn send_and_receive(&self, address: &str, port: u16, words: &str) -> Result<String, String> {
        let conversation = async {
            let mut stream = self.network.dial(address, port).await?;
            stream.write_all(words.as_bytes()).await?;
            let mut answer = String::new();
            stream.read_to_string(&mut answer).await?;
            Ok::<String, std::io::Error>(answer)
        };
        let answer = self.runtime.block_on(async { timeout(COMMAND_TIMEOUT, conversation).await });
        answer.map_err(|_| "no end".to_owned())?.map_err(|error| format!("{address}:{port}: {error}"))
    }

    /// Runs a program of this computer in the network of the machines.
    pub(crate) fn run_in_lab_network(&self, program: &str, args: &[&str]) -> ProgramResult {
        let mut command = Command::new(program);
        command.args(args).stdin(Stdio::null());
        self.run(command_in_lab_network(&command), None)
    }

    /// Runs `fmp` with the `cluster.toml` `file` in the network of the machines. There `fmp` reaches the machines like any other
    /// hosts.
    pub(crate) fn run_fmp_in_lab_network(&self, file: &Path, args: &[&str]) -> ProgramResult {
        self.run(command_in_lab_network(&self.command_for(file, args)), None)
    }

    /// Runs a program until it ends or the time limit [`RUN`] is reached.
    pub(crate) fn run(&self, command: Command, stdin: Option<&str>) -> ProgramResult {
        self.run_within(command, stdin, RUN)
    }

    fn run_within(&self, command: Command, stdin: Option<&str>, within: Duration) -> ProgramResult {
        let args = command.get_args().map(|arg| arg.to_string_lossy()).collect::<Vec<_>>().join(" ");
        let typed = format!("{} {args}", command.get_program().to_string_lossy());
        let mut command = tokio::process::Command::from(command);
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        if stdin.is_some() {
            command.stdin(Stdio::piped());
        }
        self.runtime.block_on(wait_for_exit(command, stdin, typed, within))
    }

    /// Runs a script as root on a machine. Returns the output, or an error if the machine does not answer.
    pub(crate) fn ask(&self, node: &str, script: &str, stdin: Input) -> Result<Output, String> {
        let link = self.links.lock().expect("no thread has panicked").get(node).cloned();
        let link = link.unwrap_or_else(|| panic!("there is no {node}"));
        let run = async { timeout(COMMAND_TIMEOUT, link.run("sh", &["-euc", script], stdin)).await };
        match self.runtime.block_on(run) {
            Ok(Ok(output)) => Ok(output),
            Ok(Err(error)) => Err(format!("{node}: {error}")),
            Err(_) => Err(format!("{node}: no end within {} s: {script}", COMMAND_TIMEOUT.as_secs())),
        }
    }

    /// Runs a script that must succeed on a machine. Returns the output.
    #[track_caller]
    pub(crate) fn sh(&self, node: &str, script: &str) -> String {
        match self.try_sh(node, script) {
            Ok(text) => text,
            Err(why) => panic!("{why}"),
        }
    }

    /// Runs a script on a machine. Returns an error if the script fails, for example because a program is still starting.
    pub(crate) fn try_sh(&self, node: &str, script: &str) -> Result<String, String> {
        let output = self.ask(node, script, Input::Empty)?;
        if output.success() {
            Ok(output.text().into_owned())
        } else {
            Err(format!("{node}: {script}: {}: {}{}", output.status, output.text(), output.complaint()))
        }
    }

    /// Returns the address of a machine.
    pub(crate) fn address(&self, name: &str) -> String {
        let machines = self.local.machines().expect("machines can be listed");
        machines.get(&node(name)).unwrap_or_else(|| panic!("there is no {name}")).address.to_string()
    }

    /// Returns the host key of a machine.
    pub(crate) fn host_key(&self, node: &str) -> String {
        let line = self.sh(node, "cat /etc/ssh/ssh_host_ed25519_key.pub");
        line.split_whitespace().take(2).collect::<Vec<_>>().join(" ")
    }

    /// Writes a `cluster.toml` with `kind = "ssh"`. `change` can change the SSH settings of each host.
    pub(crate) fn write_ssh_variant(&self, name: &str, change: impl Fn(&str, SshSettings) -> SshSettings) -> PathBuf {
        let mut text = self.text().replace("kind = \"local\"", "kind = \"ssh\"");
        for node in all_nodes() {
            let (host, host_key) = (self.address(node), self.host_key(node));
            let right =
                SshSettings { host, port: 22, user: "root".to_owned(), host_key, identity: operator_key(cluster()) };
            let SshSettings { host, port, user, host_key, identity } = change(node, right);
            let identity = identity.display();
            _ = write!(
                text,
                "\n[nodes.{node}.ssh]\nhost = \"{host}\"\nport = {port}\nuser = \"{user}\"\n\
                 host-key = \"{host_key}\"\nidentity = \"file:{identity}\"\n"
            );
        }
        let file = self.path_of(name);
        fs::write(&file, text).expect("the target directory can be written");
        file
    }

    /// Cuts the power of these machines at the same time.
    pub(crate) fn cut_power(&self, names: &[&str]) {
        thread::scope(|scope| {
            for name in names {
                scope.spawn(|| {
                    self.runtime.block_on(self.local.cut_power(&node(name))).expect("its power can be cut");
                });
            }
        });
    }

    /// Creates a virtual machine with these empty disks, and installs nothing on it.
    pub(crate) fn create_vm(&self, name: &str, address: Ipv4Addr, disks: &[&str]) {
        let vm = VirtualMachine { disks: disks.iter().map(|disk| disk.parse().expect("a serial number")).collect() };
        self.runtime.block_on(self.local.create(&node(name), address, Some(&vm))).expect("it can be created");
    }

    /// Deletes a machine and all its data.
    pub(crate) fn delete(&self, name: &str) {
        self.runtime.block_on(self.local.delete(&node(name))).expect("it can be deleted");
        *self.links.lock().expect("no thread has panicked") = links();
    }

    /// Switches these machines on at the same time.
    pub(crate) fn switch_on(&self, names: &[&str]) {
        thread::scope(|scope| {
            for name in names {
                scope.spawn(|| {
                    self.runtime.block_on(self.local.switch_on(&node(name))).expect("it can be switched on");
                });
            }
        });
    }

    /// Returns the Node objects. The main `main` reads them through its load balancer.
    pub(crate) fn nodes(&self, main: &str) -> Result<BTreeMap<String, NodeSeen>, String> {
        self.try_sh(main, &format!("kubectl --request-timeout=20s get nodes -o jsonpath='{NODES}'")).map(|t| nodes(&t))
    }

    /// Returns the Node objects, which `fmp kubectl` reads.
    pub(crate) fn nodes_by_fmp(&self) -> BTreeMap<String, NodeSeen> {
        nodes(&self.kubectl(&["get", "nodes", "-o", &format!("jsonpath={NODES}")]))
    }

    /// Waits until the kubelets of these nodes have renewed their leases after `since` and their Nodes are Ready. The main `main`
    /// reads both.
    pub(crate) fn wait_until_ready_since(&self, since: &str, names: &[&str], main: &str) {
        wait_for("all nodes are Ready again", EVENT_TIMEOUT, || {
            let heard = self.try_sh(
                main,
                &format!("kubectl --request-timeout=20s -n kube-node-lease get leases -o jsonpath='{LEASES}'"),
            )?;
            let heard: BTreeMap<&str, &str> = heard.lines().filter_map(|line| line.split_once(' ')).collect();
            let seen = self.nodes(main)?;
            let back = |name: &&str| {
                heard.get(*name).is_some_and(|renewed| *renewed > since)
                    && seen.get(*name).is_some_and(|node| node.ready)
            };
            let missing: BTreeSet<&&str> = names.iter().filter(|name| !back(name)).collect();
            if missing.is_empty() { Ok(()) } else { Err(format!("not yet: {missing:?}; {heard:?}, {seen:?}")) }
        });
    }

    /// Waits until `fmp plan` finds no changes, without a run of `fmp apply`.
    pub(crate) fn wait_until_in_sync(&self) {
        wait_for("`fmp plan` finds nothing to do", EVENT_TIMEOUT, || self.fmp(&["plan"]).success_or_output());
    }
}

const NODES: &str = r#"{range .items[*]}{.metadata.name} {.status.nodeInfo.kubeletVersion} {.status.conditions[?(@.type=="Ready")].status}{"\n"}{end}"#;

const LEASES: &str = r#"{range .items[*]}{.metadata.name} {.spec.renewTime}{"\n"}{end}"#;

fn nodes(text: &str) -> BTreeMap<String, NodeSeen> {
    let node = |line: &str| {
        let [name, version, ready] = line.split(' ').collect::<Vec<_>>()[..] else { return None };
        Some((name.to_owned(), NodeSeen { ready: ready == "True", version: version.to_owned() }))
    };
    text.lines().filter_map(node).collect()
}

/// Returns connections to all machines. The machines may not exist yet.
fn links() -> BTreeMap<&'static str, Arc<LocalLink>> {
    let local = Arc::new(Local::new(cluster()));
    all_nodes()
        .chain(MORE_WORKS)
        .chain([IMAGES])
        .chain(VMS)
        .map(|name| (name, Arc::new(LocalLink::new(local.clone(), node(name)))))
        .collect()
}

/// Returns a command that starts `command` in the network of the machines.
pub(crate) fn command_in_lab_network(command: &Command) -> Command {
    let mut inside = Command::new("nsenter");
    inside.arg(format!("--net={}", network_namespace())).arg(command.get_program()).args(command.get_args());
    inside.envs(command.get_envs().filter_map(|(name, value)| Some((name, value?)))).stdin(Stdio::null());
    inside
}

/// Waits until the program has ended, and returns its output. A program that takes too long is asked to stop; then this function
/// panics with the program's output.
async fn wait_for_exit(
    mut command: tokio::process::Command,
    stdin: Option<&str>,
    typed: String,
    within: Duration,
) -> ProgramResult {
    let mut child = command.spawn().expect("the program is there");
    let out = tokio::spawn(read(child.stdout.take()));
    let err = tokio::spawn(read(child.stderr.take()));
    let ends = async {
        if let (Some(text), Some(mut pipe)) = (stdin, child.stdin.take()) {
            pipe.write_all(text.as_bytes()).await.expect("it reads what it is given");
        }
        child.wait().await.expect("its end can be seen")
    };
    let ended = timeout(within, ends).await.ok();
    if ended.is_none() {
        stop_program(&mut child).await;
    }
    let (out, err) = (collected_output(out).await, collected_output(err).await);
    match ended {
        Some(status) => ProgramResult { typed, code: status.code(), out, err },
        None => panic!("`{typed}` did not end within {} s, but said\n{out}{err}", within.as_secs()),
    }
}

/// Returns the output that `reader` has read. A child of the program may keep the pipe open, so there is a time limit.
async fn collected_output(reader: JoinHandle<String>) -> String {
    match timeout(STOP_TIMEOUT, reader).await {
        Ok(text) => text.expect("it is read"),
        Err(_) => "(not to its end)".to_owned(),
    }
}

/// Reads the complete output of a program.
async fn read(pipe: Option<impl AsyncRead + Unpin>) -> String {
    let mut bytes = Vec::new();
    pipe.expect("it is a pipe").read_to_end(&mut bytes).await.expect("it can be read");
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Ends a program. The program first gets time to print its last messages.
async fn stop_program(child: &mut Child) {
    for signal in ["-INT", "-INT", "-KILL"] {
        let Some(pid) = child.id() else { return };
        _ = Command::new("kill").args([signal, &pid.to_string()]).status();
        if timeout(STOP_TIMEOUT, child.wait()).await.is_ok() {
            return;
        }
    }
}

fn node(name: &str) -> NodeName {
    name.parse().expect("the fixture's names are names")
}

/// Returns the text of a file in `fixtures/`.
pub(crate) fn fixture(path: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(path);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Returns the text of a `cluster.toml` in `fixtures/`, with the name of the lab's cluster and the bundle's Kubernetes.
pub(crate) fn cluster_file(path: &str) -> String {
    fixture(path).replace("\"fmp-local\"", &format!("\"{}\"", cluster())).replace("1.29.15", &kubernetes().to_string())
}

/// Returns the current time in whole seconds, in the form that Kubernetes uses. Such texts can be compared like times.
pub(crate) fn now() -> String {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).expect("it is after 1970").as_secs();
    let seconds = i64::try_from(since).expect("the clock is right");
    let time = OffsetDateTime::from_unix_timestamp(seconds).expect("the clock is right");
    time.format(&Rfc3339).expect("every time of this century can be written")
}

/// Calls `look` until it succeeds. After the time limit `within`, panics with the last error.
#[track_caller]
pub(crate) fn wait_for<T>(what: &str, within: Duration, mut look: impl FnMut() -> Result<T, String>) -> T {
    let started = Instant::now();
    loop {
        let began = Instant::now();
        match look() {
            Ok(seen) => return seen,
            Err(why) => assert!(started.elapsed() < within, "{what}: not within {} s: {why}", within.as_secs()),
        }
        // Checks without a pause would slow the machines down.
        thread::sleep(began.elapsed().clamp(SHORTEST_PAUSE, LONGEST_PAUSE));
    }
}

/// Calls `look` again and again for the time `long`. Panics at the first error.
#[track_caller]
pub(crate) fn check_throughout(what: &str, long: Duration, mut look: impl FnMut() -> Result<(), String>) {
    let started = Instant::now();
    while started.elapsed() < long {
        if let Err(why) = look() {
            panic!("{what}: after {} s: {why}", started.elapsed().as_secs());
        }
        thread::sleep(SHORTEST_PAUSE);
    }
}
