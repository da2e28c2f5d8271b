//! The configuration of a machine, as Proxmox reads and writes it (qm.conf(5)). Nothing here sends a request.

use std::collections::BTreeMap;

use fmp_core::resource::{DATA_DISK_SERIAL, MachineRequest};
use serde::Deserialize;
use serde_json::Value;

use super::api::Parameters;
use crate::environment::hypervisor::{NewVm, SYSTEM_SERIAL};

/// The keys of the drives that FMP makes.
pub(super) const SYSTEM_DISK: &str = "virtio0";
pub(super) const DATA_DISK: &str = "virtio1";
pub(super) const SEED_DRIVE: &str = "scsi0";

/// The value for a CD drive without a medium.
pub(super) const EMPTY_DRIVE: &str = "none,media=cdrom";

/// The keys of drives, without their numbers. A detached disk is `unused`.
const DRIVES: [&str; 5] = ["ide", "sata", "scsi", "virtio", "unused"];

/// The settings that FMP gives every new machine and never changes.
const FIXED: [(&str, &str); 6] = [
    ("ostype", "l26"),
    // The kernel of Debian's cloud images finds no CD drive on SATA.
    ("scsihw", "virtio-scsi-single"),
    (SEED_DRIVE, EMPTY_DRIVE),
    // Without a serial port, Debian's cloud images can panic when they enlarge their root.
    ("serial0", "socket"),
    ("boot", "order=virtio0"),
    ("onboot", "0"),
];

/// The current configuration of a machine.
#[derive(Debug, Default, Deserialize)]
pub(super) struct Config(BTreeMap<String, Value>);

impl Config {
    /// The value of a key. Proxmox sends some numbers as texts.
    pub(super) fn text(&self, key: &str) -> Option<String> {
        match self.0.get(key)? {
            Value::String(text) => Some(text.clone()),
            Value::Number(number) => Some(number.to_string()),
            _ => None,
        }
    }

    /// One property of a value like `VOLUME,name=value,…`.
    fn property(&self, key: &str, name: &str) -> Option<String> {
        self.text(key)?.split(',').find_map(|part| part.strip_prefix(name)?.strip_prefix('=')).map(str::to_owned)
    }

    pub(super) fn uuid(&self) -> String {
        self.property("smbios1", "uuid").unwrap_or_default().to_lowercase()
    }

    /// Whether the description is `expected`. Proxmox stores it as lines of comments, and may add a line break.
    pub(super) fn has_description(&self, expected: &str) -> bool {
        let lines =
            |text: &str| -> Vec<String> { text.trim_end().lines().map(|line| line.trim_end().to_owned()).collect() };
        lines(&self.text("description").unwrap_or_default()) == lines(expected)
    }

    pub(super) fn starts_with_host(&self) -> bool {
        self.text("onboot").as_deref() == Some("1")
    }

    pub(super) fn disk_bytes(&self, drive: &str) -> Option<u64> {
        bytes_of(&self.property(drive, "size")?)
    }

    /// The drives that a person has added, and whose disks Proxmox would delete with the machine `id`.
    pub(super) fn added_disks(&self, id: &str) -> Vec<&str> {
        let is_drive = |key: &&str| DRIVES.contains(&key.trim_end_matches(|letter: char| letter.is_ascii_digit()));
        let is_owned = |key: &&str| self.text(key).is_some_and(|value| value.contains(&format!("vm-{id}-")));
        let is_made_by_fmp = |key: &str| {
            self.property(key, "serial").is_some_and(|serial| [SYSTEM_SERIAL, DATA_DISK_SERIAL].contains(&&*serial))
        };
        self.0.keys().map(String::as_str).filter(is_drive).filter(is_owned).filter(|key| !is_made_by_fmp(key)).collect()
    }

    /// The parameters that give a machine its sizes, its network, and the disks that it lacks. `image` is a volume.
    pub(super) fn equipment(&self, request: &MachineRequest, image: &str, mac: &str) -> Parameters {
        let MachineRequest { sizes, storage, bridge, vlan, .. } = request;
        let tag = vlan.map(|vlan| format!(",tag={vlan}")).unwrap_or_default();
        let mut parameters = vec![
            ("cores", sizes.cpus.to_string()),
            ("memory", (sizes.memory_bytes() >> 20).to_string()),
            ("net0", format!("virtio={},bridge={bridge}{tag}", mac.to_uppercase())),
        ];
        // The size of an imported disk has to be 0. The disk gets the size of the image.
        let system = (SYSTEM_DISK, format!("{storage}:0,import-from={image},discard=on,serial={SYSTEM_SERIAL}"));
        let data = sizes.data_gb.map(|gb| (DATA_DISK, format!("{storage}:{gb},discard=on,serial={DATA_DISK_SERIAL}")));
        parameters.extend([system].into_iter().chain(data).filter(|(drive, _)| !self.0.contains_key(*drive)));
        parameters
    }
}

/// The parameters that create a machine, except for its id and its pool.
pub(super) fn creation(new: &NewVm<'_>, image: &str) -> Parameters {
    // The default of the API, `kvm64`, lacks instructions that Enterprise Linux 9 needs. The web interface has `x86-64-v2-AES`.
    let cpu = if new.request.needs_x86_64_v3 { "x86-64-v3" } else { "x86-64-v2-AES" };
    let mut parameters = vec![
        ("name", new.slot.name.clone()),
        ("description", new.description.to_owned()),
        ("smbios1", format!("uuid={}", new.uuid)),
        ("cpu", cpu.to_owned()),
    ];
    parameters.extend(FIXED.map(|(key, value)| (key, value.to_owned())));
    parameters.extend(Config::default().equipment(new.request, image, new.mac));
    parameters
}

/// Reads a size like `32G`. Proxmox writes the largest unit that gives a whole number.
fn bytes_of(size: &str) -> Option<u64> {
    let units = [('K', 10), ('M', 20), ('G', 30), ('T', 40)];
    let with_unit = units.into_iter().find_map(|(unit, bits)| Some((size.strip_suffix(unit)?, bits)));
    let (number, bits) = with_unit.unwrap_or((size, 0));
    number.parse::<u64>().ok()?.checked_mul(1 << bits)
}
