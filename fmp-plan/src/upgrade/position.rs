//! Finds out from an observation how far a cluster has come on the route of its upgrade.
//!
//! Nothing records this. The paths of the programs that units run, or would start, show it.

use std::{borrow::Cow, collections::BTreeMap};

use fmp_core::{
    KubeVersion, NodeName,
    observed::{Details, Fact, Host, Observed},
    paths::{STORE, kubernetes_path, kubernetes_version, store_path, unit_file},
    spec::{Role, Spec},
    upgrade::{Hop, Part, release_numbers},
};

use crate::{Plan, safety::kubelet_version};

/// How far a cluster has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Position {
    /// The last hop whose program is running on a host, or is named in a unit file.
    pub(super) reached: usize,
    /// Whether no program is known to be older than this hop wants it.
    pub(super) is_complete: bool,
}

impl Position {
    /// The version that all apiservers have reached. Charts follow a hop only after it, when the new API can try their objects.
    pub(super) fn control_plane(self, hops: &[Hop]) -> KubeVersion {
        hops[self.reached.saturating_sub((!self.is_complete).into())].control_plane
    }
}

/// The hops to which the next plan may belong, each with its specification: the hop that the cluster has reached, and the one after.
pub(crate) fn next_hops<'a>(
    spec: &'a Spec,
    hops: &'a [Hop],
    observed: &Observed,
    details: &Details,
) -> Vec<(&'a Hop, Cow<'a, Spec>)> {
    let at = position(spec, hops, observed, &etcd_releases(spec, hops, observed, details));
    hops[at.reached..].iter().take(2).map(|hop| (hop, hop.spec_with_charts_for(spec, at.control_plane(hops)))).collect()
}

/// Returns the position of a cluster on `hops`. A cluster without a control plane is installed in the wanted version at once.
pub(super) fn position(spec: &Spec, hops: &[Hop], observed: &Observed, etcd: &BTreeMap<String, String>) -> Position {
    let last = hops.len() - 1;
    if last == 0 || !may_have_control_plane(spec, observed) {
        return Position { reached: last, is_complete: true };
    }
    // For each program that was seen: the first hop that wants this version, and the first hop that wants a later one.
    let mut seen: Vec<(usize, usize)> = Vec::new();
    let first = |is: &dyn Fn(&Hop) -> bool| hops.iter().position(is);
    for node in spec.nodes.keys() {
        for part in [Part::ControlPlane, Part::Nodes] {
            let wanted = |hop: &Hop| if part == Part::Nodes { hop.kubelets } else { hop.control_plane }.minor;
            for version in versions_on(observed, node, part) {
                let (own, later) =
                    (first(&|hop| wanted(hop) >= version.minor), first(&|hop| wanted(hop) > version.minor));
                seen.push((own.unwrap_or(last), later.unwrap_or(hops.len())));
            }
        }
    }
    let mains = spec.mains().filter_map(|(main, _)| observed.host(main));
    let named = mains.flat_map(|host| paths_of(host, "etcd")).filter_map(|path| etcd_at(hops, path));
    // etcd may have a later release than the bundle names for this control plane. That says nothing about the hops in between.
    let control_plane = hops[seen.iter().map(|(own, _)| *own).max().unwrap_or(0)].control_plane;
    for release in named.chain(etcd.values().map(String::as_str)) {
        let later = first(&|hop| release_numbers(hop.etcd()) > release_numbers(release));
        seen.push((
            first(&|hop| hop.etcd() == release && hop.control_plane <= control_plane).unwrap_or(0),
            later.unwrap_or(hops.len()),
        ));
    }
    let reached = seen.iter().map(|(own, _)| *own).max().unwrap_or(0);
    Position { reached, is_complete: seen.iter().all(|(_, later)| reached < *later) }
}

/// The versions of Kubernetes in which `node` runs `part`, or would start it. The Node of a silent host still names its kubelet.
pub(super) fn versions_on(observed: &Observed, node: &NodeName, part: Part) -> Vec<KubeVersion> {
    match observed.hosts.get(node) {
        Some(Fact::Known(host)) => {
            let versions = |&program| paths_of(host, program).filter_map(move |path| kubernetes_version(path, program));
            part.services().iter().flat_map(versions).collect()
        }
        Some(Fact::Unknown(_)) | None if part == Part::Nodes => {
            let seen = observed.api.known().and_then(|api| api.nodes.get(node.as_str()));
            Vec::from_iter(seen.and_then(|seen| kubelet_version(&seen.kubelet_version)))
        }
        Some(Fact::Absent | Fact::Unknown(_)) | None => Vec::new(),
    }
}

/// Whether the plan for `hop` starts one of the programs by which [`position`] knows the hop.
pub(super) fn is_reached_by(hop: &Hop, plan: &Plan) -> bool {
    let mut started = plan.steps.iter().filter_map(|step| step.action.starts()?.strip_suffix(".service"));
    started.any(|program| hop.part.services().contains(&program))
}

fn may_have_control_plane(spec: &Spec, observed: &Observed) -> bool {
    spec.mains().any(|(main, _)| match observed.hosts.get(main) {
        Some(Fact::Known(host)) => {
            Part::ControlPlane.services().iter().any(|program| paths_of(host, program).next().is_some())
        }
        Some(Fact::Absent) => false,
        Some(Fact::Unknown(_)) | None => true,
    })
}

/// The path of `program` that its unit runs, and the path that the unit's file names.
fn paths_of<'a>(host: &'a Host, program: &'a str) -> impl Iterator<Item = &'a str> {
    let named =
        host.files.get(&unit_file(&format!("{program}.service"))).and_then(|file| file.known()?.text.as_deref());
    let named = named.into_iter().flat_map(|text| text.split(|c: char| c.is_whitespace() || c == '='));
    running_path(host, program).into_iter().chain(named.filter(move |word| is_path_of(word, program)))
}

fn running_path<'a>(host: &'a Host, program: &str) -> Option<&'a str> {
    let stamp = host.units.get(&format!("{program}.service"))?.known()?.stamp.as_ref()?;
    stamp.0.keys().map(String::as_str).find(|path| is_path_of(path, program))
}

fn is_path_of(path: &str, program: &str) -> bool {
    path.starts_with(STORE) && path.rsplit('/').next() == Some(program)
}

/// The release of the etcd at `path`, if a hop has it.
fn etcd_at<'a>(hops: &'a [Hop], path: &str) -> Option<&'a str> {
    hops.iter().find(|hop| path_of(hop, Part::Etcd).is_some_and(|own| own == path)).map(Hop::etcd)
}

/// The path of the main program of `part` in `hop`.
fn path_of(hop: &Hop, part: Part) -> Option<String> {
    let digest = |name| hop.lock.entry(name).map(|entry| entry.digest);
    match part {
        Part::ControlPlane => Some(kubernetes_path(&digest("kube-apiserver")?, hop.control_plane, "kube-apiserver")),
        Part::Nodes => Some(kubernetes_path(&digest("kubelet")?, hop.kubelets, "kubelet")),
        Part::Etcd => Some(store_path(&digest("etcd")?, "etcd")),
        _ => None,
    }
}

/// Whether a host has received the main program of `hop`. Then a run has begun this hop, although no unit shows it yet.
pub(super) fn is_delivered(spec: &Spec, hop: &Hop, observed: &Observed) -> bool {
    let Some(path) = path_of(hop, hop.part) else { return false };
    let mut hosts = spec.nodes.keys().filter_map(|node| observed.host(node));
    hosts.any(|host| matches!(host.files.get(&path), Some(Fact::Known(_))))
}

/// The release of each etcd member by its peer URL. For a member that does not report it, the path of its program may show it.
pub(super) fn etcd_releases(
    spec: &Spec,
    hops: &[Hop],
    observed: &Observed,
    details: &Details,
) -> BTreeMap<String, String> {
    let by_path = spec.of_role(Role::Main).filter_map(|(main, node)| {
        Some((node.peer_url(), etcd_at(hops, running_path(observed.host(main)?, "etcd")?)?.to_owned()))
    });
    by_path.chain(details.etcd_versions.clone()).collect()
}
