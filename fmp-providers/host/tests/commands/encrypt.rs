//! Tests `encrypt` with a server that has a few Secrets.

use std::sync::{Arc, Mutex};

use serde_json::json;

use crate::{Output, api::serve, run};

/// Runs the command against a server that answers a patch of a Secret with `answer`. Returns the output and all requests.
fn encrypt(answer: impl Fn(&str, usize) -> String + Send + Sync + 'static) -> (Output, Vec<String>) {
    let folder = tempfile::tempdir().unwrap();
    let requests = Arc::new(Mutex::new(Vec::new()));
    let seen = requests.clone();
    serve(folder.path(), move |request, object| {
        let count = {
            let mut seen = seen.lock().unwrap();
            seen.push(format!("{request} {}", String::from_utf8_lossy(object)).trim_end().to_owned());
            seen.iter().filter(|earlier| earlier.starts_with(request)).count()
        };
        let secret = |namespace: &str, name: &str| json!({"metadata": {"namespace": namespace, "name": name}});
        match request {
            "GET /api/v1/secrets?limit=250" => {
                format!("200 {}", json!({"metadata": {"continue": "more"}, "items": [secret("shop", "a")]}))
            }
            "GET /api/v1/secrets?limit=250&continue=more" => {
                format!("200 {}", json!({"metadata": {}, "items": [secret("shop", "b"), secret("kube-system", "c")]}))
            }
            other => answer(other, count),
        }
    });
    let kubeconfig = folder.path().join("kubeconfig");
    let output = run(&format!("encrypt --kubeconfig {}", kubeconfig.display()), b"");
    let requests = requests.lock().unwrap().clone();
    (output, requests)
}

#[test]
fn every_secret_is_written_again_without_a_change() {
    let (output, requests) = encrypt(|_, _| "200 {}".to_owned());
    assert_eq!((output.status, &output.answer["secrets"]), (0, &3.into()), "{output:?}");
    let patch = |path: &str| format!("PATCH /api/v1/namespaces/{path} {{}}");
    let expected = ["shop/secrets/a", "shop/secrets/b", "kube-system/secrets/c"].map(patch);
    assert_eq!(requests[2..], expected);
}

#[test]
fn a_deleted_secret_is_passed_over_and_a_busy_api_is_asked_again() {
    let (output, requests) = encrypt(|request, count| match (request.ends_with("/a"), count) {
        (true, _) => "404 {}".to_owned(),
        (false, 1) => "409 {}".to_owned(),
        (false, 2) => "503 {}".to_owned(),
        (false, _) => "200 {}".to_owned(),
    });
    assert_eq!(output.status, 0, "{output:?}");
    assert_eq!(requests.len(), 2 + 1 + 3 + 3);
}

#[test]
fn a_secret_that_the_api_refuses_is_named() {
    let (output, _) = encrypt(|_, _| format!("403 {}", json!({"message": "a webhook denied the request"})));
    assert_eq!((output.status, &output.answer["error"]), (1, &"denied".into()));
    let expected = "/api/v1/namespaces/shop/secrets/a: a webhook denied the request";
    assert_eq!(output.answer["message"], expected);
}
