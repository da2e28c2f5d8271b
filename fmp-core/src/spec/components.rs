//! `[components]`: programs that run on the cluster as pods, such as the DNS server and the ingress controller.
//!
//! The module `role/components` defines the objects and images of each component.

mod shared;

use std::{collections::BTreeMap, fmt::Write as _, net::Ipv4Addr};

use strum::{VariantArray, VariantNames};
use toml::Spanned;

pub use self::shared::SharedVolumes;
use super::{
    decode::Section,
    forms::{DIRECTORY, addresses},
    key::{Change, Key, Presence, Table, Type, Word},
    manifests::{self, Bundled},
    values::{self, MOST_SERVERS},
};

/// The programs that run on the cluster as pods, and the user's own Kubernetes objects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Components {
    /// The server for cluster DNS. Its address is [`Network::cluster_dns`](super::Network::cluster_dns).
    pub dns: Dns,
    /// The program that measures how much processor time and memory nodes and pods use.
    pub metrics: Metrics,
    /// The program that creates volumes when a pod claims one (`PersistentVolumeClaim`).
    pub volumes: Volumes,
    /// The file system for volumes that all nodes can use. It is set only with [`Volumes::LocalPath`].
    pub shared_volumes: Option<SharedVolumes>,
    /// The ingress controller, which passes HTTP requests from outside on to Services.
    pub ingress: Ingress,
    /// Folders with Kubernetes objects of the user, by the names that `cluster.toml` gives them.
    pub manifests: BTreeMap<String, Bundled>,
}

/// The server for cluster DNS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Dns {
    /// FMP installs `CoreDNS` from the bundle.
    Coredns {
        /// DNS servers for names outside the cluster. If `None`, `CoreDNS` asks the DNS servers of the node on which
        /// its pod runs. If the list is empty, such names are not resolved.
        forward: Option<Vec<Ipv4Addr>>,
    },
    /// FMP installs no DNS server.
    None,
}

/// The program that measures how much processor time and memory nodes and pods use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray, VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Metrics {
    /// FMP installs metrics-server from the bundle.
    MetricsServer,
    /// FMP installs no such program.
    None,
}

/// The program that creates volumes when a pod claims one (`PersistentVolumeClaim`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Volumes {
    /// FMP installs rancher's local-path-provisioner from the bundle. Each volume is a directory on the node of its
    /// pod, so the pod always has to run on that node.
    LocalPath {
        /// The absolute path under which each node keeps the directories of volumes. If the node has a volume, this
        /// path is on the node's volume.
        directory: String,
    },
    /// FMP installs no such program.
    None,
}

/// The ingress controller, which passes HTTP requests from outside on to Services.
#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Ingress {
    /// FMP installs Traefik from the bundle. Traefik listens at the ports 80 and 443 of each work node.
    Traefik,
    /// FMP installs no ingress controller.
    None,
}

/// The TCP ports at which the ingress controller listens on its node: HTTP and HTTPS.
pub const INGRESS_PORTS: [u16; 2] = [80, 443];

impl Ingress {
    /// The TCP ports at which the ingress controller listens on its node.
    pub(crate) const fn ports(self) -> &'static [u16] {
        match self {
            Self::Traefik => &INGRESS_PORTS,
            Self::None => &[],
        }
    }
}

impl Components {
    /// Appends the text from which the digest of `cluster.toml` is computed. A component that was added after the first
    /// release of FMP gets a line only if the file asks for the component. So the digests of older files stay the same.
    pub(super) fn write_for_digest(&self, text: &mut String) {
        let Self { dns, metrics, volumes, shared_volumes, ingress, manifests } = self;
        let mut line = |component: &str, value: &str| _ = writeln!(text, "components.{component} {value}");
        match dns {
            Dns::None => line("dns", "none"),
            Dns::Coredns { forward: None } => line("dns", "coredns"),
            Dns::Coredns { forward: Some(servers) } => line("dns", &format!("coredns {servers:?}")),
        }
        match metrics {
            Metrics::None => {}
            Metrics::MetricsServer => line("metrics", "metrics-server"),
        }
        match volumes {
            Volumes::None => {}
            Volumes::LocalPath { directory } => line("volumes", &format!("local-path {directory}")),
        }
        if let Some(SharedVolumes { source, filesystem, options, class }) = shared_volumes {
            line("volumes.shared", &format!("{source} {filesystem} {options} {class}"));
        }
        match ingress {
            Ingress::None => {}
            Ingress::Traefik => line("ingress", "traefik"),
        }
        manifests::write_for_digest(manifests, text);
    }
}

pub(super) const TABLES: &[Table] = &[DNS, METRICS, VOLUMES, shared::TABLE, INGRESS, manifests::MANIFESTS];

const DNS: Table = Table {
    path: "components.dns",
    required: false,
    about: "Cluster DNS: names of Services and pods.",
    example: "[components.dns]\nkind = \"coredns\"\nforward = [\"192.0.2.53\"]\n",
    keys: &[
        Key {
            name: "kind",
            takes: Type::Choice(&[
                Word { word: "coredns", about: "FMP installs CoreDNS" },
                Word { word: "none", about: "FMP installs no DNS server" },
            ]),
            presence: Presence::Default("\"coredns\""),
            only_for: &[],
            example: "\"coredns\"",
            change: Change::Depends(&[
                (
                    "to `none`",
                    Change::Consent {
                        consent: "change components.dns",
                        notices: "every pod: no name of a Service is resolved until another server answers at that address",
                        way: "have your own DNS server ready, and give the Service `kube-dns` to it right after the change",
                    },
                ),
                ("otherwise", Change::Free("FMP installs it")),
            ]),
            about: "The DNS server. One of your own has to answer at the tenth address of `network.services`.",
        },
        Key {
            name: "forward",
            takes: addresses(MOST_SERVERS),
            presence: Presence::Optional("the DNS servers of the node that CoreDNS runs on"),
            only_for: &["coredns"],
            example: "[\"192.0.2.53\"]",
            change: Change::Free("CoreDNS reads it while it runs"),
            about: "DNS servers for names outside the cluster. With an empty list such names are not resolved.",
        },
    ],
};

const METRICS: Table = Table {
    path: "components.metrics",
    required: false,
    about: "Processor and memory use of nodes and pods, for `kubectl top` and autoscalers.",
    example: "[components.metrics]\nkind = \"metrics-server\"\n",
    keys: &[Key {
        name: "kind",
        takes: Type::Choice(&[
            Word { word: "metrics-server", about: "FMP installs metrics-server" },
            Word { word: "none", about: "FMP installs none" },
        ]),
        presence: Presence::Default("\"none\""),
        only_for: &[],
        example: "\"metrics-server\"",
        change: Change::Depends(&[
            (
                "to `none`",
                Change::Consent {
                    consent: "change components.metrics",
                    notices: "`kubectl top`, and autoscalers, which stop scaling",
                    way: "install another metrics server right after the change",
                },
            ),
            ("otherwise", Change::Free("FMP installs it")),
        ]),
        about: "The metrics server.",
    }],
};

const VOLUMES: Table = Table {
    path: "components.volumes",
    required: false,
    about: "Storage for PersistentVolumeClaims. A volume is a directory on one work node: it is lost with that \
            node, and nothing enforces its size.",
    example: "[components.volumes]\nkind = \"local-path\"\n",
    keys: &[
        Key {
            name: "kind",
            takes: Type::Choice(&[
                Word {
                    word: "local-path",
                    about: "FMP installs local-path-provisioner and makes `local-path` the default StorageClass",
                },
                Word { word: "none", about: "FMP installs no provisioner" },
            ]),
            presence: Presence::Default("\"none\""),
            only_for: &[],
            example: "\"local-path\"",
            change: Change::Depends(&[
                (
                    "to `none`",
                    Change::Consent {
                        consent: "change components.volumes",
                        notices: "applications that claim a new volume, which wait for it; volumes that exist stay",
                        way: "install another provisioner right after the change",
                    },
                ),
                ("otherwise", Change::Free("FMP installs it")),
            ]),
            about: "What provisions volumes.",
        },
        Key {
            name: "directory",
            takes: DIRECTORY,
            presence: Presence::Default("\"/var/lib/fmp-volumes\""),
            only_for: &["local-path"],
            example: "\"/data/volumes\"",
            change: Change::Free("new volumes go there; those that exist stay where they are"),
            about: "The directory for volumes on each node. It is on the node's own disk where the node has one. \
                    From `settings = 3` on, the volumes are in `fmp-volumes` below any other directory than the default.",
        },
    ],
};

const INGRESS: Table = Table {
    path: "components.ingress",
    required: false,
    about: "The ingress controller: it passes HTTP requests from outside on to Services, as Ingress objects say.",
    example: "[components.ingress]\nkind = \"traefik\"\n",
    keys: &[Key {
        name: "kind",
        takes: Type::Choice(&[
            Word { word: "traefik", about: "FMP installs Traefik, at the ports 80 and 443 of each work node" },
            Word { word: "none", about: "FMP installs none" },
        ]),
        presence: Presence::Default("\"none\""),
        only_for: &[],
        example: "\"traefik\"",
        change: Change::Depends(&[
            (
                "to `none`",
                Change::Consent {
                    consent: "change components.ingress",
                    notices: "clients of applications: no HTTP request from outside reaches a Service",
                    way: "install another ingress controller right after the change",
                },
            ),
            ("otherwise", Change::Free("FMP installs it")),
        ]),
        about: "The ingress controller.",
    }],
};

/// The section as `cluster.toml` contains it. A value is `None` if it could not be read.
pub(super) struct RawComponents {
    dns: Option<Dns>,
    metrics: Option<Metrics>,
    volumes: Option<RawVolumes>,
    pub(super) ingress: Option<Ingress>,
    /// The paths of folders with manifests, by the names that `cluster.toml` gives them.
    pub(super) manifests: BTreeMap<String, Spanned<String>>,
}

enum RawVolumes {
    /// The directory for volumes. It keeps its place in the file, because it is still compared with other directories.
    LocalPath(Spanned<String>, Option<SharedVolumes>),
    None,
}

/// The words that `components.dns.kind` can have.
#[derive(Clone, Copy, VariantArray, VariantNames)]
#[strum(serialize_all = "lowercase")]
enum DnsKind {
    Coredns,
    None,
}

/// The words that `components.volumes.kind` can have.
#[derive(Clone, Copy, VariantArray, VariantNames)]
#[strum(serialize_all = "kebab-case")]
enum VolumesKind {
    LocalPath,
    None,
}

impl RawComponents {
    /// The components with `manifests` added. Returns `None` if a value of the section could not be read.
    pub(super) fn resolved(self, manifests: BTreeMap<String, Bundled>) -> Option<Components> {
        let (volumes, shared_volumes) = match self.volumes? {
            RawVolumes::LocalPath(directory, shared) => {
                (Volumes::LocalPath { directory: directory.into_inner() }, shared)
            }
            RawVolumes::None => (Volumes::None, None),
        };
        Some(Components {
            dns: self.dns?,
            metrics: self.metrics?,
            volumes,
            shared_volumes,
            ingress: self.ingress?,
            manifests,
        })
    }

    /// The directory for volumes of pods. `None` if FMP installs no program that creates volumes.
    pub(super) const fn volumes(&self) -> Option<&Spanned<String>> {
        match &self.volumes {
            Some(RawVolumes::LocalPath(directory, _)) => Some(directory),
            Some(RawVolumes::None) | None => None,
        }
    }
}

pub(super) fn decode(section: &Section<'_>) -> RawComponents {
    RawComponents {
        dns: dns(&section.section("dns")),
        metrics: section.section("metrics").choice("kind").map(Spanned::into_inner),
        volumes: volumes(&section.section("volumes")),
        ingress: section.section("ingress").choice("kind").map(Spanned::into_inner),
        manifests: manifests::decode(&section.section("manifests")),
    }
}

fn dns(section: &Section<'_>) -> Option<Dns> {
    Some(match section.choice("kind")?.into_inner() {
        DnsKind::Coredns => {
            Dns::Coredns { forward: section.value("forward", values::servers).map(Spanned::into_inner) }
        }
        DnsKind::None => Dns::None,
    })
}

fn volumes(section: &Section<'_>) -> Option<RawVolumes> {
    match section.choice("kind")?.into_inner() {
        VolumesKind::LocalPath => {
            let directory = section.value("directory", values::directory)?;
            let shared = shared::decode(&section.section("shared"), &directory);
            Some(RawVolumes::LocalPath(directory, shared))
        }
        VolumesKind::None => {
            let help = "write `kind = \"local-path\"` under [components.volumes], or remove the table";
            section.note_unused("shared", "FMP installs no provisioner", help);
            Some(RawVolumes::None)
        }
    }
}
