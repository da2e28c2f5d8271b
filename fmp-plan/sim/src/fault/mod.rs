//! The faults of simulated runs: a fixed set of kinds, drawn from a seed.
//!
//! Each run gets a random subset of the kinds, with its own rates and times. So a combination of faults that would be rare
//! among all kinds is frequent in some runs. Each fault has a beginning and an end. After its end, only the damage that the
//! fault has done remains. This module does not use plans.
//!
//! A *controller* is a simulated process of `fmp apply`.

mod act;
mod draw;
mod edit;
mod losses;
mod machines;
mod rotation;

use std::fmt;

pub(crate) use act::{begin, end};
pub use edit::FileEdit;
pub(crate) use edit::LOSE_ETCD;
use fmp_core::NodeName;
use serde::{Deserialize, Serialize};

use crate::world::BmcFault;

/// A kind of fault, with the hosts that it affects.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fault {
    /// A host does everything more slowly. The number is the factor.
    Slow(NodeName, u64),
    /// The process of one running unit on a host crashes. systemd restarts the process when the fault ends. The number selects
    /// the unit.
    Crash(NodeName, u64),
    /// A host has no power until the fault ends.
    PowerCut(NodeName),
    /// The disk of a host is full.
    DiskFull(NodeName),
    /// These hosts reach each other but no other host.
    Partition(Vec<NodeName>),
    /// The computer that runs FMP can't connect to a host.
    Unreachable(NodeName),
    /// A person changes a file or unit of FMP on a host by hand. The number selects the file or unit.
    Edit(NodeName, Hand, u64),
    /// The clock of a host is wrong by this number of seconds.
    Clock(NodeName, i64),
    /// The data of a host's etcd member is lost, and systemd restarts etcd.
    Wipe(NodeName),
    /// The newest controller dies during its work. Some of its commands on hosts continue.
    ControllerDies,
    /// The newest controller does nothing until the fault ends. Commands that it has sent continue on the hosts.
    ControllerStops,
    /// A person interrupts the newest controller.
    Interrupt,
    /// A person starts a second controller.
    SecondController,
    /// A machine of another owner answers at a host's address.
    Stranger(NodeName),
    /// The etcd member on a host raises an alarm. A person clears the alarm when the fault ends.
    Alarm(NodeName, Alarm),
    /// Learners of etcd need this many more milliseconds until they have received all data.
    LearnerLags(u64),
    /// New machines without any data replace these machines permanently.
    Replaced(Vec<NodeName>),
    /// `cluster.toml` has this change until the fault ends.
    File(FileEdit),
    /// A person starts a controller, and confirms its plan only after this many milliseconds.
    ConfirmedLate(u64),
    /// A hypervisor does not answer, and its machines go on.
    HypervisorSilent(String),
    /// A hypervisor has no power. When the fault ends, it starts the machines that have autostart.
    HypervisorDown(String),
    /// The storage of a hypervisor is full.
    StorageFull(String),
    /// The token of Proxmox sees no machine.
    BlindToken,
    /// The next provisioning of a node's machine fails after this number of stages.
    ProvisioningFails(NodeName, u32),
    /// Something is wrong with the BMC of a node.
    Bmc(NodeName, BmcFault),
}

/// An alarm of etcd.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Alarm {
    /// The member's database has reached its largest size.
    NoSpace,
    /// The member's data differs from that of the other members.
    Corrupt,
}

/// A change that a person makes by hand on a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Hand {
    /// The person overwrites a file.
    Write,
    /// The person removes a file.
    Remove,
    /// The person stops a unit with `systemctl stop`.
    Stop,
    /// The person disables a unit with `systemctl disable`.
    Disable,
    /// The person adds a drop-in to a unit with `systemctl edit`.
    DropIn,
}

/// A fault with its time and duration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Blow {
    /// The time at which the fault begins, in milliseconds since the simulation began.
    pub at_ms: u64,
    /// The duration of the fault in milliseconds.
    pub lasts_ms: u64,
    /// The kind of the fault.
    pub fault: Fault,
}

/// The rates at which commands to hosts fail, per thousand commands.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rates {
    /// Commands that are lost before they reach their host.
    pub lost_before: u64,
    /// Commands that are carried out but whose answer is lost.
    pub lost_after: u64,
    /// Commands that are interrupted after some of their changes.
    pub torn: u64,
}

/// All faults of one run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Swarm {
    /// The rates at which commands to hosts fail.
    pub rates: Rates,
    /// The other faults, in the order in which they begin.
    pub blows: Vec<Blow>,
}

impl Swarm {
    /// Whether the run has no faults.
    pub fn is_empty(&self) -> bool {
        self.blows.is_empty() && self.rates == Rates::default()
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Slow(node, times) => write!(f, "{node} is {times} times slower"),
            Self::Crash(node, nth) => write!(f, "process {nth} on {node} ends"),
            Self::PowerCut(node) => write!(f, "{node} has no power"),
            Self::DiskFull(node) => write!(f, "the disk of {node} is full"),
            Self::Partition(nodes) => {
                let names: Vec<&str> = nodes.iter().map(NodeName::as_str).collect();
                write!(f, "{} are cut off", names.join(" and "))
            }
            Self::Unreachable(node) => write!(f, "{node} is not reached"),
            Self::Edit(node, hand, nth) => write!(f, "by hand on {node}: {hand:?} {nth}"),
            Self::Clock(node, seconds) => write!(f, "the clock of {node} is off by {seconds} s"),
            Self::Wipe(node) => write!(f, "etcd's data on {node} is lost"),
            Self::ControllerDies => f.write_str("the controller ends"),
            Self::ControllerStops => f.write_str("the controller stands still"),
            Self::Interrupt => f.write_str("the controller is asked to stop"),
            Self::SecondController => f.write_str("a second controller starts"),
            Self::Stranger(node) => write!(f, "another machine answers as {node}"),
            Self::Alarm(node, alarm) => write!(f, "the member on {node} raises {alarm:?}"),
            Self::LearnerLags(ms) => write!(f, "learners fall back by {ms} ms"),
            Self::Replaced(nodes) => {
                let names: Vec<&str> = nodes.iter().map(NodeName::as_str).collect();
                write!(f, "new machines stand in the place of {}", names.join(" and "))
            }
            Self::File(edit) => edit.fmt(f),
            Self::ConfirmedLate(ms) => write!(f, "a plan is made, and confirmed after {ms} ms"),
            Self::HypervisorSilent(host) => write!(f, "the hypervisor {host} does not answer"),
            Self::HypervisorDown(host) => write!(f, "the hypervisor {host} has no power"),
            Self::StorageFull(host) => write!(f, "the storage of {host} is full"),
            Self::BlindToken => f.write_str("the token sees no machine"),
            Self::ProvisioningFails(node, stages) => write!(f, "the provisioning of {node} fails after stage {stages}"),
            Self::Bmc(node, BmcFault::Silent) => write!(f, "the BMC of {node} does not answer"),
            Self::Bmc(node, BmcFault::OtherServer) => write!(f, "the BMC of another server answers for {node}"),
        }
    }
}
