//! Reads which authorities the pods of the cluster and extensions of the API trust.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::observed::{ExtensionTrust, Fact, ObjectSeen, PodTrust};
use serde::Deserialize;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use super::{Answers, Unanswered, script::get};
use crate::pki;

/// The `ConfigMap` with the trusted authorities. Each namespace has one.
const NAME: &str = "kube-root-ca.crt";

/// The data is the last field, because it is JSON, which may contain the separator `|`. The API notes the time of each change.
const PUBLISHED: &str =
    r#"jsonpath={range .items[*]}{.metadata.namespace}|{.metadata.managedFields[*].time}|{.data}{"\n"}{end}"#;

const PODS: &str = r#"jsonpath={range .items[*]}{.metadata.namespace}|{.metadata.name}|{.status.phase}|{.metadata.creationTimestamp}|{.status.containerStatuses[*].state.running.startedAt}|{.spec.volumes[*].projected.sources[*].configMap.name}{"\n"}{end}"#;

/// How long the kubelet may take to bring a changed `ConfigMap` into running pods, in seconds: its period of a minute, and a reserve
/// (<https://kubernetes.io/docs/concepts/configuration/configmap/#mounted-configmaps-are-updated-automatically>).
const UPDATED_WITHIN_S: i64 = 120;

/// How many outdated pods are named.
const EXAMPLES: usize = 3;

#[derive(Deserialize)]
struct Data {
    #[serde(rename = "ca.crt")]
    authorities: String,
}

/// The lines of the probe script that ask for each `ConfigMap` with authorities and for all pods.
pub(super) fn questions() -> String {
    get("trust-published", &format!("configmaps --all-namespaces --field-selector metadata.name={NAME}"), PUBLISHED)
        + &get("trust-pods", "pods --all-namespaces", PODS)
}

/// Reads the answers to [`questions`] as an entry among the objects of the API.
pub(super) fn read(answers: &Answers) -> Fact<ObjectSeen> {
    match (answers.get("trust-published"), answers.get("trust-pods")) {
        (Ok(published), Ok(pods)) => match parse(published, pods) {
            Some(trust) => Fact::Known(trust.to_object()),
            None => Fact::Unknown("the list of pods and their authorities can't be read".to_owned()),
        },
        (Err(Unanswered { why, .. }), _) | (_, Err(Unanswered { why, .. })) => Fact::Unknown(why),
    }
}

/// The line of the probe script that asks for the `ConfigMap` from which extensions of the API take their authorities.
pub(super) fn question_about_extensions() -> String {
    let what = "configmap extension-apiserver-authentication --namespace kube-system --ignore-not-found";
    get("trust-extensions", what, "jsonpath={.data}")
}

/// Reads the answer to [`question_about_extensions`] as an entry among the objects of the API.
pub(super) fn read_about_extensions(answers: &Answers) -> Fact<ObjectSeen> {
    match answers.get("trust-extensions") {
        Ok(data) => match extension_trust(data) {
            Some(trust) => Fact::Known(trust.to_object()),
            None => Fact::Unknown("the authorities of extensions can't be read".to_owned()),
        },
        Err(Unanswered { why, .. }) => Fact::Unknown(why),
    }
}

/// Reads the data of the `ConfigMap`. API servers create it again soon if it does not exist.
fn extension_trust(data: &str) -> Option<ExtensionTrust> {
    let data: BTreeMap<String, String> =
        if data.trim().is_empty() { BTreeMap::new() } else { serde_json::from_str(data).ok()? };
    let texts = ["client-ca-file", "requestheader-client-ca-file"].into_iter().filter_map(|key| data.get(key));
    let published = texts.flat_map(|text| pki::inspect_all(text)).map(|authority| authority.subject_key).collect();
    Some(ExtensionTrust { published })
}

fn parse(published: &str, pods: &str) -> Option<PodTrust> {
    let mut changed = BTreeMap::new();
    let mut common: Option<BTreeSet<String>> = None;
    for line in published.lines() {
        let [namespace, times, data] = line.splitn(3, '|').collect::<Vec<_>>()[..] else { return None };
        let Data { authorities } = serde_json::from_str(data).ok()?;
        let keys: BTreeSet<String> =
            pki::inspect_all(&authorities).into_iter().map(|authority| authority.subject_key).collect();
        common = Some(match common {
            Some(common) => common.intersection(&keys).cloned().collect(),
            None => keys,
        });
        changed.insert(namespace, times.split_whitespace().filter_map(seconds).max()?);
    }
    let mut trust = PodTrust { published: common.unwrap_or_default(), ..PodTrust::default() };
    for line in pods.lines() {
        let [namespace, name, phase, created, started, sources] = line.split('|').collect::<Vec<_>>()[..] else {
            return None;
        };
        let Some(changed) = changed.get(namespace) else { continue };
        // A new pod gets the present file at once. In an older pod, a restarted container may still read the old file.
        let is_new = seconds(created)? >= *changed;
        let needed = if is_new { *changed } else { changed + UPDATED_WITHIN_S };
        let reads_it = phase == "Running" && sources.split_whitespace().any(|source| source == NAME);
        if reads_it && started.split_whitespace().filter_map(seconds).any(|started| started < needed) {
            trust.outdated += 1;
            if trust.examples.len() < EXAMPLES {
                trust.examples.insert(format!("{namespace}/{name}"));
            }
        }
    }
    Some(trust)
}

/// A time as the API writes it, in seconds since 1970.
fn seconds(time: &str) -> Option<i64> {
    OffsetDateTime::parse(time, &Rfc3339).ok().map(OffsetDateTime::unix_timestamp)
}

#[cfg(test)]
mod tests {
    use fmp_core::resource::Authority;

    use super::*;

    const CHANGED: &str = "2026-12-21T03:00:00Z";

    /// The `ConfigMap` of each of two namespaces. Only that of `shop` has both authorities.
    fn published(one: &str, two: &str) -> String {
        let data = |text: &str| serde_json::json!({ "ca.crt": text });
        let (old, new) = ("2026-12-01T00:00:00Z", CHANGED);
        format!("shop|{old} {new}|{}\nweb|{old}|{}\n", data(&format!("{one}{two}")), data(one))
    }

    fn pod(name: &str, created: &str, started: &str) -> String {
        format!("shop|{name}|Running|{created}|{started}|{NAME} others\n")
    }

    #[test]
    fn extensions_trust_the_authorities_of_clients_and_of_the_front_proxy() {
        let create = |kind| pki::Authority::create(kind, 1_700_000_000).unwrap().public.unwrap();
        let [old, new, proxy] = [Authority::Cluster, Authority::Cluster, Authority::FrontProxy].map(create);
        let data = serde_json::json!({
            "client-ca-file": format!("{old}{new}"),
            "requestheader-allowed-names": "[\"front-proxy-client\"]",
            "requestheader-client-ca-file": proxy,
        });
        let keys = [&old, &new, &proxy].map(|text| pki::inspect(text).unwrap().subject_key);
        assert_eq!(extension_trust(&data.to_string()).unwrap().published, keys.into());
        assert_eq!(extension_trust(""), Some(ExtensionTrust::default()));
        assert_eq!(extension_trust("map[client-ca-file:…]"), None);
    }

    #[test]
    fn pods_that_started_before_the_change_are_outdated() {
        let [one, two] =
            [(); 2].map(|()| pki::Authority::create(Authority::Cluster, 1_700_000_000).unwrap().public.unwrap());
        let key = |text: &str| pki::inspect(text).unwrap().subject_key;
        let pods = [
            pod("old", "2026-12-20T00:00:00Z", "2026-12-20T00:00:05Z 2026-12-21T03:10:00Z"),
            pod("new", "2026-12-21T03:00:01Z", "2026-12-21T03:00:02Z"),
            // The kubelet may not have brought the new file into the pod yet when this container started again.
            pod("restarted-soon", "2026-12-20T00:00:00Z", "2026-12-21T03:01:59Z"),
            pod("restarted-later", "2026-12-20T00:00:00Z", "2026-12-21T03:02:00Z"),
            "shop|ended|Succeeded|2026-12-20T00:00:00Z|2026-12-20T00:00:05Z|kube-root-ca.crt\n".to_owned(),
            "shop|without-api|Running|2026-12-20T00:00:00Z|2026-12-20T00:00:05Z|\n".to_owned(),
            "web|unchanged|Running|2026-12-20T00:00:00Z|2026-12-20T00:00:05Z|kube-root-ca.crt\n".to_owned(),
        ];
        let trust = parse(&published(&one, &two), &pods.concat()).unwrap();
        assert_eq!(trust.published, [key(&one)].into(), "one namespace does not have the second authority yet");
        assert_eq!(trust.examples, ["shop/old", "shop/restarted-soon"].map(str::to_owned).into());
        assert_eq!(trust.outdated, 2);
        assert_eq!(parse("shop\n", ""), None);
    }
}
