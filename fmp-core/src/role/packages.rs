//! The packages of the operating system that nodes of each role need.
//!
//! If `cluster.toml` says that the user installs the packages, `check` reports those that are missing.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use super::{
    common::Common,
    error::LowerError,
    paths::{
        key,
        unit::{BALANCER, CONTAINERD, ENTRANCE as ENTRANCE_UNIT, FLANNELD, HOST, KUBELET, PROXY, SHARE},
    },
    recipe::Recipe,
};
use crate::{
    bundle::{Entry, Kind, Lock},
    os::Need,
    resource::{Package, PackageFile, PackageSource, Resource, programs},
    spec::{NetworkMode, Packages, Role, SettingsVersion, SharedVolumes, Spec},
};

/// The needs of every Kubernetes node. Every host with an SSH server and systemd already has all other programs.
const NEEDS_OF_ALL_NODES: [Need; 7] =
    [Need::Conntrack, Need::Haproxy, Need::Iproute, Need::Iptables, Need::Kmod, Need::Procps, Need::Runc];

/// The additional needs of nodes that share a virtual IP address.
const NEEDS_OF_ENTRANCE: [Need; 2] = [Need::Bash, Need::Keepalived];

/// The needs of a node with this role. `has_volume` says whether the node's data is on separate disks.
pub(crate) fn needs(spec: &Spec, role: Role, has_volume: bool) -> BTreeSet<Need> {
    let has_virtual_address = match role {
        // The machine that stores images runs only one static program.
        Role::Images => return BTreeSet::new(),
        Role::Main => spec.api_entrance.shared().is_some(),
        Role::Work => spec.apps_entrance.shared().is_some(),
    };
    let entrance = NEEDS_OF_ENTRANCE.into_iter().filter(|_| has_virtual_address);
    let uses_ethtool = spec.settings >= SettingsVersion::V2 && spec.network.mode == NetworkMode::Flannel;
    let storage = spec.storage.as_ref().filter(|_| has_volume);
    let volume = storage.into_iter().flat_map(|storage| programs(storage.filesystem, storage.logical.as_ref()));
    NEEDS_OF_ALL_NODES
        .into_iter()
        .chain(uses_ethtool.then_some(Need::Ethtool))
        .chain(entrance)
        .chain(spec.share_of(role).is_some_and(SharedVolumes::is_nfs).then_some(Need::Nfs))
        .chain(volume.map(|(_, need)| need))
        .collect()
}

/// The places from which FMP installs packages, by need. There are none if the user installs the packages.
#[derive(Debug, Clone)]
pub(super) struct PackageSources(BTreeMap<Need, PackageSource>);

impl PackageSources {
    /// Finds the packages that the cluster's nodes need. They come from the bundle or from the hosts' package
    /// repositories.
    ///
    /// # Errors
    /// If packages should come from the bundle and the bundle has none.
    pub(super) fn read(spec: &Spec, lock: &Lock) -> Result<Self, LowerError> {
        let of = |role| needs(spec, role, spec.of_role(role).any(|(_, node)| !node.disks.is_empty()));
        let mut all: BTreeSet<Need> = [Role::Main, Role::Work].into_iter().flat_map(of).collect();
        if lock.entry("runc").is_some() {
            all.remove(&Need::Runc);
        }
        // flanneld works without ethtool, and bundles of earlier releases don't have it.
        let has_ethtool = |entry: &Entry| matches!(&entry.kind, Kind::Package(of) if of.needs.contains(&Need::Ethtool));
        if spec.packages == Packages::Bundle && !lock.entries().any(has_ethtool) {
            all.remove(&Need::Ethtool);
        }
        let source = |need: Need| match spec.packages {
            Packages::None => Ok(None),
            Packages::Repository => Ok(Some((need, PackageSource::Repository))),
            Packages::Bundle => bundled_packages(lock, need).map(|source| Some((need, source))),
        };
        Ok(Self(all.into_iter().filter_map(|need| source(need).transpose()).collect::<Result<_, _>>()?))
    }
}

/// The bundle's packages for `need`, by operating system.
fn bundled_packages(lock: &Lock, need: Need) -> Result<PackageSource, LowerError> {
    let mut systems: BTreeMap<Arc<str>, Vec<PackageFile>> = BTreeMap::new();
    for entry in lock.entries() {
        let Kind::Package(of) = &entry.kind else { continue };
        if of.needs.contains(&need) {
            let (package, version) = (of.package.as_str().into(), entry.version.as_str().into());
            let file = PackageFile { package, version, digest: entry.digest, bytes: entry.size };
            systems.entry(of.system.as_str().into()).or_default().push(file);
        }
    }
    // A system may need no package for a need, because every Debian already has bash, for example. So only a bundle
    // without any package is a mistake.
    if lock.entries().any(|entry| matches!(entry.kind, Kind::Package(_))) {
        Ok(PackageSource::Bundle(systems.into()))
    } else {
        Err(LowerError::Packages { need })
    }
}

/// Adds the packages that nodes of `role` need. Call this function last, because units that are already in the recipe
/// need the packages.
pub(super) fn add(recipe: &mut Recipe<'_>, common: &Common<'_>, role: Role, has_volume: bool) {
    let PackageSources(sources) = &common.packages;
    for need in needs(common.spec, role, has_volume) {
        let Some(from) = sources.get(&need) else { continue };
        let package = key::package(need);
        recipe.add_shared(&package, Resource::Package(Package { need, from: from.clone() }));
        recipe.declare_ledger_entry(&package, []);
        for user in package_users(need) {
            recipe.needs_if_there(&user, &package);
        }
    }
}

/// The keys of the resources that use the package for `need`.
fn package_users(need: Need) -> Vec<String> {
    let units = |units: &[&str]| units.iter().map(|unit| key::unit(unit)).collect();
    match need {
        Need::Bash | Need::Keepalived => units(&[ENTRANCE_UNIT]),
        Need::Haproxy => units(&[BALANCER]),
        Need::Runc => units(&[CONTAINERD]),
        Need::Kmod | Need::Procps | Need::Systemd => units(&[HOST]),
        Need::Iproute => units(&[HOST, FLANNELD, ENTRANCE_UNIT]),
        Need::Conntrack | Need::Ipset => units(&[PROXY]),
        Need::Iptables => units(&[FLANNELD, KUBELET, PROXY]),
        Need::Nfs => units(&[SHARE]),
        Need::Ethtool => units(&[FLANNELD]),
        Need::Mount | Need::UtilLinux | Need::Ebtables | Need::Socat => units(&[KUBELET]),
        Need::E2fsprogs | Need::Lvm2 | Need::Xfsprogs => vec![key::VOLUME.to_owned()],
    }
}
