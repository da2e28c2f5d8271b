//! Kubeconfigs with which programs connect to the API. They contain the paths of certificates and keys, never a key
//! itself.

use super::{
    common::{Common, yaml_name},
    pki::{Pair, Subject},
    recipe::Recipe,
    service::{reread, restart},
    this_node::ThisNode,
};
use crate::resource::{Authority, Input};

/// A program that connects to the API.
pub(super) struct Client {
    /// The path of the program's kubeconfig.
    pub(super) path: &'static str,
    /// The name of the user in the kubeconfig.
    pub(super) user: &'static str,
    /// The program's client certificate and its key.
    pub(super) pair: Pair,
    /// The URL at which the program reaches the API.
    pub(super) server: &'static str,
}

impl Client {
    /// Adds the client's certificate and kubeconfig to a recipe. Returns the files that the program reads.
    pub(super) fn add<'a>(
        &self,
        recipe: &mut Recipe<'a>,
        common: &Common<'_>,
        subject: impl Fn(&ThisNode<'_>) -> Subject + 'a,
    ) -> Vec<Input> {
        recipe.add_certificate(&self.pair, Authority::Cluster, subject);
        recipe.add_file_with_mode(self.path, 0o600, self.text(common));
        recipe.needs_trusted_file(self.path, common.spec.trusted_file(Authority::Cluster));
        self.inputs(common)
    }

    /// The files that the client reads.
    ///
    /// The library client-go reads certificate and key again at each TLS handshake, and closes connections that use the
    /// old ones. It reads the certificate authority only once, as of Kubernetes 1.29
    /// ([`transport`](https://github.com/kubernetes/kubernetes/blob/v1.29.15/staging/src/k8s.io/client-go/transport/transport.go)).
    pub(super) fn inputs(&self, common: &Common<'_>) -> Vec<Input> {
        vec![
            restart(self.path),
            restart(common.trusted(Authority::Cluster)),
            reread(self.pair.certificate.clone()),
            reread(self.pair.key.clone()),
        ]
    }

    fn text(&self, common: &Common<'_>) -> String {
        let Self { user, pair: Pair { certificate, key }, server, .. } = self;
        let (cluster, authority) = (&common.spec.name, common.trusted(Authority::Cluster));
        let quoted = yaml_name(cluster);
        format!(
            "\
apiVersion: v1
kind: Config
clusters:
  - name: {quoted}
    cluster:
      certificate-authority: {authority}
      server: {server}
users:
  - name: {user}
    user:
      client-certificate: {certificate}
      client-key: {key}
contexts:
  - name: {user}@{cluster}
    context:
      cluster: {quoted}
      user: {user}
current-context: {user}@{cluster}
"
        )
    }
}
