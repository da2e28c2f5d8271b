//! Operates a simulated cluster through the library alone, as a program does that embeds FMP.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

#[path = "library/errors.rs"]
mod errors;
#[path = "library/own.rs"]
mod own;
#[path = "library/planner.rs"]
mod planner;

use std::{
    fs,
    path::PathBuf,
    sync::{Arc, Mutex},
};

use fmp::{
    Cluster, Files, Message,
    apply::{Options, Refusal},
    core::{manifest::Unread, observed::Fact, upgrade::Route},
    doctor::Kind,
    observe::QuestionSet,
    planner::{Standing, upgrade::Goal, verdict::Lacking},
    sim::scenario::lock_for_upgrade,
};
use tempfile::TempDir;

const CLUSTER: &str = include_str!("../fixtures/sim-7/cluster.toml");

/// The files of a simulated cluster in a new folder.
fn files() -> (TempDir, Files) {
    let folder = tempfile::tempdir().expect("a folder can be created");
    let mut files = Files::from(folder.path().join("cluster.toml"));
    files.store = Some(folder.path().join("store"));
    fs::write(&files.file, CLUSTER).expect("the file can be written");
    (folder, files)
}

#[tokio::test]
async fn a_program_installs_examines_and_destroys_a_cluster() {
    let (_folder, files) = files();
    let cluster = Cluster::open(files.clone()).unwrap();
    assert_eq!(fmp::check(&cluster).await.unwrap().absent.len(), 7);

    let prepared = fmp::apply::prepare(&cluster, None).await.unwrap().unwrap();
    assert!(prepared.carry_out(Options::default()).await.unwrap().is_in_sync());
    assert!(fmp::status(&cluster).await.unwrap().healthy);
    assert_eq!(fmp::history(&cluster).await.unwrap().entries.len(), 1);

    let world = cluster.connections().unwrap().world.clone().unwrap();
    world.change(|world| world.stop(&"work-1".parse().unwrap(), "kubelet.service")).await.unwrap();
    let diagnosis = fmp::doctor(&cluster).await.unwrap();
    let stopped = diagnosis.problems.iter().find(|problem| problem.kind == Kind::UnitDown).unwrap();
    assert_eq!((stopped.subject.as_str(), diagnosis.plan.standing()), ("work-1", Standing::Steps));

    let lines = Arc::new(Mutex::new(Vec::new()));
    let heard = lines.clone();
    let listener = move |message: Message<'_>| heard.lock().unwrap().push(format!("{message:?}"));
    fmp::destroy(files.clone(), &cluster.spec().name, listener).await.unwrap();
    assert!(lines.lock().unwrap()[0].contains("deleted the simulated cluster"));
    assert_eq!(fmp::check(&Cluster::open(files).unwrap()).await.unwrap().absent.len(), 7);
}

#[tokio::test]
async fn a_saved_plan_for_another_file_is_refused() {
    let (_folder, files) = files();
    let cluster = Cluster::open(files.clone()).unwrap();
    let saved = cluster.plan(&cluster.observe(QuestionSet::Plan).await.unwrap()).unwrap();
    fs::write(&files.file, format!("{CLUSTER}\n[nodes.work-1.labels]\nzone = \"a\"\n")).unwrap();
    let changed = Cluster::open(files).unwrap();
    let Err(Refusal::OutOfDate(reasons)) = fmp::apply::prepare(&changed, Some(saved)).await.unwrap() else {
        panic!("the plan is not out of date");
    };
    assert!(reasons[0].starts_with("cluster.toml has changed"), "{reasons:?}");
}

#[tokio::test]
async fn a_saved_plan_that_breaks_a_rule_is_refused() {
    let (_folder, files) = files();
    let cluster = Cluster::open(files).unwrap();
    let mut saved = cluster.plan(&cluster.observe(QuestionSet::Plan).await.unwrap()).unwrap();
    saved.steps.iter_mut().for_each(|step| step.after.clear());
    let refusal = fmp::apply::prepare(&cluster, Some(saved)).await.unwrap().unwrap_err();
    assert!(matches!(refusal, Refusal::Invalid(_)), "{refusal}");
}

/// Such a plan would delete every object of the manifests.
#[tokio::test]
async fn a_cluster_that_was_opened_without_its_manifests_gets_no_plan() {
    let (_folder, files) = files();
    let cluster = Cluster::open_machines(files).unwrap();
    let error = fmp::apply::prepare(&cluster, None).await.unwrap_err();
    assert!(error.to_string().contains("without its manifests"), "{error}");
    assert_eq!(error.help().as_deref(), Some("open it with `Cluster::open`"));
}

/// `tokio::spawn` accepts only futures that can move between threads.
#[tokio::test]
async fn the_functions_can_run_in_tasks() {
    let (folder, files) = files();
    let to: PathBuf = folder.path().join("backups");
    let task = tokio::spawn(async move {
        let cluster = Cluster::open(files)?;
        fmp::doctor(&cluster).await?;
        fmp::backup(&cluster, to).await
    });
    let error = task.await.unwrap().unwrap_err();
    assert!(error.to_string().contains("no section [backup]"), "{error}");
}

#[tokio::test]
async fn an_upgrade_needs_room_for_the_programs_of_all_hops() {
    let (_folder, files) = files();
    let old = Cluster::open(files.clone()).unwrap();
    fmp::apply::prepare(&old, None).await.unwrap().unwrap().carry_out(Options::default()).await.unwrap();
    fs::write(&files.file, CLUSTER.replace("1.29.15", "1.37.3")).unwrap();
    fs::write(files.lock_path(), lock_for_upgrade(old.lock(), "1.37.3".parse().unwrap()).render()).unwrap();
    let cluster = Cluster::open(files).unwrap();
    let mut observed = cluster.observe(QuestionSet::Plan).await.unwrap();
    let plan = cluster.plan_hop(&observed).unwrap();
    assert_eq!(fmp::upgrade::obstacles(&cluster, &observed, &plan).await.unwrap(), None);

    // The first hop brings nothing to a work node.
    let Some(Fact::Known(host)) = observed.observed.hosts.get_mut("work-1") else { panic!("work-1 does not answer") };
    host.facts.root_free_bytes = host.facts.root_bytes / 10;
    let obstacles = fmp::upgrade::obstacles(&cluster, &observed, &plan).await.unwrap().unwrap();
    assert!(matches!(&obstacles.lines[..], [line] if line.starts_with("work-1: the new programs need")), "{obstacles}");
    assert!(obstacles.stop_this_plan);
}

#[tokio::test]
async fn the_pure_planner_and_every_run_come_to_the_verdict_of_the_program() {
    let (_folder, files) = files();
    let old = Cluster::open(files.clone()).unwrap();
    fmp::apply::prepare(&old, None).await.unwrap().unwrap().carry_out(Options::default()).await.unwrap();
    old.connections().unwrap().world.as_ref().unwrap().change(|world| world.deploy(1, 1)).await.unwrap();
    fs::write(&files.file, CLUSTER.replace("1.29.15", "1.31.14")).unwrap();
    let cluster = Cluster::open(files).unwrap();
    let (mut observed, planned) = cluster.observe_and_plan(QuestionSet::Plan).await.unwrap();
    assert_eq!((planned.standing(), &planned.verdict.lacking[..]), (Standing::Blocked, &[][..]));

    let (route, unread) = (Route::new(cluster.spec(), cluster.lock()).unwrap(), Unread::default());
    let goal = Goal::new(cluster.spec(), &route, &unread);
    assert_eq!(goal.plan(&observed, &observed.details).unwrap(), planned);
    let run = fmp::apply(cluster.spec(), cluster.lock(), &cluster.connections().unwrap().providers, Options::default());
    assert_eq!(run.await.unwrap_err().to_string(), planned.verdict.upgrade.unwrap().to_string());

    observed.details.risks = None;
    let lacking = goal.plan(&observed, &observed.details).unwrap().verdict.lacking;
    assert!(matches!(lacking[..], [Lacking::Workloads(_)]), "{lacking:?}");
}
