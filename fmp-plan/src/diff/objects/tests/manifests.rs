//! Tests of the user's own objects: refusals, fields of controllers, Jobs, hooks and Secrets.

mod releases;

use fmp_core::{
    Secret,
    manifest::{self, FieldPath, Folder, ManifestFile, Manifests, Unread, chart, sops::DecryptedFile},
    observed::{Details, DryRun, Fact, FieldsSeen, ObjectSeen, Verdict},
    profile::Profiles,
    spec::{self, Beside, SettingsVersion},
    tree::Tree,
    upgrade::Route,
};

use crate::{
    Action, Plan, dry_run, lint,
    render::{self, written_text},
    testing::{Lab, comes_after, ids, waits},
    upgrade::Goal,
};

const WEB: &str = "Deployment/default/web";
const DEPLOYMENT: &str = "apiVersion: apps/v1\nkind: Deployment\nmetadata:\n  name: web\n  namespace: default\nspec:\n  replicas: 2\n  paused: true\n";
const JOB: &str =
    "{apiVersion: batch/v1, kind: Job, metadata: {name: j, namespace: default}, spec: {ttlSecondsAfterFinished: 1}}";
const CHART: &str = include_str!("../../../../../fixtures/helm/ingress.yaml");

fn file(text: &str) -> ManifestFile {
    ManifestFile { name: "m/a.yaml".to_owned(), text: text.to_owned() }
}

fn tree(json: &str) -> Tree {
    serde_json::from_str(json).unwrap()
}

fn id(key: &str) -> String {
    format!("cluster/object/{key}")
}

fn lab_with(text: &str) -> Lab {
    let mut lab = Lab::settled(1, 1);
    want(&mut lab, text);
    lab
}

fn want(lab: &mut Lab, text: &str) {
    want_folder(lab, manifest::parse_folder(&[file(text)], &[]).unwrap());
}

fn want_folder(lab: &mut Lab, folder: Folder) {
    let text =
        format!("{}[components.manifests]\nm = 'm'\n", include_str!("../../../../../fixtures/sim-7/cluster.toml"));
    let beside = Beside { manifests: Manifests::default().with_folder("m", folder), ..Beside::default() };
    let read = spec::parse_with("cluster.toml", &text, &Profiles::shipped(), &beside).unwrap();
    (lab.spec.components.manifests, lab.spec.origins) = (read.components.manifests, read.origins);
}

/// Lets the API have the objects that a plan applies. Returns the plan.
fn carry_out(lab: &mut Lab) -> Plan {
    let plan = lab.plan();
    assert_eq!(lint::lint(&plan), []);
    for step in &plan.steps {
        if let Action::ApplyObject { key, .. } = &step.action {
            let seen = ObjectSeen::of(lab.object(key).manifest.digest.to_string());
            lab.api().objects.insert(key.clone(), Fact::Known(seen));
        }
    }
    plan
}

fn set_fields(lab: &mut Lab, key: &str, live: &str, owned: &str, other: &str) {
    let Some(Fact::Known(seen)) = lab.api().objects.get_mut(key) else { panic!("{key} was not applied") };
    seen.fields = Some(FieldsSeen { live: tree(live), owned: tree(owned), others: [other.to_owned()].into() });
}

/// The value at `path` in the manifest that the next plan sends.
fn sent(lab: &Lab, key: &str, path: &str) -> Option<String> {
    let manifest = tree(written_text(&lab.plan(), &id(key)).unwrap());
    FieldPath::parse(path).unwrap().find(&manifest).map(Tree::line)
}

/// The plan after the API has given this verdict about all candidates.
fn plan_after(lab: &Lab, verdict: &Verdict) -> Plan {
    let mut details = Details::default();
    for object in dry_run::candidates(&lab.spec, &lab.seen) {
        details.dry_runs.insert(object.key, DryRun { manifest: object.manifest.digest, verdict: verdict.clone() });
    }
    let route = Route::new(&lab.spec, &lab.lock).unwrap();
    let plan = Goal::new(&lab.spec, &route, &Unread::default()).plan(&lab.seen, &details).unwrap().plan;
    assert_eq!(lint::lint(&plan), []);
    plan
}

fn immutable(is_finished: bool) -> Verdict {
    Verdict::Immutable { fields: ["spec.paused".to_owned()].into(), is_finished }
}

#[test]
fn a_wrong_form_is_named_with_file_line_and_field_without_a_dry_run() {
    let lab = lab_with(&DEPLOYMENT.replace("2\n", "'2'\n"));
    let until = "its manifest is corrected: m/a.yaml:7: spec.replicas has to be a number, without quotation marks";
    assert_eq!(waits(&lab.plan(), &id(WEB)), Some(until));
    assert_eq!(dry_run::candidates(&lab.spec, &lab.seen), []);
}

#[test]
fn a_refusal_of_the_api_is_named_and_a_cluster_in_sync_needs_no_dry_run() {
    let mut lab = lab_with(DEPLOYMENT);
    let refused = Verdict::Refused([("spec.selector".to_owned(), "is missing".to_owned())].into());
    assert_eq!(
        waits(&plan_after(&lab, &refused), &id(WEB)),
        Some("the API accepts it: m/a.yaml:6: spec.selector is missing")
    );
    assert_eq!(ids(&plan_after(&lab, &Verdict::NotTried)), [id(WEB)]);
    carry_out(&mut lab);
    assert_eq!(dry_run::candidates(&lab.spec, &lab.seen), []);
}

#[test]
fn objects_are_not_tried_before_their_namespace_or_kind_exists() {
    let namespace = "{apiVersion: v1, kind: Namespace, metadata: {name: new}}";
    let kind =
        "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: as.example.org}}";
    let custom = "{apiVersion: example.org/v1, kind: A, metadata: {name: a}}";
    let lab = lab_with(&[namespace, kind, custom, &DEPLOYMENT.replace("default", "new")].join("\n---\n"));
    let keys: Vec<String> = dry_run::candidates(&lab.spec, &lab.seen).into_iter().map(|object| object.key).collect();
    assert_eq!(keys, ["CustomResourceDefinition//as.example.org", "Namespace//new"]);
}

#[test]
fn an_immutable_field_needs_a_consent_to_replace_the_object() {
    let mut lab = lab_with(DEPLOYMENT);
    carry_out(&mut lab);
    want(&mut lab, &DEPLOYMENT.replace("true", "false"));
    let until = waits(&plan_after(&lab, &immutable(false)), &id(WEB)).unwrap().to_owned();
    assert!(
        until.contains("[\"replace Deployment/default/web\"]`: m/a.yaml:8: spec.paused can't be changed"),
        "{until}"
    );
    assert_eq!(plan_after(&lab, &Verdict::Unchanged).steps, []);
    lab.agree("replace Deployment/default/web");
    let plan = plan_after(&lab, &immutable(false));
    assert!(
        render::text(&plan).contains("web/apply: apply\n      it is deleted and created again: all its pods stop\n")
    );
    assert!(comes_after(&plan, &(id(WEB) + "/apply"), &(id(WEB) + "/delete")));
    assert_eq!(
        render::decision(&plan),
        "cluster lab: replace 1 object of the API\nall pods of Deployment/default/web stop\n"
    );
}

#[test]
fn finished_jobs_are_replaced_without_a_consent_and_claims_never() {
    let claim = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: j, namespace: default}}";
    let changed = |text: &str| {
        let mut lab = lab_with(text);
        carry_out(&mut lab);
        want(&mut lab, &text.replace("name: j", "name: j, labels: {a: b}"));
        lab.agree("replace PersistentVolumeClaim/default/j");
        lab
    };
    assert!(ids(&plan_after(&changed(JOB), &immutable(true))).contains(&"cluster/object/Job/default/j/delete"));
    assert_eq!(plan_after(&changed(claim), &immutable(false)).steps, []);
}

#[test]
fn what_the_server_writes_is_not_sent_and_the_digest_stays() {
    let lab = lab_with(&(DEPLOYMENT.replace("  name:", "  uid: a\n  name:") + "status: {replicas: 1}\n"));
    assert_eq!([sent(&lab, WEB, "status"), sent(&lab, WEB, "metadata.uid")], [None, None]);
    let digest = format!("\"{}\"", lab.object(WEB).manifest.digest);
    assert_eq!(sent(&lab, WEB, "metadata.annotations[fmp.io/digest]"), Some(digest));
}

#[test]
fn replicas_of_an_autoscaler_stay_also_when_the_manifest_changes() {
    let mut lab = lab_with(DEPLOYMENT);
    carry_out(&mut lab);
    let (live, owned) = (r#"{"spec":{"replicas":9,"paused":true}}"#, r#"{"f:spec":{"f:paused":{}}}"#);
    set_fields(&mut lab, WEB, live, owned, "kubectl");
    assert_eq!(sent(&lab, WEB, "spec.replicas").unwrap(), "2");
    set_fields(&mut lab, WEB, live, owned, "keda/scale");
    assert_eq!(lab.plan().steps, []);
    want(&mut lab, &DEPLOYMENT.replace("true", "false"));
    assert_eq!(sent(&lab, WEB, "spec.replicas"), None);
    want(&mut lab, "");
    assert_eq!(ids(&lab.plan()), [id(WEB)], "an autoscaler does not keep the object");
}

#[test]
fn an_ignored_field_keeps_its_present_value() {
    let ignoring = |paths: &str| {
        DEPLOYMENT.replace("  name:", &format!("  annotations: {{fmp.io/ignore-changes: '{paths}'}}\n  name:"))
    };
    let mut lab = lab_with(DEPLOYMENT);
    carry_out(&mut lab);
    set_fields(
        &mut lab,
        WEB,
        r#"{"spec":{"replicas":9,"paused":false}}"#,
        r#"{"f:spec":{"f:replicas":{}}}"#,
        "kubectl",
    );
    for paths in ["spec.replicas, spec.paused", "spec"] {
        want(&mut lab, &ignoring(paths));
        assert_eq!(sent(&lab, WEB, "spec").unwrap(), r#"{"replicas":9}"#, "only FMP owns the replicas");
    }
    want(&mut lab, &ignoring("all"));
    assert_eq!(lab.plan().steps, []);
}

#[test]
fn a_job_that_its_time_to_live_has_deleted_runs_again_only_after_a_change() {
    let (job, record) = ("Job/default/j", "ConfigMap/kube-system/fmp-job.default.j");
    let mut lab = lab_with(JOB);
    assert!(comes_after(&carry_out(&mut lab), &id(record), &id(job)));
    let recorded = lab.api().objects.remove(record).unwrap();
    assert!(lab.spec.settings < SettingsVersion::V3 && lab.plan().steps.is_empty(), "earlier releases wrote no record");
    lab.api().objects.insert(record.to_owned(), recorded);
    lab.api().objects.remove(job);
    assert_eq!(lab.plan().steps, []);
    want(&mut lab, &JOB.replace(": 1", ": 2"));
    assert_eq!(ids(&lab.plan()), [id(record), id(job)]);
}

#[test]
fn hooks_run_in_their_order_at_their_events() {
    let mut lab = Lab::settled(1, 1);
    // The bundle has the chart's image, whose import would be a further step.
    let chart = CHART.replace("fmp.local", "example.org");
    let want_chart = |lab: &mut Lab, output: &str| {
        want_folder(lab, chart::parse(&chart::Release::new("edge", ""), "m", [output; 2]).unwrap());
    };
    let check_order = |plan: &Plan, keys: &[&str]| {
        keys.windows(2)
            .for_each(|pair| assert!(comes_after(plan, &id(pair[1]), &id(pair[0])), "{pair:?}: {:#?}", ids(plan)));
    };
    want_chart(&mut lab, &chart);
    let (account, deployment, release) =
        ("ServiceAccount/edge/admission", "Deployment/edge/edge", "ConfigMap/kube-system/fmp-chart.edge");
    check_order(
        &carry_out(&mut lab),
        &[account, "Job/edge/edge-prepare", "Job/edge/edge-create", deployment, "Job/edge/edge-patch", release],
    );
    assert_eq!(lab.plan().steps, []);
    want_chart(&mut lab, &chart.replace("value: \"one\"", "value: \"two\""));
    let upgrade = carry_out(&mut lab);
    check_order(
        &upgrade,
        &["Job/edge/edge-create/delete", "Job/edge/edge-create/apply", deployment, "Job/edge/edge-patch/delete"],
    );
    assert!(!ids(&upgrade).iter().any(|id| id.contains("Job/edge/edge-prepare")), "it is a hook for the installation");
    assert_eq!(lab.plan().steps, []);
    // A hook that has failed or still runs has no record.
    lab.api().objects.remove("ConfigMap/kube-system/fmp-job.edge.edge-patch");
    let ended = |is_finished| plan_after(&lab, &Verdict::Immutable { fields: [].into(), is_finished });
    assert!(ids(&plan_after(&lab, &Verdict::Unchanged)).contains(&"cluster/object/Job/edge/edge-patch"));
    assert!(ids(&ended(true)).contains(&"cluster/object/Job/edge/edge-patch/delete"));
    assert!(waits(&ended(false), &id("Job/edge/edge-patch")).unwrap().contains("its earlier run has not ended"));
}

#[test]
fn an_object_stays_until_its_successor_is_accepted_and_hooks_have_run() {
    let mut lab = lab_with(DEPLOYMENT);
    carry_out(&mut lab);
    want(&mut lab, &DEPLOYMENT.replace("web", "new").replace("true", "1"));
    assert!(waits(&lab.plan(), &id(WEB)).unwrap().starts_with("Deployment/default/new is applied"));
    want_folder(&mut lab, chart::parse(&chart::Release::new("edge", ""), "m", [CHART; 2]).unwrap());
    assert!(comes_after(&lab.plan(), &id(WEB), &id("Job/edge/edge-create")));
}

#[test]
fn a_plan_says_which_keys_of_a_secret_change() {
    const KEY: &str = "Secret/default/db";
    let want_secret = |lab: &mut Lab, encrypted: &str| {
        let content = Secret::new(include_str!("../../../../../fixtures/sops/plain.yaml"));
        want_folder(lab, manifest::parse_folder(&[], &[DecryptedFile { file: file(encrypted), content }]).unwrap());
    };
    let mut lab = Lab::settled(1, 1);
    want_secret(&mut lab, include_str!("../../../../../fixtures/sops/encrypted.yaml"));
    carry_out(&mut lab);
    let mut live = lab.object(KEY).tree();
    FieldPath::from(["data"]).set(&mut live, Some(tree(r#"{"password":"hidden","token":"hidden","user":"hidden"}"#)));
    set_fields(&mut lab, KEY, &live.line(), r#"{"f:data":{"f:password":{},"f:token":{},"f:user":{}}}"#, "");
    assert_eq!(lab.plan().steps, []);
    want_secret(&mut lab, include_str!("../../../../../fixtures/sops/edited.yaml"));
    assert_eq!(lab.plan().changes[0].why, ["data.password differs"]);
    set_fields(&mut lab, KEY, &live.line(), r#"{"f:data":{"f:password":{},"f:token":{}}}"#, "kubectl-edit");
    assert_eq!(
        lab.plan().changes[0].why,
        ["data.password differs", "data.user differs, and is somebody else's by now"]
    );
}
