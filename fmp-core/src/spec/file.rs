//! Reads `cluster.toml` as a whole: decodes each section, and builds the specification from all of them.
//!
//! First each section is decoded, then the sections are compared with each other. A value that is wrong or missing is
//! `None`. Its problem is then already reported.

use std::{collections::BTreeMap, fmt::Write as _};

use toml::{Spanned, de::DeTable};

use super::{
    Beside, Spec,
    apiserver::{self, RawApiserver},
    apps_entrance::RawApps,
    backup::{self, Backups},
    cluster::{self, SettingsVersion},
    components::{self, RawComponents},
    consents,
    decode::Section,
    entrances::{self, Entrances},
    groups::{self, RawGroups},
    hypervisors::{self, Kind, RawEnvironment},
    images::{self, ImageSource},
    key::Table,
    maintenance::{self, RawMaintenance},
    manifests,
    network::{self, RawNetwork},
    node_checks,
    nodes::{self, RawNode},
    packages::{self, Packages},
    platform::{self, RawPlatform},
    problem::Sink,
    proxy::{self, Proxy},
    rotation::{self, Keys},
    storage::{self, RawStorage},
    values,
    vm_checks::Surroundings,
};
use crate::{
    Digest, KubeVersion, NodeName,
    node::Role,
    profile::{Machines, Profile, Profiles},
    tree::Tree,
};

/// The tables of all sections, in the order in which the reference page shows them.
pub(super) const SECTIONS: &[&[Table]] = &[
    consents::TABLES,
    cluster::TABLES,
    hypervisors::TABLES,
    network::TABLES,
    nodes::TABLES,
    groups::TABLES,
    apiserver::TABLES,
    entrances::TABLES,
    components::TABLES,
    storage::TABLES,
    backup::TABLES,
    maintenance::TABLES,
    rotation::TABLES,
    packages::TABLES,
    proxy::TABLES,
    images::TABLES,
    platform::TABLES,
];

/// All sections as `cluster.toml` contains them, before they are compared with each other.
pub(super) struct Raw {
    name: Option<Spanned<String>>,
    profile: Option<Spanned<String>>,
    kubernetes: Option<Spanned<KubeVersion>>,
    machines: Option<Spanned<Machines>>,
    settings: Option<SettingsVersion>,
    environment: RawEnvironment,
    pub(super) network: RawNetwork,
    pub(super) entrances: Entrances,
    pub(super) components: RawComponents,
    storage: RawStorage,
    images: Option<Spanned<ImageSource>>,
    pub(super) platform: Option<RawPlatform>,
    packages: Option<Packages>,
    proxy: Option<Proxy>,
    backup: Option<Backups>,
    maintenance: RawMaintenance,
    keys: Option<Keys>,
    pub(super) nodes: BTreeMap<NodeName, RawNode>,
    groups: RawGroups,
    apiserver: RawApiserver,
    /// Whether the names and roles of all nodes could be read. Otherwise nodes can't be counted.
    is_complete: bool,
    pub(super) retired: BTreeMap<NodeName, RawNode>,
    consents: Vec<Spanned<String>>,
}

impl Raw {
    /// The number of work nodes. `None` if the name or role of a node could not be read.
    pub(super) fn workers(&self) -> Option<usize> {
        self.is_complete.then(|| self.nodes.values().filter(|node| node.has_role(Role::Work)).count())
    }
}

/// Decodes all sections of the file, and reports their problems to `sink`.
pub(super) fn decode(sink: &Sink, table: &Spanned<DeTable<'_>>) -> Raw {
    let root = Section::root(sink, table);
    let cluster = root.section("cluster");
    cluster::check_plan_format(&cluster);
    let (nodes, is_complete) = nodes::decode(&root.section("nodes"));
    Raw {
        name: cluster.value("name", values::label_name),
        profile: cluster.value("profile", values::text),
        kubernetes: cluster.value("kubernetes", values::version),
        machines: cluster.choice("machines"),
        settings: cluster::settings(&cluster),
        environment: RawEnvironment::decode(&root.section("environment")),
        network: RawNetwork::decode(&root.section("network")),
        entrances: entrances::decode(&root.section("entrance")),
        components: components::decode(&root.section("components")),
        storage: RawStorage::decode(&root.section("storage")),
        platform: platform::decode(&root.section("platform")),
        images: images::decode(&root.section("images")),
        packages: packages::decode(&root.section("packages")),
        proxy: proxy::decode(&root.section("proxy")),
        backup: backup::decode(&root.section("backup")),
        maintenance: RawMaintenance::decode(&root.section("maintenance")),
        keys: rotation::decode(&root.section("keys")),
        nodes,
        groups: groups::decode(&root.section("groups"), &root.section("kubelet")),
        apiserver: apiserver::decode(&root.section("apiserver")),
        is_complete,
        retired: nodes::decode(&root.section("retired")).0,
        consents: root.value("consent", values::texts).map_or_else(Vec::new, Spanned::into_inner),
    }
}

/// Compares the sections with each other, adds defaults and builds the specification. Returns `None` if there is any
/// problem with a value.
pub(super) fn resolve(sink: &Sink, mut raw: Raw, profiles: &Profiles, beside: &Beside) -> Option<Spec> {
    let (profile, machines) = resolve_machines(sink, &mut raw, profiles);
    let hypervisors = raw.environment.hypervisors(sink);
    let version = raw.kubernetes.as_ref().map(|version| *version.get_ref());
    raw.groups.check(sink, &raw.nodes, version);
    raw.apiserver.check(sink, version, raw.settings);
    entrances::check(sink, &raw);
    images::check(sink, raw.images.as_ref(), &raw.nodes, raw.is_complete);
    let names: Vec<&str> = raw.nodes.keys().chain(raw.retired.keys()).map(NodeName::as_str).collect();
    consents::check(sink, &raw.consents, &names);
    let storage = storage::resolve(sink, &raw.storage, raw.components.volumes(), &raw.nodes, profile.as_ref());
    let manifests = manifests::resolve(sink, &raw.components.manifests, &beside.manifests);
    let platform = platform::resolve(sink, raw.platform.as_ref(), raw.workers(), profile.as_ref(), beside);
    if let (Some(Some(platform)), Some(wanted), Some(manifests)) = (&platform, &raw.platform, &manifests) {
        platform::check_objects(sink, wanted, platform, &raw.components.manifests, manifests);
    }
    let network = network::resolve(sink, &raw.network, &raw.nodes);
    let enforces_policies = raw.network.enforces_policies(sink);
    let maintenance = raw.maintenance.resolve(sink, raw.workers());
    let groups = raw.groups;
    let resolved = |nodes: BTreeMap<NodeName, RawNode>| -> Option<_> {
        nodes.into_iter().map(|(name, node)| Some((name, node.resolved(&groups)?))).collect()
    };
    let mut spec = Spec {
        name: raw.name?.into_inner(),
        kubernetes: raw.kubernetes?.into_inner(),
        earlier_kubelets: None,
        maintenance,
        profile: profile?,
        environment: raw.environment.environment()?,
        hypervisors,
        simulates_servers: raw.environment.simulates_servers(),
        has_own_environment: false,
        machines: machines?,
        settings: raw.settings?,
        network: network?,
        enforces_policies,
        api_entrance: raw.entrances.api?.into_inner(),
        apps_entrance: raw.entrances.apps.map(RawApps::resolved)?,
        components: raw.components.resolved(manifests?)?,
        origins: beside.manifests.origins.clone(),
        storage: storage?,
        platform: platform?,
        images: raw.images?.into_inner(),
        packages: raw.packages?,
        apiserver: raw.apiserver.resolved(),
        proxy: raw.proxy,
        backup: raw.backup,
        keys: raw.keys?,
        nodes: resolved(raw.nodes)?,
        retired: resolved(raw.retired)?,
        consents: raw.consents.into_iter().map(Spanned::into_inner).collect(),
        values: Tree::Null,
        digest: Digest::from_bytes([0; 32]),
    };
    spec.digest = digest(&spec);
    Some(spec)
}

/// Compares the nodes with each other, with the environment and with the profile. Returns the profile and the kind of machines.
fn resolve_machines(sink: &Sink, raw: &mut Raw, profiles: &Profiles) -> (Option<Profile>, Option<Machines>) {
    let environment = raw.environment.kind();
    let profile = environment.and_then(|kind| cluster::profile(sink, raw.profile.as_ref(), kind, profiles));
    let machines = raw.machines.as_ref().map(|kind| *kind.get_ref());
    let machines = machines.or_else(|| environment.map(Kind::usual_machines));
    if let (Some(profile), Some(version)) = (&profile, &raw.kubernetes) {
        cluster::check_version(sink, profile, version);
    }
    node_checks::check(sink, &raw.nodes, &raw.retired);
    if let Some(environment) = environment {
        node_checks::check_machines(sink, raw, environment);
    }
    if raw.is_complete {
        node_checks::check_count(sink, raw, profile.as_ref(), machines);
    }
    let (environment, consents) = (&raw.environment, &raw.consents);
    Surroundings { sink, environment, profile: profile.as_ref().zip(machines), consents }
        .resolve(&mut raw.nodes, &mut raw.retired);
    (profile, machines)
}

/// The digest of everything in `spec` except the field `digest` itself.
///
/// The digest is computed from a text with one fact on each line. No value contains a line break, so two different
/// specifications never have the same text. Saved plans contain this digest. Therefore a setting that is new in FMP may
/// add a line only if the file uses the setting.
fn digest(spec: &Spec) -> Digest {
    // All fields are listed, so that the compiler demands a decision here for each new field.
    let Spec {
        name,
        kubernetes,
        // All hops of an upgrade have the digest of `cluster.toml`.
        earlier_kubelets: _,
        maintenance,
        profile,
        environment,
        hypervisors,
        simulates_servers,
        has_own_environment: _,
        machines,
        settings,
        network,
        enforces_policies,
        api_entrance,
        apps_entrance,
        components,
        origins: _,
        storage,
        platform,
        images,
        packages,
        apiserver,
        proxy,
        backup,
        keys,
        nodes,
        retired,
        consents,
        // `values` is left out, because the other fields contain the same values, with defaults added.
        values: _,
        digest: _,
    } = spec;
    let mut text = format!("name {name}\nkubernetes {kubernetes}\nprofile {} {}\n", profile.name, profile.digest);
    spec.profile_of_vms().into_iter().for_each(|vm| _ = writeln!(text, "profile.vm {} {}", vm.name, vm.digest));
    _ = writeln!(text, "environment {}\nmachines {machines}", environment.as_str());
    hypervisors.iter().for_each(|hypervisors| hypervisors.write_for_digest(&mut text));
    if *simulates_servers {
        text.push_str("environment servers\n");
    }
    settings.write_for_digest(&mut text);
    network.write_for_digest(&mut text);
    if *enforces_policies {
        text.push_str("network enforce-policies\n");
    }
    api_entrance.write_for_digest(&mut text);
    apps_entrance.write_for_digest(&mut text);
    components.write_for_digest(&mut text);
    storage.iter().for_each(|storage| storage.write_for_digest(&mut text));
    images.write_for_digest(&mut text);
    platform.iter().for_each(|platform| platform::write_for_digest(platform, &mut text));
    packages.write_for_digest(&mut text);
    apiserver.write_for_digest(&mut text);
    proxy.iter().for_each(|proxy| proxy.write_for_digest(&mut text));
    backup.iter().for_each(|backup| backup.write_for_digest(&mut text));
    maintenance.write_for_digest(&mut text);
    keys.write_for_digest(&mut text);
    nodes.iter().for_each(|(name, node)| node.write_for_digest(name, &mut text));
    for (name, node) in retired {
        text.push_str("retired ");
        node.write_for_digest(name, &mut text);
    }
    consents.iter().for_each(|consent| _ = writeln!(text, "consent {consent}"));
    Digest::of(text)
}
