//! Feature gates with which programs of Kubernetes don't start: those that were removed, and those that can have only one value.
//!
//! A name that FMP does not know is accepted, because patch releases may add gates.

use crate::KubeVersion;

/// A line for each gate: its name, then words such as `32:true 35:removed`.
const REFUSED: &str = include_str!("../../data/feature-gates.txt");

/// Gates that other settings need, each with the first minor version in which it is on by default.
const ON_BY_DEFAULT: [(&str, u16); 7] = [
    ("CustomCPUCFSQuotaPeriod", 36),
    ("ImageMaximumGCAge", 30),
    ("KubeletCrashLoopBackOffMax", 35),
    ("KubeletEnsureSecretPulledImages", 35),
    ("NodeLogQuery", 36),
    ("NodeSwap", 30),
    ("UnknownVersionInteroperabilityProxy", 36),
];

/// Whether a gate that other settings need is on. `written` is its value in `cluster.toml`.
pub(super) fn is_on(gate: &str, written: Option<bool>, version: Option<KubeVersion>) -> bool {
    let is_default = |(name, first): &(&str, u16)| *name == gate && version.is_some_and(|it| it.minor >= *first);
    written.unwrap_or_else(|| ON_BY_DEFAULT.iter().any(is_default))
}

/// Says what to write instead if programs of this version don't start with this value of a gate.
pub(super) fn advice(gate: &str, value: bool, version: KubeVersion) -> Option<String> {
    let line = REFUSED.lines().find_map(|line| line.strip_prefix(gate)?.strip_prefix(' '))?;
    let states = line.split(' ').filter_map(|word| word.split_once(':'));
    let (since, state) =
        states.take_while(|(since, _)| since.parse().is_ok_and(|it: u16| it <= version.minor)).last()?;
    let why = match state.parse::<bool>() {
        Ok(only) if only != value => format!("since Kubernetes 1.{since} this gate is always {only}"),
        Err(_) if state == "removed" => format!("Kubernetes 1.{since} has removed this gate"),
        Ok(_) | Err(_) => return None,
    };
    Some(format!("it without `{gate}`: {why}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gate_is_free_then_has_one_value_and_then_is_removed() {
        let at = |minor, value| advice("StatefulSetAutoDeletePVC", value, KubeVersion { minor, patch: 0 });
        assert_eq!((at(31, false), at(32, true)), (None, None));
        assert!(at(32, false).unwrap().ends_with("since Kubernetes 1.32 this gate is always true"));
        assert!(at(37, true).unwrap().ends_with("Kubernetes 1.35 has removed this gate"));
    }

    #[test]
    fn an_unknown_gate_is_accepted() {
        for gate in ["StatefulSet", "OfALaterPatch", "#", ""] {
            assert_eq!(advice(gate, true, KubeVersion::NEWEST), None, "{gate}");
        }
    }

    #[test]
    fn the_gates_of_the_newest_minor_version_are_recorded() {
        assert!(REFUSED.contains(&format!(" {}:removed", KubeVersion::NEWEST.minor)), "run scripts/record-gates");
    }
}
