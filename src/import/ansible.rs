//! Reads machines from `ansible-inventory --list`.
//!
//! Groups give the roles, with the meanings that they have in
//! [Kubespray](https://github.com/kubernetes-sigs/kubespray/blob/master/docs/ansible/inventory.md). Only the variables that say how
//! to reach a host are read. The others may be passwords.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
};

use fmp_core::node::Role;
use miette::miette;
use serde_json::Value;

use super::machine::{Field, Inventory, Machine, role};

/// The variables for each value. The first one that a host has counts, as in Ansible's connection `ssh`.
const HOST: &[&str] = &["ansible_ssh_host", "ansible_host"];
const PORT: &[&str] = &["ansible_ssh_port", "ansible_port"];
const USER: &[&str] = &["ansible_ssh_user", "ansible_user"];
const IDENTITY: &[&str] = &["ansible_ssh_private_key_file", "ansible_private_key_file"];

/// Kubespray's variables for the address of a node. `ip` is an address of the host itself, which etcd and the kubelet need.
const ADDRESS: &[&str] = &["ip", "access_ip"];

/// Variables with options for `ssh`. FMP does not run that program.
const SSH_OPTIONS: &[&str] = &["ansible_ssh_common_args", "ansible_ssh_extra_args"];

pub(super) fn read(json: &Value) -> miette::Result<Inventory> {
    let groups = json.as_object().into_iter().flatten();
    if groups.clone().any(|(_, group)| group.get("vars").is_some()) {
        let help = "run `ansible-inventory --list` without `--export`, so that each host has its variables";
        return Err(miette!(help = help, "its groups have variables"));
    }
    let roles = roles(json);
    let mut reader = Reader { variables: &json["_meta"]["hostvars"], unread: BTreeSet::new() };
    let bastions = members(json, "bastion");
    let jump = bastions.first().map(|bastion| reader.jump(bastion));
    let mut inventory = Inventory::default();
    for (host, roles) in &roles {
        let mut machine = reader.machine(host)?;
        machine.set_roles(roles);
        jump.iter().try_for_each(|jump| machine.set(Field::Jump, jump))?;
        inventory.machines.push(machine);
    }
    let mut note = |what: &str, names: Vec<&str>| {
        if !names.is_empty() {
            inventory.notes.push(format!("{what}: {}", names.join(", ")));
        }
    };
    let all: BTreeSet<&str> = groups.flat_map(|(_, group)| names(group, "hosts")).collect();
    let is_other = |host: &&str| !roles.contains_key(host) && !bastions.contains(host);
    note(
        "left out, since they are in neither kube_control_plane nor kube_node",
        all.into_iter().filter(is_other).collect(),
    );
    let is_main = |host: &str| roles.get(host).is_some_and(|roles| roles.contains(&Role::Main));
    note(
        "FMP runs etcd on the main nodes, not on",
        members(json, "etcd").into_iter().filter(|host| !is_main(host)).collect(),
    );
    note("not imported, since they are templates or encrypted", reader.unread.into_iter().collect());
    let is_set = |name: &&str| roles.keys().any(|host| reader.variables[host].get(name).is_some());
    note("not imported, but FMP reads ~/.ssh/config", SSH_OPTIONS.iter().copied().filter(is_set).collect());
    Ok(inventory)
}

/// The roles of each host that has one. Other groups count only in an inventory without Kubespray's: there a group such as `nodes`
/// may have any meaning.
fn roles(json: &Value) -> BTreeMap<&str, Vec<Role>> {
    let groups = json.as_object().into_iter().flatten().filter_map(|(group, _)| Some((group.as_str(), role(group)?)));
    let has_kubespray_groups = groups.clone().any(|(group, _)| group.starts_with("kube"));
    let mut roles: BTreeMap<&str, Vec<Role>> = BTreeMap::new();
    for (group, role) in groups.filter(|(group, _)| group.starts_with("kube") || !has_kubespray_groups) {
        members(json, group).into_iter().for_each(|host| roles.entry(host).or_default().push(role));
    }
    roles
}

/// The hosts of a group and of all groups below it.
fn members<'j>(json: &'j Value, group: &'j str) -> BTreeSet<&'j str> {
    let (mut hosts, mut visited, mut open) = (BTreeSet::new(), BTreeSet::new(), vec![group]);
    while let Some(group) = open.pop() {
        if visited.insert(group) {
            hosts.extend(names(&json[group], "hosts"));
            open.extend(names(&json[group], "children"));
        }
    }
    hosts
}

fn names<'j>(group: &'j Value, key: &str) -> impl Iterator<Item = &'j str> + use<'j> {
    group[key].as_array().into_iter().flatten().filter_map(string)
}

/// A text. Ansible wraps those that come from a plug-in, so that it does not take them for templates.
fn string(value: &Value) -> Option<&str> {
    value.get("__ansible_unsafe").unwrap_or(value).as_str()
}

/// Reads the variables of hosts.
struct Reader<'j> {
    variables: &'j Value,
    /// The variables whose values only Ansible can compute.
    unread: BTreeSet<&'static str>,
}

impl Reader<'_> {
    fn variable(&mut self, host: &str, names: &[&'static str]) -> Option<String> {
        let variables = &self.variables[host];
        let (name, value) = names.iter().map(|name| (*name, &variables[name])).find(|(_, value)| !value.is_null())?;
        let text = string(value).map(str::to_owned).or_else(|| value.as_u64().map(|number| number.to_string()));
        let text = text.filter(|text| !text.contains("{{") && !text.contains("{%"));
        if text.is_none() {
            self.unread.insert(name);
        }
        text.filter(|text| !text.is_empty())
    }

    fn machine(&mut self, host: &str) -> miette::Result<Machine> {
        let mut machine = Machine::new(host.to_owned(), host)?;
        let target = self.variable(host, HOST).unwrap_or_else(|| host.to_owned());
        let is_target_an_address = target.parse::<Ipv4Addr>().is_ok();
        // The address for SSH may be a public one, so it must not take the place of an `ip` that can't be read.
        let has_address = ADDRESS.iter().any(|name| !self.variables[host][name].is_null());
        match self.variable(host, ADDRESS) {
            Some(address) => machine.set(Field::Address, &address)?,
            None if has_address => {
                let help = "write the address itself into the inventory";
                return Err(miette!(help = help, "{host}: its `ip` or `access_ip` is empty, a template or encrypted"));
            }
            None if is_target_an_address => machine.set(Field::Address, &target)?,
            None => {}
        }
        machine.set(Field::Host, &target)?;
        for (field, names) in [(Field::Port, PORT), (Field::User, USER), (Field::Identity, IDENTITY)] {
            self.variable(host, names).iter().try_for_each(|value| machine.set(field, value))?;
        }
        Ok(machine)
    }

    /// A bastion as `[USER@]HOST[:PORT]`.
    fn jump(&mut self, bastion: &str) -> String {
        let user = self.variable(bastion, USER).map(|user| user + "@").unwrap_or_default();
        let port = self.variable(bastion, PORT).map(|port| format!(":{port}")).unwrap_or_default();
        format!("{user}{}{port}", self.variable(bastion, HOST).unwrap_or_else(|| bastion.to_owned()))
    }
}
