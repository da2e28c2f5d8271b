//! Tests `read` with a server that has a few objects.

use serde_json::{Value, json};

use crate::{Output, api::serve, run};

/// Sends the requests to a server with the answers of `respond`.
fn read(requests: &Value, respond: impl Fn(&str) -> String + Send + Sync + 'static) -> Output {
    let folder = tempfile::tempdir().unwrap();
    serve(folder.path(), move |request, _| respond(request));
    let kubeconfig = folder.path().join("kubeconfig");
    run(&format!("read --kubeconfig {}", kubeconfig.display()), requests.to_string().as_bytes())
}

#[test]
fn objects_of_several_lists_are_answered_with_their_kinds() {
    let requests =
        json!({"objects": {"objects": ["/api/v1/configmaps?labelSelector=a%3Db", "/apis/apps/v1/deployments"]}});
    let list = |kind: &str, version: &str, name: &str, next: &str| {
        let items = [json!({"metadata": {"name": name}})];
        format!("200 {}", json!({"kind": kind, "apiVersion": version, "metadata": {"continue": next}, "items": items}))
    };
    let output = read(&requests, move |request| match request {
        "GET /api/v1/configmaps?labelSelector=a%3Db&limit=250" => list("ConfigMapList", "v1", "one", "x"),
        "GET /api/v1/configmaps?labelSelector=a%3Db&limit=250&continue=x" => list("ConfigMapList", "v1", "two", ""),
        "GET /apis/apps/v1/deployments?limit=250" => list("DeploymentList", "apps/v1", "three", ""),
        other => format!("404 {}", json!({"message": other})),
    });
    let object = |version: &str, kind: &str, name: &str| json!({"apiVersion": version, "kind": kind, "metadata": {"name": name}});
    let expected = json!({"items": [
        object("v1", "ConfigMap", "one"),
        object("v1", "ConfigMap", "two"),
        object("apps/v1", "Deployment", "three"),
    ]});
    assert_eq!((output.status, &output.answer["answers"]["objects"]), (0, &expected), "{output:?}");
}

#[test]
fn the_content_of_secrets_is_hidden() {
    let output = read(&json!({"secrets": {"objects": ["/api/v1/secrets"]}}), |_| {
        let annotations = json!({"kubectl.kubernetes.io/last-applied-configuration": "canary", "a": "b"});
        let secret = json!({"metadata": {"annotations": annotations}, "data": {"key": "canary"}, "type": "Opaque"});
        format!("200 {}", json!({"kind": "SecretList", "apiVersion": "v1", "metadata": {}, "items": [secret]}))
    });
    let secret = &output.answer["answers"]["secrets"]["items"][0];
    assert_eq!((&secret["data"]["key"], &secret["metadata"]["annotations"]["a"]), (&"hidden".into(), &"b".into()));
    assert!(!output.answer.to_string().contains("canary"), "{output:?}");
}

#[test]
fn a_request_that_fails_does_not_affect_the_others() {
    let requests = json!({"policies": {"first": "/apis/x?limit=2"}, "nodes": {"objects": ["/api/v1/nodes"]}});
    let output = read(&requests, |request| match request {
        "GET /apis/x?limit=2" => {
            format!("200 {}", json!({"kind": "XList", "items": [{}], "metadata": {"continue": "x"}}))
        }
        _ => format!("403 {}", json!({"message": "not allowed"})),
    });
    assert_eq!(output.status, 0, "{output:?}");
    assert_eq!(output.answer["answers"]["policies"]["items"][0]["kind"], "X");
    assert_eq!(output.answer["problems"]["nodes"], json!({"error": "denied", "message": "not allowed"}));
}

#[test]
fn a_text_comes_from_the_named_server() {
    let folder = tempfile::tempdir().unwrap();
    serve(folder.path(), |request, _| if request == "GET /readyz" { "200 ok".to_owned() } else { "500 no".to_owned() });
    let kubeconfig = folder.path().join("kubeconfig");
    let config: Value = serde_json::from_str(&std::fs::read_to_string(&kubeconfig).unwrap()).unwrap();
    let server = &config["clusters"][0]["cluster"]["server"];
    let requests = json!({
        "ready": {"text": [server, "/readyz"]},
        "other": {"text": [server, "/livez"]},
        "plain": {"text": ["http://127.0.0.1:1", "/readyz"]},
    });
    // The server of the kubeconfig is not asked.
    let arguments = format!("read --server https://127.0.0.1:1 --kubeconfig {}", kubeconfig.display());
    let output = run(&arguments, requests.to_string().as_bytes());
    assert_eq!(output.answer["answers"], json!({"ready": "ok"}), "{output:?}");
    let problems = &output.answer["problems"];
    assert_eq!((&problems["other"]["error"], &problems["plain"]["error"]), (&"unavailable".into(), &"usage".into()));
}
