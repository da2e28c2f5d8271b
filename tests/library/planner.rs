//! Tests that [`Planner`] and the program agree, and that a program which only plans stays small.

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    process::{Command, Output},
};

use fmp::{Cluster, apply::Options};
use fmp_plan::{
    HopPlan, Planner, Standing,
    model::{Beside, ManifestFile, Manifests, Observation, Profiles, Unread, Unused, parse_folder, parse_with},
};

use super::{CLUSTER, files};

fn read(folder: &Path, name: &str) -> String {
    fs::read_to_string(folder.join(name)).unwrap()
}

fn run(folder: &Path, command: &str) -> Output {
    let store = tempfile::tempdir().unwrap();
    let mut program = Command::new(env!("CARGO_BIN_EXE_fmp"));
    program.current_dir(folder).arg("--store").arg(store.path()).args(command.split(' ')).output().unwrap()
}

/// Checks that `fmp plan` with these flags prints this plan and this verdict, and has the exit code for them.
#[track_caller]
fn check_program(folder: &Path, flags: &str, planned: &HopPlan) {
    let output = run(folder, &format!("plan --format json{flags}"));
    let notes = String::from_utf8(output.stderr).unwrap();
    assert!(output.stdout == fmp::plans::json(&planned.plan).unwrap().as_bytes(), "the plans differ: {notes}");
    assert!(notes.ends_with(&planned.verdict.to_string()), "{notes}");
    let code = match planned.standing() {
        Standing::InSync => 0,
        Standing::Steps => 2,
        Standing::Blocked => 3,
    };
    assert_eq!(output.status.code(), Some(code), "{notes}");
}

#[test]
fn the_planner_agrees_with_the_program_on_stored_observations() {
    for (name, standing) in [("details", Standing::InSync), ("upgrade", Standing::Steps), ("route", Standing::Steps)] {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/stored").join(name);
        let (spec, lock) =
            (read(&folder, "cluster.toml").parse().unwrap(), read(&folder, "bundle.lock").parse().unwrap());
        let planned =
            Planner::new(&spec, &lock).unwrap().plan(&read(&folder, "observed.json").parse().unwrap()).unwrap();
        assert_eq!(planned.standing(), standing, "{name}");
        check_program(&folder, " --observed observed.json", &planned);
    }
}

const MANIFESTS: &str = "[components.manifests]\nshop = 'shop'\n";

fn config_map(name: &str) -> String {
    format!("apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: {name}, namespace: default}}\n")
}

/// Plans for the files in `folder` as the reference shows it, without the crate `fmp`.
fn plan_with_manifests(folder: &Path, observation: &Observation) -> HopPlan {
    let file = |name: &str| ManifestFile { name: name.to_owned(), text: read(folder, name) };
    let shop = parse_folder(&["shop/back.yaml", "shop/front.yaml"].map(file), &[]).unwrap();
    let unread = shop.empty_files.iter().fold(Unread::default(), |all, file| all.with(file, Unused::Empty));
    let beside = Beside { manifests: Manifests::default().with_folder("shop", shop), ..Beside::default() };
    let spec = parse_with("cluster.toml", &read(folder, "cluster.toml"), &Profiles::shipped(), &beside).unwrap();
    let lock = read(folder, "bundle.lock").parse().unwrap();
    Planner::new(&spec, &lock).unwrap().with_unread(unread).plan(observation).unwrap()
}

#[tokio::test]
async fn the_planner_agrees_with_the_program_on_manifests_upgrades_and_details() {
    let (folder, files) = files();
    let (folder, write) = (folder.path(), |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap());
    fs::create_dir(folder.join("shop")).unwrap();
    write("cluster.toml", &format!("{CLUSTER}{MANIFESTS}"));
    write("shop/back.yaml", &config_map("back"));
    write("shop/front.yaml", &config_map("front"));
    let cluster = Cluster::open(files.clone()).unwrap();
    fmp::apply::prepare(&cluster, None).await.unwrap().unwrap().carry_out(Options::default()).await.unwrap();
    let compare = || {
        _ = fs::remove_file(files.lock_path());
        write("bundle.lock", &Cluster::open(files.clone()).unwrap().lock().render());
        let observation: Observation = String::from_utf8(run(folder, "observe").stdout).unwrap().parse().unwrap();
        let planned = plan_with_manifests(folder, &observation);
        check_program(folder, "", &planned);
        (observation, planned)
    };

    write("shop/back.yaml", &(config_map("back") + "data: {a: b}\n"));
    write("shop/front.yaml", "");
    let (_, HopPlan { plan, .. }) = compare();
    assert_eq!(plan.changes[0].id, "cluster/object/ConfigMap/default/back");
    assert!(plan.waiting[0].until.contains("shop/front.yaml"), "{:?}", plan.waiting);

    // Only the details of the observation show the disruption budget that would stop this upgrade.
    write("shop/back.yaml", &config_map("back"));
    write("shop/front.yaml", &config_map("front"));
    cluster.connections().unwrap().world.as_ref().unwrap().change(|world| world.deploy(1, 1)).await.unwrap();
    write("cluster.toml", &format!("{}{MANIFESTS}", CLUSTER.replace("1.29.15", "1.31.14")));
    let (observation, planned) = compare();
    assert!(planned.verdict.refuses() && planned.plan.notes[0].about == "upgrade", "{:?}", planned.plan.notes);
    assert!(!plan_with_manifests(folder, &observation.observed.into()).verdict.refuses());
}

/// The largest number of crates that a program compiles for `fmp-plan`. docs/LIBRARY.md promises about 70.
const MOST_CRATES: usize = 75;

#[test]
fn a_program_that_only_plans_needs_few_crates() {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args("tree --frozen --package fmp-plan --edges normal,build --prefix none".split(' '));
    let output = cargo.current_dir(env!("CARGO_MANIFEST_DIR")).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let tree = String::from_utf8(output.stdout).unwrap();
    let crates: BTreeSet<Vec<&str>> = tree.lines().map(|line| line.split(' ').take(2).collect()).collect();
    let has = |name: &str| crates.iter().any(|words| words[0] == name);
    assert!(has("fmp-core") && crates.len() <= MOST_CRATES, "{} crates:\n{tree}", crates.len());
    // `cc` would mean that the program needs a C compiler.
    for name in ["tokio", "russh", "clap", "cc"] {
        assert!(!has(name), "fmp-plan needs {name}");
    }
}
