//! The unit that extends the root file system from free space of its volume group.

use super::{
    common::Common,
    paths::{
        key,
        unit::{CONTAINERD, REGISTRY, ROOT as UNIT},
    },
    recipe::Recipe,
    service::{RESTART_DELAY, Ready, Service, ServiceKind, restart},
};
use crate::{node::Role, profile::DISK_GB};

/// The shell function `root_facts`, which finds out what the root file system stands on.
pub const ROOT_FACTS: &str = include_str!("data/root-facts.sh");

const SCRIPT: &str = "/opt/fmp/libexec/root.sh";

/// Adds the unit. Call this function after the units that store images were added, because they come after it. `has_volume`
/// says whether the node's data is on separate disks.
pub(super) fn add(recipe: &mut Recipe<'_>, common: &Common<'_>, role: Role, has_volume: bool) {
    let sizes = &common.profile.storage;
    let has_all_data = role == Role::Work && !has_volume;
    let wanted_gb = if has_all_data { sizes.root_gb.max(sizes.root_enough_gb) } else { sizes.root_gb };
    let bytes = |gb| (u64::from(gb) * DISK_GB).to_string();
    recipe.add_file(SCRIPT, format!("#!/bin/sh\nset -u\n\n{ROOT_FACTS}\n{}", include_str!("data/root.sh")));
    let unit = Service {
        name: UNIT,
        about: "Extension of the root file system",
        documentation: "man:lvextend(8)",
        after: "",
        mounts: "",
        conditions: Vec::new(),
        kind: ServiceKind::Oneshot,
        restart_delay: RESTART_DELAY,
        options: Vec::new(),
        command: vec!["/bin/sh".to_owned(), SCRIPT.to_owned(), bytes(wanted_gb), bytes(sizes.root_gb)],
        inputs: vec![restart(SCRIPT)],
        ready: Ready::UnitActive,
    }
    .add(recipe);
    for user in [CONTAINERD, REGISTRY] {
        recipe.needs_if_there(&key::unit(user), &unit);
    }
}
