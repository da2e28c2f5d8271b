//! Writes machines into the text of `cluster.toml`. Comments, order and spacing of the file stay.

use std::{collections::BTreeSet, net::Ipv4Addr};

use miette::miette;
use toml_edit::{DocumentMut, Item, Table, TableLike, Value};

use super::{
    Imported,
    machine::{Field, Inventory, Machine, Setting},
};
use crate::init::example_nodes;

/// Looks up the IPv4 addresses of a host name.
pub(super) type Resolver<'r> = &'r dyn Fn(&str) -> Vec<Ipv4Addr>;

/// Returns `text` with the machines of `inventory`.
pub(super) fn merge(text: &str, mut inventory: Inventory, resolve: Resolver<'_>) -> miette::Result<(String, Imported)> {
    let document = parse(text)?;
    let kind = document.get("environment").and_then(|environment| environment.get("kind")?.as_str());
    inventory.keep_values_for(kind.unwrap_or("ssh"));
    // The examples of `fmp init` are no machines. Beside real nodes they would only make the number of mains wrong.
    let examples = example_nodes();
    let has_only_examples = node_keys(&parse(examples)?) == node_keys(&document);
    let Some((before, after)) = text.split_once(examples).filter(|_| has_only_examples) else {
        return merge_into(document, inventory, resolve);
    };
    let (tables, mut imported) = merge_into(DocumentMut::new(), inventory, resolve)?;
    if tables.trim_start() == examples {
        imported.added.clear();
    } else {
        imported.notes.insert(0, "the example nodes of `fmp init` were replaced".to_owned());
    }
    Ok((format!("{before}{}{after}", tables.trim_start()), imported))
}

fn merge_into(
    mut document: DocumentMut,
    inventory: Inventory,
    resolve: Resolver<'_>,
) -> miette::Result<(String, Imported)> {
    let listed: BTreeSet<String> = inventory.machines.iter().map(|machine| machine.name.to_string()).collect();
    let missing = names(&document, "nodes").into_iter().filter(|name| !listed.contains(name)).collect();
    let mut imported = Imported { missing, notes: inventory.notes, ..Imported::default() };
    let retired = names(&document, "retired");
    let nodes = table_in(document.as_table_mut(), "nodes")?;
    for machine in inventory.machines {
        if retired.contains(machine.name.as_str()) {
            imported.notes.push(format!("{} is retired, and stays so", machine.name));
        } else if nodes.contains_key(machine.name.as_str()) {
            imported.changed.extend(update(nodes, &machine)?);
        } else {
            let machine = completed(machine, resolve, &mut imported.notes)?;
            update(nodes, &machine)?;
            imported.added.push(machine.name);
        }
    }
    Ok((document.to_string(), imported))
}

/// The error of the parser would show the line, which may contain a secret.
fn parse(text: &str) -> miette::Result<DocumentMut> {
    text.parse().map_err(|_| miette!(help = "`fmp plan` shows the mistake", "the file is not valid TOML"))
}

/// Each node with the keys of its table.
fn node_keys(document: &DocumentMut) -> Vec<(String, Vec<String>)> {
    let keys =
        |node: &Item| node.as_table_like().iter().flat_map(|node| node.iter()).map(|(key, _)| key.to_owned()).collect();
    let nodes = document.get("nodes").and_then(Item::as_table_like);
    nodes.iter().flat_map(|nodes| nodes.iter()).map(|(name, node)| (name.to_owned(), keys(node))).collect()
}

fn names(document: &DocumentMut, section: &str) -> BTreeSet<String> {
    let section = document.get(section).and_then(Item::as_table_like);
    section.iter().flat_map(|section| section.iter()).map(|(name, _)| name.to_owned()).collect()
}

/// Gives a new node what its table needs. An inventory may have only the DNS name of a host.
fn completed(mut machine: Machine, resolve: Resolver<'_>, notes: &mut Vec<String>) -> miette::Result<Machine> {
    let place = machine.place.clone();
    if machine.text(Field::Role).is_none() {
        return Err(miette!(help = "give it the role `main` or `work`", "{place} has no role"));
    }
    if machine.text(Field::Address).is_some() {
        return Ok(machine);
    }
    let help = "give it the IPv4 address at which the other nodes reach it; in Ansible that is the variable `ip`";
    let host = machine.text(Field::Host).ok_or_else(|| miette!(help = help, "{place} has no address"))?;
    let addresses: Vec<Ipv4Addr> = BTreeSet::from_iter(resolve(host)).into_iter().collect();
    let [address] = addresses[..] else {
        let found = if addresses.is_empty() { "none" } else { "several" };
        return Err(miette!(help = help, "{place} has no address, and DNS has {found} for {host}"));
    };
    notes.push(format!("{} has the address that DNS gave for {host}: {address}", machine.name));
    machine.set(Field::Address, &address.to_string())?;
    Ok(machine)
}

/// Writes the values of a machine into its table. Returns a line for each value that has changed.
fn update(nodes: &mut dyn TableLike, machine: &Machine) -> miette::Result<Vec<String>> {
    let node = table_in(nodes, machine.name.as_str())?;
    let mut changes = Vec::new();
    for (field, setting) in &machine.values {
        let [tables @ .., key] = field.path() else { continue };
        let old = value_at(node, field.path()).cloned();
        if old.as_ref().map_or_else(|| is_default(machine, *field), |old| is_equal(old, setting)) {
            continue;
        }
        let mut new = match setting {
            Setting::Text(text) => Value::from(text),
            Setting::Number(number) => Value::from(*number),
            Setting::Switch(is_on) => Value::from(*is_on),
        };
        let was = old.as_ref().map(|old| format!(", was {}", old.clone().decorated("", ""))).unwrap_or_default();
        changes.push(format!("{}: {} = {new}{was}", machine.name, field.path().join(".")));
        let mut table: &mut dyn TableLike = &mut *node;
        for name in tables {
            table = table_in(table, name)?;
        }
        match (table.get_mut(key), old) {
            (Some(item), Some(old)) => {
                // The comment after a value belongs to it.
                new.decor_mut().clone_from(old.decor());
                *item = Item::Value(new);
            }
            _ => _ = table.insert(key, Item::Value(new)),
        }
    }
    Ok(changes)
}

fn value_at<'t>(table: &'t dyn TableLike, path: &[&str]) -> Option<&'t Value> {
    let (first, rest) = path.split_first()?;
    rest.iter().try_fold(table.get(first)?, |item, key| item.get(*key))?.as_value()
}

/// Whether a table without this key means the same as one with it.
fn is_default(machine: &Machine, field: Field) -> bool {
    (field == Field::Host && machine.text(Field::Host) == machine.text(Field::Address))
        || machine.values.get(&field) == Some(&Setting::Switch(false))
}

fn is_equal(value: &Value, setting: &Setting) -> bool {
    match setting {
        Setting::Text(text) => value.as_str() == Some(text),
        Setting::Number(number) => value.as_integer() == Some(*number),
        Setting::Switch(is_on) => value.as_bool() == Some(*is_on),
    }
}

/// The table under `key`. A missing one is added, and gets a heading only when it gets values.
fn table_in<'t>(parent: &'t mut dyn TableLike, key: &str) -> miette::Result<&'t mut dyn TableLike> {
    if !parent.contains_key(key) {
        let mut table = Table::new();
        table.set_implicit(true);
        parent.insert(key, Item::Table(table));
    }
    parent.get_mut(key).and_then(Item::as_table_like_mut).ok_or_else(|| miette!("`{key}` is not a table there"))
}
