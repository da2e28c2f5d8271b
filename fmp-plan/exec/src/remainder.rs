//! Decides whether a new plan is only the rest of an approved plan that was interrupted. The rest needs no new approval.
//!
//! A new plan is the rest if two conditions hold. Each of its steps is in the approved plan, with the same action or a part of
//! it. And all facts are the same, except for those that finished steps have changed. After any other change of the cluster,
//! the new plan needs a new approval.

use std::{collections::BTreeMap, fmt};

use fmp_core::{
    NodeName,
    observed::Observed,
    resource::{Holding, NodeObject, OS_LABEL},
    role::paths::{unit::KUBELET, unit_file},
};
use fmp_plan::{
    Action, Changed, Plan, Step, StepId,
    action::{CertificateIssue, Change, FileRemoval, PackagesFrom, TrustItem, TrustSource, UnitBefore},
    fact::{Answer, FactKey, State, UnitState},
    step::Subject,
};

/// A reason why the approval does not cover the new plan.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::large_enum_variant, reason = "there are few of them, and programs match on their content")]
pub enum Uncovered {
    /// The new plan has a step that is not in the approved plan, or differs from the step there.
    Step(StepId),
    /// The new plan uses a consent that the approved plan did not use.
    Consent(String),
    /// A fact has changed, but no finished step explains the change.
    Fact(Changed),
}

impl fmt::Display for Uncovered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Step(step) => write!(f, "{step} is needed now, and the saved plan does not have it in this form"),
            Self::Consent(words) => write!(f, "cluster.toml has the new consent `{words}`"),
            Self::Fact(changed) => write!(f, "{} was `{}`, now it is `{}`", changed.fact, changed.then, changed.now),
        }
    }
}

/// Returns everything in the plan `now` that the approval of another plan does not cover. `observed` is the observation for
/// which `now` was made. The result is empty if `now` is the rest of the approved plan. The caller has to check that both
/// plans are for the same `cluster.toml` and bundle.
pub fn uncovered(approved: &Plan, now: &Plan, observed: &Observed) -> Vec<Uncovered> {
    let (whole, left) = (StepsByHost::new(&approved.steps), StepsByHost::new(&now.steps));
    // A snapshot or a wait changes nothing in the cluster. Plans that earlier versions of FMP saved do not have one.
    let is_other = |step: &Step| {
        !matches!(step.action, Action::SaveEtcd { .. } | Action::AwaitRollout { .. }) && !whole.covers(step)
    };
    let other = now.steps.iter().filter(|step| is_other(step)).map(|step| Uncovered::Step(step.id.clone()));
    let consents = now.consents.difference(&approved.consents).cloned().map(Uncovered::Consent);
    // A step counts as done if the new plan does not contain it, or contains only a part of it. A step that the new plan only
    // holds back was not done.
    let is_done = |own: &Step| {
        left.on_same_host(own)
            .iter()
            .all(|step| step.action != own.action && (step.id != own.id || is_partly_done(&own.action, &step.action)))
            && !is_held_back(now, own)
    };
    let is_ours = |changed: &Changed| {
        whole
            .steps_that_may_change(&changed.fact)
            .any(|step| may_change_fact(step, &changed.fact) && is_done(step) && explains(step, changed))
    };
    // A fact that is unknown now matters only if the new plan depends on it.
    let depends_on = |fact: &FactKey| now.basis.facts.binary_search_by(|premise| premise.key.cmp(fact)).is_ok();
    let matters = |changed: &Changed| changed.is != Answer::Unknown || depends_on(&changed.fact);
    let changed = fmp_plan::changed(approved, observed).into_iter().filter(matters).filter(|changed| !is_ours(changed));
    other.chain(consents).chain(changed.map(Uncovered::Fact)).collect()
}

/// Returns whether a step was partly done. Either less of it is left, or the new plan only waits for the unit that the step
/// started.
fn is_partly_done(own: &Action, left: &Action) -> bool {
    let comes_up = match left {
        Action::StartUnit { unit } | Action::RestartUnit { unit, before: UnitBefore::Starting } => {
            own.starts() == Some(unit)
        }
        _ => false,
    };
    comes_up || left.describe().parts < own.describe().parts
}

/// Returns whether the new plan holds back the change of a step, or has a note that explains why the step's object stays.
fn is_held_back(now: &Plan, own: &Step) -> bool {
    let object = match &own.action {
        Action::ApplyObject { key, .. } | Action::DeleteObject { key, .. } => Some(key),
        _ => None,
    };
    now.waiting.iter().any(|item| item.concerns(&own.id)) || now.notes.iter().any(|note| object == Some(&note.about))
}

/// Returns whether a finished step can have changed a fact in this way.
fn explains(step: &Step, Changed { fact, was, is, .. }: &Changed) -> bool {
    match (fact, &step.action) {
        (FactKey::Object { .. }, Action::DeleteObject { .. }) => *is == Answer::Absent,
        (FactKey::Host { .. } | FactKey::Unit { .. }, _) if matches!(was, Answer::Absent | Answer::Unknown) => true,
        // Steps may have made the machine a part of the cluster, but it still has to be the same machine.
        (FactKey::Host { .. }, _) => match (was.state(), is.state()) {
            (Some(State::Host(was)), Some(State::Host(is))) => was.is_same_machine(is),
            _ => false,
        },
        (FactKey::Unit { .. }, Action::WriteFiles { remove, .. }) => match (was.state(), is.state()) {
            (Some(State::Unit(was)), Some(State::Unit(is))) => {
                state_without_file_effects(was, remove) == state_without_file_effects(is, remove)
            }
            _ => false,
        },
        // No step disables a unit, so a person has disabled this one.
        (
            FactKey::Unit { .. },
            Action::StartUnit { .. }
            | Action::RestartUnit { .. }
            | Action::ReloadUnit { .. }
            | Action::EnableUnit { .. },
        ) => matches!(is.state(), Some(State::Unit(is)) if is.enabled == "enabled"),
        _ => true,
    }
}

/// Returns the state of a unit without the parts that change when these drop-ins are removed.
fn state_without_file_effects(unit: &UnitState, removed: &[FileRemoval]) -> UnitState {
    let mut unit = UnitState { needs_reload: false, ..unit.clone() };
    unit.drop_ins.retain(|path, _| removed.iter().all(|file| *file.path != **path));
    unit
}

/// Steps grouped by the name of their host, since a large cluster has a hundred thousand steps. Steps that change the whole
/// cluster have an empty name.
struct StepsByHost<'a>(BTreeMap<&'a str, Vec<&'a Step>>);

impl<'a> StepsByHost<'a> {
    fn new(steps: &'a [Step]) -> Self {
        let mut by_node: BTreeMap<&str, Vec<&Step>> = BTreeMap::new();
        for step in steps {
            by_node.entry(host_name(&step.subject)).or_default().push(step);
        }
        Self(by_node)
    }

    /// Returns the steps on the same host as `step`.
    fn on_same_host(&self, step: &Step) -> &[&'a Step] {
        self.0.get(host_name(&step.subject)).map_or(&[], Vec::as_slice)
    }

    /// Returns the steps that may change a fact. A fact of a host is changed by steps on this host. A Node is changed by steps
    /// through the API, and by its own kubelet.
    fn steps_that_may_change(&self, fact: &FactKey) -> impl Iterator<Item = &'a Step> {
        let own = match fact {
            FactKey::Node { node, .. } => Some(node),
            other => host_of_fact(other),
        };
        let by_api = matches!(fact, FactKey::Node { .. });
        let wanted = move |at: &str| own.is_none_or(|own| at == own.as_str() || by_api && at.is_empty());
        self.0.iter().filter(move |(at, _)| wanted(at)).flat_map(|(_, steps)| steps.iter().copied())
    }

    /// Returns whether these steps include `step`, perhaps with another id or as a part of a larger step. For example, a
    /// node is uncordoned without the restart that was planned before, or a unit is started that would have been restarted.
    fn covers(&self, step: &Step) -> bool {
        let starts = |own: &Action| matches!(&step.action, Action::StartUnit { unit } if own.starts() == Some(unit));
        self.on_same_host(step).iter().filter(|own| own.subject == step.subject).any(|own| {
            own.action == step.action
                || own.id == step.id && is_part_of_action(&own.action, &step.action)
                || starts(&own.action)
        })
    }
}

fn host_name(subject: &Subject) -> &str {
    subject.node().map_or("", NodeName::as_str)
}

/// Returns whether the action `left` is the approved action or a part of it. The host from which a key is copied may differ,
/// since more hosts have the key the further a run has come.
fn is_part_of_action(approved: &Action, left: &Action) -> bool {
    match (approved, left) {
        (Action::WriteFiles { files, remove }, Action::WriteFiles { files: some, remove: others }) => {
            some.iter().all(|file| files.contains(file)) && others.iter().all(|file| remove.contains(file))
        }
        (Action::EstablishTrust { items }, Action::EstablishTrust { items: some }) => {
            some.iter().all(|item| items.iter().any(|own| is_same_item(own, item)))
        }
        (Action::IssueCertificates { certificates }, Action::IssueCertificates { certificates: some }) => {
            some.iter().all(|issue| certificates.iter().any(|own| is_same_issue(own, issue)))
        }
        (
            Action::InstallPackages { manager, packages, from },
            Action::InstallPackages { manager: by, packages: some, from: rest },
        ) => {
            let is_part = match (from, rest) {
                (PackagesFrom::Repository, PackagesFrom::Repository) => true,
                (PackagesFrom::Bundle(files), PackagesFrom::Bundle(some)) => {
                    some.iter().all(|file| files.contains(file))
                }
                (PackagesFrom::Repository, PackagesFrom::Bundle(_))
                | (PackagesFrom::Bundle(_), PackagesFrom::Repository) => false,
            };
            manager == by && is_part && some.iter().all(|package| packages.contains(package))
        }
        (Action::UpdatePackages { versions, from, .. }, Action::UpdatePackages { versions: some, from: rest, .. }) => {
            some.iter().all(|(package, version)| versions.get(package) == Some(version))
                && rest.files().iter().all(|file| from.files().contains(file))
        }
        (Action::ApplyNode { node, object }, Action::ApplyNode { node: same, object: rest }) => {
            // The step may already have removed some taints, so the new step may list fewer.
            let is_same = (node, object.pod_cidr) == (same, rest.pod_cidr);
            is_same && own_labels(object).eq(own_labels(rest)) && rest.taints.is_subset(&object.taints)
        }
        (Action::StopUnits { units }, Action::StopUnits { units: some }) => {
            some.iter().all(|unit| units.contains(unit))
        }
        (Action::DeleteKeys { certificates, shared }, Action::DeleteKeys { certificates: some, shared: others }) => {
            some.iter().all(|path| certificates.contains(path)) && others.iter().all(|what| shared.contains(what))
        }
        (Action::RestartUnit { unit, .. }, Action::RestartUnit { unit: own, before: UnitBefore::Starting }) => {
            unit == own
        }
        _ => approved == left,
    }
}

/// The labels without [`OS_LABEL`]. It belongs to the kubelet, and plans that earlier versions of FMP saved do not have it.
fn own_labels(object: &NodeObject) -> impl Iterator<Item = (&String, &String)> {
    object.labels.iter().filter(|(label, _)| *label != OS_LABEL)
}

fn is_same_item(one: &TrustItem, other: &TrustItem) -> bool {
    let is_made = |item: &TrustItem| matches!(item.from, TrustSource::Create);
    (one.what, one.private, is_made(one)) == (other.what, other.private, is_made(other))
}

fn is_same_issue(one: &CertificateIssue, other: &CertificateIssue) -> bool {
    (&one.path, &one.key_path, &one.request) == (&other.path, &other.key_path, &other.request)
}

/// Returns whether a step changes a fact.
fn may_change_fact(step: &Step, fact: &FactKey) -> bool {
    let is_changed = || step.action.describe().changes.iter().any(|change| concerns_fact(*change, fact));
    match (step.subject.node(), host_of_fact(fact)) {
        // The first step on a host makes the host a part of the cluster.
        (Some(here), Some(there)) => here == there && (matches!(fact, FactKey::Host { .. }) || is_changed()),
        (None, Some(_)) => false,
        (_, None) => match fact {
            // A kubelet creates its own Node.
            FactKey::Node { node, .. } => {
                step.action.api_node() == Some(node)
                    || step.action.starts() == Some(KUBELET) && step.node() == Some(node)
            }
            _ => is_changed(),
        },
    }
}

/// Returns the host that a fact is about.
const fn host_of_fact(fact: &FactKey) -> Option<&NodeName> {
    match fact {
        FactKey::Machine { node }
        | FactKey::Host { node }
        | FactKey::File { node, .. }
        | FactKey::Unit { node, .. }
        | FactKey::Certificate { node, .. }
        | FactKey::Trust { node, .. }
        | FactKey::EtcdData { node }
        | FactKey::Image { node, .. }
        | FactKey::Volume { node }
        | FactKey::Package { node, .. } => Some(node),
        FactKey::EtcdMember { .. } | FactKey::Node { .. } | FactKey::Object { .. } => None,
    }
}

/// Returns whether a change affects a fact.
fn concerns_fact(change: Change<'_>, fact: &FactKey) -> bool {
    match (change, fact) {
        // The creation of a machine changes all facts about its host.
        (Change::Machine, _)
        | (Change::EtcdData, FactKey::EtcdData { .. })
        | (Change::Volume, FactKey::Volume { .. })
        // The state of a unit contains whether systemd has read the unit's changed files.
        | (Change::UnitFiles, FactKey::Unit { .. }) => true,
        (Change::File(own), FactKey::File { path, .. })
        | (Change::Certificate(own), FactKey::Certificate { path, .. }) => *own == **path,
        (Change::Unit(own) | Change::Mount(own), FactKey::Unit { unit, .. }) => *own == **unit,
        (Change::Mount(own), FactKey::File { path, .. }) => *unit_file(own) == **path,
        (Change::Shared(own), FactKey::Trust { what, .. }) => own == *what,
        (Change::Shared(own), FactKey::Certificate { path, .. }) => own.certificate_path() == Some(&**path),
        (Change::Shared(Holding::Trusted(own)), FactKey::File { path, .. }) => own.path() == &**path,
        (Change::EtcdMember(own), FactKey::EtcdMember { peer_url }) => own == peer_url,
        (Change::Image(own), FactKey::Image { reference, .. }) => *own == **reference,
        (Change::Package(own), FactKey::Package { package, .. }) => *own == **package,
        (Change::Object(own), FactKey::Object { key }) => own == key,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use fmp_core::{Digest, os::Manager};
    use fmp_plan::{
        action::PackageInstall,
        fact::{Identity, Seen},
    };

    use super::*;

    fn step(action: Action) -> Step {
        Step::alone("main-1/step", Subject::Host("main-1".parse().unwrap()), action)
    }

    #[track_caller]
    fn check(action: Action, fact: FactKey, [was, is]: [Answer; 2], explained: bool) {
        let changed = Changed { fact, then: String::new(), now: String::new(), was, is };
        assert_eq!(explains(&step(action), &changed), explained, "{changed:?}");
    }

    fn unit() -> FactKey {
        FactKey::Unit { node: "main-1".parse().unwrap(), unit: "etcd.service".into() }
    }

    fn state(active: bool, enabled: &str) -> UnitState {
        let (needs_reload, drop_ins) = (false, BTreeMap::new());
        let started_with = active.then(|| Digest::of("input"));
        UnitState { active, enabled: enabled.to_owned(), needs_reload, drop_ins, started_with }
    }

    fn known(state: UnitState) -> Answer {
        Answer::Known(State::Unit(state))
    }

    fn host_answer(machine_id: &str, cluster: Seen<String>) -> Answer {
        Answer::Known(State::Host(Box::new(Identity {
            machine_id: machine_id.to_owned(),
            hostname: "main-1".to_owned(),
            architecture: "x86_64".to_owned(),
            cluster,
            began_on: None,
            unpinned: false,
            bare: false,
            etcd: None,
            installers: BTreeMap::new(),
        })))
    }

    #[test]
    fn no_step_explains_that_a_host_is_another_machine() {
        let fact = || FactKey::Host { node: "main-1".parse().unwrap() };
        let trust = || Action::EstablishTrust { items: vec![] };
        check(trust(), fact(), [host_answer("a", Seen::Absent), host_answer("a", Seen::Known("1".to_owned()))], true);
        check(trust(), fact(), [host_answer("a", Seen::Absent), host_answer("b", Seen::Absent)], false);
        check(trust(), fact(), [Answer::Absent, host_answer("b", Seen::Absent)], true);
    }

    #[test]
    fn a_deletion_does_not_explain_a_changed_object() {
        let key = "ConfigMap/a/b".to_owned();
        let delete = || Action::DeleteObject { key: key.clone(), before: "d".to_owned() };
        let fact = || FactKey::Object { key: key.clone() };
        let object = |digest: &str| Answer::Known(State::Object(digest.to_owned()));
        check(delete(), fact(), [object("d"), Answer::Absent], true);
        check(delete(), fact(), [object("d"), object("e")], false);
    }

    #[test]
    fn the_removal_of_drop_ins_explains_only_a_needed_daemon_reload() {
        let path = "/etc/systemd/system/etcd.service.d/a.conf";
        let remove = vec![FileRemoval { path: path.into(), before: Digest::of("a") }];
        let write = || Action::WriteFiles { files: Vec::new(), remove: remove.clone() };
        let drop_ins = BTreeMap::from([(path.to_owned(), Digest::of("a"))]);
        let was = || known(UnitState { drop_ins: drop_ins.clone(), ..state(true, "enabled") });
        check(write(), unit(), [was(), known(UnitState { needs_reload: true, ..state(true, "enabled") })], true);
        check(write(), unit(), [was(), known(state(false, "disabled"))], false);
    }

    #[test]
    fn a_saved_plan_covers_a_node_whatever_the_label_of_its_kubelet_says() {
        let apply = |labels: &[(&str, &str)]| {
            let labels = labels.iter().map(|(label, value)| ((*label).to_owned(), (*value).to_owned())).collect();
            let object = NodeObject { pod_cidr: None, labels, taints: [].into() };
            Action::ApplyNode { node: "work-1".parse().unwrap(), object }
        };
        let saved = apply(&[("disk", "fast")]);
        assert!(is_part_of_action(&saved, &apply(&[("disk", "fast"), (OS_LABEL, "")])));
        assert!(!is_part_of_action(&saved, &apply(&[("disk", "slow"), (OS_LABEL, "")])));
    }

    #[test]
    fn an_installation_is_partly_done_if_fewer_packages_are_left() {
        let install = |names: &[&str]| {
            let of = |name: &&str| PackageInstall { name: (*name).into(), quiet: Vec::new() };
            let (manager, packages) = (Manager::Dpkg, names.iter().map(of).collect());
            Action::InstallPackages { manager, packages, from: PackagesFrom::Repository }
        };
        assert!(is_partly_done(&install(&["haproxy", "kmod"]), &install(&["kmod"])));
        assert!(!is_partly_done(&install(&["kmod"]), &install(&["kmod"])));
    }

    #[test]
    fn no_step_explains_a_disabled_unit() {
        let restart = || Action::RestartUnit { unit: "etcd.service".into(), before: UnitBefore::Active };
        check(restart(), unit(), [known(state(true, "enabled")), known(state(false, "enabled"))], true);
        check(restart(), unit(), [known(state(true, "enabled")), known(state(false, "disabled"))], false);
        check(restart(), unit(), [Answer::Absent, known(state(false, "disabled"))], true);
    }
}
