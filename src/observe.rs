//! The questions that providers are asked about a cluster, and the observation that results.

use std::{collections::BTreeSet, net::SocketAddrV4, sync::Arc};

use fmp_core::{
    bundle::Lock,
    check,
    observed::{Fact, Observation},
    resource::Object,
    role::{self, paths},
    spec::{Dns, Role, SettingsVersion, Spec},
    upgrade::Route,
};
use fmp_exec::{
    Context, ExtraQuestions, Provider, Questions, ask,
    provider::{BackupQuestion, HealthQuestion, NameQuestion},
};
use fmp_plan::{HopPlan, Planner};
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub use fmp_providers::driver::{observe, observe_in_detail};

/// The port of every DNS server.
const DNS_PORT: u16 = 53;

/// Which questions the hosts are asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum QuestionSet {
    /// The questions that a plan needs.
    Plan,
    /// The questions that a plan needs. The hosts compute the digests of large files again.
    Deep,
    /// The questions that a plan needs, and those about the requirement profile.
    Requirements,
    /// The questions of `Requirements`, and those that only `fmp doctor` needs.
    Health,
    /// The questions that a plan needs, and those about all pods, for a rehearsal.
    Workloads,
}

/// The questions whose answers a plan for `spec` needs.
///
/// # Errors
/// The bundle lacks a program or an image that the cluster needs.
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub fn questions(spec: &Spec, lock: &Lock) -> Result<Questions, role::LowerError> {
    ask::questions_on_route(spec, &Route::new(spec, lock)?)
}

/// Adds the questions about the requirement profile: ports, programs, kernel modules, sysctls, and settings of the host that can
/// keep pods from working. A host needs a tenth of a
/// second for the answers. That is too much for every plan, so these questions are asked only before the first change on a
/// host, and before an upgrade.
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub fn add_requirements(questions: &mut Questions, spec: &Spec) {
    questions.network_policies = !spec.network.mode.may_enforce_policies();
    for (name, node) in &spec.nodes {
        let wanted = check::questions(spec, spec.profile_of(node), node.role);
        if let Some(host) = questions.hosts.get_mut(name) {
            host.programs_wanted.extend(wanted.programs);
            host.modules = wanted.modules;
            host.sysctls = wanted.sysctls;
            host.ports = wanted.ports.into_iter().flat_map(|ports| ports.0).collect();
            host.health.get_or_insert_default().directories = data_directories(spec, node.role);
        }
    }
}

/// Asks the API whether it would accept the user's manifests that differ from their objects, and adds its answers to `observed`. Sends
/// nothing if all of them are in sync.
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub async fn add_dry_runs(providers: &[Arc<dyn Provider>], spec: &Spec, observed: &mut Observation) {
    try_objects(providers, &fmp_plan::dry_run::candidates(spec, observed), observed).await;
}

/// Like [`add_dry_runs`], for the next plan on a route, and with the objects of FMP's components.
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub async fn add_dry_runs_on_route(
    providers: &[Arc<dyn Provider>],
    spec: &Spec,
    route: &Route,
    observed: &mut Observation,
) {
    try_objects(providers, &fmp_plan::dry_run::candidates_on_route(spec, route, observed), observed).await;
}

async fn try_objects(providers: &[Arc<dyn Provider>], objects: &[Object], observed: &mut Observation) {
    let mut mains = observed.api.known().into_iter().flat_map(|api| &api.ready);
    let Some((main, _)) = mains.find(|(_, ready)| **ready == Fact::Known(true) && !objects.is_empty()) else { return };
    let main = main.clone();
    for provider in providers {
        observed.details.dry_runs.extend(provider.dry_run(&main, objects).await);
    }
}

/// Observes a cluster, and asks about the requirements of its hosts if the verdict depends on them.
pub(crate) async fn for_verdict(
    providers: &[Arc<dyn Provider>],
    planner: &Planner<'_>,
    mut questions: Questions,
) -> Observation {
    let goal = planner.goal();
    // Nearly every plan on a route begins a hop.
    if goal.route.is_direct() {
        let observed = observe_in_detail(providers, &Context::default(), &questions).await;
        if questions.hosts.values().any(|host| host.health.is_some()) || goal.unchecked_hosts(&observed).is_empty() {
            return observed;
        }
    }
    add_requirements(&mut questions, goal.spec);
    observe_in_detail(providers, &Context::default(), &questions).await
}

/// Makes the plan and its verdict, and adds the answers of the API that they need to the observation. The result is that of
/// [`Planner::plan`] for the returned observation. The plan decides which answers the verdict needs, and is made only once.
pub(crate) async fn plan(
    providers: &[Arc<dyn Provider>],
    planner: &Planner<'_>,
    mut observed: Observation,
) -> Result<(Observation, HopPlan), role::LowerError> {
    let goal = planner.goal();
    add_dry_runs_on_route(providers, goal.spec, goal.route, &mut observed).await;
    let draft = goal.draft(&observed, &observed.details, &goal.lower(&observed))?;
    if goal.needs_risks(&observed, &draft) {
        let upgrade_to = goal.is_before_hop(&observed, &draft).then_some(goal.spec.kubernetes);
        for provider in providers {
            observed.details.risks = provider.risks(upgrade_to).await.or(observed.details.risks);
        }
    }
    let judged = goal.judge(draft, &observed, &observed.details, &goal.lower(&observed))?;
    Ok((observed, judged))
}

/// The old name of [`add_health`].
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
#[deprecated(note = "it is called `add_health` now")]
pub fn add_ailments(questions: &mut Questions, spec: &Spec) {
    add_health(questions, spec);
}

/// Adds the questions that only `fmp doctor` needs: about the health of hosts, pods that do not run, leases, disruption budgets
/// and DNS.
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub fn add_health(questions: &mut Questions, spec: &Spec) {
    questions.besides = ExtraQuestions::Ailments;
    for (name, node) in &spec.nodes {
        let Some(host) = questions.hosts.get_mut(name) else { continue };
        if spec.settings >= SettingsVersion::V2 && node.role.is_of_kubernetes() {
            host.ask_for_text(paths::RENEWAL_NOTE);
        }
        let is_main = node.role == Role::Main;
        host.health = Some(HealthQuestion {
            directories: data_directories(spec, node.role),
            etcd_metrics: is_main.then_some(paths::ETCD_METRICS),
            // Only nodes of Kubernetes can reach Services, and so the cluster's DNS.
            name: name_question(spec).filter(|_| node.role.is_of_kubernetes()),
            entrances: spec.entrances_asked(node.role),
            backups: spec
                .backup
                .as_ref()
                .filter(|_| is_main)
                .map(|backups| BackupQuestion { cluster: spec.name.clone(), directory: backups.directory.clone() }),
        });
    }
}

/// The directories that fill the disks of a host.
fn data_directories(spec: &Spec, role: Role) -> BTreeSet<Arc<str>> {
    let directories = &spec.profile.settings.directories;
    let (containerd, etcd, kubelet) = (&*directories.containerd, &*directories.etcd, &*directories.kubelet);
    let directories = match role {
        Role::Main => vec![containerd, kubelet, etcd],
        Role::Work => vec![containerd, kubelet],
        Role::Images => vec![paths::IMAGE_STORAGE],
    };
    directories.into_iter().map(Into::into).collect()
}

/// The question for the name of the API's Service, which every cluster has. `None` if FMP does not install a DNS server.
fn name_question(spec: &Spec) -> Option<NameQuestion> {
    let network = &spec.network;
    match &spec.components.dns {
        Dns::None => None,
        Dns::Coredns { .. } => Some(NameQuestion {
            server: SocketAddrV4::new(network.cluster_dns(), DNS_PORT),
            name: format!("kubernetes.default.svc.{}", network.domain),
            address: network.kubernetes_service(),
        }),
    }
}
