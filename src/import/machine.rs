//! A machine of an import, and the words that other tools and people use for its values.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    net::Ipv4Addr,
};

use fmp_core::{NodeName, node::Role, text};
use miette::miette;

use super::FORMATS;

/// A value of a node's table that an import can write. The order is that of the keys in a new table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Field {
    Role,
    Address,
    Workloads,
    Host,
    Port,
    User,
    HostKey,
    Identity,
    Jump,
    Disk,
    Hypervisor,
    VmId,
    BmcUrl,
    BmcUser,
    BmcPassword,
    BmcFingerprint,
}

/// The headings of the column with names, the clearest first.
const NAME_HEADINGS: &[&str] =
    &["name", "node", "nodename", "hostname", "vmname", "servername", "fqdn", "server", "machine", "vm", "host"];

/// The headings of each field, the clearest first.
const HEADINGS: &[(Field, &[&str])] = &[
    (Field::Role, &["role", "noderole", "roles"]),
    (Field::Address, &["address", "ip", "ipaddress", "ipv4", "ipv4address", "privateip", "internalip"]),
    (Field::Workloads, &["workloads"]),
    (Field::Host, &["sshhost"]),
    (Field::Port, &["sshport", "port"]),
    (Field::User, &["sshuser", "user", "username"]),
    (Field::HostKey, &["sshhostkey", "hostkey"]),
    (Field::Identity, &["sshidentity", "identity"]),
    (Field::Jump, &["sshjump", "jump"]),
    (Field::Disk, &["storagedisk"]),
    (Field::Hypervisor, &["vmhost", "hypervisor"]),
    (Field::VmId, &["vmid"]),
    (Field::BmcUrl, &["bmcurl"]),
    (Field::BmcUser, &["bmcuser"]),
    (Field::BmcPassword, &["bmcpassword"]),
    (Field::BmcFingerprint, &["bmcfingerprint"]),
];

/// What other installers call the roles. Kubespray's groups are among them.
const ROLE_WORDS: &[(Role, &[&str])] = &[
    (Role::Main, &["main", "master", "controlplane", "controller", "cp", "kubecontrolplane", "kubemaster"]),
    (Role::Work, &["work", "worker", "node", "kubenode"]),
    (Role::Images, &["images"]),
];

impl Field {
    /// The keys that lead from a node's table to the value.
    pub(super) const fn path(self) -> &'static [&'static str] {
        match self {
            Self::Role => &["role"],
            Self::Address => &["address"],
            Self::Workloads => &["workloads"],
            Self::Host => &["ssh", "host"],
            Self::Port => &["ssh", "port"],
            Self::User => &["ssh", "user"],
            Self::HostKey => &["ssh", "host-key"],
            Self::Identity => &["ssh", "identity"],
            Self::Jump => &["ssh", "jump"],
            Self::Disk => &["storage", "disk"],
            Self::Hypervisor => &["vm", "host"],
            Self::VmId => &["vm", "id"],
            Self::BmcUrl => &["bmc", "url"],
            Self::BmcUser => &["bmc", "user"],
            Self::BmcPassword => &["bmc", "password"],
            Self::BmcFingerprint => &["bmc", "fingerprint"],
        }
    }

    /// Whether `cluster.toml` has this key with this `environment.kind`.
    fn is_used_with(self, kind: &str) -> bool {
        match self.path() {
            ["vm", "id"] => kind == "proxmox",
            ["vm", ..] => kind == "proxmox" || kind == "libvirt",
            ["bmc", ..] => kind == "ssh",
            _ => true,
        }
    }

    /// Converts a value of the input into that of `cluster.toml`. The reader of `cluster.toml` checks the rest.
    fn value(self, written: &str) -> Result<Setting, String> {
        let is_reference = written.starts_with("env:") || written.starts_with("file:");
        match self {
            Self::Address => {
                // OpenTofu's providers and network plans add the length of the prefix.
                let address = written.split_once('/').map_or(written, |(address, _)| address);
                let address = address.parse::<Ipv4Addr>().map_err(|_| refusal(written, "one IPv4 address"))?;
                Ok(Setting::Text(address.to_string()))
            }
            Self::Workloads => match written.to_ascii_lowercase().as_str() {
                "true" | "yes" | "y" | "x" | "1" => Ok(Setting::Switch(true)),
                "false" | "no" | "n" | "0" => Ok(Setting::Switch(false)),
                _ => Err(refusal(written, "`true` or `false`")),
            },
            Self::Port | Self::VmId => {
                whole_number(written).map(Setting::Number).ok_or_else(|| refusal(written, "a whole number"))
            }
            Self::BmcPassword if !is_reference => {
                Err("the password of the BMC has to be `env:NAME` or `file:PATH`, not the password itself".to_owned())
            }
            // The value is not shown, because it may be the key itself.
            Self::Identity if written.contains(['\n', '=']) || written.contains("PRIVATE KEY") => {
                Err("the identity has to be the path of a key, not the key".to_owned())
            }
            Self::Identity if !is_reference => Ok(Setting::Text(format!("file:{written}"))),
            _ => Ok(Setting::Text(written.to_owned())),
        }
    }
}

fn refusal(written: &str, wanted: &str) -> String {
    let hint = text::lookalike(written).map(|hint| format!(": {hint}")).unwrap_or_default();
    format!("`{}` is not {wanted}{hint}", written.escape_debug())
}

/// Reads a number as spreadsheets format it: `2222`, `2222.00`, `2,222` or `2 222`.
fn whole_number(written: &str) -> Option<i64> {
    let whole = [".0", ".00", ",0", ",00"].iter().find_map(|zeros| written.strip_suffix(zeros)).unwrap_or(written);
    let groups: Vec<&str> = whole.split(|c: char| c.is_whitespace() || ".,'".contains(c)).collect();
    groups[1..].iter().all(|group| group.len() == 3).then(|| groups.concat().parse().ok())?
}

/// A value of `cluster.toml`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Setting {
    Text(String),
    Number(i64),
    Switch(bool),
}

/// One machine of the input.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Machine {
    /// Where the input has the machine, for messages: `line 4`, or its name there.
    pub(super) place: String,
    pub(super) name: NodeName,
    pub(super) values: BTreeMap<Field, Setting>,
}

impl Machine {
    /// A machine without values. A name with dots, such as `Node_1.example.org`, gives the node its first label: `node-1`.
    pub(super) fn new(place: String, written: &str) -> miette::Result<Self> {
        let label = match written.parse::<Ipv4Addr>() {
            Ok(_) => format!("node-{}", written.replace('.', "-")),
            Err(_) => written.split('.').next().unwrap_or_default().to_ascii_lowercase().replace(['_', ' '], "-"),
        };
        let wanted = "a node's name, which has at most 63 letters, digits and `-`";
        let name = label.parse().map_err(|_| miette!("{place}: {}", refusal(written, wanted)))?;
        Ok(Self { place, name, values: BTreeMap::new() })
    }

    pub(super) fn set(&mut self, field: Field, written: &str) -> miette::Result<()> {
        let value = field.value(written).map_err(|why| miette!("{}: {why}", self.place))?;
        self.values.insert(field, value);
        Ok(())
    }

    /// Sets the role. A machine that is both a main and a work node becomes a main that takes workloads.
    pub(super) fn set_roles(&mut self, roles: &[Role]) {
        let Some(role) = roles.iter().min() else { return };
        self.values.insert(Field::Role, Setting::Text(role.as_str().to_owned()));
        if *role == Role::Main && roles.contains(&Role::Work) {
            self.values.insert(Field::Workloads, Setting::Switch(true));
        }
    }

    pub(super) fn text(&self, field: Field) -> Option<&str> {
        if let Setting::Text(text) = self.values.get(&field)? { Some(text) } else { None }
    }
}

/// A heading or a word without what people write differently: `IP Address` and `ip_address` are equal.
fn plain(word: &str) -> String {
    word.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// The role that a word names, in the singular or the plural.
pub(super) fn role(word: &str) -> Option<Role> {
    let word = plain(word);
    let is_meant =
        |known: &&str| word.strip_prefix(known).is_some_and(|rest| ["", "s", "node", "nodes"].contains(&rest));
    ROLE_WORDS.iter().find(|(_, words)| words.iter().any(is_meant)).map(|(role, _)| *role)
}

/// Which column of a table has which value.
#[derive(Debug)]
pub(super) struct Columns {
    name: usize,
    fields: BTreeMap<Field, usize>,
    headings: Vec<String>,
}

impl Columns {
    /// Returns `None` if no heading means the name, or none means another value.
    pub(super) fn find(headings: Vec<String>) -> Option<Self> {
        let words: Vec<String> = headings.iter().map(|heading| plain(heading)).collect();
        let column = |known: &[&str]| known.iter().find_map(|known| words.iter().position(|word| word == known));
        let fields: BTreeMap<Field, usize> =
            HEADINGS.iter().filter_map(|(field, known)| Some((*field, column(known)?))).collect();
        Some(Self { name: column(NAME_HEADINGS)?, fields, headings }).filter(|found| !found.fields.is_empty())
    }

    /// Notes the headings that mean nothing to FMP.
    ///
    /// # Errors
    /// Two columns have the heading of one value.
    fn check(&self, notes: &mut Vec<String>) -> miette::Result<()> {
        let used: Vec<usize> = self.fields.values().copied().chain([self.name]).collect();
        let others = self.headings.iter().enumerate().filter(|(at, heading)| !used.contains(at) && !heading.is_empty());
        let others: Vec<&str> = others.map(|(_, heading)| heading.as_str()).collect();
        if let Some(twin) = others.iter().find(|other| used.iter().any(|at| plain(&self.headings[*at]) == plain(other)))
        {
            return Err(miette!(help = "rename or delete one of them", "two columns are called `{twin}`"));
        }
        if !others.is_empty() {
            notes.push(format!("not imported: {}", others.join(", ")));
        }
        Ok(())
    }

    /// Whether a row repeats the headings, as on each page of a printed list.
    pub(super) fn are(&self, cells: &[String]) -> bool {
        cells.get(self.name) == self.headings.get(self.name)
    }
}

/// All machines of an input.
#[derive(Debug, Default)]
pub(super) struct Inventory {
    pub(super) machines: Vec<Machine>,
    pub(super) notes: Vec<String>,
}

impl Inventory {
    /// Reads the rows of a table, each with its place in the input. An empty cell is a value that the input lacks.
    pub(super) fn of_table(columns: &Columns, rows: Vec<(String, Vec<String>)>) -> miette::Result<Self> {
        let mut inventory = Self::default();
        columns.check(&mut inventory.notes)?;
        for (place, cells) in rows {
            inventory.add_row(columns, place, &cells)?;
        }
        Ok(inventory)
    }

    fn add_row(&mut self, columns: &Columns, place: String, cells: &[String]) -> miette::Result<()> {
        let cell = |at: usize| cells.get(at).map(String::as_str).filter(|cell| !cell.is_empty());
        let mut values: BTreeMap<Field, &str> =
            columns.fields.iter().filter_map(|(field, at)| Some((*field, cell(*at)?))).collect();
        if values.is_empty() {
            self.notes.push(format!("{place} is left out: it has no value for a node"));
            return Ok(());
        }
        let written_role = values.remove(&Field::Role);
        let roles: Vec<Role> =
            written_role.iter().flat_map(|all| all.split([',', ';', '+', '/'])).filter_map(role).collect();
        if let Some(other) = written_role.filter(|_| roles.is_empty()) {
            self.notes.push(format!("{place} is left out: its role `{other}` is neither `main` nor `work`"));
            return Ok(());
        }
        let name = cell(columns.name).ok_or_else(|| miette!("{place} has no name"))?;
        let mut machine = Machine::new(place, name)?;
        values.into_iter().try_for_each(|(field, written)| machine.set(field, written))?;
        machine.set_roles(&roles);
        self.machines.push(machine);
        Ok(())
    }

    /// Drops the values that `cluster.toml` does not have with this `environment.kind`.
    pub(super) fn keep_values_for(&mut self, kind: &str) {
        for (field, _) in HEADINGS.iter().filter(|(field, _)| !field.is_used_with(kind)) {
            if self.machines.iter_mut().filter_map(|machine| machine.values.remove(field)).count() > 0 {
                self.notes.push(format!("not imported with `kind = \"{kind}\"`: {}", field.path().join(".")));
            }
        }
    }

    /// Drops repeated machines, and puts the main nodes first.
    ///
    /// # Errors
    /// There is no machine, or two different ones have the same name.
    pub(super) fn checked(mut self) -> miette::Result<Self> {
        let mut first_with_name = BTreeMap::new();
        for machine in std::mem::take(&mut self.machines) {
            match first_with_name.entry(machine.name.clone()) {
                Entry::Vacant(free) => {
                    free.insert(self.machines.len());
                    self.machines.push(machine);
                }
                Entry::Occupied(at) if self.machines[*at.get()].values == machine.values => {}
                Entry::Occupied(at) => {
                    let (first, second, name) = (&self.machines[*at.get()].place, machine.place, machine.name);
                    return Err(miette!("{first} and {second} are both the node {name}, with different values"));
                }
            }
        }
        if self.machines.is_empty() {
            let help = if self.notes.is_empty() { FORMATS.to_owned() } else { self.notes.join("\n") };
            return Err(miette!(help = help, "it lists no node"));
        }
        self.machines.sort_by_key(|machine| machine.text(Field::Role).and_then(role));
        Ok(self)
    }
}
