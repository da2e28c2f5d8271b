//! The errors of local machines.

use std::{io, net::Ipv4Addr, path::PathBuf, time::Duration};

use fmp_core::NodeName;

/// Why an operation on local machines failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum EnvironmentError {
    /// Only root can create local machines.
    #[error("local machines need root's rights")]
    NotRoot,
    /// Programs are missing on this computer.
    #[error("these programs are missing on this computer: {}", programs.join(", "))]
    Missing {
        /// The names of the missing programs.
        programs: Vec<&'static str>,
    },
    /// A program could not be started.
    #[error("can't start {program}")]
    Start {
        /// The name of the program.
        program: String,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
    /// A program ended with an error.
    #[error("`{command}` failed with status {status}: {said}")]
    Program {
        /// The program and its arguments.
        command: String,
        /// The exit status of the program.
        status: std::process::ExitStatus,
        /// The last lines of the program's error output.
        said: String,
    },
    /// A program did not end in time.
    #[error("`{command}` did not end within {} s", waited.as_secs())]
    Slow {
        /// The program and its arguments.
        command: String,
        /// The time limit that has passed.
        waited: Duration,
    },
    /// The files of a machine could not be written into the image of its disk.
    #[error("can't write to the file system on {disk}: {said}")]
    Image {
        /// The path of the disk's image.
        disk: PathBuf,
        /// The error of `debugfs`.
        said: String,
    },
    /// A file could not be read or written.
    #[error("{doing} {path} failed")]
    File {
        /// The operation that has failed, such as `writing`.
        doing: &'static str,
        /// The path of the file.
        path: PathBuf,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
    /// An SSH key could not be created or read.
    #[error("the SSH key {path} can't be used")]
    Key {
        /// The path of the key's file.
        path: PathBuf,
        /// The error of the SSH library.
        #[source]
        source: russh::keys::ssh_key::Error,
    },
    /// The file with a machine's host key is damaged.
    #[error("the host key of {node} can't be read")]
    HostKey {
        /// The machine whose host key is damaged.
        node: NodeName,
        /// Why the host key can't be read.
        #[source]
        source: crate::transport::BadTarget,
    },
    /// The machine does not exist.
    #[error("there is no machine {0}")]
    Absent(NodeName),
    /// The machine exists with another address.
    #[error("{node} exists with the address {has}, but cluster.toml wants {wanted}")]
    OtherAddress {
        /// The name of the machine.
        node: NodeName,
        /// The address of the existing machine.
        has: Ipv4Addr,
        /// The address for the machine in `cluster.toml`.
        wanted: Ipv4Addr,
    },
    /// Another machine of the cluster has the address. Two machines with one address would both lose their connections.
    #[error("the machine {owner} has the address {address}")]
    AddressTaken {
        /// The name of the machine that has the address.
        owner: NodeName,
        /// The address.
        address: Ipv4Addr,
    },
    /// The machine was started but does not answer.
    #[error("{node} did not answer within {} s; the end of its console: {console}", waited.as_secs())]
    Silent {
        /// The name of the machine.
        node: NodeName,
        /// How long FMP has waited for an answer.
        waited: Duration,
        /// The last lines of the machine's console.
        console: String,
    },
    /// Processes of a machine can't be killed.
    #[error("{} processes of {node} can't be killed", processes.len())]
    Undead {
        /// The name of the machine.
        node: NodeName,
        /// The ids of the processes that are still running.
        processes: Vec<i32>,
    },
    /// A folder can't be removed, because a file system in this folder can't be unmounted.
    #[error("{path} can't be unmounted")]
    Mounted {
        /// The mount point.
        path: PathBuf,
    },
}

impl EnvironmentError {
    /// Whether the failed operation may have changed a machine.
    pub fn may_have_happened(&self) -> bool {
        !matches!(
            self,
            Self::NotRoot
                | Self::Missing { .. }
                | Self::Absent(_)
                | Self::OtherAddress { .. }
                | Self::AddressTaken { .. }
        )
    }

    /// Returns one sentence that says what a person can do about the error.
    pub fn remedy(&self) -> &'static str {
        match self {
            Self::NotRoot => "run fmp as root (`sudo fmp …`), or use your own machines with `kind = \"ssh\"`",
            Self::Missing { .. } | Self::Start { .. } => {
                "on Debian and Ubuntu: `apt-get install systemd-container debootstrap iproute2 util-linux`, and for \
                 virtual machines also `e2fsprogs qemu-system-x86`"
            }
            Self::Program { .. } | Self::Slow { .. } | Self::Image { .. } => {
                "the error is from that program; `fmp destroy` removes incomplete machines"
            }
            Self::File { .. } => {
                "check that the folder exists, and that it is on a local disk with free space and not on an overlay"
            }
            Self::Key { .. } | Self::HostKey { .. } => {
                "delete the machine with `fmp destroy` and create it again with `fmp apply`"
            }
            Self::Absent(_) => "run `fmp apply` to create it",
            Self::OtherAddress { .. } => "set the old address again, or delete the machine with `fmp destroy` first",
            Self::AddressTaken { .. } => {
                "give the new node another address, or rename its [nodes.NAME] table to the existing machine's name"
            }
            Self::Silent { .. } => "read the complete console in console.log in the machine's folder",
            Self::Undead { .. } => {
                "the processes are probably stuck in disk I/O: look for errors in `dmesg`, and restart this computer"
            }
            Self::Mounted { .. } => "end the processes that use it (`fuser -vm PATH` lists them), then try again",
        }
    }
}

/// Returns a function that adds the operation `doing` and the file `path` to an error of the file system.
pub(super) fn file(doing: &'static str, path: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> EnvironmentError {
    let path = path.into();
    move |source| EnvironmentError::File { doing, path, source }
}
