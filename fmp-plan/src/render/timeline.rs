//! Draws what runs when, as a Gantt chart of [Mermaid](https://mermaid.js.org/syntax/gantt.html).
//!
//! The chart contains only FMP's own words and the names of nodes, which are DNS labels. So no text of a user can change it.

use std::{collections::BTreeMap, fmt::Write as _, ops::Range};

use fmp_core::{
    NodeName,
    paths::unit::{APISERVER, ETCD},
};

use crate::{Action, Plan, Step, StepId, safety};

/// When each step runs, in milliseconds since the first one began.
pub type Timeline = BTreeMap<StepId, Range<u64>>;

/// How many nodes the chart shows. A longer chart can't be read at a glance.
const MAX_NODES: usize = 12;

/// A bar of the chart.
struct Bar {
    activity: &'static str,
    time: Range<u64>,
    /// Whether one of its steps interrupts something.
    is_disruptive: bool,
}

/// Returns the source of the chart, with a bar for each activity of each node. `None` if the time of no step is known.
pub(super) fn gantt(plan: &Plan, timeline: &Timeline) -> Option<String> {
    let mut steps: Vec<(&Range<u64>, &Step)> =
        plan.steps.iter().filter_map(|step| Some((timeline.get(&step.id)?, step))).collect();
    steps.sort_by_key(|(time, _)| time.start);
    let total_ms = steps.iter().map(|(time, _)| time.end).max()?;
    let mut rows: BTreeMap<Option<&NodeName>, Vec<Bar>> = BTreeMap::new();
    for (time, step) in steps {
        let (bars, activity, is_disruptive) =
            (rows.entry(step.node()).or_default(), activity(&step.action), !step.disrupts.is_empty());
        // A pause of less than a twentieth of the chart is not worth another bar.
        match bars.iter_mut().find(|bar| bar.activity == activity && time.start <= bar.time.end + total_ms / 20) {
            Some(bar) => {
                (bar.time.end, bar.is_disruptive) = (bar.time.end.max(time.end), bar.is_disruptive || is_disruptive);
            }
            None => bars.push(Bar { activity, time: time.clone(), is_disruptive }),
        }
    }
    let nodes = rows.keys().flatten().count();
    let part = if nodes > MAX_NODES { format!(", on {MAX_NODES} of {nodes} nodes") } else { String::new() };
    let axis = if total_ms < 3_600_000 { "%M:%S" } else { "%H:%M" };
    let mut out = format!("gantt\n  title What runs when{part} (estimated, red interrupts)\n");
    _ = writeln!(out, "  dateFormat HH:mm:ss\n  axisFormat {axis}\n  todayMarker off");
    for (node, bars) in rows.iter().take(MAX_NODES + usize::from(rows.contains_key(&None))) {
        _ = writeln!(out, "  section {}", node.map_or("cluster", NodeName::as_str));
        for Bar { activity, time, is_disruptive } in bars {
            let (start, length) = (time.start / 1000, (time.end - time.start).div_ceil(1000).max(1));
            let colour = if *is_disruptive { "crit, " } else { "" };
            _ = writeln!(
                out,
                "    {activity} :{colour}{:02}:{:02}:{:02}, {length}s",
                start / 3600,
                start / 60 % 60,
                start % 60
            );
        }
    }
    Some(out)
}

fn activity(action: &Action) -> &'static str {
    match (action, action.starts()) {
        (Action::CordonNode { .. } | Action::DrainNode { .. }, _) => "pods move away",
        (Action::Reboot { .. }, _) => "reboot",
        (Action::ApplyObject { .. } | Action::DeleteObject { .. } | Action::AwaitRollout { .. }, _) => "objects",
        (Action::SaveEtcd { .. }, _) => "snapshot of etcd",
        (Action::AddEtcdLearner { .. } | Action::PromoteEtcdLearner { .. } | Action::RemoveEtcdMember { .. }, _)
        | (_, Some(ETCD)) => "etcd",
        (_, Some(APISERVER)) => "apiserver",
        (Action::StopUnits { .. } | Action::DeleteNode { .. }, _) => "stops",
        (Action::UncordonNode { .. }, _) => "programs of the node",
        (_, Some(unit)) if safety::is_of_node(unit) => "programs of the node",
        (_, Some(_)) => "other programs",
        (_, None) => "files and settings",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Lab;

    /// The chart for steps that take ten seconds each, one after the other.
    fn chart(plan: &Plan) -> String {
        let timeline =
            (0..).zip(&plan.steps).map(|(at, step)| (step.id.clone(), at * 10_000..(at + 1) * 10_000)).collect();
        gantt(plan, &timeline).unwrap()
    }

    #[test]
    fn each_node_has_a_section_and_interruptions_are_red() {
        let mut lab = Lab::settled(3, 1);
        lab.outdate("main-2", APISERVER);
        lab.edit("work-1", "/etc/crictl.yaml");
        let bars = "  section main-2\n    apiserver :crit, 00:00:00, 10s\n  section work-1\n    files and settings :00:00:10, 10s\n";
        assert!(chart(&lab.plan()).ends_with(bars), "{}", chart(&lab.plan()));
        assert_eq!(gantt(&lab.plan(), &Timeline::new()), None);
    }

    #[test]
    fn a_large_cluster_is_cut_and_the_title_says_so() {
        let chart = chart(&Lab::bare(3, 20).plan());
        assert!(chart.contains("on 12 of 23 nodes") && chart.matches("section").count() == 13, "{chart}");
    }
}
