//! Checks that a host has a secret before lending it, and that files are written before a unit that reads them starts.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{NodeName, resource::Holding};

use super::{Findings, Rule, graph::Graph};
use crate::{
    Step,
    action::{Action, TrustItem, TrustSource},
};

pub(super) fn check(graph: &Graph<'_>, findings: &mut Findings) {
    let hosts = Hosts::new(graph);
    for (at, step) in graph.steps() {
        let Some(node) = step.subject.node() else { continue };
        match &step.action {
            Action::EstablishTrust { items } => hosts.check_copies(graph, at, items, findings),
            Action::IssueCertificates { certificates } => {
                for issue in certificates {
                    let authority = issue.request.signer.holding();
                    let what = format!("{}'s signer", issue.path);
                    hosts.check_lenders(graph, at, (authority, &what), &issue.holders, findings);
                }
            }
            _ => {}
        }
        if let Some(unit) = step.action.describe().rereads {
            hosts.check_start(graph, at, node, unit, findings);
        }
    }
}

/// The secrets and files that the plan brings to each host, each with the position of the step that brings it.
#[derive(Default)]
struct Hosts<'a> {
    trust: BTreeMap<(&'a NodeName, Holding), usize>,
    paths: BTreeMap<&'a NodeName, Vec<(&'a str, usize)>>,
    /// The text that the plan writes to the file of each unit.
    units: BTreeMap<(&'a NodeName, &'a str), &'a str>,
}

impl<'a> Hosts<'a> {
    fn new(graph: &Graph<'a>) -> Self {
        let mut hosts = Self::default();
        for (at, step) in graph.steps() {
            let Some(node) = step.subject.node() else { continue };
            hosts
                .paths
                .entry(node)
                .or_default()
                .extend(step.action.describe().paths.into_iter().map(|path| (path, at)));
            match &step.action {
                Action::EstablishTrust { items } => {
                    hosts.trust.extend(items.iter().map(|item| ((node, item.what), at)));
                }
                Action::WriteFiles { files, .. } => {
                    for file in files {
                        let name = file.path.strip_prefix("/etc/systemd/system/").filter(|name| !name.contains('/'));
                        if let (Some(name), Some(text)) = (name, graph.plan.texts.get(&file.content)) {
                            hosts.units.insert((node, name), text);
                        }
                    }
                }
                _ => {}
            }
        }
        hosts
    }

    fn check_copies(&self, graph: &Graph<'a>, at: usize, items: &[TrustItem], findings: &mut Findings) {
        for item in items {
            if let TrustSource::Copy(holders) = &item.from {
                for part in item.what.parts() {
                    self.check_lenders(graph, at, (part, &part.to_string()), holders, findings);
                }
            }
        }
    }

    /// Checks that every holder has the key or secret when the step at `at` begins: from before the plan, or by an
    /// earlier step.
    fn check_lenders(
        &self,
        graph: &Graph<'a>,
        at: usize,
        (holding, what): (Holding, &str),
        holders: &[NodeName],
        findings: &mut Findings,
    ) {
        let id = &graph.step(at).id;
        if holders.is_empty() {
            findings.add(Rule::Lender, id, format!("names no host that holds {what}"));
        }
        // A host that copies from itself needs no earlier step.
        let other_holders = holders.iter().filter(|holder| graph.step(at).subject.node() != Some(holder));
        let brought = other_holders.filter_map(|holder| Some((holder, *self.trust.get(&(holder, holding))?)));
        let brought: Vec<(&NodeName, usize)> = brought.collect();
        if brought.is_empty() {
            return;
        }
        let before = graph.all_before(at);
        for (holder, _) in brought.into_iter().filter(|(_, step)| !before.contains(step)) {
            findings.add(
                Rule::Lender,
                id,
                format!("needs {what} from {holder}, but does not wait for the step that puts it there"),
            );
        }
    }

    /// Checks that everything in this plan that `unit` reads is written before the step at `at` starts the unit. The
    /// unit reads its own file, the paths that this file names, and the paths in the reason of the step.
    fn check_start(&self, graph: &Graph<'a>, at: usize, node: &NodeName, unit: &str, findings: &mut Findings) {
        let step: &Step = graph.step(at);
        let text = self.units.get(&(node, unit)).copied().unwrap_or_default();
        let file = format!("/etc/systemd/system/{unit}");
        let is_read = |path: &str| path == file || contains_path(text, path) || contains_path(&step.reason, path);
        let read = self.paths.get(node).into_iter().flatten().filter(|(path, _)| is_read(path));
        let read: BTreeMap<usize, &str> = read.map(|(path, step)| (*step, *path)).collect();
        let before: BTreeSet<usize> = graph.all_before(at);
        for (_, path) in read.into_iter().filter(|(step, _)| !before.contains(step)) {
            findings.add(Rule::StartOrder, &step.id, format!("starts before {path} is written, which {unit} reads"));
        }
    }
}

/// Whether `path` occurs in `text` as a word of its own.
fn contains_path(text: &str, path: &str) -> bool {
    let part = |c: char| c.is_ascii_alphanumeric() || "-_./".contains(c);
    text.match_indices(path).any(|(at, _)| {
        let (before, after) = (&text[..at], &text[at + path.len()..]);
        !before.ends_with(part) && !after.starts_with(part)
    })
}
