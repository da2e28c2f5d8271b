//! Applies the beginning and the end of each fault to a simulation.

use fmp_core::NodeName;

use super::{Alarm, Fault, Hand};
use crate::{Simulation, World};

/// Begins a fault. `at` is its number among the run's faults.
pub(crate) fn begin(sim: &mut Simulation, at: usize, fault: &Fault) {
    let world = &mut sim.world;
    match fault {
        Fault::Slow(node, times) => _ = sim.slowdown_factors.insert(node.clone(), *times),
        Fault::Crash(node, nth) => {
            if let Some(unit) = element_at(&world.running_units(node), *nth) {
                world.crash(node, &unit);
            }
        }
        Fault::PowerCut(node) => world.power_off(node),
        Fault::DiskFull(node) => world.set_full(node, true),
        Fault::Partition(nodes) => nodes.iter().for_each(|node| world.set_network_part(node, 1)),
        Fault::Unreachable(node) => world.set_reachable(node, false),
        Fault::Edit(node, hand, nth) => edit(world, node, *hand, *nth),
        Fault::Clock(node, seconds) => world.set_clock_off(node, *seconds),
        Fault::Wipe(node) => world.wipe_and_restart(node),
        Fault::ControllerDies => {
            if let Some(who) = sim.active_controllers().last() {
                sim.kill(*who);
            }
        }
        Fault::ControllerStops => {
            let lasts_ms = sim.swarm.blows[at].lasts_ms;
            if let Some(who) = sim.active_controllers().last() {
                sim.pause(*who, lasts_ms);
                // While the controller is paused, the user starts another one.
                sim.begin_in(lasts_ms / 2);
            }
        }
        Fault::Interrupt => {
            if let Some(who) = sim.active_controllers().last() {
                sim.interrupt(*who);
            }
        }
        Fault::SecondController => sim.begin_in(0),
        Fault::Stranger(node) => {
            if sim.replaced_machines.is_empty()
                && let Some(aside) = world.replace_by_foreign_machine(node)
            {
                sim.replaced_machines.insert(at, Box::new(aside));
            }
        }
        Fault::Alarm(node, alarm) => world.raise_alarm(node, alarm_name(*alarm)),
        Fault::LearnerLags(ms) => world.delay_learners(*ms),
        Fault::Replaced(nodes) => nodes.iter().for_each(|node| world.replace_machine(node)),
        Fault::File(edit) => sim.edit_file(at, edit),
        Fault::ConfirmedLate(ms) => sim.begin_with_late_confirmation(*ms),
        Fault::HypervisorSilent(host) => world.set_hypervisor_silent(host, true),
        Fault::HypervisorDown(host) => world.stop_hypervisor(host),
        Fault::StorageFull(host) => world.set_storage_full(host, true),
        Fault::BlindToken => world.set_token_blind(true),
        Fault::ProvisioningFails(node, stages) => world.interrupt_provisioning(node, *stages),
        Fault::Bmc(node, fault) => world.set_bmc_fault(node, Some(*fault)),
    }
}

/// Ends a fault. Damage that the fault has done remains.
pub(crate) fn end(sim: &mut Simulation, at: usize, fault: &Fault) {
    let world = &mut sim.world;
    match fault {
        Fault::Slow(node, _) => _ = sim.slowdown_factors.remove(node),
        Fault::Crash(node, _) => world.start_crashed(node),
        Fault::PowerCut(node) => world.boot_if_off(node),
        Fault::DiskFull(node) => world.set_full(node, false),
        Fault::Partition(nodes) => nodes.iter().for_each(|node| world.set_network_part(node, 0)),
        Fault::Unreachable(node) => world.set_reachable(node, true),
        Fault::Clock(node, _) => world.set_clock_off(node, 0),
        Fault::Stranger(node) => {
            if let Some(aside) = sim.replaced_machines.remove(&at) {
                world.restore_machine(node, *aside);
            }
        }
        Fault::Alarm(..) => world.end_alarms(),
        Fault::File(_) => sim.restore_file(at),
        Fault::HypervisorSilent(host) => world.set_hypervisor_silent(host, false),
        Fault::HypervisorDown(host) => world.start_hypervisor(host),
        Fault::StorageFull(host) => world.set_storage_full(host, false),
        Fault::BlindToken => world.set_token_blind(false),
        Fault::Bmc(node, _) => world.set_bmc_fault(node, None),
        Fault::Edit(..)
        | Fault::ProvisioningFails(..)
        | Fault::Wipe(_)
        | Fault::ControllerDies
        | Fault::ControllerStops
        | Fault::Interrupt
        | Fault::SecondController
        | Fault::LearnerLags(_)
        | Fault::Replaced(_)
        | Fault::ConfirmedLate(_) => {}
    }
}

const fn alarm_name(alarm: Alarm) -> &'static str {
    match alarm {
        Alarm::NoSpace => "NOSPACE",
        Alarm::Corrupt => "CORRUPT",
    }
}

fn element_at(names: &[String], nth: u64) -> Option<String> {
    let at = nth.checked_rem(names.len() as u64)?;
    names.get(usize::try_from(at).ok()?).cloned()
}

fn edit(world: &mut World, node: &NodeName, hand: Hand, nth: u64) {
    let file = element_at(&world.files_of_fmp(node), nth);
    let unit = element_at(&world.running_units(node), nth);
    match (hand, file, unit) {
        (Hand::Write, Some(path), _) => world.write_file(node, &path, "by hand\n"),
        (Hand::Remove, Some(path), _) => world.remove_file(node, &path),
        (Hand::Stop, _, Some(unit)) => world.stop(node, &unit),
        (Hand::Disable, _, Some(unit)) => world.disable_unit(node, &unit),
        (Hand::DropIn, _, Some(unit)) => world.add_drop_in(node, &unit, "[Service]\nNice=5\n"),
        // FMP has not created anything on this host yet.
        (Hand::Write | Hand::Remove, None, _) | (Hand::Stop | Hand::Disable | Hand::DropIn, _, None) => {}
    }
}
