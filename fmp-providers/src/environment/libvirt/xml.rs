//! Writes and reads libvirt's XML for [machines](https://libvirt.org/formatdomain.html) and for
//! [storage](https://libvirt.org/formatstorage.html).

use fmp_core::resource::MachineRequest;
use roxmltree::{Document, Node};

use crate::environment::hypervisor::NewVm;

/// Returns a machine without disks, with an empty CD drive.
///
/// The drive is on SCSI, since Debian's cloud kernel has no driver for SATA. The boot loader of some cloud images needs a graphics
/// card, and their kernel a serial port.
pub(super) fn domain(new: &NewVm<'_>) -> String {
    let NewVm { slot, uuid, mac, description, request, .. } = *new;
    // Nehalem is the oldest model with x86-64-v2, and the fastest of those to emulate.
    // Haswell is the oldest with x86-64-v3.
    let (kind, cpu) = if request.is_emulated && request.needs_x86_64_v3 {
        ("qemu", "<cpu mode='custom' check='none'><model>Haswell-noTSX</model></cpu>")
    } else if request.is_emulated {
        ("qemu", "<cpu mode='custom' check='none'><model>Nehalem</model></cpu>")
    } else {
        ("kvm", "<cpu mode='host-model'/>")
    };
    let (name, description) = (escape(&slot.name), escape(description));
    let (memory, cpus) = (request.sizes.memory_bytes(), request.sizes.cpus);
    let (drive, interface) = (drive(None), interface(request, mac));
    format!(
        "<domain type='{kind}'>
  <name>{name}</name>
  <uuid>{uuid}</uuid>
  <description>{description}</description>
  <memory unit='bytes'>{memory}</memory>
  <vcpu>{cpus}</vcpu>
  <os><type arch='x86_64' machine='q35'>hvm</type><boot dev='hd'/></os>
  <features><acpi/><apic/></features>
  {cpu}
  <clock offset='utc'/>
  <devices>
    <controller type='scsi' model='virtio-scsi'/>
    <controller type='usb' model='none'/>
    {drive}
    {interface}
    <serial type='pty'/>
    <video><model type='vga'/></video>
    <rng model='virtio'><backend model='random'>/dev/urandom</backend></rng>
  </devices>
</domain>
"
    )
}

/// Returns a disk. It is given by its path, since libvirt's rules for `AppArmor` don't cover disks that are given by their pool.
pub(super) fn disk(path: &str, target: &str, serial: &str) -> String {
    format!(
        "<disk type='file' device='disk'><driver name='qemu' type='qcow2' discard='unmap'/><source file='{}'/>\
         <target dev='{target}' bus='virtio'/><serial>{serial}</serial></disk>",
        escape(path)
    )
}

/// Returns the CD drive, with the image at `path` in it.
pub(super) fn drive(path: Option<&str>) -> String {
    let source = path.map(|path| format!("<source file='{}'/>", escape(path))).unwrap_or_default();
    format!(
        "<disk type='file' device='cdrom'><driver name='qemu' type='raw'/>{source}<target dev='sda' bus='scsi'/><readonly/></disk>"
    )
}

pub(super) fn interface(request: &MachineRequest, mac: &str) -> String {
    let vlan = request.vlan.map(|id| format!("<vlan><tag id='{id}'/></vlan>")).unwrap_or_default();
    let (mac, bridge) = (escape(mac), escape(&request.bridge));
    format!(
        "<interface type='bridge'><mac address='{mac}'/><source bridge='{bridge}'/>{vlan}<model type='virtio'/></interface>"
    )
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('\'', "&apos;")
}

/// What FMP reads from the XML of a machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Domain {
    pub(super) name: String,
    pub(super) uuid: String,
    pub(super) description: String,
    pub(super) cpus: Option<u32>,
    pub(super) memory_bytes: Option<u64>,
    pub(super) disks: Vec<Disk>,
}

/// A disk of a machine, or a CD drive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Disk {
    pub(super) serial: Option<String>,
    /// The path of the file. `None` for an empty drive, and for other kinds of storage.
    pub(super) path: Option<String>,
}

impl Domain {
    pub(super) fn disk(&self, serial: &str) -> Option<&Disk> {
        self.disks.iter().find(|disk| disk.serial.as_deref() == Some(serial))
    }
}

/// Reads the output of any number of `dumpxml`.
pub(super) fn domains(text: &str) -> Result<Vec<Domain>, String> {
    each(text, |domain| {
        let disks = child(domain, "devices")?.children().filter(|device| device.has_tag_name("disk"));
        let disk = |disk| Disk { serial: text_of(disk, "serial"), path: attribute(disk, "source", "file") };
        Some(Domain {
            name: text_of(domain, "name")?,
            uuid: text_of(domain, "uuid")?,
            description: text_of(domain, "description").unwrap_or_default(),
            cpus: number(domain, "vcpu"),
            // libvirt always prints the memory in KiB.
            memory_bytes: number(domain, "memory").map(|kib: u64| kib.saturating_mul(1024)),
            disks: disks.map(disk).collect(),
        })
    })
}

/// A file in a storage pool.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Volume {
    pub(super) path: String,
    /// The size of the disk in the file.
    pub(super) capacity_bytes: u64,
    pub(super) format: Option<String>,
}

/// Reads the output of any number of `vol-dumpxml`.
pub(super) fn volumes(text: &str) -> Result<Vec<Volume>, String> {
    each(text, |volume| {
        let target = child(volume, "target")?;
        let format = attribute(target, "format", "type");
        Some(Volume { path: text_of(target, "path")?, capacity_bytes: number(volume, "capacity")?, format })
    })
}

/// A storage pool.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Pool {
    pub(super) kind: String,
    pub(super) available_bytes: u64,
}

/// Reads the output of `pool-dumpxml`.
pub(super) fn pool(text: &str) -> Result<Pool, String> {
    let read = |pool: Node<'_, '_>| {
        Some(Pool { kind: pool.attribute("type")?.to_owned(), available_bytes: number(pool, "available")? })
    };
    each(text, read)?.pop().ok_or_else(|| "the answer is empty".to_owned())
}

fn each<T>(text: &str, read: impl Fn(Node<'_, '_>) -> Option<T>) -> Result<Vec<T>, String> {
    let text = format!("<all>{text}</all>");
    let document = Document::parse(&text).map_err(|error| format!("the answer is not XML: {error}"))?;
    let elements = document.root_element().children().filter(Node::is_element);
    elements
        .map(|element| read(element).ok_or_else(|| format!("a <{}> is incomplete", element.tag_name().name())))
        .collect()
}

fn child<'a, 'i>(parent: Node<'a, 'i>, name: &str) -> Option<Node<'a, 'i>> {
    parent.children().find(|child| child.has_tag_name(name))
}

fn text_of(parent: Node<'_, '_>, name: &str) -> Option<String> {
    child(parent, name)?.text().map(str::to_owned)
}

fn number<T: std::str::FromStr>(parent: Node<'_, '_>, name: &str) -> Option<T> {
    text_of(parent, name)?.parse().ok()
}

fn attribute(parent: Node<'_, '_>, name: &str, attribute: &str) -> Option<String> {
    child(parent, name)?.attribute(attribute).map(str::to_owned)
}
