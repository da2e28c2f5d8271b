//! Checks that one hypervisor answers and can take its new machines.

use fmp_core::{Finding, Severity, resource::MachineRequest};

use super::{
    virsh::{QUESTION, Virsh},
    xml,
};
use crate::{environment::hypervisor::HypervisorError, transport::Input};

/// The kinds of pools that are folders. Only these can store files in the format qcow2.
const FOLDERS: [&str; 3] = ["dir", "fs", "netfs"];

/// The first release of libvirt that sets a VLAN on a [Linux bridge](https://libvirt.org/formatdomain.html#setting-vlan-tag-on-supported-network-types-only).
const RELEASE_WITH_VLANS: u32 = 11;

const GB: u64 = 1 << 30;

impl Virsh {
    /// `new` are the machines that this hypervisor has to create.
    pub(super) async fn check(&self, new: &[&MachineRequest]) -> Result<Vec<Finding>, HypervisorError> {
        self.machines().await?;
        let Some(request) = new.first() else { return Ok(Vec::new()) };
        let findings = [
            self.check_pool(new).await?,
            self.check_bridge(request).await?,
            self.check_vlan(request).await?,
            self.check_kvm(request).await?,
        ];
        Ok(findings.into_iter().flatten().collect())
    }

    async fn check_pool(&self, new: &[&MachineRequest]) -> Result<Option<Finding>, HypervisorError> {
        let name = &self.pool;
        if !self.run(QUESTION, &["pool-list", "--name"]).await?.lines().any(|line| line.trim() == name) {
            let fix = "correct `storage` under [environment], or create and start the pool; docs/MACHINES.md shows how";
            return Ok(Some(self.error(&format!("has no active storage pool `{name}`"), fix)));
        }
        let pool = xml::pool(&self.run(QUESTION, &["pool-dumpxml", name]).await?);
        let pool = pool.map_err(|why| self.failed("`virsh pool-dumpxml`", why))?;
        if !FOLDERS.contains(&pool.kind.as_str()) {
            let message = format!("has the storage pool `{name}` of the type `{}`", pool.kind);
            return Ok(Some(self.error(&message, "name a pool of the type `dir`, `fs` or `netfs` as `storage`")));
        }
        let needed: u64 = new.iter().map(|new| new.sizes.disk_bytes() + new.sizes.data_bytes().unwrap_or(0)).sum();
        let (free_gb, needed_gb) = (pool.available_bytes / GB, needed / GB);
        let message = format!("has {free_gb} GB free in `{name}`, and its new disks can grow to {needed_gb} GB");
        let warning = Finding {
            severity: Severity::Warning,
            ..self.error(&message, "add space: machines are paused when the pool is full")
        };
        Ok((pool.available_bytes < needed).then_some(warning))
    }

    async fn check_bridge(&self, request: &MachineRequest) -> Result<Option<Finding>, HypervisorError> {
        // With a host in the URI, the bridge is on another computer than `virsh`.
        if !self.uri.contains(":///") {
            return Ok(None);
        }
        let bridges = self.output(QUESTION, "ip", &["-brief", "link", "show", "type", "bridge"], Input::Empty).await?;
        let exists = bridges.text().lines().any(|line| line.split_whitespace().next() == Some(&request.bridge));
        let message = format!("has no Linux bridge `{}`", request.bridge);
        Ok((bridges.success() && !exists)
            .then(|| self.error(&message, "correct `bridge` under [environment.vm], or create the bridge")))
    }

    async fn check_vlan(&self, request: &MachineRequest) -> Result<Option<Finding>, HypervisorError> {
        if request.vlan.is_none() {
            return Ok(None);
        }
        let versions = self.run(QUESTION, &["version", "--daemon"]).await?;
        let version =
            versions.lines().find_map(|line| line.strip_prefix("Running against daemon: ")).unwrap_or_default();
        let is_old = version
            .split('.')
            .next()
            .and_then(|major| major.parse().ok())
            .is_some_and(|major: u32| major < RELEASE_WITH_VLANS);
        let message = format!("has libvirt {version}, and `vlan` needs {RELEASE_WITH_VLANS}.0");
        Ok(is_old.then(|| self.error(&message, "remove `vlan`, and name a bridge that is connected to this VLAN")))
    }

    async fn check_kvm(&self, request: &MachineRequest) -> Result<Option<Finding>, HypervisorError> {
        let (kind, fix) = if request.is_emulated {
            ("qemu", "install QEMU for x86")
        } else {
            (
                "kvm",
                "install QEMU and enable virtualisation in the firmware, or write `emulated = true` under [environment.vm] for a slow trial",
            )
        };
        match self.run(QUESTION, &["domcapabilities", "--virttype", kind, "--arch", "x86_64", "--machine", "q35"]).await
        {
            Err(HypervisorError::Failed { said, .. }) => {
                Ok(Some(self.error(&format!("can't run the machines: {said}"), fix)))
            }
            other => other.map(|_| None),
        }
    }

    /// Returns a finding whose `message` continues a sentence about the hypervisor.
    fn error(&self, message: &str, fix: &str) -> Finding {
        Finding {
            subject: "cluster".to_owned(),
            check: "hypervisor".to_owned(),
            severity: Severity::Error,
            message: format!("the hypervisor {} {message}", self.host),
            fix: fix.to_owned(),
        }
    }
}
