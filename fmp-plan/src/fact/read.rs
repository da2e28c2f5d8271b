//! Reads the values of facts from an observation.

use std::{collections::BTreeSet, fmt::Write as _};

use fmp_core::{
    Digest, NodeName,
    observed::{
        Certificate, DiskSeen, Fact, FileSeen, GroupSeen, Host, NodeSeen, ObjectSeen, Observed, PackageSeen,
        PackagesSeen, Pin, UnitSeen, VolumeGroupSeen, VolumeSeen,
    },
    resource::Holding,
};

use super::{
    Answer, DiskState, FactKey, GroupState, Identity, State, UnitState, VolumeGroupState, VolumeState, format1,
};
use crate::safety::Sign;

/// Returns the value of a fact in the words of format 1.
pub fn read(observed: &Observed, key: &FactKey) -> String {
    format1::answer(&answer(observed, key))
}

/// Returns the value of a fact. The value stays equal as long as the fact does not change.
///
/// A fact that can't be observed is unknown, and the reason does not matter. So a plan becomes stale if a host stops
/// answering, but not if only the error message of that host changes.
pub(crate) fn answer(observed: &Observed, key: &FactKey) -> Answer {
    match key {
        FactKey::Machine { node } => {
            let machine = observed.machines.as_ref().and_then_known(|machines| value_or_absent(machines.get(node)));
            machine.map_known(|machine| State::Machine { running: machine.running })
        }
        FactKey::Host { node } => {
            observed_host(observed, node).map_known(|host| State::Host(Box::new(host_identity(host))))
        }
        FactKey::File { node, path } => observed_host(observed, node)
            .and_then_known(|host| fact_or_not_asked(host.files.get(&**path)))
            .map_known(file_state),
        FactKey::Unit { node, unit: name } => observed_host(observed, node)
            .and_then_known(|host| fact_or_not_asked(host.units.get(&**name)))
            .map_known(unit_state),
        FactKey::Certificate { node, path } => observed_host(observed, node)
            .and_then_known(|host| fact_or_not_asked(host.certificates.get(&**path)))
            .map_known(certificate_state),
        FactKey::Trust { node, what } => observed_host(observed, node).and_then_known(|host| trust_state(host, *what)),
        FactKey::EtcdData { node } => observed_host(observed, node).map_known(etcd_data_state),
        FactKey::Image { node, reference } => {
            let images = observed_host(observed, node).and_then_known(|host| host.images.as_ref());
            images.and_then_known(|images| value_or_absent(images.get(&**reference))).map_known(|it| State::Image(*it))
        }
        FactKey::Volume { node } => observed_host(observed, node)
            .and_then_known(|host| value_or_absent(host.volume.as_ref()))
            .map_known(volume_state),
        FactKey::Package { node, package: name } => observed_host(observed, node).and_then_known(|host| {
            value_or_absent(host.packages.as_ref()).and_then_known(|seen| package_state(host, seen, name))
        }),
        FactKey::EtcdMember { peer_url } => {
            let member = observed.etcd.as_ref().and_then_known(|etcd| value_or_absent(etcd.members.get(peer_url)));
            member.map_known(|member| State::EtcdMember {
                id: member.id.clone(),
                learner: member.learner,
                started: member.started,
            })
        }
        FactKey::Node { node, labels, taints } => {
            let seen = observed.api.as_ref().and_then_known(|api| value_or_absent(api.nodes.get(node.as_str())));
            seen.map_known(|seen| node_object_state(seen, labels, taints))
        }
        FactKey::Object { key } => {
            let object =
                observed.api.as_ref().and_then_known(|api| api.objects.get(key).map_or(Fact::Absent, Fact::as_ref));
            object.map_known(|seen: &ObjectSeen| State::Object(seen.value()))
        }
    }
    .into()
}

fn observed_host<'o>(observed: &'o Observed, node: &NodeName) -> Fact<&'o Host> {
    fact_or_not_asked(observed.hosts.get(node))
}

fn fact_or_not_asked<T>(fact: Option<&Fact<T>>) -> Fact<&T> {
    fact.map_or_else(|| Fact::Unknown("not asked".to_owned()), Fact::as_ref)
}

fn value_or_absent<T>(value: Option<&T>) -> Fact<&T> {
    value.map_or(Fact::Absent, Fact::Known)
}

/// The identity of a host: its machine, its cluster, and what FMP and other installers left there.
fn host_identity(host: &Host) -> Identity {
    let began_on = match host.pin() {
        Pin::Other(pinned) => Some(pinned.to_owned()),
        Pin::Same | Pin::Missing => None,
    };
    Identity {
        machine_id: host.facts.machine_id.clone(),
        hostname: host.facts.hostname.clone(),
        architecture: host.facts.architecture.clone(),
        cluster: host.cluster_id.clone().into(),
        began_on,
        unpinned: host.pin() == Pin::Missing,
        bare: is_bare(host),
        etcd: host.noted_etcd(),
        installers: host.strangers.clone(),
    }
}

/// Returns whether the host is bare: none of the things that FMP asked for exists there. This one fact can replace a hundred
/// others in a plan.
pub(crate) fn is_bare(host: &Host) -> bool {
    let absent_files = host.files.values().all(|file| matches!(file, Fact::Absent));
    let absent_units = host.units.values().all(|unit| matches!(unit, Fact::Absent));
    let absent_secrets = host.secrets.values().all(|secret| matches!(secret, Fact::Absent));
    let absent_certificates = host.certificates.values().all(|seen| matches!(seen, Fact::Absent));
    let unclaimed = matches!(host.cluster_id, Fact::Absent) && host.ledger.is_empty();
    absent_files
        && absent_units
        && absent_secrets
        && absent_certificates
        && unclaimed
        && !host.etcd_data
        && !host.etcd_born
}

const fn file_state(seen: &FileSeen) -> State {
    State::File { digest: seen.digest, mode: seen.mode }
}

fn unit_state(seen: &UnitSeen) -> State {
    let started_with = seen.stamp.as_ref().map(|stamp| {
        let mut lines = String::new();
        for (path, value) in &stamp.0 {
            _ = writeln!(lines, "{path} {value}");
        }
        Digest::of(lines)
    });
    State::Unit(UnitState {
        active: seen.active == "active",
        enabled: seen.enabled.clone(),
        needs_reload: seen.needs_reload,
        drop_ins: seen.drop_ins.clone(),
        started_with,
    })
}

fn certificate_state(seen: &Certificate) -> State {
    State::Certificate {
        common_name: seen.common_name.clone(),
        key: seen.key,
        signer: seen.signer.clone(),
        not_after: seen.not_after,
    }
}

fn trust_state(host: &Host, what: Holding) -> Fact<State> {
    // The observed digest of a secret uses another key in each observation. Only whether the secret exists can be compared
    // later.
    let held = match what.private_path().and_then(|path| host.secrets.get(path)) {
        Some(Fact::Known(_)) => Some(true),
        Some(Fact::Absent) | None => Some(false),
        Some(Fact::Unknown(_)) => None,
    };
    match (what, what.certificate_path()) {
        (Holding::ClusterId, _) => host.cluster_id.clone().map_known(State::ClusterId),
        (_, Some(path)) => {
            let certificate = fact_or_not_asked(host.certificates.get(path)).map_known(|seen| seen.key);
            Fact::Known(State::Authority { certificate: certificate.into(), key: held })
        }
        (_, None) => Fact::Known(State::Secret { held }),
    }
}

/// The facts about the cluster's etcd on a host, main or not. If a main has etcd data, a kubelet or a note adds no information,
/// so these signs are left out.
fn etcd_data_state(host: &Host) -> State {
    let sign = Sign::of(host).filter(|sign| *sign == Sign::Member || !host.etcd_data);
    State::EtcdData { member: host.etcd_data, sign }
}

/// The version of an installed package does not matter. The operating system does.
fn package_state(host: &Host, seen: &PackagesSeen, name: &str) -> Fact<State> {
    seen.there.as_ref().map_known(|there| {
        let state = match there.get(name) {
            None => "missing",
            Some(PackageSeen::Partly(how)) => how,
            Some(PackageSeen::Installed(_)) if seen.begun.contains(name) => "begun",
            Some(PackageSeen::Installed(_)) => "installed",
        };
        State::Package { state: state.to_owned(), system: format!("{} {}", host.facts.os_id, host.facts.os_version) }
    })
}

fn volume_state(seen: &VolumeSeen) -> State {
    let group = |seen: &GroupSeen| GroupState {
        disks: seen
            .disks
            .iter()
            .map(|(name, seen)| (name.clone(), seen.as_ref().map_known(disk_state).into()))
            .collect(),
        group: seen.group.as_ref().map_known(volume_group_state).into(),
    };
    State::Volume(Box::new(VolumeState {
        disk: seen.disk.as_ref().map_known(disk_state).into(),
        note: seen.note.clone(),
        group: seen.group.as_ref().map(group),
        directories: seen.directories.clone(),
    }))
}

fn disk_state(seen: &DiskSeen) -> DiskState {
    DiskState {
        bytes: seen.bytes,
        identity: seen.identity.clone(),
        filesystem_bytes: seen.filesystem_bytes,
        blank: seen.blank,
        signatures: seen.signatures.clone(),
        traits: seen.traits.clone(),
        mounted: seen.mounted.clone(),
    }
}

/// The path at which LVM finds a disk may change with each boot, so it is left out. Only whether LVM finds the disk matters.
fn volume_group_state(seen: &VolumeGroupSeen) -> VolumeGroupState {
    let missing = seen.members.iter().filter(|(_, member)| member.is_missing());
    VolumeGroupState {
        free_bytes: seen.free_bytes,
        members: seen.members.iter().map(|(id, member)| (id.clone(), member.bytes)).collect(),
        missing: missing.map(|(id, _)| id.clone()).collect(),
        volumes: seen.volumes.clone(),
    }
}

/// Only FMP's own labels and taints are included, since others may change theirs at any time.
fn node_object_state(seen: &NodeSeen, labels: &BTreeSet<String>, taints: &BTreeSet<String>) -> State {
    let label = |key: &String| Some((key.clone(), seen.labels.get(key)?.clone()));
    State::Node {
        pods: seen.pod_cidr,
        labels: labels.iter().filter_map(label).collect(),
        taints: taints.intersection(&seen.taints).cloned().collect(),
    }
}
