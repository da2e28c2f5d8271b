//! Tests charts and encrypted Secrets with the real helm and sops: installation, upgrade and removal.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use fmp::Files;

use crate::{
    backup::create_key,
    lab::{Lab, fixture, lock_path},
    manifests::{AUTHORITY, apply, copy, inject_authority, replace_in, write_variant},
    runner::say,
};

const CHARTS: [(&str, &str); 3] =
    [("certificates", "charts/certificates"), ("edge", "charts/ingress"), ("monitoring", "charts/monitoring")];

/// The consents for everything in the charts that may hold data.
const HOLDERS_OF_DATA: [&str; 7] = [
    "CustomResourceDefinition//rules.monitoring.example.org",
    "CustomResourceDefinition//servers.monitoring.example.org",
    "CustomResourceDefinition//signers.certificates.example.org",
    "Namespace//edge",
    "Namespace//monitoring",
    "Namespace//trust",
    "Signer.certificates.example.org//main",
];

pub(crate) fn run(lab: &Lab) {
    let (charts, file) = (copy(lab, "charts"), write_variant(lab, &CHARTS, &[]));
    let installed = apply(lab, &file);
    check_order(&installed, &["edge-prepare", "edge-create", "Deployment/edge/edge", "edge-patch"]);
    assert!(
        installed.contains("Job/trust/certificates-check") && !installed.contains("Job/monitoring/"),
        "{installed}"
    );
    assert_eq!(lab.kubectl(&["-n", "edge", "get", "configmap/edge", "-o", "jsonpath={.data.found}"]), "0");
    inject_authority(lab, "validatingwebhookconfiguration/edge");

    replace_in(&charts.join("monitoring"), "round: one", "dashboards: true\nround: one");
    lab.fmp_for(&file, &["plan"]).exits(1).says(&["Secret dashboards is different", "stringData.password"]);
    replace_in(&charts.join("monitoring"), "dashboards: true\n", "");

    ["certificates", "ingress", "monitoring"]
        .iter()
        .for_each(|chart| replace_in(&charts.join(chart), "round: one", "round: two"));
    lab.fmp_for(&file, &["plan"])
        .exits(2)
        .says(&["spec.template.spec.containers[name=main].env[name=ROUND].value is one, wanted two"]);
    let upgraded = apply(lab, &file);
    check_order(&upgraded, &["Job/monitoring/monitoring-migrate", "DaemonSet/monitoring/monitoring"]);
    assert!(!upgraded.contains("Job/edge/edge-prepare"), "{upgraded}");
    let authority =
        ["get", "validatingwebhookconfiguration/edge", "-o", "jsonpath={.webhooks[0].clientConfig.caBundle}"];
    assert_eq!(lab.kubectl(&authority), AUTHORITY);
    check_failed_hook(lab, &file, &charts.join("ingress"));

    let rules = (0..20).map(|number| format!("Rule.monitoring.example.org/monitoring/rule-{number}"));
    let consents: Vec<String> =
        HOLDERS_OF_DATA.map(str::to_owned).into_iter().chain(rules).map(|key| format!("delete {key}")).collect();
    apply(lab, &write_variant(lab, &[], &consents.iter().map(String::as_str).collect::<Vec<_>>()));
    let left = lab.kubectl(&[
        "get",
        "crd,namespace,validatingwebhookconfiguration,mutatingwebhookconfiguration,configmap",
        "-A",
        "-o",
        "name",
    ]);
    assert!(!["example.org", "edge", "monitoring", "certificates"].iter().any(|word| left.contains(word)), "{left}");
    say("  three charts were installed, upgraded and removed");
    check_secret(lab);
}

/// Checks that the steps for these objects have ended in this order.
#[track_caller]
fn check_order(progress: &str, objects: &[&str]) {
    let end =
        |object: &&str| progress.find(&format!("{object} done")).unwrap_or_else(|| panic!("{object}: {progress}"));
    assert!(objects.iter().map(end).is_sorted(), "{objects:?}: {progress}");
}

/// Checks that a chart's objects stay as they are after its hook has failed.
fn check_failed_hook(lab: &Lab, file: &Path, chart: &Path) {
    replace_in(chart, "round: two", "hookStatus: 1\nround: three");
    lab.fmp_for(file, &["apply", "--yes"]).exits(1).says(&["the hook has not succeeded", "logs job/edge-create"]);
    let round = ["-n", "edge", "get", "deployment/edge", "-o", "jsonpath={..env[0].value}"];
    assert_eq!(lab.kubectl(&round), "two");
    replace_in(chart, "hookStatus: 1\n", "");
    apply(lab, file);
    assert_eq!(lab.kubectl(&round), "three");
}

/// The bundle's sops.
fn sops() -> PathBuf {
    let lock = fmp::bundle::lock::read(&lock_path()).ok().flatten().expect("the runner has checked that it is there");
    let store = Files::from("cluster.toml").open_store().expect("the runner has checked that it is there");
    lock.entry("sops").map_or_else(|| "sops".into(), |entry| store.path(entry.digest))
}

fn check_secret(lab: &Lab) {
    let ((key, _), folder) = (create_key(lab), lab.path_of("secrets"));
    let (manifest, file) = (folder.join("db.yaml"), write_variant(lab, &[("secrets", "secrets")], &[]));
    fs::create_dir_all(&folder)
        .and_then(|()| fs::write(&manifest, fixture("sops/plain.yaml")))
        .expect("it can be written");
    let with_key = |mut command: Command| {
        command.env("SOPS_AGE_SSH_PRIVATE_KEY_FILE", &key).env("EDITOR", "sed -i s/canary-one/canary-two/");
        lab.run(command, None)
    };
    let run_sops = |words: &[&str]| {
        let mut command = Command::new(sops());
        command.args(words).arg(&manifest);
        with_key(command).exits(0);
    };
    let fmp = |words: &[&str], code| {
        let ended = with_key(lab.command_for(&file, words)).exits(code);
        // `Y2FuYXJ5` is the beginning of all values in base64.
        assert!(
            !["canary", "Y2FuYXJ5"].iter().any(|value| ended.out.contains(value) || ended.err.contains(value)),
            "{words:?}"
        );
        ended
    };
    let public = fs::read_to_string(key.with_extension("pub")).expect("ssh-keygen has written it");
    run_sops(&["encrypt", "--in-place", "--age", public.trim()]);
    lab.fmp_for(&file, &["plan"]).exits(1).says(&["no key on this computer fits"]);
    fmp(&["apply", "--yes"], 0);
    run_sops(&["edit"]);
    assert!(!fmp(&["plan"], 2).says(&["data.password differs"]).out.contains("data.user"));
    for (words, code) in
        [(&["plan", "--format", "json"][..], 2), (&["observe"], 0), (&["apply", "--yes"], 0), (&["plan"], 0)]
    {
        fmp(words, code);
    }
    let value = |path: &str| lab.kubectl(&["get", "secret/db", "-o", &format!("go-template={{{{{path}}}}}")]);
    assert_eq!(
        [".data.password | base64decode", ".data.token | base64decode"].map(value),
        ["canary-two", "canary-token"]
    );
    lab.kubectl(&["patch", "secret/db", "-p", r#"{"stringData": {"user": "other"}}"#]);
    fmp(&["plan"], 2).says(&["data.user differs"]);
    fmp(&["apply", "--yes"], 0);
    assert_eq!(value(".data.user | base64decode"), "canary-user");
    apply(lab, &write_variant(lab, &[], &["delete Secret/default/db"]));
}
