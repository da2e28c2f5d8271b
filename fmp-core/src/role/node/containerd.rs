//! containerd, the container runtime, and the images that every node must have.

use std::{collections::BTreeMap, fmt::Write as _, sync::Arc};

use super::super::{
    common::Common,
    images, minor,
    paths::{
        self, CONTAINERD_CONFIG as CONFIG, key,
        unit::{CONTAINERD as UNIT, HOST},
    },
    programs::CNI,
    recipe::Recipe,
    service::{RESTART_DELAY, Ready, Service, ServiceKind, restart},
};
use crate::{
    profile::{CgroupDriver, Snapshotter},
    resource::{Input, Text},
    spec::Role,
};

/// The directory in which other pod networks usually install their plug-ins.
const FOREIGN_PLUGINS: &str = "/opt/cni/bin";

/// Adds containerd, the pause image and the images of components to the recipe of `role`. Returns the keys of the
/// components' images.
pub(super) fn add(recipe: &mut Recipe<'_>, common: &Common<'_>, role: Role) -> Vec<Arc<str>> {
    add_config(recipe, common);
    recipe.add_file("/etc/crictl.yaml", crictl());
    let unit = service(common).add(recipe);
    // The unit `fmp-host.service` sets the sysctls for bridged and forwarded traffic before the first pod starts.
    recipe.needs(&unit, &key::unit(HOST));
    let pause = &common.programs.pause;
    let image = recipe.add_shared(&key::image(&pause.reference), common.image_resource(pause));
    let images = common.images.all().filter(|(_, place)| place.includes(role, common.spec));
    let images: Vec<Arc<str>> = images
        .map(|(image, _)| recipe.add_shared(&key::image(&image.reference), common.image_resource(image)))
        .collect();
    for image in images.iter().chain([&image]) {
        recipe.needs(image, &unit);
        recipe.needs(image, &key::artifact("ctr"));
    }
    if let Some(storage) = &common.storage {
        images::add_hosts(recipe, common, storage, images.iter().chain([&image]));
    }
    images
}

fn service<'c>(common: &'c Common<'_>) -> Service<'c> {
    let mut options = vec![
        format!("Environment=PATH={}", search_path(common)),
        "Delegate=yes".to_owned(),
        // Containers keep running while containerd restarts.
        "KillMode=process".to_owned(),
        "LimitNOFILE=1048576".to_owned(),
        "LimitNPROC=infinity".to_owned(),
        "LimitCORE=infinity".to_owned(),
        "TasksMax=infinity".to_owned(),
    ];
    options.extend(common.oom_score_line(-999));
    options
        .extend(common.spec.proxy_environment().into_iter().map(|(name, value)| format!("Environment={name}={value}")));
    Service {
        name: UNIT,
        about: "containerd, the container runtime",
        documentation: "https://containerd.io",
        after: "fmp-host.service",
        mounts: &common.settings.directories.containerd,
        conditions: Vec::new(),
        kind: ServiceKind::Notify,
        restart_delay: RESTART_DELAY,
        options,
        command: vec![common.programs.path("containerd").to_owned(), format!("--config {CONFIG}")],
        inputs: inputs(common),
        ready: Ready::UnitActive,
    }
}

fn inputs(common: &Common<'_>) -> Vec<Input> {
    let brought = |name: &str| common.programs.find(name).map(|artifact| restart(artifact.path.clone()));
    let mut inputs = vec![restart(CONFIG)];
    inputs.extend(["containerd", "containerd-shim-runc-v2", "runc"].into_iter().filter_map(brought));
    inputs.extend(CNI.into_iter().filter_map(brought));
    inputs
}

/// The value of `PATH` for containerd. containerd searches its shim there, and the shim searches runc there.
fn search_path(common: &Common<'_>) -> String {
    let directory = |name: &str| {
        let path = &*common.programs.find(name)?.path;
        path.rsplit_once('/').map(|(directory, _)| directory)
    };
    let brought = ["containerd-shim-runc-v2", "runc"].into_iter().filter_map(directory);
    brought.chain(["/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"]).collect::<Vec<_>>().join(":")
}

/// Adds the configuration. All nodes that have only runc share one text.
///
/// The runtimes are in this one file, because containerd 1.7 does not merge the parts of a plug-in: an imported file with
/// one more runtime would replace all of FMP's settings for Kubernetes
/// (<https://github.com/containerd/containerd/issues/5837>).
fn add_config(recipe: &mut Recipe<'_>, common: &Common<'_>) {
    let (plain, is_systemd) =
        (config(common) + unpacking(common), common.settings.cgroup_driver == CgroupDriver::Systemd);
    let shared = Text::new(plain.as_str());
    recipe.add_file_per_node_with_mode(CONFIG, 0o644, move |node| match &node.node.runtimes {
        runtimes if runtimes.is_empty() => shared.clone(),
        runtimes => Text::new(plain.clone() + &further_runtimes(runtimes, is_systemd)),
    });
}

/// The part of the configuration for runtimes besides runc.
fn further_runtimes(runtimes: &BTreeMap<String, String>, is_systemd: bool) -> String {
    let mut text = String::new();
    for (name, runtime) in runtimes {
        let table = format!("plugins.\"io.containerd.grpc.v1.cri\".containerd.runtimes.{name}");
        _ = if runtime.starts_with('/') {
            write!(
                text,
                "\n[{table}]\n  runtime_type = \"io.containerd.runc.v2\"\n\n[{table}.options]\n  BinaryName = \
                 \"{runtime}\"\n  SystemdCgroup = {is_systemd}\n"
            )
        } else {
            write!(text, "\n[{table}]\n  runtime_type = \"{runtime}\"\n")
        };
    }
    text
}

fn config(common: &Common<'_>) -> String {
    let settings = common.settings;
    let (root, socket, pause) =
        (&settings.directories.containerd, paths::CONTAINERD_SOCKET, &common.programs.pause.reference);
    let systemd = settings.cgroup_driver == CgroupDriver::Systemd;
    let (snapshotter, restrict) = (settings.snapshotter.as_str(), settings.restrict_oom_score_adj);
    let registries = paths::REGISTRY_HOSTS;
    let plugins = common.programs.cni.as_deref().unwrap_or(FOREIGN_PLUGINS);
    let networks = paths::pod_networks(common.spec.network.mode, common.spec.settings);
    format!(
        r#"version = 2
root = "{root}"
state = "/run/containerd"

[grpc]
  address = "{socket}"

[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "{pause}"
  restrict_oom_score_adj = {restrict}

[plugins."io.containerd.grpc.v1.cri".containerd]
  snapshotter = "{snapshotter}"
  default_runtime_name = "runc"

[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"

[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
  SystemdCgroup = {systemd}

[plugins."io.containerd.grpc.v1.cri".cni]
  bin_dir = "{plugins}"
  conf_dir = "{networks}"

[plugins."io.containerd.grpc.v1.cri".registry]
  config_path = "{registries}"
"#
    )
}

/// The part of the configuration that lets containerd unpack what it pulls. By default its transfer service knows only overlayfs.
fn unpacking(common: &Common<'_>) -> &'static str {
    match common.settings.snapshotter {
        Snapshotter::Native if minor::pulls_by_transfer_service(common.node_minor, common.lock) => {
            "\n[[plugins.\"io.containerd.transfer.v1.local\".unpack_config]]\n  platform = \"linux/amd64\"\n  snapshotter = \"native\"\n"
        }
        Snapshotter::Native | Snapshotter::Overlayfs => "",
    }
}

fn crictl() -> String {
    let socket = paths::CONTAINERD_SOCKET;
    format!("runtime-endpoint: unix://{socket}\nimage-endpoint: unix://{socket}\ntimeout: 10\n")
}
