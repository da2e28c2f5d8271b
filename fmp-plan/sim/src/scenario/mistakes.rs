//! Tests of mistakes in `cluster.toml` and of emptied manifest files. A complete cluster has to keep its data and continue to
//! run. After the file was corrected, no changes may be left.

use std::sync::Arc;

use fmp_core::{
    NodeName,
    bundle::Lock,
    manifest::{self, ManifestFile, Manifests, Unread, Unused},
    spec::{self, Beside},
};
use fmp_plan::{Plan, Standing, render};

use super::{
    Shape,
    play::play_until_converged,
    stories::{check_convergence, node, play_for_ms, simulation_with_change, trace_text},
    topology::profiles,
};
use crate::{
    Case, Simulation,
    fault::{FileEdit, LOSE_ETCD},
    run::ClusterFile,
    testing::LOCK,
};

const USER_FIELD: &str = "metadata.annotations.team";
const COREDNS: &str = "Deployment/kube-system/coredns";

/// A complete cluster whose `cluster.toml` can be changed. People have added a field to each of its objects.
pub(super) fn complete_cluster(shape: Shape) -> Simulation {
    let text = shape.file();
    let mut sim = simulation_with_change(shape, |shape| shape);
    sim.world.apply_all_by_hand(USER_FIELD);
    let case = sim.case.clone();
    sim.use_cluster_file(ClusterFile::new(text, Arc::new(profiles()), case));
    sim
}

pub(super) fn small_cluster() -> Shape {
    Shape { works: 2, ..Shape::usual() }
}

pub(super) fn plan(sim: &Simulation) -> Plan {
    sim.case.plan(&sim.world.observe(&sim.case.questions)).unwrap()
}

/// Runs FMP until it can do nothing more.
pub(super) fn run(sim: &mut Simulation) {
    for _ in 0..3 {
        sim.begin_in(0);
        sim.run_out();
    }
    sim.ended();
}

/// Checks that etcd still has its data and that no invariant is violated.
#[track_caller]
fn check_etcd_kept(sim: &Simulation, etcd: Option<&String>) {
    assert_eq!(sim.violations(), [], "{}", trace_text(sim));
    assert_eq!(sim.world.etcd_name().as_ref(), etcd, "{}", trace_text(sim));
    assert!(
        sim.world.has_field(COREDNS, USER_FIELD) && sim.world.has_field("Node//work-01", USER_FIELD),
        "{}",
        trace_text(sim)
    );
}

/// Makes mistakes in `cluster.toml`, runs FMP, and checks that etcd keeps its data.
#[track_caller]
fn simulation_with_mistakes(mistakes: &[FileEdit]) -> Simulation {
    let mut sim = complete_cluster(small_cluster());
    let etcd = sim.world.etcd_name();
    mistakes.iter().enumerate().for_each(|(at, mistake)| sim.edit_file(at, mistake));
    run(&mut sim);
    assert!(trace_text(&sim).contains("cluster.toml is read again"), "{}", trace_text(&sim));
    check_etcd_kept(&sim, etcd.as_ref());
    sim
}

/// Makes one mistake in `cluster.toml`, runs FMP, and corrects the mistake. Then no changes may be left. Returns the text of
/// the plan with the mistake.
#[track_caller]
fn check_harmless(mistake: &FileEdit) -> String {
    let mut sim = simulation_with_mistakes(std::slice::from_ref(mistake));
    let (etcd, meanwhile) = (sim.world.etcd_name(), render::text(&plan(&sim)));
    sim.restore_file(0);
    check_convergence(&mut sim);
    check_etcd_kept(&sim, etcd.as_ref());
    meanwhile
}

pub(super) fn nodes(names: &[&str]) -> Vec<NodeName> {
    names.iter().map(|name| node(name)).collect()
}

pub(super) fn set(table: &str, key: &str, value: &str) -> FileEdit {
    FileEdit::Set(table.to_owned(), key.to_owned(), value.to_owned())
}

#[test]
fn mains_with_other_names_and_addresses_start_no_second_cluster() {
    let mains = FileEdit::Readdress(nodes(&["main-1", "main-2", "main-3"]));
    let meanwhile = check_harmless(&mains);
    assert!(meanwhile.contains("work-01") && !meanwhile.contains("adopt"), "{meanwhile}");
    // Even if a person consents to adopt the work nodes, no second cluster may start.
    let [one, other] = ["work-01", "work-02"].map(|work| FileEdit::Agree(format!("adopt {work}")));
    simulation_with_mistakes(&[mains, one, other]);
}

#[test]
fn a_machine_keeps_its_data_when_its_node_is_renamed() {
    for renamed in ["main-2", "work-01"] {
        check_harmless(&FileEdit::Rename(node(renamed)));
    }
}

#[test]
fn settings_that_others_rely_on_stay_as_they_are() {
    for mistake in [
        set("cluster", "profile", "'moved'"),
        set("network", "domain", "'corp.local'"),
        set("network", "services", "'172.21.0.0/16'"),
        set("network", "mode", "'external'"),
        set("components.dns", "kind", "'none'"),
    ] {
        let meanwhile = check_harmless(&mistake);
        assert!(meanwhile.contains("waits until it says"), "{meanwhile}");
    }
}

/// The table of a node that has left is still in `cluster.toml`, and its machine has another owner by now.
#[test]
fn the_reused_machine_of_a_node_that_has_left_is_not_touched() {
    let mut sim = complete_cluster(Shape { works: 3, ..Shape::usual() });
    sim.edit_file(0, &FileEdit::Retire(node("work-02")));
    run(&mut sim);
    assert!(trace_text(&sim).contains("work-02/retire/keys"), "it has not left:\n{}", trace_text(&sim));
    sim.world.reuse_machine(&node("work-02"));
    run(&mut sim);
    assert_eq!(sim.violations(), [], "{}", trace_text(&sim));
}

/// The tables of two mains are missing in `cluster.toml`, and the remaining main loses its apiserver. The other two apiservers
/// have to serve the work nodes.
#[test]
fn mains_that_cluster_toml_omits_still_serve_the_work_nodes() {
    let mut sim = complete_cluster(small_cluster());
    let etcd = sim.world.etcd_name();
    sim.edit_file(0, &FileEdit::Omit(nodes(&["main-2", "main-3"])));
    run(&mut sim);
    sim.world.stop(&node("main-1"), "kube-apiserver.service");
    play_for_ms(&mut sim, 20_000);
    let api = sim.world.ready_apiservers();
    assert!(api.is_some());
    for work in ["work-01", "work-02"] {
        assert_eq!(sim.world.why_not_ready(work, api.as_ref()), None, "{}", trace_text(&sim));
    }
    sim.restore_file(0);
    check_convergence(&mut sim);
    check_etcd_kept(&sim, etcd.as_ref());
}

/// `cluster.toml` names only one main, and this main has lost its data. FMP must not start an empty etcd there while the other
/// two mains still have their data.
#[test]
fn the_only_main_in_cluster_toml_starts_no_empty_etcd() {
    for replaced in [true, false] {
        let mut sim = complete_cluster(small_cluster());
        sim.edit_file(0, &FileEdit::Omit(nodes(&["main-2", "main-3"])));
        let main = node("main-1");
        if replaced {
            sim.world.replace_machine(&main);
        } else {
            sim.world.wipe_etcd(&main);
        }
        run(&mut sim);
        assert_eq!(sim.violations(), [], "{}", trace_text(&sim));
        sim.restore_file(0);
        check_convergence(&mut sim);
    }
}

/// The consent to lose an etcd is written while the cluster is healthy. The next run gives the etcd a new name. So the consent
/// names no existing etcd when the mains lose their data later.
#[test]
fn a_consent_to_lose_an_etcd_is_void_if_it_was_given_before_the_loss() {
    let mut sim = complete_cluster(small_cluster());
    let early = sim.world.etcd_name().unwrap();
    sim.edit_file(0, &FileEdit::Agree(LOSE_ETCD.to_owned()));
    run(&mut sim);
    let now = sim.world.etcd_name();
    assert_ne!(now.as_ref(), Some(&early));
    check_etcd_kept(&sim, now.as_ref());
    ["main-1", "main-2", "main-3"].iter().for_each(|main| sim.world.wipe_etcd(&node(main)));
    assert!(!play_until_converged(&mut sim, &mut |_| {}).0, "{}", trace_text(&sim));
    assert_eq!(sim.violations(), [], "{}", trace_text(&sim));
    let meanwhile = render::text(&plan(&sim));
    assert!(meanwhile.contains(&format!("{LOSE_ETCD} {}", now.unwrap())), "{meanwhile}");
}

/// A cluster whose `cluster.toml` names a folder of manifests with this content. `unread` lists files in the folder that
/// contained no object.
fn case_with_manifests(yaml: &str, unread: Unread) -> Arc<Case> {
    let text = small_cluster().file() + "[components.manifests]\nshop = 'manifests/shop'\n";
    let files = [ManifestFile { name: "front.yaml".to_owned(), text: yaml.to_owned() }];
    let objects = manifest::parse(&files).unwrap();
    let beside = Beside { manifests: Manifests::default().with("manifests/shop", objects), ..Beside::default() };
    let spec = spec::parse_with("cluster.toml", &text, &profiles(), &beside).unwrap();
    Arc::new(Case::new(spec, Arc::new(Lock::parse(LOCK).unwrap())).unwrap().keeping(unread))
}

/// A Deployment from a person's folder of manifests.
const FRONT_MANIFEST: &str = "apiVersion: apps/v1\nkind: Deployment\nmetadata:\n  name: front\n  namespace: default\n";

#[test]
fn an_emptied_manifest_deletes_nothing() {
    let mut sim = simulation_with_change(small_cluster(), |shape| shape);
    sim.want(case_with_manifests(FRONT_MANIFEST, Unread::default()));
    check_convergence(&mut sim);
    let is_there = |sim: &Simulation| {
        let seen = sim.world.observe(&sim.case.questions);
        seen.api.known().is_some_and(|api| api.objects.contains_key("Deployment/default/front"))
    };
    assert!(is_there(&sim), "{}", trace_text(&sim));
    let text = fmp_core::Secret::new(FRONT_MANIFEST);
    for unused in [Unused::Empty, Unused::OtherName(text.clone()), Unused::Subfolder(text)] {
        sim.want(case_with_manifests("", Unread::default().with("shop/front.YAML", unused)));
        run(&mut sim);
        assert!(is_there(&sim), "{}", trace_text(&sim));
        assert_eq!(plan(&sim).standing(), Standing::Blocked);
    }
    // The file was removed, so the person wants its object to be deleted.
    sim.want(case_with_manifests("", Unread::default()));
    assert!(render::text(&plan(&sim)).contains("deletes 1 workload"));
    check_convergence(&mut sim);
    assert!(!is_there(&sim), "{}", trace_text(&sim));
}
