//! The simulated hypervisors and BMCs as an [`Environment`], for commands that switch and delete machines without a plan.

use std::{collections::BTreeMap, net::Ipv4Addr};

use fmp_core::{
    NodeName,
    observed::{Fact, Machine, MachineSurvey},
    resource::{MachineRequest, VirtualMachine},
};
use fmp_exec::{Applied, Context, Environment, Failure, Provider as _, Questions, Task, provider::Power};
use fmp_plan::{Action, Step, step::Subject};
use fmp_sim::World;

use super::{SimWorld, failure_of};

impl SimWorld {
    async fn apply_to_machine(&self, node: &NodeName, action: Action) -> Result<Applied, Failure> {
        let step = Step::alone(format!("{node}/machine"), Subject::Machine(node.clone()), action);
        self.apply(&Context::default(), &step).await
    }
}

impl Environment for SimWorld {
    fn machines(&self) -> Task<'_, Fact<BTreeMap<NodeName, Machine>>> {
        Box::pin(async { self.observe(&Context::default(), &Questions::default()).await.machines })
    }

    fn machines_in_detail(&self) -> Task<'_, Option<MachineSurvey>> {
        Box::pin(async { self.read_world(World::survey).await.ok().flatten() })
    }

    fn provision<'a>(&'a self, node: &'a NodeName, request: &'a MachineRequest) -> Task<'a, Result<Applied, Failure>> {
        Box::pin(self.apply_to_machine(node, Action::ProvisionMachine { request: Box::new(request.clone()) }))
    }

    fn create<'a>(
        &'a self,
        node: &'a NodeName,
        address: Ipv4Addr,
        vm: Option<&'a VirtualMachine>,
    ) -> Task<'a, Result<Applied, Failure>> {
        Box::pin(self.apply_to_machine(node, Action::CreateMachine { address, vm: vm.cloned() }))
    }

    fn power<'a>(&'a self, node: &'a NodeName, want: Power) -> Task<'a, Result<Applied, Failure>> {
        let node = node.clone();
        Box::pin(async move { self.change(move |world| world.switch_machine(&node, want)).await.map_err(failure_of)? })
    }

    fn delete<'a>(&'a self, node: &'a NodeName) -> Task<'a, Result<Applied, Failure>> {
        let node = node.clone();
        Box::pin(async move { self.change(move |world| world.delete_machine(&node)).await.map_err(failure_of)? })
    }
}
