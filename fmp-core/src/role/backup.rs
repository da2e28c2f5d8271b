//! Backups: on each main node a timer starts a service, which makes a backup with `fmp-host` and ends.

use std::collections::BTreeSet;

use super::{
    common::Common,
    paths::{self, key, unit},
    programs::AGE,
    recipe::Recipe,
    this_node::ThisNode,
    tools,
};
use crate::{
    credentials::{self, MARK},
    host_program::{
        self,
        backup::{BackupSettings, LIMIT_S, StorageSettings},
    },
    resource::{Authority, Check, Holding, Resource, Unit},
    spec::{BackupInterval, Backups, Spec},
};

/// The service that makes a backup. Only its timer and `fmp backup` start it.
const SERVICE: &str = unit::BACKUP;
const TIMER: &str = unit::BACKUP_TIMER;

/// The offset of each main's backups within the backup interval, in eighths of the interval. The index is the main's position
/// among the mains. So mains begin at different times, and a new main does not change the times of those before it.
const BEGINNINGS: [u32; 8] = [0, 4, 2, 6, 1, 5, 3, 7];

/// Adds the timer, and everything that its service needs, to the recipe of main nodes.
pub(super) fn add<'a>(recipe: &mut Recipe<'a>, common: &'a Common<'_>) {
    let Some(backups) = &common.spec.backup else { return };
    let [service, timer] = [SERVICE, TIMER].map(paths::unit_file);
    recipe.add_file_for_root(paths::BUNDLE_LOCK, common.lock.render());
    recipe.add_file_per_node(paths::BACKUP_SETTINGS, move |node| settings(common, node));
    recipe.add_file_for_root(&service, service_text(common, backups));
    recipe.add_file_per_node(&timer, move |node| timer_text(common.spec, backups.every, node));
    let unit = recipe.add_per_node(&key::unit(TIMER), |node| {
        // systemd reads the files of a timer whenever it reloads its units, so no change needs a restart.
        let ready = Check::UnitActive { node: node.name.clone(), unit: TIMER.into() };
        Resource::Unit(Unit { name: TIMER.into(), inputs: [].into(), ready })
    });
    let programs =
        [common.programs.path(host_program::NAME), common.programs.path(AGE), common.programs.path("etcdutl")];
    let files = [&*service, &*timer, paths::BUNDLE_LOCK, paths::BACKUP_SETTINGS];
    programs.into_iter().chain(files).for_each(|path| recipe.needs_path(&unit, path));
    if backups.storage.is_some() {
        recipe.add_file_with_mode(paths::BACKUP_STORAGE_KEYS, 0o600, credentials::storage_file(MARK));
        recipe.needs_path(&unit, paths::BACKUP_STORAGE_KEYS);
    }
    recipe.needs(&unit, &key::file(tools::ETCDCTL));
    recipe.needs(&unit, &key::unit(unit::ETCD));
}

/// The files of a main with everything that can't be created again: its authorities, shared keys and the cluster's id.
fn host_files(spec: &Spec) -> BTreeSet<String> {
    let trusted = Authority::FIRST.into_iter().filter_map(|first| spec.trusted_file(first)).map(Holding::Trusted);
    let paths = spec.shared_values().chain(trusted).flat_map(|what| [what.public_path(), what.private_path()]);
    paths.flatten().map(str::to_owned).collect()
}

fn settings(common: &Common<'_>, node: &ThisNode<'_>) -> String {
    let spec = common.spec;
    let backups = spec.backup.as_ref().expect("this file exists only with backups");
    let program = |name: &str| common.programs.path(name).to_owned();
    let settings = BackupSettings {
        cluster: spec.name.clone(),
        node: node.name.clone(),
        kubernetes: spec.kubernetes,
        directory: backups.directory.clone(),
        work: paths::BACKUP_WORK.to_owned(),
        keep: backups.keep,
        recipients: backups.recipients.clone(),
        age: program(AGE),
        etcdctl: tools::ETCDCTL.to_owned(),
        etcdutl: program("etcdutl"),
        cluster_id: Holding::ClusterId.public_path().unwrap_or_default().to_owned(),
        lock: paths::BUNDLE_LOCK.to_owned(),
        files: host_files(spec),
        note: paths::BACKUP_NOTE.to_owned(),
        storage: backups.storage.as_ref().map(|storage| StorageSettings {
            bucket: storage.bucket.clone(),
            keep: storage.keep,
            keys: paths::BACKUP_STORAGE_KEYS.to_owned(),
        }),
    };
    serde_json::to_string_pretty(&settings).expect("these settings are valid JSON") + "\n"
}

/// If the service is killed, it can't remove the files that are not encrypted yet, so systemd does that.
fn service_text(common: &Common<'_>, backups: &Backups) -> String {
    let (program, directory) = (common.programs.path(host_program::NAME), &backups.directory);
    // The proxy is needed only to reach the bucket.
    let proxy = backups.storage.iter().flat_map(|_| common.spec.proxy_environment());
    let proxy: String = proxy.map(|(name, value)| format!("Environment={name}={value}\n")).collect();
    format!(
        "\
[Unit]
Description=Makes a backup of the cluster
After=network-online.target {etcd}
RequiresMountsFor={directory}

[Service]
Type=oneshot
ExecStart={program} backup --settings {settings}
ExecStopPost=-/bin/rm -rf {work}
{proxy}\
Nice=10
TimeoutStartSec={LIMIT_S}
",
        etcd = unit::ETCD,
        settings = paths::BACKUP_SETTINGS,
        work = paths::BACKUP_WORK,
    )
}

fn timer_text(spec: &Spec, every: BackupInterval, node: &ThisNode<'_>) -> String {
    let place = spec.mains().position(|(name, _)| name == node.name).unwrap_or_default();
    let begin_minute = every.hours() * 60 * BEGINNINGS[place % BEGINNINGS.len()] / 8;
    let hours = (begin_minute / 60..24).step_by(every.hours() as usize);
    let hours: Vec<String> = hours.map(|hour| format!("{hour:02}")).collect();
    format!(
        "\
[Unit]
Description=Makes backups of the cluster at regular times

[Timer]
OnCalendar=*-*-* {}:{:02}:00
Persistent=true

[Install]
WantedBy=timers.target
",
        hours.join(","),
        begin_minute % 60,
    )
}
