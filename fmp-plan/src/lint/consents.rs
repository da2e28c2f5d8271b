//! Checks that a plan has the consents that its actions need.
//!
//! The module has its own table of consents, and reads only what the plan itself shows. Whether an outage needs a
//! consent depends on what is healthy at that moment. No plan contains that, so FMP judges outages again just before
//! the step. The module `membership` checks the consents to lose an etcd.

use fmp_core::{
    NodeName,
    manifest::{is_foreign, is_of_component},
};

use super::{Findings, Rule};
use crate::{
    Plan, Step,
    action::{Action, Evict},
    fact::{Answer, FactKey, State},
};

/// Kinds of objects that hold data or other objects.
const KINDS_WITH_CONTENT: [&str; 6] =
    ["CustomResourceDefinition", "Namespace", "PersistentVolume", "PersistentVolumeClaim", "Secret", "StatefulSet"];

/// Objects that make the pods of a component, each with the consent to remove that component.
const COMPONENTS: [(&str, &str); 4] = [
    ("DaemonSet/kube-system/traefik", "change components.ingress"),
    ("Deployment/kube-system/coredns", "change components.dns"),
    ("Deployment/kube-system/local-path-provisioner", "change components.volumes"),
    ("Deployment/kube-system/metrics-server", "change components.metrics"),
];

/// The consents to take a shared address away from a node. One of them is enough, since a plan does not say whether the
/// node is a main.
const ENTRANCES: [&str; 2] = ["change entrance.api", "change entrance.apps"];

pub(super) fn check(plan: &Plan, findings: &mut Findings) {
    for step in &plan.steps {
        if let Some(consent) = consent_of_step(plan, step).filter(|consent| !plan.consents.contains(consent)) {
            findings.add(Rule::Consent, &step.id, format!("needs the consent `{consent}`, and the plan has none"));
        }
        if takes_entrance_away(step) && !ENTRANCES.iter().any(|consent| plan.consents.contains(*consent)) {
            findings.add(Rule::Consent, &step.id, format!("needs one of the consents `{}`", ENTRANCES.join("`, `")));
        }
    }
}

/// Returns the consent that `step` needs, if it needs one.
fn consent_of_step(plan: &Plan, step: &Step) -> Option<String> {
    match &step.action {
        Action::DrainNode { node, evict: Evict::All } => {
            (!plan.consents.contains("evict *")).then(|| format!("evict {node}"))
        }
        // Whether a Job has ended is not in the plan.
        Action::DeleteObject { key, .. } if step.replaces_object() => {
            (!key.starts_with("Job/")).then(|| format!("replace {key}"))
        }
        Action::DeleteObject { key, .. } if may_delete_data(key) => Some(format!("delete {key}")),
        Action::DeleteObject { key, .. } => {
            let component = COMPONENTS.iter().find(|(object, _)| object == key);
            component.map(|(_, consent)| (*consent).to_owned())
        }
        Action::DeleteNode { node } => has_unknown_machine(plan, node).then(|| format!("destroyed {node}")),
        Action::RemoveEtcdMember { .. } => {
            let node = step.subject.node()?;
            has_unknown_machine(plan, node).then(|| format!("destroyed {node}"))
        }
        Action::EstablishTrust { .. }
        | Action::Upload { .. }
        | Action::IssueCertificates { .. }
        | Action::StopUnits { .. }
        | Action::DeleteKeys { .. } => {
            let node = step.subject.node()?;
            has_another_installer(plan, node).then(|| format!("adopt {node}"))
        }
        Action::CreateMachine { .. }
        | Action::ProvisionMachine { .. }
        | Action::StartMachine
        | Action::WriteFiles { .. }
        | Action::StartUnit { .. }
        | Action::RestartUnit { .. }
        | Action::ReloadUnit { .. }
        | Action::EnableUnit { .. }
        | Action::BootstrapEtcd { .. }
        | Action::ContinueEtcd { .. }
        | Action::AddEtcdLearner { .. }
        | Action::StartEtcdLearner { .. }
        | Action::PromoteEtcdLearner { .. }
        | Action::SaveEtcd { .. }
        | Action::ImportImage { .. }
        | Action::StoreImage { .. }
        | Action::PullImage { .. }
        | Action::InstallPackages { .. }
        | Action::UpdatePackages { .. }
        | Action::Reboot { .. }
        | Action::MakeVolume { .. }
        | Action::MountVolume { .. }
        | Action::GrowVolume { .. }
        | Action::CordonNode { .. }
        | Action::DrainNode { evict: Evict::Replaceable, .. }
        | Action::UncordonNode { .. }
        | Action::ApplyNode { .. }
        | Action::EncryptSecrets { .. }
        | Action::ForgetAuthorities { .. }
        | Action::AwaitRollout { .. }
        | Action::ApplyObject { .. } => None,
    }
}

/// Whether the step takes a shared address away from a node that stays in the cluster.
fn takes_entrance_away(step: &Step) -> bool {
    let Action::StopUnits { units } = &step.action else { return false };
    let leaves = step.id.as_str().contains("/retire/");
    !leaves && units.iter().any(|unit| **unit == *"fmp-entrance.service")
}

/// Whether the deletion of an object may also delete data or objects that applications need. Objects of a kind that
/// other software has defined may stand for a database, for example.
fn may_delete_data(key: &str) -> bool {
    let mut parts = key.split('/');
    let (kind, name) = (parts.next().unwrap_or_default(), parts.next_back().unwrap_or_default());
    let defined = if kind == "CustomResourceDefinition" { name } else { kind };
    let group = defined.split_once('.').map(|(_, group)| group);
    (KINDS_WITH_CONTENT.contains(&kind) || is_foreign(kind)) && !group.is_some_and(is_of_component)
}

/// Whether the state of the node's machine was unknown when the plan was made: the host did not answer, and the machine
/// was not known to be off.
fn has_unknown_machine(plan: &Plan, node: &NodeName) -> bool {
    let is =
        |key: FactKey, answer: Answer| plan.basis.facts.iter().any(|fact| fact.key == key && fact.answer == answer);
    let machine = || FactKey::Machine { node: node.clone() };
    let may_run = is(machine(), Answer::Unknown) || is(machine(), Answer::Known(State::Machine { running: true }));
    is(FactKey::Host { node: node.clone() }, Answer::Unknown) && may_run
}

/// Whether the host of `node` has traces of another installer.
fn has_another_installer(plan: &Plan, node: &NodeName) -> bool {
    let host_fact = FactKey::Host { node: node.clone() };
    let identity = plan.basis.facts.iter().find(|fact| fact.key == host_fact);
    let identity = identity.and_then(|fact| fact.answer.state());
    matches!(identity, Some(State::Host(host)) if !host.installers.is_empty())
}
