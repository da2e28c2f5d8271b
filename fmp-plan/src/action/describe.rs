//! The description of each action: all its properties that the planner, the executor and other code need, in one match.
//!
//! A new action is described here. Elsewhere, code matches on actions only for what a description can't contain: how to carry
//! out the action, what it is called, and the linter's own table of disruptions.

use std::{collections::BTreeMap, slice, sync::Arc};

use fmp_core::{
    Digest, NodeName,
    resource::Holding,
    role::paths::{EXTENSION_TRUST, STORED_SECRETS, UPDATES, unit::ETCD},
};

use super::{Action, ActionKind, TrustSource, UnitBefore};

/// The properties of an action.
#[derive(Debug, Default)]
pub struct Description<'a> {
    /// Where the action is carried out.
    pub place: Place,
    /// What is interrupted while the action runs.
    pub disrupts: Disrupts<'a>,
    /// The unit that reads its files again, because the action starts, restarts or reloads it.
    pub rereads: Option<&'a str>,
    /// The condition that has to hold after the action.
    pub awaits: Awaits<'a>,
    /// The paths that the action writes or removes on its host. The private key of a deleted certificate is not listed, since
    /// only the host's ledger has its path.
    pub paths: Vec<&'a str>,
    /// The digests of the texts that the action needs. The plan contains these texts.
    pub texts: Vec<Digest>,
    /// The peer URLs of the etcd members that the action names.
    pub peer_urls: Vec<&'a str>,
    /// The things whose observed facts the action changes.
    pub changes: Vec<Change<'a>>,
    /// The hosts that lend a shared file or an authority's key for the action.
    pub lenders: Vec<&'a NodeName>,
    /// The unit, program, image without its version, or kind of object on which the duration of the action depends.
    pub measured_by: &'a str,
    /// The number of parts of the action that can each be done without the others.
    pub parts: usize,
}

/// Where an action is carried out.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Place {
    /// In the environment, which owns the machine.
    Machine,
    /// On the host of the step.
    #[default]
    Host,
    /// On any host that can reach etcd. The action changes the member of the step's own host.
    Etcd,
    /// On any main, through the API.
    Api,
}

/// What an action interrupts while it runs. A thing that does not work at that time is not interrupted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Disrupts<'a> {
    /// The action interrupts nothing.
    #[default]
    Nothing,
    /// The action interrupts these units and all units that need them.
    Units(&'a [Arc<str>]),
    /// The action interrupts the voter on its host, and prevents every other change of etcd's members.
    Membership,
    /// The action keeps new pods away from this node.
    Pods(&'a NodeName),
    /// The action may restart any service of its host that does not belong to FMP, such as the network.
    System,
}

/// The condition that has to hold after an action, before its step is finished.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Awaits<'a> {
    /// No condition: the step is finished when its command ends.
    #[default]
    Nothing,
    /// The machine answers.
    Machine,
    /// The etcd member is a healthy voter.
    Voter,
    /// The unit is ready to serve.
    Unit(&'a str),
}

/// A thing on the host or in the cluster that an action changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Change<'a> {
    /// The machine, and with it every fact about the host: before the action, the machine did not exist or was off.
    Machine,
    /// A file, by its path.
    File(&'a str),
    /// Whether systemd has to reload its units.
    UnitFiles,
    /// A unit, by its full name.
    Unit(&'a str),
    /// A mount unit and its file, by the unit's full name.
    Mount(&'a str),
    /// A certificate, by its path.
    Certificate(&'a str),
    /// A value that several hosts share.
    Shared(Holding),
    /// The data directory of etcd.
    EtcdData,
    /// An etcd member, by its peer URL.
    EtcdMember(&'a str),
    /// An image in the container runtime, by its reference.
    Image(&'a str),
    /// A package of the operating system, by its name.
    Package(&'a str),
    /// The volume of a node.
    Volume,
    /// An object of the API, by its key.
    Object(&'a str),
}

impl Action {
    /// Returns the properties of this action.
    #[expect(clippy::too_many_lines, reason = "one match shows all actions side by side")]
    pub fn describe(&self) -> Description<'_> {
        let one = || Description { parts: 1, ..Description::default() };
        let of_etcd = || Description { place: Place::Etcd, disrupts: Disrupts::Membership, ..one() };
        match self {
            Self::CreateMachine { .. } | Self::ProvisionMachine { .. } | Self::StartMachine => {
                Description { place: Place::Machine, awaits: Awaits::Machine, changes: vec![Change::Machine], ..one() }
            }
            Self::EstablishTrust { items } => {
                let private = |private: bool, path| if private { path } else { None };
                let paths = items
                    .iter()
                    .flat_map(|item| [item.what.public_path(), private(item.private, item.what.private_path())]);
                let lenders = items.iter().filter_map(|item| match &item.from {
                    TrustSource::Copy(holders) => Some(holders),
                    TrustSource::Create => None,
                });
                Description {
                    paths: paths.flatten().collect(),
                    changes: items.iter().map(|item| Change::Shared(item.what)).collect(),
                    lenders: lenders.flatten().collect(),
                    parts: items.len(),
                    ..one()
                }
            }
            Self::Upload { name, path, .. } => {
                Description { paths: vec![path], changes: vec![Change::File(path)], measured_by: name, ..one() }
            }
            Self::WriteFiles { files, remove } => {
                let paths: Vec<&str> =
                    files.iter().map(|file| &*file.path).chain(remove.iter().map(|file| &*file.path)).collect();
                Description {
                    changes: paths.iter().map(|path| Change::File(path)).chain([Change::UnitFiles]).collect(),
                    texts: files.iter().map(|file| file.content).collect(),
                    parts: paths.len(),
                    paths,
                    ..one()
                }
            }
            Self::IssueCertificates { certificates } => Description {
                paths: certificates.iter().flat_map(|issue| [&*issue.path, &*issue.key_path]).collect(),
                changes: certificates.iter().map(|issue| Change::Certificate(&issue.path)).collect(),
                lenders: certificates.iter().flat_map(|issue| &issue.holders).collect(),
                parts: certificates.len(),
                ..one()
            },
            Self::StartUnit { unit } | Self::RestartUnit { unit, .. } => Description {
                // A unit that is still starting serves nothing yet. The host refuses the step if the unit has become active.
                disrupts: match self {
                    Self::RestartUnit { before: UnitBefore::Active, .. } => Disrupts::Units(slice::from_ref(unit)),
                    _ => Disrupts::Nothing,
                },
                rereads: Some(unit),
                awaits: Awaits::Unit(unit),
                changes: vec![Change::Unit(unit)],
                measured_by: unit,
                ..one()
            },
            Self::ReloadUnit { unit } => Description {
                rereads: Some(unit),
                awaits: Awaits::Unit(unit),
                changes: vec![Change::Unit(unit)],
                measured_by: unit,
                ..one()
            },
            Self::EnableUnit { unit } => {
                Description { awaits: Awaits::Unit(unit), changes: vec![Change::Unit(unit)], ..one() }
            }
            Self::StopUnits { units } => Description {
                disrupts: Disrupts::Units(units),
                changes: units.iter().map(|unit| Change::Unit(unit)).collect(),
                measured_by: units.first().map_or("", |unit| unit),
                parts: units.len(),
                ..one()
            },
            // A new etcd has no data to lose, and its first members wait for each other. So these steps interrupt nothing, and
            // may run at the same time.
            Self::BootstrapEtcd { members } => first_start_description(members, Awaits::Voter),
            Self::StartEtcdLearner { members } => {
                Description { disrupts: Disrupts::Membership, ..first_start_description(members, Awaits::Unit(ETCD)) }
            }
            // Without a quorum etcd serves no client, so this step interrupts nothing.
            Self::ContinueEtcd { peer_url } => Description {
                rereads: Some(ETCD),
                awaits: Awaits::Voter,
                changes: vec![Change::EtcdMember(peer_url), Change::EtcdData, Change::Unit(ETCD)],
                peer_urls: vec![peer_url],
                ..one()
            },
            // A member that learns of its removal stops by itself.
            Self::RemoveEtcdMember { peer_url, .. } => {
                let changes = vec![Change::EtcdMember(peer_url), Change::Unit(ETCD)];
                Description { peer_urls: vec![peer_url], changes, ..of_etcd() }
            }
            Self::AddEtcdLearner { peer_url } | Self::PromoteEtcdLearner { peer_url } => {
                Description { peer_urls: vec![peer_url], changes: vec![Change::EtcdMember(peer_url)], ..of_etcd() }
            }
            // This action lists no changes, since a snapshot is not a resource and observations don't show it.
            Self::SaveEtcd { .. } | Self::AwaitRollout { .. } => Description { place: Place::Api, ..one() },
            Self::ImportImage { reference, .. } | Self::PullImage { reference, .. } => Description {
                changes: vec![Change::Image(reference)],
                measured_by: without_version(reference),
                ..one()
            },
            Self::StoreImage { reference, path, .. } => Description {
                paths: vec![path],
                changes: vec![Change::File(path)],
                measured_by: without_version(reference),
                ..one()
            },
            Self::InstallPackages { packages, from, .. } => {
                let names = packages.iter().map(|package| &*package.name);
                let files = from.files().iter().map(|file| &*file.package);
                let changes: Vec<_> = names.chain(files).map(Change::Package).collect();
                Description { parts: changes.len(), changes, ..one() }
            }
            Self::UpdatePackages { versions, from, .. } => {
                let names = versions.keys().chain(from.files().iter().map(|file| &file.package));
                let changes = names.map(|name| Change::Package(name)).chain([Change::File(UPDATES)]).collect();
                Description { disrupts: Disrupts::System, changes, parts: versions.len(), ..one() }
            }
            Self::Reboot { units } => Description {
                disrupts: Disrupts::Units(units),
                awaits: Awaits::Machine,
                changes: vec![Change::File(UPDATES)],
                ..one()
            },
            Self::MakeVolume { .. } | Self::GrowVolume { .. } => Description { changes: vec![Change::Volume], ..one() },
            Self::MountVolume { mounts, .. } => {
                let units = mounts.iter().map(|mount| Change::Mount(&mount.unit));
                Description {
                    paths: mounts.iter().map(|mount| &*mount.directory).collect(),
                    changes: units.chain([Change::Volume]).collect(),
                    ..one()
                }
            }
            // A cordon keeps new pods away, so the safety rules judge it like an interruption. From then on the node counts as
            // interrupted.
            Self::CordonNode { node } | Self::DrainNode { node, .. } => {
                Description { place: Place::Api, disrupts: Disrupts::Pods(node), ..one() }
            }
            Self::UncordonNode { .. } | Self::DeleteNode { .. } | Self::ApplyNode { .. } => {
                Description { place: Place::Api, ..one() }
            }
            Self::DeleteKeys { certificates, shared } => {
                let certified = certificates.iter().map(|path| Change::Certificate(path));
                let of_shared = shared.iter().flat_map(|what| [what.public_path(), what.private_path()]).flatten();
                Description {
                    paths: certificates.iter().map(|path| &**path).chain(of_shared).collect(),
                    changes: certified.chain(shared.iter().map(|what| Change::Shared(*what))).collect(),
                    parts: certificates.len() + shared.len(),
                    ..one()
                }
            }
            Self::DeleteObject { key, .. } => {
                Description { place: Place::Api, changes: vec![Change::Object(key)], ..one() }
            }
            Self::EncryptSecrets { .. } => {
                Description { place: Place::Api, changes: vec![Change::Object(STORED_SECRETS)], ..one() }
            }
            Self::ForgetAuthorities { .. } => {
                Description { place: Place::Api, changes: vec![Change::Object(EXTENSION_TRUST)], ..one() }
            }
            Self::ApplyObject { key, manifest, .. } => Description {
                place: Place::Api,
                texts: vec![*manifest],
                changes: vec![Change::Object(key)],
                measured_by: key.split('/').next().unwrap_or_default(),
                ..one()
            },
        }
    }
}

impl ActionKind {
    /// Returns the kind of `action`.
    pub const fn of(action: &Action) -> Self {
        // strum also derives a conversion, but a `const fn` of a program can't call that one.
        match action {
            Action::CreateMachine { .. } => Self::CreateMachine,
            Action::ProvisionMachine { .. } => Self::ProvisionMachine,
            Action::StartMachine => Self::StartMachine,
            Action::EstablishTrust { .. } => Self::EstablishTrust,
            Action::Upload { .. } => Self::Upload,
            Action::WriteFiles { .. } => Self::WriteFiles,
            Action::IssueCertificates { .. } => Self::IssueCertificates,
            Action::StartUnit { .. } => Self::StartUnit,
            Action::RestartUnit { .. } => Self::RestartUnit,
            Action::ReloadUnit { .. } => Self::ReloadUnit,
            Action::EnableUnit { .. } => Self::EnableUnit,
            Action::BootstrapEtcd { .. } => Self::BootstrapEtcd,
            Action::ContinueEtcd { .. } => Self::ContinueEtcd,
            Action::RemoveEtcdMember { .. } => Self::RemoveEtcdMember,
            Action::AddEtcdLearner { .. } => Self::AddEtcdLearner,
            Action::StartEtcdLearner { .. } => Self::StartEtcdLearner,
            Action::PromoteEtcdLearner { .. } => Self::PromoteEtcdLearner,
            Action::SaveEtcd { .. } => Self::SaveEtcd,
            Action::ImportImage { .. } => Self::ImportImage,
            Action::StoreImage { .. } => Self::StoreImage,
            Action::PullImage { .. } => Self::PullImage,
            Action::InstallPackages { .. } => Self::InstallPackages,
            Action::UpdatePackages { .. } => Self::UpdatePackages,
            Action::Reboot { .. } => Self::Reboot,
            Action::MakeVolume { .. } => Self::MakeVolume,
            Action::MountVolume { .. } => Self::MountVolume,
            Action::GrowVolume { .. } => Self::GrowVolume,
            Action::CordonNode { .. } => Self::CordonNode,
            Action::DrainNode { .. } => Self::DrainNode,
            Action::UncordonNode { .. } => Self::UncordonNode,
            Action::StopUnits { .. } => Self::StopUnits,
            Action::DeleteNode { .. } => Self::DeleteNode,
            Action::DeleteKeys { .. } => Self::DeleteKeys,
            Action::ApplyNode { .. } => Self::ApplyNode,
            Action::DeleteObject { .. } => Self::DeleteObject,
            Action::ApplyObject { .. } => Self::ApplyObject,
            Action::EncryptSecrets { .. } => Self::EncryptSecrets,
            Action::ForgetAuthorities { .. } => Self::ForgetAuthorities,
            Action::AwaitRollout { .. } => Self::AwaitRollout,
        }
    }

    /// Returns whether actions of this kind send megabytes from the operator's computer.
    pub const fn is_upload(self) -> bool {
        matches!(self, Self::Upload | Self::ImportImage | Self::StoreImage | Self::InstallPackages)
    }
}

/// The description of an action that starts an etcd member with an empty data directory.
fn first_start_description<'a>(members: &'a BTreeMap<NodeName, String>, awaits: Awaits<'a>) -> Description<'a> {
    let peer_urls: Vec<&str> = members.values().map(String::as_str).collect();
    let changes = peer_urls.iter().map(|url| Change::EtcdMember(url)).chain([Change::EtcdData, Change::Unit(ETCD)]);
    Description {
        rereads: Some(ETCD),
        awaits,
        changes: changes.collect(),
        peer_urls,
        parts: 1,
        ..Description::default()
    }
}

fn without_version(reference: &str) -> &str {
    reference.split([':', '@']).next().unwrap_or_default()
}
