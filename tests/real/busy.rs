//! Tests the way to the API while compilers keep all processors busy. Slow API servers are not dead ones: none may count as down, no
//! watch may end, and no request may fail twice.

use std::{
    io::{BufRead as _, BufReader},
    process::{Child, Command, Stdio},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use ureq::Agent;

use crate::{
    clients::{self, Clients},
    entrance::ENTRANCE,
    lab::{EVENT_TIMEOUT, Lab, all_nodes, check_throughout, now},
    runner::say,
};

/// How long the processors are busy.
const BUSY_TIME: Duration = Duration::from_mins(10);

const WATCHES: usize = 50;

/// Enough senders for 20 requests a second while each answer takes two seconds.
const SENDERS: usize = 40;

/// A lease that a kubelet renews every ten seconds, so each watch regularly gets an event.
const WATCHED: &str = "apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases?watch=1&timeoutSeconds=3600\
                       &fieldSelector=metadata.name%3Dwork-1";

/// How many functions a compiler gets at a time: enough for a minute.
const FUNCTIONS: usize = 2000;

/// The compilers that run until this value is dropped.
struct Compilers(Child);

impl Compilers {
    /// Starts two compilers for each processor, in one session, as a build does.
    fn start(lab: &Lab) -> Self {
        let source = lab.path_of("busy.rs");
        let function = |number| {
            format!(
                "pub fn f{number}(all: &[u64]) -> Vec<u64> {{ all.iter().map(|it| it ^ {number}).filter(|it| it % 3 == 0).collect() }}\n"
            )
        };
        std::fs::write(&source, (0..FUNCTIONS).map(function).collect::<String>()).expect("the folder can be written");
        // Compilers in one folder would delete each other's temporary files.
        let script = r#"seq "$2" | xargs -P "$2" -n 1 sh -c 'while rustc --crate-type=rlib -O --out-dir "$0.out$1" "$0"; do :; done; kill 0' "$1""#;
        let processors = thread::available_parallelism().map_or(1, usize::from);
        let mut command = Command::new("setsid");
        command.args(["sh", "-c", script, "sh"]).arg(&source).arg((processors * 2).to_string());
        Self(command.stdin(Stdio::null()).stdout(Stdio::null()).spawn().expect("there is a shell"))
    }

    fn still_run(&mut self) -> Result<(), String> {
        let ended = self.0.try_wait().ok().flatten();
        ended.map_or(Ok(()), |status| Err(format!("a compiler has ended: {status}")))
    }
}

impl Drop for Compilers {
    fn drop(&mut self) {
        // The shell leads the session of all compilers.
        _ = Command::new("kill").args(["-KILL", "--", &format!("-{}", self.0.id())]).status();
        _ = self.0.wait();
    }
}

/// Open watches at the entrance of the API.
struct Watches {
    is_over: Arc<AtomicBool>,
    threads: Vec<JoinHandle<Result<usize, String>>>,
}

impl Watches {
    fn start(lab: &Lab) -> Self {
        let tls = clients::administrator(lab, &lab.path_of("cluster.toml"), "main-1");
        // A watch that gets no more events would never end.
        let config =
            Agent::config_builder().tls_config(tls).proxy(None).timeout_global(Some(BUSY_TIME + EVENT_TIMEOUT));
        let agent = config.build().new_agent();
        let is_over = Arc::new(AtomicBool::new(false));
        let watch = |_| {
            let (agent, is_over) = (agent.clone(), Arc::clone(&is_over));
            thread::spawn(move || watch(&agent, &is_over))
        };
        Self { threads: (0..WATCHES).map(watch).collect(), is_over }
    }

    /// Ends the watches with their next event. Returns how many events they got, and why some ended earlier.
    fn end(self) -> (usize, Vec<String>) {
        self.is_over.store(true, Ordering::Relaxed);
        let ended = self.threads.into_iter().map(|thread| thread.join().expect("a watch does not panic"));
        let (events, cut): (Vec<_>, Vec<_>) = ended.partition(Result::is_ok);
        (events.into_iter().flatten().sum(), cut.into_iter().filter_map(Result::err).collect())
    }
}

/// Reads events until `is_over`. An error means that the watch was cut.
fn watch(agent: &Agent, is_over: &AtomicBool) -> Result<usize, String> {
    clients::enter_lab_network();
    let answer = agent.get(format!("https://{ENTRANCE}/{WATCHED}")).call().map_err(|error| error.to_string())?;
    let (began, mut lines) = (Instant::now(), BufReader::new(answer.into_body().into_reader()).lines());
    let mut events = 0;
    while !is_over.load(Ordering::Relaxed) {
        let after = || format!("after {:.0} s and {events} events", began.elapsed().as_secs_f64());
        match lines.next() {
            Some(Ok(_)) => events += 1,
            Some(Err(error)) => return Err(format!("{}: {error}", after())),
            None => return Err(format!("{}: its connection was closed", after())),
        }
    }
    Ok(events)
}

pub(crate) fn run(lab: &Lab) {
    clients::deploy(lab);
    let nodes: Vec<&str> = all_nodes().collect();
    let clients = Clients::start_with_senders(lab, &lab.path_of("cluster.toml"), &nodes, SENDERS);
    let watches = Watches::start(lab);
    let since = now().replace('T', " ");
    let mut compilers = Compilers::start(lab);
    check_throughout("the compilers run", BUSY_TIME, || compilers.still_run());
    drop(compilers);
    let failures = clients.end("busy processors");
    let (events, cut) = watches.end();
    let down: Vec<String> = nodes
        .iter()
        .flat_map(|node| {
            let log = lab.sh(node, &format!("journalctl --quiet --since='{since}' | grep ' is DOWN' || :"));
            log.lines().map(|line| format!("{node}: {line}")).collect::<Vec<_>>()
        })
        .collect();
    say(&format!(
        "  {WATCHES} watches: {events} events, {} were cut; {} servers counted as down",
        cut.len(),
        down.len()
    ));
    assert!(down.is_empty(), "{}", down.join("\n"));
    assert!(cut.is_empty(), "{}", cut.join("\n"));
    clients::check_no_failures(&failures);
}
