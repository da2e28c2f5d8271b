//! Tests that errors have the kinds which programs match on.

use std::{fs, path::Path};

use fmp::{Cluster, ErrorKind, access::Login, apply::Options, observe::QuestionSet};

use super::{CLUSTER, files};

#[track_caller]
fn check<T>(result: fmp::Result<T>, kind: ErrorKind) {
    let error = result.err().expect("it fails");
    assert_eq!(error.kind(), kind, "{error}");
}

#[test]
fn a_file_that_can_not_be_used_gives_the_kind_of_this_file() {
    let (folder, files) = files();
    check(fmp::plans::read(&files.file), ErrorKind::Input);
    check(fmp::plans::read_observation(&folder.path().join("missing.json")), ErrorKind::Input);
    check(fmp::init(&files, fmp::core::spec::Environment::Sim, fmp::init::Purpose::General), ErrorKind::Refused);
    for (text, kind) in [
        (CLUSTER.replace("role", "rule"), ErrorKind::Config),
        (format!("{CLUSTER}[components.manifests]\nshop = 'missing'\n"), ErrorKind::Config),
        (CLUSTER.replace("\"sim\"", "\"local\""), ErrorKind::Bundle),
    ] {
        fs::write(&files.file, text).unwrap();
        check(Cluster::open(files.clone()), kind);
    }
}

#[tokio::test]
async fn what_a_cluster_lacks_gives_the_kind() {
    let (folder, files) = files();
    let cluster = Cluster::open(files.clone()).unwrap();
    check(fmp::history(&cluster).await, ErrorKind::NotFound);
    check(fmp::backup(&cluster, folder.path()).await, ErrorKind::Unsupported);
    check(fmp::backup::list(&cluster).await, ErrorKind::Unsupported);
    check(fmp::backup::verify(&cluster, Path::new("storage:latest"), &files.file).await, ErrorKind::Unsupported);
    check(fmp::restore::open(&cluster, &files.file, None).await, ErrorKind::Input);
    check(fmp::access::kubeconfig(&cluster, Login::Embedded).await, ErrorKind::Unsupported);
    check(fmp::destroy(files.clone(), "another", |_| {}).await, ErrorKind::Refused);
    let (observed, planned) = cluster.observe_and_plan(QuestionSet::Plan).await.unwrap();
    let missing = folder.path().join("plan.txt");
    check(fmp::plans::compare_with_file(&cluster, &observed, &planned.plan, &missing), ErrorKind::Input);
    check(fmp::plans::save(&planned.plan, &files.file.join("plan.json")), ErrorKind::Io);

    fs::write(files.lock_path(), cluster.lock().render()).unwrap();
    fs::write(&files.file, CLUSTER.replace("1.29.15", "1.30.14")).unwrap();
    check(fmp::status(&Cluster::open(files).unwrap()).await, ErrorKind::Bundle);
}

#[tokio::test]
async fn a_run_that_can_not_take_the_lease_says_why() {
    let (_folder, files) = files();
    let cluster = Cluster::open(files).unwrap();
    let prepare = async || fmp::apply::prepare(&cluster, None).await.unwrap().unwrap();
    prepare().await.carry_out(Options::default()).await.unwrap();
    let connections = cluster.connections().unwrap();
    let world = connections.world.as_ref().unwrap();
    world.change(|world| world.stop(&"work-1".parse().unwrap(), "kubelet.service")).await.unwrap();
    let (first, second) = (prepare().await, prepare().await);

    let lease =
        fmp::apply::take_lease(cluster.spec(), first.observed(), &connections.providers, &mut |_| {}).await.unwrap();
    check(first.carry_out(Options::default()).await.map_err(Into::into), ErrorKind::Busy);
    lease.release().await;

    for main in ["main-1", "main-2"] {
        world.change(|world| world.set_reachable(&main.parse().unwrap(), false)).await.unwrap();
    }
    check(second.carry_out(Options::default()).await.map_err(Into::into), ErrorKind::Unreachable);
}
