//! Values of flags with which API servers don't start, although they have the right type.
//!
//! The rules are those of the API server's own validation: [`Options.Validate`] of Kubernetes 1.29.15 and what it calls, compared
//! with 1.26. A rule that only some minor versions have applies to those alone. So a value that works is never refused.
//!
//! [`Options.Validate`]: https://github.com/kubernetes/kubernetes/blob/v1.29.15/pkg/controlplane/apiserver/options/validation.go

use std::{collections::BTreeMap, ops::RangeInclusive};

use super::{gates, values::seconds};
use crate::KubeVersion;

/// The ports of Services of the type `NodePort`, if no flag names others.
const NODE_PORTS: RangeInclusive<u16> = 30_000..=32_767;

/// The beginnings of the names of all users and groups that Kubernetes and FMP give rights to.
const OWN_NAMES: [&str; 2] = ["system:", "kubeadm:"];

/// The gate with which API servers pass on requests that only another version can answer.
const PEER_PROXY: &str = "UnknownVersionInteroperabilityProxy";

const AUDIT_MODES: &[&str] = &["batch", "blocking", "blocking-strict"];

/// The flags that a user has written, and the cluster's version if it is known.
#[derive(Clone, Copy)]
pub(super) struct Flags<'a> {
    pub(super) all: &'a BTreeMap<String, String>,
    pub(super) version: Option<KubeVersion>,
}

impl Flags<'_> {
    fn text(&self, name: &str) -> Option<&str> {
        self.all.get(name).map(String::as_str)
    }

    fn number(&self, name: &str, default: i64) -> i64 {
        self.text(name).and_then(|text| text.parse().ok()).unwrap_or(default)
    }

    /// The feature gates that are written, with their values.
    fn gates(&self) -> impl Iterator<Item = (&str, bool)> {
        let pairs = self.text("feature-gates").unwrap_or_default().split(',').filter_map(|pair| pair.split_once('='));
        pairs.map(|(name, on)| (name.trim(), is_true(on.trim())))
    }

    fn is_gate_on(&self, gate: &str) -> bool {
        gates::is_on(gate, self.gates().filter(|(name, _)| *name == gate).last().map(|(_, on)| on), self.version)
    }

    /// Whether API servers can pass requests to each other only with the gate `StorageVersionAPI`.
    fn needs_storage_versions(&self) -> bool {
        self.version.is_none_or(|version| version.minor < 33)
    }

    fn gates_advice(&self, value: &str) -> Option<String> {
        let is_gate = |pair: &str| pair.is_empty() || pair.split_once('=').is_some_and(|(_, on)| is_bool(on.trim()));
        if !value.split(',').all(is_gate) {
            return Some("`NAME=true` or `NAME=false`, with commas between several".to_owned());
        }
        if self.needs_storage_versions() && self.is_gate_on(PEER_PROXY) && !self.is_gate_on("StorageVersionAPI") {
            return Some("`StorageVersionAPI=true`, too".to_owned());
        }
        self.gates().find_map(|(gate, on)| gates::advice(gate, on, self.version?))
    }

    /// Says what to write instead of the value of the flag `name`. Returns `None` if API servers start with this value.
    pub(super) fn advice(&self, name: &str) -> Option<String> {
        let value = self.text(name)?;
        self.numbers_advice(name, value)
            .or_else(|| self.audit_advice(name, value))
            .or_else(|| self.logging_advice(name, value))
            .or_else(|| self.text_advice(name, value))
    }

    fn numbers_advice(&self, name: &str, value: &str) -> Option<String> {
        let (advice, is_good) = match name {
            "livez-grace-period" | "request-timeout" | "shutdown-watch-termination-grace-period" => {
                ("a time of 0 or more", seconds(value)? >= 0.0)
            }
            "service-account-max-token-expiration" => {
                let time = seconds(value)?;
                ("a time of at least `1h`", time == 0.0 || (3600.0..=4_294_967_296.0).contains(&time))
            }
            "min-request-timeout" => ("a number of 0 or more", value.parse::<i64>().ok()? >= 0),
            "max-requests-inflight" | "max-mutating-requests-inflight" => {
                let all = [("max-requests-inflight", 400), ("max-mutating-requests-inflight", 200)];
                let sum: i64 = all.iter().map(|(name, default)| self.number(name, *default)).sum();
                let is_fair = self.text("enable-priority-and-fairness") != Some("false");
                ("a number above 0", value.parse::<i64>().ok()? >= 0 && (sum > 0 || !is_fair))
            }
            "v" => ("a number from 0 to 10", (0..=i64::from(i32::MAX)).contains(&value.parse().ok()?)),
            "kubernetes-service-node-port" => {
                let ports = node_ports(self.all)?;
                let advice = format!("0, or a port from {} to {}", ports.start(), ports.end());
                let is_good = value == "0" || value.parse().is_ok_and(|port| ports.contains(&port));
                return (!is_good).then_some(advice);
            }
            "service-node-port-range" => ("a range such as `30000-32767`", node_ports(self.all).is_some()),
            _ => return None,
        };
        (!is_good).then(|| advice.to_owned())
    }

    fn audit_advice(&self, name: &str, value: &str) -> Option<String> {
        let (sink, key) = name.strip_prefix("audit-")?.split_once('-')?;
        let flag = |key: &str| format!("audit-{sink}-{key}");
        // FMP always writes the log. Flags of the webhook count only with its configuration.
        if sink == "webhook" && self.text("audit-webhook-config-file").is_none() {
            return None;
        }
        let usual_mode = if sink == "log" { "blocking" } else { "batch" };
        let is_batch = self.text(&flag("mode")).unwrap_or(usual_mode) == "batch";
        let is_throttled = is_batch && self.text(&flag("batch-throttle-enable")) != Some("false");
        let is_positive = value.parse::<f64>().is_ok_and(|number| number > 0.0);
        let (advice, is_good) = match key {
            "mode" => return one_of(value, AUDIT_MODES),
            "format" => return one_of(value, &["legacy", "json"]),
            "version" => return one_of(value, &["audit.k8s.io/v1"]),
            "batch-buffer-size" | "batch-max-size" => ("a number above 0", !is_batch || is_positive),
            "batch-throttle-qps" if value.parse::<f32>().is_err() => ("a number above 0", false),
            "batch-throttle-qps" | "batch-throttle-burst" => ("a number above 0", !is_throttled || is_positive),
            "truncate-max-event-size" | "truncate-max-batch-size" => {
                let event = self.number(&flag("truncate-max-event-size"), 100 << 10);
                let batch = self.number(&flag("truncate-max-batch-size"), 10 << 20);
                ("a number above 0, and a batch that is at least as large as an event", 0 < event && event <= batch)
            }
            _ => return None,
        };
        (!is_good).then(|| advice.to_owned())
    }

    fn logging_advice(&self, name: &str, value: &str) -> Option<String> {
        let alpha = || {
            let advice = "remove it, or write `feature-gates = \"LoggingAlphaOptions=true\"` beside it";
            (!self.is_gate_on("LoggingAlphaOptions")).then(|| advice.to_owned())
        };
        match name {
            "logging-format" => one_of(value, &["text", "json"]),
            "log-json-split-stream" | "log-text-split-stream" if value == "true" => alpha(),
            "log-json-info-buffer-size" | "log-text-info-buffer-size" if value != "0" => alpha(),
            "vmodule" if self.text("logging-format") == Some("json") => {
                Some("nothing here with `logging-format = \"json\"`".to_owned())
            }
            _ => None,
        }
    }

    fn text_advice(&self, name: &str, value: &str) -> Option<String> {
        let (advice, is_good) = match name {
            "peer-advertise-ip" | "peer-advertise-port" | "peer-ca-file" => {
                let advice = format!("it only beside `feature-gates = \"{PEER_PROXY}=true\"`");
                return (!self.is_gate_on(PEER_PROXY)).then_some(advice);
            }
            "feature-gates" => return self.gates_advice(value),
            "runtime-config" => ("more than `api/all=false`, which switches every API off", value != "api/all=false"),
            "service-account-jwks-uri" => ("a URL that begins with `https://`", value.starts_with("https://")),
            "storage-media-type" => {
                let types = ["application/json", "application/yaml", "application/vnd.kubernetes.protobuf"];
                return one_of(value, &types);
            }
            "authentication-token-webhook-version"
                if self.text("authentication-token-webhook-config-file").is_some() =>
            {
                return one_of(value, &["v1", "v1beta1"]);
            }
            "show-hidden-metrics-for-version" => {
                let previous = format!("1.{}", self.version?.minor.checked_sub(1)?);
                return (value != previous).then(|| format!("`{previous}`, the previous minor version, or remove it"));
            }
            "strict-transport-security-directives" => {
                let is_directive = |directive: &str| {
                    ["includeSubDomains", "preload"].contains(&directive)
                        || directive.strip_prefix("max-age=").is_some_and(|age| !age.contains('='))
                };
                ("`max-age=SECONDS`, `includeSubDomains` or `preload`", value.split(',').all(is_directive))
            }
            "watch-cache-sizes" => {
                let is_size = |size: &str| size.split_once('#').is_some_and(|(_, size)| size.parse::<u32>().is_ok());
                ("`RESOURCE#SIZE`, with commas between several", value.split(',').all(is_size))
            }
            "cors-allowed-origins" => {
                let has = |origin: &str, marks: [&str; 2]| marks.iter().any(|mark| origin.contains(mark));
                let is_pinned = |origin: &str| has(origin, ["^", "//"]) && has(origin, ["$", ":"]);
                let is_checked = self.version.is_some_and(|version| version.minor >= 29);
                let advice = "expressions for whole hosts, such as `//example\\.org(:|$)`";
                (advice, !is_checked || value.split(',').all(is_pinned))
            }
            _ => return None,
        };
        (!is_good).then(|| advice.to_owned())
    }
}

/// The ports that Services of the type `NodePort` can have. Returns `None` if API servers can't read the flag's value
/// ([source](https://github.com/kubernetes/apimachinery/blob/v0.29.15/pkg/util/net/port_range.go)).
pub(crate) fn node_ports(flags: &BTreeMap<String, String>) -> Option<RangeInclusive<u16>> {
    let Some(text) = flags.get("service-node-port-range") else { return Some(NODE_PORTS) };
    let text = text.trim();
    let (first, last) = if let Some((first, offset)) = text.split_once('+') {
        let first: u16 = first.parse().ok()?;
        (first, first.checked_add(offset.parse().ok()?)?)
    } else {
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        (first.parse().ok()?, last.parse().ok()?)
    };
    (first <= last).then_some(first..=last)
}

/// Checks whether the OIDC prefix `prefix` lets a user get a name that is reserved for the cluster. Returns `first` if names with
/// `system:` are possible, otherwise `second` if names with `kubeadm:` are possible, otherwise `None`.
pub(crate) fn reachable_name<'n>(prefix: &str, first: &'n str, second: &'n str) -> Option<&'n str> {
    let is_reachable = |own: &str| own.starts_with(prefix) || prefix.starts_with(own);
    let [of_system, of_kubeadm] = OWN_NAMES.map(is_reachable);
    if of_system { Some(first) } else { of_kubeadm.then_some(second) }
}

fn one_of(value: &str, words: &[&str]) -> Option<String> {
    (!words.contains(&value)).then(|| format!("one of: {}", words.join(", ")))
}

/// Whether Go reads the text as true or false ([`ParseBool`](https://pkg.go.dev/strconv#ParseBool)).
fn is_bool(text: &str) -> bool {
    is_true(text) || ["0", "f", "F", "false", "FALSE", "False"].contains(&text)
}

fn is_true(text: &str) -> bool {
    ["1", "t", "T", "true", "TRUE", "True"].contains(&text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn advice(flags: &[(&str, &str)]) -> Option<String> {
        let all = flags.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let version = "1.29.15".parse().ok();
        Flags { all: &all, version }.advice(flags[0].0)
    }

    #[test]
    fn values_that_stop_an_api_server_are_refused() {
        for (name, value) in [
            ("audit-log-batch-throttle-qps", "many"),
            ("audit-log-format", "xml"),
            ("audit-log-mode", "fast"),
            ("audit-log-truncate-max-event-size", "0"),
            ("audit-log-version", "audit.k8s.io/v1beta1"),
            ("cors-allowed-origins", "example.org"),
            ("feature-gates", "NodeSwap"),
            ("kubernetes-service-node-port", "6443"),
            ("livez-grace-period", "-1s"),
            ("log-json-split-stream", "true"),
            ("logging-format", "yaml"),
            ("max-requests-inflight", "-1"),
            ("peer-ca-file", "/etc/ssl/ca.pem"),
            ("runtime-config", "api/all=false"),
            ("service-account-jwks-uri", "http://example.org"),
            ("service-account-max-token-expiration", "30m"),
            ("service-node-port-range", "32767-30000"),
            ("service-node-port-range", "30000-99999"),
            ("show-hidden-metrics-for-version", "1.27"),
            ("storage-media-type", "text/plain"),
            ("strict-transport-security-directives", "always"),
            ("v", "-1"),
            ("watch-cache-sizes", "pods=100"),
        ] {
            assert!(advice(&[(name, value)]).is_some(), "{name}={value}");
        }
        assert!(advice(&[("max-requests-inflight", "0"), ("max-mutating-requests-inflight", "0")]).is_some());
        assert!(advice(&[("audit-log-batch-max-size", "0"), ("audit-log-mode", "batch")]).is_some());
        assert!(advice(&[("feature-gates", "UnknownVersionInteroperabilityProxy=true")]).is_some());
    }

    #[test]
    fn values_with_which_an_api_server_starts_are_accepted() {
        for (name, value) in [
            ("audit-log-batch-max-size", "0"),
            ("audit-log-mode", "blocking-strict"),
            ("audit-webhook-mode", "no webhook, no check"),
            ("cors-allowed-origins", "//example\\.org(:|$),^https://a\\.example$"),
            ("feature-gates", "NodeSwap=true, MemoryManager=False,"),
            ("kubernetes-service-node-port", "30443"),
            ("max-requests-inflight", "0"),
            ("runtime-config", "api/all=false,api/v1=true"),
            ("service-account-max-token-expiration", "1h"),
            ("service-node-port-range", "30000+100"),
            ("service-node-port-range", "31000"),
            ("show-hidden-metrics-for-version", "1.28"),
            ("strict-transport-security-directives", "max-age=31536000,includeSubDomains"),
            ("watch-cache-sizes", "pods#100,deployments.apps#0"),
        ] {
            assert_eq!(advice(&[(name, value)]), None, "{name}={value}");
        }
        let gates = "UnknownVersionInteroperabilityProxy=true,StorageVersionAPI=true";
        assert_eq!(advice(&[("peer-ca-file", "/etc/ssl/ca.pem"), ("feature-gates", gates)]), None);
    }
}
