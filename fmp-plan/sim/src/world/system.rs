//! The operating system of a simulated host: its updates, its reboots, and the age of its kernel.

use std::{collections::BTreeMap, fmt::Write as _, sync::Arc};

use fmp_core::{
    Digest, NodeName,
    observed::{FileSeen, PackageSeen},
    os::Cgroup,
    paths::REBOOT_REQUIRED,
    updates::Pending,
};
use fmp_exec::{Applied, Failure};

use super::{
    World,
    files::{Content, File},
    host::{Host, Power},
};

impl World {
    /// Publishes a security update of a package for a host.
    pub fn publish_update(&mut self, node: &NodeName, package: &str, version: &str) {
        self.change(node, |host| _ = host.ills.updates.insert(package.to_owned(), version.to_owned()));
    }

    /// Makes a host ask for a reboot, as a package does after its update.
    pub fn require_reboot(&mut self, node: &NodeName) {
        self.change(node, Host::require_reboot);
    }

    /// Gives a host this release of Linux, such as `4.19.0`.
    pub fn set_kernel(&mut self, node: &NodeName, release: &str) {
        self.change(node, |host| release.clone_into(&mut host.facts.kernel));
    }

    /// Makes a host use version 1 of control groups.
    pub fn use_cgroup_v1(&mut self, node: &NodeName) {
        self.change(node, |host| host.facts.cgroup = Cgroup::V1);
    }

    pub(super) fn update_packages(
        &mut self,
        node: &NodeName,
        versions: &BTreeMap<Arc<str>, Arc<str>>,
    ) -> Result<Applied, Failure> {
        let host = self.host_with_free_disk(node, "/var/lib/fmp/packages", 0)?;
        let is_left = |(package, version): &(&Arc<str>, &Arc<str>)| {
            let is_other = |seen: &PackageSeen| *seen != PackageSeen::Installed(version.to_string());
            host.ills.updates.contains_key(&***package) || host.packages.get(&***package).is_some_and(is_other)
        };
        let left: Vec<_> = versions.iter().filter(is_left).collect();
        if left.is_empty() {
            return Ok(Applied::AlreadyDone);
        }
        self.change_unless_interrupted(node, Host::require_reboot)?;
        for (package, version) in left {
            self.change_unless_interrupted(node, |host| {
                host.ills.updates.remove(&**package);
                host.packages
                    .entry(package.to_string())
                    .and_modify(|seen| *seen = PackageSeen::Installed(version.to_string()));
            })?;
        }
        Ok(Applied::Done)
    }

    pub(super) fn reboot(&mut self, node: &NodeName) -> Result<Applied, Failure> {
        if !self.running(node)?.files.contains_key(REBOOT_REQUIRED) {
            return Ok(Applied::AlreadyDone);
        }
        let serial = self.next_serial();
        let back_ms = self.clock_ms + self.pace.boot(serial);
        self.change_unless_interrupted(node, |host| {
            host.lose_power();
            host.ills.boots_ms = Some(back_ms);
        })?;
        Ok(Applied::Done)
    }

    /// Starts the hosts whose reboot is due. Returns when the next one is.
    pub(super) fn finish_reboots(&mut self) -> Option<u64> {
        for host in self.hosts.values_mut() {
            if host.ills.boots_ms.take_if(|due| *due <= self.clock_ms).is_some() && host.power == Power::Off {
                host.power = Power::On;
                host.boot_with(self.guards.permits);
            }
        }
        self.hosts.values().filter_map(|host| host.ills.boots_ms).min()
    }
}

impl Host {
    fn require_reboot(&mut self) {
        self.put(REBOOT_REQUIRED, File::new(Content::Text("".into()), 0o644, 0));
    }

    /// The list of what the host waits for. `None` if it waits for nothing, or belongs to no cluster.
    pub(super) fn list_of_updates(&self) -> Option<FileSeen> {
        let mut text = String::from(if self.files.contains_key(REBOOT_REQUIRED) { "reboot marked\n" } else { "" });
        self.ills.updates.iter().for_each(|(package, version)| _ = writeln!(text, "update {package} {version}"));
        let is_listed = !text.is_empty() && self.cluster_id().is_some();
        is_listed.then(|| File::new(Content::Text(text.into()), 0o644, 0).seen(Some(&Digest::of(""))))
    }

    /// Makes the host wait for what a real one waits for.
    pub(super) fn copy_pending(&mut self, pending: &Pending) {
        let updates = pending.updates.iter();
        self.ills.updates = updates.map(|(package, version)| (package.to_string(), version.to_string())).collect();
        if pending.reboot {
            self.require_reboot();
        }
    }
}
