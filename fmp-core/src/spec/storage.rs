//! `[storage]`: how FMP uses the disks of work nodes.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
};

use strum::{VariantArray, VariantNames};
use toml::Spanned;

use super::{
    decode::{Section, declare_keys},
    forms::{DIRECTORIES, VOLUME_NAME},
    key::{Change, Key, Presence, Table, Type, Word},
    nodes::RawNode,
    problem::{Code, Problem, Sink},
    values,
};
use crate::{
    NodeName,
    node::Role,
    paths,
    profile::{Directories, Profile},
    resource::{Filesystem, is_id_within_machine, lvm::LogicalVolume},
};

/// How FMP uses the disks of work nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Storage {
    /// The kind of file system that FMP creates on each node.
    pub filesystem: Filesystem,
    /// The LVM volume on the disks of each node. If `None`, each node has one disk, with the file system directly on
    /// it.
    pub logical: Option<LogicalVolume>,
    /// The data directories that are kept on the file system. They are absolute paths, and none is inside another.
    pub mounts: BTreeSet<String>,
}

impl Storage {
    pub(super) fn write_for_digest(&self, text: &mut String) {
        let Self { filesystem, logical, mounts } = self;
        let kind = logical.as_ref().map_or_else(|| "disk".to_owned(), |logical| format!("lvm {}", logical.device()));
        _ = writeln!(text, "storage {kind} {filesystem} {mounts:?}");
    }
}

pub(super) const TABLES: &[Table] = &[STORAGE];

const STORAGE: Table = Table {
    path: "storage",
    required: false,
    about: "Disks of their own for the data of work nodes. A work node whose root file system is too small for the \
            profile needs one. Which disk a node uses is written under `[nodes.NAME.storage]`. FMP uses only empty \
            disks, as a whole, and never wipes one.",
    example: "[storage]\nkind = \"disk\"\nfilesystem = \"xfs\"\n\n[nodes.work-1.storage]\n\
              disk = \"/dev/disk/by-id/wwn-0x5000c500a1b2c3d4\"\n",
    keys: RawStorage::KEYS,
};

declare_keys! {
    /// The values in `[storage]`.
    struct RawStorage {
        #[read(choice)]
        kind: Kind = Key {
            name: "kind",
            takes: Type::Choice(&[
                Word { word: "none", about: "all data is on the root file systems" },
                Word { word: "disk", about: "each node has one disk with one file system" },
                Word { word: "lvm", about: "LVM joins one or more disks of a node to one volume, which can grow" },
            ]),
            presence: Presence::Default("\"none\""),
            only_for: &[],
            example: "\"disk\"",
            change: Change::Depends(&[
                ("from `none`", Change::Free("a node uses its disk once the directories for it are empty")),
                ("to `none`", Change::Free("disks that are in use stay mounted")),
                (
                    "otherwise",
                    Change::Fixed {
                        why: "the data stays on the volume that FMP made",
                        way: "retire the node and write it anew, with empty disks",
                    },
                ),
            ]),
            about: "How disks are used. A volume can't be moved from `disk` to `lvm` or back.",
        },
        #[read(choice)]
        filesystem: Filesystem = Key {
            name: "filesystem",
            takes: Type::Choice(&[Word { word: "ext4", about: "" }, Word { word: "xfs", about: "" }]),
            presence: Presence::Default("\"ext4\""),
            only_for: &["disk", "lvm"],
            example: "\"xfs\"",
            change: Change::Fixed {
                why: "a file system with data is never made anew",
                way: "retire the node and write it anew, with empty disks",
            },
            about: "The file system that FMP creates.",
        },
        #[read(value, values::directories)]
        mounts: Vec<String> = Key {
            name: "mounts",
            takes: DIRECTORIES,
            presence: Presence::Optional("the data directories of containerd and the kubelet"),
            only_for: &["disk", "lvm"],
            example: "[\"/var/lib/containerd\", \"/var/lib/kubelet\"]",
            change: Change::Free(
                "a further directory is mounted if it is empty, and one that you remove stays mounted",
            ),
            about: "Directories whose data is on the disk. None may be inside another one or belong to the \
                    operating system.",
        },
        #[read(value, values::volume_name)]
        group: String = Key {
            name: "group",
            takes: VOLUME_NAME,
            presence: Presence::Default("\"fmp\""),
            only_for: &["lvm"],
            example: "\"fmp\"",
            change: Change::Fixed {
                why: "FMP knows the data by this name",
                way: "retire the node and write it anew, with empty disks",
            },
            about: "The name of the LVM volume group.",
        },
        #[read(value, values::volume_name)]
        volume: String = Key {
            name: "volume",
            takes: VOLUME_NAME,
            presence: Presence::Default("\"data\""),
            only_for: &["lvm"],
            example: "\"data\"",
            change: Change::Fixed {
                why: "FMP knows the data by this name",
                way: "retire the node and write it anew, with empty disks",
            },
            about: "The name of the logical volume.",
        },
    }
}

/// The words that `storage.kind` can have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub(super) enum Kind {
    None,
    Disk,
    Lvm,
}

/// Checks the section, and returns how disks are used. Returns `Some(None)` if no disks are used, and `None` after a
/// problem. `volumes` is the directory for volumes of pods.
#[expect(clippy::option_option, reason = "the outer one says whether everything could be read, as elsewhere here")]
pub(super) fn resolve(
    sink: &Sink,
    raw: &RawStorage,
    volumes: Option<&Spanned<String>>,
    nodes: &BTreeMap<NodeName, RawNode>,
    profile: Option<&Profile>,
) -> Option<Option<Storage>> {
    let kind = *raw.kind.as_ref()?.get_ref();
    nodes.iter().for_each(|(name, node)| check_disks_are_used(sink, name, node, kind));
    check_unique(sink, nodes);
    if let (Some(directory), Some(profile)) = (volumes, profile) {
        check_separate(sink, directory, &profile.settings.directories);
    }
    if kind == Kind::None {
        return Some(None);
    }
    let filesystem = *raw.filesystem.as_ref()?.get_ref();
    let mut mounts: BTreeSet<String> = if let Some(mounts) = &raw.mounts {
        mounts.get_ref().iter().cloned().collect()
    } else {
        let directories = &profile?.settings.directories;
        [directories.containerd.clone(), directories.kubelet.clone()].into()
    };
    if let Some(directory) = volumes {
        add_volumes(sink, directory, raw.mounts.as_ref(), &mut mounts);
    }
    let logical = match kind {
        Kind::None | Kind::Disk => None,
        Kind::Lvm => Some(LogicalVolume {
            group: raw.group.as_ref()?.get_ref().as_str().into(),
            volume: raw.volume.as_ref()?.get_ref().as_str().into(),
        }),
    };
    Some(Some(Storage { filesystem, logical, mounts }))
}

/// Reports a problem if the directory for volumes of pods overlaps the data directory of a program. `fmp destroy`
/// deletes the whole data directory of a program, and would delete the volumes with it.
fn check_separate(sink: &Sink, directory: &Spanned<String>, programs: &Directories) {
    let Directories { containerd, etcd, kubelet } = programs;
    let path = directory.get_ref();
    if let Some(other) = [containerd, etcd, kubelet].into_iter().find(|other| paths::overlap(path, other)) {
        let message = format!("`{path}` overlaps `{other}`, where a program keeps its data");
        let problem = Problem::new(Code::BadMount, message, directory.span(), "not for volumes alone");
        sink.note(problem.help(format!("choose another directory, or remove the key to use {}", paths::POD_VOLUMES)));
    }
}

/// Adds the directory for volumes of pods to the mount points, unless it is inside a mount point already.
fn add_volumes(
    sink: &Sink,
    directory: &Spanned<String>,
    written: Option<&Spanned<Vec<String>>>,
    mounts: &mut BTreeSet<String>,
) {
    let path = directory.get_ref();
    if mounts.iter().any(|mount| paths::is_below(path, mount)) {
        return;
    }
    let inner = mounts.iter().find(|mount| paths::is_below(mount, path));
    // Without `written`, the inner mount point is the data directory of a program. `check_separate` has reported that.
    if let (Some(inner), Some(written)) = (inner, written) {
        let message = format!("`{inner}` is inside `{path}`, and both would be mount points");
        let problem = Problem::new(Code::BadMount, message, directory.span(), "the outer one");
        sink.note(
            problem
                .with_place(written.span(), "has the inner one")
                .help("remove the inner one, or choose another directory"),
        );
        return;
    }
    mounts.insert(path.clone());
}

/// Reports disks of a node that FMP would not use.
fn check_disks_are_used(sink: &Sink, name: &NodeName, node: &RawNode, kind: Kind) {
    let Some(disk) = node.disks.first() else { return };
    let is_other = node.keys.role.is_some() && !node.has_role(Role::Work);
    let (because, help) = match kind {
        Kind::None => ("[storage] uses no disks", "write `kind = \"disk\"` under [storage], or remove the disk"),
        Kind::Disk | Kind::Lvm if is_other => ("only disks of work nodes are", "remove it"),
        Kind::Lvm => return,
        Kind::Disk => {
            if let Some(second) = node.disks.get(1) {
                let message = format!("{name} has several disks, and `kind = \"disk\"` uses one");
                let problem = Problem::new(Code::UnusedKey, message, second.span(), "not used");
                sink.note(problem.help("write `kind = \"lvm\"` under [storage] to join them, or keep one"));
            }
            return;
        }
    };
    let message = format!("the disk of {name} is not used: {because}");
    sink.note(Problem::new(Code::UnusedKey, message, disk.span(), "not used").help(help));
}

/// Reports disks that are named more than once. Virtual disks of different nodes may have the same name.
fn check_unique(sink: &Sink, nodes: &BTreeMap<NodeName, RawNode>) {
    let mut seen: BTreeMap<&str, (&NodeName, &Spanned<String>)> = BTreeMap::new();
    for (name, node) in nodes {
        for disk in &node.disks {
            let Some((other, first)) = seen.insert(disk.get_ref(), (name, disk)) else { continue };
            let (message, help) = if other == name {
                (format!("{name} names the same disk twice"), "remove one of the two")
            } else if is_id_within_machine(disk.get_ref()) {
                continue;
            } else {
                let help = "give each node a disk of its own: two machines must not write to the same disk";
                (format!("{other} and {name} name the same disk"), help)
            };
            let problem = Problem::new(Code::DuplicateDisk, message, disk.span(), "used again here");
            sink.note(problem.with_place(first.span(), "used here").help(help));
        }
    }
}
