//! Writes the picture as a flowchart (<https://mermaid.js.org/syntax/flowchart.html>).
//!
//! Boxes are numbered, because a name such as `end` has a meaning in Mermaid.

use std::fmt::Write as _;

use fmp_core::spec::Role;

use super::{Machine, Picture, escaped};

pub(super) fn draw(picture: &Picture) -> String {
    let mut out = format!("flowchart TB\n  accTitle: {}\n", escaped(&picture.title, "#"));
    for way in &picture.ways {
        let role = way.role;
        let mut from = format!("{role}_client");
        _ = writeln!(out, "  {from}([{}])", label(&[way.client]));
        if let Some([kind, place]) = &way.entrance {
            _ = writeln!(out, "  {from} --> {role}_entrance[{}]", label(&[kind, place]));
            from = format!("{role}_entrance");
        }
        let title =
            if role == Role::Main || picture.has_works { format!("{role} nodes") } else { "applications".to_owned() };
        _ = writeln!(out, "  subgraph {role}_nodes[\"{title}\"]");
        for (at, machine) in way.machines.iter().enumerate() {
            _ = writeln!(out, "    {role}_{at}[{}]", label_of(machine));
        }
        if role == Role::Main {
            _ = writeln!(out, "    etcd[({})]", label(&["etcd", &picture.etcd]));
        }
        out.push_str("  end\n");
        let all = (0..way.machines.len()).map(|at| format!("{role}_{at}")).collect::<Vec<_>>().join(" & ");
        _ = writeln!(out, "  {from} --> {all}{}", if role == Role::Main { " --> etcd" } else { "" });
    }
    if picture.has_works {
        out.push_str("  work_nodes -. kubelets .-> main_nodes\n");
    }
    if let Some(storage) = &picture.storage {
        _ = writeln!(out, "  storage[{}] -. images .-> work_nodes", label_of(storage));
    }
    out
}

fn label_of(machine: &Machine) -> String {
    label(&[&machine.name, &machine.address, &machine.parts.join(", ")])
}

fn label(lines: &[&str]) -> String {
    format!("\"{}\"", lines.iter().map(|line| escaped(line, "#")).collect::<Vec<_>>().join("<br>"))
}
