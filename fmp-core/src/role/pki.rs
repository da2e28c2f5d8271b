//! The certificates of the cluster: their content, names and paths. They are the same as with kubeadm.

use std::{collections::BTreeSet, net::Ipv4Addr, sync::Arc};

use super::this_node::ThisNode;
use crate::{
    resource::{Authority, CertificateRequest, Usage},
    spec::Spec,
};

/// The validity of a certificate in days: a year, as with kubeadm.
const VALIDITY_DAYS: u32 = 365;

/// The number of days before the end of its validity at which FMP renews a certificate. With two months it is enough to
/// run FMP every ten months.
const RENEW_DAYS: u32 = 60;

/// The paths of a certificate and of its private key.
#[derive(Debug, Clone)]
pub(super) struct Pair {
    pub(super) certificate: Arc<str>,
    pub(super) key: Arc<str>,
}

impl Pair {
    /// The pair of files `STEM.crt` and `STEM.key`.
    pub(super) fn at(stem: &str) -> Self {
        Self { certificate: format!("{stem}.crt").into(), key: format!("{stem}.key").into() }
    }

    /// The pair of files called `name` in kubeadm's directory.
    pub(super) fn kubernetes(name: &str) -> Self {
        Self::at(&format!("/etc/kubernetes/pki/{name}"))
    }
}

/// The subject of a certificate, with the certificate's purpose.
#[derive(Debug)]
pub(super) struct Subject {
    common_name: String,
    organizations: BTreeSet<String>,
    names: BTreeSet<String>,
    usage: Usage,
}

impl Subject {
    /// A client with this common name.
    pub(super) fn client(common_name: impl Into<String>) -> Self {
        let common_name = common_name.into();
        Self { common_name, organizations: BTreeSet::new(), names: BTreeSet::new(), usage: Usage::Client }
    }

    /// A server with this common name and these alternative names.
    pub(super) fn server(common_name: impl Into<String>, names: BTreeSet<String>) -> Self {
        Self { names, usage: Usage::Server, ..Self::client(common_name) }
    }

    /// A server that is also a client. An etcd member uses the same certificate for both purposes.
    pub(super) fn client_and_server(common_name: impl Into<String>, names: BTreeSet<String>) -> Self {
        Self { usage: Usage::ServerAndClient, ..Self::server(common_name, names) }
    }

    /// This subject as a member of `group`.
    pub(super) fn with_group(mut self, group: &str) -> Self {
        self.organizations.insert(group.to_owned());
        self
    }

    /// The content of a certificate for this subject that the authority `signer` signs.
    pub(super) fn signed_by(self, signer: Authority) -> CertificateRequest {
        let Self { common_name, organizations, names, usage } = self;
        CertificateRequest {
            signer,
            common_name,
            organizations,
            names,
            usage,
            days: VALIDITY_DAYS,
            renew_days: RENEW_DAYS,
        }
    }
}

/// A DNS name in the form that certificates use.
pub(super) fn dns(name: impl AsRef<str>) -> String {
    format!("DNS:{}", name.as_ref())
}

/// An IP address in the form that certificates use.
pub(super) fn ip(address: Ipv4Addr) -> String {
    format!("IP:{address}")
}

/// The node's name and address, for its certificates.
pub(super) fn node_names(node: &ThisNode<'_>) -> BTreeSet<String> {
    BTreeSet::from([dns(node.name.as_str()), ip(node.node.address)])
}

/// The node's name and address, and the name and address of the loopback interface.
pub(super) fn local_names(node: &ThisNode<'_>) -> BTreeSet<String> {
    let mut names = node_names(node);
    names.extend([dns("localhost"), ip(Ipv4Addr::LOCALHOST)]);
    names
}

/// All names and addresses at which clients connect to API servers. The name or address of the entrance is included as
/// soon as `cluster.toml` contains an entrance.
pub(super) fn apiserver_names(spec: &Spec) -> BTreeSet<String> {
    let domain = &spec.network.domain;
    let mut names = BTreeSet::from([
        dns("kubernetes"),
        dns("kubernetes.default"),
        dns("kubernetes.default.svc"),
        dns(format!("kubernetes.default.svc.{domain}")),
        ip(spec.network.kubernetes_service()),
    ]);
    if let Some((host, _)) = spec.api_entrance.server() {
        names.insert(host.parse().map_or_else(|_| dns(host), ip));
    }
    names
}

/// The certificate with which etcdctl connects to etcd.
pub(super) fn etcd_client() -> Pair {
    Pair::kubernetes("etcd/healthcheck-client")
}
