//! Measures how long it takes to create a cluster on empty machines, to observe the cluster, and to plan it. The cluster has
//! three mains and four work nodes. The command is `cargo bench --bench bring_up`.
//!
//! The benchmark needs root's rights, systemd-nspawn and `bundle.lock`. It creates and deletes its own machines.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

mod shared;

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use fmp::{planner::codec, providers::environment::Local, sim::step_times::Tally};
use shared::NAME;

/// How many runs each figure comes from.
const RUNS: usize = 3;

/// One run of `fmp`: its duration, its peak memory in megabytes, and its output.
struct Run {
    took: Duration,
    peak_mb: u64,
    out: String,
    complaint: String,
}

struct Bench {
    cluster: PathBuf,
}

impl Bench {
    fn fmp(&self, args: &[&str]) -> Run {
        self.run(args, 0)
    }

    fn run(&self, args: &[&str], code: i32) -> Run {
        let begun = Instant::now();
        let mut child = Command::new(env!("CARGO_BIN_EXE_fmp"))
            .arg("--file")
            .arg(&self.cluster)
            .arg("--lock")
            .arg(shared::lock_path())
            .args(args)
            .stdin(Stdio::null())
            .stdout(fs::File::create(self.cluster.with_extension("out")).unwrap())
            .stderr(fs::File::create(self.cluster.with_extension("err")).unwrap())
            .spawn()
            .unwrap();
        let status = PathBuf::from(format!("/proc/{}/status", child.id()));
        let watcher = std::thread::spawn(move || peak_mb(&status));
        assert_eq!(child.wait().unwrap().code(), Some(code), "{args:?}: {}", self.read_metric("err"));
        let took = begun.elapsed();
        Run { took, peak_mb: watcher.join().unwrap(), out: self.read_metric("out"), complaint: self.read_metric("err") }
    }

    fn read_metric(&self, kind: &str) -> String {
        fs::read_to_string(self.cluster.with_extension(kind)).unwrap_or_default()
    }
}

/// Returns the peak memory of a running process in megabytes. `status` is the process's file `/proc/ID/status`.
fn peak_mb(status: &Path) -> u64 {
    let mut peak = 0;
    while let Ok(text) = fs::read_to_string(status) {
        let line = text.lines().find_map(|line| line.strip_prefix("VmHWM:"));
        let Some(kilobytes) = line.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok()) else { break };
        peak = peak.max(kilobytes / 1024);
        std::thread::park_timeout(Duration::from_millis(20));
    }
    peak
}

#[expect(clippy::print_stdout, reason = "a table of results")]
fn row(what: &str, unit: &str, mut figures: Vec<f64>) {
    figures.sort_by(f64::total_cmp);
    let (first, last) = (figures[0], figures[figures.len() - 1]);
    println!("| {what} | {:.2} {unit} | {first:.2} to {last:.2} |", figures[figures.len() / 2]);
}

#[expect(clippy::print_stdout, reason = "a table of step times")]
fn main() {
    let folder = tempfile::tempdir().unwrap();
    let (cluster, spec) = shared::write_cluster(folder.path());
    let bench = Bench { cluster };
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let machines = Local::new(NAME);
    let mut figures: BTreeMap<&str, (&str, Vec<f64>)> = BTreeMap::new();
    let mut tally = Tally::default();
    let mut note = |what, unit, figure| figures.entry(what).or_insert((unit, Vec::new())).1.push(figure);
    let renew_machines = || {
        bench.fmp(&["destroy", "--name", NAME]);
        runtime.block_on(shared::create_machines(&machines, &spec));
    };
    for _ in 0..RUNS {
        renew_machines();
        let plan = codec::read(&bench.run(&["plan", "--format", "json"], 2).out).unwrap();
        let run = bench.fmp(&["apply", "--yes", "--json"]);
        let messages = shared::read_messages(&run.out);
        tally.add(&plan, &messages);
        let times = shared::show_times(&plan, &messages);
        note("1a all steps", "s", times.all_steps);
        note("1b critical path", "s", times.critical_path);
        note("1 bring-up, in sync at its end", "s", run.took.as_secs_f64());
        note("2 bytes sent by SSH", "GB", sent_gb(&run.complaint));
        run.complaint.lines().filter(|line| line.starts_with("hosts received")).for_each(|line| println!("{line}"));
        note("3 peak memory of fmp apply", "MB", f64::from(u32::try_from(run.peak_mb).unwrap_or(0)));
        assert!(run.complaint.contains("in sync"), "{}", run.complaint);
        bench.fmp(&["observe"]);
        note("4 observing", "s", bench.fmp(&["observe"]).took.as_secs_f64());
        note("5 observing --deep", "s", bench.fmp(&["observe", "--deep"]).took.as_secs_f64());
        note("6 planning, in sync", "s", bench.fmp(&["plan"]).took.as_secs_f64());
        renew_machines();
        limit_line();
        note("7 bring-up through a line of 100 Mbit/s", "s", bench.fmp(&["apply", "--yes"]).took.as_secs_f64());
    }
    bench.fmp(&["destroy", "--name", NAME]);
    for (what, (unit, all)) in figures {
        let name = what.split_once(' ').map_or(what, |(_, name)| name);
        row(name, unit, all);
    }
    println!("\nstep times, for fmp-plan/sim/data/step-times.toml:\n\n{}", tally.table());
}

/// Limits what this computer sends to the machines to 100 Mbit/s in all. What machines send to each other is not limited.
fn limit_line() {
    let namespace = format!("fmp-{NAME}");
    let line = [
        "tc", "qdisc", "replace", "dev", "br0", "root", "tbf", "rate", "100mbit", "burst", "256kb", "latency", "100ms",
    ];
    let status = Command::new("ip").args(["netns", "exec", &namespace]).args(line).status().unwrap();
    assert!(status.success(), "tc: {status}");
}

/// Returns the amount of data that `fmp apply` has sent to the hosts, in gigabytes. `complaint` is the error output of `fmp
/// apply`.
fn sent_gb(complaint: &str) -> f64 {
    let line = complaint.lines().find_map(|line| line.strip_suffix(" bytes sent over SSH"));
    let bytes = line.and_then(|line| line.trim().parse::<f64>().ok());
    bytes.map_or(f64::NAN, |bytes| bytes / 1e9)
}
