//! The effect of each step on the simulated world. Each file covers one family of actions.

mod certificates;
mod cluster;
mod etcd;
mod files;
mod groups;
mod images;
mod machine;
mod packages;
mod provisioning;
mod trust;
mod units;
mod volumes;

use fmp_core::NodeName;
use fmp_exec::{Applied, Context, Effect, Failure, FailureKind, Mismatch, Retry, provider::Power};
use fmp_plan::{Action, Step, action::Place, step::Subject};

use super::{World, WorldEvent, host::Host, never};

impl World {
    /// Applies a step to the world. The step compares the current state first, and makes either all of its changes or none.
    ///
    /// # Errors
    /// The error that a real host would report.
    pub fn apply(&mut self, cx: &Context, step: &Step) -> Result<Applied, Failure> {
        self.carry_out(cx, step, None)
    }

    /// Applies a step to the world. `strokes` is the number of changes after which the step is interrupted. `None`: the step is
    /// not interrupted.
    ///
    /// # Errors
    /// The error that a real host would report. An interrupted step fails with a lost connection.
    pub fn carry_out(&mut self, cx: &Context, step: &Step, strokes: Option<u32>) -> Result<Applied, Failure> {
        self.there = step.subject.node().cloned();
        let by = self.host_of_step(step);
        let fenced = by.as_ref().map_or(Ok(()), |by| self.check_epoch(by, cx.epoch));
        self.strokes = strokes;
        let applied = fenced.and_then(|()| self.apply_action(cx, step, by.as_ref()));
        let broken = self.strokes == Some(0);
        self.there = None;
        self.settle();
        match (applied, by) {
            // An interrupted command gives no answer, even if there was nothing left to change.
            (Ok(Applied::AlreadyDone), Some(by)) if broken => Err(lost_connection(&by)),
            (Ok(Applied::Done), Some(by)) => {
                self.note_write(&by, cx.epoch);
                if broken { Err(lost_connection(&by)) } else { Ok(Applied::Done) }
            }
            (applied, _) => applied,
        }
    }

    /// The host on which a step's change is made.
    fn host_of_step(&self, step: &Step) -> Option<NodeName> {
        let node = step.subject.node();
        match step.action.describe().place {
            Place::Machine => None,
            Place::Host => node.cloned(),
            Place::Etcd => self.main_for_cluster_change(node, Self::has_voting_member),
            Place::Api => self.main_for_cluster_change(node, Self::has_answering_apiserver),
        }
    }

    /// Refuses the command if the host has already received a newer epoch than `epoch`. Otherwise the host remembers `epoch`.
    fn check_epoch(&mut self, node: &NodeName, epoch: u64) -> Result<(), Failure> {
        let guarded = self.guards.fencing;
        let host = self.running(node)?;
        if guarded && host.epoch > epoch {
            return Err(never(FailureKind::Fenced { host: node.to_string(), newer: host.epoch }));
        }
        if host.epoch < epoch {
            (host.epoch, host.epoch_of) = (epoch, None);
        }
        let machine = host.machine;
        self.record_event(WorldEvent::Heard { machine, epoch });
        Ok(())
    }

    fn note_write(&mut self, node: &NodeName, epoch: u64) {
        if let Some(host) = self.hosts.get(node) {
            let (machine, strange) = (host.machine, host.strange);
            self.record_event(WorldEvent::Wrote { node: node.clone(), machine, epoch, strange });
        }
    }

    /// Makes one change on a host, unless the current step is interrupted before this change.
    pub(super) fn change_unless_interrupted(
        &mut self,
        node: &NodeName,
        change: impl FnOnce(&mut Host),
    ) -> Result<(), Failure> {
        if self.begin_change() {
            change(self.running(node)?);
        }
        Ok(())
    }

    /// The machine of a node, or an error if its disk is full.
    pub(super) fn host_with_free_disk(
        &mut self,
        node: &NodeName,
        path: &str,
        needed: u64,
    ) -> Result<&mut Host, Failure> {
        let host = self.running(node)?;
        if host.full {
            return Err(never(FailureKind::NoRoom { host: node.to_string(), path: path.to_owned(), needed }));
        }
        Ok(host)
    }

    fn apply_action(&mut self, cx: &Context, step: &Step, by: Option<&NodeName>) -> Result<Applied, Failure> {
        let node = || node_of_step(step);
        match &step.action {
            Action::CreateMachine { address, vm: _ } => self.create_machine(node()?, *address),
            Action::ProvisionMachine { request } => self.provision_machine(node()?, request),
            Action::StartMachine if self.fleet.has_hypervisors() => self.switch_machine(node()?, Power::On),
            Action::StartMachine => self.start_machine(node()?),
            Action::EstablishTrust { items } => self.establish_trust(node()?, items),
            Action::Upload { name, digest, path, bytes, before } => {
                self.upload(node()?, name, (*digest, *bytes), path, *before)
            }
            Action::WriteFiles { files, remove } => self.write_files(cx, node()?, files, remove),
            Action::IssueCertificates { certificates } => self.issue(node()?, certificates),
            Action::StartUnit { unit } => self.start_unit(node()?, unit),
            Action::RestartUnit { unit, before } => self.restart_unit(node()?, unit, *before),
            Action::ReloadUnit { unit } => self.reload_unit(node()?, unit),
            Action::EnableUnit { unit } => self.enable_unit(node()?, unit),
            Action::BootstrapEtcd { members } => self.bootstrap_etcd(node()?, members),
            Action::ContinueEtcd { peer_url } => self.continue_etcd(node()?, peer_url),
            Action::RemoveEtcdMember { peer_url, id, before } => self.remove_member(by, peer_url, (id, *before)),
            Action::AddEtcdLearner { peer_url } => self.add_learner(by, peer_url),
            Action::StartEtcdLearner { members } => self.start_learner(node()?, members),
            Action::PromoteEtcdLearner { peer_url } => self.promote_learner(by, peer_url),
            Action::SaveEtcd { main, before, .. } => self.save_etcd(main, *before),
            Action::ImportImage { reference, archive, manifest, .. } => {
                self.import_image(node()?, reference, *archive, *manifest)
            }
            Action::StoreImage { reference, manifest, path, before, .. } => {
                self.store_image(node()?, reference, *manifest, (path, *before))
            }
            Action::PullImage { reference, manifest } => self.pull_image(node()?, reference, *manifest),
            Action::InstallPackages { packages, from, .. } => self.install_packages(node()?, packages, from),
            Action::UpdatePackages { versions, .. } => self.update_packages(node()?, versions),
            Action::Reboot { .. } => self.reboot(node()?),
            Action::MakeVolume { disk, filesystem, uuid, before, group: None } => {
                self.make_volume(node()?, disk, (*filesystem, uuid), before.as_ref())
            }
            Action::MakeVolume { disk, filesystem, uuid, before: _, group: Some(group) } => {
                self.make_group(node()?, disk, (*filesystem, uuid), group)
            }
            Action::MountVolume { uuid, mounts, .. } => self.mount_volume(node()?, uuid, mounts),
            Action::GrowVolume { disk, uuid, group: None, .. } => self.grow_volume(node()?, disk, uuid),
            Action::GrowVolume { uuid, group: Some(group), .. } => self.grow_group(node()?, uuid, group),
            Action::CordonNode { node } => self.cordon(by, node),
            Action::DrainNode { node, .. } => self.drain(by, node),
            Action::UncordonNode { node } => self.uncordon(by, node),
            Action::StopUnits { units } => self.stop_units(node()?, units),
            Action::DeleteNode { node } => self.delete_node(by, node),
            Action::DeleteKeys { certificates, shared } => self.delete_keys(node()?, certificates, shared),
            Action::ApplyNode { node, object } => self.apply_node(by, node.as_str(), object),
            Action::DeleteObject { key, before } => self.delete_object(by, key, before),
            // The world has no pods of workloads.
            Action::AwaitRollout { .. } => self.check_api(by).map(|()| Applied::Done),
            Action::EncryptSecrets { key } => self.encrypt_secrets(by, *key),
            Action::ForgetAuthorities { .. } => self.forget_authorities(by),
            Action::ApplyObject { key, manifest, .. } => self.apply_object(by, key, *manifest, cx),
        }
    }
}

/// The failure of a change that has begun and whose answer was lost.
pub(crate) fn lost_connection(node: &NodeName) -> Failure {
    let kind = FailureKind::Lost(node.to_string());
    Failure { effect: Effect::MayHaveHappened, retry: Retry::Later, kind, source: None }
}

fn node_of_step(step: &Step) -> Result<&NodeName, Failure> {
    match &step.subject {
        Subject::Machine(node) | Subject::Host(node) => Ok(node),
        Subject::Cluster => {
            Err(never(FailureKind::Other(format!("step {} is done to a host, and names none", step.id))))
        }
    }
}

fn stale(what: String, expected: impl Into<String>, found: impl Into<String>) -> Applied {
    Applied::Stale(Mismatch { what, expected: expected.into(), found: found.into() })
}
