//! The command line: all commands, flags and their help.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum};
use fmp_core::{KubeVersion, NodeName};

use super::{
    accept::AcceptArgs,
    ci::{CiArgs, Host},
    graph::GraphArgs,
    machines::MachinesArgs,
    platform::PlatformCommand,
};

/// Deploys highly available Kubernetes clusters and keeps them as cluster.toml describes them.
#[derive(Debug, Parser)]
#[command(version, about, max_term_width = 100, propagate_version = true)]
pub(crate) struct Cli {
    /// The command to run.
    #[command(subcommand)]
    pub(crate) command: Command,
    /// The files that every command uses.
    #[command(flatten)]
    pub(crate) paths: Paths,
    /// Print long plans directly, and not with the program in $PAGER
    #[arg(long, global = true)]
    pub(crate) no_pager: bool,
}

/// The files that every command uses.
#[derive(Debug, Clone, Args)]
pub(crate) struct Paths {
    /// The file that describes the cluster
    #[arg(short, long, global = true, value_name = "PATH", default_value = "cluster.toml")]
    pub(crate) file: PathBuf,
    /// The bundle's lock file [default: bundle.lock in the folder of cluster.toml]
    #[arg(long, global = true, value_name = "PATH")]
    pub(crate) lock: Option<PathBuf>,
    /// The folder with the bundle's programs and images [default: fmp/store in the user's cache folder]
    #[arg(long, global = true, value_name = "DIR")]
    pub(crate) store: Option<PathBuf>,
}

/// The command to run.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Write a first cluster.toml, to be changed and completed
    Init(InitArgs),
    /// Check cluster.toml, the files that it names and bundle.lock, without any host
    Validate,
    /// Check whether the hosts meet the requirement profile
    Check,
    /// Show what `fmp apply` would change. Exit code: 0 nothing to do, 2 changes, 3 blocked, 1 error
    Plan(PlanArgs),
    /// Make a plan, ask for confirmation, and carry it out
    Apply(ApplyArgs),
    /// Show a saved plan, one of its steps with all details, or the text of a file that it writes
    Show(ShowArgs),
    /// Print the state of all hosts as JSON, for `fmp plan --observed`
    Observe(ObserveArgs),
    /// Show the state of etcd, the apiservers, the nodes and the entrances
    Status(StatusArgs),
    /// List, import, switch or delete machines
    Machines(MachinesArgs),
    /// Show which versions of cluster.toml were applied, by whom and when
    History(HistoryArgs),
    /// Print the dependency graph of all resources for Graphviz, or a picture of the cluster
    Graph(GraphArgs),
    /// Print a kubeconfig with which you can use kubectl
    Kubeconfig(KubeconfigArgs),
    /// Run kubectl on a main node: `fmp kubectl -- get nodes`
    Kubectl(KubectlArgs),
    /// Make an encrypted backup now and copy it to this computer, or check one
    Backup(BackupArgs),
    /// Remove everything that FMP installed on the hosts
    Destroy(DestroyArgs),
    /// Give mains that lost the data of etcd the content of a backup
    Restore(RestoreArgs),
    /// Find problems of the cluster, with their causes and how to fix them
    Doctor(DoctorArgs),
    /// Prove that the installed cluster works, and write a report
    Accept(AcceptArgs),
    /// Test the plan in a simulated copy of the cluster while faults happen there
    Rehearse(RehearseArgs),
    /// Cause a fault in a simulated cluster (`kind = "sim"`)
    Fault(FaultArgs),
    /// Build, verify or list the bundle: the programs and images that FMP installs
    #[command(subcommand)]
    Bundle(BundleCommand),
    /// Make the archive of the Foresight Mobile Platform that FMP installs
    #[command(subcommand)]
    Platform(PlatformCommand),
    /// Do a job of the pipeline that `fmp init --ci` writes
    Ci(CiArgs),
    /// Print a script that completes commands in your shell: `fmp completion bash`
    Completion(CompletionArgs),
    /// Print the version of FMP
    Version,
    /// Write the manual pages into a folder, for packages
    #[command(hide = true)]
    Man(ManArgs),
    /// Sign a client certificate for some hours. Kubeconfigs call this command
    #[command(hide = true)]
    Credential,
}

/// `fmp completion`.
#[derive(Debug, Args)]
pub(crate) struct CompletionArgs {
    /// Your shell
    #[arg(value_enum)]
    pub(crate) shell: clap_complete::Shell,
}

/// `fmp man`.
#[derive(Debug, Args)]
pub(crate) struct ManArgs {
    /// An existing folder
    #[arg(value_name = "DIR")]
    pub(crate) folder: PathBuf,
}

/// `fmp init`.
#[derive(Debug, Args)]
pub(crate) struct InitArgs {
    /// The machines of the cluster; with `--platform` the default is `ssh`
    #[arg(long, value_enum, default_value_t = Kind::Local, default_value_if("platform", "true", "ssh"))]
    pub(crate) environment: Kind,
    /// Describe a cluster for the Foresight Mobile Platform, with its vendor's requirements and stages
    #[arg(long)]
    pub(crate) platform: bool,
    /// Write a pipeline for this code host: plans in pull requests, apply after the merge, a nightly check for drift. An existing cluster.toml stays as it is
    #[arg(long, value_enum, value_name = "HOST")]
    pub(crate) ci: Option<Host>,
}

/// The machines of a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Kind {
    /// Containers (systemd-nspawn) on this computer, which FMP creates
    Local,
    /// Existing machines, reached by SSH
    Ssh,
    /// Virtual machines that FMP creates on hosts with libvirt
    Libvirt,
    /// Virtual machines that FMP creates in Proxmox VE (experimental)
    Proxmox,
    /// A simulated cluster without machines, to try out plans
    Sim,
}

/// How a plan is printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// For people
    Text,
    /// The complete plan, as `--out` saves it
    Json,
    /// The graph of steps, for Graphviz
    Dot,
    /// For a pull request: a summary, and the details folded
    Markdown,
}

/// `fmp plan`.
#[derive(Debug, Args)]
pub(crate) struct PlanArgs {
    /// How to print the plan
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
    /// Format of JSON and text: 1, or 2 with facts and reasons as data and steps in order [default: `plan-format` in cluster.toml, else 1; text on a terminal: 2]
    #[arg(long, value_name = "VERSION", value_parser = clap::value_parser!(u32).range(1..=2))]
    pub(crate) format_version: Option<u32>,
    /// Save the plan to this file, for `fmp apply PLAN`
    #[arg(long, value_name = "PATH")]
    pub(crate) out: Option<PathBuf>,
    /// Use the state in this file, saved by `fmp observe`, instead of asking the hosts
    #[arg(long, value_name = "PATH")]
    pub(crate) observed: Option<PathBuf>,
    /// Ask no host: assume that the cluster is in sync with this git revision, such as `origin/main`
    #[arg(long, value_name = "REVISION", conflicts_with_all = ["observed", "deep"])]
    pub(crate) against: Option<String>,
    /// Shorten Markdown to this size, for the comments of a code host
    #[arg(long, value_name = "BYTES", value_parser = clap::value_parser!(u32).range(2000..))]
    pub(crate) max_size: Option<u32>,
    /// Compare the plan with the text in this file, in the format of the text. Exit code: 0 equal, 2 different
    #[arg(long, value_name = "PATH")]
    pub(crate) check: Option<PathBuf>,
    /// Exit with 0 instead of 2 if there are steps, as in `fmp plan --exit-zero --out p.json && fmp apply p.json`
    #[arg(long, conflicts_with = "check")]
    pub(crate) exit_zero: bool,
    /// Compute the digests of large files again instead of using those that the hosts have stored
    #[arg(long)]
    pub(crate) deep: bool,
}

/// `fmp apply`.
#[derive(Debug, Args)]
pub(crate) struct ApplyArgs {
    /// A plan saved by `fmp plan --out`, or its reviewed text or Markdown. It is refused if the cluster now needs something else
    #[arg(value_name = "PLAN")]
    pub(crate) plan: Option<PathBuf>,
    /// Do not ask for confirmation
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Print progress as JSON, one object per line
    #[arg(long)]
    pub(crate) json: bool,
}

/// `fmp show`.
#[derive(Debug, Args)]
pub(crate) struct ShowArgs {
    /// A plan saved by `fmp plan --out`
    #[arg(value_name = "PLAN")]
    pub(crate) plan: PathBuf,
    /// Show only this step, with all details; or the text of a file that the plan writes: `main-1/file/etc/crictl.yaml`
    #[arg(value_name = "STEP")]
    pub(crate) step: Option<String>,
    /// Compare the text of the file with the state in this file, saved by `fmp observe`
    #[arg(long, value_name = "PATH", requires = "step")]
    pub(crate) observed: Option<PathBuf>,
    /// How to print the plan
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
}

/// `fmp observe`.
#[derive(Debug, Args)]
pub(crate) struct ObserveArgs {
    /// Compute the digests of large files again instead of using those that the hosts have stored
    #[arg(long)]
    pub(crate) deep: bool,
}

/// `fmp status`.
#[derive(Debug, Args)]
pub(crate) struct StatusArgs {
    /// Print the state as JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// Keep running, and print the state again whenever it changes. With --json: one object per line
    #[arg(short, long)]
    pub(crate) watch: bool,
}

/// `fmp history`.
#[derive(Debug, Args)]
pub(crate) struct HistoryArgs {
    /// Print the history as JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// Print the cluster.toml that was applied last, without secrets
    #[arg(long, conflicts_with = "json")]
    pub(crate) text: bool,
}

/// `fmp kubeconfig`.
#[derive(Debug, Args)]
pub(crate) struct KubeconfigArgs {
    /// Include a client certificate and its key, valid for one day. Keep this file secret
    #[arg(long, requires = "out")]
    pub(crate) embed: bool,
    /// Write the kubeconfig to this file, which only you can read
    #[arg(long, value_name = "PATH")]
    pub(crate) out: Option<PathBuf>,
}

/// `fmp kubectl`.
#[derive(Debug, Args)]
pub(crate) struct KubectlArgs {
    /// The arguments for kubectl
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    pub(crate) args: Vec<String>,
}

/// `fmp backup`.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct BackupArgs {
    #[command(subcommand)]
    pub(crate) command: Option<BackupCommand>,
    /// The folder for the backup. It can be a mounted share
    #[arg(long, value_name = "FOLDER", default_value = ".")]
    pub(crate) to: PathBuf,
}

/// The subcommands of `fmp backup`.
#[derive(Debug, Subcommand)]
pub(crate) enum BackupCommand {
    /// List the cluster's backups in the bucket of `[backup.storage]`
    List,
    /// Check a backup: restore it into an etcd on this computer, and count its objects
    Verify {
        /// The backup: a file, or `storage:NAME` or `storage:latest` in the bucket of `[backup.storage]`
        #[arg(value_name = "FILE")]
        backup: PathBuf,
        /// The file with the key that decrypts the backup: an identity of age, or an SSH key
        #[arg(short, long, value_name = "KEY")]
        identity: PathBuf,
    },
}

/// `fmp destroy`.
#[derive(Debug, Args)]
pub(crate) struct DestroyArgs {
    /// The name of the cluster, as a confirmation
    #[arg(long, value_name = "CLUSTER")]
    pub(crate) name: String,
}

/// `fmp restore`.
#[derive(Debug, Args)]
pub(crate) struct RestoreArgs {
    /// The backup, or a snapshot of etcd that a plan has saved on a main. A backup can also be `storage:NAME` or
    /// `storage:latest` in the bucket of `[backup.storage]`
    #[arg(value_name = "FILE")]
    pub(crate) backup: PathBuf,
    /// The file with the key that decrypts the backup: an identity of age, or an SSH key. A snapshot needs none
    #[arg(short, long, value_name = "KEY")]
    pub(crate) identity: Option<PathBuf>,
    /// Do not ask for confirmation
    #[arg(short, long)]
    pub(crate) yes: bool,
}

/// `fmp doctor`.
#[derive(Debug, Args)]
pub(crate) struct DoctorArgs {
    /// Print the problems as JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// Also write an archive (.tar.gz) for support: configuration, state and logs, without secrets
    #[arg(long, value_name = "PATH")]
    pub(crate) bundle: Option<PathBuf>,
}

/// `fmp rehearse`.
#[derive(Debug, Args)]
pub(crate) struct RehearseArgs {
    /// How many runs to simulate, each with other faults
    #[arg(long, value_name = "N", default_value_t = 200)]
    pub(crate) runs: u64,
    /// The seed of the first run. Equal seeds give equal faults
    #[arg(long, value_name = "SEED", default_value_t = 1)]
    pub(crate) first_seed: u64,
    /// Print the report as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// `fmp fault`.
#[derive(Debug, Args)]
pub(crate) struct FaultArgs {
    /// The node on which the fault happens
    #[arg(value_name = "NODE")]
    pub(crate) node: NodeName,
    /// The fault.
    #[command(subcommand)]
    pub(crate) what: Fault,
}

/// Everything that can happen to a simulated machine.
#[derive(Debug, Clone, Subcommand)]
pub(crate) enum Fault {
    /// Cut the power of the machine
    PowerOff,
    /// Switch the machine on
    PowerOn,
    /// Switch the machine off and on
    Reboot,
    /// Replace the machine by a new, empty one with the same name and address
    Wipe,
    /// Delete etcd's data directory
    WipeEtcd,
    /// Change the content of a file
    Edit {
        /// The absolute path of the file
        path: String,
    },
    /// Delete a file
    Remove {
        /// The absolute path of the file
        path: String,
    },
    /// Replace an installed program by another one
    Replace {
        /// The absolute path of the program
        path: String,
    },
    /// Add a drop-in to a systemd unit, as `systemctl edit` does
    DropIn {
        /// The unit, such as `kubelet`
        unit: String,
    },
    /// Cordon the node, as `kubectl cordon` does
    Cordon,
    /// Raise an alarm of the node's etcd member
    Alarm {
        /// `NOSPACE` or `CORRUPT`
        #[arg(value_name = "ALARM")]
        alarm: String,
    },
    /// Clear all alarms of etcd, as `etcdctl alarm disarm` does
    Disarm,
    /// Set the machine's clock wrong
    Clock {
        /// Seconds that it is ahead. A negative number: that it is behind
        #[arg(value_name = "SECONDS", allow_negative_numbers = true)]
        seconds: i64,
    },
    /// Interrupt the connection from this computer to the machine
    Unreachable,
    /// Restore the connection from this computer to the machine
    Reachable,
    /// Stop a systemd unit, as `systemctl stop` does
    Stop {
        /// The unit, such as `kubelet`
        unit: String,
    },
    /// Restart a systemd unit, as `systemctl restart` does
    Restart {
        /// The unit, such as `kubelet`
        unit: String,
    },
    /// Disable a systemd unit, as `systemctl disable` does
    Disable {
        /// The unit, such as `kubelet`
        unit: String,
    },
    /// Put other data on the disk that is meant for the node's volume
    DiskHolds {
        /// The data in the words of `wipefs`: `ext4`, `LVM2_member`
        what: String,
    },
    /// Erase the disk of the node's volume
    DiskEmpty,
    /// Remove a package of the operating system, as `apt-get purge` does
    PackageGone {
        /// The name of the package
        package: String,
    },
    /// Publish a security update of a package for the machine
    SecurityUpdate {
        /// The name of the package
        package: String,
        /// Its new version
        #[arg(id = "new-version", value_name = "VERSION")]
        version: String,
    },
    /// Make the operating system ask for a reboot
    RebootRequired,
    /// Give the machine another release of Linux
    Kernel {
        /// The release, such as `4.19.0`
        release: String,
    },
    /// Make the machine use version 1 of control groups
    CgroupV1,
    /// Enlarge the disk of the node's volume
    DiskGrows {
        /// Gigabytes to add
        gb: u32,
    },
    /// Fill the root file system
    DiskFills,
    /// Free space on the root file system
    DiskDrains,
    /// Slow down the disk below etcd
    SlowDisk {
        /// Milliseconds for each write. 0: normal speed
        ms: u32,
    },
    /// Change the MTU of the machine's network interface
    Mtu {
        /// The new MTU in bytes
        bytes: u32,
    },
    /// Delete the routes to the pods of other nodes
    DropRoutes,
    /// Start pods with a disruption budget, spread over all work nodes
    Deploy {
        /// How many pods
        pods: usize,
        /// How many of them the budget requires to be available
        least: usize,
    },
    /// Change a field of an object, as `kubectl edit` does
    EditObject {
        /// The object, such as Deployment/kube-system/coredns
        object: String,
        /// The field, such as spec.replicas
        field: String,
        /// The new value: JSON, or else a text
        value: String,
    },
    /// Let time pass, on all machines
    Later {
        /// How many seconds
        seconds: u32,
    },
    #[command(flatten)]
    OfMachine(super::fault::machines::MachineFault),
}

/// `fmp bundle`.
#[derive(Debug, Subcommand)]
pub(crate) enum BundleCommand {
    /// Download or build everything that is missing, and write bundle.lock
    Build(BundleBuildArgs),
    /// Check every stored program and image for damage
    Verify,
    /// List the programs and images in bundle.lock
    List,
    /// Print the built-in bundle.toml, as a start for your own
    Manifest,
}

/// `fmp bundle build`.
#[derive(Debug, Args)]
pub(crate) struct BundleBuildArgs {
    /// The description of the bundle [default: bundle.toml in the folder of cluster.toml, else the built-in one]
    #[arg(long, value_name = "PATH")]
    pub(crate) manifest: Option<PathBuf>,
    /// Prefer this kind of source: url, conda, go, quick, c, deb, debs, packages, file. Can be given several times, the most preferred one
    /// first. By default release files are downloaded; where their server does not answer, programs are built from Go modules
    #[arg(long, value_name = "KIND")]
    pub(crate) from: Vec<String>,
    /// Leave out this release and the images made from it. Can be given several times
    #[arg(long, value_name = "RELEASE")]
    pub(crate) without: Vec<String>,
    /// Replace versions and content that bundle.lock has by those of the description
    #[arg(long)]
    pub(crate) update: bool,
    /// Include the versions for an upgrade of a cluster whose oldest kubelet has this version [default: the version in bundle.lock]
    #[arg(long, value_name = "VERSION")]
    pub(crate) upgrade_from: Option<KubeVersion>,
    /// Include what this cluster does not use
    #[arg(long)]
    pub(crate) all: bool,
}
