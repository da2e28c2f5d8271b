//! Changes that people make to a world, and questions about its hosts. Tests and `fmp fault` use them.

use std::sync::Arc;

use fmp_core::{Digest, NodeName, role::paths::unit_file};

use super::{
    World,
    files::Content,
    host::{Host, Power},
};

/// The number of seconds in a day.
const DAY_S: i64 = 24 * 60 * 60;

impl World {
    /// Moves the true time forward by some seconds. Meanwhile nodes with a timer for it renew their certificates. Units and pods
    /// that are starting do not get ready faster.
    pub fn pass_s(&mut self, seconds: i64) {
        let mut left = seconds;
        while left > DAY_S && self.has_renewal_timer() {
            self.began += DAY_S;
            left -= DAY_S;
            self.renew_certificates();
        }
        self.began += left;
    }

    /// Whether a host has this systemd unit.
    pub fn has_unit(&self, node: &NodeName, unit: &str) -> bool {
        let is_there = |host: &Host| host.units.contains_key(unit) || host.files.contains_key(&unit_file(unit));
        self.hosts.get(node).is_some_and(is_there)
    }

    /// Whether a host has this file.
    pub fn has_file(&self, node: &NodeName, path: &str) -> bool {
        self.hosts.get(node).is_some_and(|host| host.files.contains_key(path))
    }

    /// Whether this package of the operating system is installed on a host.
    pub fn has_package(&self, node: &NodeName, package: &str) -> bool {
        self.hosts.get(node).is_some_and(|host| host.packages.contains_key(package))
    }

    /// Whether a host has a disk for the node's volume.
    pub fn has_volume_disk(&self, node: &NodeName) -> bool {
        self.hosts.get(node).is_some_and(|host| !host.disks.is_empty())
    }

    /// Whether a host has the data of an etcd member.
    pub fn has_etcd_data(&self, node: &NodeName) -> bool {
        self.hosts.get(node).is_some_and(|host| host.etcd_data.is_some())
    }

    /// Writes a text file, as a person does. Running programs do not notice it, and systemd does not read changed unit files until
    /// a `daemon-reload`.
    pub fn write_file(&mut self, node: &NodeName, path: &str, text: impl Into<Arc<str>>) {
        self.put(node.as_str(), path, Content::Text(text.into()), 0o644);
    }

    /// Writes a text file like [`write_file`](Self::write_file). Afterwards it is unknown which content of the file the units have
    /// read, so the next plan restarts units that need the file.
    pub fn edit_file(&mut self, node: &NodeName, path: &str, text: impl Into<Arc<str>>) {
        self.write_file(node, path, text);
        self.change(node, |host| host.forget_read_content(path));
    }

    /// Removes a file, as a person does.
    pub fn remove_file(&mut self, node: &NodeName, path: &str) {
        self.change(node, |host| _ = host.files.remove(path));
    }

    /// Does what `systemctl edit` does: adds a drop-in to a unit, and systemd reads the drop-in.
    pub fn add_drop_in(&mut self, node: &NodeName, unit: &str, text: impl Into<Arc<str>>) {
        self.edit_file(node, &format!("{}.d/override.conf", unit_file(unit)), text);
        self.change(node, Host::reload_units);
    }

    /// Does what `apt-get purge` does.
    pub fn purge_package(&mut self, node: &NodeName, package: &str) {
        self.change(node, |host| _ = host.packages.remove(package));
    }

    /// Does what `kubectl uncordon` does.
    pub(crate) fn uncordon_by_hand(&mut self, node: &NodeName) {
        self.nodes.entry(node.to_string()).and_modify(|seen| seen.unschedulable = false);
        self.drained.remove(node.as_str());
        self.settle();
    }

    /// Whether the API has this object.
    pub(crate) fn has_object(&self, key: &str) -> bool {
        self.objects.contains_key(key)
    }

    /// Whether all Nodes without a taint are Ready and cordoned.
    pub(crate) fn is_closed_to_pods(&self) -> bool {
        let untainted = || self.nodes.iter().filter(|(_, seen)| seen.taints.is_empty());
        untainted().all(|(_, seen)| seen.unschedulable) && untainted().all(|(name, _)| self.node_is_ready(name))
    }

    /// Does what `kubectl cordon` does.
    pub fn cordon_by_hand(&mut self, node: &NodeName) {
        if let Some(seen) = self.nodes.get_mut(node.as_str()) {
            seen.unschedulable = true;
        }
    }

    /// Does what `systemctl stop` does.
    pub fn stop(&mut self, node: &NodeName, unit: &str) {
        self.change(node, |host| {
            if let Some(unit) = host.units.get_mut(unit) {
                unit.running = None;
            }
        });
    }

    /// Does what `systemctl restart` does.
    pub fn restart(&mut self, node: &NodeName, unit: &str) {
        self.change(node, |host| _ = host.start(unit));
    }

    /// Does what `systemctl disable` does: the unit continues to run, but does not start at the next boot.
    pub fn disable_unit(&mut self, node: &NodeName, unit: &str) {
        self.change(node, |host| {
            if let Some(unit) = host.units.get_mut(unit) {
                unit.enabled = false;
            }
        });
    }

    /// Replaces one of FMP's programs by another one, as a person does. A process that runs the old program continues.
    pub fn replace_program(&mut self, node: &NodeName, path: &str) {
        let content = Content::Program { digest: Digest::of(format!("not ours: {path}")), bytes: 4 << 20 };
        self.put(node.as_str(), path, content, 0o755);
    }

    /// Cuts the power of a machine.
    pub fn power_off(&mut self, node: &NodeName) {
        if !self.lacks_vm(node) {
            self.change(node, Host::lose_power);
        }
    }

    /// Switches a machine on. Its enabled units start.
    pub fn power_on(&mut self, node: &NodeName) {
        self.change(node, |host| {
            host.power = Power::On;
            host.boot();
        });
    }

    /// Destroys the data of a host's etcd member, as the loss of its disk does. The etcd process ends.
    pub fn wipe_etcd(&mut self, node: &NodeName) {
        self.change(node, |host| {
            host.etcd_data = None;
            if let Some(unit) = host.units.get_mut(super::etcd::ETCD) {
                unit.running = None;
            }
        });
    }

    /// Makes the etcd member of a main look as if it had never been ready since its first start: it has no mark, and still has its
    /// permit.
    #[cfg(test)]
    pub(crate) fn forget_readiness(&mut self, node: &NodeName) {
        use fmp_core::role::paths::{ETCD_BORN, ETCD_PERMIT};
        let urls = self.etcd.iter().flat_map(|etcd| etcd.members.keys()).map(|url| format!("{url}\n"));
        let permit = Content::Text(format!("new\n{}", urls.collect::<String>()).into());
        self.change(node, |host| {
            host.files.remove(ETCD_BORN);
            host.put(ETCD_PERMIT, super::files::File::new(permit, 0o600, 0));
        });
    }

    /// Applies `change` to a host, and then makes all changes of the world that follow by themselves.
    pub(crate) fn change(&mut self, node: &NodeName, change: impl FnOnce(&mut Host)) {
        if let Some(host) = self.hosts.get_mut(node) {
            change(host);
        }
        self.settle();
    }
}
