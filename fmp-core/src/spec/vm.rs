//! `[environment.vm]` and `[nodes.NAME.vm]`: the virtual machines that hypervisors provision.

use std::{fmt::Write as _, net::Ipv4Addr, ops::Range};

use toml::{Spanned, de::DeValue};

use super::{
    decode::{Read, Section, Value, declare_keys},
    forms::{FILE, GATEWAY, HYPERVISOR, HYPERVISOR_NAME, SHA256, TEXT, addresses},
    hypervisors::{hypervisor, hypervisor_name},
    key::{Change, Key, Presence, Table, Type},
    problem::{Code, Problem},
    suggest::{self, closest},
    values,
};
use crate::{
    Digest, os,
    resource::{MachinePlace, MachineSizes},
};

/// The kinds of environments that have virtual machines, for messages.
pub(super) const KINDS: &str = "`libvirt` and `proxmox`";

/// What all virtual machines of a cluster have in common.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct VmSettings {
    /// The cloud image, as `file:PATH`.
    pub image: String,
    /// The digest of the image.
    pub sha256: Digest,
    /// The operating system of the image, if it is known: a word of [`os::System`].
    pub system: Option<&'static str>,
    /// Whether the processors are emulated, because the hypervisors have no KVM.
    pub is_emulated: bool,
    /// The hypervisors' bridge to the network of the machines.
    pub bridge: String,
    /// The VLAN tag of the machines' network interfaces.
    pub vlan: Option<u16>,
    /// The default gateway.
    pub gateway: Ipv4Addr,
    /// The prefix length of the machines' network.
    pub prefix: u8,
    /// The DNS servers.
    pub dns: Vec<Ipv4Addr>,
    /// The public keys that may log in, as `cluster.toml` has them: each is a key, or `file:PATH`.
    pub authorized_keys: Vec<String>,
    /// These keys as type and base64, or why they are not known. Files count after [`VmSettings::read_login_keys`].
    pub login_keys: Result<Vec<String>, String>,
}

/// The virtual machine of one node.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeVm {
    /// Where the machine is provisioned.
    pub place: MachinePlace,
    /// The machine's sizes, with defaults from `[environment.vm]` and from the profile.
    pub sizes: MachineSizes,
}

impl VmSettings {
    /// Sets [`login_keys`](Self::login_keys). `read` returns the text at `file:PATH`, or the end of a sentence about why it
    /// can't. Only new machines need the keys, so a problem with them holds up nothing else.
    pub fn read_login_keys(&mut self, read: impl Fn(&str) -> Result<String, String>) {
        let keys_of = |entry: &String| {
            if !entry.starts_with("file:") {
                return Ok(vec![entry.clone()]);
            }
            read(entry).and_then(|text| keys_in_file(&text)).map_err(|why| format!("{entry} {why}"))
        };
        let keys: Result<Vec<_>, String> = self.authorized_keys.iter().map(keys_of).collect();
        self.login_keys = keys.map(|keys| keys.concat());
    }

    pub(super) fn write_for_digest(&self, text: &mut String) {
        // A plan's steps contain the login keys themselves.
        let Self {
            image,
            sha256,
            system,
            is_emulated,
            bridge,
            vlan,
            gateway,
            prefix,
            dns,
            authorized_keys,
            login_keys: _,
        } = self;
        _ = writeln!(text, "vm image {sha256} {image}\nvm system {} {is_emulated}", system.unwrap_or("unknown"));
        _ = writeln!(text, "vm network {bridge} {} {gateway}/{prefix}", vlan.unwrap_or(0));
        dns.iter().for_each(|server| _ = writeln!(text, "vm dns {server}"));
        authorized_keys.iter().for_each(|key| _ = writeln!(text, "vm key {key}"));
    }
}

impl NodeVm {
    pub(super) fn write_for_digest(&self, text: &mut String) {
        let Self { place, sizes: MachineSizes { cpus, memory_gb, disk_gb, data_gb } } = self;
        _ = writeln!(text, "vm {place} {cpus} {memory_gb} {disk_gb} {}", data_gb.unwrap_or(0));
    }
}

pub(super) const ONLY_NEW_MACHINES: Change = Change::Free("only machines that are provisioned later get it");

const NOT_RESIZED: Change = Change::Free("FMP resizes no machine; `fmp doctor` names those that differ");

const CPUS: Key = Key {
    name: "cpus",
    takes: Type::Number { least: 1, most: 1024 },
    presence: Presence::Optional("what the profile requires of the node's role"),
    only_for: &[],
    example: "4",
    change: NOT_RESIZED,
    about: "The number of processors.",
};

const MEMORY: Key = Key {
    name: "memory-gb",
    takes: Type::Number { least: 1, most: 16_384 },
    example: "8",
    about: "The size of the memory, in GB of 2^30 bytes.",
    ..CPUS
};

const DISK: Key = Key {
    name: "disk-gb",
    takes: Type::Number { least: 1, most: 65_536 },
    example: "40",
    about: "The size of the disk with the operating system, in GB of 2^30 bytes.",
    ..CPUS
};

const DATA: Key = Key {
    name: "data-gb",
    presence: Presence::Optional("no data disk"),
    example: "200",
    change: Change::Free(
        "FMP adds and resizes no disk; a node waits until its machine has a disk with the serial number `fmp-data`",
    ),
    about: "The size of a work node's empty data disk, in GB of 2^30 bytes. `[storage]` says how it is used.",
    ..DISK
};

/// The largest number of DNS servers that the resolver of glibc uses.
const MOST_DNS_SERVERS: usize = 3;

/// The tables that every example with virtual machines begins with.
macro_rules! example {
    ($rest:literal) => {
        concat!(
            "[environment]\nkind = \"libvirt\"\nhosts = [\"kvm-1\"]\n\n[environment.vm]\n",
            "image = \"file:debian-13-genericcloud-amd64.qcow2\"\n",
            "sha256 = \"0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\"\n",
            "bridge = \"br0\"\ngateway = \"192.0.2.1/24\"\nauthorized-keys = \"file:admins.pub\"\n",
            $rest
        )
    };
}

pub(super) const SHARED: Table = Table {
    path: "environment.vm",
    required: false,
    about: "What all virtual machines have in common. It is required with `libvirt` and `proxmox`. A node's own table `vm` \
            can set other sizes.",
    example: example!(""),
    keys: SharedKeys::KEYS,
};

declare_keys! {
    /// The values in `[environment.vm]`.
    struct SharedKeys {
        #[read(value, values::file_reference)]
        image: String = Key {
            name: "image",
            takes: FILE,
            presence: Presence::Required,
            only_for: &[],
            example: "\"file:debian-13-genericcloud-amd64.qcow2\"",
            change: ONLY_NEW_MACHINES,
            about: "A cloud image in the format qcow2, with cloud-init. FMP uploads it from this computer.",
        },
        #[read(value, values::sha256)]
        sha256: Digest = Key {
            name: "sha256",
            takes: SHA256,
            presence: Presence::Required,
            only_for: &[],
            example: "\"0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\"",
            change: ONLY_NEW_MACHINES,
            about: "The image's digest, as `sha256sum` prints it.",
        },
        #[read(value, system)]
        system: &'static str = Key {
            name: "system",
            takes: TEXT,
            presence: Presence::Optional("the system that the image's file name contains"),
            only_for: &[],
            example: "\"ubuntu-24.04\"",
            change: ONLY_NEW_MACHINES,
            about: "The image's operating system. If FMP knows it, one plan has the machines and their packages. Otherwise \
                    the packages, and all that needs them, come with a second plan.",
        },
        #[read(value, values::switch)]
        is_emulated: bool = Key {
            name: "emulated",
            takes: Type::Switch,
            presence: Presence::Optional("`false`"),
            only_for: &[],
            example: "true",
            change: ONLY_NEW_MACHINES,
            about: "Whether processors are emulated, for trials on a hypervisor without KVM. FMP then waits longer for hosts.",
        },
        #[read(value, hypervisor_name)]
        bridge: String = Key {
            name: "bridge",
            takes: HYPERVISOR_NAME,
            presence: Presence::Required,
            only_for: &[],
            example: "\"br0\"",
            change: ONLY_NEW_MACHINES,
            about: "The bridge of each hypervisor that leads to the network of the nodes.",
        },
        #[read(number)]
        vlan: u16 = Key {
            name: "vlan",
            takes: Type::Number { least: 1, most: 4094 },
            presence: Presence::Optional("no tag"),
            only_for: &[],
            example: "20",
            change: ONLY_NEW_MACHINES,
            about: "The VLAN tag of the machines' network interfaces.",
        },
        #[read(value, gateway)]
        gateway: (Ipv4Addr, u8) = Key {
            name: "gateway",
            takes: GATEWAY,
            presence: Presence::Required,
            only_for: &[],
            example: "\"192.0.2.1/24\"",
            change: ONLY_NEW_MACHINES,
            about: "The default gateway, with the prefix length of the network. Every node's address is in this network.",
        },
        #[read(value, dns_servers)]
        dns: Vec<Ipv4Addr> = Key {
            name: "dns",
            takes: addresses(MOST_DNS_SERVERS),
            presence: Presence::Optional("the gateway"),
            only_for: &[],
            example: "[\"192.0.2.1\"]",
            change: ONLY_NEW_MACHINES,
            about: "The DNS servers of the machines.",
        },
        #[read(value, authorized_keys)]
        authorized_keys: Vec<String> = Key {
            name: "authorized-keys",
            takes: Type::Any,
            presence: Presence::Required,
            only_for: &[],
            example: "\"file:admins.pub\"",
            change: ONLY_NEW_MACHINES,
            about: "The public SSH keys that may log in as the node's `ssh.user`: a key, `file:PATH` with one key on each \
                    line, or a list of these. The key with which FMP logs in has to be among them.",
        },
        #[read(number)]
        cpus: u32 = CPUS,
        #[read(number)]
        memory_gb: u32 = MEMORY,
        #[read(number)]
        disk_gb: u32 = DISK,
        #[read(number)]
        data_gb: u32 = DATA,
    }
}

pub(super) const OF_NODE: Table = Table {
    path: "nodes.NAME.vm",
    required: false,
    about: "The node's virtual machine, with `libvirt` or `proxmox`. Sizes that are written here win over `[environment.vm]`.",
    example: example!("\n[nodes.work-1.vm]\nhost = \"kvm-1\"\nmemory-gb = 32\n"),
    keys: NodeVmKeys::KEYS,
};

declare_keys! {
    /// The values in `[nodes.NAME.vm]`.
    struct NodeVmKeys {
        #[read(value, hypervisor)]
        host: String = Key {
            name: "host",
            takes: HYPERVISOR,
            presence: Presence::Optional("the only one of libvirt's `hosts`; otherwise it is required"),
            only_for: &[],
            example: "\"kvm-1\"",
            change: Change::Free(
                "FMP moves no machine and makes no second one. With libvirt the node waits until its machine is there",
            ),
            about: "The hypervisor: one of `environment.hosts`, or the name of a node of Proxmox.",
        },
        #[read(number)]
        id: u32 = Key {
            name: "id",
            takes: Type::Number { least: 100, most: 999_999_999 },
            presence: Presence::Optional("none with libvirt; Proxmox requires it"),
            only_for: &[],
            example: "211",
            change: Change::Fixed {
                why: "FMP knows by the id that the machine exists",
                way: "rename its table to `[retired.NAME]`, apply, and write the node anew after that",
            },
            about: "The machine's id in Proxmox.",
        },
        #[read(number)]
        cpus: u32 = CPUS,
        #[read(number)]
        memory_gb: u32 = MEMORY,
        #[read(number)]
        disk_gb: u32 = DISK,
        #[read(number)]
        data_gb: u32 = DATA,
    }
}

/// `[environment.vm]` as `cluster.toml` contains it.
pub(super) struct RawVm {
    /// The table's place, if the file has the table.
    pub(super) place: Option<Range<usize>>,
    pub(super) keys: SharedKeys,
}

/// `[nodes.NAME.vm]` as `cluster.toml` contains it.
pub(super) struct RawNodeVm {
    /// The table's place, if the file has the table.
    pub(super) place: Option<Range<usize>>,
    pub(super) keys: NodeVmKeys,
    /// Whether the table has the key `host`, and the key `id`, right or wrong.
    pub(super) has_host: bool,
    pub(super) has_id: bool,
    /// The machine with all defaults, after the sections were compared.
    pub(super) resolved: Option<NodeVm>,
}

impl RawNodeVm {
    pub(super) fn decode(section: &Section<'_>) -> Self {
        let [has_host, has_id] = ["host", "id"].map(|name| section.entries().any(|(key, _)| *key.get_ref() == name));
        Self { place: section.place_as_table(), keys: NodeVmKeys::decode(section), has_host, has_id, resolved: None }
    }
}

impl RawVm {
    pub(super) fn decode(section: &Section<'_>) -> Self {
        Self { place: section.place_in_file(), keys: SharedKeys::decode(section) }
    }

    /// The settings with their defaults. `None` if a required value could not be read.
    pub(super) fn settings(&self) -> Option<VmSettings> {
        let keys = &self.keys;
        let (image, (gateway, prefix)) = (plain(keys.image.as_ref())?, plain(keys.gateway.as_ref())?);
        let mut settings = VmSettings {
            sha256: plain(keys.sha256.as_ref())?,
            system: plain(keys.system.as_ref()).or_else(|| system_in_name(&image)),
            image,
            is_emulated: plain(keys.is_emulated.as_ref()).unwrap_or(false),
            bridge: plain(keys.bridge.as_ref())?,
            vlan: plain(keys.vlan.as_ref()),
            gateway,
            prefix,
            dns: plain(keys.dns.as_ref()).unwrap_or_else(|| vec![gateway]),
            authorized_keys: plain(keys.authorized_keys.as_ref())?,
            login_keys: Ok(Vec::new()),
        };
        settings.read_login_keys(|_| Err("was not read".to_owned()));
        Some(settings)
    }
}

/// A value without its place.
pub(super) fn plain<T: Clone>(value: Option<&Spanned<T>>) -> Option<T> {
    value.map(|value| value.get_ref().clone())
}

/// The operating system that the name of an image contains, as `Rocky-9-GenericCloud.qcow2` does.
fn system_in_name(image: &str) -> Option<&'static str> {
    let name = image.rsplit(['/', ':']).next()?.to_ascii_lowercase();
    let is_named =
        |word: &&str| name.split_once(*word).is_some_and(|(_, rest)| !rest.starts_with(|c: char| c.is_ascii_digit()));
    os::systems().iter().map(|system| &*system.word).find(is_named)
}

fn system(value: &Value<'_>) -> Read<&'static str> {
    let word = values::text(value)?;
    let known = || os::systems().iter().map(|system| &*system.word);
    known().find(|known| *known == word).ok_or_else(|| {
        let label = suggest::label(closest(&word, known()));
        Problem::new(Code::BadName, format!("FMP knows no system `{word}`"), value.span(), &label)
            .help(format!("remove the key, or write one of: {}", known().collect::<Vec<_>>().join(", ")))
    })
}

fn gateway(value: &Value<'_>) -> Read<(Ipv4Addr, u8)> {
    let text = values::text(value)?;
    let parsed = text.split_once('/').and_then(|(address, prefix)| address.parse().ok().zip(prefix.parse().ok()));
    let is_usable = |(address, prefix): &(Ipv4Addr, u8)| !values::is_unusable(*address) && (8..=30).contains(prefix);
    parsed.filter(is_usable).ok_or_else(|| {
        Problem::new(Code::BadAddress, format!("`{text}` is not a gateway with a prefix"), value.span(), "")
            .help("write the gateway's IPv4 address, `/` and a prefix length from 8 to 30, such as `192.0.2.1/24`")
    })
}

fn dns_servers(value: &Value<'_>) -> Read<Vec<Ipv4Addr>> {
    let help = "write the nearest ones: hosts use no more";
    values::short_list(value, "servers", MOST_DNS_SERVERS, Code::BadAddress, help)?
        .iter()
        .map(values::address)
        .collect()
}

fn authorized_keys(value: &Value<'_>) -> Read<Vec<String>> {
    let entry = |value: &Value<'_>| {
        let text = values::text(value)?;
        if text.starts_with("file:") {
            return values::file_reference(value);
        }
        let help = "write `file:PATH`, or the line of a `.pub` file: `ssh-ed25519 AAAA…`";
        public_key(&text)
            .ok_or_else(|| Problem::new(Code::BadText, "this is not a public SSH key", value.span(), "").help(help))
    };
    match value.get_ref() {
        DeValue::Array(list) if list.is_empty() => Err(values::empty_list(value, Code::BadText)),
        DeValue::Array(list) => list.iter().map(entry).collect(),
        _ => Ok(vec![entry(value)?]),
    }
}

/// The keys in a file. The error never quotes the file, which may be a private key by mistake.
fn keys_in_file(text: &str) -> Result<Vec<String>, String> {
    let lines = text.lines().map(str::trim).zip(1..).filter(|(line, _)| !line.is_empty() && !line.starts_with('#'));
    let key = |(line, number): (&str, usize)| {
        public_key(line).ok_or_else(|| format!("has no public key without options in line {number}"))
    };
    let keys = lines.map(key).collect::<Result<Vec<_>, _>>()?;
    if keys.is_empty() { Err("has no key".to_owned()) } else { Ok(keys) }
}

/// The type and the base64 of the key in a line of a `.pub` file. A line with options is refused, since the key would have
/// more rights without them.
fn public_key(line: &str) -> Option<String> {
    let mut words = line.split_whitespace();
    let (kind, key) = words.next().zip(words.next())?;
    let has_only = |word: &str, signs: &str| word.chars().all(|c| c.is_ascii_alphanumeric() || signs.contains(c));
    let is_kind = ["ssh-", "ecdsa-sha2-", "sk-"].iter().any(|start| kind.starts_with(start)) && has_only(kind, "-@.");
    (is_kind && has_only(key, "+/=")).then(|| format!("{kind} {key}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_system_is_found_in_the_names_of_usual_images() {
        for (image, system) in [
            ("file:images/debian-13-genericcloud-amd64.qcow2", Some("debian-13")),
            ("file:Rocky-9-GenericCloud-Base.latest.x86_64.qcow2", Some("rocky-9")),
            ("file:ubuntu-24.04-server-cloudimg-amd64.img", Some("ubuntu-24.04")),
            ("file:debian-12/golden.qcow2", None),
            ("file:debian-130.qcow2", None),
        ] {
            assert_eq!(system_in_name(image), system, "{image}");
        }
    }

    #[test]
    fn a_file_of_keys_has_only_plain_public_keys() {
        let key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAA";
        assert_eq!(keys_in_file(&format!("# admins\r\n\r\n{key} a: \"b\"\r\n{key}")), Ok(vec![key.to_owned(); 2]));
        assert_eq!(keys_in_file("# none yet\n"), Err("has no key".to_owned()));
        for line in [format!("from=\"192.0.2.0/24\" {key}"), "-----BEGIN canary".to_owned()] {
            assert_eq!(keys_in_file(&line), Err("has no public key without options in line 1".to_owned()));
        }
    }
}
