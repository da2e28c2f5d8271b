//! `fmp rehearse`: carries out the plan many times in a simulated copy of the cluster, while faults happen there.

use std::fmt::Write as _;

use fmp::{Cluster, rehearse::Rehearsal};
use fmp_plan::Standing;
use fmp_sim::rehearsal::Report;

use super::{Exit, cli::RehearseArgs, output};

/// `fmp rehearse`.
pub(crate) async fn run(cluster: &Cluster, args: &RehearseArgs) -> miette::Result<Exit> {
    let end = args.first_seed.checked_add(args.runs);
    let seeds =
        args.first_seed..end.ok_or_else(|| miette::miette!("`--first-seed` is too large for this number of runs"))?;
    let Rehearsal { plan, report, .. } = fmp::rehearse(cluster, seeds).await?;
    let Some(report) = report else {
        let is_in_sync = plan.standing() == Standing::InSync;
        output::print(&if is_in_sync {
            "in sync: there are no steps to rehearse\n".to_owned()
        } else {
            super::plan::text(&plan)
        });
        return Ok(plan.standing().into());
    };
    if args.json {
        output::print_json(&report)?;
    } else {
        output::print(&report_text(&report));
    }
    Ok(Exit::success_if(report.violations.is_empty()))
}

/// The report for people.
fn report_text(report: &Report) -> String {
    let Report { calm, runs, faults, converged, lost, .. } = report;
    let mut out = format!("{runs} simulated runs with {faults} faults in total, {} steps", report.steps);
    if let (Some(pods), Some(budgets)) = (calm.pods, calm.budgets) {
        _ = write!(out, "; {pods} pods, {budgets} disruption budgets");
    }
    out.push('\n');
    for found in &report.violations {
        _ = writeln!(out, "seed {}: {}", found.seed, found.what);
        found.events.iter().for_each(|event| _ = writeln!(out, "  {event}"));
    }
    if report.violations.is_empty() {
        out.push_str("no run broke a safety rule\n");
    }
    let end = if calm.left.is_empty() { "in sync" } else { "with nothing left but these waiting changes" };
    _ = writeln!(out, "{converged} runs ended {end}, after at most {} further `fmp apply`", report.worst_rounds);
    calm.left.iter().for_each(|item| _ = writeln!(out, "  {} waits until {}", item.what, item.until));
    if *lost > 0 {
        _ = writeln!(
            out,
            "in {lost} runs the faults destroyed etcd's data on most mains; the plan then asks for a backup or a consent"
        );
    }
    let seconds = |ms: u64| format!("{}.{} s", ms / 1000, ms % 1000 / 100);
    _ = writeln!(
        out,
        "worst run with faults: {} with an etcd member missing, {} without a working apiserver",
        seconds(report.longest_below_full_ms),
        seconds(report.longest_without_api_ms)
    );
    _ = writeln!(
        out,
        "run without faults: {} with an etcd member missing, {} without a working apiserver",
        seconds(calm.below_full_ms),
        seconds(calm.without_api_ms)
    );
    _ = writeln!(
        out,
        "run without faults: about {} in total; the longest chain of {} steps takes {}",
        seconds(calm.millis),
        calm.critical_path.len(),
        seconds(calm.critical_millis)
    );
    calm.critical_path.iter().for_each(|step| _ = writeln!(out, "  {step}"));
    out
}
