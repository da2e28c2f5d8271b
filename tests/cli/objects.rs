//! Tests what happens to the objects of manifests, charts and the platform when their files change.

use std::{fs, process::Command};

use fmp::planner::{Plan, codec};
use serde_json::Value;

use super::{Folder, all_output, code, fixtures, verdict::save};

const CLUSTER: &str = "consent = []\n[cluster]\nname = 'sim'\nprofile = 'local'\nkubernetes = '1.29.15'\nsettings = 3\n\
                       [environment]\nkind = 'sim'\n[nodes.main-1]\nrole = 'main'\naddress = '198.18.0.11'\n\
                       [nodes.work-1]\nrole = 'work'\naddress = '198.18.0.21'\n";
const FOLDER: &str = "[components.manifests]\nshop = 'app'\n";
const PLATFORM: &str = "[platform]\narchive = 'platform'\ninstallation = 'test'\n";
const TEMPLATE: &str = "app/templates/all.yaml";
const HOOK_RUNS: &str = "this hook runs now";

/// A simulated cluster. Its `helm` is the stand-in in `fixtures/helm/bin`.
struct Site(Folder);

impl Site {
    fn new(section: &str) -> Self {
        let site = Self(Folder { path: tempfile::tempdir().unwrap() });
        site.write("cluster.toml", &format!("{CLUSTER}{section}"));
        site
    }

    fn with_chart(template: &str) -> Self {
        let site = Self::new(FOLDER);
        site.write("app/Chart.yaml", "name: app\n");
        site.write(TEMPLATE, template);
        site
    }

    fn write(&self, name: &str, text: &str) {
        fs::create_dir_all(self.0.file(name).parent().unwrap()).unwrap();
        fs::write(self.0.file(name), text).unwrap();
    }

    fn agree(&self, consent: &str) {
        self.0.replace_text("cluster.toml", "consent = [", &format!("consent = ['{consent}', "));
    }

    /// Runs a command, and returns its output as one line.
    #[track_caller]
    fn run(&self, command: &str, exit: i32) -> String {
        let mut fmp = Command::new(env!("CARGO_BIN_EXE_fmp"));
        fmp.current_dir(self.0.path.path()).env("PATH", fixtures().join("helm/bin"));
        fmp.env("XDG_STATE_HOME", self.0.file("state"));
        let output = fmp.args(["--store", "store"]).args(command.split_whitespace()).output().unwrap();
        assert_eq!(code(&output), exit, "{command}: {}", all_output(&output));
        all_output(&output).split_whitespace().filter(|word| *word != "│").collect::<Vec<_>>().join(" ")
    }

    #[track_caller]
    fn apply(&self) {
        self.run("apply --yes", 0);
    }

    #[track_caller]
    fn plan(&self, exit: i32) -> Plan {
        self.run("plan --out plan.json", exit);
        codec::read(&fs::read_to_string(self.0.file("plan.json")).unwrap()).unwrap()
    }

    fn observe(&self) -> Value {
        serde_json::from_slice(self.run("observe", 0).as_bytes()).unwrap()
    }

    /// The keys of the objects in a namespace.
    fn objects_in(&self, namespace: &str) -> Vec<String> {
        let observed = self.observe();
        let keys = observed["api"]["known"]["objects"].as_object().unwrap().keys();
        keys.filter(|key| key.split('/').nth(1) == Some(namespace)).cloned().collect()
    }

    /// Deletes an object, as Kubernetes does after its time to live.
    fn expire(&self, key: &str) {
        let mut world: Value = serde_json::from_slice(&fs::read(self.0.file("cluster.sim.json")).unwrap()).unwrap();
        world["objects"].as_object_mut().unwrap().remove(key).unwrap();
        self.write("cluster.sim.json", &world.to_string());
    }

    /// Packs a release of the platform with the image `example.org/web:VERSION`.
    fn ship(&self, version: &str, manifests: &str, flags: &str) {
        _ = fs::remove_dir_all(self.0.file("platform"));
        self.write("vendor/all.yaml", &manifests.replace("web:1", &format!("web:{version}")));
        fs::copy(fixtures().join("images/docker-by-id.tar"), self.0.file("vendor/i.tar")).unwrap();
        let image = format!("--image i.tar=example.org/web:{version}");
        self.run(&format!("platform pack vendor --namespace fmp --platform-version {version} {image} {flags}"), 0);
    }
}

/// `more` continues the container.
fn workload(kind: &str, name: &str, more: &str) -> String {
    format!(
        "---\n{{apiVersion: apps/v1, kind: {kind}, metadata: {{name: {name}}}, spec: {{template: \
         {{metadata: {{labels: {{app: {name}}}}}, spec: {{containers: [{{name: c, image: 'example.org/web:1', {more}}}]}}}}}}}}\n"
    )
}

fn hook(name: &str, events: &str) -> String {
    format!(
        "---\n{{apiVersion: batch/v1, kind: Job, metadata: {{name: {name}, annotations: {{helm.sh/hook: '{events}'}}}}, spec: \
         {{ttlSecondsAfterFinished: 60, template: {{spec: {{containers: [{{name: c, image: 'example.org/web:1'}}]}}}}}}}}\n"
    )
}

fn config_map(name: &str) -> String {
    format!("---\n{{apiVersion: v1, kind: ConfigMap, metadata: {{name: {name}, namespace: default}}}}\n")
}

#[track_caller]
fn says(said: &str, present: &[&str], absent: &[&str]) {
    present.iter().for_each(|part| assert!(said.contains(part), "`{part}` is not in: {said}"));
    absent.iter().for_each(|part| assert!(!said.contains(part), "`{part}` is in: {said}"));
}

#[test]
fn a_renamed_deployment_stays_if_its_successor_gets_no_image() {
    let site = Site::new(PLATFORM);
    site.ship("23.12", &workload("Deployment", "web", ""), "");
    site.apply();
    site.ship("24.01", &workload("Deployment", "front", ""), "");
    site.run("fault work-1 disk-fills", 0);
    site.run("apply --yes", 1);
    assert_eq!(site.objects_in("fmp"), ["ConfigMap/fmp/fmp-installation", "Deployment/fmp/web"]);
}

#[test]
fn jobs_of_the_platform_run_at_their_events_only() {
    let site = Site::new(PLATFORM);
    let plain = hook("plain", "x").replace("helm.sh/hook", "a");
    let all = workload("Deployment", "web", "") + &hook("init", "post-install");
    let all = all + &hook("migrate", "pre-install,pre-upgrade") + &plain;
    site.ship("23.12", &all, "");
    site.apply();
    ["Job/fmp/init", "Job/fmp/plain"].iter().for_each(|job| site.expire(job));
    site.run("plan", 0);
    site.ship("24.01", &all, "");
    says(&site.run("plan", 2), &["Job/fmp/migrate/delete", "Job/fmp/plain: apply"], &["Job/fmp/init"]);
    site.apply();
}

#[test]
fn a_generated_value_is_removed_only_with_a_consent() {
    let site = Site::new(PLATFORM);
    let web = workload("Deployment", "web", "envFrom: [{secretRef: {name: db}}]");
    site.ship("23.12", &web, "--secret db:PASSWORD,KEY");
    site.apply();
    site.ship("23.12", &web, "--secret db:PASSWORD,KEY,MORE");
    site.apply();
    site.ship("23.12", &web, "--secret db:PASSWORD,MORE");
    says(&site.run("plan", 3), &["consent = [\"lose-value fmp/db/KEY\"]"], &[]);
    site.agree("lose-value fmp/db/KEY");
    site.apply();
}

#[test]
fn a_renamed_chart_runs_no_hook_for_the_installation() {
    let site = Site::with_chart(&(workload("StatefulSet", "db", "") + &hook("init", "post-install")));
    site.write("app/Chart.yaml", "annotations: {fmp.io/namespace: shop}\n");
    says(&site.run("plan", 2), &[HOOK_RUNS], &[]);
    site.apply();
    site.0.replace_text("cluster.toml", "shop =", "webshop =");
    says(&site.run("plan", 2), &["StatefulSet/shop/db exists already"], &[HOOK_RUNS]);
    site.apply();
}

#[test]
fn a_chart_that_is_renamed_with_its_workloads_waits_for_a_consent() {
    let site = Site::with_chart(&(workload("Deployment", "shop-web", "") + &hook("shop-init", "pre-install")));
    site.write("app/Chart.yaml", "annotations: {fmp.io/namespace: shop}\n");
    site.apply();
    site.0.replace_text("cluster.toml", "shop =", "store =");
    site.write(TEMPLATE, &(workload("Deployment", "store-web", "") + &hook("store-init", "pre-install")));
    let consent = "delete ConfigMap/kube-system/fmp-chart.shop";
    says(&site.run("plan", 3), &[consent], &[HOOK_RUNS]);
    site.agree(consent);
    says(&site.run("plan", 2), &[HOOK_RUNS], &[]);
    site.apply();
}

#[test]
fn clients_leave_a_kept_workload_only_for_one_that_is_ready() {
    let service = "---\n{apiVersion: v1, kind: Service, metadata: {name: sql}, spec: {selector: {app: NAME}}}\n";
    let manifests = workload("StatefulSet", "NAME", "") + service;
    let site = Site::with_chart(&manifests.replace("NAME", "old"));
    site.apply();
    site.write(TEMPLATE, &manifests.replace("NAME", "new"));
    let switch = site.plan(2).steps.into_iter().find(|step| step.id.as_str().ends_with("Service/shop/sql")).unwrap();
    assert!(switch.after.iter().any(|id| id.as_str().ends_with("rollout/StatefulSet/shop/new")), "{switch:?}");
    site.apply();
}

#[test]
fn a_saved_plan_deletes_no_object_that_has_to_stay() {
    let marked = config_map("ledger").replace("default", "default, annotations: {helm.sh/resource-policy: keep}");
    let site = Site::with_chart(&(marked + &config_map("a")));
    site.apply();
    site.write(TEMPLATE, &config_map("a"));
    // Earlier releases planned this deletion without a consent.
    let spec = site.plan(0).basis.spec;
    site.agree("delete ConfigMap/default/ledger");
    let mut saved = site.plan(2);
    saved.basis.spec = spec;
    codec::write(&saved, fs::File::create(site.0.file("plan.json")).unwrap()).unwrap();
    site.write("cluster.toml", &format!("{CLUSTER}{FOLDER}"));
    site.run("apply plan.json --yes", 0);
    assert_eq!(site.objects_in("default"), ["ConfigMap/default/a", "ConfigMap/default/ledger"]);
}

#[test]
fn a_repair_of_a_platform_without_records_runs_no_job() {
    let site = Site::new(PLATFORM);
    let job = hook("init", "x").replace("helm.sh/hook", "a");
    site.ship("23.12", &(workload("Deployment", "web", "") + &job + &config_map("a").replace("default", "fmp")), "");
    site.apply();
    let is_record = |key: &&String| ["/fmp-job.", "/fmp-chart.", "/fmp-install."].iter().any(|it| key.contains(it));
    site.objects_in("kube-system").iter().filter(is_record).for_each(|record| site.expire(record));
    ["Job/fmp/init", "ConfigMap/fmp/a"].iter().for_each(|key| site.expire(key));
    says(&site.run("plan", 2), &["ConfigMap/fmp/a"], &["Job/fmp/init"]);
}

#[test]
fn a_kept_database_keeps_what_it_needs() {
    let others = "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}
---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: unused}}
---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: ledger, annotations: {helm.sh/resource-policy: keep}}}
---\n{apiVersion: v1, kind: Service, metadata: {name: sql}, spec: {selector: {app: db}}}
---\n{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}}}
---\n{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {podSelector: {}}}\n";
    let site =
        Site::with_chart(&(workload("StatefulSet", "db", "envFrom: [{configMapRef: {name: settings}}]") + others));
    site.apply();
    site.0.replace_text("cluster.toml", "shop =", "webshop =");
    site.apply();
    let kept =
        "ConfigMap/shop/ledger ConfigMap/shop/settings NetworkPolicy/shop/deny Service/shop/sql StatefulSet/shop/db";
    assert_eq!(site.objects_in("shop").join(" "), kept);
    site.agree("delete StatefulSet/shop/db");
    site.apply();
    assert_eq!(site.objects_in("shop"), ["ConfigMap/shop/ledger"]);
    site.agree("delete ConfigMap/shop/ledger");
    says(&site.run("plan", 2), &["ConfigMap/shop/ledger: delete"], &[]);
}

#[test]
fn a_chart_follows_the_control_plane_through_an_upgrade() {
    let site = Site::with_chart(&config_map("KUBERNETES"));
    site.apply();
    ["outage main-1", "outage work-1"].iter().for_each(|consent| site.agree(consent));
    site.0.replace_text("cluster.toml", "1.29.15", "1.32.13");
    says(&site.run("plan", 2), &[], &["ConfigMap/default/"]);
    site.write("app/fails-v1.30.14", "Error: chart requires kubeVersion: >=1.31.0-0");
    says(&site.run("apply --yes", 0), &["ConfigMap/default/v1.31"], &[]);
    assert_eq!(site.objects_in("default"), ["ConfigMap/default/v1.32.13"]);
}

#[test]
fn errors_name_file_and_line_and_no_value() {
    let site = Site::new(FOLDER);
    let head = "apiVersion: v1\nkind: Secret\nmetadata: {name: db, namespace: default}\nstringData:\n  password:";
    for (rest, place) in [("canary\n  pin: 0471", "app/db.yaml:6"), ("@canary", "app/db.yaml:5"), ("canary", ":1")] {
        site.write("app/db.yaml", &format!("{head} {rest}\n"));
        says(&site.run("plan", 1), &[place], &["canary", "471", "@"]);
    }
}

/// The messages are those of Helm 3.19.0.
#[test]
fn errors_of_helm_show_no_value() {
    let site = Site::with_chart("");
    let anchor =
        "Error: cannot load values.yaml: error converting YAML to JSON: yaml: unknown anchor 'canary' referenced";
    let required = "Error: execution error at (app/templates/all.yaml:1:6): canary";
    for (error, place) in [(anchor, "values.yaml"), (required, "app/templates/all.yaml:1:6")] {
        site.write("app/fails", error);
        says(&site.run("plan", 1), &[place], &["canary"]);
    }
}

#[test]
fn ciphertext_is_not_deployed() {
    let encrypted = include_str!("../../fixtures/sops/encrypted.yaml");
    for values in ["app/values.yaml", "app/charts/db/values.yaml"] {
        let site = Site::with_chart(&config_map("a"));
        site.write(values, encrypted);
        says(&site.run("plan", 1), &[&format!("{values} is encrypted")], &[]);
    }
    let site = Site::with_chart(&workload("Deployment", "web", "args: ['ENC[AES256_GCM,data:AA==,type:str]']"));
    says(&site.run("plan", 1), &["has a value that SOPS has encrypted"], &[]);
}

#[test]
fn a_folder_with_a_misnamed_kustomization_waits() {
    let site = Site::new(FOLDER);
    site.write("app/a.yaml", &(config_map("prod-a") + &config_map("b")));
    site.apply();
    for (name, base) in [("kustomization.YAML", "a"), ("kustomization.yaml.txt", "b"), ("Chart.yaml.txt", "a")] {
        let name = format!("app/{name}");
        site.write("app/a.yaml", &config_map(base));
        site.write(&name, "namePrefix: prod-\nresources: [a.yaml]\n");
        says(&site.run("plan", 3), &[&format!("rename {name}")], &[]);
        fs::remove_file(site.0.file(&name)).unwrap();
    }
}

#[test]
fn a_chart_with_values_that_helm_does_not_read_waits() {
    let site = Site::with_chart(&config_map("a"));
    site.apply();
    site.run("plan --out plan.json", 0);
    save(&site.0, "show plan.json", "plan.txt");
    site.write("app/values-prod.yaml", "replicas: 3\n");
    site.run("plan --check plan.txt", 0);
    says(&site.run("plan", 0), &["app/values-prod.yaml"], &[]);
    site.write(TEMPLATE, &config_map("b"));
    says(&site.run("plan", 3), &["app/values-prod.yaml"], &[]);
    site.write("app/.helmignore", "values-*.yaml\n");
    says(&site.run("plan", 2), &[], &["values-prod"]);
    site.write("app/Chart.yaml", "maintainers: []\n");
    site.write("app/values.openshift.yaml", "");
    site.run("plan", 2);
    site.write("app/my-values.yaml", "");
    site.run("plan", 3);
}

#[test]
fn yaml_beyond_the_limits_is_refused() {
    let site = Site::new(FOLDER);
    let by_aliases: String = (0..120).map(|at| format!("- &a{} [*a{at}]\n", at + 1)).collect();
    let json = format!("{{\"a\": \"\\ud83d\\ude80\", \"b\": {}{}}}", "[".repeat(110), "]".repeat(110));
    let repeated = format!("a: &a {}\nb: [{}]\n", "x".repeat(100_000), "*a,".repeat(700));
    for (text, limit) in [
        ("- ".repeat(50_000), "100 levels"),
        (format!("- &a0 x\n{by_aliases}"), "100 levels"),
        (json, "100 levels"),
        (repeated, "64 MiB"),
        ("_".repeat(2_100_000), "2000000 values"),
    ] {
        site.write("app/a.yaml", &text);
        says(&site.run("plan", 1), &["app/a.yaml", limit], &[]);
    }
}
