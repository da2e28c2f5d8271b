//! Reads values of settings from files that FMP wrote to hosts.

use std::collections::BTreeMap;

use fmp_core::{
    NodeName,
    graph::Desired,
    observed::{Fact, Observed},
    paths::{BALANCER_CONFIG, CONTAINERD_CONFIG, FLANNEL_CONFIG, KEEPALIVED, unit, unit_file},
    spec::{Node, Role, Spec},
};

use crate::{
    diff::{HostView, wanted_file},
    plan::Waiting,
};

/// The files from which settings are read. A file has a role if it means something else on nodes of another role.
fn files() -> impl Iterator<Item = (String, Option<Role>)> {
    let units = [unit::APISERVER, unit::ETCD, unit::KUBELET].map(|unit| (unit_file(unit), None));
    let others = [
        (BALANCER_CONFIG, Some(Role::Main)),
        (CONTAINERD_CONFIG, None),
        (FLANNEL_CONFIG, None),
        (KEEPALIVED, Some(Role::Work)),
    ];
    let share = [Role::Main, Role::Work].map(|role| (unit_file(unit::SHARE), Some(role)));
    units.into_iter().chain(share).chain(others.map(|(path, role)| (path.to_owned(), role)))
}

/// Returns the files that may show a changed setting, and whose text the observation lacks.
pub(super) fn unread_files(spec: &Spec, desired: &Desired, observed: &Observed) -> Vec<Waiting> {
    let unread = |(path, role): (String, Option<Role>)| {
        let (mut equal, mut differing, mut lacking) = (0, 0, None);
        for (name, _) in spec.nodes.iter().filter(|(_, node)| role.is_none_or(|role| node.role == role)) {
            let (host, Some(wanted)) = (HostView::new(observed, name), wanted_file(desired, name, &path)) else {
                continue;
            };
            match host.text(wanted) {
                Fact::Known(text) if *text == *wanted.content.text => equal += 1,
                Fact::Known(_) | Fact::Unknown(_) => differing += 1,
                Fact::Absent => {}
            }
            lacking = lacking.or_else(|| host.lacks_text(wanted).then_some(name));
        }
        let node = lacking.filter(|_| differing >= equal)?;
        let until =
            format!("an observation has the text of {path} on {node}, which shows whether the change needs a consent");
        Some(Waiting { what: "cluster.toml".to_owned(), until, node: None })
    };
    // The balancer's file shows only the port of a virtual IP.
    let may_show = |path: &str| path != BALANCER_CONFIG || spec.api_entrance.shared().is_some();
    files().filter(|(path, _)| may_show(path)).filter_map(unread).collect()
}

/// The place of a setting's value in a file that several hosts have.
pub(super) struct ValueInFile<'a> {
    /// The path of the file.
    pub(super) file: &'a str,
    /// The text right before the value. The value ends at white space or a quotation mark.
    pub(super) before: &'static str,
}

impl ValueInFile<'_> {
    /// Returns the value that most of `nodes` have in the file instead of the `wanted` one, unless more nodes have the
    /// wanted value.
    ///
    /// If a person edited the file on one host, the setting has not changed, and FMP puts the file back. If equally
    /// many nodes have either value, the cause is unclear, and the value in the files counts as the cluster's.
    pub(super) fn changed_value<'s>(
        &self,
        nodes: impl Iterator<Item = (&'s NodeName, &'s Node)>,
        observed: &Observed,
        wanted: impl Fn(&'s Node) -> &'s str,
    ) -> Option<String> {
        assert!(files().any(|(path, _)| path == self.file), "`unread_files` has to know {}", self.file);
        let mut agree = 0_usize;
        let mut other_values: BTreeMap<&str, usize> = BTreeMap::new();
        for (name, node) in nodes {
            let Some(Fact::Known(file)) = observed.host(name).and_then(|host| host.files.get(self.file)) else {
                continue;
            };
            // A file without a text is as wanted, or `unread_files` has found that it can't change the result.
            match file.text.as_deref().map(|text| self.value(text)) {
                None => agree += 1,
                Some(Some(found)) if found == wanted(node) => agree += 1,
                Some(Some(found)) => *other_values.entry(found).or_default() += 1,
                Some(None) => {}
            }
        }
        let (found, count) = other_values.into_iter().max_by_key(|(_, count)| *count)?;
        (count >= agree).then(|| found.to_owned())
    }

    fn value<'t>(&self, text: &'t str) -> Option<&'t str> {
        let (_, rest) = text.split_once(self.before)?;
        rest.split(|c: char| c.is_whitespace() || c == '"').next()
    }
}
