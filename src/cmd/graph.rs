//! `fmp graph`: the graph of all resources of the cluster and their dependencies, or a picture of its nodes.

use std::fmt::Write as _;

use clap::{Args, ValueEnum};
use fmp::{Cluster, Files, Graph, picture};
use miette::miette;

use super::{Exit, output};

/// `fmp graph`.
#[derive(Debug, Args)]
pub(crate) struct GraphArgs {
    /// Print a picture of the nodes, the entrances, etcd and the way of a request
    #[arg(long)]
    pub(crate) nodes: bool,
    /// The format of this picture
    #[arg(long, value_enum, default_value_t = PictureFormat::Svg, requires = "nodes")]
    format: PictureFormat,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum PictureFormat {
    /// For browsers and documents
    Svg,
    /// For a code block in Markdown
    Mermaid,
}

/// `fmp graph --nodes`. It needs no file besides `cluster.toml`.
pub(crate) fn nodes(files: &Files, args: &GraphArgs) -> miette::Result<Exit> {
    let spec = files.read_spec_of_machines()?;
    output::print(&match args.format {
        PictureFormat::Svg => picture::svg(&spec),
        PictureFormat::Mermaid => picture::mermaid(&spec),
    });
    Ok(Exit::Success)
}

/// `fmp graph`.
pub(crate) fn run(cluster: &Cluster) -> miette::Result<Exit> {
    let graph = Graph::new(cluster.spec(), cluster.lock()).map_err(|error| miette!("{error}"))?;
    output::print(&dot(&graph));
    Ok(Exit::Success)
}

/// The graph in Graphviz' language, with an arrow from each resource to those that depend on it.
fn dot(graph: &Graph) -> String {
    let mut out = String::from("digraph cluster {\n  rankdir=LR;\n  node [shape=box, fontname=monospace];\n");
    for vertex in graph.iter() {
        let id = vertex.to_string();
        _ = writeln!(out, "  {id:?};");
        for needed in vertex.dependencies() {
            _ = writeln!(out, "  {:?} -> {id:?};", needed.to_string());
        }
    }
    out.push_str("}\n");
    out
}
