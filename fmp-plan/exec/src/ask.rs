//! Derives the questions to the hosts from the wanted state of the cluster.

use std::{collections::BTreeSet, sync::Arc};

use fmp_core::{
    NodeName,
    graph::Desired,
    network_policies::KERNEL_MODULE,
    resource::{KeyKind, PackageSource, Resource, Scope, Way, programs},
    role::{
        self, LowerError,
        paths::{ENCRYPTION_KEYS, REMOVABLE_UNITS, SHARE_NOTE, UPDATES, start_record, unit::APISERVER},
    },
    spec::{Role, Spec},
    upgrade::Route,
};

use crate::{
    Questions,
    provider::{GroupQuestion, HostQuestions, VolumeQuestion},
};

/// Returns the questions whose answers a plan needs. The questions of the requirement profile and of the doctor are not
/// included.
pub fn questions(spec: &Spec, desired: &Desired) -> Questions {
    let wanted = desired.iter().filter_map(|(_, _, resource)| match resource {
        Resource::Object(object) => Some(object.kind().to_owned()),
        Resource::Machine
        | Resource::Artifact(_)
        | Resource::File(_)
        | Resource::Trust(_)
        | Resource::Certificate(_)
        | Resource::Unit(_)
        | Resource::EtcdMember(_)
        | Resource::Image(_)
        | Resource::NodeObject(_)
        | Resource::Volume(_)
        | Resource::Package(_) => None,
    });
    let kinds = wanted.chain(role::kinds().map(str::to_owned)).collect();
    let mut questions = Questions { kinds, ..Questions::default() };
    let removable_units = || REMOVABLE_UNITS.iter().copied().map(Arc::from);
    for (name, node) in &spec.nodes {
        // Units that an earlier cluster.toml wanted are asked for too, since they have to be stopped.
        let units = removable_units().collect();
        let mut host = HostQuestions { main: node.role == Role::Main, units, ..HostQuestions::default() };
        host.ask_for_text(UPDATES);
        // A plan notes the nodes that can't enforce policies.
        host.modules.extend(spec.enforces_policies.then(|| KERNEL_MODULE.to_owned()));
        if spec.share_of(node.role).is_some() {
            host.ask_for_text(SHARE_NOTE);
        }
        if host.main {
            files_about_keys(spec).for_each(|path| host.ask_for_text(path));
        }
        questions.hosts.insert(name.clone(), host);
    }
    // A node that leaves the cluster is asked for all units of FMP, since it may have had any role.
    let wanted = desired.iter().filter_map(|(_, _, resource)| resource.unit().map(|unit| unit.name.clone()));
    let units: BTreeSet<Arc<str>> = wanted.chain(removable_units()).collect();
    for name in spec.retired.keys() {
        // This machine may have the last copy of a key that has encrypted a Secret.
        let named = spec.keys.named(KeyKind::Encryption).is_some();
        let trust = named.then(|| spec.keys.accepted(KeyKind::Encryption)).into_iter().flatten().collect();
        let host = HostQuestions { units: units.clone(), trust, ..HostQuestions::default() };
        questions.hosts.insert(name.clone(), host);
    }
    for (_, id, resource) in desired.iter() {
        if let Scope::Node(node) = &id.scope
            && let Some(host) = questions.hosts.get_mut(node)
        {
            add_questions(host, resource);
        }
    }
    questions
}

/// Returns the questions for all hops of a route, since only their answers show which hop comes next.
///
/// # Errors
/// The bundle lacks a program or an image that a hop needs.
pub fn questions_on_route(spec: &Spec, route: &Route) -> Result<Questions, LowerError> {
    let mut all: Option<Questions> = None;
    for hop in route.hops().iter().rev() {
        let spec = hop.spec(spec);
        let more = questions(&spec, &role::questions_graph(&spec, &hop.lock)?);
        let Some(all) = &mut all else {
            all = Some(more);
            continue;
        };
        all.kinds.extend(more.kinds);
        all.hosts.values_mut().zip(more.hosts.into_values()).for_each(|(host, more)| add_hop(host, more));
    }
    Ok(all.unwrap_or_default())
}

/// Adds the questions that differ between versions. If hops want different texts in one file, the host always returns the text.
fn add_hop(host: &mut HostQuestions, more: HostQuestions) {
    for (path, digest) in more.files {
        if *host.files.entry(path.clone()).or_insert(digest) != digest {
            host.ask_for_text(path);
        }
    }
    host.programs.extend(more.programs);
    host.certificates.extend(more.certificates);
    host.keys.extend(more.keys);
    host.units.extend(more.units);
    host.packages.extend(more.packages);
}

/// The paths of the files that show which keys the programs of a main use, and since when. FMP asks for them only if
/// `cluster.toml` has a table for this kind of key.
fn files_about_keys(spec: &Spec) -> impl Iterator<Item = String> {
    let files =
        [(KeyKind::Encryption, ENCRYPTION_KEYS.to_owned()), (KeyKind::ServiceAccounts, start_record(APISERVER))];
    files.into_iter().filter(|(kind, _)| spec.keys.named(*kind).is_some()).map(|(_, path)| path)
}

/// Returns the same questions, but only for the hosts that `nodes` accepts.
#[must_use]
pub fn only(questions: &Questions, nodes: impl Fn(&NodeName) -> bool) -> Questions {
    let hosts = questions.hosts.iter().filter(|(node, _)| nodes(node));
    let hosts = hosts.map(|(node, host)| (node.clone(), host.clone())).collect();
    Questions { hosts, kinds: questions.kinds.clone(), ..*questions }
}

fn add_questions(host: &mut HostQuestions, resource: &Resource) {
    match resource {
        Resource::Artifact(artifact) => _ = host.programs.insert(artifact.path.clone()),
        Resource::File(file) => _ = host.files.insert(file.path.clone(), file.content.digest),
        Resource::Trust(trust) => _ = host.trust.insert(trust.what),
        Resource::Certificate(certificate) => {
            host.certificates.insert(certificate.path.clone());
            host.keys.insert(certificate.key_path.clone());
        }
        Resource::Unit(unit) => _ = host.units.insert(unit.name.clone()),
        Resource::Volume(volume) => {
            host.files.extend(volume.files().map(|file| (file.path, file.content.digest)));
            host.units.extend(volume.mounts.iter().map(|mount| mount.unit.clone()));
            let logical = volume.group.as_ref().map(|group| &group.logical);
            host.programs_wanted.extend(programs(volume.filesystem, logical).map(|(program, _)| program.to_owned()));
            host.volume = Some(VolumeQuestion {
                disk: volume.disk.clone(),
                group: volume.group.as_ref().map(|group| GroupQuestion {
                    name: group.logical.group.clone(),
                    disks: group.disks.iter().map(|member| member.disk.clone()).collect(),
                }),
                filesystem: volume.filesystem,
                directories: volume.mounts.iter().map(|mount| mount.directory.clone()).collect(),
            });
        }
        Resource::Image(image) => match &image.way {
            Way::Store(stored) => _ = host.files.insert(stored.link.clone(), stored.tagged().digest),
            // Every host reports the images of its container runtime without being asked.
            Way::Import { .. } | Way::Pull { .. } => {}
        },
        Resource::Package(package) => {
            host.packages.extend(package.need.everywhere());
            if let PackageSource::Bundle(systems) = &package.from {
                host.packages.extend(systems.values().flatten().map(|file| file.package.clone()));
            }
        }
        // These resources need no question to a host.
        Resource::Machine | Resource::EtcdMember(_) | Resource::NodeObject(_) | Resource::Object(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use fmp_core::{bundle::Lock, profile::Profiles, spec};

    use super::*;

    fn asked(mode: &str) -> (Spec, Questions) {
        let text = include_str!("../../../fixtures/ssh-7/cluster.toml");
        let text = text.replace("mode = \"flannel\"", &format!("mode = \"{mode}\""));
        let spec = spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap();
        let questions = questions(&spec, &questions_graph(&spec));
        (spec, questions)
    }

    fn questions_graph(spec: &Spec) -> Desired {
        let lock = Lock::parse(include_str!("../../../fixtures/bundle.lock")).unwrap();
        role::questions_graph(spec, &lock).unwrap()
    }

    #[test]
    fn the_api_is_asked_for_every_kind_that_is_ever_wanted() {
        for mode in ["routed", "flannel", "external"] {
            let (spec, questions) = asked(mode);
            assert_eq!(spec.network.mode.as_str(), mode);
            let wanted = questions_graph(&spec);
            let kinds = wanted.iter().filter_map(|(_, _, resource)| match resource {
                Resource::Object(object) => Some(object.kind().to_owned()),
                _ => None,
            });
            kinds.for_each(|kind| assert!(questions.kinds.contains(&kind), "{kind}"));
        }
    }

    #[test]
    fn questions_for_some_hosts_keep_all_questions_for_the_api() {
        let (_, all) = asked("routed");
        let mains = only(&all, |node| node.as_str().starts_with("main"));
        assert_eq!((mains.hosts.len(), mains.kinds), (3, all.kinds));
    }
}
