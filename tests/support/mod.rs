//! A cluster for tests: its `cluster.toml`, its bundle and its simulated world.

#![allow(dead_code, reason = "each test binary uses its own part")]
#![allow(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

use std::{fmt::Write as _, fs, path::Path, sync::Arc};

use fmp::{
    core::{
        Digest, NodeName,
        bundle::{Entry, Lock},
        observed::{Fact, Host, Observed},
        profile::Profiles,
        spec,
        spec::Spec,
    },
    exec::{Context, Judgement, Outcome, Progress, Provider, Questions, merge, progress::News},
    observe,
    planner::{Plan, Standing, Step, codec, lint::lint, render},
    providers::{
        driver::{self, Judge, Options},
        memory::{MemoryWorld, Setup},
    },
};
use tokio::sync::mpsc;

/// A cluster in a simulated world.
pub(crate) struct Lab {
    pub(crate) spec: Spec,
    pub(crate) lock: Lock,
    pub(crate) world: MemoryWorld,
}

/// A judge that allows every step. The plan was already checked, and no other run changes the simulated world.
struct AllowAllSteps;

impl Judge for AllowAllSteps {
    fn questions(&self, _: &[&Step]) -> Questions {
        Questions::default()
    }

    fn judge(&self, _: &Observed, _: &Step, _: &[&Step]) -> Judgement {
        Judgement::Ready
    }
}

impl Lab {
    /// Creates the cluster of a fixture, on bare hosts.
    pub(crate) fn new(fixture: &str) -> Self {
        Self::on_bare_hosts(&fs::read_to_string(fixtures().join(fixture).join("cluster.toml")).unwrap())
    }

    /// Creates the cluster of the `cluster.toml` `file`, on bare hosts.
    pub(crate) fn on_bare_hosts(file: &str) -> Self {
        let spec = parsed(file);
        let lock = lock_at(&spec.kubernetes.to_string());
        let mut setup = Setup::of(&spec);
        // This profile does not allow the simulator's Debian.
        if spec.profile.name == "fmp-23.12" {
            let host = &mut setup.machine;
            (host.os_id, host.os_version, host.os_name) = ("ubuntu".into(), "22.04".into(), "Ubuntu 22.04".into());
        }
        let world = MemoryWorld::new(setup);
        Self { spec, lock, world }
    }

    /// Creates the cluster of the `cluster.toml` `file`, and applies plans until the cluster is in sync.
    pub(crate) async fn in_sync(file: &str) -> Self {
        let lab = Self::on_bare_hosts(file);
        lab.converge().await;
        lab
    }

    /// Replaces the `cluster.toml` of the cluster. The simulated world stays the same.
    pub(crate) fn replace_cluster_toml(&mut self, file: &str) {
        self.spec = parsed(file);
        self.lock = lock_at(&self.spec.kubernetes.to_string());
    }

    /// Returns the observation that a plan for the cluster needs.
    pub(crate) fn observed(&self) -> Observed {
        self.world.observe(&observe::questions(&self.spec, &self.lock).unwrap())
    }

    /// Returns the plan for the cluster.
    pub(crate) fn plan(&self) -> Plan {
        check_plan_rules(fmp::plan(&self.spec, &self.lock, &self.observed()).unwrap())
    }

    /// Returns the plan for another `cluster.toml` in the same world.
    pub(crate) fn plan_for(&self, spec: &Spec) -> Plan {
        let seen = self.world.observe(&observe::questions(spec, &self.lock).unwrap());
        check_plan_rules(fmp::plan(spec, &self.lock, &seen).unwrap())
    }

    /// Runs a plan with the real executor.
    pub(crate) async fn apply(&self, plan: &Plan) -> Outcome {
        self.drive(plan, &mut |_| {}).await
    }

    /// Runs a plan with the real executor. After each change, calls `see` with an observation of the world.
    pub(crate) async fn apply_watching(&self, plan: &Plan, see: &mut (dyn FnMut(&Observed) + Send)) -> Outcome {
        let questions = observe::questions(&self.spec, &self.lock).unwrap();
        let mut sink = |progress: &Progress| {
            if matches!(progress.news, News::StepApplied { .. }) {
                see(&self.world.observe(&questions));
            }
        };
        self.drive(plan, &mut sink).await
    }

    async fn drive(&self, plan: &Plan, sink: &mut (dyn FnMut(&Progress) + Send)) -> Outcome {
        let providers: [Arc<dyn Provider>; 1] = [Arc::new(self.world.clone())];
        let cx = Context { epoch: 1, texts: Arc::new(plan.texts.clone()), ..Context::default() };
        let options = Options::new(mpsc::channel(1).1);
        driver::run(plan, &providers, cx, &AllowAllSteps, options, sink).await.unwrap().outcome
    }

    /// Makes and applies plans until a plan has no changes. Returns how many plans were applied.
    pub(crate) async fn converge(&self) -> usize {
        for round in 0..4 {
            let plan = self.plan();
            if plan.standing() == Standing::InSync {
                return round;
            }
            assert!(!plan.steps.is_empty(), "the plan has only waiting steps: {:#?}", plan.waiting);
            let outcome = self.apply(&plan).await;
            assert!(outcome.complete(), "{:#?}", (outcome.failed, outcome.stale));
        }
        let plan = self.plan();
        panic!("no end: {:#?}", (plan.changes.iter().take(5).collect::<Vec<_>>(), plan.waiting));
    }
}

/// Checks that `plan` follows the rules for all plans, and returns the plan.
#[track_caller]
fn check_plan_rules(plan: Plan) -> Plan {
    assert_eq!(lint(&plan), []);
    plan
}

/// Returns the path of the folder `fixtures`.
pub(crate) fn fixtures() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures")
}

/// Returns the `bundle.lock` for tests.
pub(crate) fn lock() -> Lock {
    Lock::parse(&fs::read_to_string(fixtures().join("bundle.lock")).unwrap()).unwrap()
}

/// Returns the `bundle.lock` for tests with another version of Kubernetes and with other digests.
pub(crate) fn lock_at(kubernetes: &str) -> Lock {
    let own = "1.29.15";
    let entry = |entry: &Entry| {
        let mut entry = entry.clone();
        if entry.version == own && kubernetes != own {
            kubernetes.clone_into(&mut entry.version);
            entry.digest = Digest::of(format!("{} {kubernetes}", entry.name));
        }
        entry
    };
    lock().entries().map(entry).collect()
}

/// Parses a `cluster.toml` and applies its profile.
pub(crate) fn parsed(file: &str) -> Spec {
    spec::parse("cluster.toml", file, &Profiles::shipped()).unwrap_or_else(|problems| panic!("{problems:?}"))
}

/// Returns a `cluster.toml` with three mains and `works` work nodes. `order` can change the order of the tables.
pub(crate) fn generated(works: usize, order: impl Fn(&mut Vec<String>)) -> String {
    let mut tables = vec![
        "[cluster]\nname = 'generated'\nprofile = 'local'\nkubernetes = '1.29.15'\n".to_owned(),
        "[environment]\nkind = 'ssh'\n".to_owned(),
        "[network]\nmode = 'flannel'\npods = '10.0.0.0/8'\nnode-prefix = 24\nservices = '172.20.0.0/16'\n".to_owned(),
    ];
    for at in 0..3 + works {
        let (name, role) = if at < 3 { (format!("main-{at}"), "main") } else { (format!("work-{at:05}"), "work") };
        let (third, fourth) = (at / 250, at % 250 + 1);
        tables.push(format!("[nodes.{name}]\nrole = '{role}'\naddress = '198.18.{third}.{fourth}'\n"));
    }
    order(&mut tables);
    tables.iter().fold(String::new(), |mut file, table| {
        _ = writeln!(file, "{table}");
        file
    })
}

/// Returns a `cluster.toml` whose tables have the order that `order` gives them.
pub(crate) fn reordered(file: &str, order: impl Fn(&mut Vec<String>)) -> String {
    let mut tables: Vec<String> = Vec::new();
    for line in file.lines() {
        match tables.last_mut() {
            Some(table) if !line.starts_with('[') => _ = writeln!(table, "{line}"),
            Some(_) | None => tables.push(format!("{line}\n")),
        }
    }
    // Lines before the first table stay at the beginning.
    let head = if file.starts_with('[') { String::new() } else { tables.remove(0) };
    order(&mut tables);
    tables.into_iter().fold(head, |file, table| file + &table)
}

/// Splits an observation into one part for each host and merges these parts again. `order` can change the order of the parts.
pub(crate) fn merged_from_parts(seen: &Observed, order: impl Fn(&mut Vec<Observed>)) -> Observed {
    let nothing = || Observed { now: seen.now, ..merge::nothing() };
    let host =
        |(node, host): (&NodeName, &Fact<Host>)| Observed { hosts: [(node.clone(), host.clone())].into(), ..nothing() };
    let mut parts: Vec<Observed> = seen.hosts.iter().map(host).collect();
    parts.push(Observed { machines: seen.machines.clone(), ..nothing() });
    parts.push(Observed { etcd: seen.etcd.clone(), ..nothing() });
    parts.push(Observed { api: seen.api.clone(), ..nothing() });
    order(&mut parts);
    parts.into_iter().fold(nothing(), merge::merge)
}

/// Returns the name of a node.
pub(crate) fn node(name: &str) -> NodeName {
    name.parse().unwrap()
}

/// Returns the text of a plan's file.
pub(crate) fn written(plan: &Plan) -> String {
    let mut json = Vec::new();
    codec::write(plan, &mut json).unwrap();
    String::from_utf8(json).unwrap()
}

/// Checks that a plan differs from the text `before` only in lines about `node`, in counts and in digests.
#[track_caller]
pub(crate) fn check_only_lines_about(before: &str, plan: &Plan, node: &str, standing: Standing) {
    assert_eq!(plan.standing(), standing, "{node}: {:?}", plan.waiting);
    let its = |id: &str| id.starts_with(&format!("{node}/"));
    assert!(plan.changes.iter().all(|change| its(&change.id)), "{:#?}", plan.changes);
    assert!(plan.steps.iter().all(|step| its(step.id.as_str())), "{:#?}", plan.steps);
    let after = render::text(plan);
    let gone: Vec<_> = before.lines().filter(|line| !after.contains(line)).collect();
    let allowed = |line: &&str| line.starts_with("spec ") || *line == "in sync: nothing to do";
    assert!(gone.iter().all(allowed), "{gone:?}");
}
