//! Runs the pipeline for GitHub on a local cluster of two machines. `scripts/full pipelines-on-machines` prepares it.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]
#![expect(dead_code, reason = "the tests with simulated clusters use the rest of these modules")]

#[path = "pull_requests/code_host.rs"]
mod code_host;
#[path = "pull_requests/repository.rs"]
mod repository;
#[path = "pull_requests/runner.rs"]
mod runner;
#[path = "pull_requests/stories.rs"]
mod stories;

use std::{env, fs, process::Command};

use fmp::core::bundle::Lock;
use repository::{SIMULATED, all_output, program};
use runner::Project;

const NAME: &str = "fmp-pipeline";

/// Removes the machines when the test ends.
struct Machines(Project);

impl Machines {
    fn fmp(&self, line: &str) -> Result<(), String> {
        let mut fmp = Command::new(program());
        let output = fmp.current_dir(self.0.tree.path("")).args(line.split(' ')).output().unwrap();
        output.status.success().then_some(()).ok_or_else(|| all_output(&output))
    }
}

impl Drop for Machines {
    fn drop(&mut self) {
        _ = self.fmp(&format!("destroy --name {NAME}"));
    }
}

#[test]
fn real_pipeline_applies_what_was_reviewed() {
    let lock = fs::read_to_string(env::var("FMP_LOCK").unwrap_or_else(|_| "bundle.lock".to_owned())).unwrap();
    let version = Lock::parse(&lock).unwrap().kubernetes().unwrap().to_string();
    let (file, _) = SIMULATED.split_once("[nodes.work-2]").unwrap();
    let file = file.replace("'sim'", "'local'").replace("shop", NAME).replace("1.29.15", &version);
    let mut project = Project::new(code_host::Host::GitHub);
    // The store and the machines are those of this user.
    project.runner.extend(env::vars().filter(|(name, _)| name == "HOME" || name.starts_with("XDG_")));
    let machines = Machines(project);
    let project = &machines.0;
    stories::a_new_cluster(project, &[("cluster.toml", &file), ("bundle.lock", &lock)]);
    stories::two_independent_branches(project);
    stories::two_competing_branches(project);
    stories::a_stale_review(project);
    stories::drift(project, || machines.fmp("kubectl -- label node work-1 rack=b --overwrite").unwrap(), "rack");
}
