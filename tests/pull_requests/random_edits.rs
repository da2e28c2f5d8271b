//! Compares the plan against a revision with the plan for a cluster that has lived through all earlier edits.
//!
//! That cluster is changed by the executor of `fmp apply`. `FMP_EDITS` is the number of edits.

use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    fmt::Write as _,
    fs,
    sync::Arc,
    thread,
};

use fmp::{
    Cluster,
    apply::{Approval, Options},
    core::{
        Digest,
        bundle::{Entry, Lock},
        observed::Observation,
    },
    exec::Provider,
    planner::{Action, Plan, Standing, plan::Verb, upgrade::HopPlan},
    providers::memory::{MemoryWorld, Setup},
    review::{Comparison, Reviewed},
    sim::random::Stream,
};

use crate::repository::{Repository, config_map};

/// How many edits one cluster gets.
const EDITS_OF_CLUSTER: usize = 20;

const VERSIONS: [&str; 5] = ["1.27.15", "1.27.16", "1.28.14", "1.28.15", "1.29.15"];

/// Tables with the contents that they can have. An empty one stands for no table.
const SETTINGS: &[(&str, &[&str])] = &[
    ("kubelet", &["", "maxPods = 50", "maxPods = 200", "systemReserved = { memory = '1Gi' }"]),
    ("apiserver.flags", &["", "max-requests-inflight = '500'", "max-requests-inflight = '600'"]),
    ("components.dns", &["", "forward = ['192.0.2.53']", "kind = 'none'"]),
    (
        "entrance.api",
        &["", "kind = 'external'\nhost = 'api.example.org'", "kind = 'keepalived'\naddress = '198.18.0.250'"],
    ),
    ("packages", &["", "source = 'repository'"]),
    ("proxy", &["", "url = 'http://192.0.2.8:3128'"]),
    ("nodes.work-5.labels", &["", "rack = 'a'", "rack = 'b'\ndisk = 'fast'"]),
    ("groups.gpu", &["labels = { gpu = 'a' }", "taints = ['gpu=a:NoSchedule']", "kubelet = { maxPods = 30 }"]),
];

const ROTATIONS: [&str; 5] =
    ["keys.kubernetes", "keys.service-accounts", "keys.etcd", "keys.encryption", "keys.front-proxy"];

/// What the files say.
#[derive(Debug, Clone, Default)]
struct Files {
    environment: &'static str,
    version: usize,
    /// The role of each node by its number, and whether it is retired.
    nodes: BTreeMap<u64, (&'static str, bool)>,
    /// Numbers that no new node gets.
    used: BTreeSet<u64>,
    tables: BTreeMap<&'static str, &'static str>,
    /// How many phases of rotations each kind of key has passed.
    phases: BTreeMap<&'static str, u64>,
    objects: BTreeMap<u64, u64>,
    has_consents: bool,
}

impl Files {
    fn first(stream: &mut Stream) -> Self {
        let mut files = Self { environment: stream.pick(&["ssh", "local"]).unwrap(), ..Self::default() };
        (files.nodes, files.used) = ([(5, ("work", false))].into(), [5].into());
        files.tables.insert("groups.gpu", "labels = { gpu = 'a' }");
        let mains = if stream.chance(500) { 1 } else { 3 };
        (0..mains).map(|_| "main").chain(["work"]).for_each(|role| files.add_node(role, stream));
        files
    }

    /// The name may come before those of other nodes, so pod ranges differ from those of a new cluster.
    fn add_node(&mut self, role: &'static str, stream: &mut Stream) {
        let number = std::iter::repeat_with(|| stream.between(1, 99)).find(|it| !self.used.contains(it)).unwrap();
        self.used.insert(number);
        self.nodes.insert(number, (role, false));
    }

    fn edit(&mut self, stream: &mut Stream) {
        let role = if stream.chance(300) { "main" } else { "work" };
        let (count, least) = if role == "main" { (2, 3) } else { (1, 2) };
        let present = self.nodes.values().filter(|node| **node == (role, false)).count();
        match stream.below(10) {
            0 | 1 if present <= least => (0..count).for_each(|_| self.add_node(role, stream)),
            0 | 1 => {
                let others = self.nodes.iter_mut().filter(|(number, node)| **number != 5 && **node == (role, false));
                others.take(count).for_each(|(_, node)| node.1 = true);
            }
            2 if self.version + 1 < VERSIONS.len() => self.version += 1,
            3 => *self.phases.entry(stream.pick(&ROTATIONS).unwrap()).or_default() += 1,
            4 | 5 => {
                let number = stream.below(3);
                if self.objects.insert(number, stream.next()).is_some() && stream.chance(500) {
                    self.objects.remove(&number);
                }
            }
            _ => {
                let (table, contents) = stream.pick(SETTINGS).unwrap();
                let present = self.tables.get(table).copied().unwrap_or_default();
                let others: Vec<&str> = contents.iter().copied().filter(|content| *content != present).collect();
                self.tables.insert(table, stream.pick(&others).unwrap());
            }
        }
    }

    fn cluster_toml(&self) -> String {
        let of_node = |(number, (role, _)): (&u64, &(&str, bool))| format!("'outage {role}-{number}', ");
        let consents: String = self.nodes.iter().filter(|(_, node)| !node.1).map(of_node).collect();
        let consents = consents + "'evict *', 'change components.dns', 'change entrance.api'";
        let mut text = format!(
            "consent = [{}]\n[cluster]\nname = 'random'\nprofile = 'local'\nkubernetes = '{}'\nsettings = 3\n[environment]\nkind = '{}'\n\
             [network]\nmode = 'routed'\npods = '10.244.0.0/16'\nservices = '10.96.0.0/16'\n[components.manifests]\nshop = 'shop'\n",
            if self.has_consents { &consents } else { "" },
            VERSIONS[self.version],
            self.environment
        );
        for (number, (role, is_retired)) in &self.nodes {
            let table = if *is_retired { "retired" } else { "nodes" };
            _ = writeln!(text, "[{table}.{role}-{number}]\nrole = '{role}'\naddress = '198.18.0.{}'", number + 10);
            text.push_str(if *number == 5 { "group = 'gpu'\n" } else { "" });
        }
        self.tables
            .iter()
            .filter(|(_, it)| !it.is_empty())
            .for_each(|(table, it)| _ = writeln!(text, "[{table}]\n{it}"));
        for (table, phases) in &self.phases {
            let (old, phase) = (1 + phases / 3, phases % 3);
            let (used, newest) = (old + u64::from(phase == 2), old + u64::from(phase > 0));
            _ = writeln!(
                text,
                "[{table}]\nuse = {used}\naccept = {:?}",
                BTreeSet::from([old, newest]).iter().collect::<Vec<_>>()
            );
        }
        text
    }

    fn write(&self, tree: &Repository) {
        tree.write("cluster.toml", &self.cluster_toml());
        let objects = self.objects.iter().map(|(name, value)| config_map(&format!("c{name}"), &value.to_string()));
        tree.write("shop/all.yaml", &objects.chain([config_map("stays", "1")]).collect::<Vec<_>>().join("---\n"));
        let version = VERSIONS[self.version];
        let of_version = |entry: &Entry| match &*entry.version {
            "1.29.15" => Entry {
                version: version.to_owned(),
                digest: Digest::of(format!("{} {version}", entry.name)),
                ..entry.clone()
            },
            _ => entry.clone(),
        };
        let lock: Lock =
            Lock::parse(include_str!("../../fixtures/bundle.lock")).unwrap().entries().map(of_version).collect();
        fmp::bundle::lock::write(&tree.path("bundle.lock"), &lock).unwrap();
    }
}

/// What has to be equal in both plans.
#[derive(Debug, PartialEq)]
struct Outline {
    standing: Standing,
    changes: Vec<(String, Verb)>,
    drains: Vec<Action>,
    consents: BTreeSet<String>,
    waiting: Vec<String>,
}

impl Outline {
    /// A revision without `[packages]` does not say which packages the hosts have, so its plan installs all. Drops those that the
    /// `live` plan does not need, and returns whether there were any.
    fn drop_installed_packages(&mut self, live: &Self) -> bool {
        let count = self.changes.len();
        self.changes.retain(|change| !change.0.contains("/package/") || live.changes.contains(change));
        if count > 0 && self.changes.is_empty() && self.waiting.is_empty() {
            self.standing = Standing::InSync;
        }
        self.changes.len() < count
    }
}

fn outline(planned: &HopPlan) -> Outline {
    let Plan { changes, steps, consents, waiting, .. } = &planned.plan;
    Outline {
        standing: planned.standing(),
        changes: changes.iter().map(|change| (change.id.clone(), change.verb)).collect(),
        drains: steps
            .iter()
            .map(|step| step.action.clone())
            .filter(|it| matches!(it, Action::DrainNode { .. }))
            .collect(),
        consents: consents.clone(),
        waiting: waiting.iter().map(|item| item.what.clone()).collect(),
    }
}

fn live_plan(cluster: &Cluster, world: &MemoryWorld) -> (Observation, HopPlan) {
    let mut questions = fmp::observe::questions(cluster.spec(), cluster.lock()).unwrap();
    fmp::observe::add_requirements(&mut questions, cluster.spec());
    let observed = Observation::from(world.observe(&questions));
    let planned = cluster.plan_hop(&observed).unwrap();
    (observed, planned)
}

/// Compares the plans for the present files, and applies them if all changes can be made. Returns whether they were.
async fn compare_and_apply(tree: &Repository, world: &MemoryWorld, counts: &mut BTreeMap<&str, usize>) -> bool {
    let mut files = fmp::Files::from(tree.path("cluster.toml"));
    files.store = Some(tree.beside("store"));
    let (cluster, comparison) = (Cluster::open(files.clone()).unwrap(), Comparison::open(&files, "HEAD").unwrap());
    let forecast = comparison.forecast().unwrap();
    for (name, node) in cluster.spec().nodes.iter().filter(|_| !cluster.spec().environment.makes_machines()) {
        if !world.lock().has(name) {
            world.lock().add_machine(name, node.address, name.as_str().starts_with("main"));
        }
    }
    world.lock().make_room(&Setup::of(cluster.spec()));
    fs::write(tree.beside("review"), forecast.text_with_review(2)).unwrap();
    let reviewed: Reviewed = match fmp::review::Saved::read(&tree.beside("review")).unwrap() {
        fmp::review::Saved::Reviewed(reviewed) => reviewed,
        fmp::review::Saved::Plan(_) => panic!("it is a text"),
    };
    let (edit, is_possible) = (|| tree.git(&["diff"]), forecast.standing() != Standing::Blocked);
    let mut count = |what, is_so: bool| *counts.entry(what).or_default() += usize::from(is_so);
    count("blocked", !is_possible);
    count("with several plans", is_possible && forecast.plans().len() > 1);
    let first = outline(&forecast.plans()[0]);
    count("with changes", !first.changes.is_empty());
    count("with drains", !first.drains.is_empty());
    count("with consents", !first.consents.is_empty());
    for expected in forecast.plans() {
        let (observed, live) = live_plan(&cluster, world);
        let (mut expected, found) = (outline(expected), outline(&live));
        count("with packages that the hosts had", expected.drop_installed_packages(&found));
        assert_eq!(expected, found, "{}", edit());
        if !is_possible {
            return false;
        }
        assert_eq!(reviewed.excess([&live.plan]), [""; 0], "{}", edit());
        let mut options = Options::default();
        (options.first, options.approval, options.waits_for_api) =
            (Some((observed.observed, live.plan)), Approval::FirstPlan, false);
        let providers: [Arc<dyn Provider>; 1] = [Arc::new(world.clone())];
        let report = Box::pin(fmp::apply(cluster.spec(), cluster.lock(), &providers, options)).await.unwrap();
        if report.is_in_sync() {
            return true;
        }
    }
    panic!("the cluster needs more plans:\n{}", edit());
}

async fn live_through(seed: usize, edits: usize, counts: &mut BTreeMap<&str, usize>) {
    let mut stream = Stream::new(seed as u64, "edits");
    let (tree, mut files) = (Repository::new(), Files::first(&mut stream));
    files.write(&tree);
    let world = MemoryWorld::new(Setup::of(&fmp::Files::from(tree.path("cluster.toml")).read_spec().unwrap()));
    world.lock().keep_contents();
    assert!(compare_and_apply(&tree, &world, &mut BTreeMap::new()).await);
    tree.commit();
    for _ in 0..edits {
        let next_day = world.lock().clock_ms() + 26 * 60 * 60 * 1000;
        world.lock().advance(next_day);
        let mut edited = Files { has_consents: stream.chance(700), ..files.clone() };
        if stream.chance(500) {
            edited.nodes.retain(|_, (_, is_retired)| !*is_retired);
        }
        (0..stream.between(1, 2)).for_each(|_| edited.edit(&mut stream));
        edited.write(&tree);
        *counts.entry("edits").or_default() += 1;
        if compare_and_apply(&tree, &world, counts).await {
            files = edited;
            tree.commit();
        }
    }
}

#[test]
fn the_plan_against_a_revision_has_the_changes_drains_and_consents_of_the_live_plan() {
    let edits = env::var("FMP_EDITS").map_or(EDITS_OF_CLUSTER, |edits| edits.parse().unwrap());
    let threads = thread::available_parallelism().unwrap().get();
    let work = |first: usize| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let mut counts = BTreeMap::new();
        for seed in (first..edits.div_ceil(EDITS_OF_CLUSTER)).step_by(threads) {
            let left = edits - seed * EDITS_OF_CLUSTER;
            runtime.block_on(Box::pin(live_through(seed, left.min(EDITS_OF_CLUSTER), &mut counts)));
        }
        counts
    };
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    thread::scope(|scope| {
        let workers: Vec<_> = (0..threads).map(|first| scope.spawn(move || work(first))).collect();
        let all = workers.into_iter().flat_map(|worker| worker.join().unwrap());
        all.for_each(|(what, count)| *counts.entry(what).or_default() += count);
    });
    println!("{counts:?}");
    assert!(counts["edits"] == edits && counts["with changes"] > edits / 2, "{counts:?}");
    assert!(counts["with drains"] > 0 && counts["with consents"] > 0, "{counts:?}");
}
