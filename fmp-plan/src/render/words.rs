//! The words of a plan's text in each format.
//!
//! The module [`format1`] contains the words of format 1. Format 2 has plain words where format 1 is hard to understand, and
//! otherwise uses the words of format 1.

use fmp_core::resource::{Capability, Check};

use super::format1;
use crate::{
    action::{Action, Evict, TrustSource, UnitBefore},
    plan::{self, Reason, Verb},
};

/// The differences between the formats of the text.
pub(super) struct Words {
    pub(super) format: u32,
    /// The heading above all steps.
    pub(super) steps: &'static str,
    /// Whether the text begins with a summary, and lists steps in the order in which they run. Otherwise they are ordered by
    /// name.
    pub(super) in_order: bool,
    pub(super) action: fn(&Action) -> String,
    pub(super) reason: fn(&Reason) -> String,
    pub(super) capability: fn(&Capability) -> String,
    /// The condition for which a change waits, from its words in the plan. The second argument says whether the plan uncordons a
    /// node.
    pub(super) condition: fn(&str, bool) -> String,
    /// The words before the condition that ends a step.
    pub(super) until: &'static str,
}

const FORMAT_1: Words = Words {
    format: 1,
    steps: "steps, each after its host's machine and trust",
    in_order: false,
    action: format1::action,
    reason: plan::format1::reason,
    capability: format1::capability,
    condition: |until, _| until.to_owned(),
    until: "until",
};

const FORMAT_2: Words = Words {
    format: 2,
    condition,
    steps: "steps, in the order they run on each node",
    in_order: true,
    action,
    reason,
    capability,
    until: "finished when",
};

fn condition(until: &str, uncordons: bool) -> String {
    let without_consent = until.split_once(", or cluster.toml says `consent = [\"outage ").map(|(ground, _)| ground);
    if let Some(ground) = without_consent
        .filter(|ground| uncordons && ground.ends_with(" cordoned by fmp") && !ground.contains("not Ready"))
    {
        return format!("{ground}; this follows in the same `fmp apply`");
    }
    let earlier_value = until.strip_prefix("it says ").and_then(|rest| rest.split_once(" again"));
    match (earlier_value, until.strip_prefix("it is ours: ")) {
        (Some((value, rest)), _) => format!("it is set back to {value}{rest}"),
        (None, Some(why)) => format!("the host is known to belong to this cluster: {why}"),
        (None, None) => until.to_owned(),
    }
}

impl Words {
    pub(super) const fn of(format: u32) -> &'static Self {
        if format == 1 { &FORMAT_1 } else { &FORMAT_2 }
    }
}

pub(super) const fn sign(verb: Verb) -> char {
    match verb {
        Verb::Create => '+',
        Verb::Update => '~',
        Verb::Remove => '-',
        Verb::Restart => '!',
    }
}

/// Describes an action in the words of format 2.
pub(super) fn action(action: &Action) -> String {
    match action {
        Action::CreateMachine { vm: None, .. } => "create and start the machine".to_owned(),
        Action::CreateMachine { vm: Some(vm), .. } => {
            format!("create and start the virtual machine with {} empty disks", vm.disks.len())
        }
        Action::StartMachine => "start the machine".to_owned(),
        Action::EstablishTrust { items } => {
            let created = items.iter().filter(|item| item.from == TrustSource::Create).count();
            match (created, items.len() - created) {
                (created, 0) => format!("create {created} shared files"),
                (0, copied) => format!("copy {copied} shared files from a main"),
                (created, copied) => format!("create {created} shared files, copy {copied} from a main"),
            }
        }
        Action::RestartUnit { before: UnitBefore::Starting, .. } => "restart, if it is still starting".to_owned(),
        Action::EnableUnit { .. } => "enable, without a restart".to_owned(),
        Action::BootstrapEtcd { members } if members.len() == 1 => "start etcd as its only member".to_owned(),
        Action::BootstrapEtcd { members } => format!("start etcd as one of its {} first members", members.len()),
        Action::AddEtcdLearner { peer_url } => format!("add {peer_url} to etcd as a learner"),
        Action::StartEtcdLearner { .. } => "start etcd as a learner, with an empty data directory".to_owned(),
        Action::PromoteEtcdLearner { peer_url } => format!("make the learner {peer_url} a voter once it is in sync"),
        Action::ImportImage { bytes, .. } => format!("import the image, {bytes} bytes"),
        Action::PullImage { manifest, .. } => format!("pull {} from the image storage", manifest.short()),
        Action::CordonNode { .. } => "cordon the node".to_owned(),
        Action::DrainNode { evict: Evict::Replaceable, .. } => "evict pods that other nodes can run".to_owned(),
        Action::DrainNode { evict: Evict::All, .. } => "evict all pods, and lose data that only they have".to_owned(),
        Action::UncordonNode { .. } => "uncordon the node".to_owned(),
        other => format1::action(other),
    }
}

/// Describes a reason for a change in the words of format 2.
fn reason(reason: &Reason) -> String {
    match reason {
        Reason::LedgerUnpinned => "its ledger does not name the machine on which it began".to_owned(),
        Reason::NotReloaded => "systemd has not read its changed files".to_owned(),
        Reason::DropIn { path } => format!("{path} is a drop-in that FMP did not write"),
        Reason::InputMissed { path } => format!("it was started without {path}"),
        Reason::InputGone { path } => format!("it was started with {path}, which is gone"),
        Reason::InputsUnknown => "it is unknown which files it read at its start".to_owned(),
        Reason::OtherImage { found } => format!(
            "the runtime has another image under this name, {}; running pods keep that one until they are recreated",
            found.short()
        ),
        Reason::ImagesUnknown { why } => format!("the images of the runtime are unknown: {why}"),
        Reason::OtherTag { wanted } => format!("its tag in the image storage is not the manifest {}", wanted.short()),
        Reason::Learner => "it is a learner and has no vote yet".to_owned(),
        Reason::NeverStarted => "it was added to etcd and never started".to_owned(),
        Reason::NoMember => "etcd has no such member".to_owned(),
        Reason::DataWiped => "its data directory is empty, so it joins etcd as a new member".to_owned(),
        Reason::EtcdGivenUp { consent } => format!("all objects of the API are lost, as `{consent}` allows"),
        Reason::ChangesGivenUp { consent } => {
            format!("changes that this main never received are lost, as `{consent}` allows")
        }
        Reason::Label { label, wanted: None, .. } => format!("label {label} is no longer wanted"),
        Reason::StillCordoned => "FMP cordoned it, and the reason for that is gone".to_owned(),
        Reason::Manifest => "it was made from another manifest".to_owned(),
        Reason::Field { path, found, wanted, taken, others } => {
            let holder = if *taken { ", and another field manager owns it now" } else { "" };
            let owners = others.join(" or ");
            let unless = if others.is_empty() { String::new() } else { format!(", unless {owners} owns it as well") };
            field_difference(path, found.as_deref(), wanted.as_deref()) + holder + &unless
        }
        Reason::MoreFields { count } => format!("{count} more fields differ"),
        other => plan::format1::reason(other),
    }
}

/// Describes the difference of a field. The value `…` stands for a text that is too long for a line.
fn field_difference(path: &str, found: Option<&str>, wanted: Option<&str>) -> String {
    match (found, wanted) {
        (Some("…"), Some(_)) | (Some(_), Some("…")) => format!("{path} differs"),
        (Some(found), Some(wanted)) => format!("{path} is {found}, wanted {wanted}"),
        (None, Some("…") | None) => format!("{path} is missing"),
        (None, Some(wanted)) => format!("{path} is missing, wanted {wanted}"),
        (Some("…"), None) => format!("{path} is removed"),
        (Some(found), None) => format!("{path} is removed; it is {found}"),
    }
}

/// Names a capability that a step interrupts, in the words of format 2.
pub(super) fn capability(capability: &Capability) -> String {
    match capability {
        Capability::Membership(_) => "other changes of etcd's members".to_owned(),
        other => format1::capability(other),
    }
}

/// Describes the condition that ends a step.
pub(super) fn check(check: &Check) -> String {
    format1::check(check)
}
