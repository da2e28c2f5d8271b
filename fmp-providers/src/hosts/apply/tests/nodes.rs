//! Tests the request that the API gets when a Node is created.

use std::{fs, sync::Arc, time::Duration};

use fmp_core::{NodeName, resource::NodeObject};
use fmp_exec::{Applied, Provider as _};
use fmp_plan::{Action, Step, step::Subject};
use serde_json::Value;
use tokio::{task::JoinSet, time};

use crate::hosts::testing::Lab;

#[tokio::test]
async fn a_new_node_has_its_address_before_its_kubelet_runs() {
    let lab = Lab::new();
    lab.write_file("var/lib/fmp/cluster-id", "c\n");
    lab.add_program("kubectl", r#"case "$*" in *' apply '*) cat >"$FMP_ROOT/manifest" ;; esac"#);
    let object = NodeObject { pod_cidr: None, labels: [].into(), taints: [].into() };
    let action = Action::ApplyNode { node: "b".parse().unwrap(), object };
    assert_eq!(lab.apply_to_cluster(action).await.unwrap(), Applied::Done);
    let node: Value = serde_json::from_str(&lab.read("manifest")).unwrap();
    assert_eq!(node["status"]["addresses"][0]["address"], "192.0.2.1");
    assert_eq!(node["metadata"]["annotations"]["fmp.io/address"], "192.0.2.1");
}

/// The host may be off.
#[tokio::test]
async fn the_host_of_a_step_is_the_last_main_that_is_asked() {
    let lab = Lab::new();
    for host in ["a", "b"] {
        fs::create_dir_all(lab.path(host, "var/lib/fmp")).unwrap();
        fs::write(lab.path(host, "var/lib/fmp/cluster-id"), "c\n").unwrap();
        lab.add_program_to(host, "kubectl", "");
    }
    for (host, other) in [("a", "b"), ("b", "a")] {
        // The id of a step decides which other main is asked first.
        for id in 0..8 {
            let object = NodeObject { pod_cidr: None, labels: [].into(), taints: [].into() };
            let node: NodeName = host.parse().unwrap();
            let action = Action::ApplyNode { node: node.clone(), object };
            let step = Step::alone(format!("{host}/{id}"), Subject::Host(node), action);
            assert_eq!(lab.provider.apply(&lab.cx, &step).await.unwrap(), Applied::Done);
            assert!(lab.path(other, "calls").exists() && !lab.path(host, "calls").exists(), "{host}/{id}");
            fs::remove_file(lab.path(other, "calls")).unwrap();
        }
    }
}

fn new_node(id: usize) -> Step {
    let object = NodeObject { pod_cidr: None, labels: [].into(), taints: [].into() };
    let action = Action::ApplyNode { node: "c".parse().unwrap(), object };
    Step::alone(format!("cluster/{id}"), Subject::Cluster, action)
}

/// Each kubectl waits until all of them have begun, so a lock that only one step can have would let them wait forever.
#[tokio::test]
async fn steps_that_talk_to_the_api_run_at_the_same_time_and_are_spread_over_the_mains() {
    const STEPS: usize = 6;
    let lab = Lab::new();
    let begun = lab.path("a", "begun");
    fs::create_dir(&begun).unwrap();
    for host in ["a", "b"] {
        fs::create_dir_all(lab.path(host, "var/lib/fmp")).unwrap();
        fs::write(lab.path(host, "var/lib/fmp/cluster-id"), "c\n").unwrap();
        let all = format!("[ \"$(ls {0} | wc -l)\" -ge {STEPS} ]", begun.display());
        let text = format!("echo x >{}/{host}-$PPID; until {all}; do sleep 0.05; done", begun.display());
        lab.add_program_to(host, "kubectl", &text);
    }
    let lab = Arc::new(lab);
    let apply = |lab: Arc<Lab>, id| async move { lab.provider.apply(&lab.cx, &new_node(id)).await };
    let steps: JoinSet<_> = (0..STEPS).map(|id| apply(Arc::clone(&lab), id)).collect();
    let applied = time::timeout(Duration::from_secs(50), steps.join_all()).await.expect("they wait for each other");
    assert!(applied.into_iter().all(|applied| applied.unwrap() == Applied::Done));
    let at = |host: &str| lab.file_names("begun").iter().filter(|name| name.starts_with(host)).count();
    assert_eq!((at("a-"), at("b-")), (STEPS / 2, STEPS / 2), "{:?}", lab.file_names("begun"));
}

/// The error is that of `fixtures/kubectl/drains.txt`. The drain succeeds at its third attempt.
#[tokio::test]
async fn a_drain_waits_for_pods_as_long_as_their_grace_period_lasts() {
    for (end_of_period, is_drained) in [("+1 hour", true), ("-1 minute", false)] {
        let lab = Lab::new();
        let kubectl = format!(
            r#"case "$*" in
                *' get node '*) printf true/true ;;
                *' get pods '*) echo && date -u -d '{end_of_period}' +%FT%TZ ;;
                *' drain '*) [ "$(grep -c ' drain ' "$FMP_ROOT/calls")" = 3 ] && exit
                    echo 'error when waiting for pod "web" in namespace "default" to terminate: global timeout reached: 6s' >&2
                    exit 1 ;;
            esac"#
        );
        lab.add_program("kubectl", &kubectl);
        let drain = Action::DrainNode { node: "work-1".parse().unwrap(), evict: fmp_plan::action::Evict::Replaceable };
        match lab.apply_to_cluster(drain).await {
            Ok(applied) => assert!(is_drained && applied == Applied::Done),
            Err(failure) => assert!(!is_drained && failure.to_string().contains("default/web"), "{failure}"),
        }
    }
}
