//! `fmp plan`: makes a plan and prints, saves or compares it.

use std::{io::IsTerminal as _, path::Path};

use fmp::{
    Cluster, Files, plans,
    review::{Comparison, Forecast},
};
use fmp_core::{
    bundle::Lock,
    check,
    observed::Observed,
    renewal,
    spec::{Environment, SettingsVersion, Spec},
};
use fmp_plan::{
    Plan, Standing,
    plan::FORMATS,
    render::{self, TextContext},
    verdict::Verdict,
};

use super::{
    Exit,
    cli::{Format, PlanArgs},
    output,
};

/// `fmp plan`.
pub(crate) async fn run(cluster: &Cluster, args: &PlanArgs) -> miette::Result<Exit> {
    let (observed, mut planned) = if let Some(path) = &args.observed {
        let observed = plans::read_observation(path)?;
        let planned = cluster.plan_hop(&observed)?;
        (observed, planned)
    } else {
        cluster.check_credentials()?;
        cluster.observe_and_plan(super::question_set(args.deep)).await?
    };
    planned.plan.format = args.format_version.unwrap_or_else(|| plans::format(cluster));
    let plan = &planned.plan;
    if let Some(path) = &args.out {
        fmp::plans::save(plan, path)?;
    }
    if let Some(path) = &args.check {
        let difference = plans::compare_with_file(cluster, &observed, plan, path)?;
        let exit = print_difference(path, difference);
        print_verdict(&planned.verdict);
        return Ok(if planned.verdict.refuses() { Exit::Blocked } else { exit });
    }
    if args.format == Format::Text && args.format_version.is_some_and(|version| version != *FORMATS.end()) {
        output::pager::print(&render::text(plan));
    } else if args.format == Format::Markdown {
        output::print(&Forecast::new(cluster, observed.clone(), planned.clone()).markdown(max_size(args)));
    } else {
        print(plan, args.format, || plans::context(cluster, &observed, plan))?;
    }
    if args.format == Format::Text && std::io::stdout().is_terminal() {
        note_findings(cluster, &observed);
        if let Some(note) = renewal_note(cluster.spec(), cluster.lock()) {
            output::print_note(&note);
        }
    }
    fmp::upgrade::pending_updates(cluster, &observed, plan)?.iter().for_each(|line| output::print_note(line));
    if let Some(itinerary) = fmp::upgrade::itinerary(cluster, &planned)? {
        output::print_note(&itinerary.to_string());
    }
    print_verdict(&planned.verdict);
    Ok(exit_code(planned.standing(), args))
}

/// `fmp plan --against`.
pub(crate) fn against(files: &Files, revision: &str, args: &PlanArgs) -> miette::Result<Exit> {
    let comparison = Comparison::open(files, revision)?;
    let forecast = comparison.forecast()?;
    let format = args.format_version.unwrap_or(*FORMATS.end());
    if let Some(path) = &args.out {
        forecast.save(format, path)?;
    }
    let mut exit = exit_code(forecast.standing(), args);
    if let Some(path) = &args.check {
        let compared = print_difference(path, forecast.compare_with_file(path)?);
        exit = if exit == Exit::Blocked { exit } else { compared };
    } else {
        match args.format {
            Format::Text if std::io::stdout().is_terminal() => {
                output::pager::print(&output::colour::plan(&forecast.text(format)));
            }
            Format::Text => output::print(&forecast.text_with_review(format)),
            Format::Markdown => output::print(&forecast.markdown(max_size(args))),
            Format::Json | Format::Dot => {
                print(&Plan { format, ..forecast.plans()[0].plan.clone() }, args.format, TextContext::default)?;
            }
        }
    }
    forecast.assumption().inspect(|assumption| output::print_note(output::wrapped("", assumption).trim_end()));
    forecast.plans().iter().for_each(|planned| print_verdict(&planned.verdict));
    Ok(exit)
}

fn exit_code(standing: Standing, args: &PlanArgs) -> Exit {
    if args.exit_zero && standing == Standing::Steps { Exit::Success } else { standing.into() }
}

fn max_size(args: &PlanArgs) -> usize {
    args.max_size.map_or(usize::MAX, |bytes| bytes as usize)
}

/// Prints the result of `--check`.
fn print_difference(path: &Path, difference: Option<String>) -> Exit {
    let exit = if difference.is_some() { Exit::Changes } else { Exit::Success };
    output::print(&difference.unwrap_or_else(|| format!("{} is up to date\n", path.display())));
    exit
}

/// Prints a verdict to standard error, so that it does not become part of a committed text.
pub(crate) fn print_verdict(verdict: &Verdict) {
    verdict.to_string().lines().for_each(output::print_note);
}

/// Notes what `fmp check` finds about the whole cluster, such as volumes that nothing creates. The plan itself succeeds without it, and
/// then the pods don't start.
pub(crate) fn note_findings(cluster: &Cluster, observed: &Observed) {
    let findings = check::all(cluster.spec(), observed).into_iter().chain(fmp::platform::missing_images(cluster));
    for finding in findings.filter(|finding| finding.subject == check::CLUSTER) {
        output::print_note(super::check::paragraph(&finding).trim_end());
    }
}

/// Says why certificates expire unless `fmp apply` runs, if they do. The cluster works for a year before anything else shows it.
fn renewal_note(spec: &Spec, lock: &Lock) -> Option<String> {
    let (why, fix) = if spec.environment == Environment::Sim {
        return None;
    } else if spec.settings < SettingsVersion::V2 {
        ("cluster.toml has no `settings = 2`", "write it under [cluster]")
    } else if !renewal::is_in_bundle(lock) {
        ("the bundle has no `fmp-host` that can do it", "add one with `fmp bundle build --update`")
    } else {
        return None;
    };
    Some(format!(
        "the nodes don't renew their certificates, which expire after a year, because {why}\n  \
         fix: {fix}, or run `fmp apply` at least every 60 days"
    ))
}

/// The text of a plan. A terminal gets the newest format, whose words are the plainest. A file or a pipe gets the plan's own
/// format: such texts are committed and compared, so a new version of FMP must not change them.
pub(crate) fn text(plan: &Plan) -> String {
    render::text_in(plan, if std::io::stdout().is_terminal() { *FORMATS.end() } else { plan.format })
}

/// Prints a plan in the given format. `context` is only asked for if a person reads the plan.
pub(crate) fn print(plan: &Plan, format: Format, context: impl FnOnce() -> TextContext) -> miette::Result<()> {
    match format {
        Format::Text if std::io::stdout().is_terminal() => {
            output::pager::print(&output::colour::plan(&render::text_with(plan, &context())));
        }
        Format::Text => output::print(&render::text(plan)),
        Format::Markdown => output::print(&render::markdown(plan, &context())),
        Format::Dot => output::print(&render::dot(plan)),
        Format::Json => output::print(&plans::json(plan)?),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use fmp_core::{profile::Profiles, spec};

    use super::*;

    /// A cluster whose bundle lacks the program, or whose settings are those of the first release, dies after a year.
    #[test]
    fn a_cluster_that_does_not_renew_its_certificates_is_told_so() {
        let note = |environment, settings, lock| {
            let text = include_str!("../../fixtures/local-7/cluster.toml");
            let cluster = spec::parse("cluster.toml", text, &Profiles::shipped()).unwrap();
            renewal_note(&Spec { environment, settings, ..cluster }, &Lock::parse(lock).unwrap())
        };
        let lacking = include_str!("../../fixtures/bundle.lock");
        let complete = include_str!("../../fixtures/bundle-renewal.lock");
        let says = |settings, lock, what: &str| {
            assert!(note(Environment::Ssh, settings, lock).is_some_and(|note| note.contains(what)), "{what}");
        };
        says(SettingsVersion::V2, lacking, "no `fmp-host`");
        says(SettingsVersion::V1, complete, "no `settings = 2`");
        assert_eq!(note(Environment::Ssh, SettingsVersion::V2, complete), None);
        assert_eq!(note(Environment::Sim, SettingsVersion::V2, lacking), None, "nothing is installed");
    }
}
