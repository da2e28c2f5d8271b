//! Scenarios with seven machines on three hypervisors, or with seven servers that have BMCs.
//!
//! Machines are provisioned, lost, added and retired while hypervisors are silent. A person switches a leaving main off as
//! `fmp machines off` does, and on again after it has left.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use fmp_core::{NodeName, spec::Spec};
use fmp_exec::provider::Power;
use fmp_plan::safety;

use super::{
    Catalog, Drawn, Kind, SetupError, Shape, SimulationResult,
    play::{self, FAULTS_END_MS, Trace},
};
use crate::{
    Case, Simulation, World,
    fault::{Fault, Swarm},
    invariant::Violation,
    random::Stream,
    run::ClusterFile,
};

/// Faults begin within this many milliseconds, which is about as long as a new node needs.
const WINDOW_MS: u64 = 90_000;

/// The lines of `[environment]` and its inner tables.
pub(super) fn environment(kind: &str) -> String {
    let vm = format!(
        "[environment.vm]\nimage = 'file:debian-12.qcow2'\nsha256 = '{}'\nbridge = 'br0'\ngateway = '198.18.0.254/16'\n\
         authorized-keys = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAA'\n",
        "0".repeat(64)
    );
    match kind {
        "libvirt" => format!("kind = 'libvirt'\nhosts = ['hv-1', 'hv-2', 'hv-3']\n{vm}"),
        "proxmox" => {
            format!("kind = 'proxmox'\nurls = ['https://hv-1:8006']\ntoken = 'env:T'\nuploads = 'files'\n{vm}")
        }
        "redfish" => "kind = 'ssh'\n".to_owned(),
        _ => format!("kind = '{kind}'\n"),
    }
}

/// The lines of a node's table that describe the machine with this number.
pub(super) fn machine(kind: &str, number: u8) -> String {
    let host = format!("vm.host = 'hv-{}'\n", (number - 1) % 3 + 1);
    match kind {
        "libvirt" => host,
        "proxmox" => format!("{host}vm.id = {}\n", 100 + u16::from(number)),
        "redfish" => {
            format!("bmc = {{ url = 'https://bmc-{number}/redfish/v1/Systems/1', user = 'fmp', password = 'env:P' }}\n")
        }
        _ => String::new(),
    }
}

pub(super) fn drawn(stream: &mut Stream) -> Drawn {
    let environment = if stream.chance(600) { "libvirt" } else { "proxmox" };
    let then = Shape { environment, ..Shape::usual() };
    let unchanged = |kind| Drawn { kind, shape: then.clone(), then: then.clone(), replaced: None };
    match stream.below(20) {
        0..3 => unchanged(Kind::Install),
        3..5 => unchanged(Kind::ColdStart),
        5..9 => Drawn { shape: Shape { works: 3, ..then.clone() }, ..unchanged(Kind::Scale) },
        9..12 => Drawn { replaced: Some(format!("main-{}", stream.between(1, 3))), ..unchanged(Kind::Replacement) },
        12..14 => Drawn { replaced: Some(format!("work-0{}", stream.between(1, 4))), ..unchanged(Kind::Replacement) },
        kind => {
            let shape =
                Shape { mains: 5, works: 2, environment: if kind < 18 { environment } else { "redfish" }, ..then };
            let then = Shape { mains: 3, leaving_mains: 2, ..shape.clone() };
            Drawn { kind: Kind::Retirement, shape, then, replaced: stream.chance(700).then(|| "main-5".to_owned()) }
        }
    }
}

/// The faults of a seed: those of hypervisors, and in half of all runs also those of hosts and controllers.
pub(super) fn swarm(seed: u64, drawn: &Drawn, spec: &Spec) -> Swarm {
    let mut stream = Stream::new(seed, "kinds of faults");
    let mut swarm = if stream.chance(500) { Swarm::draw_for_all(seed, spec, WINDOW_MS) } else { Swarm::default() };
    // Other decks have the faults that damage hosts. There is no lease against a second controller before a main exists, and
    // the end of a power cut would start a machine that a person has switched off.
    swarm.blows.retain(|blow| match &blow.fault {
        Fault::Slow(..) | Fault::Unreachable(_) | Fault::Partition(_) | Fault::ControllerDies | Fault::Interrupt => {
            true
        }
        Fault::SecondController | Fault::ControllerStops => drawn.kind != Kind::Install,
        Fault::PowerCut(node) => spec.nodes.contains_key(node),
        _ => false,
    });
    let swarm = swarm.with_faults_of_machines(seed, spec, WINDOW_MS);
    if !matches!(drawn.kind, Kind::ColdStart | Kind::Replacement) || !stream.chance(400) {
        return swarm;
    }
    // A node without a machine may move, and would keep its new place after the mistake has ended.
    let has_machine = |name: &&NodeName| drawn.replaced.as_deref() != Some(name.as_str());
    let joined: Vec<&NodeName> = spec.nodes.keys().filter(has_machine).collect();
    swarm.with_moved_machine(seed, spec, &joined, WINDOW_MS)
}

pub(super) fn play(
    catalog: &mut Catalog,
    seed: u64,
    drawn: &Drawn,
    swarm: Arc<Swarm>,
    trace: Trace,
) -> Result<SimulationResult, SetupError> {
    let case = catalog.wanted(drawn)?;
    let mut world = play::initial_world(catalog, drawn, &case)?;
    let concerned: Option<NodeName> = drawn.replaced.as_ref().and_then(|name| name.parse().ok());
    match (drawn.kind, &concerned) {
        (Kind::Retirement, Some(main)) => switch_off(&mut world, &case, main).map_err(SetupError::Begin)?,
        (Kind::ColdStart, _) => world.stop_everything(),
        (_, Some(node)) => world.destroy_machine(node),
        (_, None) => {}
    }
    if Stream::new(seed, "host keys").chance(500) {
        world.pin_host_keys();
    }
    let mut sim = Simulation::new(case.clone(), world, swarm, seed);
    if trace == Trace::On {
        sim.keep_trace();
    }
    sim.use_cluster_file(ClusterFile::new(drawn.then.file(), catalog.profiles.clone(), case.clone()));
    // A run that ends in sync after the last fault has begun may have read the file with a mistake, so another one follows.
    let until_ms = sim.now_ms() + FAULTS_END_MS;
    sim.begin_in(0);
    play::play_under_faults(&mut sim, until_ms, &mut |_| {});
    sim.heal_all();
    sim.run_out();
    sim.ended();
    let mut end = play::play_until_converged(&mut sim, &mut |_| {});
    if let Some(main) = concerned.filter(|_| drawn.kind == Kind::Retirement && end.0) {
        if let Err(failure) = sim.world.switch_machine(&main, Power::On) {
            sim.record_violation(Violation::Harmed(failure.to_string()));
        }
        sim.last_fault_ms = Some(sim.now_ms());
        sim.run_out();
        end = play::play_until_converged(&mut sim, &mut |_| {});
    }
    Ok(SimulationResult::new(sim, end))
}

/// Makes a main unreachable, and switches it off as `fmp machines off` does.
fn switch_off(world: &mut World, case: &Case, main: &NodeName) -> Result<(), String> {
    world.set_reachable(main, false);
    safety::permit_switch_off(&case.spec, &world.observe_in_detail(&case.questions), main)?;
    world.switch_machine(main, Power::Off).map_err(|failure| failure.to_string())?;
    world.set_reachable(main, true);
    Ok(())
}
