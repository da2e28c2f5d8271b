//! `fmp init`: says which files were written.

use fmp::{
    Files,
    init::{HypervisorKind, Purpose, Schema, on_hypervisors},
    pipeline::Place,
};
use fmp_core::spec::Environment;

use super::{
    Exit,
    cli::{InitArgs, Kind},
    output,
};

/// `fmp init`.
pub(crate) fn run(files: &Files, args: &InitArgs) -> miette::Result<Exit> {
    let Some(host) = args.ci else { return write_cluster_file(files, args) };
    // This fails outside a repository, before any file is written.
    let place = Place::find(files)?;
    if !files.file.exists() {
        write_cluster_file(files, args)?;
    }
    let lines = place.write(host.into(), &files.read_spec_of_machines()?)?;
    lines.iter().for_each(|line| output::print(&format!("{line}\n")));
    Ok(Exit::Success)
}

fn write_cluster_file(files: &Files, args: &InitArgs) -> miette::Result<Exit> {
    let purpose = if args.platform { Purpose::Platform } else { Purpose::General };
    let schema = match args.environment {
        Kind::Local => fmp::init(files, Environment::Local, purpose)?,
        Kind::Ssh => fmp::init(files, Environment::Ssh, purpose)?,
        Kind::Sim => fmp::init(files, Environment::Sim, purpose)?,
        Kind::Libvirt => on_hypervisors(files, HypervisorKind::Libvirt, purpose)?,
        Kind::Proxmox => on_hypervisors(files, HypervisorKind::Proxmox, purpose)?,
    };
    let file = files.file.display();
    let next = if args.platform {
        "follow its six stages from top to bottom"
    } else {
        "adapt it to your cluster, then run `fmp check` and `fmp plan`"
    };
    output::print(&format!("wrote {file}: {next}\n"));
    match schema {
        Schema::Written(path) => output::print(&format!(
            "wrote {}: editors use it to complete and check the keys of cluster.toml\n",
            path.display()
        )),
        Schema::Foreign(path) => {
            output::print(&format!("did not change {}, since it is not a schema of FMP\n", path.display()));
        }
        _ => {}
    }
    Ok(Exit::Success)
}
