//! Says what the steps of a plan do, in lines that depend only on the cluster's files.
//!
//! The plan for a simulated cluster and the plan for the real one get equal lines. So a line has what is written, and never what is
//! replaced, nor ids, pod ranges or sizes of disks. Stored reviews are compared with these words, so they never change.

use fmp_core::{
    Digest,
    manifest::{DIGEST, annotation},
    paths::{NODE_ENV, OWN_POD_NETWORK},
    resource::{NodeObject, OS_LABEL},
    tree::Tree,
};
use fmp_plan::{
    Action, Plan, Step,
    action::{Evict, FileWrite, TrustItem, TrustSource, UnitBefore},
    step::Budget,
};
use serde::Serialize;
use serde_json::Value;

/// The place of effects that belong to no node.
const CLUSTER: &str = "cluster";

/// One thing that a plan does.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Effect {
    /// One line of printable ASCII.
    pub(super) what: String,
    /// The name of a node, or [`CLUSTER`].
    pub(super) place: String,
}

impl Effect {
    fn new(place: &str, what: &str) -> Self {
        let plain =
            |c: char| if c == ' ' || c.is_ascii_graphic() { c.to_string() } else { c.escape_default().to_string() };
        Self { what: what.trim().chars().map(plain).collect(), place: place.to_owned() }
    }

    /// This effect, and those that include it. After an interrupted restart, a unit may only have to start.
    pub(super) fn included_in(&self) -> Vec<Self> {
        let verbs: &[&str] = match self.what.split(' ').next() {
            Some("enable") => &["start", "restart"],
            Some("start" | "reload") => &["restart"],
            _ => &[],
        };
        let unit = self.what.split_once(' ').map_or("", |(_, unit)| unit);
        verbs.iter().map(|verb| Self::new(&self.place, &format!("{verb} {unit}"))).chain([self.clone()]).collect()
    }
}

/// Everything that a plan does.
pub(super) fn of(plan: &Plan) -> Vec<Effect> {
    let mut effects: Vec<Effect> =
        plan.consents.iter().map(|consent| Effect::new(CLUSTER, &format!("use the consent {consent}"))).collect();
    let is_of_works = |step: &Step| step.unit.as_ref().is_some_and(|unit| unit.budget == Budget::Works);
    if let Some(most) = plan.budgets.get(&Budget::Works).filter(|most| **most > 1 && plan.steps.iter().any(is_of_works))
    {
        effects.push(Effect::new(CLUSTER, &format!("interrupt {most} nodes at once")));
    }
    for step in &plan.steps {
        let place = step.node().map_or(CLUSTER, |node| node.as_str());
        effects.extend(of_action(plan, &step.action).iter().map(|what| Effect::new(place, what)));
    }
    effects
}

fn of_action(plan: &Plan, action: &Action) -> Vec<String> {
    match action {
        // They change nothing in the cluster.
        Action::SaveEtcd { .. } | Action::AwaitRollout { .. } => Vec::new(),
        Action::WriteFiles { files, remove } => {
            let removed = remove.iter().map(|file| format!("remove {}", file.path));
            files.iter().map(|file| of_file(plan, file)).chain(removed).collect()
        }
        Action::IssueCertificates { certificates } => {
            certificates.iter().map(|it| format!("issue {} {}", it.path, of_data(&it.request))).collect()
        }
        Action::EstablishTrust { items } => items.iter().map(of_shared_value).collect(),
        Action::ApplyObject { key, manifest, taking } => {
            let taken = taking.iter().map(|field| format!("take over {field} of {key}"));
            taken.chain([format!("apply {key} {}", of_manifest(plan, *manifest))]).collect()
        }
        Action::UpdatePackages { versions, .. } => {
            versions.iter().map(|(package, version)| format!("update {package} to {version}")).collect()
        }
        Action::StopUnits { units } => units.iter().map(|unit| format!("stop {unit}")).collect(),
        Action::ApplyNode { object, .. } => of_node(object),
        Action::BootstrapEtcd { .. } | Action::ContinueEtcd { .. } | Action::StartEtcdLearner { .. } => {
            action.starts().map(|unit| format!("start {unit}")).into_iter().chain([in_one_line(action)]).collect()
        }
        _ => vec![in_one_line(action)],
    }
}

fn in_one_line(action: &Action) -> String {
    match action {
        Action::Upload { name, digest, .. } => format!("upload {name} {}", short(*digest)),
        Action::StartUnit { unit } | Action::RestartUnit { unit, before: UnitBefore::Starting } => {
            format!("start {unit}")
        }
        Action::RestartUnit { unit, before: UnitBefore::Active } => format!("restart {unit}"),
        Action::ReloadUnit { unit } => format!("reload {unit}"),
        Action::EnableUnit { unit } => format!("enable {unit}"),
        Action::RemoveEtcdMember { peer_url, .. } => format!("remove the etcd member {peer_url}"),
        Action::StartEtcdLearner { .. } => "join etcd".to_owned(),
        Action::ImportImage { reference, archive: digest, .. }
        | Action::StoreImage { reference, archive: digest, .. }
        | Action::PullImage { reference, manifest: digest } => format!("add the image {reference} {}", short(*digest)),
        // Their names depend on the operating system, and a host may have some of them already.
        Action::InstallPackages { .. } => "install packages".to_owned(),
        Action::Reboot { .. } => "reboot".to_owned(),
        Action::MakeVolume { disk, filesystem, group, .. } => {
            let members = group.iter().flat_map(|group| &group.disks).map(|member| format!(" {}", member.disk));
            format!("format {disk}{} as {filesystem}", members.collect::<String>())
        }
        Action::MountVolume { disk, mounts, .. } => {
            format!("mount {disk} at{}", mounts.iter().map(|it| format!(" {}", it.directory)).collect::<String>())
        }
        Action::GrowVolume { disk, group, .. } => {
            let members = group.iter().flat_map(|group| &group.disks).map(|member| format!(" {}", member.disk));
            format!("grow {disk}{}", members.collect::<String>())
        }
        Action::CordonNode { .. } => "cordon".to_owned(),
        Action::DrainNode { evict: Evict::Replaceable, .. } => "drain".to_owned(),
        Action::DrainNode { evict: Evict::All, .. } => "drain, with loss of pods and data".to_owned(),
        Action::UncordonNode { .. } => "uncordon".to_owned(),
        Action::DeleteNode { .. } => "delete the Node".to_owned(),
        Action::DeleteKeys { .. } => "delete keys".to_owned(),
        Action::DeleteObject { key, .. } => format!("delete {key}"),
        // Any other action has to be equal in all its data.
        _ => {
            let data = serde_json::to_value(action).unwrap_or_default();
            format!("{} {}", data.get("do").and_then(Value::as_str).unwrap_or_default(), of_data(action))
        }
    }
}

/// A new node gets the first free pod range, which depends on the nodes that the cluster has had.
fn of_file(plan: &Plan, FileWrite { path, mode, content, .. }: &FileWrite) -> String {
    let has_range = |line: &str| line.starts_with("POD_CIDR=") || line.contains("\"subnet\": ");
    let without_range = |text: &str| text.lines().filter(|line| !has_range(line)).collect::<Vec<_>>().join("\n");
    let text = plan.texts.get(content).filter(|_| **path == *NODE_ENV || path.ends_with(OWN_POD_NETWORK));
    format!("write {path} {mode:o} {}", short(text.map_or(*content, |text| Digest::of(without_range(text)))))
}

fn of_shared_value(TrustItem { what, private, from }: &TrustItem) -> String {
    let verb = if *from == TrustSource::Create { "create" } else { "copy" };
    format!("{verb} {what}{}", if *private { ", with its key" } else { "" })
}

/// The digest of the user's manifest. FMP sends another text if controllers own fields of the object.
fn of_manifest(plan: &Plan, sent: Digest) -> String {
    let tree = plan.texts.get(&sent).and_then(|text| serde_json::from_str::<Tree>(text).ok());
    let wanted = tree.as_ref().and_then(|tree| annotation(tree, DIGEST)?.parse().ok());
    short(wanted.unwrap_or(sent))
}

/// The first line has all labels, so that a plan which only removes one has a line too.
fn of_node(NodeObject { labels, taints, .. }: &NodeObject) -> Vec<String> {
    let labels =
        labels.iter().filter(|(label, _)| *label != OS_LABEL).map(|(label, value)| format!(" {label}={value}"));
    let labels = format!("set the labels{}", labels.collect::<String>());
    [labels].into_iter().chain(taints.iter().map(|taint| format!("taint {taint}"))).collect()
}

fn of_data(data: &impl Serialize) -> String {
    short(Digest::of(serde_json::to_string(data).expect("plans are JSON")))
}

/// The first 64 bits of a digest. To fit other content to a reviewed line takes about 2^64 attempts.
pub(super) fn short(digest: Digest) -> String {
    digest.hex()[..16].to_owned()
}
