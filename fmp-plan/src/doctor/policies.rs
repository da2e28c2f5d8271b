//! Finds network policies that are not enforced.

use fmp_core::{
    Finding, NodeName, Severity, check,
    network_policies::{KERNEL_MODULE, PROGRAM, can_enforce},
    paths::unit::POLICIES,
};

use super::{Cluster, Fix, Kind, Problem, unit_state};

/// Reports what the checks find about policies: `cluster.toml` or a kernel keeps them from being enforced.
pub(super) fn problems(cluster: &Cluster<'_>) -> impl Iterator<Item = Problem> {
    let cause = if cluster.spec.enforces_policies {
        "a kernel was built without CONFIG_NFT_QUEUE, or its modules are not installed"
    } else {
        "cluster.toml does not switch the enforcement on"
    };
    let of_policies = |finding: &&Finding| finding.check == check::OF_POLICIES;
    cluster.findings.iter().filter(of_policies).map(move |finding| Problem::of_finding(finding, Kind::Settings, cause))
}

/// Reports a node on which the program runs, or tries to start, and enforces nothing. Another problem reports a stopped unit.
pub(super) fn of_node(cluster: &Cluster<'_>, name: &NodeName) -> Option<Problem> {
    let host = cluster.observed.host(name).filter(|host| cluster.spec.enforces_policies && can_enforce(&host.facts))?;
    let unit = host.units.get(POLICIES)?.known().filter(|unit| !unit.is_down())?;
    let (cause, fix) = if unit.active == "active" {
        (
            "its rules were deleted, for example by `nft flush ruleset`, or the kernel may not load its module",
            format!("run `modprobe {KERNEL_MODULE}` and `systemctl restart {POLICIES}`"),
        )
    } else {
        ("it is starting, or can't read the policies from the API", format!("read `journalctl -u {POLICIES}`"))
    };
    (cluster.details.enforces_policies.get(name) == Some(&false)).then(|| Problem {
        subject: name.to_string(),
        kind: Kind::UnitDown,
        severity: Severity::Error,
        what: format!("{PROGRAM} enforces no NetworkPolicy on this node"),
        evidence: vec![
            unit_state(unit),
            "the kernel has no rules of the program, or their queue is not read".to_owned(),
        ],
        cause: cause.to_owned(),
        fix: Fix::Hand(format!("{fix} on {name}")),
    })
}
