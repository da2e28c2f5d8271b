//! The doctor: finds problems in a cluster, from an observation and the plan that was made from that observation.
//!
//! Each [`Problem`] says what was observed, the likely cause, and how to fix it: by steps of the plan, by something
//! that the plan waits for, or by hand. The doctor makes no plan itself. Each part of the cluster has a file here.
//! Begin at [`diagnose`].

mod backup;
mod budgets;
mod certificate;
mod disk;
mod entrance;
mod etcd;
mod host;
mod images;
mod keys;
mod leases;
mod machines;
mod names;
mod network;
mod node;
mod pods;
mod policies;
mod services;
mod settings;
#[cfg(test)]
mod tests;
mod unseen;
mod versions;
mod waiting;
mod zombies;

use std::fmt;

use fmp_core::{
    Finding, NodeName, Severity, check,
    observed::{Details, Observation, Observed, UnitSeen},
    spec::Spec,
};
use serde::{Deserialize, Serialize};

use crate::{Plan, Step, StepId};

/// How many items a list names. The remaining items are only counted.
const MAX_LISTED_ITEMS: usize = 5;

/// How many steps of a fix are named. The plan shows all of them.
const MAX_NAMED_STEPS: usize = 3;

/// The kind of a problem. Programs can rely on its word, which does not change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// A machine is off.
    MachineOff,
    /// A host does not answer.
    HostSilent,
    /// The clock of a host differs from the clocks of most other hosts.
    Clock,
    /// A certificate is not valid, or expires soon.
    Certificate,
    /// A unit that should run does not run.
    UnitDown,
    /// A disk is nearly full.
    DiskFull,
    /// Another disk has the UUID of a node's volume, or of one of its disks.
    DiskCopy,
    /// etcd as a whole does not answer.
    EtcdSilent,
    /// An etcd member does not answer.
    EtcdMember,
    /// An etcd member raised an alarm.
    EtcdAlarm,
    /// An etcd member is far behind the leader.
    EtcdLag,
    /// The database of an etcd member is near its quota.
    EtcdDatabase,
    /// The disk below etcd is slow.
    EtcdFsync,
    /// The API as a whole does not answer.
    ApiSilent,
    /// An apiserver is not ready.
    Apiserver,
    /// No machine has the address of an entrance, or several machines have it.
    Entrance,
    /// A controller or kubelet no longer renews its lease.
    Lease,
    /// A node has no route to the pods of other nodes.
    Route,
    /// The MTU of a network interface differs from that of most nodes, or is smaller than pods need.
    Mtu,
    /// Names in the cluster don't resolve.
    Dns,
    /// A node is not Ready.
    NodeNotReady,
    /// A node runs out of disk space, memory or process IDs.
    Pressure,
    /// A node is cordoned.
    Cordoned,
    /// A component has another minor version than `cluster.toml` wants, or than other components allow.
    VersionSkew,
    /// Something still runs that should have ended: commands of an earlier run, a machine that left the cluster, a Node or an
    /// etcd member that `cluster.toml` does not name.
    Zombie,
    /// Pods can't get their image.
    ImagePull,
    /// The machine that stores images does not serve them, or lacks images of the bundle.
    ImageStorage,
    /// Pods do not start, or do not keep running.
    PodFails,
    /// Pods can't be scheduled.
    PodUnbound,
    /// Pods can't terminate, since their node is not Ready.
    PodStuck,
    /// Disruption budgets allow no eviction.
    EvictionBlocked,
    /// Services of type `LoadBalancer` can't be reached.
    LoadBalancer,
    /// The last backup failed, or the newest one is too old.
    Backup,
    /// The replacement of a key has stopped half-way.
    Keys,
    /// A setting harms the cluster, or a manifest needs something that the cluster lacks.
    Settings,
    /// One of the doctor's questions got no answer.
    Unseen,
    /// The plan waits for something that no other problem explains.
    PlanWaits,
    /// A hypervisor or a BMC can't say what state a machine is in.
    MachineUnknown,
    /// A virtual machine has other sizes than `cluster.toml` wants.
    MachineSize,
    /// etcd would lose its quorum with a single hypervisor.
    Placement,
}

impl Kind {
    /// Returns the stable word of the kind, as in the JSON.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::MachineOff => "machine-off",
            Self::HostSilent => "host-silent",
            Self::Clock => "clock",
            Self::Certificate => "certificate",
            Self::UnitDown => "unit-down",
            Self::DiskFull => "disk-full",
            Self::DiskCopy => "disk-copy",
            Self::EtcdSilent => "etcd-silent",
            Self::EtcdMember => "etcd-member",
            Self::EtcdAlarm => "etcd-alarm",
            Self::EtcdLag => "etcd-lag",
            Self::EtcdDatabase => "etcd-database",
            Self::EtcdFsync => "etcd-fsync",
            Self::ApiSilent => "api-silent",
            Self::Apiserver => "apiserver",
            Self::Entrance => "entrance",
            Self::Lease => "lease",
            Self::Route => "route",
            Self::Mtu => "mtu",
            Self::Dns => "dns",
            Self::NodeNotReady => "node-not-ready",
            Self::Pressure => "pressure",
            Self::Cordoned => "cordoned",
            Self::VersionSkew => "version-skew",
            Self::Zombie => "zombie",
            Self::ImagePull => "image-pull",
            Self::ImageStorage => "image-storage",
            Self::PodFails => "pod-fails",
            Self::PodUnbound => "pod-unbound",
            Self::PodStuck => "pod-stuck",
            Self::EvictionBlocked => "eviction-blocked",
            Self::LoadBalancer => "load-balancer",
            Self::Backup => "backup",
            Self::Keys => "keys",
            Self::Settings => "settings",
            Self::Unseen => "unseen",
            Self::PlanWaits => "plan-waits",
            Self::MachineUnknown => "machine-unknown",
            Self::MachineSize => "machine-size",
            Self::Placement => "placement",
        }
    }
}

/// The old name of [`Problem`].
#[deprecated(note = "it is called `Problem` now")]
pub type Ailment = Problem;

/// One problem of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// The place of the problem: the name of a node, or `cluster`.
    pub subject: String,
    /// The kind of the problem.
    pub kind: Kind,
    /// How much the problem matters.
    pub severity: Severity,
    /// What is wrong, as one line.
    pub what: String,
    /// What was observed, one line for each fact.
    pub evidence: Vec<String>,
    /// The likely cause.
    pub cause: String,
    /// How to fix the problem.
    pub fix: Fix,
}

impl Problem {
    /// The problem that a finding of the checks is. Inside FMP, everything that is wrong with a cluster is a `Problem`.
    pub fn of_finding(finding: &Finding, kind: Kind, cause: &str) -> Self {
        let Finding { subject, severity, message: what, fix, .. } = finding.clone();
        Self { subject, kind, severity, what, evidence: Vec::new(), cause: cause.to_owned(), fix: Fix::Hand(fix) }
    }
}

/// How to fix a problem.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fix {
    /// `fmp apply` fixes the problem, by these steps of the plan.
    Apply(Vec<StepId>),
    /// `fmp apply` will fix the problem as soon as this condition holds.
    Waits(String),
    /// A person has to do what this text says.
    Hand(String),
}

impl fmt::Display for Fix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Apply(steps) => {
                let named: Vec<&str> = steps.iter().take(MAX_NAMED_STEPS).map(StepId::as_str).collect();
                let more = steps.len().saturating_sub(MAX_NAMED_STEPS);
                let more = if more == 0 { String::new() } else { format!(" and {more} more") };
                write!(f, "`fmp apply` fixes it: {}{more}", named.join(", "))
            }
            Self::Waits(until) if until.ends_with("it is switched off") => {
                f.write_str("the host is off; switch it on, then run `fmp apply`")
            }
            Self::Waits(until) => write!(f, "`fmp apply` fixes it as soon as {until}"),
            Self::Hand(what) => f.write_str(what),
        }
    }
}

/// Returns all problems of a cluster, errors first.
pub fn diagnose(spec: &Spec, observed: &Observed, plan: &Plan) -> Vec<Problem> {
    find_problems(spec, observed, &Details::default(), plan)
}

/// Like [`diagnose`], and also finds the problems that only the details of an observation show.
pub fn diagnose_in_detail(spec: &Spec, observation: &Observation, plan: &Plan) -> Vec<Problem> {
    find_problems(spec, observation, &observation.details, plan)
}

pub(crate) fn find_problems(spec: &Spec, observed: &Observed, details: &Details, plan: &Plan) -> Vec<Problem> {
    let cluster = Cluster { spec, observed, details, plan, findings: check::all(spec, observed) };
    let mut problems = etcd::problems(&cluster);
    problems.extend(node::api_problems(&cluster));
    problems.extend(host::common_clock_problem(&cluster));
    problems.extend(entrance::problems(&cluster));
    problems.extend(pods::problems(&cluster));
    problems.extend(images::problems(&cluster));
    problems.extend(budgets::problems(&cluster));
    problems.extend(backup::problems(&cluster));
    problems.extend(keys::problems(&cluster));
    problems.extend(services::problems(&cluster));
    problems.extend(settings::problems(&cluster));
    problems.extend(policies::problems(&cluster));
    problems.extend(leases::controller_problems(&cluster));
    problems.extend(machines::problems(&cluster));
    problems.extend(names::problems(&cluster));
    problems.extend(network::mtu_problems(&cluster));
    problems.extend(versions::version_skew_problem(&cluster));
    problems.extend(versions::etcd_version_problem(&cluster));
    problems.extend(zombies::problems(&cluster));
    problems.extend(unseen::of_cluster(&cluster));
    for name in spec.nodes.keys() {
        let mut node_problems = host::problems(&cluster, name);
        node_problems.extend(certificate::problems(&cluster, name));
        node_problems.extend(network::missing_routes_problem(&cluster, name));
        node_problems.extend(unseen::of_host(&cluster, name));
        node_problems.extend(node::problems(&cluster, name, &node_problems));
        problems.extend(node_problems);
        problems.extend(policies::of_node(&cluster, name));
        problems.extend(host::silent_share(&cluster, name));
    }
    problems.extend(waiting::problems(&cluster, &problems));
    problems.sort_by(|a, b| b.severity.cmp(&a.severity).then_with(|| sort_key(a).cmp(&sort_key(b))));
    problems
}

/// Sorts problems of the whole cluster before those of single nodes.
fn sort_key(problem: &Problem) -> (bool, &str, Kind, &str) {
    (problem.subject != check::CLUSTER, &problem.subject, problem.kind, &problem.what)
}

/// Everything that the doctor knows about a cluster.
struct Cluster<'a> {
    spec: &'a Spec,
    observed: &'a Observed,
    details: &'a Details,
    plan: &'a Plan,
    /// Requirements of the profile that hosts do not meet.
    findings: Vec<Finding>,
}

impl Cluster<'_> {
    /// Decides how to fix a problem. `fixes` selects the steps of the plan that fix it. If there are none, `waits` selects the
    /// waiting changes that would fix it. If there are none either, `by_hand` returns instructions for the user.
    fn fix(
        &self,
        fixes: impl Fn(&Step) -> bool,
        waits: impl Fn(&str) -> bool,
        by_hand: impl FnOnce() -> String,
    ) -> Fix {
        let steps: Vec<StepId> =
            self.plan.steps.iter().filter(|step| fixes(step)).map(|step| step.id.clone()).collect();
        let waiting = self.plan.waiting.iter().find(|waiting| waits(&waiting.what));
        match (steps.is_empty(), waiting) {
            (false, _) => Fix::Apply(steps),
            (true, Some(waiting)) => Fix::Waits(waiting.until.clone()),
            (true, None) => Fix::Hand(by_hand()),
        }
    }

    /// How to fix a unit that does not run.
    fn fix_unit(&self, node: &NodeName, unit: &str) -> Fix {
        let unit_id = format!("{node}/unit/{unit}");
        let waits = |what: &str| what == unit_id || what == node.as_str();
        let fixes = |step: &Step| starts(step, Some(node), unit);
        self.fix(fixes, waits, || {
            format!("read `journalctl -u {unit}` on {node}, then run `systemctl restart {unit}` there")
        })
    }

    fn unit(&self, node: &NodeName, unit: &str) -> Option<&UnitSeen> {
        self.observed.host(node)?.units.get(unit)?.known()
    }
}

/// Whether `step` starts `unit` on `node`. If `node` is `None`, any node counts.
fn starts(step: &Step, node: Option<&NodeName>, unit: &str) -> bool {
    step.action.starts() == Some(unit) && node.is_none_or(|node| step.node() == Some(node))
}

/// Returns one line for each of the first few items, and one line that counts the rest.
fn lines_of_first_items<T>(all: &[T], describe: impl Fn(&T) -> String) -> Vec<String> {
    let more = all.len().saturating_sub(MAX_LISTED_ITEMS);
    let named = all.iter().take(MAX_LISTED_ITEMS).map(describe);
    named.chain((more > 0).then(|| format!("and {more} more"))).collect()
}

/// The state of a unit in systemd's words: `failed (exited), enabled`.
fn unit_state(seen: &UnitSeen) -> String {
    format!("{} ({}), {}", seen.active, seen.sub, seen.enabled)
}
