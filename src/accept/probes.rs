//! Starts a pod on each node, and tries its network, its DNS and its volume.

use std::{collections::BTreeMap, net::Ipv4Addr, time::Duration};

use fmp_core::{NodeName, bundle::Kind, role::CONTROL_PLANE};
use serde_json::{Value, json};

use super::{
    NAMESPACE, Seen,
    hosts::{Hosts, Tried, none_of, text, until},
};

/// The time limit for the start of pods. It includes the creation of their volumes.
const START_LIMIT: Duration = Duration::from_mins(3);

/// The time limit for connections. kube-proxy and the DNS server learn of a new Service within seconds.
const CONNECT_LIMIT: Duration = Duration::from_mins(1);

/// The largest number of other pods to which one pod connects. With all pairs the time would grow with the cluster.
const MAX_PEERS: usize = 8;

/// The port of the servers that `host.sh` starts.
const PORT: u16 = 8080;

/// The label of the namespace, and of the pods of one group.
const LABEL: &str = "fmp.io/accept";

/// A pod that runs.
struct Pod {
    address: String,
    /// The ID of its container.
    container: String,
}

/// A group of pods, one on each node, with a Service.
pub(super) struct Probes<'a> {
    hosts: Hosts<'a>,
    /// The name of the group and of its Service.
    group: &'a str,
    pods: BTreeMap<&'a NodeName, Pod>,
}

impl<'a> Probes<'a> {
    pub(super) const fn new(hosts: &Hosts<'a>, group: &'a str) -> Self {
        Self { hosts: *hosts, group, pods: BTreeMap::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.pods.is_empty()
    }

    /// Starts the pods. Those that run can be used even if others don't.
    pub(super) async fn start(&mut self) -> Tried<String> {
        let nodes: Vec<&NodeName> = self.hosts.nodes().map(|(name, _)| name).collect();
        let spec = json!({"selector": {LABEL: self.group}, "ports": [{"port": PORT}]});
        let mut objects = vec![object("Service", self.group, self.group, &spec)];
        objects.extend(nodes.iter().map(|node| self.pod(node, None)));
        // An earlier run or group may have left its servers and pods. If a host does not answer, the checks report that.
        _ = self.hosts.on_each(nodes.iter().map(|node| (*node, vec!["clean_up".to_owned()]))).await;
        if self.hosts.away.is_none() {
            remove_namespace(&self.hosts).await?;
        }
        self.create(&objects, &nodes).await?;
        Ok(format!("the scheduler has started a pod on each of {} nodes", nodes.len()))
    }

    /// Creates `objects`, and waits until the group has a pod on each of `nodes`.
    async fn create(&mut self, objects: &[Value], nodes: &[&'a NodeName]) -> Tried<()> {
        let labels = json!({LABEL: "", "pod-security.kubernetes.io/enforce": "baseline"});
        let namespace =
            json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE, "labels": labels}});
        let list = json!({"apiVersion": "v1", "kind": "List", "items": ([&[namespace], objects].concat())}).to_string();
        // The API refuses pods until the namespace has its service account.
        until(CONNECT_LIMIT, || self.hosts.kubectl(&["apply", "--filename=-"], &list)).await?;
        let started = until(START_LIMIT, || async { none_of(self.running(nodes).await?.1) }).await;
        self.pods = self.running(nodes).await?.0;
        started
    }

    /// The pods that run, and why the others don't.
    async fn running(&self, nodes: &[&'a NodeName]) -> Tried<(BTreeMap<&'a NodeName, Pod>, Vec<String>)> {
        let listed = self.hosts.list(&["pods", "-n", NAMESPACE, "-l", &format!("{LABEL}={}", self.group)]).await?;
        let (mut pods, mut problems) = (BTreeMap::new(), Vec::new());
        for node in nodes {
            let pod =
                listed.iter().find(|pod| text(pod, "/metadata/name") == self.name_on(node)).unwrap_or(&Value::Null);
            let container = text(pod, "/status/containerStatuses/0/containerID").rsplit('/').next().unwrap_or_default();
            if pod.pointer("/status/containerStatuses/0/ready") == Some(&Value::Bool(true)) {
                pods.insert(
                    *node,
                    Pod { address: text(pod, "/status/podIP").to_owned(), container: container.to_owned() },
                );
                continue;
            }
            let reasons =
                ["/status/containerStatuses/0/state/waiting/reason", "/status/conditions/0/message", "/status/phase"];
            let why = reasons.iter().map(|pointer| text(pod, pointer)).find(|why| !why.is_empty());
            problems.push(format!("{node}: its pod does not run: {}", why.unwrap_or("it was deleted")));
        }
        Ok((pods, problems))
    }

    fn name_on(&self, node: &NodeName) -> String {
        format!("{}-{node}", self.group)
    }

    /// A pod that the scheduler can place only on `node`.
    fn pod(&self, node: &NodeName, claim: Option<&str>) -> Value {
        let image = self.hosts.cluster.lock.entry("pause-image").and_then(|entry| match &entry.kind {
            Kind::Image(reference) => Some(reference),
            Kind::Binary | Kind::Package(_) => None,
        });
        let term = json!({"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node]}]});
        // The taints of a node that is cordoned or not Ready are not tolerated.
        let taints =
            self.hosts.cluster.spec.nodes[node].taints.iter().filter_map(|taint| taint.split(['=', ':']).next());
        let tolerations: Vec<Value> =
            taints.chain([CONTROL_PLANE]).map(|key| json!({"key": key, "operator": "Exists"})).collect();
        let mut spec = json!({
            "affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}},
            "tolerations": tolerations,
            "automountServiceAccountToken": false,
            "terminationGracePeriodSeconds": 1,
            // A pod without a controller would stop the next drain if this program is killed.
            "activeDeadlineSeconds": 1800,
            "containers": [{"name": "pause", "image": image, "imagePullPolicy": "IfNotPresent"}],
        });
        if let Some(claim) = claim {
            spec["volumes"] = json!([{"name": "data", "persistentVolumeClaim": {"claimName": claim}}]);
            spec["containers"][0]["volumeMounts"] = json!([{"name": "data", "mountPath": "/data"}]);
        }
        object("Pod", &self.name_on(node), self.group, &spec)
    }

    /// Calls a function of `host.sh` for each pod, with its container and the arguments for its node.
    async fn in_each(&self, function: &str, arguments: impl Fn(&NodeName) -> Vec<String>) -> Tried<()> {
        let mut calls = Vec::new();
        for (node, pod) in &self.pods {
            calls.push((*node, [vec![function.to_owned(), pod.container.clone()], arguments(node)].concat()));
        }
        self.hosts.on_each(calls).await
    }

    async fn service_address(&self) -> Tried<Ipv4Addr> {
        let args = ["get", "service", self.group, "-n", NAMESPACE, "--output=jsonpath={.spec.clusterIP}"];
        let address = self.hosts.kubectl(&args, "").await?;
        address.parse().map_err(|_| vec![format!("the Service has the address `{address}`")])
    }

    /// Lets each pod read from the pods on other nodes, and from their Service.
    pub(super) async fn connect(&self) -> Tried<String> {
        let service = format!("{}=a Service", self.service_address().await?);
        let targets = |own: &NodeName| {
            let (later, earlier): (Vec<_>, Vec<_>) = self.pods.iter().partition(|(node, _)| **node > own);
            let peers = later.into_iter().chain(earlier).filter(|(node, _)| **node != own).take(MAX_PEERS);
            peers.map(|(node, pod)| format!("{}=the pod on {node}", pod.address)).chain([service.clone()]).collect()
        };
        self.in_each("listen", |_| Vec::new()).await?;
        until(CONNECT_LIMIT, || self.in_each("connect", targets)).await?;
        let (pods, peers) = (self.pods.len(), self.pods.len().saturating_sub(1).min(MAX_PEERS));
        Ok(format!("the pods on {pods} nodes each read 64 KiB from {peers} others and from a Service"))
    }

    /// Lets each pod ask its DNS server for the name of the Service.
    pub(super) async fn resolve(&self) -> Tried<String> {
        let name = format!("{}.{NAMESPACE}.svc.{}", self.group, self.hosts.cluster.spec.network.domain);
        let address = format!("{:08x}", self.service_address().await?.to_bits());
        let arguments = [name.clone(), dns_question(&name), address];
        until(CONNECT_LIMIT, || self.in_each("resolve", |_| arguments.to_vec())).await?;
        Ok(format!("the pods on {} nodes get the address of a new Service", self.pods.len()))
    }
}

fn object(kind: &str, name: &str, group: &str, spec: &Value) -> Value {
    let metadata = json!({"name": name, "namespace": NAMESPACE, "labels": {LABEL: group}});
    json!({"apiVersion": "v1", "kind": kind, "metadata": metadata, "spec": spec})
}

/// A question for the IPv4 address of `name`, written for printf (<https://www.rfc-editor.org/rfc/rfc1035#section-4.1>).
fn dns_question(name: &str) -> String {
    let labels: String = name.split('.').map(|label| format!("\\{:03o}{label}", label.len())).collect();
    format!(r"\000\001\001\000\000\001\000\000\000\000\000\000{labels}\000\000\001\000\001")
}

/// Checks on each node for applications that a file in a volume outlives its pod.
pub(super) async fn volumes(hosts: &Hosts<'_>) -> Seen {
    let is_default =
        |class: &Value| class["metadata"]["annotations"]["storageclass.kubernetes.io/is-default-class"] == "true";
    match hosts.list(&["storageclasses"]).await.map(|classes| classes.into_iter().find(is_default)) {
        Ok(Some(class)) => keep_files(hosts, &class).await.into(),
        Ok(None) => Seen::NotTried("the cluster has no default StorageClass".to_owned()),
        Err(problems) => Seen::Problems(problems),
    }
}

/// Whether the `StorageClass` may have volumes on the Node.
fn is_allowed(class: &Value, node: &Value) -> bool {
    let items = |list: &Value| list.as_array().cloned().unwrap_or_default();
    let has_label =
        |wanted: &Value| items(&wanted["values"]).contains(&node["metadata"]["labels"][text(wanted, "/key")]);
    let terms = items(&class["allowedTopologies"]);
    terms.is_empty() || terms.iter().any(|term| items(&term["matchLabelExpressions"]).iter().all(has_label))
}

async fn keep_files(hosts: &Hosts<'_>, class: &Value) -> Tried<String> {
    let listed = hosts.list(&["nodes"]).await?;
    let allowed: Vec<&str> =
        listed.iter().filter(|node| is_allowed(class, node)).map(|node| text(node, "/metadata/name")).collect();
    let class = text(class, "/metadata/name");
    let nodes = hosts.nodes().filter(|(_, node)| hosts.cluster.spec.runs_applications(node));
    let nodes: Vec<&NodeName> = nodes.map(|(name, _)| name).filter(|name| allowed.contains(&name.as_str())).collect();
    if nodes.is_empty() {
        return Err(vec![format!("the class {class} allows no node for applications")]);
    }
    let claim = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
    for (group, function) in [("writer", "write_volume"), ("reader", "read_volume")] {
        let mut probes = Probes::new(hosts, group);
        let claims = nodes.iter().map(|node| object("PersistentVolumeClaim", node.as_str(), "volumes", &claim));
        let objects: Vec<Value> =
            claims.chain(nodes.iter().map(|node| probes.pod(node, Some(node.as_str())))).collect();
        probes.create(&objects, &nodes).await?;
        probes.in_each(function, |node| vec![format!("written on {node}")]).await?;
        hosts
            .kubectl(&["delete", "pods", "-n", NAMESPACE, "-l", &format!("{LABEL}={group}"), "--timeout=60s"], "")
            .await?;
    }
    Ok(format!("on {} nodes a new pod finds the file in a volume of the class {class}", nodes.len()))
}

/// Removes the namespace, and waits until it is gone. A namespace that FMP did not create stays.
pub(super) async fn remove_namespace(hosts: &Hosts<'_>) -> Tried<()> {
    let by_name = format!("--field-selector=metadata.name={NAMESPACE}");
    let Some(namespace) = hosts.list(&["namespaces", &by_name]).await?.pop() else { return Ok(()) };
    if namespace["metadata"]["labels"].get(LABEL).is_none() {
        return Err(vec![format!("the namespace {NAMESPACE} exists, and FMP did not create it")]);
    }
    hosts.kubectl(&["delete", "namespace", NAMESPACE, "--wait=false", "--ignore-not-found"], "").await?;
    let is_gone = || async {
        let left = hosts.list(&["namespaces", &by_name]).await?;
        none_of(left.iter().map(|_| format!("the namespace {NAMESPACE} is still being deleted")).collect())
    };
    until(CONNECT_LIMIT, is_gone).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_class_has_volumes_only_on_nodes_with_its_labels() {
        let worker = "node-role.kubernetes.io/worker";
        let class = json!({"allowedTopologies": [{"matchLabelExpressions": [{"key": worker, "values": [""]}]}]});
        let node = |label: &str| json!({"metadata": {"labels": {label: ""}}});
        assert!(is_allowed(&class, &node(worker)) && !is_allowed(&class, &node(CONTROL_PLANE)));
        assert!(is_allowed(&json!({}), &node(CONTROL_PLANE)));
    }
}
