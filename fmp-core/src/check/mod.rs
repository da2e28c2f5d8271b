//! Compares hosts with the profile, and reports what the user should correct before FMP deploys anything.
//!
//! Each finding has figures and a solution. The main functions are [`host`] and [`cluster`]. [`questions`] returns the
//! facts for which FMP has to ask the hosts.

mod clock;
mod entrance;
mod network;
mod platform;
mod ports;
mod programs;
mod questions;
mod root;
mod settings;
mod setup;
mod share;
mod size;
mod storage;
mod system;
mod together;
mod trials;
mod unmet;
mod version;

#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

pub use network::OF_POLICIES;
pub use questions::{Questions, questions};
pub use share::different_shares;
pub use trials::{Connection, Port, ProgramRefusal, TrialResults, Trials, trials};
pub use version::{OF_VERSION, unmaintained_version};

use crate::{
    Finding, KubeVersion, NodeName, Severity,
    observed::{Fact, Host, HostFacts, Observed},
    os::{self, Need},
    profile::{Profile, Size},
    role::packages,
    spec::{Node, Packages, Spec, Storage},
};

/// The names of the checks that depend only on `cluster.toml` and its manifests. They hold for a running cluster, too.
pub const OF_SETTINGS: [&str; 3] = ["ingress", "settings", "volumes"];

/// The names of the checks that need the answers to [`questions`]. Without these answers they find everything missing.
#[doc(hidden)]
pub const OF_ANSWERS: [&str; 5] = ["entrance", "module", "program", share::CHECK, "sysctl"];

/// The subject of findings that are about several hosts.
pub const CLUSTER: &str = "cluster";

/// A host that is checked, and everything with which it is compared.
struct CheckedHost<'a> {
    /// The name of the check that runs at the moment.
    check: &'static str,
    name: &'a NodeName,
    node: &'a Node,
    kubernetes: KubeVersion,
    profile: &'a Profile,
    size: &'a Size,
    /// The virtual IP addresses that the host shares with other nodes, if there are any.
    virtual_addresses: Option<&'a entrance::VirtualAddresses>,
    /// The TCP ports of the ingress controller, if it runs on this host.
    ingress: &'static [u16],
    /// How FMP uses the disks of work nodes. `None` if it uses no disks.
    storage: Option<&'a Storage>,
    /// The program that the host needs to mount the shared file system.
    mount_program: Option<&'static str>,
    /// The kinds of packages (needs) that FMP installs on this host.
    installed: &'a BTreeSet<Need>,
    facts: &'a HostFacts,
    /// Everything else that was observed on the host, if the caller has it.
    seen: Option<&'a Host>,
}

/// A check of one host. It returns its findings.
type Check = fn(&CheckedHost<'_>) -> Vec<Finding>;

/// All checks of a single host. The findings of a check have the check's name.
const CHECKS: &[(&str, Check)] = &[
    ("address", system::address),
    ("architecture", system::architecture),
    ("cgroup", system::cgroup),
    ("cpu", size::cpu),
    ("disk", size::disk),
    ("entrance", entrance::entrance),
    ("firewall", system::firewall),
    ("hostname", system::hostname),
    ("kernel", system::kernel),
    (OF_VERSION, version::needs),
    ("memory", size::memory),
    ("module", programs::modules),
    ("port", ports::ports),
    ("program", programs::programs),
    ("reserved", size::reserved),
    ("root", size::root),
    ("root-free", size::root_free),
    ("selinux", system::selinux),
    (share::CHECK, share::missing_program),
    ("storage", storage::storage),
    ("swap", system::swap),
    ("sysctl", programs::sysctls),
    ("system", system::system),
    ("systemd", system::systemd),
    ("time-service", clock::time_service),
];

/// The names of the checks that apply to the machine which stores images. No pod runs on this machine.
const IMAGE_STORAGE_CHECKS: &[&str] = &[
    "address",
    "architecture",
    "cpu",
    "disk",
    "firewall",
    "hostname",
    "memory",
    "port",
    "program",
    "root",
    "root-free",
    "system",
    "systemd",
    "time-service",
];

/// Checks one host, and returns the findings. A node that the specification does not contain has no requirements, and
/// so no findings.
pub fn host(spec: &Spec, name: &NodeName, facts: &HostFacts) -> Vec<Finding> {
    findings_of_host(spec, name, facts, None)
}

fn findings_of_host(spec: &Spec, name: &NodeName, facts: &HostFacts, seen: Option<&Host>) -> Vec<Finding> {
    let Some(node) = spec.nodes.get(name) else { return Vec::new() };
    let profile = spec.profile_of(node);
    let size = profile.size(spec.machines, node.role);
    let (virtual_addresses, ingress) =
        (entrance::virtual_addresses(spec, node.role), entrance::ingress(spec, node.role));
    let storage = spec.storage.as_ref();
    let virtual_addresses = virtual_addresses.as_ref();
    let installed = match spec.packages {
        Packages::None => BTreeSet::new(),
        Packages::Repository | Packages::Bundle => packages::needs(spec, node.role, !node.disks.is_empty()),
    };
    let installed = &installed;
    let checked_host = |check| CheckedHost {
        check,
        name,
        node,
        kubernetes: spec.kubernetes,
        profile,
        size,
        virtual_addresses,
        ingress,
        storage,
        mount_program: share::program(spec, node.role),
        installed,
        facts,
        seen,
    };
    let is_applicable = |word: &str| node.role.is_of_kubernetes() || IMAGE_STORAGE_CHECKS.contains(&word);
    CHECKS.iter().filter(|(word, _)| is_applicable(word)).flat_map(|(word, check)| check(&checked_host(word))).collect()
}

/// Checks all hosts together, and returns the findings. Some values must differ between hosts, and others must be the
/// same.
pub fn cluster(spec: &Spec, hosts: &BTreeMap<&NodeName, &HostFacts>) -> Vec<Finding> {
    [
        together::hostnames(hosts),
        together::machine_ids(hosts),
        together::links(spec, hosts),
        clock::skew(&spec.profile, hosts),
        platform::databases(spec),
        platform::support(spec),
        settings::harmful(spec),
        unmet::needs(spec),
    ]
    .concat()
}

/// All findings about the hosts that answered, and a warning for each host that did not answer.
pub fn all(spec: &Spec, observed: &Observed) -> Vec<Finding> {
    let mut hosts = BTreeMap::new();
    let mut findings = Vec::new();
    for name in spec.nodes.keys() {
        match observed.hosts.get(name) {
            Some(Fact::Known(seen)) => {
                findings.extend(findings_of_host(spec, name, &seen.facts, Some(seen)));
                findings.extend(setup::findings(spec, name, seen));
                hosts.insert(name, &seen.facts);
            }
            Some(Fact::Unknown(why)) => findings.push(unreachable_host_finding(name, why)),
            Some(Fact::Absent) => findings.extend(size::of_new_machine(spec, name)),
            // FMP did not ask this host.
            None => {}
        }
    }
    findings.extend(cluster(spec, &hosts));
    findings.extend(network::kernels(spec, observed));
    findings.extend(different_shares(spec, observed));
    findings.extend(network::policies(spec, observed));
    findings.extend(unmaintained_version(spec, observed));
    findings.sort();
    findings
}

fn unreachable_host_finding(name: &NodeName, why: &str) -> Finding {
    let fix = format!("correct [nodes.{name}.ssh], and try `ssh` by hand");
    finding(name, "reach", Severity::Warning, format!("the host could not be checked: {why}"), fix)
}

fn finding(subject: impl fmt::Display, check: &str, severity: Severity, message: String, fix: String) -> Finding {
    Finding { subject: subject.to_string(), check: check.to_owned(), severity, message, fix }
}

impl CheckedHost<'_> {
    fn error(&self, message: String, fix: impl Into<String>) -> Vec<Finding> {
        vec![finding(self.name, self.check, Severity::Error, message, fix.into())]
    }

    /// Those of `programs` that the host does not have and that FMP does not install.
    fn missing_programs<'p>(&self, programs: impl Iterator<Item = &'p str>) -> impl Iterator<Item = &'p str> {
        let system = os::of_host(self.facts).map(|(system, _)| system);
        let is_installed_by_fmp = move |program: &str| {
            let packaged = self.installed.iter().filter_map(|need| system?.needs.get(need));
            packaged.into_iter().any(|packaged| packaged.programs.contains(program))
        };
        programs.filter(move |program| !self.facts.programs.contains_key(*program) && !is_installed_by_fmp(program))
    }

    /// How the user can install `program` on this host.
    fn install_instruction(&self, program: &str) -> String {
        match os::install(self.facts, program).or_else(|| self.install_command_from_profile(program)) {
            Some(install) => format!("`{install}`"),
            None => format!("install the package that brings `{program}`"),
        }
    }

    /// The command that installs `program`, if only the user's profile names its package.
    fn install_command_from_profile(&self, program: &str) -> Option<String> {
        let system = self.profile.systems.iter().find(|system| system.id == self.facts.os_id)?;
        let package = self.profile.host.programs.get(program)?.get(&system.packages)?;
        Some(system.packages.manager().install(package))
    }

    fn warning(&self, message: String, fix: impl Into<String>) -> Vec<Finding> {
        vec![finding(self.name, self.check, Severity::Warning, message, fix.into())]
    }

    /// The source of a requirement, for messages, such as `profile fmp-23.12`.
    fn requirement_source(&self) -> String {
        format!("profile {}", self.profile.name)
    }
}
