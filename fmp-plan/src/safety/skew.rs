//! Decides which versions of Kubernetes' programs may run beside each other.
//!
//! The module has [upstream's rules](https://kubernetes.io/releases/version-skew-policy/) as data, and finds out which versions
//! run. The version of a running process is read from the path of its program. If a host does not answer, the version of its
//! kubelet is read from its Node. The module does not order steps: an edge of the plan's graph makes kubelets restart after all
//! apiservers.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    KubeVersion, NodeName,
    graph::Desired,
    observed::{Api, EtcdMember, Fact, FileSeen, Host, Observed},
    role::paths::{STORE, kubernetes_version, unit_file},
    spec::{Role, Spec},
};

use crate::{
    diff::{NOT_ASKED, wanted_file},
    fact::FactKey,
    plan::Waiting,
    safety,
};

/// A program of Kubernetes whose version upstream's policy restricts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Apiserver,
    ControllerManager,
    Scheduler,
    Kubelet,
    Proxy,
}

/// The limits that upstream's policy sets for one part.
struct Rule {
    part: Part,
    /// The name of the program. Its systemd unit has the same name.
    program: &'static str,
    /// The apiservers that the program talks to. The policy compares the program's version with theirs.
    apiservers: ApiserverChoice,
    /// By how many minor versions the program may be newer than the oldest of these apiservers.
    newer: u16,
    /// By how many minor versions the program may be older than the newest of these apiservers. Each row has a minor
    /// version of the program and the limit from that version on. The last row that begins at or below the program's
    /// own minor version applies.
    older: &'static [(u16, u16)],
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ApiserverChoice {
    /// The apiserver on the same main: controllers use no load balancer.
    SameMain,
    /// Any apiserver, through the load balancer of the node.
    AnyMain,
}

/// Upstream's policy, with one row for each [`Part`], in the same order. Apiservers are compared with each other.
const RULES: [Rule; 5] = [
    Rule {
        part: Part::Apiserver,
        program: "kube-apiserver",
        apiservers: ApiserverChoice::AnyMain,
        newer: 1,
        older: &[(0, 1)],
    },
    Rule {
        part: Part::ControllerManager,
        program: "kube-controller-manager",
        apiservers: ApiserverChoice::SameMain,
        newer: 0,
        older: &[(0, 1)],
    },
    Rule {
        part: Part::Scheduler,
        program: "kube-scheduler",
        apiservers: ApiserverChoice::SameMain,
        newer: 0,
        older: &[(0, 1)],
    },
    Rule {
        part: Part::Kubelet,
        program: "kubelet",
        apiservers: ApiserverChoice::AnyMain,
        newer: 0,
        older: &[(0, 2), (25, 3)],
    },
    Rule {
        part: Part::Proxy,
        program: "kube-proxy",
        apiservers: ApiserverChoice::AnyMain,
        newer: 0,
        older: &[(0, 2), (25, 3)],
    },
];

impl Part {
    fn rule(self) -> &'static Rule {
        &RULES[self as usize]
    }

    const fn is_on_work_nodes(self) -> bool {
        match self {
            Self::Kubelet | Self::Proxy => true,
            Self::Apiserver | Self::ControllerManager | Self::Scheduler => false,
        }
    }

    fn of_unit(unit: &str) -> Option<Self> {
        let program = unit.strip_suffix(".service")?;
        RULES.iter().find(|rule| rule.program == program).map(|rule| rule.part)
    }
}

impl Rule {
    fn max_minors_behind(&self, minor: u16) -> u16 {
        self.older.iter().rev().find(|(from, _)| *from <= minor).map_or(0, |(_, older)| *older)
    }
}

/// The version of a part. `runs` is false if the part is down and would start in this version.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct PartVersion {
    version: KubeVersion,
    runs: bool,
}

/// A part and the name of its node. The name is a `String`, since the API may have Nodes that `cluster.toml` does not
/// name.
type PartOnNode = (Part, String);

/// The parts that are too old, each with the lowest minor version that the policy allows and the version that was seen.
type OutdatedParts = BTreeMap<PartOnNode, (u16, KubeVersion)>;

/// The versions of all parts that were seen, compared with the wanted version.
#[derive(Debug, Clone)]
pub(crate) struct Versions {
    /// The wanted version of the control plane.
    wanted: KubeVersion,
    /// The wanted version of kubelets and proxies.
    wanted_on_nodes: KubeVersion,
    /// Whether an apiserver answers.
    has_api: bool,
    /// The nodes under `[nodes]` in `cluster.toml`. The policy also compares parts on other nodes, but the wanted
    /// version is never refused because of them.
    wanted_nodes: BTreeSet<String>,
    seen: BTreeMap<PartOnNode, Fact<PartVersion>>,
    /// Whether any part has another minor version than the wanted one.
    changes: bool,
    /// The version of the newest kubelet on the nodes in `wanted_nodes`.
    newest_kubelet: Option<KubeVersion>,
    /// The first kubelet or proxy that is too old for an apiserver of the wanted version, in words.
    too_old: Option<String>,
    /// The state that etcd has to reach before an upgrade begins.
    etcd_obstacle: Option<String>,
}

impl Versions {
    pub(crate) fn new(spec: &Spec, desired: &Desired, observed: &Observed) -> Self {
        let mut seen = BTreeMap::new();
        for (node, is) in spec.nodes.iter().filter(|(_, is)| is.role.is_of_kubernetes()) {
            for rule in RULES.iter().filter(|rule| is.role == Role::Main || rule.part.is_on_work_nodes()) {
                let wanted = if rule.part.is_on_work_nodes() { spec.kubelet_version() } else { spec.kubernetes };
                let as_wanted = |host: &Host| has_wanted_unit_file(desired, node, rule, host).then_some(wanted);
                let fact = match observed.hosts.get(node) {
                    Some(Fact::Known(host)) => version_of_unit(host, rule, || as_wanted(host)),
                    Some(Fact::Absent) => Fact::Absent,
                    Some(Fact::Unknown(why)) => Fact::Unknown(why.clone()),
                    None => Fact::Unknown(NOT_ASKED.to_owned()),
                };
                seen.insert((rule.part, node.to_string()), fact);
            }
        }
        // The parts of a retired node count as long as they run. If a retired main does not answer, its apiserver may
        // still run, and counts while etcd has the main as a member and the machine is not known to be destroyed.
        for (name, node) in &spec.retired {
            let votes = observed.etcd.known().is_some_and(|etcd| etcd.members.contains_key(&node.peer_url()));
            for rule in &RULES {
                let fact = match observed.hosts.get(name) {
                    Some(Fact::Known(host)) => version_of_unit(host, rule, || None),
                    Some(Fact::Unknown(why)) if votes && rule.part == Part::Apiserver && !spec.is_destroyed(name) => {
                        Fact::Unknown(why.clone())
                    }
                    Some(Fact::Unknown(_) | Fact::Absent) | None => Fact::Absent,
                };
                if !matches!(&fact, Fact::Known(seen) if !seen.runs) && fact != Fact::Absent {
                    seen.insert((rule.part, name.to_string()), fact);
                }
            }
        }
        add_versions_from_nodes(&mut seen, &observed.api);
        let wanted_nodes = spec.nodes.keys().map(ToString::to_string).collect();
        let mut versions = Self {
            wanted: spec.kubernetes,
            wanted_on_nodes: spec.kubelet_version(),
            has_api: observed.api.known().is_some(),
            wanted_nodes,
            seen,
            changes: false,
            newest_kubelet: None,
            too_old: None,
            etcd_obstacle: etcd_obstacle(spec, observed),
        };
        let changes =
            versions.known_parts().any(|((part, _), seen)| seen.version.minor != versions.wanted_minor(*part));
        let kubelets = versions.parts_on_wanted_nodes().filter(|((part, _), _)| *part == Part::Kubelet);
        let newest_kubelet = kubelets.map(|(_, seen)| seen.version).max();
        (versions.changes, versions.newest_kubelet) = (changes, newest_kubelet);
        versions.too_old = versions.too_old();
        versions
    }

    /// Whether any part has another minor version than the wanted one.
    pub(crate) const fn changes(&self) -> bool {
        self.changes
    }

    /// Whether a part of the control plane has another minor version than the wanted one.
    pub(crate) fn control_plane_changes(&self) -> bool {
        self.known_parts().any(|((part, _), seen)| !part.is_on_work_nodes() && seen.version.minor != self.wanted.minor)
    }

    /// The state that etcd has to reach before an upgrade begins.
    pub(super) fn etcd_obstacle(&self) -> Option<&str> {
        self.etcd_obstacle.as_deref()
    }

    const fn wanted_minor(&self, part: Part) -> u16 {
        if part.is_on_work_nodes() { self.wanted_on_nodes.minor } else { self.wanted.minor }
    }

    /// Returns a condition to wait for if an upgrade would begin while no apiserver answers. FMP could not save etcd's state or check
    /// the cluster first. So the apiservers start in their present version, and the upgrade begins with a later plan.
    pub(crate) fn waits_for_api(&self) -> Option<String> {
        let apiservers = self.versions_of(Part::Apiserver).filter_map(|(_, fact)| fact.known());
        let present = apiservers.map(|seen| seen.version).max().filter(|newest| newest.minor < self.wanted.minor);
        present
            .filter(|_| !self.has_api)
            .map(|present| format!("an apiserver answers in its present version, {present}"))
    }

    /// Whether the upgrade to another minor version has not begun: apiservers run, and none of them has the wanted minor
    /// version.
    fn is_before_upgrade(&self) -> bool {
        let running = self.versions_of(Part::Apiserver).filter_map(|(_, fact)| fact.known()).filter(|seen| seen.runs);
        let newest = running.map(|seen| seen.version.minor).max();
        newest.is_some_and(|newest| newest < self.wanted.minor)
    }

    /// Why the cluster can't go to the wanted version at all. If there is a reason, nothing is planned.
    pub(crate) fn refused(&self) -> Option<Waiting> {
        let refusal = |until: String| Waiting { what: format!("kubernetes {}", self.wanted), until, node: None };
        // Controllers store no data, so the version of a controller that is down does not matter.
        let counts = |((part, _), seen): &(&PartOnNode, &PartVersion)| {
            seen.runs || part.rule().apiservers == ApiserverChoice::AnyMain
        };
        let newer = self
            .parts_on_wanted_nodes()
            .filter(counts)
            .find(|((part, _), seen)| seen.version.minor > self.wanted_minor(*part));
        if let Some((at, seen)) = newer {
            let minor = seen.version.minor;
            return Some(refusal(format!(
                "cluster.toml says 1.{minor} or newer: {} is {}, and a minor version is never gone back",
                name_of_part(at),
                seen.version
            )));
        }
        let refusal_to_skip_minor = |(at, seen): (&PartOnNode, &PartVersion)| {
            refusal(format!(
                "cluster.toml says 1.{} first: {} is {}, and no minor version may be skipped",
                seen.version.minor + 1,
                name_of_part(at),
                seen.version
            ))
        };
        let is_behind = |(_, seen): &(&PartOnNode, &PartVersion)| seen.version.minor + 1 < self.wanted.minor;
        let apiservers = || self.parts_on_wanted_nodes().filter(|((part, _), _)| *part == Part::Apiserver);
        let any_runs = apiservers().any(|(_, seen)| seen.runs);
        let oldest = apiservers().filter(|(_, seen)| seen.runs == any_runs).min_by_key(|(_, seen)| seen.version);
        if let Some(oldest) = oldest.filter(is_behind) {
            return Some(refusal_to_skip_minor(oldest));
        }
        // An upgrade may have been interrupted after an apiserver was restarted and before its controller followed. If the
        // controller is two minor versions behind the wanted one, the controller and the apiserver would wait for each other. So
        // the controller's next minor version has to come first.
        let newest = apiservers().filter(|(_, seen)| seen.runs).map(|(_, seen)| seen.version.minor).max();
        let follows = |((part, _), seen): &(&PartOnNode, &PartVersion)| {
            part.rule().apiservers == ApiserverChoice::SameMain
                && seen.runs
                && newest.is_some_and(|newest| newest <= seen.version.minor + 1)
        };
        self.parts_on_wanted_nodes().filter(follows).find(is_behind).map(refusal_to_skip_minor)
    }

    /// Why `unit` may not be started in the wanted version now. Returns `None` if the unit may be started, does not
    /// belong to Kubernetes, or already has the wanted minor version.
    ///
    /// Earlier restarts of the same plan count as done: those of all wanted apiservers before a kubelet, and that of
    /// the same main's apiserver before a controller. If a rule is already broken, steps that repair the rule or make
    /// it no worse are not held up.
    ///
    /// `is_raised` returns whether a main's apiserver has the wanted version, or gets it by a step of this plan that is not
    /// blocked.
    pub(crate) fn blocked(&self, node: &NodeName, unit: &str, is_raised: impl Fn(&NodeName) -> bool) -> Option<String> {
        let part = Part::of_unit(unit).filter(|_| self.changes)?;
        let current = self.seen.get(&(part, node.to_string())).and_then(Fact::known);
        let as_wanted = current.filter(|current| current.version.minor == self.wanted_minor(part));
        if as_wanted.is_some_and(|current| current.runs) {
            return None;
        }
        if let Some(until) = self.waits_for_api() {
            let keeps_version = as_wanted.is_some() || (part == Part::Apiserver && current.is_some());
            return (!keeps_version).then_some(until);
        }
        match part {
            Part::Apiserver => self.apiserver_blocked(node),
            // While the apiserver waits, its controllers wait too. A controller that is down would start with the new
            // files on its host, and so be newer than the apiserver.
            Part::ControllerManager | Part::Scheduler if is_raised(node) => None,
            Part::ControllerManager | Part::Scheduler => {
                let fact = self.seen.get(&(Part::Apiserver, node.to_string()))?;
                self.reason_to_wait_for(Part::Apiserver, node.as_str(), fact, self.wanted.minor)
            }
            Part::Kubelet | Part::Proxy => {
                let is_raised = |name: &str| name.parse().is_ok_and(|node| is_raised(&node));
                let mut unraised_apiservers = self.versions_of(Part::Apiserver).filter(|(name, _)| !is_raised(name));
                unraised_apiservers.find_map(|(name, fact)| {
                    self.reason_to_wait_for(Part::Apiserver, name, fact, self.wanted_minor(part))
                })
            }
        }
    }

    fn apiserver_blocked(&self, node: &NodeName) -> Option<String> {
        let wanted = self.wanted.minor;
        let own_controller = |part: Part| {
            let fact = self.seen.get(&(part, node.to_string()))?;
            self.reason_to_wait_for(
                part,
                node.as_str(),
                fact,
                wanted.saturating_sub(part.rule().max_minors_behind(wanted)),
            )
        };
        let raised = self.versions_of(Part::Apiserver).filter_map(|(_, fact)| fact.known()).filter(|seen| seen.runs);
        let is_first = raised.map(|seen| seen.version.minor).max() != Some(wanted);
        let other_apiservers = || {
            let mut other_apiservers = self.versions_of(Part::Apiserver).filter(|(name, _)| *name != node.as_str());
            other_apiservers
                .find_map(|(name, fact)| self.reason_to_wait_for(Part::Apiserver, name, fact, wanted.saturating_sub(1)))
        };
        let of_first = || if is_first { other_apiservers().or_else(|| self.too_old.clone()) } else { None };
        if self.is_before_upgrade()
            && let Some(until) = &self.etcd_obstacle
        {
            return Some(until.clone());
        }
        own_controller(Part::ControllerManager).or_else(|| own_controller(Part::Scheduler)).or_else(of_first)
    }

    /// Describes the first kubelet or proxy that is too old for an apiserver of the wanted version.
    fn too_old(&self) -> Option<String> {
        let wanted = self.wanted.minor;
        [Part::Kubelet, Part::Proxy]
            .into_iter()
            .flat_map(|part| self.versions_of(part).map(move |it| (part, it)))
            .find_map(|(part, (name, fact))| {
                let minor = fact.known().map_or(wanted, |seen| seen.version.minor);
                self.reason_to_wait_for(part, name, fact, wanted.saturating_sub(part.rule().max_minors_behind(minor)))
            })
    }

    /// Returns a condition to wait for if `part` on the node `name` runs with a minor version below `least`, or with an unknown
    /// version. Returns `None` if the part is new enough or does not run.
    fn reason_to_wait_for(&self, part: Part, name: &str, fact: &Fact<PartVersion>, least: u16) -> Option<String> {
        match fact {
            Fact::Absent => None,
            Fact::Known(seen) if !seen.runs || seen.version.minor >= least => None,
            Fact::Known(seen) => Some(version_requirement(part, name, least, seen.version)),
            // An apiserver that can't be seen is at least as new as the newest kubelet, since no kubelet ever gets a
            // newer version than the apiservers.
            Fact::Unknown(_) if part == Part::Apiserver && self.newest_kubelet.is_some() => {
                let newest_kubelet = self.newest_kubelet.filter(|newest_kubelet| newest_kubelet.minor < least)?;
                Some(version_requirement(part, name, least, newest_kubelet))
            }
            Fact::Unknown(why) => Some(format!("{name} says which version its {} is: {why}", part.rule().program)),
        }
    }

    /// All nodes that have `part`, sorted by name, each with the version that was seen.
    fn versions_of(&self, part: Part) -> impl Iterator<Item = (&str, &Fact<PartVersion>)> {
        let from = (part, String::new());
        let all = self.seen.range(from..).take_while(move |((other, _), _)| *other == part);
        all.map(|((_, name), fact)| (name.as_str(), fact))
    }

    /// Describes every part that is too old for the other parts.
    fn broken_rules(&self) -> Vec<String> {
        self.outdated_parts()
            .iter()
            .map(|((part, name), (least, now))| version_requirement(*part, name, *least, *now))
            .collect()
    }

    fn known_parts(&self) -> impl Iterator<Item = (&PartOnNode, &PartVersion)> {
        self.seen.iter().filter_map(|(at, fact)| Some((at, fact.known()?)))
    }

    fn parts_on_wanted_nodes(&self) -> impl Iterator<Item = (&PartOnNode, &PartVersion)> {
        self.known_parts().filter(|((_, node), _)| self.wanted_nodes.contains(node))
    }

    /// The parts that the policy finds too old. If two parts break a rule together, the older part is listed, since
    /// raising its version repairs the rule.
    fn outdated_parts(&self) -> OutdatedParts {
        let mut outdated_parts = OutdatedParts::new();
        let mut note = |at: &PartOnNode, least: u16, now: KubeVersion| {
            if now.minor < least {
                let lag = outdated_parts.entry(at.clone()).or_insert((least, now));
                lag.0 = lag.0.max(least);
            }
        };
        let running = || self.known_parts().filter(|(_, seen)| seen.runs);
        for (at, seen) in running() {
            let (rule, minor) = (at.0.rule(), seen.version.minor);
            let asked = running().filter(|((part, node), _)| {
                *part == Part::Apiserver && (rule.apiservers == ApiserverChoice::AnyMain || *node == at.1)
            });
            for (apiserver, asked) in asked {
                note(apiserver, minor.saturating_sub(rule.newer), asked.version);
                note(at, asked.version.minor.saturating_sub(rule.max_minors_behind(minor)), seen.version);
            }
        }
        outdated_parts
    }
}

/// Returns whether the next plan would begin an upgrade to another minor version of Kubernetes. Such an upgrade should begin only
/// if it can be completed, since there is no way back.
pub fn begins_minor_upgrade(spec: &Spec, observed: &Observed) -> bool {
    Versions::new(spec, &Desired::default(), observed).is_before_upgrade()
}

/// Returns the state that etcd has to reach before an upgrade begins. With an alarm the API accepts no writes, and without one
/// of the voters the mains can't restart one after the other.
fn etcd_obstacle(spec: &Spec, observed: &Observed) -> Option<String> {
    let members = &observed.etcd.known()?.members;
    if let Some(alarm) = members.values().flat_map(|member| &member.alarms).next() {
        return Some(format!(
            "etcd's alarm {alarm} is over: an upgrade would stop half-way; `fmp doctor` says how to cure it"
        ));
    }
    let is_down = |member: &EtcdMember| !member.learner && member.healthy != Fact::Known(true);
    let (url, _) = members.iter().find(|(_, member)| is_down(member))?;
    let who = safety::owner(spec, url).map_or_else(|| url.clone(), ToString::to_string);
    Some(format!("etcd's member on {who} answers: an upgrade would stop half-way"))
}

/// The facts about the version of each apiserver. The order of an upgrade depends on them, in addition to the resources that the
/// upgrade changes.
pub(crate) fn versions_used(spec: &Spec) -> BTreeSet<FactKey> {
    let unit = || "kube-apiserver.service".into();
    spec.mains().map(|(node, _)| FactKey::Unit { node: node.clone(), unit: unit() }).collect()
}

/// Describes every rule of the skew policy that the running parts break now.
pub fn broken_skew(spec: &Spec, observed: &Observed) -> Vec<String> {
    Versions::new(spec, &Desired::default(), observed).broken_rules()
}

fn version_requirement(part: Part, name: &str, least: u16, now: KubeVersion) -> String {
    format!("{} on {name} is 1.{least} or newer, now {now}", part.rule().program)
}

fn name_of_part((part, node): &PartOnNode) -> String {
    format!("{} on {node}", part.rule().program)
}

/// Whether the unit's file on `host` has the wanted content.
fn has_wanted_unit_file(desired: &Desired, node: &NodeName, rule: &Rule, host: &Host) -> bool {
    let path = unit_file(&format!("{}.service", rule.program));
    let Some(file) = wanted_file(desired, node, &path) else { return false };
    let seen = host.files.get(&path).and_then(Fact::known);
    seen.is_some_and(|seen| seen.digest == Some(file.content.digest))
}

/// The version that a unit runs, or would start if the unit is down.
fn version_of_unit(host: &Host, rule: &Rule, as_wanted: impl FnOnce() -> Option<KubeVersion>) -> Fact<PartVersion> {
    let unit = format!("{}.service", rule.program);
    let seen = match host.units.get(&unit) {
        Some(Fact::Known(seen)) => seen,
        Some(Fact::Absent) => return Fact::Absent,
        Some(Fact::Unknown(why)) => return Fact::Unknown(why.clone()),
        None => return Fact::Unknown(NOT_ASKED.to_owned()),
    };
    if let Some(stamp) = &seen.stamp {
        let version = stamp.version_of(rule.program).map(|version| PartVersion { version, runs: true });
        return version.map_or_else(|| Fact::Unknown("it started a program of no version".to_owned()), Fact::Known);
    }
    let runs = !seen.is_down();
    // A running process without a stamp has an unknown version. A controller is an exception: no program sends requests
    // to a controller, and FMP restarts it right after its apiserver. So the version in the controller's unit file
    // counts instead. Otherwise neither the controller nor its apiserver could ever be repaired.
    if runs && rule.apiservers == ApiserverChoice::AnyMain {
        return Fact::Unknown("what it read at its start is not known".to_owned());
    }
    if let Some(version) = as_wanted() {
        return Fact::Known(PartVersion { version, runs });
    }
    match host.files.get(&unit_file(&unit)) {
        Some(Fact::Known(file)) => version_in_unit_file(file, rule, runs),
        Some(Fact::Absent) => Fact::Absent,
        Some(Fact::Unknown(why)) => Fact::Unknown(why.clone()),
        None => Fact::Unknown(NOT_ASKED.to_owned()),
    }
}

/// The version that a unit's file would start. Absent if the file names no program of FMP.
fn version_in_unit_file(file: &FileSeen, rule: &Rule, runs: bool) -> Fact<PartVersion> {
    let Some(text) = &file.text else { return Fact::Unknown("its unit's file can't be read".to_owned()) };
    let mut words = text.split(|c: char| c.is_whitespace() || c == '=').filter(|word| word.starts_with(STORE));
    let version = words.find_map(|word| kubernetes_version(word, rule.program));
    version.map_or(Fact::Absent, |version| Fact::Known(PartVersion { version, runs }))
}

/// Adds the versions of kubelets and proxies from Node objects, for hosts that did not report them.
fn add_versions_from_nodes(seen: &mut BTreeMap<PartOnNode, Fact<PartVersion>>, api: &Fact<Api>) {
    let Fact::Known(api) = api else { return };
    for (name, node) in api.nodes.iter().filter(|(_, node)| !node.kubelet_version.is_empty()) {
        let version = kubelet_version(&node.kubelet_version);
        let fact = || match version {
            Some(version) => Fact::Known(PartVersion { version, runs: true }),
            None => Fact::Unknown(format!("its Node says `{}`", node.kubelet_version)),
        };
        for part in [Part::Kubelet, Part::Proxy] {
            let at = (part, name.clone());
            match seen.get(&at) {
                // The answer of a host takes precedence over its Node. If a host answers that it has no kubelet, the Node is
                // about an earlier machine.
                Some(Fact::Known(_) | Fact::Absent) => {}
                Some(Fact::Unknown(_)) | None => _ = seen.insert(at, fact()),
            }
        }
    }
}

/// The version of a kubelet as its Node gives it. Other distributions append their own words, as in `v1.31.0+k3s1`.
pub(crate) fn kubelet_version(text: &str) -> Option<KubeVersion> {
    let plain = text.split_once(['-', '+']).map_or(text, |(plain, _)| plain);
    plain.parse().ok()
}
