//! What `fmp check` finds out before machines are created.

use std::collections::BTreeMap;

use fmp_core::{Finding, NodeName, Severity, resource::MachineRequest};
use futures_util::future::join_all;

use super::{HypervisorError, VirtualMachines, provision::Provisioning, survey::Found};

impl VirtualMachines {
    /// Tries the hypervisors, and checks the image and the addresses of those machines in `requests` that do not exist. Changes
    /// nothing.
    pub async fn check(&self, requests: &BTreeMap<NodeName, MachineRequest>) -> Vec<Finding> {
        let (listing, mut missing, mut findings) = (self.list().await, BTreeMap::new(), Vec::new());
        for (node, request) in requests {
            match self.find(node, &listing).await {
                Found::Absent(_) => _ = missing.insert(node.clone(), request.clone()),
                Found::Foreign(why) => {
                    findings.push(error(node.as_str(), "machine", why, "rename or remove that machine"));
                }
                Found::Unclear(why) => {
                    findings.push(error(node.as_str(), "machine", why, "look at it on the hypervisor"));
                }
                // The hypervisor's own check reports why there is no proof.
                Found::Made(_) | Found::Unproven(_) => {}
            }
        }
        findings.extend(self.hypervisor.check(&missing).await);
        findings.extend(self.check_image(&missing).await);
        let addresses = missing.iter().map(async |(node, request)| {
            let refused = Provisioning { machines: self, node, request }.check_new().await.err()?.to_string();
            let (message, fix) = refused.rsplit_once("; ").unwrap_or((&refused, "correct cluster.toml"));
            Some(error(node.as_str(), "machine", message.to_owned(), fix))
        });
        findings.extend(join_all(addresses).await.into_iter().flatten());
        findings
    }

    async fn check_image(&self, missing: &BTreeMap<NodeName, MachineRequest>) -> Vec<Finding> {
        if missing.is_empty() {
            return Vec::new();
        }
        let needed = match self.image.disk_bytes().await {
            Ok(bytes) => bytes,
            // The hypervisors may have the image already.
            Err(why) if !self.image.exists() => return vec![Finding { severity: Severity::Warning, ..why.finding() }],
            Err(why) => return vec![why.finding()],
        };
        let too_small = missing.iter().filter(|(_, request)| request.sizes.disk_bytes() < needed);
        let finding = |(node, request): (&NodeName, &MachineRequest)| {
            let message =
                format!("its disk has {} GB, and the image {} GB", request.sizes.disk_gb, needed.div_ceil(1 << 30));
            error(node.as_str(), "image", message, "raise `disk-gb`")
        };
        too_small.map(finding).collect()
    }
}

impl HypervisorError {
    /// Returns the error as a finding of `fmp check`.
    pub fn finding(&self) -> Finding {
        let check = if matches!(self, Self::Image { .. }) { "image" } else { "hypervisor" };
        error("cluster", check, self.to_string(), self.remedy())
    }
}

fn error(subject: &str, check: &str, message: String, fix: &str) -> Finding {
    Finding {
        subject: subject.to_owned(),
        check: check.to_owned(),
        severity: Severity::Error,
        message,
        fix: fix.to_owned(),
    }
}
