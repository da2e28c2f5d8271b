//! Approves requests for certificates, on main nodes.
//!
//! The controller manager signs every approved request, so a request must ask for exactly the identity that its node already has.
//! Kubernetes itself approves requests for clients only, and never checks the addresses of a server
//! (<https://kubernetes.io/docs/reference/access-authn-authz/kubelet-tls-bootstrapping/#certificate-rotation>).
//!
//! A kubelet writes the address of its Node itself. So the address must be the one in the `cluster.toml` that was applied last.
//! If that file is not known, the address must at least not belong to another server.

use std::{collections::BTreeSet, net::IpAddr};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use fmp_core::{
    applied,
    host_program::{Problem, ProblemKind},
    network_policies::USER as POLICY_READER,
    tree::Tree,
};
use fmp_pki::CertificateSubject;
use serde_json::{Value, json};

use crate::{
    answer,
    api::{Api, items, segment, word},
};

/// The path of all requests in the API.
pub(super) const REQUESTS: &str = "/apis/certificates.k8s.io/v1/certificatesigningrequests";

/// The prefix of the names of requests that this program sends. The program ignores all other requests.
pub(super) const NAME: &str = "fmp-renewal-";

/// The signers of the controller manager
/// (<https://kubernetes.io/docs/reference/access-authn-authz/certificate-signing-requests/#kubernetes-signers>).
pub(super) const KUBELET_CLIENTS: &str = "kubernetes.io/kube-apiserver-client-kubelet";
pub(super) const KUBELET_SERVERS: &str = "kubernetes.io/kubelet-serving";
pub(super) const CLIENTS: &str = "kubernetes.io/kube-apiserver-client";

/// The client besides the kubelet that has a certificate on every work node.
const KUBE_PROXY: &str = "system:kube-proxy";

/// The group of all kubelets.
const NODES: &str = "system:nodes";

/// The label of work nodes. A kubelet can't give it to its own Node, so a node that was removed can't come back by itself.
const WORKER: &str = "node-role.kubernetes.io/worker";

/// The record of the `cluster.toml` that was applied last.
const APPLIED: &str = "/api/v1/namespaces/kube-system/configmaps/fmp-applied";

/// The facts about the cluster's servers that a main node uses to check requests.
struct Cluster {
    nodes: Value,
    services: Value,
    /// The names in the certificates of this main node's servers, and the addresses of registries.
    servers: BTreeSet<String>,
    /// The values in the `cluster.toml` that was applied last, if they are known.
    file: Option<Tree>,
}

/// The usages of a certificate that `signer` signs.
pub(super) fn usages(signer: &str) -> [&'static str; 3] {
    let side = if signer == KUBELET_SERVERS { "server auth" } else { "client auth" };
    ["digital signature", "key encipherment", side]
}

/// Approves the requests of all work nodes. `servers` are the names of servers that are no Nodes, and of the servers on this main
/// node. Returns the names of the approved requests.
pub(super) fn approve_all(api: &Api, servers: BTreeSet<String>) -> Result<BTreeSet<String>, Problem> {
    let answer = api.list(REQUESTS)?;
    let mut approved = BTreeSet::new();
    let waiting: Vec<&Value> = items(&answer).filter(|request| is_waiting(request)).collect();
    if waiting.is_empty() {
        return Ok(approved);
    }
    let file = match api.get(APPLIED) {
        Ok(record) => applied::values(word(&record["data"][applied::TEXT])),
        Err(problem) if problem.error == ProblemKind::NotFound => None,
        Err(problem) => return Err(problem),
    };
    let cluster = Cluster { nodes: api.list("/api/v1/nodes")?, services: api.list("/api/v1/services")?, servers, file };
    for request in waiting {
        let name = word(&request["metadata"]["name"]);
        if let Err(why) = cluster.check(request) {
            answer::explain(&format!("{name} is not approved: {why}"));
            continue;
        }
        let mut object = request.clone();
        object["apiVersion"] = "certificates.k8s.io/v1".into();
        object["kind"] = "CertificateSigningRequest".into();
        let message = "the node asks for what it has already";
        object["status"]["conditions"] =
            json!([{"type": "Approved", "status": "True", "reason": "RenewedByFmp", "message": message}]);
        match api.replace(&format!("{REQUESTS}/{}/approval", segment(name)), &object) {
            Ok(_) => _ = approved.insert(name.to_owned()),
            // Another main node has approved the request first.
            Err(problem) if problem.error == ProblemKind::Changed => {}
            Err(problem) => return Err(problem),
        }
    }
    Ok(approved)
}

fn is_waiting(request: &Value) -> bool {
    let (name, status) = (word(&request["metadata"]["name"]), &request["status"]);
    name.starts_with(NAME) && status["certificate"].is_null() && status["conditions"].is_null()
}

impl Cluster {
    /// Checks that a request asks for a certificate that its node needs, and for nothing else.
    fn check(&self, request: &Value) -> Result<(), String> {
        let spec = &request["spec"];
        let user = word(&spec["username"]);
        let is_of_user = |node: &&Value| user.strip_prefix("system:node:") == node["metadata"]["name"].as_str();
        let node = items(&self.nodes).find(is_of_user).filter(|node| !node["metadata"]["labels"][WORKER].is_null());
        let node = node.ok_or_else(|| format!("{user} is not a work node of this cluster"))?;
        let signer = word(&spec["signerName"]);
        let subject = |common_name: &str, group: Option<&str>, names: BTreeSet<String>| CertificateSubject {
            common_name: common_name.to_owned(),
            organizations: group.map(str::to_owned).into_iter().collect(),
            names,
        };
        let pem = STANDARD.decode(word(&spec["request"])).map_err(|error| error.to_string())?;
        let asked = fmp_pki::read_request(&String::from_utf8_lossy(&pem)).map_err(|error| error.to_string())?;
        let expected = match signer {
            KUBELET_CLIENTS => subject(user, Some(NODES), BTreeSet::new()),
            KUBELET_SERVERS => subject(user, Some(NODES), self.names_if_its_own(node)?),
            // This user has rights only in clusters in which every node has its certificate.
            CLIENTS if asked.common_name == POLICY_READER => subject(POLICY_READER, None, BTreeSet::new()),
            CLIENTS => subject(KUBE_PROXY, None, BTreeSet::new()),
            other => return Err(format!("nodes need no certificate of {other}")),
        };
        if asked != expected {
            return Err(format!("{user} requests {asked:?}, but is only allowed {expected:?}"));
        }
        let asked_usages: BTreeSet<&str> = spec["usages"].as_array().into_iter().flatten().map(word).collect();
        if asked_usages != BTreeSet::from(usages(signer)) {
            return Err(format!("its usages are {asked_usages:?}"));
        }
        Ok(())
    }

    /// Returns the names for the certificate of a node's kubelet, unless one of them belongs to another server.
    fn names_if_its_own(&self, node: &Value) -> Result<BTreeSet<String>, String> {
        let (names, own) = (names(node), word(&node["metadata"]["name"]));
        let recorded = self.file.as_ref().and_then(|file| file.at(["nodes", own, "address"])?.text());
        let mut others = self.servers.clone();
        if let Some(address) = recorded {
            if names != BTreeSet::from([format!("DNS:{own}"), format!("IP:{address}")]) {
                return Err(format!("{own} has the address {address} in cluster.toml, but its Node reports {names:?}"));
            }
        } else {
            let is_other = |other: &&Value| other["metadata"]["name"] != node["metadata"]["name"];
            others.extend(items(&self.nodes).filter(is_other).flat_map(self::names));
            let addresses = items(&self.services).flat_map(|service| {
                let of_cluster = service["spec"]["clusterIPs"].as_array().into_iter().flatten();
                let of_balancer = service["status"]["loadBalancer"]["ingress"].as_array().into_iter().flatten();
                of_cluster.chain(of_balancer.map(|ingress| &ingress["ip"]))
            });
            others.extend(addresses.map(|address| format!("IP:{}", word(address))));
        }
        let others: BTreeSet<String> = others.iter().map(|name| comparable(name)).collect();
        match names.iter().find(|name| others.contains(&comparable(name))) {
            Some(taken) => Err(format!("{taken} belongs to another server")),
            None => Ok(names),
        }
    }
}

/// Returns a name in canonical form, so that equal names compare equal. Clients accept `::ffff:10.0.0.11` as `10.0.0.11`.
fn comparable(name: &str) -> String {
    let address = name.strip_prefix("IP:").and_then(|address| address.parse::<IpAddr>().ok());
    address.map_or_else(|| name.to_ascii_lowercase(), |address| format!("IP:{}", address.to_canonical()))
}

/// The names for the certificate of a node's kubelet, as FMP writes them.
fn names(node: &Value) -> BTreeSet<String> {
    let addresses = node["status"]["addresses"].as_array().into_iter().flatten();
    let internal = addresses.filter(|address| address["type"] == "InternalIP");
    let addresses = internal.map(|address| format!("IP:{}", word(&address["address"])));
    addresses.chain([format!("DNS:{}", word(&node["metadata"]["name"]))]).collect()
}

#[cfg(test)]
mod tests {
    use fmp_core::resource::{Authority, CertificateRequest, Usage};

    use super::*;

    fn node(name: &str, address: &str, label: &str) -> Value {
        json!({
            "metadata": {"name": name, "labels": {label: ""}},
            "status": {"addresses": [{"type": "InternalIP", "address": address}, {"type": "Hostname", "address": name}]},
        })
    }

    /// The cluster, whose `cluster.toml` is not known.
    fn cluster() -> Cluster {
        let nodes = [
            node("main-1", "10.0.0.11", "node-role.kubernetes.io/control-plane"),
            node("work-1", "10.0.0.21", WORKER),
            node("work-2", "10.0.0.22", WORKER),
            node("liar", "10.0.0.22", WORKER),
            node("sly-liar", "::ffff:10.0.0.22", WORKER),
            node("thief", "10.96.0.1", WORKER),
            node("images-thief", "10.0.0.31", WORKER),
            node("service-thief", "10.96.0.10", WORKER),
            node("entrance-thief", "10.0.0.50", WORKER),
            node("kubernetes", "10.0.0.24", WORKER),
            node("gone", "10.0.0.23", "left"),
        ];
        let services = [
            json!({"spec": {"clusterIPs": ["None"]}}),
            json!({"spec": {"clusterIPs": ["10.96.0.10"]}, "status": {"loadBalancer": {"ingress": [{"ip": "10.0.0.50"}]}}}),
        ];
        let servers = ["DNS:kubernetes", "IP:10.96.0.1", "IP:10.0.0.31"].map(str::to_owned).into();
        Cluster { nodes: json!({"items": nodes}), services: json!({"items": services}), servers, file: None }
    }

    /// The decision about a request by `user` for this certificate.
    fn answer(user: &str, signer: &str, common_name: &str, group: Option<&str>, names: &[&str]) -> Result<(), String> {
        answer_in(&cluster(), user, signer, common_name, group, names)
    }

    fn answer_in(
        cluster: &Cluster,
        user: &str,
        signer: &str,
        common_name: &str,
        group: Option<&str>,
        names: &[&str],
    ) -> Result<(), String> {
        let wanted = CertificateRequest {
            signer: Authority::Cluster,
            common_name: common_name.to_owned(),
            organizations: group.map(str::to_owned).into_iter().collect(),
            names: names.iter().map(|&name| name.to_owned()).collect(),
            usage: Usage::Client,
            days: 365,
            renew_days: 60,
        };
        let request = STANDARD.encode(fmp_pki::request(&wanted).unwrap().certificate);
        let spec = json!({"username": user, "signerName": signer, "usages": usages(signer), "request": request});
        cluster.check(&json!({"spec": spec}))
    }

    const WORK: &str = "system:node:work-1";

    #[test]
    fn a_work_node_gets_what_it_has() {
        assert_eq!(answer(WORK, KUBELET_CLIENTS, WORK, Some(NODES), &[]), Ok(()));
        assert_eq!(answer(WORK, KUBELET_SERVERS, WORK, Some(NODES), &["DNS:work-1", "IP:10.0.0.21"]), Ok(()));
        assert_eq!(answer(WORK, CLIENTS, KUBE_PROXY, None, &[]), Ok(()));
        assert_eq!(answer(WORK, CLIENTS, POLICY_READER, None, &[]), Ok(()));
    }

    #[test]
    fn nobody_gets_what_belongs_to_others() {
        let (main, gone) = ("system:node:main-1", "system:node:gone");
        for (user, signer, common_name, group, names) in [
            (WORK, KUBELET_CLIENTS, "system:node:work-2", Some(NODES), &[][..]),
            (WORK, KUBELET_CLIENTS, WORK, Some("system:masters"), &[]),
            (WORK, CLIENTS, "kubernetes-admin", None, &[]),
            (WORK, CLIENTS, POLICY_READER, Some("system:masters"), &[]),
            (WORK, CLIENTS, KUBE_PROXY, Some("system:masters"), &[]),
            (WORK, "kubernetes.io/legacy-unknown", WORK, Some(NODES), &[]),
            (WORK, KUBELET_SERVERS, WORK, Some(NODES), &["DNS:work-1", "IP:10.0.0.22"]),
            (WORK, KUBELET_SERVERS, WORK, Some(NODES), &["DNS:work-1", "DNS:kubernetes", "IP:10.0.0.21"]),
            (gone, KUBELET_CLIENTS, gone, Some(NODES), &[]),
            (main, KUBELET_CLIENTS, main, Some(NODES), &[]),
            ("kubernetes-admin", KUBELET_CLIENTS, "kubernetes-admin", Some(NODES), &[]),
        ] {
            assert!(answer(user, signer, common_name, group, names).is_err(), "{user} {signer} {common_name}");
        }
    }
    #[test]
    fn a_kubelet_gets_no_certificate_for_another_server() {
        for (name, address) in [
            ("liar", "10.0.0.22"),
            ("sly-liar", "::ffff:10.0.0.22"),
            ("thief", "10.96.0.1"),
            ("images-thief", "10.0.0.31"),
            ("service-thief", "10.96.0.10"),
            ("entrance-thief", "10.0.0.50"),
            ("kubernetes", "10.0.0.24"),
        ] {
            let (user, names) = (format!("system:node:{name}"), [format!("DNS:{name}"), format!("IP:{address}")]);
            let refused = answer(&user, KUBELET_SERVERS, &user, Some(NODES), &[&names[0], &names[1]]);
            assert!(
                refused.as_ref().is_err_and(|why| why.contains("belongs to another server")),
                "{name}: {refused:?}"
            );
        }
    }

    #[test]
    fn a_kubelet_has_the_address_in_the_applied_file() {
        let with = |address: &str| Cluster {
            file: applied::values(&format!(
                "[nodes.work-1]\naddress = '{address}'\n[nodes.work-2]\naddress = '10.0.0.22'\n"
            )),
            ..cluster()
        };
        let answer = |cluster: &Cluster, node: &str, address: &str| {
            let (user, names) = (format!("system:node:{node}"), [format!("DNS:{node}"), format!("IP:{address}")]);
            answer_in(cluster, &user, KUBELET_SERVERS, &user, Some(NODES), &[&names[0], &names[1]])
        };
        assert_eq!(answer(&with("10.0.0.21"), "work-1", "10.0.0.21"), Ok(()));
        assert!(answer(&with("10.0.0.29"), "work-1", "10.0.0.21").is_err());
        // Another kubelet that claims this address does not keep the node from its certificate.
        assert_eq!(answer(&with("10.0.0.21"), "work-2", "10.0.0.22"), Ok(()));
    }
}
