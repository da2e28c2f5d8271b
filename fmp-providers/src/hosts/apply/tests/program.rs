//! Steps on hosts that have the program `fmp-host`. A test program with the exit status of `fmp_core::host_program::Exit` takes its
//! place; `fmp-providers/host/tests/` tests the program itself.

use std::time::Duration;

use fmp_core::{
    bundle::{Entry, Kind, Lock, SourceKind},
    host_program::NAME,
    paths::store_path,
};
use fmp_exec::Applied;
use fmp_plan::action::Action;

use crate::hosts::testing::Lab;

/// Creates a host with a program `fmp-host` that ends with `status` and explains it with `message`.
fn lab(status: u8, message: &str) -> Lab {
    let mut lab = Lab::new();
    lab.write_file("var/lib/fmp/cluster-id", "c\n");
    lab.add_program("kubectl", "case $* in *managed-by*) printf fmp ;; *apply*) cat >\"$FMP_ROOT/by-kubectl\" ;; esac");
    lab.add_program(NAME, &format!("cat >\"$FMP_ROOT/input\"; echo '{{}}'; echo '{message}' >&2; exit {status}"));
    lab.provider.program = Some(format!("/programs/{NAME}"));
    lab
}

fn apply_action(lab: &mut Lab) -> Action {
    let manifest = lab.add_text(r#"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a","namespace":"b"}}"#);
    Action::ApplyObject { key: "ConfigMap/b/a".to_owned(), manifest, taking: vec!["data.x".to_owned()] }
}

#[test]
fn the_program_is_used_if_the_lock_has_it() {
    let digest = fmp_core::Digest::of("x");
    let name = NAME.parse().unwrap();
    let (version, kind, source) = ("1".to_owned(), Kind::Binary, SourceKind::File);
    let lock: Lock = [Entry { name, version, digest, size: 1, kind, source, manifest: None }].into_iter().collect();
    assert_eq!(Lab::new().provider.with_bundle(&lock).program, Some(store_path(&digest, NAME)));
    assert_eq!(Lab::new().provider.with_bundle(&Lock::default()).program, None);
}

#[tokio::test]
async fn an_object_is_applied_by_the_program_without_kubectl() {
    let mut lab = lab(0, "");
    let action = apply_action(&mut lab);
    assert_eq!(lab.apply_to_cluster(action).await.unwrap(), Applied::Done);
    let object: serde_json::Value = serde_json::from_str(&lab.read("input")).unwrap();
    assert_eq!((&object["metadata"]["resourceVersion"], &object["metadata"]["name"]), (&"".into(), &"a".into()));
    let calls = lab.read("calls");
    assert!(
        calls.contains(" --take data.x metadata.annotations.fmp.io/digest ") && !calls.contains("kubectl"),
        "{calls}"
    );
}

/// The time of a shell's own text replacement grows with the square of the length.
#[tokio::test]
async fn a_large_object_is_applied_in_time() {
    let mut lab = lab(0, "");
    let text = "some words\\n".repeat(40_000);
    let manifest =
        format!(r#"{{"apiVersion":"v1","kind":"ConfigMap","metadata":{{"name":"a"}},"data":{{"a":"{text}"}}}}"#);
    let manifest = lab.add_text(&manifest);
    let action = Action::ApplyObject { key: "ConfigMap/b/a".to_owned(), manifest, taking: Vec::new() };
    let applied = tokio::time::timeout(Duration::from_mins(1), lab.apply_to_cluster(action)).await;
    assert_eq!(applied.expect("it takes too long").unwrap(), Applied::Done);
    let object: serde_json::Value = serde_json::from_str(&lab.read("input")).unwrap();
    assert_eq!(object["data"]["a"].as_str().map(str::len), Some(440_000));
}

#[tokio::test]
async fn a_conflict_names_the_fields_as_with_kubectl() {
    let mut lab = lab(4, r#"Apply failed with 1 conflict: conflict with "hpa": .spec.replicas"#);
    let action = apply_action(&mut lab);
    let Applied::Stale(mismatch) = lab.apply_to_cluster(action).await.unwrap() else { panic!() };
    assert_eq!(mismatch.found, r#"1 conflict: conflict with "hpa": .spec.replicas"#);
}

#[tokio::test]
async fn kubectl_applies_the_object_if_the_program_can_not() {
    let mut too_old = lab(2, "there is no command `apply`");
    // kubectl retries a request that gets this status.
    let mut refused_for_now = lab(3, "the API answers 429");
    let mut missing = lab(0, "");
    missing.provider.program = Some("/opt/fmp/bin/none/fmp-host".to_owned());
    for lab in [&mut too_old, &mut refused_for_now, &mut missing] {
        let action = apply_action(lab);
        assert_eq!(lab.apply_to_cluster(action).await.unwrap(), Applied::Done);
        assert!(lab.read("by-kubectl").contains("ConfigMap"));
    }
}
