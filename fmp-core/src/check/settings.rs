//! Reports settings that programs accept but that harm the cluster. These are node ports that the cluster itself uses, nodes that
//! have the name of a server, and OIDC users who can get the name of a cluster program.
//!
//! A new cluster or node with such an error is not installed. In a running cluster the doctor reports it.

use super::{CLUSTER, finding};
use crate::{
    Finding, Severity, ports,
    role::is_server_name,
    spec::{Spec, node_ports, reachable_name},
};

/// The name of the findings of this module.
const CHECK: &str = "settings";

pub(super) fn harmful(spec: &Spec) -> Vec<Finding> {
    let error = |(message, fix): (String, &str)| finding(CLUSTER, CHECK, Severity::Error, message, fix.to_owned());
    let warning = |(message, fix): (String, &str)| finding(CLUSTER, CHECK, Severity::Warning, message, fix.to_owned());
    let errors = service_ports(spec).into_iter().map(error).chain(node_names(spec));
    errors.chain(groups(spec).into_iter().chain(users(spec)).map(warning)).collect()
}

/// Reports ports of Services that programs of the cluster use. kube-proxy would send their connections to the pods of a Service.
fn service_ports(spec: &Spec) -> Option<(String, &'static str)> {
    let flags = &spec.apiserver.flags;
    let wanted = node_ports(flags).filter(|_| flags.contains_key("service-node-port-range"))?;
    let overlaps = |(taken, _): &(std::ops::RangeInclusive<u16>, &str)| {
        taken.start() <= wanted.end() && wanted.start() <= taken.end()
    };
    let (taken, purpose) = ports::on_nodes(spec).into_iter().find(overlaps)?;
    let port = taken.start().max(wanted.start());
    let message = format!("`service-node-port-range` lets a Service take port {port}, which is for {purpose}");
    Some((message, "write a range without it under [apiserver.flags], such as `\"30000-32767\"`, or remove the flag"))
}

/// Reports nodes with the name of a server. The certificate of such a node's kubelet is valid for this server.
fn node_names(spec: &Spec) -> impl Iterator<Item = Finding> {
    spec.nodes.keys().filter(|name| is_server_name(spec, name.as_str())).map(|name| {
        let message =
            format!("the node {name} has the name of a server, and its certificate lets it act as this server");
        finding(name.as_str(), CHECK, Severity::Error, message, "give the node another name".to_owned())
    })
}

/// Reports that the identity provider can put people into groups of the cluster, such as the administrators.
fn groups(spec: &Spec) -> Option<(String, &'static str)> {
    let flag = |name| spec.apiserver.flags.get(name).map(String::as_str);
    flag("oidc-groups-claim")?;
    let group =
        reachable_name(flag("oidc-groups-prefix").unwrap_or_default(), "system:masters", "kubeadm:cluster-admins")?;
    let message = format!("the identity provider can make anyone an administrator, by the group `{group}`");
    Some((
        message,
        "write `groups-prefix = \"oidc:\"` under [apiserver.oidc], and put it before the groups in your RoleBindings",
    ))
}

/// Reports that the identity provider can give people the names of the cluster's programs. An e-mail address can't be such a
/// name.
fn users(spec: &Spec) -> Option<(String, &'static str)> {
    let flag = |name| spec.apiserver.flags.get(name).map(String::as_str);
    let prefix = flag("oidc-username-prefix")?;
    let is_address = prefix == "-" && flag("oidc-username-claim") == Some("email");
    let prefix = if prefix == "-" { "" } else { prefix };
    let user = reachable_name(prefix, "system:kube-controller-manager", "kubeadm:").filter(|_| !is_address)?;
    let message = format!("the identity provider can give people the names of programs, such as `{user}`");
    Some((
        message,
        "write `username-prefix = \"oidc:\"` under [apiserver.oidc], and put it before the users in your RoleBindings",
    ))
}
