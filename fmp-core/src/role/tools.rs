//! Tools for administrators on main nodes: the administrator's kubeconfig, and scripts that call kubectl, etcdctl,
//! crictl and ctr with the right settings.

use super::{
    common::Common,
    kubeconfig::Client,
    minor::Administrator,
    objects::CLUSTER_ADMINS,
    paths,
    pki::{self, Pair, Subject},
    recipe::Recipe,
};
use crate::resource::Authority;

/// The path of the script that calls etcdctl with the endpoint and the certificates of its node.
pub(super) const ETCDCTL: &str = "/usr/local/bin/etcdctl";

/// The group to which every API server allows everything, without any binding.
const MASTERS: &str = "system:masters";

/// Adds the tools to the recipe of main nodes.
pub(super) fn add<'a>(recipe: &mut Recipe<'a>, common: &'a Common<'_>) {
    let group = match common.minor.administrator {
        Administrator::Master => MASTERS,
        Administrator::Bound => {
            let super_admin = super_admin();
            super_admin.add(recipe, common, |_| Subject::client("kubernetes-super-admin").with_group(MASTERS));
            CLUSTER_ADMINS
        }
    };
    admin().add(recipe, common, move |_| Subject::client("kubernetes-admin").with_group(group));
    for (name, setting) in [
        ("kubectl", format!("export KUBECONFIG=\"${{KUBECONFIG:-{}}}\"\n", paths::ADMIN_CONF)),
        ("etcdctl", etcdctl_environment(common)),
        ("ctr", containerd_environment()),
        ("crictl", String::new()),
    ] {
        if let Some(program) = common.programs.find(name) {
            let text = format!(
                "#!/bin/sh\n# {name} of this cluster's bundle, set up.\n{setting}exec {} \"$@\"\n",
                program.path
            );
            recipe.add_file_with_mode(&format!("/usr/local/bin/{name}"), 0o755, text);
        }
    }
    recipe.needs_trusted_file(ETCDCTL, common.spec.trusted_file(Authority::Etcd));
}

/// The paths of the files with which FMP uses the API on a main node. They give all rights without any binding.
pub(super) fn administration(administrator: Administrator) -> [String; 2] {
    let client = match administrator {
        Administrator::Master => admin(),
        Administrator::Bound => super_admin(),
    };
    [client.path.to_owned(), client.pair.certificate.to_string()]
}

fn admin() -> Client {
    let pair = Pair::kubernetes("admin");
    Client { path: paths::ADMIN_CONF, user: "kubernetes-admin", pair, server: paths::api_endpoint() }
}

fn super_admin() -> Client {
    Client {
        path: "/etc/kubernetes/super-admin.conf",
        user: "kubernetes-super-admin",
        pair: Pair::kubernetes("super-admin"),
        server: paths::api_endpoint(),
    }
}

fn etcdctl_environment(common: &Common<'_>) -> String {
    let Pair { certificate, key } = pki::etcd_client();
    let trust = common.trusted(Authority::Etcd);
    format!(
        "\
export ETCDCTL_ENDPOINTS=\"${{ETCDCTL_ENDPOINTS:-https://127.0.0.1:2379}}\"
export ETCDCTL_CACERT={trust} ETCDCTL_CERT={certificate} ETCDCTL_KEY={key}
"
    )
}

fn containerd_environment() -> String {
    let socket = paths::CONTAINERD_SOCKET;
    format!("export CONTAINERD_ADDRESS={socket} CONTAINERD_NAMESPACE=\"${{CONTAINERD_NAMESPACE:-k8s.io}}\"\n")
}
