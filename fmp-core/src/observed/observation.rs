//! An observation with all facts, including those that [`Observed`] has no field for.

use std::{collections::BTreeMap, ops::Deref, str::FromStr};

use serde::{Deserialize, Serialize};

use super::{Api, DryRun, Etcd, Fact, Host, Machine, MachineDetail, Observed, UpgradeRisks};
use crate::NodeName;

/// Everything that FMP found out about a cluster at one moment. It dereferences to its [`Observed`], and every `Observed` converts
/// into it.
///
/// Programs build `Observed` and its parts as literals, so these structs never get another field. New facts go into [`Details`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Stored")]
#[non_exhaustive]
pub struct Observation {
    /// The facts that every provider reports.
    #[serde(flatten)]
    pub observed: Observed,
    /// The facts that only some providers report.
    #[serde(skip_serializing_if = "Details::is_empty")]
    pub details: Details,
}

/// Facts that a provider may leave out. A missing entry means that the fact is unknown, never that the thing is absent.
///
/// Start with `Details::default()` and set the fields that you know.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Details {
    /// The version that each member of etcd reports, such as `3.6.5`, by the member's peer URL.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub etcd_versions: BTreeMap<String, String>,
    /// What the API says about the user's manifests that differ from their objects, by the key of the object.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub dry_runs: BTreeMap<String, DryRun>,
    /// Whether kube-network-policies has its rules in the kernel and reads their queue, on each node that has the program.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub enforces_policies: BTreeMap<NodeName, bool>,
    /// Whether the server of the shared file system answers, on each node that has mounted it and was asked for its health.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub share_answers: BTreeMap<NodeName, bool>,
    /// What applications put in the way of drains. FMP asks for it if a plan drains a node or begins an upgrade.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub risks: Option<Fact<UpgradeRisks>>,
    /// The machine of each node, as its hypervisor or BMC reports it.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub machines: BTreeMap<NodeName, Fact<MachineDetail>>,
    /// The hypervisors that did not answer, each with the reason.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub silent_hypervisors: BTreeMap<String, String>,
    /// The `systemUUID` that the kubelet of each Node has reported.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub system_uuids: BTreeMap<NodeName, String>,
}

impl Details {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Merges the details of two providers. A fact about which they disagree becomes unknown.
    #[must_use]
    pub fn merged(self, other: Self) -> Self {
        let Self {
            etcd_versions,
            dry_runs,
            enforces_policies,
            share_answers,
            risks,
            machines,
            silent_hypervisors,
            system_uuids,
        } = self;
        Self {
            etcd_versions: without_conflicts(etcd_versions, other.etcd_versions),
            dry_runs: without_conflicts(dry_runs, other.dry_runs),
            enforces_policies: without_conflicts(enforces_policies, other.enforces_policies),
            share_answers: without_conflicts(share_answers, other.share_answers),
            risks: if risks == other.risks { risks } else { risks.xor(other.risks) },
            machines: without_conflicts(machines, other.machines),
            silent_hypervisors: silent_hypervisors.into_iter().chain(other.silent_hypervisors).collect(),
            system_uuids: without_conflicts(system_uuids, other.system_uuids),
        }
    }
}

fn without_conflicts<K: Ord, V: PartialEq>(mut one: BTreeMap<K, V>, other: BTreeMap<K, V>) -> BTreeMap<K, V> {
    for (key, value) in other {
        if one.remove(&key).is_none_or(|first| first == value) {
            one.insert(key, value);
        }
    }
    one
}

impl From<Observed> for Observation {
    fn from(observed: Observed) -> Self {
        Self { observed, details: Details::default() }
    }
}

impl FromStr for Observation {
    type Err = serde_json::Error;

    /// Reads the JSON that `fmp observe` prints.
    fn from_str(json: &str) -> Result<Self, Self::Err> {
        serde_json::from_str(json)
    }
}

impl Deref for Observation {
    type Target = Observed;

    fn deref(&self) -> &Observed {
        &self.observed
    }
}

/// The JSON of an observation. Format 1 has no `details`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Stored {
    now: i64,
    machines: Fact<BTreeMap<NodeName, Machine>>,
    hosts: BTreeMap<NodeName, Fact<Host>>,
    #[serde(default)]
    other_keys: BTreeMap<NodeName, String>,
    etcd: Fact<Etcd>,
    api: Fact<Api>,
    #[serde(default)]
    details: Details,
}

impl From<Stored> for Observation {
    fn from(Stored { now, machines, hosts, other_keys, etcd, api, details }: Stored) -> Self {
        Self { observed: Observed { now, machines, hosts, other_keys, etcd, api }, details }
    }
}

impl From<Stored> for Observed {
    fn from(stored: Stored) -> Self {
        Observation::from(stored).observed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FORMAT_1: &str = r#"{"now":7,"machines":"absent","hosts":{},"etcd":"absent","api":"absent"}"#;

    fn versions(pairs: &[(&str, &str)]) -> Details {
        Details {
            etcd_versions: pairs.iter().map(|&(url, version)| (url.to_owned(), version.to_owned())).collect(),
            ..Details::default()
        }
    }

    #[test]
    fn an_observation_without_details_has_the_bytes_of_format_1() {
        let observation: Observation = serde_json::from_str(FORMAT_1).unwrap();
        assert_eq!(serde_json::to_string(&observation).unwrap(), FORMAT_1);
    }

    #[test]
    fn a_program_that_reads_observed_can_read_format_2() {
        let observed: Observed = serde_json::from_str(FORMAT_1).unwrap();
        let observation = Observation { observed: observed.clone(), details: versions(&[("a", "3.6.5")]) };
        let json = serde_json::to_string(&observation).unwrap();
        assert_eq!(serde_json::from_str::<Observation>(&json).unwrap(), observation);
        assert_eq!(serde_json::from_str::<Observed>(&json).unwrap(), observed);
    }

    #[test]
    fn facts_of_a_later_release_are_refused() {
        for later in [r#"{"later":1,"#, r#"{"details":{"later":1},"#] {
            let error = serde_json::from_str::<Observation>(&FORMAT_1.replacen('{', later, 1)).unwrap_err();
            assert!(error.to_string().contains("unknown field `later`"), "{error}");
        }
    }

    #[test]
    fn a_detail_is_unknown_if_two_providers_disagree() {
        let one = versions(&[("a", "3.5.21"), ("b", "3.5.21"), ("c", "3.5.21")]);
        let other = versions(&[("b", "3.5.21"), ("c", "3.6.5"), ("d", "3.6.5")]);
        assert_eq!(one.merged(other), versions(&[("a", "3.5.21"), ("b", "3.5.21"), ("d", "3.6.5")]));
    }
}
