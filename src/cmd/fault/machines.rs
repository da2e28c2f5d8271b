//! The faults of `fmp fault` that concern simulated hypervisors and BMCs.

use clap::Subcommand;
use fmp_core::NodeName;
use fmp_sim::{World, world::BmcFault};

/// What can happen to the hypervisor or the BMC of a simulated machine.
#[derive(Debug, Clone, Subcommand)]
pub(crate) enum MachineFault {
    /// The node's hypervisor stops answering, and its machines go on
    HypervisorSilent,
    /// The node's hypervisor loses its power, with all its machines
    HypervisorDown,
    /// The storage of the node's hypervisor is full
    StorageFull,
    /// The token of Proxmox sees no machine any more
    BlindToken,
    /// End these four faults; machines with autostart boot
    HypervisorBack,
    /// The node's virtual machine is deleted by hand
    MachineDeleted,
    /// The next provisioning of the node's machine fails
    ProvisioningFails {
        /// After this stage: 1 defined, 2 booted, 3 has its host key, 4 ready
        #[arg(value_parser = clap::value_parser!(u32).range(1..=i64::from(World::PROVISIONING_STAGES)))]
        stage: u32,
    },
    /// The node's BMC stops answering
    BmcSilent,
    /// The URL of the node's BMC leads to another server, which is off
    BmcOfAnother,
    /// The node's own BMC answers again
    BmcBack,
}

/// Causes the fault. If the node has no such hypervisor or BMC, the error says so.
pub(super) fn cause(world: &mut World, node: &NodeName, fault: &MachineFault) -> Result<(), String> {
    let host = world.hypervisor_of(node).map(str::to_owned).ok_or_else(|| format!("{node} has no hypervisor"));
    let bmc = world.has_bmc(node).then_some(node).ok_or_else(|| format!("{node} has no BMC"));
    match fault {
        MachineFault::HypervisorSilent => world.set_hypervisor_silent(&host?, true),
        MachineFault::HypervisorDown => world.stop_hypervisor(&host?),
        MachineFault::StorageFull => world.set_storage_full(&host?, true),
        MachineFault::BlindToken if world.has_proxmox() => world.set_token_blind(true),
        MachineFault::BlindToken => return Err("only Proxmox has a token".to_owned()),
        MachineFault::HypervisorBack => {
            let host = host?;
            world.set_token_blind(false);
            world.set_storage_full(&host, false);
            world.start_hypervisor(&host);
        }
        MachineFault::MachineDeleted => host.map(|_| world.destroy_machine(node))?,
        MachineFault::ProvisioningFails { stage } => host.map(|_| world.interrupt_provisioning(node, *stage))?,
        MachineFault::BmcSilent => world.set_bmc_fault(bmc?, Some(BmcFault::Silent)),
        MachineFault::BmcOfAnother => world.set_bmc_fault(bmc?, Some(BmcFault::OtherServer)),
        MachineFault::BmcBack => world.set_bmc_fault(bmc?, None),
    }
    Ok(())
}
