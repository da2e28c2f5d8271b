//! Finds new hosts on which an installation would fail half-way.

use std::collections::BTreeMap;

use fmp_core::{
    Finding, NodeName, Severity, check,
    observed::{Fact, Host, Observed},
    spec::Spec,
};

/// The requirements that new hosts do not meet, alone or together with other hosts. A host is new until FMP has changed it.
/// Later, an unmet requirement does not prevent a run.
pub fn unfit(spec: &Spec, observed: &Observed) -> Vec<Finding> {
    let hosts = spec.nodes.keys().filter_map(|name| Some((name, observed.host(name)?)));
    let (new, old): (BTreeMap<_, _>, BTreeMap<_, _>) = hosts.partition(|(_, host)| is_new(host));
    // Problems that the hosts of the running cluster have among themselves do not concern new hosts.
    let facts = old.iter().map(|(name, host)| (*name, &host.facts)).collect();
    let known = if new.is_empty() || old.is_empty() { Vec::new() } else { check::cluster(spec, &facts) };
    // Machines that FMP creates don't exist yet.
    let is_absent = |name: &str| matches!(observed.hosts.get(name), Some(Fact::Absent));
    if new.is_empty() && !spec.nodes.keys().any(|name| is_absent(name.as_str())) {
        return Vec::new();
    }
    let is_shown = |host: &Host, finding: &Finding| was_asked(host) || !check::OF_ANSWERS.contains(&&*finding.check);
    let is_new_cluster = spec.nodes.keys().all(|name| is_absent(name.as_str()));
    let concerns_new_host = |finding: &Finding| match finding.subject.as_str() {
        check::CLUSTER => (!new.is_empty() || is_new_cluster) && !known.contains(finding),
        node => {
            is_absent(node)
                || observed
                    .hosts
                    .get(node)
                    .and_then(Fact::known)
                    .is_some_and(|host| is_new(host) && is_shown(host, finding))
        }
    };
    let findings = check::all(spec, observed).into_iter();
    findings.filter(|finding| finding.severity == Severity::Error && concerns_new_host(finding)).collect()
}

/// The hosts whose requirements count and were not asked for: new ones, or all if an upgrade begins.
pub(super) fn unchecked(spec: &Spec, observed: &Observed, is_upgrade: bool) -> Vec<NodeName> {
    let is_unchecked = |host: &Host| (is_upgrade || is_new(host)) && !was_asked(host);
    spec.nodes.keys().filter(|name| observed.host(name).is_some_and(is_unchecked)).cloned().collect()
}

fn is_new(host: &Host) -> bool {
    host.cluster_id == Fact::Absent
}

/// Whether the host has an answer that only the questions about requirements give.
fn was_asked(host: &Host) -> bool {
    host.health.is_some() || !host.facts.sysctls.is_empty()
}
