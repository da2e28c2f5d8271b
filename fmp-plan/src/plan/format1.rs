//! Writes the reasons for changes in the words of format 1.

use std::{collections::BTreeMap, fmt};

use crate::{
    Plan, Step,
    action::Action,
    plan::{Change, Reason, Verb},
};

/// Reasons are equal if they have the same words in format 1, since a file of format 1 contains only these words.
impl PartialEq for Reason {
    fn eq(&self, other: &Self) -> bool {
        reason(self) == reason(other)
    }
}

/// Returns a reason in words.
#[expect(clippy::too_many_lines, reason = "one match shows all reasons side by side")]
pub(crate) fn reason(reason: &Reason) -> String {
    match reason {
        Reason::Words { words } => words.clone(),
        Reason::Content { found, wanted } => format!("content is {}, wanted {}", found.short(), wanted.short()),
        Reason::Mode { found, wanted } => format!("mode is {found:04o}, wanted {wanted:04o}"),
        Reason::Property { name, found, wanted } => format!("{name} is {found}, wanted {wanted}"),
        Reason::KeyMissing => "its private key is gone".to_owned(),
        Reason::Expires { days } => format!("it expires within {days} days"),
        Reason::Off => "it is switched off".to_owned(),
        Reason::LedgerUnpinned => "nothing says on which machine its ledger began".to_owned(),
        Reason::LedgerOfMachine { machine_id } => format!("its ledger began on the machine {machine_id}"),
        Reason::NotActive { state } => format!("it is {state}"),
        Reason::NotEnabled { state } => format!("it is {state}: it would not start at the next boot"),
        Reason::NotReloaded => "systemd holds an older version of its files".to_owned(),
        Reason::DropIn { path } => format!("{path} is a drop-in that nobody ordered"),
        Reason::InputChanges { path } => format!("{path} changes"),
        Reason::InputChanged { path } => format!("{path} changed after its start"),
        Reason::InputMissed { path } => format!("{path} was not among what it read"),
        Reason::InputGone { path } => format!("{path} was there at its start"),
        Reason::InputsUnknown => "what it read at its start is not known".to_owned(),
        Reason::NodeDeleted => "its Node was deleted, and it registers only when it starts".to_owned(),
        Reason::EtcdMayBeNew => {
            "its Node was deleted: if etcd is new as well, it gets no changes from the API until it restarts".to_owned()
        }
        Reason::OtherImage { found } => {
            format!("its name is another image there, {}; pods keep that until they are made again", found.short())
        }
        Reason::ImagesUnknown { why } => format!("which images there are is not known: {why}"),
        Reason::OtherTag { wanted } => format!("the tag is another manifest than {}", wanted.short()),
        Reason::InstallationCutOff { state: None } => "its installation was cut off".to_owned(),
        Reason::InstallationCutOff { state: Some(state) } => format!("it is {state}: its installation was cut off"),
        Reason::PackageUpdate { package, version } => format!("{package} has an update to {version}"),
        Reason::RebootRequired => "the host asks for a reboot".to_owned(),
        Reason::NewRuntime => "containerd is replaced".to_owned(),
        Reason::NewVolume { filesystem, disk, over, bytes } => {
            let over = if over.is_empty() { String::new() } else { format!(" over {}", over.join(", ")) };
            let size = bytes.map(|bytes| format!(" with {}", Gb(bytes))).unwrap_or_default();
            format!("{filesystem} on {disk}{over}{size}")
        }
        Reason::MountUnit { path } => format!("{path} differs"),
        Reason::NotMounted { directories } => format!("not mounted at {}", directories.join(", ")),
        Reason::DiskGrew { disk, bytes } => {
            format!("{} has grown to {}", disk.as_deref().unwrap_or("its disk"), Gb(*bytes))
        }
        Reason::DiskJoins { disk, bytes } => format!("{disk} with {} is to join it", Gb(*bytes)),
        Reason::SpaceUnused { bytes } => format!("{} of its volume group are not used", Gb(*bytes)),
        Reason::LogicalVolumeGrew { bytes } => format!("its logical volume has grown to {}", Gb(*bytes)),
        Reason::Learner => "it has no vote".to_owned(),
        Reason::FirstMember => "it belongs to the first members and never started".to_owned(),
        Reason::NeverStarted => "it was announced and never started".to_owned(),
        Reason::NoMember => "etcd does not know it".to_owned(),
        Reason::DataWiped => {
            "its data directory is empty: it was wiped, and would vote twice if it started as it is".to_owned()
        }
        Reason::EtcdGivenUp { consent } => given_up("every object of the API is", consent),
        Reason::ChangesGivenUp { consent } => given_up("changes that this main never received are", consent),
        Reason::BeforeUpgrade => "another version of Kubernetes or etcd starts next".to_owned(),
        Reason::BeforeMembers => "etcd's members change next".to_owned(),
        Reason::Label { label, found: Some(found), wanted: Some(wanted) } => {
            format!("label {label} is `{found}`, wanted `{wanted}`")
        }
        Reason::Label { label, found: None, wanted: Some(_) } => format!("label {label} is missing"),
        Reason::Label { label, wanted: None, .. } => format!("label {label} is wanted no more"),
        Reason::Taint { taint, found: Some(found) } => format!("taint {found} is there, wanted {taint}"),
        Reason::Taint { taint, found: None } => format!("taint {taint} is missing"),
        Reason::StillCordoned => "FMP kept pods away, and what that was for is over".to_owned(),
        Reason::Manifest => "it was applied with another content".to_owned(),
        Reason::Field { path, found, wanted, taken, others } => {
            let holder = if *taken { ", and is somebody else's by now" } else { "" };
            field(path, found.as_deref(), wanted.as_deref(), holder) + &other_owners(others)
        }
        Reason::MoreFields { count } => format!("{count} fields more"),
    }
}

/// Names the managers that keep a field even if FMP gives it up.
fn other_owners(others: &[String]) -> String {
    if others.is_empty() { String::new() } else { format!(", unless {} owns it, too", others.join(" or ")) }
}

fn given_up(what: &str, consent: &str) -> String {
    format!("{what} given up: cluster.toml says `{consent}`")
}

/// Describes the difference of a field. The value `…` stands for a text that is too long for a line.
fn field(path: &str, found: Option<&str>, wanted: Option<&str>, holder: &str) -> String {
    match (found, wanted) {
        (Some("…"), Some(_)) | (Some(_), Some("…")) => format!("{path} differs{holder}"),
        (Some(found), Some(wanted)) => format!("{path} is {found}, wanted {wanted}{holder}"),
        (None, Some("…") | None) => format!("{path} is missing"),
        (None, Some(wanted)) => format!("{path} is missing, wanted {wanted}"),
        (Some("…"), None) => format!("{path} goes away"),
        (Some(found), None) => format!("{path} goes away, which is {found}"),
    }
}

/// Writes into each step the reason of the change that the step makes. A step that makes many changes only says that there are
/// some.
pub(crate) fn say_why(plan: &mut Plan) {
    let Plan { changes, steps, .. } = plan;
    let changes: BTreeMap<&str, &Change> = changes.iter().map(|change| (change.id.as_str(), change)).collect();
    for step in steps {
        step.reason = match change_of(&changes, step) {
            None => "what it holds is new or differs".to_owned(),
            Some(Change { why, .. }) if why.is_empty() => "it is new".to_owned(),
            // A deletion may have further notes, which are no reason for it.
            Some(Change { why, verb: Verb::Remove, .. }) => why[0].clone(),
            Some(Change { why, .. }) => why.join("; "),
        };
    }
}

/// Returns the change that a step makes alone or together with other steps. If a step makes several changes with the same
/// reason, the change of its first file is returned.
fn change_of<'a>(changes: &BTreeMap<&str, &'a Change>, step: &Step) -> Option<&'a Change> {
    let id = step.id.as_str();
    let (parent, own) = id.rsplit_once('/')?;
    if let Some(change) = changes.get(id).or_else(|| changes.get(parent)).copied() {
        return Some(change);
    }
    let Action::WriteFiles { files, remove } = &step.action else { return None };
    let is_mixed = ["files", "node-files"].contains(&own);
    let mut paths = files.iter().map(|file| &file.path).chain(remove.iter().map(|file| &file.path));
    let path = paths.next().filter(|_| !is_mixed)?;
    changes.get(&*format!("{parent}/file{path}")).copied()
}

/// A number of bytes that is written in GB (10^9 bytes, as on the labels of disks), rounded down to a tenth.
struct Gb(u64);

impl fmt::Display for Gb {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tenths = self.0 / 100_000_000;
        write!(f, "{}.{} GB", tenths / 10, tenths % 10)
    }
}
