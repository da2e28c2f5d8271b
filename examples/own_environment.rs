//! Creates a cluster on the machines of a custom environment, with all checks of `fmp apply`.
//!
//! The simulator stands in for a cloud and its hosts, so the program needs neither root nor a network.

use std::{collections::BTreeMap, error::Error, fs, net::Ipv4Addr, path::Path, sync::Arc};

use fmp::{
    Cluster, Files,
    apply::{Options, prepare},
    core::spec,
    environment::{
        Action, Applied, Check, Context, Environment, Fact, Failure, LeaseStore, Machine, NodeName, Observed, Power,
        Provider, Questions, Step, Subject, Task, VirtualMachine, Watched,
    },
    providers::memory::{MemoryWorld, Setup},
};

pub(crate) const CLUSTER: &str = r#"
[cluster]
name = "own"
profile = "local"
kubernetes = "1.29.15"
settings = 3

[environment]
kind = "ssh"

[entrance.api]
kind = "none"

[nodes.main-1]
role = "main"
address = "198.18.0.11"

[nodes.work-1]
role = "work"
address = "198.18.0.21"
"#;

/// The environment. Yours calls the API of a cloud or a hypervisor in these four functions.
struct Cloud(MemoryWorld);

impl Environment for Cloud {
    fn machines(&self) -> Task<'_, Fact<BTreeMap<NodeName, Machine>>> {
        Box::pin(async { self.0.observe(&Questions::default()).machines })
    }

    fn create<'a>(
        &'a self,
        node: &'a NodeName,
        address: Ipv4Addr,
        vm: Option<&'a VirtualMachine>,
    ) -> Task<'a, Result<Applied, Failure>> {
        let action = Action::CreateMachine { address, vm: vm.cloned() };
        let step = Step::alone(format!("{node}/machine"), Subject::Machine(node.clone()), action);
        Box::pin(async move { self.0.apply(&Context::default(), &step) })
    }

    fn power<'a>(&'a self, node: &'a NodeName, want: Power) -> Task<'a, Result<Applied, Failure>> {
        Box::pin(async move { self.0.lock().switch_machine(node, want) })
    }

    fn delete<'a>(&'a self, node: &'a NodeName) -> Task<'a, Result<Applied, Failure>> {
        Box::pin(async move { self.0.lock().delete_machine(node) })
    }
}

/// Takes the place of SSH. A program with real machines does not need it.
struct Hosts(MemoryWorld);

impl Provider for Hosts {
    fn claims(&self, subject: &Subject) -> bool {
        !matches!(subject, Subject::Machine(_))
    }

    fn observe<'a>(&'a self, _: &'a Context, ask: &'a Questions) -> Task<'a, Observed> {
        let machines = Fact::Unknown("only the environment knows them".to_owned());
        Box::pin(async move { Observed { machines, ..self.0.observe(ask) } })
    }

    fn apply<'a>(&'a self, cx: &'a Context, step: &'a Step) -> Task<'a, Result<Applied, Failure>> {
        Box::pin(async move { self.0.apply(cx, step) })
    }

    fn watch<'a>(&'a self, _: &'a Context, check: &'a Check) -> Task<'a, Result<Watched, Failure>> {
        Box::pin(async move { self.0.watch(check) })
    }

    fn lease(&self, main: &NodeName) -> Option<Arc<dyn LeaseStore>> {
        self.0.lease(main)
    }
}

/// Writes the files of a cluster into `folder`, and opens it in a cloud that has no machines yet.
pub(crate) fn open(folder: &Path, text: &str) -> Result<(Cluster, MemoryWorld), Box<dyn Error>> {
    let mut files = Files::from(folder.join("cluster.toml"));
    files.store = Some(folder.join("store"));
    fs::write(&files.file, text)?;
    fs::write(files.lock_path(), include_str!("../fixtures/bundle.lock"))?;

    let cluster = Cluster::open(files)?;
    let world = MemoryWorld::new(Setup { environment: spec::Environment::Sim, ..Setup::of(cluster.spec()) });
    let hosts: Arc<dyn Provider> = Arc::new(Hosts(world.clone()));
    let cluster = cluster.with_environment(Arc::new(Cloud(world.clone())))?.with_providers([hosts]);
    Ok((cluster, world))
}

#[tokio::main]
pub(crate) async fn main() -> Result<(), Box<dyn Error>> {
    let folder = tempfile::tempdir()?;
    let (cluster, _) = open(folder.path(), CLUSTER)?;
    // The first `?` is for errors, the second for a plan that FMP refuses.
    let report = prepare(&cluster, None).await??.carry_out(Options::default()).await?;
    assert!(report.is_in_sync(), "{report:?}");
    Ok(())
}
