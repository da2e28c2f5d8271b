//! The errors that can occur when a specification is turned into resources, and how the user can solve them.

use crate::{KubeVersion, graph::GraphError, os::Need};

/// Why a specification can't be turned into resources.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum LowerError {
    /// The bundle lacks a program or an image.
    #[error("the bundle has no `{name}`")]
    Missing {
        /// The name of the program or image in the bundle.
        name: String,
    },
    /// Hosts should get packages of the operating system from the bundle, but the bundle has none.
    #[error("the bundle has no packages of operating systems, and hosts need {need} from it")]
    Packages {
        /// The purpose for which hosts need the package.
        need: Need,
    },
    /// The bundle contains another version of Kubernetes than `cluster.toml` names.
    #[error("the bundle has `{name}` {locked}, and cluster.toml asks for {wanted}")]
    Version {
        /// The name of the program.
        name: String,
        /// The program's version in `bundle.lock`.
        locked: String,
        /// The version of Kubernetes in `cluster.toml`.
        wanted: KubeVersion,
    },
    /// The bundle contains a release of etcd or containerd that does not work with this version of Kubernetes.
    #[error("the bundle has `{name}` {locked}, and Kubernetes {wanted} needs {needed}")]
    Unfit {
        /// The name of the program.
        name: String,
        /// The program's version in `bundle.lock`.
        locked: String,
        /// The versions that work, in words.
        needed: String,
        /// The version of Kubernetes in `cluster.toml`.
        wanted: KubeVersion,
    },
    /// The bundle contains a program `fmp-host` that lacks a command which `cluster.toml` needs.
    #[error("the bundle has `fmp-host` {locked}, and cluster.toml needs {needed}")]
    HostProgram {
        /// The program's version in `bundle.lock`.
        locked: u32,
        /// The first version that works.
        needed: u32,
    },
    /// FMP does not support this minor version of Kubernetes.
    #[error("FMP does not support Kubernetes {wanted}")]
    Minor {
        /// The version of Kubernetes in `cluster.toml`.
        wanted: KubeVersion,
    },
    /// The bundle has programs for an upgrade, but lacks those of a minor version on its route.
    #[error("the bundle lacks programs of Kubernetes 1.{minor}, which the upgrade needs")]
    Gap {
        /// The minor version: 31 for Kubernetes 1.31.
        minor: u16,
    },
    /// The bundle contains an image from another archive of the platform than the one that `cluster.toml` names.
    #[error("the bundle's `{name}` is not the image in the archive {archive}")]
    Archive {
        /// The image's name in the bundle.
        name: String,
        /// The path of the archive, as `cluster.toml` contains it.
        archive: String,
    },
    /// Nodes should pull images, but can't pull this image of the bundle.
    #[error("nodes can't pull the image `{name}` ({reference}): {why}")]
    Image {
        /// The image's name in the bundle.
        name: String,
        /// The image's reference.
        reference: String,
        /// What is missing, in words.
        why: &'static str,
    },
    /// The manifests of the user or of the platform contain an object that FMP creates itself.
    #[error("the manifests contain {key}, which FMP creates itself")]
    Taken {
        /// The object's key.
        key: String,
    },
    /// The resources contradict each other. This is a bug in FMP.
    #[error("the resources of the cluster contradict each other")]
    Graph(#[from] GraphError),
}

impl LowerError {
    /// What the user can do about the error, as one sentence without a full stop.
    pub const fn remedy(&self) -> &'static str {
        match self {
            Self::Missing { .. } => "`fmp bundle build` completes the bundle",
            Self::Packages { .. } => {
                "name the systems of your hosts under [release.packages.debs] in bundle.toml, then `fmp bundle build`"
            }
            Self::Version { .. } => {
                "write the same version into cluster.toml and, if you have one, into bundle.toml, then `fmp bundle build \
                 --update`"
            }
            Self::Unfit { .. } | Self::HostProgram { .. } => {
                "if you have a bundle.toml, write such a version into it; then `fmp bundle build --update`"
            }
            Self::Archive { .. } => {
                "name the archive as `platform` at the top of bundle.toml too, then `fmp bundle build`"
            }
            Self::Gap { .. } => "run `fmp bundle build --upgrade-from VERSION` with the version of the oldest kubelet",
            Self::Minor { .. } => "write a version that docs/VERSIONS.md lists into cluster.toml",
            Self::Image { .. } => {
                "write its whole name into bundle.toml, `registry.example.org/folder/name:tag`, then `fmp bundle build \
                 --update`"
            }
            Self::Taken { .. } => "remove it from the manifests, or turn off FMP's component under [components]",
            Self::Graph(_) => "this is a bug in FMP; please report it",
        }
    }
}
