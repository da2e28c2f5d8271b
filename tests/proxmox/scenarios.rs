//! What FMP does when something happens to a Proxmox cluster. `tests/fakepve.rs` runs these tests against fakepve, and
//! `tests/machines.rs` against a recording of that run.

use std::{collections::BTreeMap, fs, net::TcpListener};

use fmp::{
    core::{
        Digest, Secret, Severity,
        resource::MachineRequest,
        spec::{HypervisorApi, Spec},
    },
    exec::provider::Power,
    providers::environment::{
        Proxmox,
        hypervisor::{Absence, Hypervisor as _, HypervisorError, Image, NewVm, Slot, Vm},
    },
};
use tempfile::TempDir;

use crate::{
    pve::Pve,
    support::{node, parsed},
};

pub(crate) const TOKEN: &str = "fmp@pve!fmp=canary-of-the-token";
pub(crate) const BLIND_TOKEN: &str = "blind@pve!fmp=canary-of-the-token";

/// The node, the hypervisor and the id of a machine.
type Place = (&'static str, &'static str, u32);
pub(crate) const MAIN_1: Place = ("main-1", "pve1", 211);
const MAIN_2: Place = ("main-2", "pve2", 212);
const MAIN_3: Place = ("main-3", "pve1", 213);

/// The header of an image in the format qcow2, with a disk of 1 GiB.
pub(crate) const IMAGE: &[u8; 32] = b"QFI\xfb\0\0\0\x03\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x40\0\0\0";
const MAC: &str = "02:00:00:00:02:11";

pub(crate) fn cluster_file(ports: &[u16]) -> String {
    let urls: Vec<String> = ports.iter().map(|port| format!("https://localhost:{port}")).collect();
    include_str!("../../fixtures/proxmox/cluster.toml")
        .replace("[\"https://pve1:8006\"]", &format!("{urls:?}"))
        .replace(&"0".repeat(64), &Digest::of(IMAGE).hex())
}

pub(crate) fn proxmox(pve: &Pve) -> Proxmox {
    proxmox_with(&[pve.port], &pve.ca, TOKEN)
}

fn proxmox_with(ports: &[u16], ca: &str, token: &str) -> Proxmox {
    let spec = parsed(&cluster_file(ports));
    let HypervisorApi::Proxmox(settings) = &spec.hypervisors.unwrap().api else { panic!("this is not Proxmox") };
    Proxmox::new(settings, &|reference| Ok(Secret::new(if reference == "file:ca.pem" { ca } else { token })))
}

pub(crate) fn request(name: &str) -> MachineRequest {
    let spec: Spec = parsed(&cluster_file(&[8006]));
    spec.machine_request(&spec.nodes[&node(name)]).unwrap()
}

pub(crate) fn image() -> (TempDir, Image) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("debian-13.qcow2");
    fs::write(&path, IMAGE).unwrap();
    (folder, Image::new(path, Digest::of(IMAGE)))
}

fn slot((name, host, id): Place) -> Slot {
    Slot::new("lab", &node(name), host, Some(id))
}

pub(crate) async fn listed(proxmox: &Proxmox, place: Place) -> Option<Vm> {
    let slot = slot(place);
    let listing = proxmox.list(std::slice::from_ref(&slot)).await;
    listing.machines.into_iter().find(|vm| vm.id == slot.id || vm.name == slot.name)
}

pub(crate) async fn absence(proxmox: &Proxmox, place: Place) -> Result<Absence, HypervisorError> {
    proxmox.prove_absence(&slot(place), &proxmox.list(&[slot(place)]).await).await
}

async fn why_not_absent(proxmox: &Proxmox, place: Place) -> String {
    absence(proxmox, place).await.unwrap_err().to_string()
}

pub(crate) async fn create(proxmox: &Proxmox, image: &Image) -> Result<(), HypervisorError> {
    let (slot, request, uuid) = (&slot(MAIN_1), &request("main-1"), "00000000-0000-4000-8000-000000000211");
    proxmox.create(&NewVm { slot, uuid, mac: MAC, description: "first\nstage", request, image }).await
}

#[tokio::test]
async fn a_machine_is_created_booted_and_deleted() {
    let pve = Pve::start("life");
    let (proxmox, (_folder, image)) = (proxmox(&pve), image());
    create(&proxmox, &image).await.unwrap();
    let mut vm = listed(&proxmox, MAIN_1).await.unwrap();
    assert_eq!((vm.is_running, vm.may_restart, vm.cpus, vm.memory_bytes), (Some(false), false, Some(2), Some(4 << 30)));
    proxmox.insert_seed(&vm, &Secret::new("seed")).await.unwrap();
    proxmox.equip(&vm, &request("main-1"), &image, MAC).await.unwrap();
    proxmox.power(&vm, Power::On).await.unwrap();
    proxmox.describe(&vm, "second stage").await.unwrap();
    vm = listed(&proxmox, MAIN_1).await.unwrap();
    assert_eq!((vm.is_running, vm.may_restart, vm.description.trim()), (Some(true), true, "second stage"));
    for _ in 0..2 {
        proxmox.remove_seed(&vm).await.unwrap();
        proxmox.power(&vm, Power::Off).await.unwrap();
    }
    assert!(listed(&proxmox, MAIN_1).await.is_some_and(|vm| vm.is_running == Some(false) && !vm.may_restart));
    proxmox.delete(&vm).await.unwrap();
    assert_eq!(absence(&proxmox, MAIN_1).await, Ok(Absence::Everywhere));
    let times = |call: &str| pve.changes().iter().filter(|change| change.contains(call)).count();
    assert_eq!([times("/resize"), times("/status/stop"), times("/content/")], [1, 1, 1]);
}

#[tokio::test]
async fn a_reused_id_is_never_changed() {
    let pve = Pve::start("reused-id");
    let (proxmox, (_folder, image)) = (proxmox(&pve), image());
    pve.cause("machine 211 lab-main-1 pve1 ours");
    let vm = listed(&proxmox, MAIN_1).await.unwrap();
    pve.cause("remove 211");
    pve.cause("machine 211 database pve1 theirs");
    let changed = Err(HypervisorError::Changed { machine: "lab-main-1".to_owned() });
    assert_eq!(proxmox.describe(&vm, "ours again").await, changed);
    assert_eq!(proxmox.equip(&vm, &request("main-1"), &image, MAC).await, changed);
    assert_eq!(proxmox.insert_seed(&vm, &Secret::new("seed")).await, changed);
    assert_eq!(proxmox.remove_seed(&vm).await, changed);
    assert_eq!(proxmox.power(&vm, Power::Off).await, changed);
    assert_eq!(proxmox.delete(&vm).await, changed);
    assert_eq!(pve.changes(), [""; 0]);
    assert!(
        why_not_absent(&proxmox, MAIN_1)
            .await
            .starts_with("the id 211 on pve1 belongs to a machine that FMP did not make")
    );
    assert!(create(&proxmox, &image).await.unwrap_err().to_string().contains("VM 211 already exists"));
    pve.cause("container 213");
    assert!(matches!(absence(&proxmox, MAIN_3).await, Err(HypervisorError::Taken { .. })));
}

#[tokio::test]
async fn an_offline_node_blocks_only_its_own_machines() {
    let pve = Pve::start("offline-node");
    let proxmox = proxmox(&pve);
    ["machine 211 lab-main-1 pve1 ours", "machine 212 lab-main-2 pve2 ours", "offline pve2"]
        .into_iter()
        .for_each(|fault| pve.cause(fault));
    assert_eq!(listed(&proxmox, MAIN_1).await.unwrap().disk_bytes, Some(3 << 30));
    assert_eq!(absence(&proxmox, MAIN_3).await, Ok(Absence::Everywhere));
    // The machine may have been migrated there, or `cluster.toml` may have another id for it by now.
    for place in [MAIN_2, ("main-2", "pve1", 212), ("main-2", "pve1", 299)] {
        assert_eq!(listed(&proxmox, place).await, None);
        assert_eq!(
            why_not_absent(&proxmox, place).await,
            "the hypervisor pve2 does not answer: its cluster reports it as offline"
        );
    }
    assert!(
        why_not_absent(&proxmox, ("main-3", "pve9", 213)).await.ends_with("no node with this name, only pve1, pve2")
    );
}

#[tokio::test]
async fn a_token_that_sees_nothing_proves_no_absence() {
    let pve = Pve::start("blind-token");
    let blind = proxmox_with(&[pve.port], &pve.ca, BLIND_TOKEN);
    pve.cause("machine 211 lab-main-1 pve1 ours");
    assert_eq!(listed(&blind, MAIN_1).await, None);
    assert!(why_not_absent(&blind, MAIN_1).await.ends_with("a machine has the id 211, and the token can't see it"));
    let why = create(&blind, &image().1).await.unwrap_err();
    assert!(
        matches!(why, HypervisorError::NoAccess { .. }) && why.to_string().contains("Permission check failed"),
        "{why}"
    );
}

#[tokio::test]
async fn wrong_credentials_are_named() {
    let pve = Pve::start("wrong-token");
    let why = async |ca, token| why_not_absent(&proxmox_with(&[pve.port], ca, token), MAIN_1).await;
    assert!(why(&pve.ca, "fmp@pve!fmp=mistyped").await.ends_with("Proxmox does not accept the token"));
    assert!(why(&pve.ca, "only-the-secret").await.ends_with("does not have the form USER@REALM!NAME=SECRET"));
    assert!(why("no PEM", TOKEN).await.ends_with("has no certificate in PEM"));
}

#[tokio::test]
async fn a_silent_url_is_passed_over_and_a_cluster_without_quorum_proves_nothing() {
    let (pve, silent) = (Pve::start("no-quorum"), TcpListener::bind("127.0.0.1:0").unwrap());
    let two_urls = proxmox_with(&[silent.local_addr().unwrap().port(), pve.port], &pve.ca, TOKEN);
    assert_eq!(absence(&two_urls, MAIN_1).await, Ok(Absence::Everywhere));
    pve.cause("lose_quorum");
    assert!(why_not_absent(&proxmox(&pve), MAIN_1).await.ends_with("has no quorum"));
}

#[tokio::test]
async fn a_failed_task_is_an_error_and_the_next_attempt_continues() {
    let pve = Pve::start("failed-task");
    let (proxmox, (_folder, image)) = (proxmox(&pve), image());
    create(&proxmox, &image).await.unwrap();
    let vm = listed(&proxmox, MAIN_1).await.unwrap();
    pve.cause("attribute 211 start_error bridge 'vmbr0' does not exist");
    let why = proxmox.power(&vm, Power::On).await.unwrap_err().to_string();
    assert_eq!(why, "starting lab-main-1 on pve1 failed: bridge 'vmbr0' does not exist");
    pve.cause("attribute 211 start_error");
    proxmox.power(&vm, Power::On).await.unwrap();
    pve.cause("attribute 211 lock backup");
    assert!(matches!(proxmox.power(&vm, Power::Off).await, Err(HypervisorError::Busy { .. })));
}

#[tokio::test]
async fn a_full_storage_is_named() {
    let pve = Pve::start("full-storage");
    let proxmox = proxmox(&pve);
    ["machine 212 lab-main-2 pve2 ours", "space fmp-files 1", "space local-lvm 1"]
        .into_iter()
        .for_each(|fault| pve.cause(fault));
    let error = proxmox.insert_seed(&listed(&proxmox, MAIN_2).await.unwrap(), &Secret::new("seed")).await.unwrap_err();
    assert!(error.to_string().starts_with("the storage `fmp-files` of pve2 is full: "), "{error}");
    let (slot, request, image) = (&slot(("work-1", "pve1", 221)), &request("work-1"), &image().1);
    let uuid = "00000000-0000-4000-8000-000000000221";
    let error = proxmox.create(&NewVm { slot, uuid, mac: MAC, description: "new", request, image }).await.unwrap_err();
    assert!(error.to_string().starts_with("the storage `local-lvm` of pve1 is full: "), "{error}");
}

/// fakepve refuses the upload of an image, which Proxmox accepts. So this shows only when FMP tries it.
#[tokio::test]
async fn an_image_is_uploaded_if_the_storage_lacks_it_or_has_a_part() {
    let pve = Pve::start("image");
    let (proxmox, (_folder, image)) = (proxmox(&pve), image());
    for (stored_bytes, uploads) in [(None, 1), (Some(7), 2), (Some(IMAGE.len()), 2)] {
        stored_bytes.iter().for_each(|bytes| pve.cause(&format!("image {} {bytes}", image.file_name())));
        assert_eq!(proxmox.store_image("pve1", &image).await.is_ok(), stored_bytes == Some(IMAGE.len()));
        assert_eq!(pve.changes().len(), uploads);
    }
    proxmox.store_image("pve1", &Image::new("missing.qcow2".into(), image.sha256())).await.unwrap();
}

#[tokio::test]
async fn a_machine_under_high_availability_may_restart() {
    let pve = Pve::start("high-availability");
    let proxmox = proxmox(&pve);
    ["machine 211 lab-main-1 pve2 ours", "attribute 211 ha_state started"]
        .into_iter()
        .for_each(|fault| pve.cause(fault));
    proxmox.power(&listed(&proxmox, MAIN_1).await.unwrap(), Power::Off).await.unwrap();
    let vm = listed(&proxmox, MAIN_1).await.unwrap();
    assert_eq!((&*vm.host, vm.is_running, vm.may_restart), ("pve2", Some(false), true));
}

#[tokio::test]
async fn a_disk_that_a_person_added_is_not_deleted() {
    let pve = Pve::start("added-disk");
    let proxmox = proxmox(&pve);
    ["machine 211 lab-main-1 pve1 ours", "config 211 unused0 local-lvm:vm-211-disk-1"]
        .into_iter()
        .for_each(|fault| pve.cause(fault));
    let why = proxmox.delete(&listed(&proxmox, MAIN_1).await.unwrap()).await.unwrap_err().to_string();
    assert!(why.contains("disks that FMP has not made (unused0)") && pve.changes().is_empty(), "{why}");
}

#[tokio::test]
async fn a_deletion_also_ends_the_jobs_of_the_id() {
    let pve = Pve::start("deletion");
    let proxmox = proxmox(&pve);
    ["machine 211 lab-main-1 pve1 ours", "attribute 211 status stopped"].into_iter().for_each(|fault| pve.cause(fault));
    proxmox.delete(&listed(&proxmox, MAIN_1).await.unwrap()).await.unwrap();
    assert_eq!(pve.changes(), ["DELETE /api2/json/nodes/pve1/qemu/211?purge=1"]);
}

#[tokio::test]
async fn the_check_names_storages_and_nodes_that_can_not_take_a_machine() {
    let pve = Pve::start("check");
    let proxmox = proxmox(&pve);
    let mut missing: BTreeMap<_, _> = ["main-1", "main-2"].map(|name| (node(name), request(name))).into();
    assert_eq!(proxmox.check(&missing).await, []);
    ["offline pve2", "space local-lvm 1073741824"].into_iter().for_each(|fault| pve.cause(fault));
    let mut mistaken = request("main-3");
    "fmp-files".clone_into(&mut mistaken.storage);
    missing.insert(node("main-3"), mistaken);
    let found: Vec<_> =
        proxmox.check(&missing).await.into_iter().map(|finding| (finding.severity, finding.message)).collect();
    let expected = [
        (Severity::Error, "the storage `fmp-files` of pve1 does not allow the content images"),
        (Severity::Warning, "the storage `local-lvm` of pve1 has 1 GB free, and the new disks can take 20 GB"),
        (Severity::Error, "the hypervisor pve2 does not answer: its cluster reports it as offline"),
    ];
    assert_eq!(found, expected.map(|(severity, message)| (severity, message.to_owned())));
}
