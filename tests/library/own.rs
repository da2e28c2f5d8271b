//! Tests a `Cluster` with an environment or providers of the program that embeds FMP.

#[path = "../../examples/own_environment.rs"]
mod example;

use std::sync::Arc;

use fmp::{
    Cluster, ErrorKind,
    apply::{Options, Refusal, prepare},
    environment::{Action, NodeName, Provider, Subject},
    machines::{self, Outcome, State},
    planner::Plan,
    providers::{
        memory::{MemoryWorld, Setup},
        simulated::{SimWorld, state_file},
    },
};

use self::example::{CLUSTER, open};
use super::files;

/// Brings a cluster into sync, and returns the first plan.
async fn apply(cluster: &Cluster) -> Plan {
    let prepared = prepare(cluster, None).await.unwrap().unwrap();
    let plan = prepared.plan().clone();
    let report = prepared.carry_out(Options::default()).await.unwrap();
    assert!(report.is_in_sync(), "{report:?}");
    plan
}

async fn states(cluster: &Cluster) -> Vec<State> {
    machines::list(cluster).await.unwrap().machines.iter().map(|machine| machine.state).collect()
}

fn node(name: &str) -> NodeName {
    name.parse().unwrap()
}

#[test]
fn the_example_creates_a_cluster() {
    example::main().unwrap();
}

#[tokio::test]
async fn an_own_environment_creates_and_starts_machines() {
    let folder = tempfile::tempdir().unwrap();
    let (cluster, world) = open(folder.path(), CLUSTER).unwrap();
    assert_eq!(states(&cluster).await, [State::Absent; 2]);
    apply(&cluster).await;
    assert_eq!(states(&cluster).await, [State::On; 2]);

    world.lock().power_off(&node("work-1"));
    assert_eq!(states(&cluster).await, [State::On, State::Off]);
    let plan = apply(&cluster).await;
    assert!(plan.steps.iter().any(|step| matches!(step.action, Action::StartMachine)));
    assert_eq!(states(&cluster).await, [State::On; 2]);
}

#[tokio::test]
async fn an_unfit_machine_of_an_own_environment_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let (cluster, world) = open(folder.path(), CLUSTER).unwrap();
    apply(&cluster).await;
    world.lock().replace_machine(&node("work-1"));
    world.lock().set_kernel(&node("work-1"), "2.6.32");
    let refusal = prepare(&cluster, None).await.unwrap().unwrap_err();
    assert!(matches!(&refusal, Refusal::Unfit(findings) if findings[0].check == "kernel"), "{refusal}");
}

#[tokio::test]
async fn a_saved_plan_for_another_file_is_refused_with_an_own_environment() {
    let folder = tempfile::tempdir().unwrap();
    let (cluster, _) = open(folder.path(), CLUSTER).unwrap();
    let saved = prepare(&cluster, None).await.unwrap().unwrap().plan().clone();
    let (changed, _) = open(folder.path(), &CLUSTER.replace("0.21", "0.22")).unwrap();
    let refusal = prepare(&changed, Some(saved)).await.unwrap().unwrap_err();
    assert!(matches!(refusal, Refusal::OutOfDate(_)), "{refusal}");
}

#[tokio::test]
async fn an_own_environment_does_not_switch_off_or_delete_the_only_main() {
    let folder = tempfile::tempdir().unwrap();
    let (cluster, _) = open(folder.path(), CLUSTER).unwrap();
    apply(&cluster).await;
    let main = node("main-1");
    assert!(matches!(machines::switch_off(&cluster, &main).await.unwrap(), Outcome::Refused(_)));
    assert!(matches!(machines::delete(&cluster, &main).await.unwrap(), Outcome::Refused(_)));
    assert_eq!(states(&cluster).await, [State::On; 2]);
}

#[test]
fn a_second_environment_is_refused() {
    let (_folder, files) = files();
    let cluster = Cluster::open(files.clone()).unwrap();
    let second = Arc::new(SimWorld::new(state_file(&files.file), cluster.spec()));
    assert_eq!(cluster.with_environment(second).unwrap_err().kind(), ErrorKind::Config);
}

/// A program that wraps all providers also wraps the one for the machines. A second one would make every run fail.
#[tokio::test]
async fn machines_have_one_provider_after_all_providers_were_wrapped() {
    let folder = tempfile::tempdir().unwrap();
    let (cluster, _) = open(folder.path(), CLUSTER).unwrap();
    let providers = cluster.connections().unwrap().providers.clone();
    let cluster = cluster.with_providers(providers);
    let machine = Subject::Machine(node("main-1"));
    assert_eq!(cluster.connections().unwrap().providers.iter().filter(|it| it.claims(&machine)).count(), 1);
    apply(&cluster).await;
}

#[tokio::test]
async fn own_providers_take_the_place_of_the_built_in_ones() {
    let (_folder, files) = files();
    let cluster = Cluster::open(files.clone()).unwrap();
    assert_eq!(fmp::check(&cluster).await.unwrap().absent.len(), 7);
    let own: Arc<dyn Provider> = Arc::new(MemoryWorld::new(Setup::of(cluster.spec())));
    let cluster = cluster.with_providers([own]);
    apply(&cluster).await;
    assert!(fmp::status(&cluster).await.unwrap().healthy);
    assert_eq!(fmp::check(&Cluster::open(files).unwrap()).await.unwrap().absent.len(), 7);
}
