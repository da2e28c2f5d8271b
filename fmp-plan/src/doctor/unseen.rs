//! Reports questions of the doctor that got no answer, so that silence does not look like health.

use fmp_core::{
    NodeName, Severity, check,
    observed::{Fact, HostHealth},
    spec::Dns,
};

use super::{Cluster, Fix, Kind, Problem};
use crate::safety;

/// How many unreadable files are named. If all files of a host can't be read, a few are enough to say so.
const MAX_FILES: usize = 3;

/// Reports unanswered questions to the API. If the whole API does not answer, the module `node` reports that instead.
pub(super) fn of_cluster(cluster: &Cluster<'_>) -> Option<Problem> {
    let api = cluster.observed.api.known()?;
    let health = api.health.as_ref()?;
    let asks_names = cluster.spec.components.dns != Dns::None;
    let unanswered = [
        unanswered_question("pods in trouble", &api.pods),
        unanswered_question("leases", &health.leases),
        unanswered_question("disruption budgets", &health.budgets),
        unanswered_question("pods of the cluster's DNS", &health.dns).filter(|_| asks_names),
        unanswered_question("Services of type LoadBalancer", &health.load_balancers),
    ];
    problem(check::CLUSTER, unanswered, "the API server is reachable, but this request timed out or was refused")
}

/// Reports unanswered questions to a host that answers other questions.
pub(super) fn of_host(cluster: &Cluster<'_>, name: &NodeName) -> Option<Problem> {
    let host = cluster.observed.host(name)?;
    let HostHealth { etcd_fsync, name: names, entrances, .. } = host.health.as_ref()?;
    let files =
        host.files.iter().filter_map(|(path, seen)| unanswered_question(&format!("the content of {path}"), seen));
    // An etcd member that is down has no figures, and the module `etcd` reports the member.
    let member_runs = cluster.unit(name, safety::ETCD).is_some_and(|unit| !unit.is_down());
    let unanswered = [
        unanswered_question("how long etcd's writes take", etcd_fsync).filter(|_| member_runs),
        unanswered_question("whether names of Services resolve", names),
        unanswered_question("whether the external entrances accept connections", entrances),
    ];
    problem(
        name.as_str(),
        unanswered.into_iter().chain(files.take(MAX_FILES).map(Some)),
        "see the reasons above: for example, bash is not installed on the host, or an answer took too long",
    )
}

fn unanswered_question<T>(question: &str, answer: &Fact<T>) -> Option<String> {
    match answer {
        Fact::Unknown(why) => Some(format!("{question}: {why}")),
        Fact::Known(_) | Fact::Absent => None,
    }
}

fn problem(subject: &str, unanswered: impl IntoIterator<Item = Option<String>>, cause: &str) -> Option<Problem> {
    let evidence: Vec<String> = unanswered.into_iter().flatten().collect();
    (!evidence.is_empty()).then(|| Problem {
        subject: subject.to_owned(),
        kind: Kind::Unseen,
        severity: Severity::Warning,
        what: "some checks could not be completed, so `fmp doctor` may have missed problems".to_owned(),
        evidence,
        cause: cause.to_owned(),
        fix: Fix::Hand("run `fmp doctor` again; if these checks still fail, do them by hand".to_owned()),
    })
}
