//! Values of fields with which a kubelet does not start, although they have the right type.
//!
//! The rules are those of the kubelet's own validation in Kubernetes 1.29.15: [`ValidateKubeletConfiguration`], and the parsers that
//! run after it. The rules for newer fields are those of 1.37.3.
//!
//! [`ValidateKubeletConfiguration`]: https://github.com/kubernetes/kubernetes/blob/v1.29.15/pkg/kubelet/apis/config/validation/validation.go

use std::collections::BTreeMap;

use super::{gates, values::seconds};
use crate::{KubeVersion, quantity::Quantity, tree::Tree};

/// The age at which unused images may be deleted, in seconds, if no field says otherwise.
const USUAL_MINIMUM_AGE_S: f64 = 120.0;

/// The beginnings of sysctls that pods can have for themselves
/// ([source](https://github.com/kubernetes/component-helpers/blob/v0.29.15/node/util/sysctl/namespace.go)).
const NAMESPACED_SYSCTLS: &[&str] = &["kernel.shm", "kernel.msg", "kernel.sem", "fs.mqueue.", "net."];

const NAMESPACED_ADVICE: &str =
    "names that begin with `net.`, `kernel.shm`, `kernel.msg`, `kernel.sem` or `fs.mqueue.`: pods share the others";

/// Says what to write instead of `value` in the field `name`. Returns `None` if a kubelet starts with this value. `find` returns the
/// value of another field of the same kubelet.
pub(super) fn advice<'t>(
    name: &str,
    value: &Tree,
    find: impl Fn(&str) -> Option<&'t Tree>,
    version: Option<KubeVersion>,
) -> Option<String> {
    let time = || value.text().and_then(seconds);
    let (advice, is_good) = match name {
        "cpuCFSQuotaPeriod" => ("a time from `1ms` to `1s`", (0.001..=1.0).contains(&time()?)),
        "imageMaximumGCAge" => {
            let minimum =
                find("imageMinimumGCAge").and_then(Tree::text).and_then(seconds).unwrap_or(USUAL_MINIMUM_AGE_S);
            ("a time above `imageMinimumGCAge`, which is `2m` by default", time()? == 0.0 || time()? > minimum.max(0.0))
        }
        "containerLogMaxSize" => ("a size such as `10Mi`", is_size(value.text()?)),
        "showHiddenMetricsForVersion" => {
            let previous = format!("1.{}", version?.minor.checked_sub(1)?);
            let advice = format!("`{previous}`, the previous minor version, or remove it");
            return (value.text() != Some(&previous)).then_some(advice);
        }
        "allowedUnsafeSysctls" => (
            NAMESPACED_ADVICE,
            value.list()?.iter().all(|sysctl| is_namespaced(sysctl.text().unwrap_or_default(), version)),
        ),
        "enableSystemLogQuery" => {
            let is_refused = *value == Tree::Bool(true) && find("enableSystemLogHandler") == Some(&Tree::Bool(false));
            ("it only beside `enableSystemLogHandler = true`", !is_refused)
        }
        "evictionSoftGracePeriod" => {
            let is_time = |period: &Tree| period.text().and_then(seconds).is_some_and(|period| period >= 0.0);
            ("a time for each signal, such as `2m`", entries(value).all(|(_, period)| is_time(period)))
        }
        "featureGates" => {
            let refused = |(gate, on): (&String, &Tree)| match on {
                Tree::Bool(on) => gates::advice(gate, *on, version?),
                _ => None,
            };
            if let Some(advice) = entries(value).find_map(refused) {
                return Some(advice);
            }
            ("true or false for each gate", entries(value).all(|(_, gate)| matches!(gate, Tree::Bool(_))))
        }
        "memorySwap" => {
            let (other, advice) = if version?.minor < 30 {
                ("UnlimitedSwap", "`swapBehavior = \"LimitedSwap\"` or `\"UnlimitedSwap\"`")
            } else {
                ("NoSwap", "`swapBehavior = \"LimitedSwap\"` or `\"NoSwap\"`")
            };
            let is_known = |behavior: &Tree| ["LimitedSwap", other].contains(&behavior.text().unwrap_or_default());
            (advice, entries(value).all(|(field, behavior)| field == "swapBehavior" && is_known(behavior)))
        }
        "qosReserved" => {
            let is_percentage = |part: &Tree| {
                let number = part.text().and_then(|text| text.strip_suffix('%')?.parse::<u8>().ok());
                number.is_some_and(|number| number <= 100)
            };
            let is_good = entries(value).all(|(resource, part)| resource == "memory" && is_percentage(part));
            ("`{ memory = \"50%\" }` or another percentage", is_good)
        }
        "tracing" => {
            let rate = value.get("samplingRatePerMillion");
            let is_rate = rate.is_none_or(|rate| matches!(rate, Tree::Whole(0..=1_000_000)));
            ("`samplingRatePerMillion` from 0 to 1000000", is_rate)
        }
        _ => return advice_for_newer_field(name, value, find, version),
    };
    (!is_good).then(|| advice.to_owned())
}

/// Does what [`advice`] does, for the rules that came after Kubernetes 1.29.
fn advice_for_newer_field<'t>(
    name: &str,
    value: &Tree,
    find: impl Fn(&str) -> Option<&'t Tree>,
    version: Option<KubeVersion>,
) -> Option<String> {
    let time = |value: &Tree| value.text().and_then(seconds);
    let (advice, is_good) = match name {
        "containerLogMonitorInterval" => ("a time of at least `3s`", time(value)? >= 3.0),
        "imageMinimumGCAge" if version?.minor >= 36 => ("a time of 0 or more", time(value)? >= 0.0),
        "crashLoopBackOff" => {
            let period = time(value.get("maxContainerRestartPeriod")?);
            ("`maxContainerRestartPeriod` from `1s` to `300s`", period.is_some_and(|it| (1.0..=300.0).contains(&it)))
        }
        "userNamespaces" => {
            let is_good = matches!(value.get("idsPerPod")?, Tree::Whole(ids @ 1..=0xffff_ffff) if ids % 65_536 == 0);
            ("a multiple of 65536 as `idsPerPod`", is_good)
        }
        "preloadedImagesVerificationAllowlist" => {
            let policy = find("imagePullCredentialsVerificationPolicy").and_then(Tree::text);
            let advice = "it only beside `imagePullCredentialsVerificationPolicy = \"NeverVerifyAllowlistedImages\"`";
            (advice, value.list()?.is_empty() || policy == Some("NeverVerifyAllowlistedImages"))
        }
        "defaultPodSysctls" => (NAMESPACED_ADVICE, entries(value).all(|(sysctl, _)| is_namespaced(sysctl, version))),
        _ => return None,
    };
    (!is_good).then(|| advice.to_owned())
}

fn is_namespaced(sysctl: &str, version: Option<KubeVersion>) -> bool {
    let name = sysctl.replace('/', ".");
    let is_newer = (name == "kernel.domainname" || name.starts_with("user."))
        && version.is_some_and(|version| version.minor >= 37);
    is_newer || NAMESPACED_SYSCTLS.iter().any(|begin| name.starts_with(begin))
}

fn entries(value: &Tree) -> impl Iterator<Item = (&String, &Tree)> {
    value.map().into_iter().flat_map(BTreeMap::iter)
}

/// Whether the text is a quantity of bytes. `10m` is a hundredth of a byte, and a mistake for `10M`.
fn is_size(text: &str) -> bool {
    Quantity::parse(text).is_some() && !text.ends_with(['n', 'u', 'm'])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The advice for the first field of this table.
    fn advice_for(name: &str, table: &str) -> Option<String> {
        let fields: Tree = toml::from_str(table).unwrap();
        advice(name, fields.get(name).unwrap(), |other| fields.get(other), "1.29.15".parse().ok())
    }

    #[test]
    fn values_that_stop_a_kubelet_are_refused() {
        for (name, table) in [
            ("cpuCFSQuotaPeriod", "cpuCFSQuotaPeriod = '2s'"),
            ("imageMaximumGCAge", "imageMaximumGCAge = '1m'"),
            ("imageMaximumGCAge", "imageMaximumGCAge = '1h'\nimageMinimumGCAge = '1h'"),
            ("containerLogMaxSize", "containerLogMaxSize = 'large'"),
            ("showHiddenMetricsForVersion", "showHiddenMetricsForVersion = '1.29'"),
            ("allowedUnsafeSysctls", "allowedUnsafeSysctls = ['net.core.somaxconn', 'vm.max_map_count']"),
            ("enableSystemLogQuery", "enableSystemLogQuery = true\nenableSystemLogHandler = false"),
            ("evictionSoftGracePeriod", "evictionSoftGracePeriod = { 'memory.available' = 90 }"),
            ("featureGates", "featureGates = { NodeSwap = 'true' }"),
            ("memorySwap", "memorySwap = { swapBehavior = 'All' }"),
            ("qosReserved", "qosReserved = { cpu = '50%' }"),
            ("tracing", "tracing = { samplingRatePerMillion = 2000000 }"),
        ] {
            assert!(advice_for(name, table).is_some(), "{table}");
        }
    }

    #[test]
    fn values_with_which_a_kubelet_starts_are_accepted() {
        for (name, table) in [
            ("cpuCFSQuotaPeriod", "cpuCFSQuotaPeriod = '1ms'"),
            ("imageMaximumGCAge", "imageMaximumGCAge = '24h'"),
            ("imageMaximumGCAge", "imageMaximumGCAge = '0s'"),
            ("containerLogMaxSize", "containerLogMaxSize = '-1'"),
            ("containerLogMaxSize", "containerLogMaxSize = '0.5G'"),
            ("containerLogMaxSize", "containerLogMaxSize = '1e7'"),
            ("showHiddenMetricsForVersion", "showHiddenMetricsForVersion = '1.28'"),
            (
                "allowedUnsafeSysctls",
                "allowedUnsafeSysctls = ['net.*', 'kernel.shm_rmid_forced', 'net/ipv4/tcp_syncookies']",
            ),
            ("enableSystemLogQuery", "enableSystemLogQuery = true"),
            ("evictionSoftGracePeriod", "evictionSoftGracePeriod = { 'memory.available' = '1m30s' }"),
            ("featureGates", "featureGates = { NodeSwap = true }"),
            ("memorySwap", "memorySwap = { swapBehavior = 'LimitedSwap' }"),
            ("qosReserved", "qosReserved = { memory = '50%' }"),
            ("tracing", "tracing = { endpoint = 'localhost:4317' }"),
        ] {
            assert_eq!(advice_for(name, table), None, "{table}");
        }
    }
}
