//! Tests of permissions with `settings = 2`. The flags and configuration of API servers and kubelets are tested with the CIS
//! Kubernetes Benchmark, in `tests/benchmark/`.

use super::{
    super::testing::*,
    components::{BUSYBOX, LOCAL_PATH, SIZES, cluster_of_size, lowered, manifest},
};
use crate::{
    resource::{Resource, ResourceId},
    role::paths::{FLANNELD_RIGHTS, VOLUME_HELPERS, key},
    spec::{Role, SettingsVersion, Spec},
};

fn cluster_with_settings(mains: usize, works: usize) -> Spec {
    Spec { settings: SettingsVersion::V2, ..cluster_of_size(mains, works) }
}

/// With the kubelet's identity, flanneld can change no Node but its own.
#[test]
fn flanneld_has_the_identity_of_its_node() {
    let desired = lowered(&cluster_with_settings(3, 2));
    for name in ["main-1", "work-1"] {
        let text = text(&desired, name, "/etc/systemd/system/flanneld.service");
        assert!(text.contains("--kubeconfig-file=/etc/kubernetes/kubelet.conf"), "{text}");
        assert!(text.contains("\nRequiresMountsFor=/var/lib/kubelet\n"), "the certificate may be on a volume: {text}");
        let inputs = unit(&desired, name, "flanneld.service").inputs;
        assert!(inputs.iter().any(|input| input.path.ends_with("/pki/kubelet-client.crt")), "{inputs:?}");
    }
    assert!(FLANNELD_RIGHTS.iter().all(|object| desired.find(&ResourceId::cluster(key::object(object))).is_none()));
    assert!(desired.iter().all(|(_, id, _)| !id.key.contains("pki/flanneld")), "no certificate is left over");
}

/// A pod in `kube-system` can use the service account of a controller. A pod in the namespace of the helper pods can access its
/// whole node.
#[test]
fn only_the_provisioner_can_create_pods_and_only_helpers() {
    for (mains, works) in SIZES {
        let desired = lowered(&cluster_with_settings(mains, works));
        let mut creators = Vec::new();
        for (_, id, resource) in desired.iter() {
            let Resource::Object(object) = resource else { continue };
            let text = &object.manifest.text;
            if object.kind().ends_with("Binding") {
                assert!(!text.contains("\"helper\""), "the helpers' account has rights: {id}");
            }
            let rules = manifest(&desired, &object.key)["rules"].as_array().cloned().unwrap_or_default();
            let has =
                |list: &serde_json::Value, word: &str| list.as_array().is_some_and(|all| all.contains(&word.into()));
            if rules.iter().any(|rule| has(&rule["resources"], "pods") && has(&rule["verbs"], "create")) {
                creators.push(object.key.clone());
            }
        }
        assert_eq!(creators, [format!("Role/{VOLUME_HELPERS}/local-path-provisioner-role")]);
    }
}

#[test]
fn the_provisioner_runs_on_main_nodes_and_its_helpers_where_volumes_are() {
    for (mains, works) in SIZES {
        let spec = cluster_with_settings(mains, works);
        let desired = lowered(&spec);
        let pod = &manifest(&desired, LOCAL_PATH)["spec"]["template"]["spec"];
        assert_eq!(pod["nodeSelector"]["node-role.kubernetes.io/control-plane"], "");
        let provisioner = pod["containers"][0]["image"].as_str().unwrap();
        for (name, node) in &spec.nodes {
            let has = |image: &str| desired.find(&ResourceId::node(name, key::image(image))).is_some();
            assert_eq!(has(provisioner), node.role == Role::Main, "{works} work nodes: {name}");
            assert_eq!(has(BUSYBOX), node.role == spec.component_role(), "{works} work nodes: {name}");
        }
    }
}

#[test]
fn helpers_have_a_namespace_with_their_scripts_and_their_account() {
    let desired = lowered(&cluster_with_settings(3, 2));
    let arguments = &manifest(&desired, LOCAL_PATH)["spec"]["template"]["spec"]["containers"][0]["command"];
    let argument = |name: &str| {
        let prefix = format!("--{name}=");
        let mut all = arguments.as_array().unwrap().iter().filter_map(|it| it.as_str()?.strip_prefix(&prefix));
        all.next().unwrap_or_else(|| panic!("no --{name}: {arguments}")).to_owned()
    };
    let space = argument("namespace");
    assert_eq!(space, VOLUME_HELPERS);
    let labels = &manifest(&desired, &format!("Namespace//{space}"))["metadata"]["labels"];
    assert_eq!(labels["pod-security.kubernetes.io/enforce"], "privileged");
    manifest(&desired, &format!("ServiceAccount/{space}/{}", argument("service-account-name")));
    let scripts = manifest(&desired, &format!("ConfigMap/{space}/{}", argument("configmap-name")));
    assert!(scripts["data"]["setup"].is_string() && scripts["data"]["teardown"].is_string());
    let config = manifest(&desired, "ConfigMap/kube-system/local-path-config");
    let helper: serde_json::Value = serde_json::from_str(config["data"]["helperPod.yaml"].as_str().unwrap()).unwrap();
    assert_eq!(helper["spec"]["containers"][0]["image"], BUSYBOX);
    assert!(config["data"]["config.json"].as_str().unwrap().contains("/data/pods"));
}
