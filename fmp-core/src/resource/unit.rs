//! systemd units that FMP runs on hosts.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::NodeName;

/// A systemd unit that must be enabled, and that must run with the current content of its files. Its unit file is a
/// separate resource: a [`File`](super::File).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unit {
    /// The unit's full name, such as `etcd.service`.
    pub name: Arc<str>,
    /// The files that the unit reads when it starts. The list is the same on all nodes with the same role.
    pub inputs: Arc<[Input]>,
    /// The condition that must hold before steps start that need this unit.
    pub ready: Check,
}

/// A file that a unit reads when it starts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Input {
    /// The file's absolute path.
    pub path: Arc<str>,
    /// What FMP has to do with the unit when the file changes.
    pub effect: Effect,
}

/// What FMP has to do with a running unit when one of its files changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    /// FMP does nothing, because the program notices the change itself.
    None,
    /// FMP runs `systemctl reload`.
    Reload,
    /// FMP runs `systemctl restart`.
    Restart,
}

/// A condition for which FMP waits.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "check")]
pub enum Check {
    /// The unit is active and stays active.
    UnitActive {
        /// The name of the node on which the unit runs.
        node: NodeName,
        /// The unit's full name.
        unit: Arc<str>,
    },
    /// The unit is active, and a program listens on the port at a loopback address.
    Listening {
        /// The name of the node on which the unit runs.
        node: NodeName,
        /// The unit's full name.
        unit: Arc<str>,
        /// The TCP port.
        port: u16,
    },
    /// The etcd member on the main node is healthy and has a vote.
    EtcdHealthy {
        /// The name of the main node.
        node: NodeName,
    },
    /// The API server on the main node answers `/readyz`.
    ApiReady {
        /// The name of the main node.
        node: NodeName,
    },
    /// The condition `Ready` of the Node object is `True`.
    NodeReady {
        /// The name of the node.
        node: NodeName,
    },
    /// The node's machine answers by SSH.
    MachineUp {
        /// The name of the node.
        node: NodeName,
    },
    /// The node's machine answers, and then its units are ready, one after the other.
    Booted {
        /// The name of the node.
        node: NodeName,
        /// The conditions under which the units are ready.
        units: Vec<Self>,
    },
}
