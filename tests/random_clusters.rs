//! Checks properties of plans on random clusters. The clusters have one to seven mains, up to fifty work nodes, and one of three
//! minor versions; some of them have disks. `properties.rs` has the same checks on two fixed clusters.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

mod support;

use std::{cell::RefCell, collections::BTreeSet};

use fmp::planner::{Plan, Standing, changed, plan::FORMATS, render};
use fmp_sim::{
    random::Stream,
    scenario::{Drawn, Shape},
};
use support::{Lab, check_only_lines_about, merged_from_parts, node, parsed, reordered, written};

/// How many clusters each property is checked on.
const CLUSTERS: usize = 40;

/// Returns different clusters, which are the same in each run. Each cluster has a random stream for its faults.
fn clusters() -> Vec<(Shape, Stream)> {
    let mut shapes = BTreeSet::new();
    for seed in 1.. {
        let shape = Drawn::of(seed).shape;
        if shape.environment == "ssh" {
            shapes.insert(shape);
        }
        if shapes.len() == CLUSTERS {
            break;
        }
    }
    (1..).map(|seed| Stream::new(seed, "what befalls")).zip(shapes).map(|(stream, shape)| (shape, stream)).collect()
}

/// Shuffles `list` with random numbers from `stream`.
fn shuffle<T>(list: &mut [T], stream: &mut Stream) {
    for at in 0..list.len() {
        let to = stream.between(at as u64, list.len() as u64 - 1);
        list.swap(at, usize::try_from(to).unwrap());
    }
}

/// Edits a random file on a random node, as a person would.
fn edit_random_file(lab: &Lab, stream: &mut Stream) {
    let names: Vec<_> = lab.spec.nodes.keys().collect();
    let path = *stream.pick(&["/etc/fmp/node.env", "/etc/systemd/system/kubelet.service"]).unwrap();
    let name = *stream.pick(&names).unwrap();
    lab.world.lock().edit_file(name, path, format!("by hand: {}\n", stream.below(1 << 32)));
}

/// Returns the plan in all forms in which FMP prints or saves plans.
fn plan_in_all_formats(plan: &Plan) -> String {
    let formats = FORMATS.map(|format| Plan { format, ..plan.clone() });
    formats.map(|plan| render::text(&plan) + &written(&plan)).collect::<String>() + &render::dot(plan)
}

#[test]
fn the_random_clusters_differ_in_size_version_and_disks() {
    let shapes: Vec<Shape> = clusters().into_iter().map(|(shape, _)| shape).collect();
    let mains: BTreeSet<u8> = shapes.iter().map(|shape| shape.mains).collect();
    let versions: BTreeSet<&str> = shapes.iter().map(|shape| shape.kubernetes).collect();
    assert_eq!((mains, versions.len()), ([1, 3, 5, 7].into(), 3));
    assert!(shapes.iter().any(|shape| shape.disks) && shapes.iter().any(|shape| shape.works == 0));
    assert!(shapes.iter().any(|shape| shape.works >= 10));
}

#[tokio::test]
async fn thorough_p1_the_order_of_tables_and_observations_changes_no_byte() {
    for (shape, mut stream) in clusters() {
        let file = shape.file();
        let lab = Lab::in_sync(&file).await;
        edit_random_file(&lab, &mut stream);
        let stream = RefCell::new(stream);
        for seen in [Lab::on_bare_hosts(&file).observed(), lab.observed()] {
            let whole = merged_from_parts(&seen, |_| ());
            let plain = plan_in_all_formats(&fmp::plan(&lab.spec, &lab.lock, &whole).unwrap());
            for _ in 0..3 {
                let file = reordered(&file, |tables| shuffle(tables, &mut stream.borrow_mut()));
                let seen = merged_from_parts(&seen, |parts| shuffle(parts, &mut stream.borrow_mut()));
                assert!(
                    plain == plan_in_all_formats(&fmp::plan(&parsed(&file), &lab.lock, &seen).unwrap()),
                    "{shape:?}"
                );
            }
        }
    }
}

#[tokio::test]
async fn p2_after_a_complete_run_the_cluster_is_in_sync() {
    for (shape, mut stream) in clusters() {
        let lab = Lab::in_sync(&shape.file()).await;
        assert_eq!(lab.plan().standing(), Standing::InSync, "{shape:?}");
        edit_random_file(&lab, &mut stream);
        let plan = lab.plan();
        assert_eq!(plan.standing(), Standing::Steps, "{shape:?}: {:?}", plan.waiting);
        assert!(lab.apply(&plan).await.complete(), "{shape:?}");
        assert_eq!(lab.plan().standing(), Standing::InSync, "{shape:?}");
    }
}

#[tokio::test]
async fn p4_a_new_or_removed_work_node_changes_only_lines_about_it() {
    for (shape, _) in clusters() {
        // Clusters with fewer nodes are left out. There the pods of CoreDNS would differ, because CoreDNS has two pods, each on a
        // separate node.
        if shape.works < 3 {
            continue;
        }
        let file = Shape { disks: false, ..shape }.file();
        let lab = Lab::in_sync(&file).await;
        let before = render::text(&lab.plan());
        let grown = format!("{file}\n[nodes.work-new]\nrole = 'work'\naddress = '198.18.2.250'\n");
        lab.world.lock().add_machine(&node("work-new"), "198.18.2.250".parse().unwrap(), false);
        check_only_lines_about(&before, &lab.plan_for(&parsed(&grown)), "work-new", Standing::Steps);
        let last = lab.spec.workers().last().unwrap().0.to_string();
        let shrunk = reordered(&file, |tables| tables.retain(|table| !table.starts_with(&format!("[nodes.{last}]"))));
        check_only_lines_about(&before, &lab.plan_for(&parsed(&shrunk)), &last, Standing::InSync);
    }
}

#[tokio::test]
async fn p7_a_plan_is_refused_once_a_newer_one_was_applied() {
    for (shape, mut stream) in clusters() {
        let lab = Lab::in_sync(&shape.file()).await;
        edit_random_file(&lab, &mut stream);
        let older = lab.plan();
        edit_random_file(&lab, &mut stream);
        let newer = lab.plan();
        assert!(lab.apply(&newer).await.complete(), "{shape:?}");
        assert!(!changed(&older, &lab.observed()).is_empty(), "{shape:?}");
        assert_eq!(lab.plan().standing(), Standing::InSync, "{shape:?}");
    }
}
