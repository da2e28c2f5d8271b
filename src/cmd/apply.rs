//! `fmp apply`: makes a plan or reads a saved one, asks for confirmation, and carries it out.

mod record;
pub(super) mod signals;

use std::{
    io::{IsTerminal as _, Write as _},
    path::PathBuf,
};

use fmp::apply::{ApplyError, Approval, Event, Options, RoundResult, RunEnd, RunNews};
use fmp_core::{Finding, observed::Observed};
use fmp_exec::{
    Outcome,
    lease::LeaseRecord,
    outcome::WhyNot,
    remainder::{self, Uncovered},
    run::earlier::still_running,
};
use fmp_plan::{
    Action, Plan, Standing, Step, codec,
    render::{self, TextContext},
};
use fmp_providers::driver::lease::Lease;
use miette::{IntoDiagnostic, miette};

use super::{QuestionSet, upgrade};
use crate::{
    cli::{ApplyArgs, Format, Paths},
    exit::Exit,
    output::{self, files::Files, progress::ProgressDisplay},
    session::{Connections, Session},
};

/// `fmp apply`.
pub(crate) async fn run(paths: &Paths, args: &ApplyArgs) -> miette::Result<Exit> {
    let session = Session::open(paths)?;
    let saved = args.plan.as_deref().map(super::show::read).transpose()?;
    if saved.as_ref().is_some_and(super::show::is_invalid) {
        return Ok(Exit::Error);
    }
    session.check_credentials()?;
    let connections = session.connections()?;
    let observed = super::observe(&session, &connections, QuestionSet::Requirements).await?;
    let unfit = fmp::apply::unfit(&session.spec, &observed);
    if !unfit.is_empty() {
        return Ok(refuse_unfit_hosts(&unfit));
    }
    for (node, command) in still_running(&observed) {
        output::print_note(&format!("waiting for {command} on {node}, which another run of fmp started"));
    }
    let now = super::plan::make(&session, &observed)?;
    let plan = match saved {
        Some(saved) => match plan_to_carry_out(&session, saved, now, &observed) {
            Ok(plan) => plan,
            Err(exit) => return Ok(exit),
        },
        None => now,
    };
    match plan.standing() {
        Standing::InSync => {
            print_for_people(args, "in sync: nothing to do\n");
            print_unused_consents(&session, &plan);
            record::in_sync(&session, &connections, observed).await;
            return Ok(Exit::Success);
        }
        Standing::Blocked => {
            print_for_people(args, &super::plan::text(&plan));
            return Ok(Exit::Blocked);
        }
        Standing::Steps => {}
    }
    let verdict = upgrade::check(&session, &connections, &observed, &plan).await?;
    if verdict == upgrade::Verdict::Refused {
        output::print_note("nothing was changed");
        return Ok(Exit::Blocked);
    }
    if let Some(finding) = fmp_core::check::unmaintained_version(&session.spec, &observed) {
        output::print_note(super::check::paragraph(&finding).trim_end());
    }
    // Without a question nobody sees the plan, and these notes may say that the file is an old copy.
    let notes = plan.notes.iter().filter(|note| args.yes && note.about == "cluster.toml");
    notes.for_each(|note| output::print_note(&format!("{}: {}", note.about, note.what)));
    if !args.yes && !ask_for_confirmation(&plan, || super::plan::context(&session, &observed, &plan))? {
        output::print_note("not confirmed: nothing was changed");
        return Ok(Exit::Error);
    }
    let is_every_plan = args.yes && args.plan.is_none() && verdict == upgrade::Verdict::Free;
    let approval = if is_every_plan { Approval::EveryPlan } else { Approval::FirstPlan };
    carry_out(&session, &connections, (observed, plan), approval, args).await
}

/// Prints to standard output, or to standard error where a program reads JSON from standard output.
fn print_for_people(args: &ApplyArgs, text: &str) {
    if args.json { output::print_note(text.trim_end()) } else { output::print(text) }
}

/// Carries out the plan, and the plans that follow from it as far as `approval` allows. If a person has confirmed the first plan,
/// the run carries out no other plan without a new confirmation.
async fn carry_out(
    session: &Session,
    connections: &Connections,
    first: (Observed, Plan),
    approval: Approval,
    args: &ApplyArgs,
) -> miette::Result<Exit> {
    let (mut show, mut files) = (None, Some(Files::new(&connections.hosts, &first.1)));
    let mut last_observed = None;
    let mut options = Options::new(|event| {
        if let Event::Finished(observed) = event {
            last_observed = Some((*observed).clone());
        }
        print_event(event, connections, args, (&mut show, &mut files));
    });
    options.first = Some(first);
    options.approval = approval;
    options.unread = session.unread.clone();
    options.newer_files = Box::new(|observed| session.lacks_applied_commit(observed));
    options.journal = journal_path(session);
    // If this fails, opening the journal fails too, and that error is reported.
    _ = options.journal.as_ref().and_then(|path| path.parent()).map(std::fs::create_dir_all);
    options.interrupts = signals::requests_to_stop();
    // A simulated cluster does not change while the program waits.
    options.waits_for_api = connections.world.is_none();
    let report = match fmp::apply(&session.spec, &session.lock, &connections.providers, options).await {
        Err(ApplyError::Stopped) => {
            output::print_note("stopped as requested; `fmp plan` shows what is left to do");
            return Ok(Exit::Error);
        }
        Err(ApplyError::Unfit(unfit)) => return Ok(refuse_unfit_hosts(&unfit)),
        other => with_help(other)?,
    };
    let exit = print_result(&report, args);
    print_unused_consents(session, &report.plan);
    if let Some(observed) = last_observed {
        record::after_run(session, connections, &report, observed).await;
    }
    Ok(exit)
}

/// Names the consents that are left in `cluster.toml` although the cluster is in sync.
pub(crate) fn print_unused_consents(session: &Session, plan: &Plan) {
    let consents: Vec<&String> = session.spec.consents.iter().collect();
    if plan.standing() == Standing::InSync && !consents.is_empty() {
        output::print_note(&format!(
            "cluster.toml still has `consent = {consents:?}`; remove it, since it also allows the same risk in later plans"
        ));
    }
}

/// Takes the lease for a command that changes hosts without a plan.
pub(crate) async fn take_lease(
    session: &Session,
    connections: &Connections,
    observed: &Observed,
) -> miette::Result<Lease> {
    let lease = fmp::apply::take_lease(&session.spec, observed, &connections.providers, &mut print_takeover).await;
    with_help(lease)
}

fn print_takeover(LeaseRecord { holder, pid, epoch, .. }: &LeaseRecord) {
    output::print_note(&format!(
        "the earlier run of {holder} (process {pid}, epoch {epoch}) has died; this run takes over"
    ));
}

/// Adds advice to errors that prevented a run from starting.
fn with_help<T>(result: Result<T, ApplyError>) -> miette::Result<T> {
    match result {
        Err(ApplyError::Questions(error)) => Err(super::questions_error(&error)),
        Err(ApplyError::Plan(error)) => Err(super::plan::plan_error(&error)),
        Err(error @ ApplyError::Unfenced(_)) => Err(miette!(
            help = "nothing was changed; find the command on the host with `ls /run/fmp/running` and `systemctl status NAME`, \
                    wait until it has ended or stop it, then run `fmp apply` again",
            "{error}"
        )),
        other => other.into_diagnostic(),
    }
}

/// Reports the problems of new hosts. With these problems an installation would fail half-way, so nothing was changed.
fn refuse_unfit_hosts(errors: &[Finding]) -> Exit {
    errors.iter().for_each(|finding| output::print_note(super::check::paragraph(finding).trim_end()));
    output::print_note(&format!("{} errors on new hosts: nothing was changed", errors.len()));
    Exit::Error
}

/// The plan to carry out where a person saved one: the saved plan, or the rest of it after an interrupted run. Refuses a plan
/// that was made from another `cluster.toml` or bundle, or for another state of the hosts.
fn plan_to_carry_out(session: &Session, saved: Plan, now: Plan, observed: &Observed) -> Result<Plan, Exit> {
    // Digests compare plans of one format.
    let now = Plan { format: saved.format, ..now };
    let mut why = Vec::new();
    if saved.basis.spec != session.spec.digest {
        why.push(format!("cluster.toml has changed: it was {}, now it is {}", saved.basis.spec, session.spec.digest));
    }
    if saved.basis.bundle != session.lock.digest() {
        why.push(format!("the bundle has changed: it was {}, now it is {}", saved.basis.bundle, session.lock.digest()));
    }
    if why.is_empty() {
        // An equal plan is valid, whatever has happened since the plan was saved.
        if codec::digest(&saved) == codec::digest(&now) {
            return Ok(saved);
        }
        let is_blocked = now.standing() == Standing::Blocked;
        if !is_blocked && !deletes_object_to_keep(&saved, &now) && fmp_plan::changed(&saved, observed).is_empty() {
            return Ok(saved);
        }
        let uncovered = remainder::uncovered(&saved, &now, observed);
        if !is_blocked && uncovered.is_empty() {
            output::print_note(&format!(
                "{} of the {} steps of this plan are left",
                now.steps.len(),
                saved.steps.len()
            ));
            return Ok(now);
        }
        // Changed facts explain why steps differ, so they are enough.
        let is_fact = |uncovered: &&Uncovered| matches!(uncovered, Uncovered::Fact(_));
        let only_facts = uncovered.iter().any(|uncovered| is_fact(&uncovered));
        why.extend(uncovered.iter().filter(|it| !only_facts || is_fact(it)).map(ToString::to_string));
    }
    why.extend(
        now.waiting
            .iter()
            .filter(|_| now.steps.is_empty())
            .map(|item| format!("{} waits until {}", item.what, item.until)),
    );
    output::print_note("the plan is out of date: nothing was changed");
    why.iter().for_each(|line| output::print_note(&format!("  {line}")));
    output::print_note("make a new plan with `fmp plan --out`");
    Err(Exit::Blocked)
}

/// Whether the saved plan deletes an object that a new plan keeps, because a manifest file was emptied or is not read. The
/// plan's basis does not show this, because it only contains facts about the cluster.
fn deletes_object_to_keep(saved: &Plan, now: &Plan) -> bool {
    let waits = |step: &Step| now.waiting.iter().any(|item| item.concerns(&step.id));
    saved.steps.iter().any(|step| matches!(step.action, Action::DeleteObject { .. }) && waits(step))
}

/// Shows the plan and asks whether to carry it out.
fn ask_for_confirmation(plan: &Plan, context: impl FnOnce() -> TextContext) -> miette::Result<bool> {
    super::plan::print(plan, Format::Text, context)?;
    if !std::io::stdin().is_terminal() {
        return Err(miette!(
            help = "run `fmp apply` in a terminal, or with `--yes` to carry the plan out without confirmation",
            "this plan needs a confirmation, and standard input is not a terminal"
        ));
    }
    // After a pager the end of the plan may not be on the screen any more.
    let counts = if std::io::stdout().is_terminal() { render::counts(plan) + "\n" } else { String::new() };
    read_confirmation(&format!("{counts}Carry out this plan?"))
}

/// Asks a question that only the word `yes` confirms.
pub(super) fn read_confirmation(question: &str) -> miette::Result<bool> {
    output::print(&format!("{question} Type `yes` to confirm: "));
    std::io::stdout().flush().into_diagnostic()?;
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer).into_diagnostic()?;
    Ok(answer.trim() == "yes")
}

/// The file in which the events of the last run are recorded.
pub(crate) fn journal_path(session: &Session) -> Option<PathBuf> {
    let state = std::env::var_os("XDG_STATE_HOME").map(PathBuf::from);
    let state = state.or_else(|| Some(std::env::home_dir()?.join(".local/state")))?;
    Some(state.join("fmp").join(&session.spec.name).join("journal.jsonl"))
}

/// Prints an event of the run. `files` are those of the first plan; later plans rarely have any.
fn print_event(
    event: &Event<'_>,
    connections: &Connections,
    args: &ApplyArgs,
    (show, files): (&mut Option<ProgressDisplay>, &mut Option<Files>),
) {
    match event {
        Event::TookOver(holder) => print_takeover(holder),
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
