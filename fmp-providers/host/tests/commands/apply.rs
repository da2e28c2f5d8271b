//! Objects that are applied through an API with recorded answers.

use serde_json::{Value, json};

use crate::api::Api;

fn deployment(replicas: u32) -> Value {
    let labels = json!({"app": "web"});
    json!({
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "web", "namespace": "default"},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "web", "image": "web:1"}]}},
        },
    })
}

#[test]
fn fields_of_other_managers_change_only_if_they_are_named() {
    let api = Api::start("managers.txt");
    let created = api.apply("--manager autoscaler", &deployment(3));
    assert_eq!(created.status, 0, "{created:?}");
    let refused = api.apply("--take spec.template", &deployment(2));
    assert_eq!((refused.status, &refused.answer["error"]), (4, &"conflict".into()), "{refused:?}");
    assert_eq!(refused.answer["fields"], json!({".spec.replicas": "autoscaler"}));
    assert_eq!(
        refused.explanation.trim_end(),
        r#"Apply failed with 1 conflict: conflict with "autoscaler": .spec.replicas"#
    );
    api.objects();
    let mut fewer = deployment(2);
    fewer["metadata"]["resourceVersion"] = "".into();
    let taken = api.apply("--take spec.replicas", &fewer);
    assert_eq!(taken.status, 0, "{taken:?}");
    let versions = api.objects().into_iter().map(|object| object["metadata"]["resourceVersion"].clone());
    let read = created.answer["resourceVersion"].clone();
    assert_eq!(
        versions.collect::<Vec<_>>(),
        [Value::Null, read.clone(), read],
        "an empty version is not sent, and only the compared object may change"
    );
    let again = api.apply("", &deployment(2));
    assert_eq!((again.status, again.answer), (0, taken.answer), "nothing changes the second time");
}

#[test]
fn an_object_that_has_changed_is_left_alone() {
    let api = Api::start("changed.txt");
    let settings = |version: &str| {
        json!({"apiVersion": "v1", "kind": "ConfigMap", "data": {"a": version},
            "metadata": {"name": "settings", "namespace": "default", "resourceVersion": version}})
    };
    let mut new = settings("");
    new["metadata"].as_object_mut().unwrap().remove("resourceVersion");
    assert_eq!(api.apply("", &new).status, 0);
    let late = api.apply("", &settings("1"));
    assert_eq!((late.status, &late.answer["error"]), (3, &"changed".into()), "{late:?}");
}

#[test]
fn each_refusal_of_the_api_has_its_own_word() {
    let api = Api::start("refusals.txt");
    let mut unknown = deployment(1);
    unknown["kind"] = "Deploymint".into();
    let mut elsewhere = deployment(1);
    elsewhere["metadata"]["namespace"] = "nowhere".into();
    let mut invalid = deployment(1);
    invalid["spec"]["template"]["metadata"]["labels"] = json!({"app": "other"});
    let mut unplaced = deployment(1);
    unplaced["metadata"].as_object_mut().unwrap().remove("namespace");
    for (object, error) in [
        (unknown, "not-found"),
        (elsewhere, "not-found"),
        (invalid, "invalid"),
        (unplaced, "input"),
        (json!(1), "input"),
    ] {
        let output = api.apply("", &object);
        assert_eq!((output.status, &output.answer["error"]), (1, &error.into()), "{object}: {output:?}");
        assert!(!output.explanation.is_empty());
    }
}

#[test]
fn the_content_of_a_secret_is_in_no_message() {
    let api = Api::start("secret.txt");
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "data": {"password": "correct horse"},
        "metadata": {"name": "login", "namespace": "default"}});
    let output = api.apply("", &secret);
    // The API answers with the status of an internal error, and its message may quote a part of the value.
    assert_eq!((output.status, &output.answer["error"]), (3, &"unavailable".into()), "{output:?}");
    assert_eq!(output.explanation, "the API does not accept the content of this Secret\n");
}
