//! What `fmp check` asks Proxmox: whether each URL works, and whether the members can take the missing machines.

use std::collections::BTreeMap;

use fmp_core::{Finding, NodeName, Severity, resource::MachineRequest};
use futures_util::future::join_all;
use serde::Deserialize;

use super::{
    ANY_MEMBER, Proxmox,
    cluster::{Flag, Quorate},
    storage::{IMAGE, SEED},
};
use crate::environment::hypervisor::HypervisorError;

/// The first release that accepts an upload of a disk image.
const OLDEST_RELEASE: (u32, u32) = (8, 4);

#[derive(Debug, Deserialize)]
struct Version {
    /// Such as `8.4`.
    release: String,
}

/// A storage of a member. The list leaves out those that the token may not use.
#[derive(Debug, Deserialize)]
struct Storage {
    #[serde(rename = "storage")]
    name: String,
    /// The kinds of content, separated by commas.
    content: String,
    #[serde(default)]
    active: Flag,
    #[serde(rename = "avail")]
    free_bytes: Option<u64>,
}

pub(super) async fn findings(proxmox: &Proxmox, missing: &BTreeMap<NodeName, MachineRequest>) -> Vec<Finding> {
    let urls = match proxmox.endpoints(ANY_MEMBER) {
        Ok(endpoints) => join_all(endpoints.iter().map(|endpoint| Quorate::at(endpoint, ANY_MEMBER))).await,
        Err(error) => vec![Err(error)],
    };
    let has_url = urls.iter().any(Result::is_ok);
    let severity = if has_url { Severity::Warning } else { Severity::Error };
    let mut found: Vec<Finding> =
        urls.iter().filter_map(|url| url.as_ref().err()).map(|error| of_error(severity, error)).collect();
    found.dedup();
    let mut by_host: BTreeMap<&str, Vec<&MachineRequest>> = BTreeMap::new();
    missing
        .values()
        .filter(|_| has_url)
        .for_each(|request| by_host.entry(&request.place.host).or_default().push(request));
    for answer in join_all(by_host.iter().map(|(host, requests)| of_member(proxmox, host, requests))).await {
        found.extend(answer.unwrap_or_else(|error| vec![of_error(Severity::Error, &error)]));
    }
    found
}

async fn of_member(
    proxmox: &Proxmox,
    host: &str,
    requests: &[&MachineRequest],
) -> Result<Vec<Finding>, HypervisorError> {
    let calls = proxmox.reach(host).await?.endpoint.calls(host, "reading the version and the storages");
    let version: Version = calls.get(&["nodes", host, "version"], &[]).await?;
    let storages: Vec<Storage> = calls.get(&["nodes", host, "storage"], &[]).await?;
    let mut needed_bytes: BTreeMap<&str, u64> = BTreeMap::new();
    for MachineRequest { storage, sizes, .. } in requests {
        *needed_bytes.entry(storage).or_default() += sizes.disk_bytes() + sizes.data_bytes().unwrap_or_default();
    }
    let uses =
        needed_bytes.keys().map(|name| (*name, &["images"][..])).chain([(&*proxmox.uploads, &[IMAGE, SEED][..])]);
    let unusable = uses.filter_map(|(name, contents)| unusable_storage(host, &storages, name, contents));
    let small = storages.iter().filter_map(|storage| small_storage(host, storage, *needed_bytes.get(&*storage.name)?));
    Ok(old_release(host, &version).into_iter().chain(unusable).chain(small).collect())
}

fn old_release(host: &str, Version { release }: &Version) -> Option<Finding> {
    let (major, minor) = release.split_once('.')?;
    let (oldest_major, oldest_minor) = OLDEST_RELEASE;
    ((major.parse().ok()?, minor.parse().ok()?) < OLDEST_RELEASE).then(|| {
        let message = format!("{host} has Proxmox VE {release}, which accepts no upload of a disk image");
        finding(Severity::Error, message, &format!("upgrade it to {oldest_major}.{oldest_minor} or later"))
    })
}

fn unusable_storage(host: &str, storages: &[Storage], name: &str, contents: &[&str]) -> Option<Finding> {
    let Some(storage) = storages.iter().find(|storage| storage.name == name) else {
        let message = format!("{host} has no storage `{name}` that the token may use");
        return Some(finding(Severity::Error, message, "correct its name, or give the token its privileges there"));
    };
    let lacking: Vec<&str> =
        contents.iter().copied().filter(|kind| storage.content.split(',').all(|has| has != *kind)).collect();
    if !lacking.is_empty() {
        let message = format!("the storage `{name}` of {host} does not allow the content {}", lacking.join(" and "));
        let fix = format!("pvesm set {name} --content {},{}", storage.content, lacking.join(","));
        return Some(finding(Severity::Error, message, &fix));
    }
    let message = format!("the storage `{name}` of {host} is not active");
    (!storage.active.is_set()).then(|| finding(Severity::Error, message, "enable or repair it in Proxmox"))
}

/// Only a warning, because most kinds of storage take space only when a machine writes.
fn small_storage(host: &str, storage: &Storage, needed_bytes: u64) -> Option<Finding> {
    let free_bytes = storage.free_bytes.filter(|free| *free < needed_bytes && storage.active.is_set())?;
    let (name, free, needed) = (&storage.name, free_bytes >> 30, needed_bytes >> 30);
    let message = format!("the storage `{name}` of {host} has {free} GB free, and the new disks can take {needed} GB");
    Some(finding(Severity::Warning, message, "free some space, or choose smaller disks or another hypervisor"))
}

fn of_error(severity: Severity, error: &HypervisorError) -> Finding {
    finding(severity, error.to_string(), error.remedy())
}

fn finding(severity: Severity, message: String, fix: &str) -> Finding {
    Finding { subject: "cluster".to_owned(), check: "hypervisor".to_owned(), severity, message, fix: fix.to_owned() }
}
