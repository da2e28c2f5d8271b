//! Finds Services of type `LoadBalancer` that have no address, or that clients can't reach at their address.

use std::net::Ipv4Addr;

use fmp_core::{
    Severity, check,
    observed::{Fact, LoadBalancerSeen},
};

use super::{Cluster, Fix, Kind, Problem, lines_of_first_items};

pub(super) fn problems(cluster: &Cluster<'_>) -> Vec<Problem> {
    let health = cluster.observed.api.known().and_then(|api| api.health.as_ref());
    let Some(Fact::Known(all)) = health.map(|health| &health.load_balancers) else { return Vec::new() };
    let ranges = cluster.spec.apps_entrance.services();
    let is_carried = |address: &Ipv4Addr| ranges.iter().any(|range| range.contains(*address));
    let services_where =
        |chosen: &dyn Fn(&LoadBalancerSeen) -> bool| all.iter().filter(|one| chosen(one)).collect::<Vec<_>>();
    let waiting = services_where(&|one| one.addresses.is_empty());
    // If `cluster.toml` has no addresses for Services, another program assigns them, and FMP does not know which are
    // right.
    let unrouted =
        services_where(&|one| !ranges.is_empty() && !one.addresses.is_empty() && !one.addresses.iter().all(is_carried));
    let local = services_where(&|one| one.is_local && one.addresses.iter().any(is_carried));
    [
        (waiting, Trouble::Waiting { count: ranges.iter().map(|range| range.count()).sum() }),
        (unrouted, Trouble::Unrouted),
        (local, Trouble::Local),
    ]
    .into_iter()
    .filter(|(services, _)| !services.is_empty())
    .map(|(services, trouble)| problem(cluster, &services, trouble))
    .collect()
}

/// What is wrong with Services.
#[derive(Clone, Copy)]
enum Trouble {
    /// The Services have no address. `count` is the number of addresses that `cluster.toml` has for all Services.
    Waiting { count: u64 },
    /// The Services have an address that the entrance does not have.
    Unrouted,
    /// The Services can be reached only through nodes that run one of their pods.
    Local,
}

fn problem(cluster: &Cluster<'_>, services: &[&LoadBalancerSeen], trouble: Trouble) -> Problem {
    let line = |one: &&LoadBalancerSeen| {
        let LoadBalancerSeen { namespace, name, addresses, .. } = one;
        let addresses: Vec<String> = addresses.iter().map(Ipv4Addr::to_string).collect();
        let at = if addresses.is_empty() { "no address".to_owned() } else { addresses.join(" and ") };
        format!("{namespace}/{name}: {at}")
    };
    let evidence = lines_of_first_items(services, line);
    let (one, several) = match trouble {
        Trouble::Waiting { .. } => ("has no address", "have no address"),
        Trouble::Unrouted => {
            ("has an address that [entrance.apps] does not list", "have addresses that [entrance.apps] does not list")
        }
        Trouble::Local => (
            "may be unreachable because of `externalTrafficPolicy: Local`",
            "may be unreachable because of `externalTrafficPolicy: Local`",
        ),
    };
    let what = match services.len() {
        1 => format!("1 Service of type LoadBalancer {one}"),
        count => format!("{count} Services of type LoadBalancer {several}"),
    };
    Problem {
        subject: check::CLUSTER.to_owned(),
        kind: Kind::LoadBalancer,
        severity: Severity::Warning,
        what,
        evidence,
        cause: cause(trouble),
        fix: fix(cluster, trouble),
    }
}

fn cause(trouble: Trouble) -> String {
    match trouble {
        Trouble::Waiting { count: 0 } => {
            "[entrance.apps] in cluster.toml has no `services`, and no other program assigns addresses".to_owned()
        }
        Trouble::Waiting { count } => format!(
            "all {count} addresses of `services` under [entrance.apps] are in use, the Service asks for an address that is \
             in use or not among them, or MetalLB's controller does not run"
        ),
        Trouble::Unrouted => {
            "they got the address before `services` under [entrance.apps] was changed, or from another program".to_owned()
        }
        Trouble::Local => {
            "with `externalTrafficPolicy: Local` a node answers only for pods that run on it, and the work node with the \
             entrance may have none of them"
                .to_owned()
        }
    }
}

fn fix(cluster: &Cluster<'_>, trouble: Trouble) -> Fix {
    const CONTROLLER: &str = "kube-system/metallb-controller";
    match trouble {
        Trouble::Waiting { .. } => cluster.fix(
            |step| step.id.as_str().contains(CONTROLLER),
            |what| what.contains(CONTROLLER),
            || {
                "read the reason under Events in `fmp kubectl -- describe service NAME`; add addresses to `services` under \
                 [entrance.apps] where there are too few"
                    .to_owned()
            },
        ),
        Trouble::Unrouted => Fix::Hand(
            "add the address to `services` under [entrance.apps] again, or delete and create the Service, which gives it \
             another address"
                .to_owned(),
        ),
        Trouble::Local => Fix::Hand(
            "set `externalTrafficPolicy: Cluster` (pods then see the address of a node instead of the client's), or run a pod \
             on every work node with a DaemonSet"
                .to_owned(),
        ),
    }
}
