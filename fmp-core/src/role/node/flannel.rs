//! flanneld: the network of the pods on a node, and the routes to pods on other nodes.
//!
//! flanneld learns the routes from Node objects, so FMP changes nothing on other hosts when a node is added.

use super::super::{
    common::{Common, HTTP2_HEALTH},
    kubeconfig::Client,
    node::kubelet,
    objects,
    paths::{
        self, FLANNEL_CONFIG as CONFIG, key,
        unit::{BALANCER, CONTAINERD, FLANNELD as UNIT, HOST, KUBELET},
    },
    pki::{Pair, Subject},
    programs,
    recipe::Recipe,
    service::{RESTART_DELAY, Ready, Service, ServiceKind, restart},
    this_node::ThisNode,
};
use crate::{
    net::Cidr,
    resource::Input,
    spec::{NetworkMode, SettingsVersion},
};

/// The time in seconds between two checks of flanneld's iptables rules. It is the same as with kube-proxy. With the
/// default of 5 s, the checks cause most of the load of an idle work node.
const RULES_CHECK_INTERVAL_S: u32 = 30;

/// The MTU in bytes of pods with VXLAN: the 1500 bytes of an Ethernet frame minus VXLAN's headers.
const VXLAN_MTU: u32 = 1450;

/// The command that switches off checksums by the network card for VXLAN packets. Some network cards and kernels write wrong
/// checksums, and other nodes then drop the packets (<https://github.com/flannel-io/flannel/issues/1279>).
const CHECKSUMS_OFF: &str = "/sbin/ethtool -K flannel.1 tx-checksum-ip-generic off";

/// Adds flanneld and its configuration to a recipe.
pub(super) fn add(recipe: &mut Recipe<'_>, common: &Common<'_>) {
    recipe.add_file(CONFIG, config(common));
    let (mode, settings) = (common.spec.network.mode, common.spec.settings);
    let network_file = format!("{}/{}", paths::pod_networks(mode, settings), paths::OWN_POD_NETWORK);
    // containerd watches the directory of this file. The file may exist before flanneld runs. Pods on the same node can
    // reach each other then.
    recipe.add_file_per_node(&network_file, move |node| network(mode, settings, node));

    let program = common.programs.path(programs::FLANNELD);
    let mut inputs = vec![restart(program), restart(paths::NODE_ENV), restart(CONFIG)];
    let (kubeconfig, files) = client(recipe, common);
    inputs.extend(files);
    let unit = service(common, program, kubeconfig, inputs).add(recipe);
    recipe.needs(&unit, &key::unit(HOST));
    recipe.needs(&unit, &key::unit(BALANCER));
    // flanneld ends at once if the Node object has no pod range.
    recipe.needs(&unit, key::NODE_OBJECT);
    recipe.needs(&key::unit(KUBELET), &key::file(&network_file));
    if settings >= SettingsVersion::V2 {
        // If containerd starts to read another folder, the file is already there.
        recipe.needs(&key::unit(CONTAINERD), &key::file(&network_file));
    }
}

/// The kubeconfig of flanneld, and the files that flanneld reads because of it.
///
/// flanneld lists all Nodes, and writes its address into the status of its own Node. Since version 2 of the settings it
/// is the same client as the kubelet on its node, which may do exactly this (see `Minor::binds_node_readers`). Before, all nodes had one client, which may
/// change the status of every Node.
fn client(recipe: &mut Recipe<'_>, common: &Common<'_>) -> (&'static str, Vec<Input>) {
    match common.spec.settings {
        SettingsVersion::V1 => {
            let (path, user) = ("/etc/kubernetes/flanneld.conf", objects::FLANNELD);
            let client = Client { path, user, pair: Pair::kubernetes("flanneld"), server: paths::api_endpoint() };
            (path, client.add(recipe, common, move |_| Subject::client(user)))
        }
        SettingsVersion::V2 | SettingsVersion::V3 => {
            let client = kubelet::client(common);
            (client.path, client.inputs(common))
        }
    }
}

fn service<'c>(common: &'c Common<'_>, program: &str, kubeconfig: &str, inputs: Vec<Input>) -> Service<'c> {
    let mut options = vec![format!("EnvironmentFile={}", paths::NODE_ENV), HTTP2_HEALTH.to_owned()];
    if common.spec.settings >= SettingsVersion::V2 && common.spec.network.mode == NetworkMode::Flannel {
        options.push(format!("ExecStartPost=-{CHECKSUMS_OFF}"));
    }
    Service {
        name: UNIT,
        about: "flanneld, routes to the pods of other nodes",
        documentation: "https://github.com/flannel-io/flannel",
        after: "fmp-host.service fmp-balancer.service",
        mounts: match common.spec.settings {
            SettingsVersion::V1 => "",
            // The certificate of the kubelet may be on the node's volume.
            SettingsVersion::V2 | SettingsVersion::V3 => &common.settings.directories.kubelet,
        },
        conditions: Vec::new(),
        kind: ServiceKind::Notify,
        restart_delay: RESTART_DELAY,
        options,
        command: vec![
            program.to_owned(),
            "--kube-subnet-mgr".to_owned(),
            format!("--kubeconfig-file={kubeconfig}"),
            format!("--net-config-path={CONFIG}"),
            "--iface=${NODE_IP}".to_owned(),
            "--ip-masq=true".to_owned(),
            format!("--iptables-resync={RULES_CHECK_INTERVAL_S}"),
        ],
        inputs,
        ready: Ready::UnitActive,
    }
}

fn config(common: &Common<'_>) -> String {
    let network = &common.spec.network;
    let backend = match network.mode {
        NetworkMode::Routed => r#"{ "Type": "host-gw" }"#,
        NetworkMode::Flannel | NetworkMode::External => r#"{ "Type": "vxlan", "Port": 8472 }"#,
    };
    format!("{{\n  \"Network\": \"{}\",\n  \"Backend\": {backend}\n}}\n", network.pods)
}

/// The configuration of the pods' network on a node. The addresses that pods have are stored in memory, because no pod
/// keeps its address after a reboot.
fn network(mode: NetworkMode, settings: SettingsVersion, node: &ThisNode<'_>) -> String {
    let mtu = match mode {
        NetworkMode::Flannel => format!("\n      \"mtu\": {VXLAN_MTU},"),
        NetworkMode::Routed | NetworkMode::External => String::new(),
    };
    // An earlier pod network may have left a bridge of the same name with another address. Without this setting, no pod
    // would start.
    let force_address = match settings {
        SettingsVersion::V1 => "",
        SettingsVersion::V2 | SettingsVersion::V3 => "\n      \"forceAddress\": true,",
    };
    let pods = node.pods.as_ref().map_or_else(String::new, Cidr::to_string);
    format!(
        r#"{{
  "cniVersion": "1.0.0",
  "name": "fmp",
  "plugins": [
    {{
      "type": "bridge",
      "bridge": "cni0",
      "isGateway": true,
      "isDefaultGateway": true,{force_address}
      "ipMasq": false,
      "hairpinMode": true,{mtu}
      "ipam": {{
        "type": "host-local",
        "ranges": [[{{ "subnet": "{pods}" }}]],
        "dataDir": "/run/fmp/cni"
      }}
    }},
    {{ "type": "portmap", "capabilities": {{ "portMappings": true }} }}
  ]
}}
"#
    )
}
