//! Computes how much of its node a kubelet leaves to pods.
//!
//! When a kubelet starts, it ends running pods that no longer fit, whatever their disruption budgets say (`HandlePodAdditions` in its
//! [source](https://github.com/kubernetes/kubernetes/blob/v1.29.15/pkg/kubelet/kubelet.go)). So FMP has to know which changes leave
//! them less room.

use std::collections::BTreeMap;

use crate::{manifest, quantity::Quantity, tree::Tree};

/// The fields with the resources that pods can't use. Both amounts are added.
const RESERVES: [&str; 2] = ["systemReserved", "kubeReserved"];

/// The fields that limit the number of pods.
const LIMITS: [&str; 2] = ["maxPods", "podsPerCore"];

/// The eviction signals whose thresholds also reduce the resources for pods.
const SIGNALS: [&str; 2] = ["memory.available", "nodefs.available"];

/// Whether a kubelet with the configuration `after` leaves less room to pods than with `before`. The texts are YAML. If one of
/// them can't be parsed, the answer is yes, to be safe.
pub fn is_less(before: &str, after: &str) -> bool {
    let (Ok(before), Ok(after)) = (manifest::single_document(before), manifest::single_document(after)) else {
        return true;
    };
    let allows_fewer = |field: &&str| match [&before, &after].map(|config| config.get(field).and_then(amount)) {
        // Without a limit, or with the limit 0, the number is unlimited.
        [_, None | Some(0.0)] => false,
        [None | Some(0.0), Some(_)] => true,
        [Some(before), Some(after)] => after < before,
    };
    // Equal amounts in different units can differ by a rounding error.
    let reserves_more = |(resource, after): (String, f64)| after > reserved(&before, &resource) * (1.0 + 1e-9);
    let evicts_earlier = |signal: &&str| {
        let threshold = |config: &Tree| config.at(["evictionHard", signal]).and_then(Tree::text).map(str::to_owned);
        threshold(&after).is_some_and(|after| is_higher(&after, threshold(&before).as_deref().unwrap_or("0%")))
    };
    LIMITS.iter().any(allows_fewer) || all_reserved(&after).any(reserves_more) || SIGNALS.iter().any(evicts_earlier)
}

/// How much of a resource, such as `memory`, the kubelet's configuration keeps from pods: the sum of both reserves.
pub fn reserved(config: &Tree, resource: &str) -> f64 {
    RESERVES.iter().filter_map(|field| amount(config.at([field, resource])?)).sum()
}

/// The resources that a configuration reserves, each with its amount.
fn all_reserved(config: &Tree) -> impl Iterator<Item = (String, f64)> {
    let tables = RESERVES.iter().filter_map(|field| config.get(field)?.map());
    tables.flat_map(BTreeMap::keys).map(|resource| (resource.clone(), reserved(config, resource)))
}

/// Whether the eviction threshold `threshold` leaves less to pods than `other`. A percentage can't be compared with an amount, so
/// in this case any threshold above 0 counts as higher.
fn is_higher(threshold: &str, other: &str) -> bool {
    let value = |text: &str| match text.strip_suffix('%') {
        Some(percent) => (true, percent.parse().unwrap_or_default()),
        None => (false, Quantity::parse(text).unwrap_or_default().to_f64()),
    };
    let ((is_part, threshold), (is_other_part, other)) = (value(threshold), value(other));
    threshold > 0.0 && (is_part != is_other_part || threshold > other)
}

/// The number that a value in a kubelet's configuration stands for.
fn amount(value: &Tree) -> Option<f64> {
    Quantity::of(value).map(Quantity::to_f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A configuration as FMP writes it without values of the user.
    const USUAL: &str = "maxPods: 110\nsystemReserved:\n  cpu: 500m\n  memory: 1024Mi\nevictionHard:\n  memory.available: \"500Mi\"\n  \
                         nodefs.available: \"10%\"\n";

    #[test]
    fn smaller_limits_and_larger_reserves_leave_less_room() {
        let with = |from: &str, to: &str| {
            let changed = USUAL.replace(from, to);
            assert_ne!(changed, USUAL);
            [is_less(USUAL, &changed), is_less(&changed, USUAL)]
        };
        for (from, to) in [
            ("110", "100"),
            ("maxPods", "podsPerCore: 4\nmaxPods"),
            ("500m", "1"),
            ("1024Mi", "2Gi"),
            ("evictionHard", "kubeReserved: {\"memory\": \"1Mi\"}\nevictionHard"),
            ("systemReserved", "kubeReserved: {\"pid\": \"100\"}\nsystemReserved"),
            ("500Mi", "1Gi"),
            ("10%", "15%"),
        ] {
            assert_eq!(with(from, to), [true, false], "{from} {to}");
        }
        assert_eq!(with("1024Mi", "1Gi"), [false, false], "the same amount");
        assert_eq!(with("500Mi", "5%"), [true, true], "this depends on the host");
        assert_eq!(with("maxPods", "eventBurst: 5\nmaxPods"), [false, false]);
        assert!(is_less("a: b: c", USUAL), "unreadable");
    }
}
