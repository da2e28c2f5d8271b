//! Applies and deletes Nodes and other Kubernetes objects, through any main whose apiserver answers.

use std::collections::BTreeMap;

use fmp_core::{
    Digest, NodeName, Secret,
    manifest::{jobs::HOOK, sops::SecretValues},
    resource::{NodeObject, Object},
    role::paths::IDENTITY,
};
use fmp_exec::{Applied, Effect, Failure};
use serde::Serialize;
use serde_json::{Value, json};

use super::{
    Work,
    content::{self, FilledManifest},
    permanent_failure, permanent_failure_with_cause, text,
};
use crate::cluster::{CLUSTER_ID, DIGEST, MANAGED_BY};

const SCRIPT: &str = concat!(include_str!("../../kubectl.sh"), include_str!("scripts/object.sh"));

/// The mark in a manifest that the script on the host replaces by the cluster's id.
const ID_OF_THE_HOST: &str = "@cluster-id@";

/// The mark in a manifest that the script on the host replaces by the object's resource version.
const VERSION_OF_THE_OBJECT: &str = "@version@";

/// The annotation with a node's address. flanneld 0.25.7 crashes if a Node has no annotation
/// ([source](https://github.com/flannel-io/flannel/blob/v0.25.7/pkg/subnet/kube/kube.go#L357)), and a new one has none before the
/// controller-manager or the kubelet adds theirs.
const ADDRESS: &str = "fmp.io/address";

/// The manifest of a Node with only the fields that FMP owns. The API merges these fields with the fields of other managers.
#[derive(Serialize)]
struct Node<'a> {
    #[serde(rename = "apiVersion")]
    api_version: &'a str,
    kind: &'a str,
    metadata: Metadata<'a>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    spec: BTreeMap<&'a str, Value>,
    /// The API reads this part only when it creates the Node. Afterwards the kubelet owns it. kube-proxy starts only when it
    /// finds an address here, and waits longer after each failed attempt.
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<Value>,
}

#[derive(Serialize)]
struct Metadata<'a> {
    name: &'a str,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    annotations: BTreeMap<&'a str, String>,
    labels: &'a BTreeMap<String, String>,
    #[serde(rename = "resourceVersion")]
    version: &'a str,
}

/// Creates or updates a Node. The list of taints can have only one owner, so the script adds FMP's taints one by one.
pub(super) async fn node(work: Work<'_>, name: &NodeName, object: &NodeObject) -> Result<Applied, Failure> {
    let address = work.hosts.get(name).map(|host| host.address.to_string());
    let name = name.as_str();
    let range = object.pod_cidr.map(|range| range.to_string());
    let spec = range.iter().flat_map(|range| [("podCIDR", json!(range)), ("podCIDRs", json!([range]))]).collect();
    let status = address.as_ref().map(|address| json!({"addresses": [{"type": "InternalIP", "address": address}]}));
    let annotations = address.map(|address| (ADDRESS, address)).into_iter().collect();
    let metadata = Metadata { name, annotations, labels: &object.labels, version: VERSION_OF_THE_OBJECT };
    let node = Node { api_version: "v1", kind: "Node", metadata, spec, status };
    let manifest = serde_json::to_vec(&node)
        .map_err(|error| permanent_failure_with_cause("the manifest of a Node can't be written", error))?;
    let mut words = vec!["node", name];
    words.extend(object.taints.iter().map(String::as_str));
    run_on_any_main(work, &work.with_host_program(SCRIPT), &words, &Secret::new(manifest)).await
}

/// Applies one object. FMP takes over the fields in `taking` from their managers, and no other field of another manager.
pub(super) async fn object(work: Work<'_>, key: &str, digest: Digest, taking: &[String]) -> Result<Applied, Failure> {
    let manifest = text(work.cx, &digest)?;
    let broken =
        |error| permanent_failure_with_cause(&format!("the manifest of {key} is not a Kubernetes object"), error);
    let mut object: Value = serde_json::from_str(manifest).map_err(broken)?;
    mark(&mut object, key, &digest)
        .ok_or_else(|| permanent_failure(format!("the manifest of {key} is not a Kubernetes object")))?;
    // With this version the API refuses the manifest if the object has changed since the host read it.
    object["metadata"]["resourceVersion"] = VERSION_OF_THE_OBJECT.into();
    let manifest = serde_json::to_vec(&object).map_err(broken)?;
    let is_hook = key.starts_with("Job/") && object["metadata"]["annotations"][HOOK].is_string();
    let words: Vec<&str> =
        [if is_hook { "hook" } else { "apply" }, key].into_iter().chain(taking.iter().map(String::as_str)).collect();
    // Only the manifest of a Secret may have marks for the content of files.
    let files = if key.starts_with("Secret/") {
        content::fill_manifest(content::fill_values(&manifest, work.secret_values)?.expose(), work.files)?
    } else {
        FilledManifest::Whole(Secret::new(manifest))
    };
    match files {
        FilledManifest::Whole(manifest) => {
            run_on_any_main(work, &work.with_host_program(SCRIPT), &words, &manifest).await
        }
        FilledManifest::Changed(mismatch) => Ok(Applied::Stale(mismatch)),
    }
}

/// The manifest that [`object`] would send, without a resource version.
pub(in crate::hosts) fn manifest_for_dry_run(object: &Object, values: &SecretValues) -> Option<Secret> {
    let mut manifest: Value = serde_json::from_str(&object.manifest.text).ok()?;
    mark(&mut manifest, &object.key, &object.manifest.digest)?;
    let manifest = serde_json::to_vec(&manifest).ok()?;
    if object.key.starts_with("Secret/") {
        content::fill_values(&manifest, values).ok()
    } else {
        Some(Secret::new(manifest))
    }
}

/// Deletes the object `key`, if the object was made from the manifest `before`.
pub(super) async fn delete(work: Work<'_>, key: &str, before: &str) -> Result<Applied, Failure> {
    if key.split('/').count() != 3 {
        return Err(permanent_failure(format!("`{key}` is not a valid key of an object")));
    }
    run_on_any_main(work, SCRIPT, &["delete", key, before], &Secret::new([])).await
}

/// Waits until the pods of the workload `key` are ready.
pub(super) async fn await_rollout(work: Work<'_>, key: &str) -> Result<Applied, Failure> {
    run_on_any_main(work, SCRIPT, &["rollout", key], &Secret::new([])).await
}

/// Adds FMP's label and the manifest's digest to an object. The object that stores the cluster's id also gets this id. If the planner
/// has left out fields, the object has the digest of the whole manifest already.
fn mark(object: &mut Value, key: &str, digest: &Digest) -> Option<()> {
    let digest = object["metadata"]["annotations"][DIGEST].as_str().map_or_else(|| digest.to_string(), str::to_owned);
    let metadata = object.as_object_mut()?.entry("metadata").or_insert_with(|| json!({})).as_object_mut()?;
    let mut set = |part: &str, key: &str, value: String| {
        // Charts often have `annotations:` with nothing after it.
        let map = metadata.entry(part).or_insert(Value::Null);
        (map.is_null() || map.is_object()).then(|| map[key] = Value::String(value))
    };
    set("annotations", DIGEST, digest)?;
    if key == IDENTITY {
        set("annotations", CLUSTER_ID, ID_OF_THE_HOST.to_owned())?;
    }
    set("labels", MANAGED_BY, "fmp".to_owned())
}

/// Runs `script` on one main after another, until a main succeeds or may have changed something. Running the script again on
/// another main does no harm.
pub(super) async fn run_on_any_main(
    work: Work<'_>,
    script: &str,
    words: &[&str],
    manifest: &Secret,
) -> Result<Applied, Failure> {
    let mut mains = work.mains();
    // The step's own host stays last in the list, because it may be off.
    let others = mains.partition_point(|(node, _)| work.node != Some(*node));
    let spread = usize::from(Digest::of(work.name).as_bytes()[0]);
    mains[..others].rotate_left(spread % others.max(1));
    let _counted = work.api_load.begin(&mut mains[..others]);
    let mut failure = permanent_failure("there is no main to ask");
    for main in mains {
        match work.run(main, script, words, manifest.clone().into()).await {
            Err(error) if error.effect == Effect::None => failure = error,
            answer => return answer,
        }
    }
    Err(failure)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_gets_the_digest_of_its_manifest() {
        let digest = Digest::of("x");
        let mut object = json!({"kind": "ClusterRole", "metadata": {"name": "a", "labels": {"b": "c"}}});
        mark(&mut object, "ClusterRole//a", &digest).unwrap();
        assert_eq!(object["metadata"]["annotations"], json!({DIGEST: digest.to_string()}));
        assert_eq!(object["metadata"]["labels"], json!({"b": "c", MANAGED_BY: "fmp"}));
        mark(&mut object, IDENTITY, &digest).unwrap();
        assert_eq!(object["metadata"]["annotations"][CLUSTER_ID], ID_OF_THE_HOST);
        mark(&mut object, "ClusterRole//a", &Digest::of("a part")).unwrap();
        assert_eq!(object["metadata"]["annotations"][DIGEST], digest.to_string());
        let mut empty = json!({"metadata": {"labels": null}});
        mark(&mut empty, "ClusterRole//a", &digest).unwrap();
        assert_eq!(empty["metadata"]["labels"], json!({MANAGED_BY: "fmp"}));
        assert!(SCRIPT.contains(ID_OF_THE_HOST), "the script does not replace the mark for the id");
        assert!(SCRIPT.contains(VERSION_OF_THE_OBJECT), "the script does not replace the mark for the version");
    }
}
