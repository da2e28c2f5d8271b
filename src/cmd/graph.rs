//! `fmp graph`: the graph of all resources of the cluster and their dependencies.

use std::fmt::Write as _;

use fmp::Cluster;
use fmp_core::{graph::Desired, role};
use miette::miette;

use super::{Exit, output};

/// `fmp graph`.
pub(crate) fn run(cluster: &Cluster) -> miette::Result<Exit> {
    let desired = role::questions_graph(cluster.spec(), cluster.lock()).map_err(|error| miette!("{error}"))?;
    output::print(&dot(&desired));
    Ok(Exit::Success)
}

/// The graph in Graphviz' language, with an arrow from each resource to those that depend on it.
fn dot(desired: &Desired) -> String {
    let mut out = String::from("digraph cluster {\n  rankdir=LR;\n  node [shape=box, fontname=monospace];\n");
    for (handle, id, _) in desired.iter() {
        let id = id.to_string();
        _ = writeln!(out, "  {id:?};");
        for needed in desired.dependencies(handle) {
            _ = writeln!(out, "  {:?} -> {id:?};", desired.id(*needed).to_string());
        }
    }
    out.push_str("}\n");
    out
}
