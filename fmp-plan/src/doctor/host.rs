//! Finds problems of a host: no answer, units that do not run, a wrong clock, or a full disk.

use fmp_core::{
    Finding, NodeName, Severity,
    check::CLUSTER,
    observed::{Fact, Host, UnitSeen},
    paths::{REMOVABLE_UNITS, key, unit::SHARE},
};

use super::{Cluster, Fix, Kind, Problem, disk, unit_state, zombies};
use crate::{Plan, Step, action::Action, plan::Verb};

pub(super) fn problems(cluster: &Cluster<'_>, name: &NodeName) -> Vec<Problem> {
    let mut found: Vec<Problem> = match cluster.observed.hosts.get(name) {
        _ if cluster.observed.is_off(name) => vec![machine_off_problem(cluster, name)],
        Some(Fact::Unknown(why)) => vec![silent_host_problem(cluster, name, why)],
        Some(Fact::Known(host)) => {
            let units = stopped_unit_problems(cluster, name, host);
            units
                .into_iter()
                .chain(zombies::running_commands_problem(name, host))
                .chain(disk::problems(cluster, name))
                .collect()
        }
        Some(Fact::Absent) | None => Vec::new(),
    };
    found.extend(
        cluster.findings.iter().filter(|finding| finding.subject == name.as_str()).filter_map(problem_of_finding),
    );
    found
}

fn machine_off_problem(cluster: &Cluster<'_>, name: &NodeName) -> Problem {
    let starts = |step: &Step| step.node() == Some(name) && matches!(step.action, Action::StartMachine);
    let has_bmc = cluster.spec.nodes.get(name).is_some_and(|node| node.bmc.is_some());
    let reporter = if has_bmc { "its BMC" } else { "the environment that made the machine" };
    Problem {
        subject: name.to_string(),
        kind: Kind::MachineOff,
        severity: Severity::Error,
        what: "the machine is off".to_owned(),
        evidence: vec![format!("{reporter} reports it as off")],
        cause: "it was switched off, or lost power".to_owned(),
        fix: if has_bmc {
            Fix::Hand(format!("run `fmp machines on {name}`"))
        } else {
            cluster.fix(starts, |what| what == name.as_str(), || "switch it on".to_owned())
        },
    }
}

fn silent_host_problem(cluster: &Cluster<'_>, name: &NodeName, why: &str) -> Problem {
    let mut evidence = vec![why.to_owned()];
    let api = cluster.observed.api.known();
    let is_ready = api.and_then(|api| api.nodes.get(name.as_str())).map(|seen| seen.ready);
    evidence.extend(is_ready.map(|ready| format!("its Node is {}Ready", if ready { "" } else { "not " })));
    let is_running = is_ready == Some(true);
    let cause = if is_running {
        "the machine runs, but this computer can't reach it"
    } else {
        "the machine is off, hangs, or has no network"
    };
    Problem {
        subject: name.to_string(),
        kind: Kind::HostSilent,
        severity: if is_running { Severity::Warning } else { Severity::Error },
        what: "the host does not answer".to_owned(),
        evidence,
        cause: cause.to_owned(),
        fix: Fix::Hand(format!(
            "check its console and network, and try `ssh` with the settings of [nodes.{name}.ssh]; if the machine is gone \
             for good, replace it, or rename its table to [retired.{name}]"
        )),
    }
}

fn stopped_unit_problems(cluster: &Cluster<'_>, name: &NodeName, host: &Host) -> Vec<Problem> {
    let units = host.units.iter().filter_map(|(unit, seen)| Some((unit, seen.known()?)));
    // The unit of the share stays in this state for as long as it can't mount it.
    let is_mounting = |unit: &str, active: &str| unit == SHARE && active == "activating";
    let down = units.filter(|(unit, seen)| seen.is_down() || !seen.condition || is_mounting(unit, &seen.active));
    let problem = |(unit, seen): (&String, &UnitSeen)| Problem {
        subject: name.to_string(),
        kind: Kind::UnitDown,
        severity: Severity::Error,
        what: format!("{unit} does not run"),
        evidence: vec![unit_state(seen)],
        cause: match (seen.condition, seen.enabled.as_str(), seen.active.as_str()) {
            (false, ..) => "a condition in its unit file was not met, so systemd did not start it".to_owned(),
            (true, _, "activating") => format!("it can't mount the share; `journalctl -u {unit}` on the host says why"),
            (true, "enabled", "failed") => format!("its process failed; `journalctl -u {unit}` on the host says why"),
            (true, "enabled", _) => "it was stopped by hand".to_owned(),
            (true, ..) => "it was stopped by hand, and will not start at the next boot".to_owned(),
        },
        fix: cluster.fix_unit(name, unit),
    };
    down.filter(|(unit, seen)| is_wanted(cluster.plan, name, unit, seen)).map(problem).collect()
}

/// Reports a share that is mounted and can't be used. Its unit stays active then.
pub(super) fn silent_share(cluster: &Cluster<'_>, name: &NodeName) -> Option<Problem> {
    let source = &cluster.spec.components.shared_volumes.as_ref()?.source;
    (cluster.details.share_answers.get(name) == Some(&false)).then(|| Problem {
        subject: name.to_string(),
        kind: Kind::UnitDown,
        severity: Severity::Error,
        what: format!("the share {source} is mounted, and does not answer"),
        evidence: vec!["`stat` of the share's id has failed, or took more than 5 s".to_owned()],
        cause: "its server is down or can't be reached, or its export was made anew".to_owned(),
        fix: Fix::Hand(format!("repair the server; after a new export, run `systemctl restart {SHARE}` on {name}")),
    })
}

/// Whether a unit that does not run should run. FMP disables a unit that it stops for good.
fn is_wanted(plan: &Plan, name: &NodeName, unit: &str, seen: &UnitSeen) -> bool {
    let id = format!("{name}/{}", key::unit(unit));
    match plan.changes.iter().find(|change| change.id == id) {
        Some(change) => change.verb != Verb::Remove,
        None => {
            !REMOVABLE_UNITS.contains(&unit)
                || seen.enabled == "enabled"
                || plan.waiting.iter().any(|item| item.what == id)
        }
    }
}

/// Reports clocks that are wrong on all hosts together.
pub(super) fn common_clock_problem(cluster: &Cluster<'_>) -> Option<Problem> {
    let finding = cluster.findings.iter().find(|finding| finding.subject == CLUSTER && finding.check == "clock")?;
    let problem =
        Problem::of_finding(finding, Kind::Clock, "this computer's clock is wrong, or the time server of all hosts");
    Some(Problem { fix: Fix::Hand("set the clocks that are wrong".to_owned()), ..problem })
}

/// Turns a finding of the profile's checks into a problem, if a host may stop meeting that requirement while the
/// cluster runs.
fn problem_of_finding(finding: &Finding) -> Option<Problem> {
    let (kind, cause) = match finding.check.as_str() {
        "clock" => (Kind::Clock, "its time service does not run, or reaches no time server"),
        "root-free" => (Kind::DiskFull, "logs, images or other files fill it; the kubelet evicts pods when it is full"),
        _ => return None,
    };
    Some(Problem::of_finding(finding, kind, cause))
}
