//! Tests that a plan tells the truth about the user's objects: what the API would refuse is named first, and everything else is in sync
//! after one run, whatever controllers write.

use std::{
    fmt::Write as _,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{
    lab::{EVENT_TIMEOUT, Lab, wait_for},
    runner::say,
};

/// An authority that a program writes into a webhook, in base64.
pub(crate) const AUTHORITY: &str = "aW5qZWN0ZWQ=";

pub(crate) fn run(lab: &Lab) {
    let (habits, refused, kustomize) =
        (copy(lab, "manifests/habits"), copy(lab, "manifests/refused"), copy(lab, "kustomize"));
    let folders = [("habits", "habits"), ("kustomized", "kustomize/overlay"), ("refused", "refused")];
    let file = write_variant(lab, &folders[..2], &[]);
    apply(lab, &file);
    let_controllers_write(lab);
    let before = dry_runs(lab);
    lab.is_in_sync_for(&file, &["plan"]);
    assert_eq!(dry_runs(lab), before, "a cluster in sync needs none");
    check_refusals(lab, &write_variant(lab, &folders, &[]), &refused);
    assert_ne!(dry_runs(lab), before);

    let file = write_variant(lab, &folders[..2], &[]);
    replace_in(&habits, ": one", ": two");
    replace_in(&kustomize.join("overlay"), "=one", "=two");
    lab.fmp_for(&file, &["plan"]).exits(2).says(&["the Job has ended, and runs again"]);
    apply(lab, &file);
    check_written_fields(lab);
    assert_eq!(get(lab, "deployment/scaled", ".metadata.labels.round"), "two");

    replace_in(&habits, "serviceName: first", "serviceName: second");
    let consent = "replace StatefulSet/habits/db";
    lab.fmp_for(&file, &["plan"]).exits(3).says(&[consent, "habits/templated.yaml:", " can't be changed"]);
    apply(lab, &write_variant(lab, &folders[..2], &[consent]));
    assert_eq!(get(lab, "statefulset/db", ".spec.serviceName"), "second");

    let consents = [
        "delete CustomResourceDefinition//orders.example.com",
        "delete Namespace//habits",
        "delete StatefulSet/habits/db",
    ];
    // FMP deletes no object of which a person has written a part.
    lab.kubectl(&["-n", "habits", "delete", "configmap/state"]);
    let file = write_variant(lab, &[], &consents);
    lab.fmp_for(&file, &["plan"]).exits(2).says(&["object/Endpoints/habits/outside: delete"]);
    apply(lab, &file);
    assert_eq!(
        lab.kubectl(&[
            "get",
            "namespace/habits",
            "clusterrole/habits-all",
            "validatingwebhookconfiguration/habits",
            "--ignore-not-found"
        ]),
        ""
    );
}

/// Applies a file. The next plan has to be empty.
pub(crate) fn apply(lab: &Lab, file: &Path) -> String {
    let applied = lab.fmp_for(file, &["apply", "--yes"]).exits(0);
    lab.is_in_sync_for(file, &["plan"]);
    applied.err
}

/// Copies a folder of `fixtures/real` next to the lab's `cluster.toml`, and returns the path of the copy.
pub(crate) fn copy(lab: &Lab, folder: &str) -> PathBuf {
    let to = lab.path_of(folder.rsplit('/').next().unwrap_or(folder));
    _ = fs::remove_dir_all(&to);
    let mut cp = Command::new("cp");
    cp.arg("--recursive").arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/real").join(folder)).arg(&to);
    lab.run(cp, None).exits(0);
    to
}

fn files_in(folder: &Path) -> impl Iterator<Item = (PathBuf, String)> {
    let paths = fs::read_dir(folder).expect("it was copied").flatten().map(|entry| entry.path());
    paths.filter_map(|path| Some((path.clone(), fs::read_to_string(path).ok()?)))
}

/// Replaces a text in all files of a folder.
pub(crate) fn replace_in(folder: &Path, old: &str, new: &str) {
    files_in(folder).for_each(|(path, text)| fs::write(path, text.replace(old, new)).expect("it can be written"));
}

/// Writes a variant of the lab's `cluster.toml` with these names and paths of folders, and these consents.
pub(crate) fn write_variant(lab: &Lab, folders: &[(&str, &str)], consents: &[&str]) -> PathBuf {
    lab.write_variant("manifests.toml", |text| {
        let mut text = format!("consent = {consents:?}\n{text}\n[components.manifests]\n");
        folders.iter().for_each(|(name, path)| _ = writeln!(text, "{name} = \"{path}\""));
        text
    })
}

/// The counters of dry runs in the apiserver that FMP asks first.
fn dry_runs(lab: &Lab) -> Vec<String> {
    let metrics = lab.kubectl(&["--server=https://127.0.0.1:6443", "get", "--raw=/metrics"]);
    let is_counter = |line: &&str| line.starts_with("apiserver_request_total") && line.contains("dry_run=\"All\"");
    metrics.lines().filter(is_counter).map(str::to_owned).collect()
}

fn get(lab: &Lab, object: &str, path: &str) -> String {
    lab.kubectl(&["-n", "habits", "get", object, "--ignore-not-found", "-o", &format!("jsonpath={{{path}}}")])
}

/// Writes an authority into a webhook, as cert-manager's injector does.
pub(crate) fn inject_authority(lab: &Lab, configuration: &str) {
    let patch =
        format!(r#"[{{"op": "replace", "path": "/webhooks/0/clientConfig/caBundle", "value": "{AUTHORITY}"}}]"#);
    lab.kubectl(&["patch", configuration, "--field-manager=injector", "--type=json", "-p", &patch]);
}

fn let_controllers_write(lab: &Lab) {
    inject_authority(lab, "validatingwebhookconfiguration/habits");
    lab.kubectl(&["-n", "habits", "patch", "configmap/state", "-p", r#"{"data": {"taken": "theirs"}}"#]);
    for (object, path, wanted) in [
        ("deployment/scaled", ".spec.replicas", "3"),
        ("job/once", ".kind", ""),
        ("job/migrate", ".status.conditions[?(@.type==\"Complete\")].status", "True"),
    ] {
        wait_for(object, EVENT_TIMEOUT, || match get(lab, object, path) {
            found if found == wanted => Ok(()),
            found => Err(found),
        });
    }
    check_written_fields(lab);
}

fn check_written_fields(lab: &Lab) {
    assert_eq!(get(lab, "deployment/scaled", ".spec.replicas"), "3");
    assert_eq!(get(lab, "clusterrole/habits-all", ".rules[0].resources[0]"), "pods");
    assert_eq!(get(lab, "validatingwebhookconfiguration/habits", ".webhooks[0].clientConfig.caBundle"), AUTHORITY);
    assert_eq!(get(lab, "job/once", ".kind"), "");
    assert_eq!(get(lab, "configmap/state", ".data"), r#"{"own":"one","taken":"theirs"}"#);
}

/// Checks that the plan names each mistake with its file and line, and applies none of these objects.
fn check_refusals(lab: &Lab, file: &Path, folder: &Path) {
    let plan = lab.plan_for(file);
    let mut named = 0;
    for (path, text) in files_in(folder) {
        let name = path.file_name().unwrap_or_default().display().to_string();
        for (number, words) in
            (1..).zip(text.lines()).filter_map(|(number, line)| Some((number, line.split_once(" # named: ")?.1)))
        {
            let expected = format!("refused/{name}:{number}: {words}");
            assert!(plan.waiting.iter().any(|item| item.until.contains(&expected)), "{expected}: {:#?}", plan.waiting);
            named += 1;
        }
    }
    assert_eq!(plan.waiting.len(), named, "{:#?}", plan.waiting);
    assert!(plan.steps.iter().all(|step| step.id.as_str().contains("fmp-inventory")), "{:#?}", plan.steps);
    say(&format!("  {named} mistakes were named with file, line and field"));
}
