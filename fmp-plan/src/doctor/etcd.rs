//! Finds problems of etcd: no answer at all, members that are down or behind, alarms, and large databases.

use fmp_core::{
    NodeName, Severity, check,
    observed::{Etcd, EtcdMember, Fact, OF_REMOVED_MEMBER},
    spec::Role,
};

use super::{Cluster, Fix, Kind, Problem, certificate, lines_of_first_items, starts, unit_state};
use crate::{
    Step,
    action::Action,
    safety::{self, Outlook},
};

/// How many log entries a member may be behind the leader. At ten times that number, the leader sends the member a
/// whole snapshot.
const MAX_LAG: u64 = 1_000;

/// The percentage of its quota that a database may take before the doctor warns.
const QUOTA_PERCENT: u64 = 80;

/// Compacts etcd up to its newest revision. The API server can't do that while etcd refuses writes.
const COMPACT: &str = r#"etcdctl compact "$(etcdctl get / -w fields | sed -n 's/"Revision" : //p')""#;

pub(super) fn problems(cluster: &Cluster<'_>) -> Vec<Problem> {
    match &cluster.observed.etcd {
        Fact::Absent => lost_data_problem(cluster).into_iter().collect(),
        Fact::Unknown(why) => vec![silent_etcd_problem(cluster, why)],
        Fact::Known(etcd) => {
            etcd.members.iter().flat_map(|(url, member)| problems_of_member(cluster, etcd, url, member)).collect()
        }
    }
}

/// Reports that no main has etcd's data, although other signs show that the cluster was alive.
fn lost_data_problem(cluster: &Cluster<'_>) -> Option<Problem> {
    let signs: Vec<_> = safety::signs_of_life(cluster.spec, cluster.observed).collect();
    if signs.is_empty() {
        return None;
    }
    let mains = cluster.spec.mains().map(|(name, _)| format!("{name}: {}", state_of_member(cluster, name).1));
    let evidence = mains.chain(lines_of_first_items(&signs, |(name, sign)| format!("{name}: {sign}"))).collect();
    let waits = |what: &str| what.ends_with("/etcd-member");
    let by_hand = || {
        "bring back a main that has etcd's data, or restore a backup; if there is neither, remove everything with \
         `fmp destroy` and install a new cluster"
            .to_owned()
    };
    Some(Problem {
        subject: check::CLUSTER.to_owned(),
        kind: Kind::EtcdSilent,
        severity: Severity::Error,
        what: "etcd's data is lost, and with it all objects of the API".to_owned(),
        evidence,
        cause: "all mains were replaced, or their disks were emptied".to_owned(),
        // No step counts as a fix: an empty etcd restores no data, even with a consent.
        fix: cluster.fix(|_| false, waits, by_hand),
    })
}

/// Reports that etcd as a whole does not answer. The evidence is the state of each main.
fn silent_etcd_problem(cluster: &Cluster<'_>, why: &str) -> Problem {
    let mut evidence = vec![why.to_owned()];
    let mut down = 0;
    for (name, _) in cluster.spec.mains() {
        let (is_down, state) = state_of_member(cluster, name);
        down += usize::from(is_down);
        evidence.push(format!("{name}: {state}"));
    }
    let all = cluster.spec.mains().count();
    let renews = |step: &Step| certificate::renews_expired_of_main(cluster, step);
    let has_wrong_clocks = 2 * down < all && certificate::is_refused_by_a_clock(cluster);
    let cause = if cluster.plan.steps.iter().any(renews) {
        "certificates on mains have expired, so the members refuse each other".to_owned()
    } else if 2 * down >= all {
        format!("{down} of {all} mains run no etcd member, so the others have no quorum")
    } else if has_wrong_clocks {
        "the clocks of mains are so wrong that the members refuse each other's certificates".to_owned()
    } else {
        "the members do not reach each other, or are electing a leader just now".to_owned()
    };
    let is_of_main = |step: &Step| step.node().is_some_and(|node| cluster.spec.has_role(node.as_str(), Role::Main));
    let fixes = |step: &Step| {
        starts(step, None, safety::ETCD)
            || matches!(step.action, Action::StartMachine) && is_of_main(step)
            || renews(step)
    };
    let waits = |what: &str| what.ends_with("/etcd-member") || what.ends_with("/unit/etcd.service");
    let by_hand = || {
        let repair = "repair the mains whose member does not run; if their data is lost, restore a backup";
        if has_wrong_clocks { "set the clocks of the mains" } else { repair }.to_owned()
    };
    let until = match safety::outlook(cluster.spec, cluster.observed) {
        Outlook::Lost(until) => Some(until),
        Outlook::Open | Outlook::Agreed { .. } => safety::mains_to_bring_back(cluster.spec, cluster.observed),
    };
    Problem {
        subject: check::CLUSTER.to_owned(),
        kind: Kind::EtcdSilent,
        severity: Severity::Error,
        what: "etcd does not answer".to_owned(),
        evidence,
        cause,
        fix: until.map_or_else(|| cluster.fix(fixes, waits, by_hand), Fix::Waits),
    }
}

/// Returns whether the etcd member on the main `name` is down, and what is known about the member.
fn state_of_member(cluster: &Cluster<'_>, name: &NodeName) -> (bool, String) {
    match cluster.observed.hosts.get(name) {
        _ if cluster.observed.is_off(name) => (true, "the machine is off".to_owned()),
        Some(Fact::Unknown(why)) => (true, format!("the host does not answer: {why}")),
        Some(Fact::Absent) | None => (true, "the machine does not exist".to_owned()),
        Some(Fact::Known(host)) if !host.etcd_data => (true, "etcd's data directory is empty".to_owned()),
        Some(Fact::Known(_)) => match cluster.unit(name, safety::ETCD) {
            Some(seen) => (seen.is_down(), format!("etcd.service is {}", unit_state(seen))),
            None => (true, "etcd.service is not installed".to_owned()),
        },
    }
}

fn problems_of_member(cluster: &Cluster<'_>, etcd: &Etcd, url: &str, member: &EtcdMember) -> Vec<Problem> {
    let owner = safety::owner(cluster.spec, url);
    let subject = owner.map_or_else(|| check::CLUSTER.to_owned(), ToString::to_string);
    let mut found: Vec<Problem> =
        member.alarms.iter().map(|alarm| alarm_problem(cluster, etcd, &subject, url, alarm)).collect();
    if member.healthy != Fact::Known(true) {
        found.push(unhealthy_member_problem(cluster, etcd, url, member, owner));
    }
    found.extend(member.database_bytes.and_then(|bytes| large_database_problem(cluster, &subject, url, bytes)));
    found.extend(member.lag.filter(|lag| *lag > MAX_LAG).map(|lag| lagging_member_problem(&subject, url, member, lag)));
    found
}

fn unhealthy_member_problem(
    cluster: &Cluster<'_>,
    etcd: &Etcd,
    url: &str,
    member: &EtcdMember,
    owner: Option<&NodeName>,
) -> Problem {
    let voters = || etcd.members.values().filter(|member| !member.learner);
    let healthy = voters().filter(|member| member.healthy == Fact::Known(true)).count();
    let mut evidence = vec![format!("{url}, {healthy} of {} voters are healthy", voters().count())];
    let cause = match owner {
        Some(name) => {
            let (is_down, state) = state_of_member(cluster, name);
            if is_down {
                state
            } else {
                evidence.push(state);
                "it runs, but the other members do not reach it".to_owned()
            }
        }
        None => "no main in cluster.toml has its address".to_owned(),
    };
    let starts_it = |step: &Step| {
        owner.is_some_and(|name| {
            let starts_machine = step.node() == Some(name) && matches!(step.action, Action::StartMachine);
            starts_machine || starts(step, Some(name), safety::ETCD)
        })
    };
    let changes_membership = |step: &Step| {
        matches!(&step.action, Action::RemoveEtcdMember { peer_url, .. } | Action::AddEtcdLearner { peer_url }
            | Action::PromoteEtcdLearner { peer_url } if peer_url == url)
    };
    let fixes = |step: &Step| starts_it(step) || changes_membership(step);
    let waits =
        |what: &str| owner.is_some_and(|name| what == name.as_str() || what.starts_with(&format!("{name}/etcd")));
    Problem {
        subject: owner.map_or_else(|| check::CLUSTER.to_owned(), ToString::to_string),
        kind: Kind::EtcdMember,
        severity: Severity::Error,
        what: match (member.started, member.learner) {
            (false, _) => "its etcd member was added to the cluster and never started".to_owned(),
            (true, true) => "its etcd member, a learner, does not answer".to_owned(),
            (true, false) => "its etcd member does not answer".to_owned(),
        },
        evidence,
        cause,
        fix: cluster.fix(fixes, waits, || "run `fmp plan` to see what can be done about this member".to_owned()),
    }
}

/// Reports an alarm. The commands of its remedy work while there is an alarm, in their order.
fn alarm_problem(cluster: &Cluster<'_>, etcd: &Etcd, subject: &str, url: &str, alarm: &str) -> Problem {
    const DISARM: &str = "`etcdctl alarm disarm`";
    let is_any_intact = etcd.members.values().any(|member| !member.alarms.contains("CORRUPT"));
    let (cause, fix) = match alarm {
        "NOSPACE" => (
            "its database has reached its quota; etcd refuses all writes until the alarm is disarmed",
            format!(
                "run on a main, one after the other: `{COMPACT}`, `etcdctl defrag --cluster --command-timeout=10m`, {DISARM}; \
                 if the alarm returns, raise `etcd-quota-bytes` in the profile, run `fmp apply`, and disarm it again"
            ),
        ),
        "CORRUPT" if !is_any_intact => {
            ("no member is known to have undamaged data; etcd refuses all writes", "restore a backup".to_owned())
        }
        "CORRUPT" => (
            "its data differs from that of the other members; etcd refuses all writes until the alarm is disarmed",
            format!(
                "let its member copy the data again: run `systemctl stop etcd && rm -r {}/member` on {subject}, then `fmp apply`, \
                 then {DISARM} on a main",
                cluster.spec.profile.settings.directories.etcd
            ),
        ),
        _ if alarm.ends_with(OF_REMOVED_MEMBER) => (
            "the member is gone, but its alarm stays; etcd refuses all writes until the alarm is disarmed",
            format!("run {DISARM} on a main"),
        ),
        _ => ("etcd gives no details of this alarm", "see https://etcd.io/docs/v3.5/op-guide/maintenance/".to_owned()),
    };
    Problem {
        subject: subject.to_owned(),
        kind: Kind::EtcdAlarm,
        severity: Severity::Error,
        what: match alarm.strip_suffix(OF_REMOVED_MEMBER) {
            Some(alarm) => format!("etcd still has the alarm {alarm} of a member that was removed"),
            None => format!("its etcd member raised the alarm {alarm}"),
        },
        evidence: vec![url.to_owned()],
        cause: cause.to_owned(),
        fix: Fix::Hand(fix),
    }
}

/// Reports a database that is nearly as large as its quota. Beyond the quota etcd refuses writes.
fn large_database_problem(cluster: &Cluster<'_>, subject: &str, url: &str, bytes: u64) -> Option<Problem> {
    let quota = cluster.spec.profile.settings.etcd_quota_bytes;
    (bytes > quota / 100 * QUOTA_PERCENT).then(|| Problem {
        subject: subject.to_owned(),
        kind: Kind::EtcdDatabase,
        severity: Severity::Warning,
        what: format!("the database of its etcd member takes {} of {} MB", bytes >> 20, quota >> 20),
        evidence: vec![url.to_owned()],
        cause: "the API has many or large objects, or the database was never defragmented".to_owned(),
        fix: Fix::Hand(
            "defragment one member after the other (https://etcd.io/docs/v3.5/op-guide/maintenance/), or raise \
             `etcd-quota-bytes` in the profile"
                .to_owned(),
        ),
    })
}

fn lagging_member_problem(subject: &str, url: &str, member: &EtcdMember, lag: u64) -> Problem {
    Problem {
        subject: subject.to_owned(),
        kind: Kind::EtcdLag,
        severity: Severity::Warning,
        what: format!("its etcd member is {lag} entries behind the leader"),
        evidence: vec![format!("{url}, a {}", if member.learner { "learner" } else { "voter" })],
        cause: "it has just joined or started, or its disk or network is slow".to_owned(),
        fix: Fix::Hand(
            "run `fmp doctor` again in a minute; if it is still behind, check its disk and network".to_owned(),
        ),
    }
}
