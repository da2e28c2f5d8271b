//! `fmp apply`: makes a plan or reads a saved one, asks for confirmation, and carries it out.

use std::io::{IsTerminal as _, Write as _};

use fmp::{
    Cluster, Connections,
    apply::{ApplyError, Approval, Event, Options, Prepared, Refusal, RoundResult, RunEnd, RunNews},
    review::Saved,
};
use fmp_core::{Finding, observed::Fact};
use fmp_exec::{Outcome, outcome::WhyNot};
use fmp_plan::{Plan, Standing, render};
use miette::{IntoDiagnostic, miette};

use super::{
    Exit,
    cli::{ApplyArgs, Format},
    output::{self, files::Files, progress::ProgressDisplay},
    signals,
};

/// `fmp apply`.
pub(crate) async fn run(cluster: &Cluster, args: &ApplyArgs) -> miette::Result<Exit> {
    let saved = args.plan.as_deref().map(Saved::read).transpose()?;
    Box::pin(run_with(cluster, saved, args, || ())).await
}

/// Observes the cluster and checks its plan against what was `saved`.
async fn prepare(cluster: &Cluster, saved: Option<Saved>) -> fmp::Result<Result<Prepared<'_>, Refusal>> {
    match saved {
        Some(Saved::Plan(plan)) => fmp::apply::prepare(cluster, Some(*plan)).await,
        Some(Saved::Reviewed(reviewed)) => match fmp::apply::prepare(cluster, None).await? {
            Ok(prepared) => prepared.within(&reviewed),
            refused => Ok(refused),
        },
        None => fmp::apply::prepare(cluster, None).await,
    }
}

/// `fmp apply`, after its file was read. Calls `on_begin` before it changes anything.
pub(super) async fn run_with(
    cluster: &Cluster,
    saved: Option<Saved>,
    args: &ApplyArgs,
    on_begin: impl FnOnce(),
) -> miette::Result<Exit> {
    let prepared = match prepare(cluster, saved).await? {
        Ok(prepared) => prepared,
        Err(Refusal::Unfit(findings)) => return Ok(refuse_unfit_hosts(&findings)),
        Err(refusal) => {
            output::print_note(&refusal.to_string());
            return Ok(if matches!(refusal, Refusal::Invalid(_)) { Exit::Error } else { Exit::Blocked });
        }
    };
    let (observed, plan) = (prepared.observed(), prepared.plan());
    match plan.standing() {
        Standing::InSync => {
            print_for_people(args, "in sync: nothing to do\n");
            print_unused_consents(cluster, plan);
            // The record of applied files may still have to be written.
            prepared.carry_out(Options::default()).await.map_err(fmp::Error::from)?;
            return Ok(Exit::Success);
        }
        Standing::Blocked => {
            print_for_people(args, &super::plan::text(plan));
            super::plan::print_verdict(&prepared.hop().verdict);
            return Ok(Exit::Blocked);
        }
        Standing::Steps => {}
    }
    if let Some(itinerary) = fmp::upgrade::itinerary(cluster, prepared.hop())?.filter(|_| args.yes) {
        output::print_note(&itinerary.to_string());
    }
    // With `--yes` the plan is not shown, and these notes may say that the file is an old copy.
    let notes = plan.notes.iter().filter(|note| args.yes && note.about == "cluster.toml");
    notes.for_each(|note| output::print_note(&format!("{}: {}", note.about, note.what)));
    if !args.yes {
        super::plan::print(plan, Format::Text, || fmp::plans::context(cluster, observed, plan))?;
    }
    // After the plan, because a long plan would push the findings off the screen.
    super::plan::note_findings(cluster, observed);
    super::plan::print_verdict(&prepared.hop().verdict);
    if !args.yes && !ask_for_confirmation(plan)? {
        output::print_note("not confirmed: nothing was changed");
        return Ok(Exit::Error);
    }
    on_begin();
    Box::pin(carry_out(cluster, prepared, args)).await
}

/// Prints to standard output, or to standard error where a program reads JSON from standard output.
fn print_for_people(args: &ApplyArgs, text: &str) {
    if args.json { output::print_note(text.trim_end()) } else { output::print(text) }
}

/// Carries out the plan and shows the progress. If a person has confirmed the plan, no other plan is carried out.
async fn carry_out(cluster: &Cluster, prepared: Prepared<'_>, args: &ApplyArgs) -> miette::Result<Exit> {
    let connections = cluster.connections()?;
    let is_new = prepared.observed().api == Fact::Absent;
    let (mut show, mut files) = (None, Some(Files::new(&connections.hosts, prepared.plan())));
    let mut options = Options::new(|event| print_event(event, connections, args, (&mut show, &mut files)));
    options.approval = if args.yes { Approval::EveryPlan } else { Approval::FirstPlan };
    options.journal = cluster.journal_path();
    options.interrupts = signals::requests_to_stop();
    let report = match prepared.carry_out(options).await {
        Err(ApplyError::Stopped) => {
            output::print_note("stopped as requested; `fmp plan` shows what is left to do");
            return Ok(Exit::Error);
        }
        Err(ApplyError::Unfit(unfit)) => return Ok(refuse_unfit_hosts(&unfit)),
        Err(ApplyError::Upgrade(obstacles)) => {
            output::print_note(&format!("{obstacles}\nthe run ends before the next plan; `fmp apply` continues there"));
            return Ok(Exit::Blocked);
        }
        Err(error @ ApplyError::Unreviewed(_)) => {
            output::print_note(&format!("{error}\nthe run ends before it; `fmp plan` shows what is left"));
            return Ok(Exit::Blocked);
        }
        other => other.map_err(fmp::Error::from)?,
    };
    let exit = print_result(&report, args);
    print_unused_consents(cluster, &report.plan);
    if is_new && exit == Exit::Success {
        output::print_note("`fmp status` shows the new cluster, and `fmp kubeconfig` gives kubectl access");
    }
    Ok(exit)
}

/// Names the consents that are left in `cluster.toml` although the cluster is in sync.
pub(crate) fn print_unused_consents(cluster: &Cluster, plan: &Plan) {
    let consents: Vec<&String> = cluster.spec().consents.iter().collect();
    if plan.standing() == Standing::InSync && !consents.is_empty() {
        output::print_note(&format!(
            "cluster.toml still has `consent = {consents:?}`; remove it, since it also allows the same risk in later plans"
        ));
    }
}

/// Reports the problems of new hosts. With these problems an installation would fail half-way, so nothing was changed.
fn refuse_unfit_hosts(errors: &[Finding]) -> Exit {
    errors.iter().for_each(|finding| output::print_note(super::check::paragraph(finding).trim_end()));
    output::print_note(&format!("{} errors on new hosts: nothing was changed", errors.len()));
    Exit::Error
}

/// Asks whether to carry out the plan.
fn ask_for_confirmation(plan: &Plan) -> miette::Result<bool> {
    if !std::io::stdin().is_terminal() {
        return Err(miette!(
            help = "run `fmp apply` in a terminal, or with `--yes` to carry the plan out without confirmation",
            "this plan needs a confirmation, and standard input is not a terminal"
        ));
    }
    // The beginning of the plan may not be on the screen any more.
    read_confirmation(&format!("\n{}Carry out this plan?", render::decision(plan)))
}

/// Asks a question that only the word `yes` confirms.
pub(super) fn read_confirmation(question: &str) -> miette::Result<bool> {
    output::print(&format!("{question} Type `yes` to confirm: "));
    std::io::stdout().flush().into_diagnostic()?;
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer).into_diagnostic()?;
    Ok(answer.trim() == "yes")
}

/// Prints an event of the run. `files` are those of the first plan; later plans rarely have any.
fn print_event(
    event: &Event<'_>,
    connections: &Connections,
    args: &ApplyArgs,
    (show, files): (&mut Option<ProgressDisplay>, &mut Option<Files>),
) {
    match event {
        Event::TookOver(holder) => output::print_note(&fmp::apply::describe_takeover(holder)),
        // Each plan has its own progress bar.
        Event::Progress(progress) => {
            show.get_or_insert_with(|| ProgressDisplay::new(args.json, files.take())).show_progress(progress);
        }
        Event::Unsynced(failure) => output::print_note(&failure.to_string()),
        Event::CarriedOut(report) => {
            *show = None;
            let sent: u64 = connections.links.values().map(|link| link.traffic().sent_bytes).sum();
            output::print_note(&format!("{sent} bytes sent over SSH"));
            if let Some(summary) = Files::summary(&connections.hosts) {
                output::print_note(&summary);
            }
            if let Some(why) = &report.journal {
                output::print_note(&format!("the journal of this run is incomplete: {why}"));
            }
            print_outcome(&report.outcome);
            if let Some(refused) = &report.lease_lost {
                output::print_note(&format!("this run lost the right to change the cluster: {refused}"));
            }
        }
        Event::Run(RunNews::ApiSilent) => output::print_note("the API does not answer yet; trying again"),
        Event::Run(RunNews::PlanningAgain) => {
            output::print_note("another run has changed the cluster since this plan was made; planning again");
        }
        Event::Run(RunNews::HostsLost) => {
            output::print_note(
                "a host has stopped answering, or a command of another run does not end there; planning again",
            );
        }
        Event::Hop(line) => output::print_note(line),
        Event::Run(RunNews::Unconfirmed) => output::print_note(
            "the plan has changed, and you have not confirmed the new one: nothing was changed; run `fmp apply` again",
        ),
        Event::Run(RunNews::NextPlan(RoundResult::Changed)) => {
            output::print_note("the cluster changed during this run; continuing with a new plan:");
        }
        Event::Run(RunNews::NextPlan(_)) => {
            output::print_note("all steps are done; continuing with the steps that are possible now:");
        }
        _ => {}
    }
}

/// Prints whether anything is left to do.
fn print_result(report: &fmp::apply::Report, args: &ApplyArgs) -> Exit {
    let took = report.last.as_ref().map_or(0.0, |last| last.took.as_secs_f64());
    match report.end {
        RunEnd::CutShort(RoundResult::Stale) => Exit::Blocked,
        RunEnd::Planned(Standing::InSync) => {
            print_for_people(args, &format!("in sync after {took:.1} s: nothing is left to do\n"));
            Exit::Success
        }
        RunEnd::Planned(standing) => {
            let is_complete = report.last.as_ref().is_some_and(|last| last.outcome.complete());
            let done = if is_complete { "all steps are done, but " } else { "" };
            output::print_note(&format!("{done}the cluster is not in sync yet; this is left:"));
            print_for_people(args, &super::plan::text(&report.plan));
            standing.into()
        }
        _ => {
            output::print_note("`fmp plan` shows what is left, `fmp apply` continues there");
            Exit::Error
        }
    }
}

fn print_outcome(outcome: &Outcome) {
    for failed in &outcome.failed {
        let causes: String = failed.why.causes.iter().map(|cause| format!(": {cause}")).collect();
        output::print_note(&format!("{} failed: {}{causes}", failed.step, failed.why.what));
    }
    for stale in &outcome.stale {
        output::print_note(&format!("{} was skipped, since the host has changed: {}", stale.step, stale.fact));
    }
    for flight in &outcome.in_flight {
        output::print_note(&format!("{} was not finished; its command may still be running on the host", flight.step));
    }
    let needs = |why: &WhyNot| matches!(why, WhyNot::Needs(_));
    let dependents = outcome.not_begun.iter().filter(|step| needs(&step.why)).count();
    if dependents > 0 {
        output::print_note(&format!("{dependents} steps were not started, since they need a step that failed"));
    }
}
