//! The resources that every machine has, whatever its role is: the cluster's id, shared keys and certificates, and
//! programs.

use super::{
    common::Common,
    paths::{self, key},
    recipe::Recipe,
};
use crate::{
    node::Role,
    resource::{Authority, Holding, Resource, Trust},
};

/// Adds these resources to the recipe of `role`.
pub(super) fn add(recipe: &mut Recipe<'_>, common: &Common<'_>, role: Role) {
    if common.spec.makes_machines() {
        recipe.add_shared(key::MACHINE, Resource::Machine);
        // All other resources of the host need the cluster's id, and so they also come after the machine.
        recipe.needs(&key::trust(Holding::ClusterId), key::MACHINE);
    }
    match role {
        Role::Main => {
            common.spec.shared_values().for_each(|what| recipe.add_trust(Trust { what, private: true }));
            let files = Authority::FIRST.into_iter().filter_map(|authority| common.spec.trusted_file(authority));
            files.for_each(|file| recipe.add_trust(Trust { what: Holding::Trusted(file), private: false }));
        }
        Role::Work | Role::Images => [Holding::ClusterId]
            .into_iter()
            .chain(common.spec.authorities(Authority::Cluster).trusted.iter().map(Authority::holding))
            .chain(common.spec.trusted_file(Authority::Cluster).map(Holding::Trusted))
            .for_each(|what| recipe.add_trust(Trust { what, private: false })),
    }
    for artifact in common.programs.of(role) {
        recipe.add_program(artifact);
    }
    recipe.add_file(paths::STAMP, include_str!("data/stamp.sh"));
}
