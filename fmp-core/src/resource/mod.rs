//! Resources: everything that should exist in a cluster, such as files, units, images and objects of the API.
//!
//! A resource describes *what* should exist, never how FMP creates it.

mod artifact;
mod authority;
mod certificate;
mod etcd_member;
mod file;
mod id;
mod image;
mod key;
pub mod lvm;
mod machine;
mod node_object;
mod object;
mod package;
mod request;
mod trust;
mod unit;
mod volume;

pub use artifact::Artifact;
pub use authority::{Authorities, Authority, BadAuthority, LaterAuthority, Trusted};
pub use certificate::{BACKDATED_S, Certificate, CertificateRequest, Usage};
pub use etcd_member::EtcdMember;
pub use file::{File, Text};
pub use id::{ResourceId, Scope};
pub use image::{Image, ImageName, Stored, Way, full_reference};
pub use key::{BadKeyNumber, KeyKind, KeyNumber, LaterKey};
pub use machine::{BadSerial, Serial, VirtualMachine};
pub use node_object::{
    CORDONED, DRAINED, EMPTYING, MAIN_TAINT, NodeObject, OS_LABEL, label_of_taint, removal_of_taint, taint_place,
};
pub use object::Object;
pub use package::{Package, PackageFile, PackageSource};
pub use request::{DATA_DISK_SERIAL, MachinePlace, MachineRequest, MachineSizes, PLACE_LABEL};
use serde::{Deserialize, Serialize};
pub use trust::{Holding, Trust};
pub use unit::{Check, Effect, Input, Unit};
pub use volume::{BadUuid, Filesystem, Mount, Uuid, Volume, is_id_within_machine, programs};

/// A resource that should exist.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Resource {
    /// A machine that the environment creates.
    Machine,
    /// A program on a host.
    Artifact(Artifact),
    /// A text file on a host.
    File(File),
    /// A value that several hosts share: the cluster's id, a certificate authority or a key.
    Trust(Trust),
    /// A certificate of a host, with its private key.
    Certificate(Certificate),
    /// A running systemd unit.
    Unit(Unit),
    /// A voting etcd member.
    EtcdMember(EtcdMember),
    /// A container image on a node or in the image storage.
    Image(Image),
    /// The part of a Node object that FMP manages: its pod range, labels and taints.
    NodeObject(NodeObject),
    /// An object of the API that FMP creates, other than a Node object.
    Object(Object),
    /// A file system for a node's data, on one or more disks.
    Volume(Volume),
    /// A package of the operating system.
    Package(Package),
}

/// The kind of a resource. Ids, ledgers and plans contain its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// A machine that the environment creates.
    Machine,
    /// A program on a host.
    Artifact,
    /// A text file on a host.
    File,
    /// A value that several hosts share: the cluster's id, a certificate authority or a key.
    Trust,
    /// A certificate of a host, with its private key.
    Certificate,
    /// A systemd unit.
    Unit,
    /// A voting etcd member.
    EtcdMember,
    /// A container image on a node or in the image storage.
    Image,
    /// A Node object.
    NodeObject,
    /// An object of the API, other than a Node object.
    Object,
    /// A file system for a node's data, on one or more disks.
    Volume,
    /// A package of the operating system.
    Package,
}

impl Resource {
    /// The unit, if this resource is one.
    pub const fn unit(&self) -> Option<&Unit> {
        if let Self::Unit(unit) = self { Some(unit) } else { None }
    }

    /// The kind of this resource.
    pub const fn kind(&self) -> Kind {
        match self {
            Self::Machine => Kind::Machine,
            Self::Artifact(_) => Kind::Artifact,
            Self::File(_) => Kind::File,
            Self::Trust(_) => Kind::Trust,
            Self::Certificate(_) => Kind::Certificate,
            Self::Unit(_) => Kind::Unit,
            Self::EtcdMember(_) => Kind::EtcdMember,
            Self::Image(_) => Kind::Image,
            Self::NodeObject(_) => Kind::NodeObject,
            Self::Object(_) => Kind::Object,
            Self::Volume(_) => Kind::Volume,
            Self::Package(_) => Kind::Package,
        }
    }
}

/// A service of a node that a step can make unavailable for a while.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "what", content = "node")]
pub enum Capability {
    /// The vote of the etcd member on this node.
    Voter(crate::NodeName),
    /// The API server on this node.
    Apiserver(crate::NodeName),
    /// The controller manager on this node.
    ControllerManager(crate::NodeName),
    /// The scheduler on this node.
    Scheduler(crate::NodeName),
    /// The pods on this node.
    Pods(crate::NodeName),
    /// The possibility to change the members of etcd. It is unavailable for other steps while the member on this node
    /// changes.
    Membership(crate::NodeName),
}
