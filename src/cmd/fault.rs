//! `fmp fault`: causes a fault in a simulated cluster.

pub(super) mod machines;

use fmp::Cluster;
use fmp_core::{NodeName, manifest::FieldPath, tree::Tree};
use fmp_sim::World;
use miette::{IntoDiagnostic as _, miette};

use super::{
    Exit,
    cli::{Fault, FaultArgs},
};

/// The types of units by which their full names end (systemd.unit(5)).
const UNIT_TYPES: [&str; 11] =
    ["service", "socket", "device", "mount", "automount", "swap", "target", "path", "timer", "slice", "scope"];

/// `fmp fault`. Refuses a cluster with real machines.
pub(crate) async fn run(cluster: &Cluster, args: &FaultArgs) -> miette::Result<Exit> {
    let Some(world) = &cluster.connections()?.world else {
        return Err(miette!(
            help =
                "copy cluster.toml, and write `simulated = true` or `kind = \"sim\"` under [environment] in the copy",
            "faults can only be caused in a simulated cluster, and {} has real machines: nothing was changed",
            cluster.spec().name
        ));
    };
    let (node, fault) = (args.node.clone(), with_full_unit_name(args.what.clone()));
    let caused = world.change(move |world| cause_fault(world, &node, &fault)).await.into_diagnostic()?;
    caused.map(|()| Exit::Success).map_err(|missing| {
        miette!(help = "`fmp observe` shows the state of all machines", "{missing}: nothing was changed")
    })
}

/// Accepts `kubelet` for `kubelet.service`, as `systemctl` does.
fn with_full_unit_name(mut fault: Fault) -> Fault {
    if let Fault::Stop { unit } | Fault::Restart { unit } | Fault::Disable { unit } | Fault::DropIn { unit } =
        &mut fault
        && !unit.rsplit_once('.').is_some_and(|(_, kind)| UNIT_TYPES.contains(&kind))
    {
        unit.push_str(".service");
    }
    fault
}

/// What a fault needs and the machine does not have, as a sentence.
fn missing_requirement(world: &World, node: &NodeName, fault: &Fault) -> Option<String> {
    if !world.has(node) && !matches!(fault, Fault::OfMachine(_)) {
        return Some(format!("the machine {node} does not exist (`fmp apply` creates the machines of cluster.toml)"));
    }
    let (is_there, missing) = match fault {
        Fault::Stop { unit } | Fault::Restart { unit } | Fault::Disable { unit } | Fault::DropIn { unit } => {
            (world.has_unit(node, unit), format!("there is no unit {unit} on {node}"))
        }
        Fault::Remove { path } | Fault::Replace { path } => {
            (world.has_file(node, path), format!("there is no file {path} on {node}"))
        }
        Fault::PackageGone { package } => {
            (world.has_package(node, package), format!("the package {package} is not installed on {node}"))
        }
        Fault::DiskHolds { .. } | Fault::DiskEmpty | Fault::DiskGrows { .. } => {
            (world.has_volume_disk(node), format!("{node} has no disk for a volume in cluster.toml"))
        }
        Fault::WipeEtcd | Fault::Alarm { .. } => (world.has_etcd_data(node), format!("{node} has no etcd member")),
        Fault::PowerOff
        | Fault::PowerOn
        | Fault::Reboot
        | Fault::Wipe
        | Fault::Edit { .. }
        | Fault::Cordon
        | Fault::Disarm
        | Fault::Clock { .. }
        | Fault::Unreachable
        | Fault::Reachable
        | Fault::DiskFills
        | Fault::DiskDrains
        | Fault::SlowDisk { .. }
        | Fault::Mtu { .. }
        | Fault::DropRoutes
        | Fault::SecurityUpdate { .. }
        | Fault::RebootRequired
        | Fault::Kernel { .. }
        | Fault::CgroupV1
        | Fault::Deploy { .. }
        | Fault::EditObject { .. }
        | Fault::OfMachine(_)
        | Fault::Later { .. } => return None,
    };
    (!is_there).then_some(missing)
}

/// Causes a fault in the simulated cluster. If the machine lacks something that the fault needs, the error says what.
fn cause_fault(world: &mut World, node: &NodeName, fault: &Fault) -> Result<(), String> {
    if let Some(missing) = missing_requirement(world, node, fault) {
        return Err(missing);
    }
    match fault {
        Fault::PowerOff => world.power_off(node),
        Fault::PowerOn => world.power_on(node),
        Fault::Reboot => {
            world.power_off(node);
            world.power_on(node);
        }
        Fault::Wipe => world.replace_machine(node),
        Fault::WipeEtcd => world.wipe_etcd(node),
        Fault::Edit { path } => world.write_file(node, path, "# edited by hand\n"),
        Fault::Remove { path } => world.remove_file(node, path),
        Fault::Replace { path } => world.replace_program(node, path),
        Fault::DropIn { unit } => world.add_drop_in(node, unit, "[Service]\nNice=1\n"),
        Fault::Cordon => world.cordon_by_hand(node),
        Fault::Alarm { alarm } => world.raise_alarm(node, alarm),
        Fault::Disarm => world.end_alarms(),
        Fault::Clock { seconds } => world.set_clock_off(node, *seconds),
        Fault::Unreachable => world.set_reachable(node, false),
        Fault::Reachable => world.set_reachable(node, true),
        Fault::Stop { unit } => world.stop(node, unit),
        Fault::Restart { unit } => world.restart(node, unit),
        Fault::Disable { unit } => world.disable_unit(node, unit),
        Fault::DiskHolds { what } => world.use_disk(node, what),
        Fault::DiskEmpty => world.empty_disk(node),
        Fault::PackageGone { package } => world.purge_package(node, package),
        Fault::SecurityUpdate { package, version } => world.publish_update(node, package, version),
        Fault::RebootRequired => world.require_reboot(node),
        Fault::Kernel { release } => world.set_kernel(node, release),
        Fault::CgroupV1 => world.use_cgroup_v1(node),
        Fault::DiskGrows { gb } => world.enlarge_disk(node, *gb),
        Fault::DiskFills => world.set_full(node, true),
        Fault::DiskDrains => world.set_full(node, false),
        Fault::SlowDisk { ms } => world.slow_disk(node, *ms),
        Fault::Mtu { bytes } => world.set_mtu(node, *bytes),
        Fault::DropRoutes => world.drop_routes(node),
        Fault::Deploy { pods, least } => world.deploy(*pods, *least),
        Fault::EditObject { object, field, value } => {
            let value = serde_json::from_str(value).unwrap_or_else(|_| Tree::Text(value.clone()));
            if !FieldPath::parse(field).is_some_and(|path| world.edit_object(object, &path, value)) {
                return Err(format!("the simulator knows no object {object} with a field {field}"));
            }
        }
        Fault::Later { seconds } => world.pass_s(i64::from(*seconds)),
        Fault::OfMachine(fault) => machines::cause(world, node, fault)?,
    }
    Ok(())
}
