//! The route of an upgrade across several minor versions of Kubernetes.
//!
//! A route is a list of hops, and each hop changes one thing: the control plane, etcd, or the programs of nodes. A hop is a complete
//! wanted state, so the planner handles it like any other. The route follows from `cluster.toml` and `bundle.lock` alone.

use std::{borrow::Cow, collections::BTreeSet};

use crate::{
    Digest, KubeVersion,
    bundle::Lock,
    role::{LowerError, minor},
    spec::Spec,
};

/// By how many minor versions [upstream](https://kubernetes.io/releases/version-skew-policy/#kubelet) lets a kubelet be older than
/// the apiservers.
#[doc(hidden)]
pub const MOST_MINORS_BEHIND: u16 = 3;

/// The artifacts that a hop of the nodes replaces besides their services.
const OF_NODES: [&str; 12] = [
    "bridge",
    "containerd",
    "containerd-shim-runc-v2",
    "coredns-image",
    "ctr",
    "flanneld",
    "host-local",
    "loopback",
    "metrics-server-image",
    "pause-image",
    "portmap",
    "runc",
];

/// What a hop changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Part {
    /// No version changes. The first hop of a route is the cluster before the upgrade.
    Nothing,
    /// The apiservers, controller managers and schedulers go to the next minor version. No node is drained.
    ControlPlane,
    /// etcd goes to a later release. No node is drained.
    Etcd,
    /// The kubelets go to the version of the control plane, with the container runtime and the pod network. Each node is drained.
    Nodes,
}

impl Part {
    /// The programs of this part that have its version and a unit of the same name.
    #[doc(hidden)]
    pub const fn services(self) -> &'static [&'static str] {
        match self {
            Self::Nothing => &[],
            Self::ControlPlane => &["kube-apiserver", "kube-controller-manager", "kube-scheduler"],
            Self::Etcd => &["etcd"],
            Self::Nodes => &["kubelet", "kube-proxy"],
        }
    }

    /// The artifacts that a hop of this part replaces. Artifacts of no part have their final version from the start.
    fn artifacts(self) -> impl Iterator<Item = &'static str> {
        let others: &[&str] = match self {
            Self::Nothing => &[],
            Self::ControlPlane => &["kubectl"],
            Self::Etcd => &["etcdctl", "etcdutl"],
            Self::Nodes => &OF_NODES,
        };
        self.services().iter().chain(others).copied()
    }
}

/// The versions that a cluster has after one hop.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Hop {
    /// What differs from the hop before.
    pub part: Part,
    /// The version of the control plane.
    pub control_plane: KubeVersion,
    /// The version of the kubelets and of kube-proxy.
    pub kubelets: KubeVersion,
    /// The artifacts that the cluster uses.
    pub lock: Lock,
}

impl Hop {
    /// The release of etcd, such as `3.6.5`.
    pub fn etcd(&self) -> &str {
        etcd_of(&self.lock)
    }

    /// The specification `target` with the versions of this hop.
    pub fn spec<'a>(&self, target: &'a Spec) -> Cow<'a, Spec> {
        self.spec_with_charts_for(target, self.control_plane)
    }

    /// Like [`spec`](Self::spec), with the objects that charts make for the control plane that is `running`.
    #[doc(hidden)]
    pub fn spec_with_charts_for<'a>(&self, target: &'a Spec, running: KubeVersion) -> Cow<'a, Spec> {
        if self.kubelets == target.kubernetes {
            Cow::Borrowed(target)
        } else {
            Cow::Owned(target.with_earlier_versions(self.control_plane, self.kubelets).with_charts_for(running))
        }
    }

    /// The next hop, which takes the artifacts of `part` from `from`. These belong to Kubernetes `version`.
    fn then(&self, part: Part, version: KubeVersion, from: &Lock) -> Self {
        let mut next = Self { part, ..self.clone() };
        match part {
            Part::Nothing | Part::Etcd => {}
            Part::ControlPlane => next.control_plane = version,
            Part::Nodes => {
                next.kubelets = version;
                // Without it, nodes use the runc of their operating system.
                next.lock.remove("runc");
            }
        }
        next.lock.merge(part.artifacts().filter_map(|name| from.entry(name).cloned()).collect());
        next
    }
}

/// The hops from the oldest version in a bundle to the version in `cluster.toml`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Route {
    hops: Vec<Hop>,
    bundle: Digest,
}

impl Route {
    /// Returns the route to `spec`. If the bundle has no earlier versions, the only hop is the wanted state.
    ///
    /// # Errors
    /// The bundle lacks a version between its oldest one and the wanted one.
    pub fn new(spec: &Spec, lock: &Lock) -> Result<Self, LowerError> {
        let (target, bundle) = (spec.kubernetes, lock.digest());
        let last = lock.clone().with_earlier([]);
        let last = Hop { part: Part::Nothing, control_plane: target, kubelets: target, lock: last };
        let mut earlier = lock.earlier().iter().filter(|(version, _)| version.minor < target.minor);
        let Some((&start, programs)) = earlier.next().filter(|_| lock.kubernetes() == Some(target)) else {
            return Ok(Self { hops: vec![last], bundle });
        };
        let parts = [Part::ControlPlane, Part::Etcd, Part::Nodes, Part::Nothing];
        let mut hop = parts.into_iter().fold(last.clone(), |hop, part| hop.then(part, start, programs));
        let mut hops = Vec::new();
        for (&version, programs) in earlier.chain([(&target, lock)]) {
            if version.minor != hop.control_plane.minor + 1 {
                return Err(LowerError::Gap { minor: hop.control_plane.minor + 1 });
            }
            if version.minor > hop.kubelets.minor + MOST_MINORS_BEHIND {
                return Err(LowerError::Gap { minor: hop.control_plane.minor });
            }
            for part in parts_to(version, programs, hop.etcd()) {
                let next = hop.then(part, version, programs);
                hops.push(std::mem::replace(&mut hop, next));
            }
        }
        hops.push(Hop { part: Part::Nodes, ..last });
        Ok(Self { hops, bundle })
    }

    /// All hops. The first is the cluster before the upgrade, the last is the wanted state.
    pub fn hops(&self) -> &[Hop] {
        &self.hops
    }

    /// Whether the wanted state is the only hop.
    pub const fn is_direct(&self) -> bool {
        self.hops.len() == 1
    }

    /// The digest of the whole lock.
    pub const fn bundle(&self) -> Digest {
        self.bundle
    }
}

/// The hops that bring a cluster with the release `etcd` to the artifacts `programs` of the next minor version.
fn parts_to(version: KubeVersion, programs: &Lock, etcd: &str) -> Vec<Part> {
    let mut parts = vec![Part::ControlPlane];
    if release_numbers(etcd_of(programs)) > release_numbers(etcd) {
        parts.insert(usize::from(minor::works_with_etcd(version, etcd)), Part::Etcd);
    }
    parts.extend(programs.entry("kubelet").map(|_| Part::Nodes));
    parts
}

/// The three numbers of a release such as `3.6.5`.
#[doc(hidden)]
pub fn release_numbers(release: &str) -> Option<[u16; 3]> {
    let semver::Version { major, minor, patch, .. } = release.parse().ok()?;
    Some([major.try_into().ok()?, minor.try_into().ok()?, patch.try_into().ok()?])
}

fn etcd_of(lock: &Lock) -> &str {
    lock.entry("etcd").map_or("", |entry| &entry.version)
}

/// The earlier versions that a bundle needs for an upgrade, each with the names of its artifacts. Nodes follow as late as possible.
pub fn earlier_artifacts(from: KubeVersion, to: KubeVersion) -> Vec<(KubeVersion, Vec<&'static str>)> {
    let known = KubeVersion::KNOWN.iter().filter_map(|text| text.parse::<KubeVersion>().ok());
    let versions = [from].into_iter().chain(known.filter(|version| version.minor > from.minor));
    let with_names = |version: KubeVersion| {
        let has_nodes = (version.minor - from.minor).is_multiple_of(MOST_MINORS_BEHIND);
        let nodes = Part::Nodes.artifacts().filter(|_| has_nodes);
        (version, Part::ControlPlane.artifacts().chain(Part::Etcd.artifacts()).chain(nodes).collect())
    };
    versions.filter(|version| version.minor < to.minor).map(with_names).collect()
}

/// Like [`earlier_artifacts`], for a cluster whose nodes may have any of the versions `stops`. The route takes the nodes through each.
#[doc(hidden)]
pub fn artifacts_through(stops: &BTreeSet<KubeVersion>, to: KubeVersion) -> Vec<(KubeVersion, Vec<&'static str>)> {
    let ends = stops.iter().skip(1).map(|stop| to.min(*stop)).chain([to]);
    stops.iter().zip(ends).flat_map(|(from, end)| earlier_artifacts(*from, end)).collect()
}
