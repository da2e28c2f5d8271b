//! `[components.volumes.shared]`: volumes on a file system that all nodes mount.

use toml::Spanned;

use super::super::{
    decode::{Read, Section, Value},
    forms::{MOUNT_WORD, NAME},
    key::{Change, Key, Presence, Table},
    problem::{Code, Problem},
    values,
};
use crate::{
    paths::{self, LOCAL_CLASS},
    spec::{Role, Spec},
};

/// A file system that all nodes with applications mount, and the `StorageClass` of its volumes.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct SharedVolumes {
    /// What the nodes mount, such as `files.example.org:/export/fmp`.
    pub source: String,
    /// The type of the file system, such as `nfs`.
    pub filesystem: String,
    /// The options of the mount, with commas between them.
    pub options: String,
    /// The name of the `StorageClass`.
    pub class: String,
}

impl SharedVolumes {
    /// Whether the file system is NFS.
    pub fn is_nfs(&self) -> bool {
        is_nfs(&self.filesystem)
    }

    /// The key of the `StorageClass` among the objects of the API.
    pub fn key_of_class(&self) -> String {
        format!("StorageClass//{}", self.class)
    }
}

fn is_nfs(filesystem: &str) -> bool {
    ["nfs", "nfs4"].contains(&filesystem)
}

impl Spec {
    /// The shared file system, if nodes of `role` mount it. Main nodes mount it only if applications may run on one of them.
    pub fn share_of(&self, role: Role) -> Option<&SharedVolumes> {
        self.components.shared_volumes.as_ref().filter(|_| match role {
            Role::Work => true,
            Role::Main => self.component_role() == role || self.mains().any(|(_, node)| node.takes_workloads),
            Role::Images => false,
        })
    }
}

const MOUNTED_AGAIN: Change = Change::Rolling("nodes mount the share again; running pods keep their mounts");

pub(super) const TABLE: Table = Table {
    path: "components.volumes.shared",
    required: false,
    about: "Volumes that survive the loss of a node, on an existing NFS server or another file system that all nodes can \
            mount. Pods on different nodes can use such a volume together.",
    example: "[components.volumes]\nkind = \"local-path\"\n\n[components.volumes.shared]\n\
              source = \"files.example.org:/export/fmp\"\n",
    keys: &[
        Key {
            name: "source",
            takes: MOUNT_WORD,
            presence: Presence::Required,
            only_for: &[],
            example: "\"files.example.org:/export/fmp\"",
            change: Change::Depends(&[
                (
                    "without the table",
                    Change::Consent {
                        consent: "change components.volumes",
                        notices: "pods with a shared volume, which no longer start; their files stay on the share",
                        way: "delete their claims and volumes first",
                    },
                ),
                (
                    "otherwise",
                    Change::Rolling(
                        "nodes mount the new share if it has a copy of the cluster's folder; running pods keep the old one",
                    ),
                ),
            ]),
            about: "What the nodes mount, as `mount` takes it. The volumes are in its folder `fmp-NAME`, with the cluster's name.",
        },
        Key {
            name: "type",
            takes: MOUNT_WORD,
            presence: Presence::Default("\"nfs\""),
            only_for: &[],
            example: "\"ceph\"",
            change: MOUNTED_AGAIN,
            about: "The type of the file system. For another one than NFS, install its mount program on the nodes yourself.",
        },
        Key {
            name: "options",
            takes: MOUNT_WORD,
            presence: Presence::Default("\"defaults\""),
            only_for: &[],
            example: "\"nfsvers=4.2\"",
            change: MOUNTED_AGAIN,
            about: "The options of the mount, with commas between them. They can't contain a password: name a file on the nodes.",
        },
        Key {
            name: "class",
            takes: NAME,
            presence: Presence::Default("\"shared\""),
            only_for: &[],
            example: "\"nfs-client\"",
            change: Change::Free("new claims have to name the new class; volumes that exist stay"),
            about: "The name of the StorageClass. Claims name it as `storageClassName`.",
        },
    ],
};

/// Reads the table, if the file has it. `directory` is the directory for volumes on single nodes.
pub(super) fn decode(section: &Section<'_>, directory: &Spanned<String>) -> Option<SharedVolumes> {
    section.place_in_file()?;
    let (source, filesystem) = (section.value("source", word), section.value("type", word));
    let (options, class) = (section.value("options", word), section.value("class", class));
    let (source, filesystem) = (source?, filesystem?.into_inner());
    if is_nfs(&filesystem) && source.get_ref().split_once(":/").is_none_or(|(server, _)| server.is_empty()) {
        let message = format!("`{}` is not an export of an NFS server", source.get_ref());
        let problem = Problem::new(Code::BadMount, message, source.span(), "");
        section.sink.note(problem.help("write `SERVER:/PATH`, or another `type`"));
    }
    if let Some(options) = options.as_ref().filter(|options| options.get_ref().split(',').any(|option| option == "bg"))
    {
        let problem =
            Problem::new(Code::BadMount, "with `bg`, mount ends before the share is mounted", options.span(), "");
        section.sink.note(problem.help("remove `bg`; FMP tries again by itself"));
    }
    if paths::overlap(directory.get_ref(), paths::SHARE) {
        let message = format!("`{}` overlaps {}, where the share is mounted", directory.get_ref(), paths::SHARE);
        section.sink.note(Problem::new(Code::BadMount, message, directory.span(), "").help("choose another directory"));
    }
    let (source, options, class) = (source.into_inner(), options?.into_inner(), class?.into_inner());
    Some(SharedVolumes { source, filesystem, options, class })
}

/// Reads an argument of `mount`. A password is never accepted, because the argument appears in plans and in lists of processes.
fn word(value: &Value<'_>) -> Read<String> {
    let text = values::text(value)?;
    let mut names = text.split(',').filter_map(|option| Some(option.split_once('=')?.0));
    let has_password = names.any(|name| ["pass", "password", "password2", "secret"].contains(&name));
    if has_password || (text.contains("user") && text.contains('%')) {
        let problem = Problem::new(Code::InlineSecret, "a mount must not have a password", value.span(), "not shown");
        let help = "put it into a file on the nodes, and name that file, as in `credentials=PATH` or `secretfile=PATH`";
        return Err(problem.help(help).conceal(value.span()));
    }
    if !text.starts_with('-') && text.bytes().all(|c| c.is_ascii_alphanumeric() || b"-_.,:/=@[]".contains(&c)) {
        return Ok(text);
    }
    let problem = Problem::new(Code::BadMount, format!("`{text}` is not an argument for `mount`"), value.span(), "");
    Err(problem.help("write letters, digits and `_.,:/=@[]-`, without spaces and without `-` at the beginning"))
}

fn class(value: &Value<'_>) -> Read<String> {
    let name = values::label_name(value)?;
    if name != LOCAL_CLASS {
        return Ok(name);
    }
    let message = format!("`{name}` is the class of volumes on single nodes");
    Err(Problem::new(Code::BadName, message, value.span(), "").help("choose another name, or remove the key"))
}
