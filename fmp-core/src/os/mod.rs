//! Operating systems: the differences between them that matter to FMP, as data.
//!
//! The data says which package contains which program, and which units a package starts. A new edition of an operating
//! system is a new file under `fmp-core/data/os/`. The profile decides which systems are allowed. The main type is
//! [`System`].

mod host;
mod load;
mod release;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, LazyLock},
};

use serde::{Deserialize, Serialize};
use strum::{VariantArray, VariantNames};

pub use host::{install, of_host};
pub use load::SystemError;
pub use release::{ASTRA_VERSION, RELEASE, Release};

/// One edition of an operating system, such as Debian 12.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct System {
    /// The edition's name in bundles and plans, such as `debian-12`. It is also the name of the data file.
    #[serde(skip_deserializing)]
    pub word: Arc<str>,
    /// The value `ID` of os-release.
    pub id: String,
    /// The edition's name in messages.
    pub name: String,
    /// The values of `VERSION_ID` in os-release that belong to this edition. Updates are included: `1.7.5` matches
    /// `1.7.5.16`. For Astra Linux see [`Release::read`].
    pub versions: Vec<String>,
    /// Whether the package names also apply to later editions that have no data file.
    pub and_later: bool,
    /// The system's package manager.
    pub manager: Manager,
    /// How the system mounts cgroups by default.
    pub cgroup: Cgroup,
    /// Whether `SELinux` is enforcing by default.
    pub selinux: bool,
    /// The packages that every machine with this system has. If packages have priorities, those of the priority
    /// `required` are left out.
    pub minimal: BTreeSet<String>,
    /// The package that contains what FMP or Kubernetes needs, for each need.
    pub needs: BTreeMap<Need, Packaged>,
}

/// How a host mounts cgroups.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cgroup {
    /// The host uses version 1 of cgroups. Version 2 may be mounted too, for systemd.
    V1,
    /// The host uses only version 2 of cgroups.
    V2,
}

/// A package manager, named by its low-level program.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[derive(strum::Display, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Manager {
    /// dpkg and apt-get, on Debian, Ubuntu and Astra Linux.
    Dpkg,
    /// rpm and dnf, on Rocky Linux.
    Rpm,
}

/// A package of the operating system that hosts may need.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Packaged {
    /// The package's name.
    pub package: Arc<str>,
    /// The programs in the package that FMP or Kubernetes runs.
    pub programs: BTreeSet<String>,
    /// The units that start when the package is installed. FMP stops them, because it runs these programs with its own
    /// units.
    #[serde(default)]
    pub starts: BTreeSet<Arc<str>>,
}

/// A part of the operating system that FMP or Kubernetes needs on a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[derive(VariantArray, VariantNames, strum::Display)]
#[strum(serialize_all = "kebab-case")]
pub enum Need {
    /// The shell `bash`, which can open TCP connections.
    Bash,
    /// The program `conntrack`, by which kube-proxy changes the kernel's connection table.
    Conntrack,
    /// The programs for the file system ext4.
    E2fsprogs,
    /// The program `ebtables`, which sets filter rules for network bridges.
    Ebtables,
    /// The program `ethtool`, which changes settings of network cards.
    Ethtool,
    /// HAProxy, the load balancer in front of the API servers.
    Haproxy,
    /// The program `ip`, which changes addresses and routes.
    Iproute,
    /// The program `ipset`, which manages sets of addresses for filter rules.
    Ipset,
    /// The program `iptables`, which sets filter rules for packets.
    Iptables,
    /// keepalived, which moves a virtual IP address between nodes by VRRP.
    Keepalived,
    /// The programs that load kernel modules, such as `modprobe`.
    Kmod,
    /// The programs of LVM.
    Lvm2,
    /// The program `mount`.
    Mount,
    /// The program `sysctl`.
    Procps,
    /// runc, the program that starts containers.
    Runc,
    /// The program `socat`, which connects two sockets. `kubectl port-forward` needs it.
    Socat,
    /// systemd itself.
    Systemd,
    /// Programs such as `flock` and `nsenter`.
    UtilLinux,
    /// The programs for the file system XFS.
    Xfsprogs,
    /// The program `mount.nfs`.
    Nfs,
}

/// How a known edition fits the system of a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fit {
    /// The host has exactly this edition.
    Same,
    /// The host has a later edition. The package names of this edition still apply.
    Earlier,
}

static SHIPPED: LazyLock<Vec<System>> = LazyLock::new(load::shipped);

/// All editions that FMP knows, sorted by [`System::word`].
pub fn systems() -> &'static [System] {
    &SHIPPED
}

/// The edition with this [`System::word`], such as `debian-12`.
pub fn named(word: &str) -> Option<&'static System> {
    systems().iter().find(|system| *system.word == *word)
}

/// The edition with this `ID` and `VERSION_ID` of os-release. If FMP does not know this edition, the newest earlier one
/// whose package names still apply.
pub fn find(id: &str, version: &str) -> Option<(&'static System, Fit)> {
    let found = numbers(version);
    let of_id = || systems().iter().filter(|system| system.id == id);
    let is = |system: &&System| system.versions.iter().any(|one| found.starts_with(&numbers(one)));
    let is_before = |system: &&System| system.and_later && system.newest() < found;
    let same = of_id().find(is).map(|system| (system, Fit::Same));
    same.or_else(|| of_id().filter(is_before).max_by_key(|system| system.newest()).map(|system| (system, Fit::Earlier)))
}

/// The numbers at the beginning of a version, such as 1 and 7 for `1.7_x86-64`.
pub(crate) fn numbers(version: &str) -> Vec<u32> {
    let end = version.find(|c: char| c != '.' && !c.is_ascii_digit()).unwrap_or(version.len());
    version[..end].split('.').map_while(|number| number.parse().ok()).collect()
}

impl System {
    fn newest(&self) -> Vec<u32> {
        self.versions.iter().map(|version| numbers(version)).max().unwrap_or_default()
    }

    /// The name of the package that contains `program`, if it is known.
    pub fn package_of(&self, program: &str) -> Option<&str> {
        self.needs.values().find(|packaged| packaged.programs.contains(program)).map(|packaged| &*packaged.package)
    }
}

impl Manager {
    /// The word for this package manager in files.
    pub const fn as_str(self) -> &'static str {
        <Self as VariantNames>::VARIANTS[self as usize]
    }

    /// The command by which a user installs `package`.
    pub fn install(self, package: &str) -> String {
        match self {
            Self::Dpkg => format!("apt-get install {package}"),
            Self::Rpm => format!("dnf install {package}"),
        }
    }
}

impl Need {
    /// All needs, sorted.
    pub const EVERY: &[Self] = <Self as VariantArray>::VARIANTS;

    /// The first of [`Self::EVERY`].
    #[deprecated(note = "`Need::EVERY` has all needs")]
    pub const ALL: [Self; 19] = *<Self as VariantArray>::VARIANTS.first_chunk().expect("there are 19");

    /// The word for this need in files.
    pub const fn as_str(self) -> &'static str {
        <Self as VariantNames>::VARIANTS[self as usize]
    }

    /// The names that the package for this need has in all known operating systems. If FMP does not know a host's
    /// system yet, it asks the host for all these packages.
    pub fn everywhere(self) -> BTreeSet<Arc<str>> {
        systems().iter().filter_map(|system| system.needs.get(&self)).map(|packaged| packaged.package.clone()).collect()
    }
}
