//! Reads machines from `tofu output -json`, or from Terraform's command of that name
//! (<https://opentofu.org/docs/cli/commands/output/>).
//!
//! The output is a map from names to machines, or a list of machines with names. A machine is an object with the keys that a CSV
//! file has as headings.

use std::collections::{BTreeMap, BTreeSet};

use miette::miette;
use serde_json::Value;

use super::machine::{Columns, Inventory};

/// The output that FMP takes if there are several.
const OUTPUT: &str = "fmp_nodes";

const SHAPE: &str = "write an output such as { main-1 = { role = \"main\", address = \"192.0.2.11\" } }";

pub(super) fn read(json: &Value) -> miette::Result<Inventory> {
    let machines: Vec<(String, BTreeMap<String, String>)> = match output(json)? {
        Value::Object(by_name) => {
            by_name.iter().map(|(name, machine)| (name.clone(), values(Some(name), machine))).collect()
        }
        Value::Array(list) => {
            (1..).zip(list).map(|(at, machine)| (format!("machine {at}"), values(None, machine))).collect()
        }
        _ => return Err(miette!(help = SHAPE, "the output is neither a map nor a list")),
    };
    if machines.is_empty() {
        return Err(miette!(help = "run `tofu apply` first: outputs exist only after it", "it lists no node"));
    }
    let keys: BTreeSet<&String> = machines.iter().flat_map(|(_, values)| values.keys()).collect();
    let columns = Columns::find(keys.iter().copied().cloned().collect());
    let columns = columns.ok_or_else(|| miette!(help = SHAPE, "its machines have no name, role or address"))?;
    let cells = |values: &BTreeMap<String, String>| {
        keys.iter().map(|key| values.get(*key).cloned().unwrap_or_default()).collect()
    };
    Inventory::of_table(&columns, machines.iter().map(|(place, values)| (place.clone(), cells(values))).collect())
}

/// The value with the machines. Without the name of an output, OpenTofu prints all outputs, each with its type and value.
fn output(json: &Value) -> miette::Result<&Value> {
    let is_output = |output: &Value| output.get("type").is_some() && output.get("value").is_some();
    let Some(outputs) = json.as_object().filter(|all| !all.is_empty() && all.values().all(is_output)) else {
        return Ok(json);
    };
    let only = outputs.values().next().filter(|_| outputs.len() == 1);
    outputs.get(OUTPUT).or(only).map(|output| &output["value"]).ok_or_else(|| {
        let names = outputs.keys().map(String::as_str).collect::<Vec<_>>().join(", ");
        miette!(help = "name the one with the machines: `tofu output -json NAME`", "it has several outputs: {names}")
    })
}

/// The values of one machine as text. The keys of a nested object, such as `ssh`, get its name in front.
fn values(name: Option<&str>, machine: &Value) -> BTreeMap<String, String> {
    let mut values = BTreeMap::new();
    for (key, value) in machine.as_object().into_iter().flatten() {
        match value.as_object() {
            Some(nested) => values.extend(nested.iter().map(|(inner, value)| (format!("{key}.{inner}"), text(value)))),
            None => _ = values.insert(key.clone(), text(value)),
        }
    }
    // A map may have keys such as "0" or a whole name of a resource, so a machine's own `name` wins.
    if let Some(name) = name.filter(|_| values.get("name").is_none_or(String::is_empty)) {
        values.insert("name".to_owned(), name.to_owned());
    }
    values
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.trim().to_owned(),
        Value::Array(list) => list.iter().map(text).collect::<Vec<_>>().join(","),
        Value::Bool(_) | Value::Number(_) | Value::Object(_) => value.to_string(),
    }
}
