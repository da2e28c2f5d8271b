//! The simulated API: which apiservers answer, which Nodes are ready, and what an observation sees of the API.

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use fmp_core::paths::unit::{APISERVER, CONTAINERD, FLANNELD, KUBELET, POLICIES, PROXY};
use fmp_core::{
    NodeName,
    observed::{Api, Fact, KeyUses, NodeSeen, ObjectSeen},
    resource::OS_LABEL,
    role::paths::{EXTENSION_TRUST, POD_TRUST, STORED_SECRETS, STORED_TOKENS, inventory, key, unit_file},
};
use fmp_exec::{ExtraQuestions, Questions};

use super::{World, balancer, host::Host};

/// The units on all nodes that wait for changes in the API. The controllers on mains do so too, but they restart by themselves when
/// their Lease is gone.
const CLIENTS_THAT_WATCH: [&str; 4] = [FLANNELD, KUBELET, POLICIES, PROXY];

impl World {
    pub(crate) fn has_api_with_quorum(&self, host: &Host, quorum: Option<u8>) -> bool {
        host.answers(APISERVER) && self.is_voter_in_quorum(host, quorum) && self.is_accepted_by_etcd(host)
    }

    pub(crate) fn api_is_ready(&self, node: &str) -> bool {
        self.hosts.get(node).is_some_and(|host| self.is_ready(host, self.quorum_part()))
    }

    /// Whether a host's apiserver answers and reports that it is ready.
    pub(crate) fn is_ready(&self, host: &Host, quorum: Option<u8>) -> bool {
        self.has_api_with_quorum(host, quorum) && !host.ills.unready
    }

    /// Whether a main's apiserver answers.
    pub(crate) fn has_answering_apiserver(&self, host: &Host) -> bool {
        self.has_api_with_quorum(host, self.quorum_part())
    }

    /// Why a Node is not ready, in the words of the API. `None`: the Node is ready. `api` says which apiservers are ready.
    pub(crate) fn why_not_ready(&self, node: &str, api: Option<&balancer::ReadyApiservers>) -> Option<&'static str> {
        let Some(host) = self.hosts.get(node) else { return Some("there is no such machine") };
        let network = Self::has_network(host);
        let posts = host.answers(KUBELET) && host.has_valid_certificates(self.now()) && host.can_reach_api(api);
        match (posts, host.answers(CONTAINERD), network) {
            (false, ..) => Some("Kubelet stopped posting node status."),
            (_, false, _) => Some("container runtime is down"),
            (_, _, false) => Some("container runtime network not ready: cni plugin not initialized"),
            (true, true, true) => None,
        }
    }

    /// Whether pods on a host have a network. flanneld provides the network on hosts that have, or once had, its unit.
    pub(super) fn has_network(host: &Host) -> bool {
        let is_expected = || host.has_unit(FLANNELD) || host.ledger.contains_key(&key::file(&unit_file(FLANNELD)));
        host.answers(FLANNELD) || !is_expected()
    }

    /// Whether pods can run on a host, even if the API does not know about them.
    pub(crate) fn can_run_pods(host: &Host) -> bool {
        [KUBELET, CONTAINERD].iter().all(|unit| host.answers(unit)) && Self::has_network(host)
    }

    /// Makes each kubelet that reaches the API update its Node. A kubelet creates its Node only when it starts: if the Node is
    /// deleted later, the kubelet continues without one
    /// ([`registerWithAPIServer`](https://github.com/kubernetes/kubernetes/blob/v1.29.15/pkg/kubelet/kubelet_node_status.go)).
    pub(crate) fn register_nodes(&mut self) {
        let api = self.ready_apiservers();
        if api.is_none() || self.has_alarm() || !self.has_leader() {
            return;
        }
        self.begin_to_watch(api.as_ref());
        let reaches_api = |host: &Host| host.answers(KUBELET) && host.can_reach_api(api.as_ref());
        for (name, host) in self.hosts.iter_mut().filter(|(_, host)| reaches_api(host)) {
            let own = host.running_version(KUBELET, "kubelet");
            let version = own.map_or_else(|| self.kubelet_version.clone(), |version| format!("v{version}"));
            let kubelet = host.units.get_mut(KUBELET).and_then(|unit| unit.running.as_mut());
            let is_new = kubelet.is_some_and(|kubelet| !std::mem::replace(&mut kubelet.registered, true));
            if is_new {
                let node = self.nodes.entry(name.to_string()).or_insert_with(empty_node);
                node.labels.insert("kubernetes.io/hostname".to_owned(), name.to_string());
                node.labels.insert(OS_LABEL.to_owned(), "linux".to_owned());
                node.applied_labels.remove(OS_LABEL);
            }
            if let Some(node) = self.nodes.get_mut(name.as_str()) {
                node.kubelet_version = version;
                node.address = host.facts.addresses.first().copied();
            }
        }
    }

    /// Records the current etcd for each client that has reached the API for the first time. The client's watch depends on the
    /// revisions of this etcd.
    fn begin_to_watch(&mut self, api: Option<&balancer::ReadyApiservers>) {
        let Some(etcd) = &self.etcd else { return };
        for host in self.hosts.values_mut().filter(|host| host.can_reach_api(api)) {
            let units = host.units.iter_mut().filter(|(name, _)| CLIENTS_THAT_WATCH.contains(&name.as_str()));
            let running = units.filter_map(|(_, unit)| unit.running.as_mut()).filter(|running| running.answers);
            for client in running.filter(|client| client.watched_etcd.is_none()) {
                client.watched_etcd = Some(etcd.emptied);
            }
        }
    }

    /// Finds a client of the API whose watch began with an earlier etcd. Returns its node and its unit. The client waits for a
    /// revision that the present etcd has not reached, so it gets no events until it restarts.
    pub(crate) fn client_of_earlier_etcd(&self) -> Option<(&NodeName, &str)> {
        let etcd = self.etcd.as_ref()?;
        let waits_in_vain = |unit: &&str, host: &Host| {
            let running = host.units.get(*unit).and_then(|unit| unit.running.as_ref());
            running.and_then(|running| running.watched_etcd).is_some_and(|watched| watched != etcd.emptied)
        };
        self.hosts.iter().find_map(|(name, host)| {
            let unit = CLIENTS_THAT_WATCH.into_iter().find(|unit| waits_in_vain(unit, host))?;
            Some((name, unit))
        })
    }

    /// The API, as an observation through the mains reports it.
    pub(crate) fn api_seen(&self, ask: &Questions) -> Fact<Api> {
        // An observation asks only the mains that stay in the cluster whether their apiserver answers.
        let is_asked = |node: &NodeName| ask.hosts.get(node).is_some_and(|host| host.main);
        let mains = || self.mains().filter(|(node, _)| is_asked(node));
        if self.main_for_cluster_change(None, Self::has_answering_apiserver).is_some() {
            let apiservers = self.ready_apiservers();
            return Fact::Known(Api {
                ready: self.ready_seen(&mains().collect::<Vec<_>>()),
                cluster_id: Fact::Unknown("the simulator's API does not say".to_owned()),
                nodes: self
                    .nodes
                    .iter()
                    .map(|(name, node)| (name.clone(), self.node_seen(name, node, apiservers.as_ref())))
                    .collect(),
                objects: self.objects_seen(ask),
                network_policies: Fact::Unknown("nobody asked".to_owned()),
                pods: if ask.besides == ExtraQuestions::Ailments {
                    Fact::Known(self.unbound_pods_seen())
                } else {
                    Fact::Unknown("nobody asked".to_owned())
                },
                workloads: (ask.besides == ExtraQuestions::Workloads).then(|| Fact::Known(self.workloads_seen())),
                health: (ask.besides == ExtraQuestions::Ailments).then(|| self.api_health(apiservers.as_ref())),
            });
        }
        if mains().any(|(node, _)| self.is_silent(node)) {
            return Fact::Unknown("a main can't be reached".to_owned());
        }
        if mains().all(|(_, host)| host.unit_seen(APISERVER).is_none()) {
            return Fact::Absent;
        }
        Fact::Unknown("no apiserver answers".to_owned())
    }

    /// Whether each main's apiserver is ready, as other mains report it. A main reports on its own apiserver only if it is the
    /// only main.
    fn ready_seen(&self, mains: &[(&NodeName, &Host)]) -> BTreeMap<NodeName, Fact<bool>> {
        let quorum = self.quorum_part();
        let answering: Vec<&NodeName> =
            mains.iter().map(|(node, _)| *node).filter(|node| self.check_connection(node).is_ok()).collect();
        let seen = |(node, host): &(&NodeName, &Host)| {
            let is_heard_of = mains.len() == 1 || answering.iter().any(|main| main != node);
            if is_heard_of {
                Fact::Known(self.is_ready(host, quorum))
            } else {
                Fact::Unknown("no other main can be asked".to_owned())
            }
        };
        mains.iter().map(|main| (main.0.clone(), seen(main))).collect()
    }

    /// The objects of the kinds that `ask` names, and of the kinds that FMP's inventories in the API name.
    fn objects_seen(&self, ask: &Questions) -> BTreeMap<String, Fact<ObjectSeen>> {
        let is_noted = |kind: &str| self.objects.contains_key(&inventory(kind));
        let is_asked =
            |key: &str| key.split_once('/').is_some_and(|(kind, _)| ask.kinds.contains(kind) || is_noted(kind));
        let asked = self.objects.iter().filter(|(key, _)| is_asked(key));
        let stored =
            ask.need_keys_of_secrets().then(|| (STORED_SECRETS.to_owned(), Fact::Known(self.stored_secrets_seen())));
        // No pod of the simulator has a token in a Secret.
        let tokens =
            ask.need_keys_of_tokens().then(|| (STORED_TOKENS.to_owned(), Fact::Known(KeyUses::default().to_object())));
        let trust = ask.need_trust_of_pods().then(|| (POD_TRUST.to_owned(), Fact::Known(self.pod_trust().to_object())));
        let of_extensions = ask
            .need_trust_of_extensions()
            .then(|| (EXTENSION_TRUST.to_owned(), Fact::Known(self.extension_trust().to_object())));
        let entries = [stored, tokens, trust, of_extensions].into_iter().flatten();
        asked.map(|(key, seen)| (key.clone(), Fact::Known(seen.clone()))).chain(entries).collect()
    }

    fn node_seen(&self, name: &str, node: &NodeSeen, api: Option<&balancer::ReadyApiservers>) -> NodeSeen {
        let why_not = self.why_not_ready(name, api);
        let is_full = self.hosts.get(name).is_some_and(|host| host.full && why_not.is_none());
        let pressures = is_full.then(|| "DiskPressure".to_owned()).into_iter().collect();
        let message = why_not.unwrap_or_default().to_owned();
        NodeSeen { ready: why_not.is_none(), message, pressures, ..node.clone() }
    }
}

/// A Node object without any field set.
pub(crate) fn empty_node() -> NodeSeen {
    NodeSeen {
        ready: false,
        message: String::new(),
        pressures: BTreeSet::new(),
        kubelet_version: String::new(),
        pod_cidr: None,
        address: None,
        labels: BTreeMap::new(),
        applied_labels: BTreeSet::new(),
        taints: BTreeSet::new(),
        unschedulable: false,
    }
}
