//! The cluster that both benchmarks bring up, and where the time of a run of `fmp apply` goes.

use std::{
    env, fs,
    path::{Path, PathBuf},
    time::Duration,
};

use fmp::{
    bundle::lock,
    core::{
        profile::Profiles,
        spec::{self, Spec},
    },
    exec::{Progress, critical, progress::News},
    planner::Plan,
    providers::environment::Local,
};

/// The name of the cluster.
pub(crate) const NAME: &str = "fmp-bench";

/// The path of the bundle's lock. The cluster has its version of Kubernetes.
pub(crate) fn lock_path() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(env::var_os("FMP_LOCK").unwrap_or_else(|| "bundle.lock".into()))
}

/// Writes the `cluster.toml` of the cluster into `folder`. Returns the path of the file, and what it describes.
pub(crate) fn write_cluster(folder: &Path) -> (PathBuf, Spec) {
    let fixture = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/local-7/cluster.toml");
    let version = lock::read(&lock_path()).unwrap().and_then(|lock| lock.kubernetes()).unwrap().to_string();
    let text = fs::read_to_string(fixture).unwrap().replace("fmp-local", NAME).replace("1.29.15", &version);
    let file = folder.join("cluster.toml");
    fs::write(&file, &text).unwrap();
    (file, spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap())
}

/// Creates the machines of the cluster.
pub(crate) async fn create_machines(machines: &Local, spec: &Spec) {
    for (name, node) in &spec.nodes {
        machines.create(name, node.address, node.virtual_machine().as_ref()).await.unwrap();
    }
}

/// How many kinds of steps are shown. All other kinds take less than a second.
const KINDS: usize = 6;

/// How many seconds a run took, and the steps that decide this.
pub(crate) struct Times {
    pub(crate) all_steps: f64,
    pub(crate) critical_path: f64,
}

/// Reads the output of `fmp apply --json`.
pub(crate) fn read_messages(output: &str) -> Vec<Progress> {
    output.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
}

/// Prints the steps of `plan` that took longest.
#[expect(clippy::print_stdout, reason = "a table of step times")]
pub(crate) fn show_times(plan: &Plan, messages: &[Progress]) -> Times {
    let wall = messages.iter().find_map(|progress| match progress.news {
        News::RunFinished { millis, .. } => Some(millis),
        _ => None,
    });
    let durations = critical::durations(messages);
    assert_eq!(durations.len(), plan.steps.len(), "the run did not carry out the given plan");
    let path = critical::critical_path(plan, &durations).unwrap();
    let kinds = critical::by_kind(plan, &durations);
    let mut kinds: Vec<_> = kinds.into_iter().map(|(kind, millis)| (millis, kind)).collect();
    kinds.sort_unstable_by(|one, other| other.cmp(one));
    let told = kinds.iter().take(KINDS).map(|(millis, kind)| format!("{kind:?} {:.1} s", seconds(*millis)));
    println!("steps of a kind together: {}", told.collect::<Vec<_>>().join(", "));
    for step in path.steps.iter().filter(|step| durations[*step] > 500) {
        println!("  critical: {step} {:.1} s", seconds(durations[step]));
    }
    Times { all_steps: seconds(wall.unwrap()), critical_path: seconds(path.millis) }
}

fn seconds(millis: u64) -> f64 {
    Duration::from_millis(millis).as_secs_f64()
}
