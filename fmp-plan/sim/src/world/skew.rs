//! Finds programs of Kubernetes that run beside each other although their versions are too different.
//!
//! The rules come directly from Kubernetes' page <https://kubernetes.io/releases/version-skew-policy/>. This module does not
//! use the planner's rules for upgrades, so it can find mistakes in them.

use std::collections::BTreeSet;

use super::World;

/// A program whose version has to fit the versions of the apiservers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Component {
    Apiserver,
    ControllerManager,
    Scheduler,
    Kubelet,
    Proxy,
}

const COMPONENTS: [Component; 5] =
    [Component::Apiserver, Component::ControllerManager, Component::Scheduler, Component::Kubelet, Component::Proxy];

/// How many minor versions a kubelet or kube-proxy may be older than an apiserver. This holds from Kubernetes 1.25 on.
const MAX_NODE_LAG: u16 = 3;

impl Component {
    const fn program(self) -> &'static str {
        match self {
            Self::Apiserver => "kube-apiserver",
            Self::ControllerManager => "kube-controller-manager",
            Self::Scheduler => "kube-scheduler",
            Self::Kubelet => "kubelet",
            Self::Proxy => "kube-proxy",
        }
    }

    /// How many minor versions the program may be older than an apiserver to which it talks. The program is never newer than
    /// this apiserver. Two apiservers differ by at most one minor version, in either direction.
    const fn max_lag(self) -> u16 {
        match self {
            Self::Apiserver | Self::ControllerManager | Self::Scheduler => 1,
            Self::Kubelet | Self::Proxy => MAX_NODE_LAG,
        }
    }

    /// Whether the program talks to an apiserver. `is_own` says whether both run on the same node. Controllers talk only to the
    /// apiserver of their own node.
    fn talks_to(self, is_own: bool) -> bool {
        match self {
            Self::Apiserver => !is_own,
            Self::ControllerManager | Self::Scheduler => is_own,
            Self::Kubelet | Self::Proxy => true,
        }
    }
}

/// A running program: its kind, its node and its minor version.
type RunningComponent<'a> = (Component, &'a str, u16);

/// A sentence for each pair of running programs whose versions are too different.
fn incompatible_pairs(running: &[RunningComponent<'_>]) -> BTreeSet<String> {
    let apiservers = || running.iter().filter(|(component, ..)| *component == Component::Apiserver);
    let mut found = BTreeSet::new();
    for (component, node, minor) in running {
        for (_, main, api) in apiservers().filter(|(_, main, _)| component.talks_to(node == main)) {
            // Of two apiservers, only the older one is reported, so that each pair appears once.
            let is_newer = minor > api && *component != Component::Apiserver;
            if is_newer || api.saturating_sub(*minor) > component.max_lag() {
                found.insert(format!(
                    "{} 1.{minor} on {node} beside an apiserver 1.{api} on {main}",
                    component.program()
                ));
            }
        }
    }
    found
}

impl World {
    /// A sentence for each pair of running programs whose versions are too different.
    pub(crate) fn incompatible_versions(&self) -> BTreeSet<String> {
        let of_host = |(name, host): (&'_ fmp_core::NodeName, &'_ super::host::Host)| {
            COMPONENTS.map(|component| {
                let version = host.running_version(&format!("{}.service", component.program()), component.program());
                version.map(|version| (component, name.to_string(), version.minor))
            })
        };
        let running: Vec<(Component, String, u16)> =
            self.hosts.iter().filter(|(_, host)| host.power.is_on()).flat_map(of_host).flatten().collect();
        let running: Vec<RunningComponent<'_>> =
            running.iter().map(|(component, node, minor)| (*component, node.as_str(), *minor)).collect();
        incompatible_pairs(&running)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The pairs that are reported when apiservers of these minor versions run on `m1`, `m2` and `m3`, beside the programs in
    /// `others`.
    fn reported_pairs(apiservers: &[u16], others: &[RunningComponent<'static>]) -> Vec<String> {
        let names = ["m1", "m2", "m3"];
        let mut running: Vec<RunningComponent<'_>> =
            names.iter().zip(apiservers).map(|(name, minor)| (Component::Apiserver, *name, *minor)).collect();
        running.extend(others);
        incompatible_pairs(&running).into_iter().collect()
    }

    const NONE: [&str; 0] = [];

    #[test]
    fn apiservers_are_within_one_minor() {
        assert_eq!(reported_pairs(&[28, 29, 28], &[]), NONE);
        assert_eq!(reported_pairs(&[27, 29, 28], &[]), ["kube-apiserver 1.27 on m1 beside an apiserver 1.29 on m2"]);
    }

    #[test]
    fn controllers_are_no_newer_than_their_own_apiserver_and_at_most_one_older() {
        for (component, program) in
            [(Component::ControllerManager, "kube-controller-manager"), (Component::Scheduler, "kube-scheduler")]
        {
            assert_eq!(reported_pairs(&[28, 29], &[(component, "m1", 28), (component, "m2", 28)]), NONE);
            assert_eq!(
                reported_pairs(&[28, 29], &[(component, "m1", 29)]),
                [format!("{program} 1.29 on m1 beside an apiserver 1.28 on m1")]
            );
            assert_eq!(reported_pairs(&[29], &[(component, "m1", 27)]).len(), 1);
        }
    }

    #[test]
    fn kubelets_and_proxies_are_no_newer_than_any_apiserver_and_at_most_three_older() {
        for component in [Component::Kubelet, Component::Proxy] {
            assert_eq!(reported_pairs(&[28, 29], &[(component, "w1", 28), (component, "w2", 26)]), NONE);
            assert_eq!(reported_pairs(&[28, 29], &[(component, "w1", 29)]).len(), 1, "one apiserver is older");
            assert_eq!(reported_pairs(&[28, 29], &[(component, "w1", 25)]).len(), 1, "one apiserver is four newer");
        }
    }
}
