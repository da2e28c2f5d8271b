//! Writes actions, checks and interrupted capabilities in the words of format 1.

use fmp_core::{
    NodeName,
    resource::{Capability, Check, MachineRequest, VirtualMachine},
};

use super::line::counted;
use crate::action::{Action, Evict, MemberBefore, PackagesFrom, RiskyChange, SavedForm, TrustSource, UnitBefore};

fn machine(vm: Option<&VirtualMachine>) -> String {
    vm.map_or_else(
        || "make the machine and start it".to_owned(),
        |VirtualMachine { disks }| format!("make the virtual machine with {} empty disks and start it", disks.len()),
    )
}

fn of_files(written: usize, removed: usize) -> String {
    match (written, removed) {
        (0, removed) => format!("remove {removed} files"),
        (written, 0) => format!("write {written} files"),
        (written, removed) => format!("write {written} files, remove {removed}"),
    }
}

/// Describes an action in a few words.
#[expect(clippy::too_many_lines, reason = "one match shows all actions side by side")]
pub(crate) fn action(action: &Action) -> String {
    match action {
        Action::CreateMachine { vm, .. } => machine(vm.as_ref()),
        Action::ProvisionMachine { request } => provisioning(request),
        Action::StartMachine => "switch the machine on".to_owned(),
        Action::EstablishTrust { items } => {
            let made = items.iter().filter(|item| item.from == TrustSource::Create).count();
            match (made, items.len() - made) {
                (made, 0) => format!("make {made} shared things for the first time"),
                (0, copied) => format!("copy {copied} shared things from a main"),
                (made, copied) => format!("make {made} shared things, copy {copied}"),
            }
        }
        Action::Upload { digest, bytes, .. } => format!("upload {} bytes, {}", bytes, digest.short()),
        Action::WriteFiles { files, remove } => of_files(files.len(), remove.len()),
        Action::IssueCertificates { certificates } => format!("issue {} certificates", certificates.len()),
        Action::StartUnit { .. } => "enable and start".to_owned(),
        Action::RestartUnit { before: UnitBefore::Active, .. } => "restart".to_owned(),
        Action::RestartUnit { before: UnitBefore::Starting, .. } => "restart, unless it has come up".to_owned(),
        Action::ReloadUnit { .. } => "reload".to_owned(),
        Action::EnableUnit { .. } => "enable, leave it running".to_owned(),
        Action::BootstrapEtcd { members } => format!("give life to the first member of {}", members.len()),
        Action::ContinueEtcd { .. } => "start a new etcd with the data of this main, as its only member".to_owned(),
        Action::RemoveEtcdMember { peer_url, id, before } => removal(peer_url, id, *before),
        Action::AddEtcdLearner { peer_url } => format!("announce etcd learner {peer_url}"),
        Action::StartEtcdLearner { .. } => "start the learner on an empty data directory".to_owned(),
        Action::PromoteEtcdLearner { peer_url } => format!("promote etcd learner {peer_url} once it is in sync"),
        Action::SaveEtcd { main, before, form } => saving(main, *before, *form),
        Action::ImportImage { bytes, .. } => format!("import and pin, {bytes} bytes"),
        Action::StoreImage { bytes, manifest, .. } => {
            format!("store for nodes to pull, {bytes} bytes, {}", manifest.short())
        }
        Action::PullImage { manifest, .. } => format!("pull {} from the image storage, and pin", manifest.short()),
        Action::InstallPackages { packages, from, .. } => {
            let names = packages.iter().map(|package| &*package.name).collect::<Vec<_>>().join(", ");
            match from {
                PackagesFrom::Repository => format!("install {names} from the system's repository"),
                PackagesFrom::Bundle(files) => {
                    let bytes: u64 = files.iter().map(|file| file.bytes).sum();
                    format!("install {names}: {} files, {bytes} bytes", files.len())
                }
            }
        }
        Action::UpdatePackages { versions, from, .. } => {
            let packages = if versions.len() == 1 { "package" } else { "packages" };
            format!("update {} {packages} from the {}", versions.len(), from.as_str())
        }
        Action::Reboot { .. } => "reboot".to_owned(),
        Action::MakeVolume { disk, filesystem, group: None, .. } => {
            format!("make {filesystem} on {disk}, which is empty")
        }
        Action::MakeVolume { disk, filesystem, group: Some(group), .. } => {
            format!("join {} to {disk}, make {filesystem} on it", disks(group.disks.len()))
        }
        Action::MountVolume { mounts, .. } => format!("mount at {} places, now and at each boot", mounts.len()),
        Action::GrowVolume { filesystem, bytes, group: None, .. } => {
            format!("let {filesystem} take all {bytes} bytes of its disk")
        }
        Action::GrowVolume { filesystem, bytes, group: Some(group), .. } => {
            format!("let {filesystem} take all {bytes} bytes of its {}", disks(group.disks.len()))
        }
        Action::CordonNode { .. } => "keep new pods away".to_owned(),
        Action::DrainNode { evict: Evict::Replaceable, .. } => "evict the pods that come back elsewhere".to_owned(),
        Action::DrainNode { evict: Evict::All, .. } => "evict all pods, with what only they hold".to_owned(),
        Action::UncordonNode { .. } => "let pods come again".to_owned(),
        Action::StopUnits { units } if units.len() == 1 => "stop and disable".to_owned(),
        Action::StopUnits { units } => format!("stop and disable {} units", units.len()),
        Action::DeleteNode { .. } => "delete its Node object".to_owned(),
        Action::DeleteKeys { certificates, shared } => keys(certificates.len(), shared.len()),
        Action::ApplyNode { .. } => "apply its Node object".to_owned(),
        Action::AwaitRollout { .. } => "wait until its pods are ready".to_owned(),
        Action::DeleteObject { .. } => "delete".to_owned(),
        Action::EncryptSecrets { key } => format!("encrypt all of them with key {key}"),
        Action::ForgetAuthorities { .. } => "let extensions of the API forget the replaced ones".to_owned(),
        Action::ApplyObject { taking, .. } if taking.is_empty() => "apply".to_owned(),
        Action::ApplyObject { taking, .. } => format!("apply, take over {} fields", taking.len()),
    }
}

fn provisioning(MachineRequest { place, address, prefix, .. }: &MachineRequest) -> String {
    format!("provision a virtual machine on {place} at {address}/{prefix}")
}

/// The lines below the step that provisions a machine.
pub(super) fn machine_lines(request: &MachineRequest) -> Vec<String> {
    let MachineRequest { sizes, storage, image, is_emulated, gateway, dns, bridge, vlan, user, login_keys, .. } =
        request;
    let cpus = counted(sizes.cpus as usize, if *is_emulated { "emulated processor" } else { "processor" });
    let data = sizes.data_gb.map(|gb| format!(", empty data disk of {gb} GB")).unwrap_or_default();
    let vlan = vlan.map(|tag| format!(", VLAN {tag}")).unwrap_or_default();
    let dns: String = dns.iter().map(|server| format!(", DNS {server}")).collect();
    let mut lines = vec![
        format!("{cpus}, {} GB of memory, disk of {} GB{data}", sizes.memory_gb, sizes.disk_gb),
        format!("image {}, storage {storage}", image.short()),
        format!("bridge {bridge}{vlan}, gateway {gateway}{dns}"),
    ];
    // The end of a key is enough to find it in a file.
    lines.extend(login_keys.iter().map(|key| {
        let (kind, end) = (key.split(' ').next(), key.get(key.len().saturating_sub(12)..));
        format!("login as {user} with {} ...{}", kind.unwrap_or_default(), end.unwrap_or_default())
    }));
    lines
}

fn saving(main: &NodeName, before: RiskyChange, form: SavedForm) -> String {
    match form {
        SavedForm::Backup => format!("make an encrypted backup on {main}"),
        SavedForm::Snapshot => format!("save a snapshot of etcd on {main} as {}", before.snapshot()),
    }
}

fn removal(peer_url: &str, id: &str, before: MemberBefore) -> String {
    let condition = match before {
        MemberBefore::Silent => "",
        MemberBefore::Answering => ", while it answers",
    };
    format!("remove etcd member {id} at {peer_url}{condition}")
}

fn keys(certificates: usize, shared: usize) -> String {
    format!("delete {certificates} certificates and {shared} shared things, with their keys")
}

fn disks(number: usize) -> String {
    if number == 1 { "one disk".to_owned() } else { format!("{number} disks") }
}

/// Describes the condition that ends a step in a few words.
pub(crate) fn check(check: &Check) -> String {
    match check {
        Check::UnitActive { unit, .. } => format!("{unit} is active"),
        Check::Listening { unit, port, .. } => format!("{unit} listens on {port}"),
        Check::EtcdHealthy { .. } => "the etcd member is healthy".to_owned(),
        Check::ApiReady { .. } => "the apiserver is ready".to_owned(),
        Check::NodeReady { .. } => "the node is Ready".to_owned(),
        Check::MachineUp { .. } => "the machine answers".to_owned(),
        Check::Booted { .. } => "it is back and works".to_owned(),
    }
}

/// Names an interrupted capability in a few words.
pub(crate) fn capability(capability: &Capability) -> String {
    match capability {
        Capability::Voter(node) => format!("etcd voter on {node}"),
        Capability::Apiserver(node) => format!("apiserver on {node}"),
        Capability::ControllerManager(node) => format!("controller-manager on {node}"),
        Capability::Scheduler(node) => format!("scheduler on {node}"),
        Capability::Pods(node) => format!("new pods on {node}"),
        Capability::Membership(node) => format!("other changes of etcd's members than that of {node}"),
    }
}
