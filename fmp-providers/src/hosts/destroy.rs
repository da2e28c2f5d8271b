//! Removes all resources that FMP has created on a host.

use fmp_core::{NodeName, profile::Directories};
use fmp_exec::{Applied, Context, Failure};

use super::{FOLDERS, FOREIGN, HostProvider, NETWORK, observe};
use crate::transport::{Input, quote};

const SCRIPT: &str = include_str!("destroy.sh");

impl HostProvider {
    /// Stops and removes all resources in the ledger of `node`, with their data.
    ///
    /// If the host belongs to another cluster than `cluster_id`, FMP does not change the host, and the result is
    /// [`Applied::Stale`]. The same applies to a host with another installer, or on another machine than the one that joined the
    /// cluster, unless a person has [adopted](super::HostSettings::adopted) it.
    ///
    /// # Errors
    /// The error says whether the host may have been changed. If a folder of the kubelet or of containerd has a mount that can't
    /// be removed, the units are already stopped, but all files and the ledger remain. So the removal can be tried again.
    pub async fn destroy(&self, cx: &Context, node: &NodeName, cluster_id: &str) -> Result<Applied, Failure> {
        let name = format!("{node}/destroy");
        let work = self.work(cx, Some(node), &name);
        let Directories { containerd, etcd, kubelet } = &self.directories;
        let installers = quote(&observe::installers());
        let script = format!("installers={installers}\n{FOREIGN}\n{FOLDERS}\n{NETWORK}\n{SCRIPT}");
        let consent = if self.adopted.contains(node) { "adopt" } else { "-" };
        work.run(work.host()?, &script, &[cluster_id, consent, etcd, kubelet, containerd], Input::Empty).await
    }
}

#[cfg(test)]
mod tests;
