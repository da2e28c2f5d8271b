//! The timer that renews a node's certificates between runs of FMP. It exists since version 2 of the settings, if the bundle's
//! `fmp-host` can renew certificates.

use super::{
    common::Common,
    node::kubelet_config,
    paths::{
        self, RENEWAL as CONFIG, key,
        unit::{KUBELET, RENEWAL_JOB as JOB, RENEWAL_TIMER as TIMER},
    },
    recipe::{Recipe, Renewed},
    this_node::ThisNode,
};
use crate::{
    node::Role,
    renewal::Renewals,
    resource::{Check, Resource, Unit},
    spec::SettingsVersion,
};

/// The timer's unit file. Runs of different nodes are spread, so that requests of many nodes don't come at once.
const TIMER_TEXT: &str = "\
[Unit]
Description=When this node renews its certificates

[Timer]
OnBootSec=1min
OnCalendar=hourly
RandomizedDelaySec=15min

[Install]
WantedBy=timers.target
";

/// Adds the timer to the recipe of `role`. The recipe has all certificates and services already.
pub(super) fn add(recipe: &mut Recipe<'_>, common: &Common<'_>, role: Role) {
    let Some(program) = common.programs.renewing() else { return };
    if common.spec.settings < SettingsVersion::V2 || !role.is_of_kubernetes() {
        return;
    }
    let certificates = recipe.renewed();
    recipe.add_file_per_node(CONFIG, move |node| text(node, &certificates));
    let (job, timer) = (paths::unit_file(JOB), paths::unit_file(TIMER));
    recipe.add_file_for_root(&job, job_text(program, &client(common, role)));
    recipe.add_file_for_root(&timer, TIMER_TEXT);
    let unit = key::unit(TIMER);
    // systemd reads the files again when they change, and the program reads its configuration each time. So no change needs a
    // restart of the timer.
    recipe.add_per_node(&unit, |node| {
        let ready = Check::UnitActive { node: node.name.clone(), unit: TIMER.into() };
        Resource::Unit(Unit { name: TIMER.into(), inputs: [].into(), ready })
    });
    for path in [CONFIG, &job, &timer, program] {
        recipe.needs_path(&unit, path);
    }
    // On a host that has been up for a while, the timer starts the program at once, and the program needs the API.
    recipe.needs(&unit, &key::unit(KUBELET));
}

/// The arguments by which the program reaches the API. A main node signs its certificates itself, approves the requests of
/// work nodes, and needs its own API server to be ready.
fn client(common: &Common<'_>, role: Role) -> String {
    match role {
        Role::Main => format!("{} --server {}", paths::ADMIN_CONF, paths::local_apiserver()),
        Role::Work | Role::Images => kubelet_config(common).to_owned(),
    }
}

/// The unit has no `After=` for units that need certificates. etcd and the API server start without a time limit, and with
/// expired certificates their start never ends. A unit that waits for them could then never renew the certificates.
fn job_text(program: &str, client: &str) -> String {
    format!(
        "\
[Unit]
Description=Renews the certificates of this node that expire in the next months
After=network-online.target

[Service]
Type=oneshot
TimeoutStartSec=3h
ExecStart={program} renew --config {CONFIG} --kubeconfig {client}
"
    )
}

fn text(node: &ThisNode<'_>, certificates: &[Renewed<'_>]) -> String {
    let certificates = certificates.iter().map(|renewed| renewed.on(node)).collect();
    let renewals = Renewals { node: node.name.to_string(), certificates };
    serde_json::to_string_pretty(&renewals).expect("names and numbers can be written as JSON") + "\n"
}
