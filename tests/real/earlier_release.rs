//! Tests clusters that earlier releases of FMP have created: this program manages them without an interruption, and then upgrades
//! their Kubernetes while clients send requests.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use fmp::{core::KubeVersion, planner::plan::Verb};

use crate::{
    backup, clients,
    lab::{Lab, all_nodes, built_path, kubernetes},
    restore::only_file,
    runner::say,
    upgrade::{check_versions, earlier_lock, with_version},
};

/// The command that builds the programs of the earlier releases.
const BUILD: &str = "bash scripts/lib/earlier-release.sh";

/// An earlier release.
struct Release {
    commit: &'static str,
    /// The line with the newest settings that this release knows. Empty: the release has no such line.
    settings: &'static str,
    makes_backups: bool,
}

/// The releases, as in `scripts/lib/earlier-release.sh`.
const RELEASES: [Release; 3] = [
    Release { commit: "b623478", settings: "", makes_backups: false },
    Release { commit: "e1b755a", settings: "settings = 2\n", makes_backups: true },
    Release { commit: "c9bed9e", settings: "settings = 3\n", makes_backups: true },
];

pub(crate) fn run(lab: &Lab) {
    assert_eq!(
        kubernetes().minor,
        29,
        "earlier releases know no later Kubernetes: use `scripts/full earlier-releases`"
    );
    for release in &RELEASES {
        say(&format!("  a cluster of the release {}", release.commit));
        take_over(lab, release, &program_of(release));
    }
}

/// The program and the line with the settings of the newest release, if that release knows this version of Kubernetes.
pub(crate) fn newest_for(version: KubeVersion) -> Option<(PathBuf, &'static str)> {
    RELEASES.last().filter(|_| version.minor <= 29).map(|release| (program_of(release), release.settings))
}

fn program_of(release: &Release) -> PathBuf {
    let program = built_path("FMP_EARLIER", "earlier").join(format!("fmp-{}", release.commit));
    assert!(program.exists(), "there is no {}. This command builds it: {BUILD}", program.display());
    program
}

/// Creates a cluster with `program`, which is that of an earlier release. All further changes are made by this program.
fn take_over(lab: &Lab, release: &Release, program: &Path) {
    let (lock, earlier) = earlier_lock(lab);
    let (key, section) = backup::create_key(lab);
    let section = if release.makes_backups { section.as_str() } else { "" };
    let with_its_settings = |text: &str| with_settings(text, release.settings) + section;
    let file = lab.write_variant("released.toml", |text| with_version(&with_its_settings(text), earlier));
    let run_released = |args: &[&str]| {
        let mut command = Command::new(program);
        command.arg("--file").arg(&file).arg("--lock").arg(&lock).args(args);
        command.env("XDG_STATE_HOME", lab.path_of("state"));
        lab.run(command, None).exits(0);
    };
    run_released(&["apply", "--yes"]);
    if release.makes_backups {
        let folder = lab.path_of("released-backups");
        _ = fs::remove_dir_all(&folder);
        run_released(&["backup", "--to", text_of(&folder)]);
        let made = only_file(&folder);
        let verify = ["backup", "verify", text_of(&made), "--identity", text_of(&key)];
        lab.run(lab.command_with(&file, &lock, &verify), None).exits(0).says(&["the backup is complete"]);
        say("  this program restores its backup into an etcd on this computer");
    }

    let first = lab.run(lab.command_with(&file, &lock, &["plan", "--format", "json"]), None).plan();
    let interrupts = first.steps.iter().filter(|step| !step.disrupts.is_empty()).map(|step| step.id.to_string());
    let ends = first.changes.iter().filter(|change| matches!(change.verb, Verb::Remove | Verb::Restart));
    let unwanted: Vec<String> = interrupts.chain(ends.map(|change| change.id.clone())).collect();
    assert!(unwanted.is_empty(), "the first plan interrupts or removes: {unwanted:#?}");
    assert!(first.waiting.is_empty(), "{:#?}", first.waiting);
    say(&format!("  the first plan of this program: {} steps, none interrupts anything", first.steps.len()));
    lab.run(lab.command_with(&file, &lock, &["apply", "--yes"]), None).exits(0);

    clients::deploy(lab);
    let later = lab.write_variant("released-later.toml", with_its_settings);
    let nodes: Vec<&str> = all_nodes().collect();
    let (_, failures) = clients::apply(lab, &later, &nodes, "upgrade of a cluster of an earlier release");
    check_versions(lab, kubernetes());
    clients::check_no_failures(&failures);
    lab.destroy_for(&later);
}

/// Replaces the line that chooses the settings in the text of a `cluster.toml`.
pub(crate) fn with_settings(text: &str, line: &str) -> String {
    let (before, rest) = text.split_once("settings = ").expect("the lab's file has such a line");
    let (_, after) = rest.split_once('\n').expect("the line has an end");
    format!("{before}{line}{after}")
}

fn text_of(path: &Path) -> &str {
    path.to_str().expect("the path is UTF-8")
}
