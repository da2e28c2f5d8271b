//! Adds to a bundle the earlier versions of Kubernetes through which an upgrade goes.

use std::collections::BTreeSet;

use fmp_bundle::{Manifest, Selection, Store, lock::SourceKind};
use fmp_core::{KubeVersion, bundle::Lock, spec::Spec, upgrade::artifacts_through};
use miette::miette;

use super::{Event, Options};
use crate::{Files, cluster::manifests::render_for_upgrade};

/// A function that builds a manifest. The result must have the digests of the lock, if there is one.
type Make<'a> = &'a dyn Fn(&Manifest, Option<&Lock>) -> miette::Result<Lock>;

/// Everything that is needed to build earlier versions.
pub(super) struct Builder<'a> {
    pub(super) store: &'a Store,
    /// The description of the bundle, before releases are selected.
    pub(super) description: Manifest,
    pub(super) options: &'a Options,
    pub(super) make: Make<'a>,
    pub(super) events: &'a (dyn Fn(Event) + Sync),
}

impl Builder<'_> {
    /// Returns `built` with the earlier versions. What the `previous` lock has of them stays as it is. `--update` keeps only the
    /// oldest version, which the cluster runs before the upgrade, unless it raises the target.
    pub(super) fn add_to(&self, built: Lock, previous: Option<&Lock>) -> miette::Result<Lock> {
        let Some(to) = built.kubernetes() else { return Ok(built) };
        let stops = wanted_stops(self.options, previous, to);
        let Some(&from) = stops.first() else { return Ok(built) };
        let is_raised = previous.and_then(Lock::kubernetes).is_some_and(|locked| locked.minor < to.minor);
        if from.minor < to.minor {
            (self.events)(Event::Note(format!(
                "adding what the upgrade from {from} needs; `--upgrade-from {to}` leaves it out"
            )));
        }
        let mut earlier = Vec::new();
        for (version, mut names) in artifacts_through(&stops, to) {
            let locks = previous.into_iter().flat_map(|lock| [lock].into_iter().chain(lock.earlier().get(&version)));
            // The lock in a backup may have an apiserver that is newer than its kubelet.
            let has_version = |lock: &&Lock| {
                let mut versions = ["kube-apiserver", "kubelet"].into_iter().filter_map(|name| lock.entry(name));
                lock.entry("kube-apiserver").is_some() && versions.all(|entry| entry.version == version.to_string())
            };
            let known = locks.rev().find(has_version).filter(|_| version == from || is_raised || !self.options.update);
            // The cluster needs nothing in an earlier version that it does not need in the wanted one.
            names.retain(|name| built.entry(name).is_some());
            earlier.push((version, self.artifacts(version, &names, known.map(|lock| only(lock, &names)).as_ref())?));
        }
        Ok(built.with_earlier(earlier))
    }

    /// Returns the artifacts `names` of Kubernetes `version`, and puts them into the store.
    fn artifacts(&self, version: KubeVersion, names: &[&str], known: Option<&Lock>) -> miette::Result<Lock> {
        let is_whole = |lock: &&Lock| lock.entry("kubelet").is_some() == names.contains(&"kubelet");
        if let Some(known) = known.filter(is_whole).filter(|lock| self.store.verify(lock).is_empty()) {
            return Ok(known.clone());
        }
        let selection = Selection { prefer: &self.options.prefer, without: &[], locked: known };
        let needed: BTreeSet<String> = names.iter().map(|name| (*name).to_owned()).collect();
        let manifest = self.description.clone().for_kubernetes(version)?;
        let manifest = manifest.select(&selection, &|_| Some(needed.clone()))?.manifest;
        let outline = manifest.outline();
        if outline.entry("kube-apiserver").is_some_and(|entry| entry.source == SourceKind::File) {
            return Err(miette!(
                help = "write the next minor version into cluster.toml and bundle.toml, and upgrade one at a time",
                "the upgrade needs Kubernetes {version} too, and bundle.toml names the files of one version only"
            ));
        }
        (self.events)(Event::Note(format!("Kubernetes {version}:")));
        Ok(only(&(self.make)(&manifest, known)?, names))
    }
}

/// Returns `spec` with what its charts make during the upgrade. They may name another image for each version.
pub(super) fn with_charts(files: &Files, spec: &Spec, options: &Options, previous: Option<&Lock>) -> Spec {
    let (to, mut spec) = (spec.kubernetes, spec.clone());
    let route = artifacts_through(&wanted_stops(options, previous, to), to);
    render_for_upgrade(files, &mut spec, route.into_iter().map(|(version, _)| version));
    spec
}

fn wanted_stops(options: &Options, previous: Option<&Lock>, to: KubeVersion) -> BTreeSet<KubeVersion> {
    options.upgrade_from.map(|from| [from].into()).or_else(|| Some(stops(previous?, to))).unwrap_or_default()
}

/// The versions that nodes of a cluster with the `previous` lock may have, if its upgrade to `to` has several hops. The lock does
/// not show how far the cluster has come on its route.
fn stops(previous: &Lock, to: KubeVersion) -> BTreeSet<KubeVersion> {
    let on_route = previous.earlier().iter().filter(|(_, lock)| lock.entry("kubelet").is_some());
    let last = previous.kubernetes().filter(|locked| !previous.earlier().is_empty() || locked.minor + 1 < to.minor);
    on_route.map(|(version, _)| *version).chain(last).filter(|stop| stop.minor < to.minor).collect()
}

fn only(lock: &Lock, names: &[&str]) -> Lock {
    names.iter().filter_map(|name| lock.entry(name).cloned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_upgrade_starts_at_the_previous_lock_and_a_repeated_build_keeps_its_start() {
        let version = |text: &str| text.parse::<KubeVersion>().unwrap();
        let old = Lock::parse(include_str!("../../fixtures/bundle.lock")).unwrap();
        let start = |previous: &Lock, to| stops(previous, to).first().copied();
        assert_eq!(start(&old, version("1.37.3")), Some(version("1.29.15")));
        assert_eq!(start(&old, version("1.30.14")), None, "one minor version is one plan");
        assert_eq!(start(&old, version("1.29.15")), None);
        let on_route = old.clone().with_earlier([(version("1.27.16"), old.clone()), (version("1.28.15"), old)]);
        assert_eq!(start(&on_route, version("1.29.16")), Some(version("1.27.16")));
        assert_eq!(start(&on_route, version("1.28.15")), Some(version("1.27.16")), "the upgrade ends earlier");
        assert_eq!(start(&on_route, version("1.30.14")), Some(version("1.27.16")), "it goes further");
        assert!(stops(&on_route, version("1.32.13")).contains(&version("1.29.15")), "nodes may have the old target");
    }
}
