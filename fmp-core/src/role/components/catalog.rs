//! The list of components: the manifests of each, the condition under which a cluster gets it, and the settings that
//! FMP writes into its manifests.
//!
//! The manifests are plain YAML files below `fmp-core/components/`. They are written for a cluster with several work
//! nodes. Each `image` in them is the name of an image in the bundle. FMP replaces this name by the image's reference,
//! and adapts node labels and the number of replicas to the cluster. The component's `edit` function writes all other
//! settings.

use std::{collections::BTreeMap, net::Ipv4Addr, sync::LazyLock};

use super::{Component, ImagePlace, objects, shared};
use crate::{
    manifest::{
        is_workload,
        layout::{self, Layout, Manifest, Manifests},
    },
    net::AddressRange,
    node::Role,
    paths::POD_VOLUMES,
    resource::{Authority, Image, Object},
    role::objects::{CONTROL_PLANE, WORKER},
    spec::{AppsBalancer, AppsEntrance, Dns, Ingress, Metrics, SettingsVersion, Spec, Volumes},
    tree::Tree,
};

/// The annotation of pods with the numbers of the authorities that the cluster trusts.
const AUTHORITIES: &str = "fmp.io/authorities";

/// A component that FMP can install.
pub(super) struct ComponentSource {
    files: LazyLock<Files>,
    /// The network policies of the component's pods. Only clusters that enforce policies get them.
    policies: LazyLock<Files>,
    /// Whether a cluster with this specification gets the component.
    is_wanted: fn(&Spec) -> bool,
    /// Writes the cluster's settings into the component's manifests.
    edit: fn(&Spec, &mut Manifests),
}

/// The content of a component's manifest files.
struct Files {
    manifests: Manifests,
    /// The component's images, by their names in the bundle.
    images: BTreeMap<String, ImagePlace>,
}

/// Includes the files of a folder below `fmp-core/components/`. They are parsed when they are needed for the first
/// time.
macro_rules! files {
    ($folder:literal: $($file:literal),+) => {
        LazyLock::new(|| {
            Files::read(&[$(include_str!(concat!("../../../components/", $folder, "/", $file, ".yaml"))),+])
        })
    };
}

/// All components that FMP can install.
static COMPONENTS: [ComponentSource; 6] = [
    ComponentSource {
        files: files!("coredns": "access", "coredns"),
        policies: files!("coredns": "policy"),
        is_wanted: |spec| matches!(spec.components.dns, Dns::Coredns { .. }),
        edit: coredns,
    },
    ComponentSource {
        files: files!("metrics-server": "access", "metrics-server"),
        policies: files!("metrics-server": "policy"),
        is_wanted: |spec| spec.components.metrics == Metrics::MetricsServer,
        edit: |_, _| {},
    },
    ComponentSource {
        files: files!("local-path-provisioner": "access", "local-path-provisioner", "storage-class", "helper-pod"),
        policies: files!("local-path-provisioner": "policy"),
        is_wanted: |spec| has_volumes(spec) && spec.settings == SettingsVersion::V1,
        edit: local_path,
    },
    ComponentSource {
        files: files!(
            "local-path-provisioner":
            "settings-2/access", "settings-2/local-path-provisioner", "storage-class", "helper-pod"
        ),
        policies: files!("local-path-provisioner": "policy", "settings-2/policy"),
        is_wanted: |spec| has_volumes(spec) && spec.settings >= SettingsVersion::V2,
        edit: local_path,
    },
    ComponentSource {
        files: files!("traefik": "access", "traefik"),
        policies: files!("traefik": "policy"),
        is_wanted: |spec| spec.components.ingress == Ingress::Traefik,
        edit: traefik,
    },
    ComponentSource {
        files: files!("metallb": "access", "kinds", "controller"),
        policies: files!("metallb": "policy"),
        is_wanted: |spec| !spec.apps_entrance.services().is_empty(),
        edit: metallb,
    },
];

fn has_volumes(spec: &Spec) -> bool {
    matches!(spec.components.volumes, Volumes::LocalPath { .. })
}

/// The components that a cluster with this specification gets.
pub(super) fn wanted_components(spec: &Spec) -> impl Iterator<Item = &'static ComponentSource> {
    COMPONENTS.iter().filter(|component| (component.is_wanted)(spec))
}

impl Files {
    fn read(files: &[&str]) -> Self {
        let manifests = layout::shipped(files);
        let images = manifests.values().map(Manifest::object).flat_map(|object| {
            let place = place_of_pods(&object);
            objects::pods(&object).images.into_iter().map(move |name| (name, place))
        });
        Self { images: images.collect(), manifests }
    }
}

impl ComponentSource {
    /// The component's images, by their names in the bundle, each with the nodes that need it.
    pub(super) fn images(&self) -> impl Iterator<Item = (&String, &ImagePlace)> {
        self.files.images.iter()
    }

    /// The component's objects for one cluster. `images` are the images of the bundle, by their names there.
    pub(super) fn objects(&self, spec: &Spec, images: &BTreeMap<String, (Image, ImagePlace)>) -> Component {
        let role = spec.component_role();
        let nodes = spec.of_role(role).count();
        let mut all = self.files.manifests.clone();
        for manifest in all.values_mut() {
            match role {
                Role::Main => manifest.rename(WORKER, CONTROL_PLANE),
                Role::Work | Role::Images => {}
            }
            if is_workload(manifest.kind()) {
                self.images().for_each(|(name, _)| manifest.rename(name, &images[name].0.reference));
                limit_replicas(manifest.edit(), nodes);
                // Programs read the authorities that they trust only when they start. So pods are replaced when this list changes.
                if let Some(trusted) = spec.trusted_file(Authority::Cluster) {
                    let numbers: Vec<String> = trusted.iter().map(|each| each.number().to_string()).collect();
                    manifest.edit().annotate_pods(AUTHORITIES, numbers.join(" "));
                }
            }
        }
        (self.edit)(spec, &mut all);
        if spec.enforces_policies {
            all.extend(self.policies.manifests.clone());
        }
        let (workloads, prerequisites) =
            all.values().map(Manifest::object).partition(|object| is_workload(object.kind()));
        Component { prerequisites, workloads }
    }
}

/// The nodes on which the pods of a component's object run.
fn place_of_pods(object: &Object) -> ImagePlace {
    match object.tree().at(["spec", "template", "spec", "nodeSelector", CONTROL_PLANE]) {
        Some(_) => ImagePlace::Mains,
        None => ImagePlace::ComponentNodes,
    }
}

/// Limits the replicas of a workload to the number of nodes, if no two of its pods may run on the same node.
fn limit_replicas(workload: &mut Layout, nodes: usize) {
    let nodes = i64::try_from(nodes).unwrap_or(i64::MAX);
    let has_anti_affinity = workload.find("/spec/template/spec/affinity/podAntiAffinity").is_some();
    match workload.find("/spec/replicas") {
        Some(Layout::Scalar(Tree::Whole(replicas))) if has_anti_affinity && *replicas > nodes => *replicas = nodes,
        _ => return,
    }
    // With a single node, the old pod stays until its successor is ready. Both have to run on the same node.
    if nodes < 2 {
        *workload.at("/spec/strategy/rollingUpdate/maxUnavailable") = Layout::Scalar(Tree::Whole(0));
        workload.at("/spec/template/spec").remove("affinity");
    }
}

/// The content of the manifest with this key, for changes.
///
/// # Panics
/// If the component has no such manifest. The manifests and the code that edits them then contradict each other.
fn edit<'m>(manifests: &'m mut Manifests, key: &str) -> &'m mut Layout {
    manifests.get_mut(key).unwrap_or_else(|| panic!("a component has no {key}")).edit()
}

/// The configuration of `CoreDNS` for a cluster that does not resolve names outside the cluster.
const ISOLATED: &str = include_str!("../../../components/coredns/Corefile.isolated");

/// The number of nodes for each pod of `CoreDNS`, as in Kubernetes' own
/// [autoscaler for DNS](https://kubernetes.io/docs/tasks/administer-cluster/dns-horizontal-autoscaling/).
const NODES_PER_DNS_POD: usize = 16;

fn coredns(spec: &Spec, manifests: &mut Manifests) {
    // The manifest has two pods. Clusters with earlier settings keep them, so that they stay in sync.
    let pods = spec.of_role(spec.component_role()).count().div_ceil(NODES_PER_DNS_POD);
    if pods > 2 && spec.settings >= SettingsVersion::V3 {
        *edit(manifests, "Deployment/kube-system/coredns").at("/spec/replicas") =
            Layout::Scalar(Tree::Whole(i64::try_from(pods).unwrap_or(i64::MAX)));
    }
    *edit(manifests, "Service/kube-system/kube-dns").text_at("/spec/clusterIP") =
        spec.network.cluster_dns().to_string();
    let text = edit(manifests, "ConfigMap/kube-system/coredns").text_at("/data/Corefile");
    match &spec.components.dns {
        Dns::Coredns { forward: Some(servers) } if servers.is_empty() => ISOLATED.clone_into(text),
        Dns::Coredns { forward: Some(servers) } => *text = text.replace("/etc/resolv.conf", &joined(servers, " ")),
        Dns::Coredns { forward: None } | Dns::None => {}
    }
    *text = text.replace("cluster.local", &spec.network.domain);
}

fn local_path(spec: &Spec, manifests: &mut Manifests) {
    // The provisioner creates the helper pod itself, in a namespace that it chooses. So this manifest is no object to
    // apply, but a part of the provisioner's configuration.
    let helper = manifests.remove("Pod/kube-system/helper-pod");
    let data = edit(manifests, "ConfigMap/kube-system/local-path-config").at("/data");
    if let Some(mut helper) = helper {
        helper.edit().at("/metadata").remove("namespace");
        *data.text_at("/helperPod.yaml") = helper.object().manifest.text.to_string();
    }
    if let Volumes::LocalPath { directory } = &spec.components.volumes {
        let paths = data.text_at("/config.json");
        *paths = paths.replace(POD_VOLUMES, &directory_of_volumes(spec.settings, directory));
    }
    if let Some(volumes) = &spec.components.shared_volumes {
        let configuration = data.text_at("/config.json");
        *configuration = shared::configuration(spec, volumes, configuration);
        manifests.extend(shared::class(spec, volumes));
    }
}

/// The directory in which the provisioner makes volumes. The provisioner closes it to all users but root. `cluster.toml` may name a directory
/// that others use too, such as `/data`, so from version 3 of the settings on, volumes have a directory of their own in there.
fn directory_of_volumes(settings: SettingsVersion, directory: &str) -> String {
    if settings < SettingsVersion::V3 || directory == POD_VOLUMES {
        directory.to_owned()
    } else {
        format!("{}/fmp-volumes", directory.trim_end_matches('/'))
    }
}

fn metallb(spec: &Spec, manifests: &mut Manifests) {
    // MetalLB accepts a single address only in the form of a range.
    let range = |range: &AddressRange| Layout::from(format!("{}-{}", range.first(), range.last()));
    let pool = edit(manifests, "IPAddressPool.metallb.io/kube-system/entrance-apps");
    *pool.list_at("/spec/addresses") = spec.apps_entrance.services().iter().map(range).collect();
}

/// Adds Traefik's arguments for the entrance. One is the address that Traefik writes into the status of each Ingress.
/// Others are the load balancers that Traefik trusts when they name a client's address, by the PROXY protocol or in
/// headers.
fn traefik(spec: &Spec, manifests: &mut Manifests) {
    let endpoint = |what: &str, value: &str| format!("--providers.kubernetesingress.ingressendpoint.{what}={value}");
    let arguments = match &spec.apps_entrance {
        AppsEntrance::None => return,
        AppsEntrance::Keepalived(shared) => vec![endpoint("ip", &shared.address.to_string())],
        AppsEntrance::External(AppsBalancer { host, ports: _, proxies }) => {
            let what = if host.parse::<Ipv4Addr>().is_ok() { "ip" } else { "hostname" };
            let trust = |(point, how)| format!("--entrypoints.{point}.{how}.trustedips={}", joined(proxies, ","));
            let ways = ["web", "websecure"]
                .into_iter()
                .flat_map(|point| ["proxyprotocol", "forwardedheaders"].map(|how| (point, how)));
            let trusted = ways.filter(|_| !proxies.is_empty()).map(trust);
            [endpoint(what, host)].into_iter().chain(trusted).collect()
        }
    };
    let container = edit(manifests, "DaemonSet/kube-system/traefik").at("/spec/template/spec/containers/0");
    container.list_at("/args").extend(arguments.into_iter().map(Layout::from));
}

fn joined<'a>(addresses: impl IntoIterator<Item = &'a Ipv4Addr>, separator: &str) -> String {
    addresses.into_iter().map(Ipv4Addr::to_string).collect::<Vec<_>>().join(separator)
}
