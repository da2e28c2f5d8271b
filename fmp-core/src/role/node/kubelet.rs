//! The kubelet of each node. All nodes with the same role have the same configuration, unless their pod ranges have
//! different sizes.

use std::{collections::BTreeMap, fmt::Write as _};

use super::super::{
    common::{CIPHERS, Common, HTTP2_HEALTH, yaml_name},
    kubeconfig::Client,
    minor::RuntimeEndpoint,
    paths::{
        self, key,
        unit::{BALANCER, CONTAINERD, KUBELET as UNIT},
    },
    pki::{self, Pair, Subject},
    recipe::Recipe,
    service::{RESTART_DELAY, Ready, Service, ServiceKind, restart},
};
use crate::{
    net::Cidr,
    profile::KernelIs,
    resource::{Authority, Input, Text},
    spec::{NetworkMode, Role, SettingsVersion, Volumes},
    tree::Tree,
};

/// A link to the file with the host's real DNS servers, not to the file that names a local stub resolver. The unit
/// `fmp-host.service` creates the link.
const RESOLVER_CONFIG: &str = "/run/fmp/resolv.conf";

/// The file that sets how long a shutdown of the host waits for the kubelet. Its name sorts after the files of other
/// packages, such as Ubuntu's unattended-upgrades, which allow less time. With less time the kubelet would not stop
/// pods gracefully (<https://github.com/kubernetes/kubernetes/issues/102818>).
const LOGIND_CONFIG: &str = "/etc/systemd/logind.conf.d/zz-fmp.conf";

/// The number of addresses in a node's pod range that no pod gets: the network address, the address of the bridge and
/// the broadcast address.
const RESERVED_ADDRESSES: u32 = 3;

/// The field for the largest number of pods. A small pod range allows fewer pods than the user's value.
const MAX_PODS: &str = "maxPods";

/// The largest number of processes and threads in a pod since version 2 of the settings: a quarter of what Linux allows
/// by default. A pod that starts more and more processes then leaves enough to the others.
const MAX_PROCESSES_OF_POD: u32 = 8192;

/// The kubelet as a client of the API. The plug-in `NodeRestriction` lets this client change only its own Node.
pub(super) fn client(common: &Common<'_>) -> Client {
    Client {
        path: "/etc/kubernetes/kubelet.conf",
        user: "system:node",
        pair: Pair::at(&format!("{}/pki/kubelet-client", common.settings.directories.kubelet)),
        server: paths::api_endpoint(),
    }
}

/// Adds the kubelet to the recipe of `role`.
pub(super) fn add<'a>(recipe: &mut Recipe<'a>, common: &'a Common<'_>, role: Role) {
    let root = &common.settings.directories.kubelet;
    let serving = Pair::at(&format!("{root}/pki/kubelet"));
    recipe.add_certificate(&serving, Authority::Cluster, |node| {
        Subject::server(format!("system:node:{}", node.name), pki::node_names(node)).with_group("system:nodes")
    });
    let config = format!("{root}/config.yaml");
    file(recipe, common, role, &config, &serving);
    let mut inputs = vec![restart(common.programs.path("kubelet")), restart(paths::NODE_ENV), restart(config.as_str())];
    let grace_s = common.settings.shutdown_grace_s;
    if grace_s > 0 {
        recipe.add_file(LOGIND_CONFIG, format!("[Login]\nInhibitDelayMaxSec={grace_s}\n"));
        inputs.push(restart(LOGIND_CONFIG));
    }
    inputs.extend(
        client(common).add(recipe, common, |node| {
            Subject::client(format!("system:node:{}", node.name)).with_group("system:nodes")
        }),
    );
    // Up to Kubernetes 1.30, the kubelet reads its serving certificate only when it starts.
    inputs.extend([restart(serving.certificate), restart(serving.key)]);
    let mounts = mounts(common, role);
    let unit = service(common, &config, &mounts, inputs).add(recipe);
    recipe.needs(&unit, &key::unit(CONTAINERD));
    recipe.needs(&unit, &key::unit(BALANCER));
    recipe.needs(&unit, &key::image(&common.programs.pause.reference));
    // A kubelet that finds no Node object creates one, but without the pod range, labels and taints that FMP sets.
    recipe.needs(&unit, key::NODE_OBJECT);
}

/// Adds the kubelet's configuration. All nodes for which the user sets no field, and whose part of the pod range has the usual
/// size, share one text. Nodes that joined while another size was usual keep their part, and the limit for the number of pods
/// that fits it.
fn file<'a>(recipe: &mut Recipe<'a>, common: &'a Common<'_>, role: Role, path: &str, serving: &Pair) {
    let usual = common.spec.network.node_prefix;
    let no_fields = BTreeMap::new();
    let (shared, serving) = (Text::new(text(common, role, serving, usual, &no_fields)), serving.clone());
    recipe.add_file_per_node(path, move |node| {
        let (prefix, fields) = (node.pods.map_or(usual, Cidr::prefix), &node.node.kubelet);
        if prefix == usual && fields.is_empty() {
            shared.clone()
        } else {
            Text::new(text(common, role, &serving, prefix, fields))
        }
    });
}

/// The directories that must be mounted before the kubelet starts. Otherwise pods would write into directories that the
/// mount then hides.
fn mounts(common: &Common<'_>, role: Role) -> String {
    let root = &common.settings.directories.kubelet;
    match (&common.spec.components.volumes, &common.spec.storage, role) {
        (Volumes::LocalPath { directory }, Some(_), Role::Work) => format!("{root} {directory}"),
        (Volumes::LocalPath { .. } | Volumes::None, _, Role::Main | Role::Work | Role::Images) => root.clone(),
    }
}

fn service<'c>(common: &Common<'_>, config: &str, mounts: &'c str, inputs: Vec<Input>) -> Service<'c> {
    let root = &common.settings.directories.kubelet;
    let mut command = vec![
        common.programs.path("kubelet").to_owned(),
        format!("--config={config}"),
        "--kubeconfig=/etc/kubernetes/kubelet.conf".to_owned(),
        format!("--root-dir={root}"),
        "--node-ip=${NODE_IP}".to_owned(),
        "--hostname-override=${NODE_NAME}".to_owned(),
    ];
    if common.node_minor.has_pause_flag {
        // By this flag the kubelet knows the pause image, which it must not delete when it frees space. Later kubelets see that
        // the image is pinned.
        command.push(format!("--pod-infra-container-image={}", common.programs.pause.reference));
    }
    match common.node_minor.runtime_endpoint {
        RuntimeEndpoint::Flag => {
            command.push(format!("--container-runtime-endpoint=unix://{}", paths::CONTAINERD_SOCKET));
        }
        RuntimeEndpoint::Config => {}
    }
    let mut options = vec![
        format!("EnvironmentFile={}", paths::NODE_ENV),
        HTTP2_HEALTH.to_owned(),
        "Delegate=yes".to_owned(),
        "KillMode=process".to_owned(),
        "CPUAccounting=yes".to_owned(),
        "MemoryAccounting=yes".to_owned(),
    ];
    options.extend(common.oom_score_line(-999));
    Service {
        name: UNIT,
        about: "kubelet, the node's agent",
        documentation: "https://kubernetes.io/docs/reference/command-line-tools-reference/kubelet/",
        after: "fmp-host.service containerd.service fmp-balancer.service",
        mounts,
        conditions: Vec::new(),
        kind: ServiceKind::Simple,
        restart_delay: RESTART_DELAY,
        options,
        command,
        inputs,
        ready: match common.spec.network.mode {
            // The user may install the pod network later, and the pod network may need a running kubelet. So FMP does
            // not wait until the Node is ready.
            NetworkMode::External => Ready::Listening(10250),
            NetworkMode::Routed | NetworkMode::Flannel => Ready::NodeReady,
        },
    }
}

/// The text of the configuration. `fields` are those that the user has set.
fn text(common: &Common<'_>, role: Role, serving: &Pair, prefix: u8, fields: &BTreeMap<String, Tree>) -> String {
    let mut text = String::from("apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n");
    text += &identity(common, serving);
    text += &limits(common, role, max_pods(common, prefix, fields));
    if common.spec.settings >= SettingsVersion::V2 {
        _ = writeln!(text, "seccompDefault: true\npodPidsLimit: {MAX_PROCESSES_OF_POD}");
    }
    match common.node_minor.runtime_endpoint {
        RuntimeEndpoint::Flag => {}
        RuntimeEndpoint::Config => {
            _ = writeln!(text, "containerRuntimeEndpoint: unix://{}", paths::CONTAINERD_SOCKET);
        }
    }
    // Machines that share a kernel have no choice of their cgroups.
    if common.node_minor.refuses_cgroup_v1 && common.profile.host.kernel_is == KernelIs::Shared {
        text += "failCgroupV1: false\n";
    }
    if fields.is_empty() { text } else { with_fields(&text, fields) }
}

/// The configuration `text` with other values for `fields`. The comments of `text` are left out, because they explain
/// FMP's values. JSON is valid YAML.
fn with_fields(text: &str, fields: &BTreeMap<String, Tree>) -> String {
    let replacing = || fields.iter().filter(|(name, _)| *name != MAX_PODS);
    let mut is_replaced = false;
    let mut with_fields = String::new();
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        if !line.starts_with(' ') {
            is_replaced = replacing().any(|(name, _)| line.split(':').next() == Some(name.as_str()));
        }
        if !is_replaced {
            with_fields.extend([line, "\n"]);
        }
    }
    replacing().for_each(|(name, value)| _ = writeln!(with_fields, "{name}: {}", value.line()));
    with_fields
}

/// The largest number of pods on a node whose part of the pod range has this prefix length.
fn max_pods(common: &Common<'_>, prefix: u8, fields: &BTreeMap<String, Tree>) -> u32 {
    let addresses = 1_u32.checked_shl(32 - u32::from(prefix)).unwrap_or(u32::MAX);
    let wanted = match fields.get(MAX_PODS) {
        Some(Tree::Whole(pods)) => u32::try_from(*pods).unwrap_or(u32::MAX),
        _ => common.settings.max_pods,
    };
    wanted.min(addresses.saturating_sub(RESERVED_ADDRESSES))
}

/// The settings for access to the kubelet's API, and for the DNS of pods.
fn identity(common: &Common<'_>, serving: &Pair) -> String {
    let (network, trust, ciphers) = (&common.spec.network, common.trusted(Authority::Cluster), ciphers(common));
    let (dns, domain, Pair { certificate, key }) = (network.cluster_dns(), yaml_name(&network.domain), serving);
    format!(
        "\
authentication:
  anonymous:
    enabled: false
  webhook:
    enabled: true
  x509:
    clientCAFile: {trust}
authorization:
  mode: Webhook
tlsCertFile: {certificate}
tlsPrivateKeyFile: {key}
tlsMinVersion: VersionTLS12
tlsCipherSuites: [{ciphers}]
rotateCertificates: false
serverTLSBootstrap: false
readOnlyPort: 0
healthzBindAddress: 127.0.0.1
registerNode: true
clusterDNS: [{dns}]
clusterDomain: {domain}
resolvConf: {RESOLVER_CONFIG}
"
    )
}

/// The allowed cipher suites. The CIS Kubernetes Benchmark does not list those with `ChaCha20` under their present names.
fn ciphers(common: &Common<'_>) -> String {
    let is_listed = |name: &&str| common.spec.settings < SettingsVersion::V2 || !name.contains("CHACHA20");
    CIPHERS.into_iter().filter(is_listed).collect::<Vec<_>>().join(", ")
}

/// The limits and reserved resources of a node with at most `pods` pods.
fn limits(common: &Common<'_>, role: Role, pods: u32) -> String {
    let settings = common.settings;
    let (reserved, driver) = (settings.reserved(role), settings.cgroup_driver.as_str());
    let mut text = format!(
        "\
cgroupDriver: {driver}
failSwapOn: {}
localStorageCapacityIsolation: {}
maxPods: {pods}
shutdownGracePeriod: {}s
shutdownGracePeriodCriticalPods: {}s
containerLogMaxSize: {}Mi
containerLogMaxFiles: {}
# Images go before their disk's eviction threshold is near.
imageGCHighThresholdPercent: 80
imageGCLowThresholdPercent: 70
systemReserved:
  cpu: {}m
  memory: {}Mi
evictionHard:
",
        settings.fail_swap_on,
        settings.local_storage_capacity_isolation,
        settings.shutdown_grace_s,
        settings.shutdown_grace_critical_s,
        settings.container_log_max_mb,
        settings.container_log_max_files,
        reserved.cpu_milli,
        reserved.memory_mb,
    );
    for (signal, threshold) in &settings.eviction_hard {
        _ = writeln!(text, "  {signal}: \"{threshold}\"");
    }
    text
}
