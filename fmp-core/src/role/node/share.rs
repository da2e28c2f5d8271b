//! The unit that keeps a shared file system mounted.
//!
//! It is a service and not a mount unit, because it has to try again until the server answers, and has to check the share before
//! pods see it. The kubelet starts without it, so pods without shared volumes don't depend on the server.

use super::super::{
    common::Common,
    paths::{
        key,
        unit::{KUBELET, SHARE as UNIT},
    },
    recipe::Recipe,
    service::{RESTART_DELAY, Ready, Service, ServiceKind, restart},
};
use crate::{node::Role, spec::SharedVolumes};

/// The script that removes the cluster from a host calls it too.
const SCRIPT: &str = "/opt/fmp/libexec/share.sh";

/// Adds the unit, if the cluster has a share. A node that does not mount it gets the unit too: a pod that tolerates the taint of
/// main nodes must not write to their disks either.
pub(super) fn add(recipe: &mut Recipe<'_>, common: &Common<'_>, role: Role) {
    if common.spec.components.shared_volumes.is_none() {
        return;
    }
    recipe.add_file(SCRIPT, include_str!("../data/share.sh"));
    let service = |kind, verb: &str, options| Service {
        name: UNIT,
        about: "Shared file system for volumes of pods",
        documentation: "man:mount(8)",
        after: "fmp-host.service",
        mounts: "",
        conditions: Vec::new(),
        kind,
        restart_delay: RESTART_DELAY,
        options,
        command: ["/bin/sh", SCRIPT, verb].map(str::to_owned).into(),
        inputs: vec![restart(SCRIPT)],
        ready: Ready::UnitActive,
    };
    let unit = match common.spec.share_of(role) {
        Some(SharedVolumes { source, filesystem, options, .. }) => {
            let mount = format!("/bin/sh {SCRIPT} mount fmp-{} {filesystem} {source} {options}", common.spec.name);
            let unmount = format!("ExecStopPost=/bin/sh {SCRIPT} unmount");
            service(ServiceKind::Simple, "watch", vec![unmount]).add_with_start_commands(recipe, &[mount])
        }
        None => service(ServiceKind::Oneshot, "close", Vec::new()).add(recipe),
    };
    // The unit closes the mount point for good, before the node's first pod.
    recipe.needs(&key::unit(KUBELET), &unit);
}
