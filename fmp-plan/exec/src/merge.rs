//! Merges the observations of several providers into one.
//!
//! Each provider answers the questions that it can answer, and leaves all other facts unknown. If two providers contradict
//! each other, the fact is unknown.

use std::collections::BTreeMap;

use fmp_core::observed::{Fact, Observed};

/// Merges two observations. Their order matters only if a fact is unknown in both: then one of the two reasons is kept.
#[must_use]
pub fn merge(one: Observed, other: Observed) -> Observed {
    Observed {
        now: one.now.max(other.now),
        machines: merged_fact(one.machines, other.machines, "the machines"),
        hosts: merged_hosts(one.hosts, other.hosts),
        other_keys: one.other_keys.into_iter().chain(other.other_keys).collect(),
        etcd: merged_fact(one.etcd, other.etcd, "etcd"),
        api: merged_fact(one.api, other.api, "the API"),
    }
}

/// Returns an observation in which everything is unknown. A merge starts with this observation.
pub fn nothing() -> Observed {
    let unseen = || "no provider could be asked".to_owned();
    Observed {
        now: 0,
        machines: Fact::Unknown(unseen()),
        hosts: BTreeMap::new(),
        other_keys: BTreeMap::new(),
        etcd: Fact::Unknown(unseen()),
        api: Fact::Unknown(unseen()),
    }
}

fn merged_hosts<K: Ord + std::fmt::Display, T: PartialEq>(
    mut one: BTreeMap<K, Fact<T>>,
    other: BTreeMap<K, Fact<T>>,
) -> BTreeMap<K, Fact<T>> {
    for (node, seen) in other {
        let joined = match one.remove(&node) {
            Some(before) => merged_fact(before, seen, &node.to_string()),
            None => seen,
        };
        one.insert(node, joined);
    }
    one
}

fn merged_fact<T: PartialEq>(one: Fact<T>, other: Fact<T>, what: &str) -> Fact<T> {
    match (one, other) {
        (Fact::Unknown(_), known) | (known, Fact::Unknown(_)) => known,
        (one, other) if one == other => one,
        _ => Fact::Unknown(format!("two providers give different answers about {what}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fact_is_known_if_one_provider_knows_it() {
        assert_eq!(merged_fact(Fact::Unknown("not asked".into()), Fact::Known(1), "x"), Fact::Known(1));
        assert_eq!(merged_fact(Fact::<u8>::Absent, Fact::Unknown("not asked".into()), "x"), Fact::Absent);
    }

    #[test]
    fn a_fact_is_unknown_if_two_providers_disagree() {
        assert!(matches!(merged_fact(Fact::Known(1), Fact::Known(2), "x"), Fact::Unknown(_)));
        assert!(matches!(merged_fact(Fact::Known(1), Fact::Absent, "x"), Fact::Unknown(_)));
    }
}
