//! Tests of charts and of encrypted files, with recorded output of helm and sops.

use super::*;
use crate::{
    Secret,
    manifest::{chart::Release, jobs::Hook, sops::DecryptedFile},
};

const CHART: &str = include_str!("../../../../fixtures/helm/ingress.yaml");
const PLAIN: &str = include_str!("../../../../fixtures/sops/plain.yaml");
const ENCRYPTED: &str = include_str!("../../../../fixtures/sops/encrypted.yaml");
const EDITED: &str = include_str!("../../../../fixtures/sops/edited.yaml");

fn rendered(outputs: [&str; 2]) -> Result<Folder, Vec<String>> {
    chart::parse(&Release::new("edge", ""), "charts/edge", outputs).map_err(messages)
}

fn decrypted(encrypted: &str, plain: &str) -> Result<Folder, Vec<String>> {
    parse_folder(&[], &[DecryptedFile { file: file(encrypted), content: Secret::new(plain) }]).map_err(messages)
}

#[expect(clippy::needless_pass_by_value, reason = "it is an argument of `map_err`")]
fn messages(bad: BadManifests) -> Vec<String> {
    assert!(!format!("{bad:?}").contains("canary"), "{bad:?}");
    bad.iter().map(|bad| bad.fault.message.clone()).collect()
}

fn find<'f>(folder: &'f Folder, key: &str) -> &'f Object {
    folder.objects.iter().find(|object| object.key == key).unwrap()
}

#[test]
fn objects_of_a_chart_get_its_namespace_and_tests_are_left_out() {
    let folder = rendered([CHART; 2]).unwrap();
    let keys: Vec<&str> = folder.objects.iter().map(|object| object.key.as_str()).collect();
    let expected = [
        "ConfigMap/edge/edge",
        "ConfigMap/kube-system/fmp-chart.edge",
        "Deployment/edge/edge",
        "Job/edge/edge-create",
        "Job/edge/edge-patch",
        "Job/edge/edge-prepare",
        "ServiceAccount/edge/admission",
        "ValidatingWebhookConfiguration//edge",
    ];
    assert_eq!(keys, expected);
    let deployment = find(&folder, "Deployment/edge/edge");
    let text = deployment.tree().line();
    assert!(text.contains("\"defaultMode\":420") && text.contains("\"readOnly\":true"), "{text}");
    let place = folder.origins.place(deployment, &["spec"].into()).unwrap();
    assert_eq!(place, "charts/edge/templates/controller.yaml, line 14 as rendered");
    assert_eq!(Release::new("edge", "annotations: {fmp.io/namespace: other}").namespace, "other");
}

#[test]
fn hooks_change_with_every_change_of_their_chart() {
    let job = |output: &str| find(&rendered([output; 2]).unwrap(), "Job/edge/edge-prepare").clone();
    let hook = Hook::of(&job(CHART)).unwrap();
    assert_eq!((hook.is_before, hook.on_install, hook.on_upgrade, hook.weight), (true, true, false, -5));
    assert_ne!(job(CHART), job(&CHART.replace("round: one", "round: two")));
    assert!(!job(CHART).manifest.text.contains("ttlSecondsAfterFinished"));
}

#[test]
fn other_hooks_are_refused_by_name() {
    let refusal = |old: &str, new: &str| rendered([&CHART.replace(old, new); 2]).unwrap_err().join("\n");
    let of_deletion =
        "Job edge-prepare is a hook for pre-delete: FMP runs hooks only when it installs or upgrades a chart";
    assert_eq!(refusal("hook: pre-install\n", "hook: pre-delete\n"), of_deletion);
    assert!(refusal("hook: pre-install\n", "hook: pre-install,post-upgrade\n").contains("either before"));
    assert!(refusal("hook: test", "hook: post-install").ends_with("FMP runs only Jobs as hooks"));
}

#[test]
fn values_that_differ_between_two_runs_are_named() {
    let refused = rendered([CHART, &CHART.replace("value: \"one\"", "value: \"x\"")]).unwrap_err();
    let field = "spec.template.spec.containers[0].env[0].value";
    assert_eq!(refused, [format!("Deployment edge is different each time the chart is rendered: {field}")]);
}

#[test]
fn the_manifest_of_an_encrypted_secret_depends_on_no_value() {
    assert!(sops::is_encrypted(ENCRYPTED) && !sops::is_encrypted(PLAIN));
    let folder = decrypted(ENCRYPTED, PLAIN).unwrap();
    let other_values = PLAIN.replace("canary", "other").replace("Y2Fu", "AAAA");
    assert_eq!(folder.objects, decrypted(ENCRYPTED, &other_values).unwrap().objects);
    let mut values: Vec<&[u8]> = folder.secret_values.values().map(Secret::expose).collect();
    values.sort_unstable();
    assert_eq!(values, [&b"Y2FuYXJ5LW9uZQ=="[..], b"Y2FuYXJ5LXRva2Vu", b"Y2FuYXJ5LXVzZXI="]);
}

#[test]
fn an_edit_changes_only_the_mark_of_its_key() {
    let [before, after] = [ENCRYPTED, EDITED].map(|text| decrypted(text, PLAIN).unwrap().objects[0].tree());
    let is_same = |key| before.at(["data", key]).unwrap() == after.at(["data", key]).unwrap();
    assert_eq!(["password", "token", "user"].map(is_same), [false, true, true]);
}

#[test]
fn mistakes_in_encrypted_files_are_reported_without_values() {
    let refusal = |old: &str, new: &str| decrypted(ENCRYPTED, &PLAIN.replace(old, new)).unwrap_err().join("\n");
    assert_eq!(refusal("kind: Secret", "kind: ConfigMap"), "an encrypted file may contain only Secrets");
    assert_eq!(refusal("Y2FuYXJ5LXRva2Vu", "canary!"), "data.token is not base64");
    assert_eq!(refusal("canary-one", "[canary"), "the decrypted file is no manifest");
    assert_eq!(refusal("canary-one", "1234"), "stringData.password has to be a text");
    let misspelt = [ENCRYPTED, PLAIN].map(|text| text.replace("\nstringData:", "\nstringdata:"));
    assert_eq!(
        decrypted(&misspelt[0], &misspelt[1]).unwrap_err(),
        ["stringdata is encrypted, but plans would show it"]
    );
    assert_eq!(refusal("user:", "added:"), "stringData.added is not encrypted");
}
