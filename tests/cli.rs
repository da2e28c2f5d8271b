//! Tests `fmp` as scripts and CI use it: exit codes, output, and files that `fmp` must not change. No test connects to a host.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

#[path = "cli/accept.rs"]
mod accept;
#[path = "cli/applied.rs"]
mod applied;
#[path = "cli/backup.rs"]
mod backup;
#[path = "cli/first_lines.rs"]
mod first_lines;
#[path = "cli/import.rs"]
mod import;
#[path = "cli/objects.rs"]
mod objects;
#[path = "cli/picture.rs"]
mod picture;
#[path = "cli/platform.rs"]
mod platform;
#[path = "cli/practice.rs"]
mod practice;
#[path = "cli/routes.rs"]
mod routes;
mod support;
#[path = "cli/verdict.rs"]
mod verdict;
#[path = "cli/versions.rs"]
mod versions;

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::{Command, Output},
};

use fmp::{
    core::{Digest, bundle::Lock, observed::Observed},
    planner::{
        Action, Plan, StepId, codec,
        doctor::{Fix, Kind, Problem},
    },
};
use serde_json::{Value, json};
use support::{Lab, fixtures, node};

/// A folder with a `cluster.toml`, a `bundle.lock` and a saved observation.
struct Folder {
    path: tempfile::TempDir,
}

impl Folder {
    fn new() -> Self {
        let folder = Self { path: tempfile::tempdir().unwrap() };
        fs::copy(fixtures().join("ssh-7/cluster.toml"), folder.file("cluster.toml")).unwrap();
        fs::copy(fixtures().join("bundle.lock"), folder.file("bundle.lock")).unwrap();
        folder.observe(0);
        folder
    }

    fn file(&self, name: &str) -> PathBuf {
        self.path.path().join(name)
    }

    /// Saves an observation of bare hosts. The clock of the observation is `days` days ahead.
    fn observe(&self, days: i64) {
        let mut observed = Lab::new("ssh-7").observed();
        observed.now += days * 86_400;
        fs::write(self.file("observed.json"), serde_json::to_string(&observed).unwrap()).unwrap();
    }

    /// Saves an observation of a cluster in which one file was edited. The observation is made `days` days after the cluster's
    /// installation.
    async fn observe_drift(&self, days: i64) {
        let lab = Lab::in_sync(&fs::read_to_string(self.file("cluster.toml")).unwrap()).await;
        lab.world.lock().edit_file(&node("main-2"), "/etc/kubernetes/audit-policy.yaml", "by hand\n");
        let mut observed = lab.observed();
        observed.now += days * 86_400;
        fs::write(self.file("observed.json"), serde_json::to_string(&observed).unwrap()).unwrap();
    }

    fn replace_text(&self, name: &str, from: &str, to: &str) {
        let text = fs::read_to_string(self.file(name)).unwrap();
        assert!(text.contains(from), "{text}");
        fs::write(self.file(name), text.replacen(from, to, 1)).unwrap();
    }

    fn fmp(&self, args: &[&str]) -> Output {
        fmp(self.path.path(), args)
    }
}

fn fmp(folder: &Path, args: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_fmp")).current_dir(folder).args(["--store", "store"]).args(args).output().unwrap()
}

fn code(output: &Output) -> i32 {
    output.status.code().unwrap()
}

fn all_output(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

#[test]
fn an_unchanged_committed_plan_is_confirmed_on_any_day() {
    let folder = Folder::new();
    let plan = folder.fmp(&["plan", "--observed", "observed.json"]);
    assert_eq!(code(&plan), 2, "{}", all_output(&plan));
    fs::write(folder.file("plan.txt"), &plan.stdout).unwrap();
    for days in [0, 1, 400] {
        folder.observe(days);
        let check = folder.fmp(&["plan", "--observed", "observed.json", "--check", "plan.txt"]);
        assert_eq!(code(&check), 0, "{days}: {}", all_output(&check));
    }
}

/// Certificates are valid for a year and are renewed 60 days before their end. Until then, the plan has the same lines on every
/// day.
#[tokio::test]
async fn a_committed_plan_is_confirmed_until_a_certificate_is_due() {
    let folder = Folder::new();
    folder.observe_drift(0).await;
    let plan = folder.fmp(&["plan", "--observed", "observed.json"]);
    assert_eq!(code(&plan), 2, "{}", all_output(&plan));
    fs::write(folder.file("plan.txt"), &plan.stdout).unwrap();
    for (days, expected) in [(1, 0), (200, 0), (320, 2)] {
        folder.observe_drift(days).await;
        let check = folder.fmp(&["plan", "--observed", "observed.json", "--check", "plan.txt"]);
        assert_eq!(code(&check), expected, "{days}: {}", all_output(&check));
        assert_eq!(all_output(&check).contains("issue"), expected == 2, "{days}: {}", all_output(&check));
    }
}

/// Saves a text as `PowerShell` 5 does (UTF-16), and as other programs on Windows do: with a byte-order mark and their line ends.
#[test]
fn files_that_were_saved_on_windows_give_the_same_plan() {
    let folder = Folder::new();
    let plan = folder.fmp(&["plan", "--observed", "observed.json", "--out", "plan.json"]);
    fs::write(folder.file("plan.txt"), &plan.stdout).unwrap();
    let names = ["cluster.toml", "bundle.lock", "observed.json", "plan.json", "plan.txt"];
    let texts = names.map(|name| fs::read_to_string(folder.file(name)).unwrap());
    let utf8 = |text: &str| text.as_bytes().to_vec();
    let utf16 = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for encode in [&utf8 as &dyn Fn(&str) -> Vec<u8>, &utf16] {
        for (name, text) in names.iter().zip(&texts) {
            fs::write(folder.file(name), encode(&format!("\u{feff}{}", text.replace('\n', "\r\n")))).unwrap();
        }
        let check = folder.fmp(&["plan", "--observed", "observed.json", "--check", "plan.txt"]);
        assert_eq!(code(&check), 0, "{}", all_output(&check));
        let shown = folder.fmp(&["show", "plan.json"]);
        assert_eq!(shown.stdout, plan.stdout, "{}", all_output(&shown));
    }
}

#[test]
fn a_file_that_is_not_text_is_refused_with_the_line_and_the_cause() {
    let folder = Folder::new();
    fs::write(folder.file("cluster.toml"), b"[cluster]\n# \xea\xeb\xe0\xf1\xf2\xe5\xf0\n").unwrap();
    let refused = folder.fmp(&["plan", "--observed", "observed.json"]);
    let said = all_output(&refused);
    assert_eq!(code(&refused), 1, "{said}");
    assert!(
        said.contains("cluster.toml") && said.contains("line 2 is not UTF-8") && !said.contains("fmp init"),
        "{said}"
    );
}

#[test]
fn a_difference_from_the_committed_plan_is_shown() {
    let folder = Folder::new();
    let plan = folder.fmp(&["plan", "--observed", "observed.json"]);
    fs::write(folder.file("plan.txt"), &plan.stdout).unwrap();
    folder.replace_text("cluster.toml", "10.96.0.0/16", "10.97.0.0/16");
    let check = folder.fmp(&["plan", "--observed", "observed.json", "--check", "plan.txt"]);
    assert_eq!(code(&check), 2);
    assert!(
        all_output(&check).contains("\n-spec sha256:") && all_output(&check).contains("\n+spec sha256:"),
        "{}",
        all_output(&check)
    );
}

#[test]
fn a_committed_plan_is_compared_in_its_own_format() {
    let folder = Folder::new();
    let plan = |args: &[&str]| folder.fmp(&[&["plan", "--observed", "observed.json"], args].concat());
    for (args, format) in [(&[][..], "format 1"), (&["--format-version", "2"], "format 2")] {
        let text = plan(args).stdout;
        assert!(text.split(|byte| *byte == b'\n').next().unwrap().ends_with(format.as_bytes()));
        fs::write(folder.file("plan.txt"), text).unwrap();
        let check = plan(&["--check", "plan.txt"]);
        assert_eq!(code(&check), 0, "{}", all_output(&check));
    }
}

#[test]
fn an_unknown_flag_is_an_error() {
    let folder = Folder::new();
    assert_eq!(code(&folder.fmp(&["plan", "--smell"])), 1);
    assert_eq!(code(&folder.fmp(&["--help"])), 0);
}

#[test]
fn all_mistakes_in_a_file_are_shown_at_once() {
    let folder = Folder::new();
    folder.replace_text("cluster.toml", "[network]", "[network]\nsmell = 1");
    folder.replace_text("cluster.toml", "role = \"main\"", "role = \"king\"");
    let plan = folder.fmp(&["plan", "--observed", "observed.json"]);
    assert_eq!(code(&plan), 1);
    assert!(all_output(&plan).contains("smell") && all_output(&plan).contains("king"), "{}", all_output(&plan));
}

#[test]
fn a_missing_lock_is_reported_with_the_command_that_makes_one() {
    let folder = Folder::new();
    fs::remove_file(folder.file("bundle.lock")).unwrap();
    let plan = folder.fmp(&["plan", "--observed", "observed.json"]);
    assert_eq!(code(&plan), 1);
    assert!(
        all_output(&plan).contains("bundle.lock") && all_output(&plan).contains("fmp bundle build"),
        "{}",
        all_output(&plan)
    );
}

#[test]
fn a_simulated_cluster_needs_no_bundle() {
    let folder = Folder::new();
    fs::copy(fixtures().join("sim-7/cluster.toml"), folder.file("cluster.toml")).unwrap();
    fs::remove_file(folder.file("bundle.lock")).unwrap();
    let plan = folder.fmp(&["plan"]);
    assert_eq!(code(&plan), 2, "{}", all_output(&plan));
    let named = folder.fmp(&["--lock", "bundle.lock", "plan"]);
    assert_eq!(code(&named), 1, "what was named must be there: {}", all_output(&named));
}

#[test]
fn output_that_is_lost_on_a_full_disk_is_an_error() {
    let folder = Folder::new();
    let full = fs::File::options().write(true).open("/dev/full").unwrap();
    let mut plan = Command::new(env!("CARGO_BIN_EXE_fmp"));
    plan.current_dir(folder.path.path()).args(["--store", "store", "plan", "--observed", "observed.json"]);
    let plan = plan.stdout(full).output().unwrap();
    assert_eq!(code(&plan), 1);
    assert!(all_output(&plan).contains("the output is incomplete"), "{}", all_output(&plan));
}

#[test]
fn an_incomplete_edited_or_unknown_plan_is_refused() {
    let folder = Folder::new();
    folder.fmp(&["plan", "--observed", "observed.json", "--out", "plan.json"]);
    let whole = fs::read_to_string(folder.file("plan.json")).unwrap();
    let broken = [
        (whole[..whole.len() / 2].to_owned(), "cut off"),
        (whole.replacen("10.96", "10.97", 1), "edited"),
        (whole.replacen("\"format\": 1", "\"format\": 7", 1), "format 7"),
    ];
    for (text, word) in broken {
        fs::write(folder.file("plan.json"), text).unwrap();
        let show = folder.fmp(&["show", "plan.json"]);
        assert_eq!(code(&show), 1);
        assert!(all_output(&show).contains(word), "{word}: {}", all_output(&show));
    }
}

/// Saves a forged plan with a valid seal. In this plan two steps wait for each other, and the path of a file leads out of its
/// folder.
fn save_forged_plan(folder: &Folder) {
    folder.fmp(&["plan", "--observed", "observed.json", "--out", "plan.json"]);
    let mut plan = codec::read(&fs::read_to_string(folder.file("plan.json")).unwrap()).unwrap();
    let wait = |plan: &mut Plan, of: &str, after: &str| {
        let step = plan.steps.iter_mut().find(|step| step.id.as_str() == of).unwrap();
        step.after = vec![StepId::new(after)];
    };
    wait(&mut plan, "main-1/unit/kubelet.service", "main-1/unit/containerd.service");
    wait(&mut plan, "main-1/unit/containerd.service", "main-1/unit/kubelet.service");
    for step in &mut plan.steps {
        if let Action::WriteFiles { files, .. } = &mut step.action {
            files[0].path = "/etc/../\u{1b}[2J".into();
        }
    }
    codec::write(&plan, fs::File::create(folder.file("plan.json")).unwrap()).unwrap();
}

#[test]
fn a_forged_plan_is_shown_completely_and_not_applied() {
    let folder = Folder::new();
    save_forged_plan(&folder);
    let show = folder.fmp(&["show", "plan.json"]);
    assert_eq!(code(&show), 1);
    let apply = folder.fmp(&["apply", "--yes", "plan.json"]);
    assert_eq!(code(&apply), 1);
    for said in [all_output(&show), all_output(&apply)] {
        assert!(said.contains("main-1/unit/kubelet.service: depends on itself"), "{said}");
        assert!(said.contains(r"main-2/files: `/etc/../\u{1b}[2J` has an empty, `.` or `..` component"), "{said}");
        assert!(said.contains("make a new plan with `fmp plan --out`"), "{said}");
    }
    assert!(String::from_utf8_lossy(&show.stdout).ends_with("waiting\n"), "the whole plan is shown");
}

#[test]
fn a_saved_plan_is_private_leaves_no_temporary_file_and_shows_single_steps() {
    let folder = Folder::new();
    fs::write(folder.file("plan.json"), "a file that everybody may read").unwrap();
    folder.fmp(&["plan", "--observed", "observed.json", "--out", "plan.json"]);
    assert_eq!(fs::metadata(folder.file("plan.json")).unwrap().permissions().mode() & 0o777, 0o600);
    let left: Vec<_> = fs::read_dir(folder.path.path()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert!(left.iter().all(|name| !name.to_string_lossy().ends_with(".tmp")), "{left:?}");
    let step = folder.fmp(&["show", "plan.json", "main-1/etcd-member/bootstrap"]);
    assert!(all_output(&step).contains("finished when: the etcd member is healthy"), "{}", all_output(&step));
    assert_eq!(code(&folder.fmp(&["show", "plan.json", "main-9/nothing"])), 1);
}

#[test]
fn init_never_overwrites_a_file() {
    let folder = Folder::new();
    let before = fs::read(folder.file("cluster.toml")).unwrap();
    assert_eq!(code(&folder.fmp(&["init"])), 1);
    assert_eq!(fs::read(folder.file("cluster.toml")).unwrap(), before);
    assert_eq!(code(&folder.fmp(&["--file", "new.toml", "init", "--environment", "ssh"])), 0);
}

#[test]
fn init_writes_the_schema_that_its_file_names() {
    let folder = Folder::new();
    let init = |name: &str| all_output(&folder.fmp(&["--file", name, "init", "--environment", "ssh"]));
    let schema = || fs::read_to_string(folder.file("cluster.schema.json")).unwrap();
    assert!(init("one.toml").contains("wrote cluster.schema.json"));
    let written = fs::read_to_string(folder.file("one.toml")).unwrap();
    assert!(written.starts_with("#:schema ./cluster.schema.json\n"), "{written}");
    let current = schema();
    assert_eq!(current, include_str!("../src/init/cluster.schema.json"));
    assert!(!init("two.toml").contains("schema"), "nothing is to be done");

    fs::write(folder.file("cluster.schema.json"), current.replace("keepalived", "heartbeat")).unwrap();
    assert!(init("three.toml").contains("wrote cluster.schema.json"), "it was another version's");
    assert_eq!(schema(), current);

    fs::write(folder.file("cluster.schema.json"), "{}").unwrap();
    assert!(init("four.toml").contains("did not change cluster.schema.json"));
    assert_eq!(schema(), "{}");
}

#[test]
fn a_corrupted_blob_is_found_and_named() {
    let folder = Folder::new();
    let store = fmp::bundle::Store::open(folder.file("store")).unwrap();
    let stored = store.put(&b"kubelet"[..]).unwrap();
    let entry = |line: &str| line.replace("DIGEST", &Digest::of("kubelet").to_string());
    let lock = entry(
        "format = 1\nartifacts = 1\n\n[artifact.kubelet]\nversion = \"1.29.15\"\ndigest = \"DIGEST\"\nsize = 7\nsource = \"go\"\n",
    );
    Lock::parse(&lock).unwrap();
    fs::write(folder.file("bundle.lock"), lock).unwrap();
    assert_eq!(code(&folder.fmp(&["bundle", "verify"])), 0);
    let blob = store.path(stored.digest);
    fs::remove_file(&blob).unwrap();
    fs::write(&blob, "kubelex").unwrap();
    let verify = folder.fmp(&["bundle", "verify"]);
    assert_eq!(code(&verify), 1);
    assert!(
        all_output(&verify).contains("kubelet") && all_output(&verify).contains("fmp bundle build"),
        "{}",
        all_output(&verify)
    );
}

/// Creates a folder with a simulated cluster that `fmp apply` has just brought up.
fn simulated() -> Folder {
    let folder = Folder::new();
    fs::copy(fixtures().join("sim-7/cluster.toml"), folder.file("cluster.toml")).unwrap();
    let apply = folder.fmp(&["apply", "--yes"]);
    assert_eq!(code(&apply), 0, "{}", all_output(&apply));
    folder
}

/// In an emergency a person may have only `cluster.toml`, and not the platform's archive of several gigabytes.
#[test]
fn status_and_destroy_need_no_file_besides_cluster_toml() {
    let folder = simulated();
    let elsewhere = "[components.manifests]\nshop = \"elsewhere\"\n\n[platform]\narchive = \"elsewhere\"\n\
                     installation = \"0f4c9f4e-5d7c-4c0e-9a55-3f2b8c1d6e70\"\n\n[cluster]";
    folder.replace_text("cluster.toml", "[cluster]", elsewhere);
    let status = folder.fmp(&["status"]);
    assert_eq!(code(&status), 0, "{}", all_output(&status));
    let plan = folder.fmp(&["plan"]);
    assert_eq!(code(&plan), 1, "what is wanted is not known: {}", all_output(&plan));
    let destroy = folder.fmp(&["destroy", "--name", "fmp-sim"]);
    assert_eq!(code(&destroy), 0, "{}", all_output(&destroy));
}

/// The order in which the first members of etcd start decides which of them have to wait for the others.
#[test]
fn a_first_installation_reports_no_failure_while_etcd_starts() {
    let folder = Folder::new();
    fs::copy(fixtures().join("sim-7/cluster.toml"), folder.file("cluster.toml")).unwrap();
    let apply = all_output(&folder.fmp(&["apply", "--yes"]));
    let mut retries = apply.lines().filter(|line| line.contains("trying again"));
    assert!(retries.all(|line| line.contains(": waiting for ")), "{apply}");
    assert!(!apply.contains("failed") && !apply.contains("within 0 s"), "{apply}");
}

#[test]
fn a_unit_is_stopped_by_its_short_name_too() {
    let folder = simulated();
    assert_eq!(code(&folder.fmp(&["fault", "work-1", "stop", "kubelet"])), 0);
    let doctor = all_output(&folder.fmp(&["doctor"]));
    assert!(doctor.contains("kubelet.service does not run"), "{doctor}");
}

#[test]
fn a_fault_that_can_change_nothing_is_an_error() {
    let folder = simulated();
    let faults: [&[&str]; 7] = [
        &["stop", "kubelett"],
        &["drop-in", "kubelett"],
        &["remove", "/etc/nothing"],
        &["package-gone", "nothing"],
        &["disk-empty"],
        &["wipe-etcd"],
        &["alarm", "NOSPACE"],
    ];
    for fault in faults {
        let refused = folder.fmp(&[&["fault", "work-1"], fault].concat());
        assert_eq!(code(&refused), 1, "{fault:?}: {}", all_output(&refused));
        assert!(all_output(&refused).contains("nothing was changed"), "{fault:?}: {}", all_output(&refused));
    }
}

#[test]
fn status_shows_which_nodes_are_cordoned() {
    let folder = simulated();
    assert_eq!(code(&folder.fmp(&["fault", "work-1", "cordon"])), 0);
    let status = folder.fmp(&["status"]);
    assert_eq!(code(&status), 0, "{}", all_output(&status));
    assert_eq!(all_output(&status).matches(", cordoned").count(), 1, "{}", all_output(&status));
}

/// The keys that `docs/OPERATIONS.md` describes, with the state of a cluster in which one etcd member is down.
#[test]
fn status_is_printed_as_json() {
    let folder = simulated();
    folder.replace_text(
        "cluster.toml",
        "kind = \"none\"",
        "kind = \"external\"\nhost = \"api.example.org\"\nport = 6443",
    );
    assert_eq!(code(&folder.fmp(&["fault", "work-1", "cordon"])), 0);
    let read = |output: &Output| serde_json::from_slice::<Value>(&output.stdout).unwrap();
    let well = folder.fmp(&["status", "--json"]);
    let status = read(&well);
    assert_eq!((code(&well), &status["healthy"]), (0, &json!(true)), "{status:#}");
    assert_eq!((&status["cluster"], &status["kubernetes"]), (&json!("fmp-sim"), &json!("1.29.15")));
    let work = json!({
        "name": "work-1", "membership": "member", "role": "work", "address": "198.18.0.21", "answers": true, "error": null,
        "ready": true, "message": null, "version": "v1.29.15", "cordoned": true, "cordoned_by_fmp": false, "registry": null,
        "network_policies": null,
    });
    assert_eq!(status["nodes"][3], work);
    let entrance = json!({"to": "api", "host": "api.example.org", "ports": [6443], "held_by": null});
    assert_eq!(status["entrances"], json!([entrance]));

    assert_eq!(code(&folder.fmp(&["fault", "main-2", "stop", "etcd"])), 0);
    let ill = folder.fmp(&["status", "--json"]);
    let status = read(&ill);
    assert_eq!((code(&ill), &status["healthy"]), (1, &json!(false)), "{status:#}");
    assert_eq!((&status["etcd"]["state"], &status["api"]["state"]), (&json!("answers"), &json!("answers")));
    let member = &status["etcd"]["members"][1];
    let expected = json!({
        "name": "main-2", "peer_url": "https://198.18.0.12:2380", "learner": false, "leader": false, "healthy": false,
        "alarms": [], "version": null,
    });
    assert_eq!(*member, expected);
    assert_eq!(status["api"]["servers"][1], json!({"node": "main-2", "ready": false, "error": null}));
}

#[tokio::test]
async fn the_text_of_a_file_is_shown_and_compared_with_its_host() {
    let folder = Folder::new();
    folder.observe_drift(0).await;
    let plan = folder.fmp(&["plan", "--observed", "observed.json", "--out", "plan.json"]);
    assert_eq!(code(&plan), 2, "{}", all_output(&plan));
    let file = "main-2/file/etc/kubernetes/audit-policy.yaml";
    let text = folder.fmp(&["show", "plan.json", file]);
    assert_eq!(code(&text), 0, "{}", all_output(&text));
    assert!(all_output(&text).contains("\napiVersion: audit.k8s.io/v1\n"), "{}", all_output(&text));
    let difference = folder.fmp(&["show", "plan.json", file, "--observed", "observed.json"]);
    let difference = all_output(&difference);
    assert!(difference.contains("\n-by hand\n+") && difference.contains("\n+apiVersion: "), "{difference}");
    let missing = folder.fmp(&["show", "plan.json", "main-2/file/etc/nothing"]);
    assert_eq!(code(&missing), 1, "{}", all_output(&missing));
}

#[test]
fn a_plan_for_a_pull_request_begins_with_a_summary_and_folds_its_steps() {
    let folder = simulated();
    folder.fmp(&["fault", "main-2", "drop-in", "kube-apiserver"]);
    let plan = folder.fmp(&["plan", "--format", "markdown"]);
    let text = all_output(&plan);
    assert_eq!(code(&plan), 2, "{text}");
    let (summary, details) = text.split_once("<details>").unwrap();
    for line in
        ["### Plan: 1 change, 2 steps, 0 waiting", "restarts\n  kube-apiserver.service on main-2\n", "in total\n"]
    {
        assert!(summary.contains(line), "{text}");
    }
    assert!(details.contains("| -Nice=1\n"), "the content of the drop-in is shown: {text}");
}

#[test]
fn consents_that_are_left_after_a_run_are_named() {
    let folder = simulated();
    folder.replace_text("cluster.toml", "[cluster]", "consent = [\"outage main-1\"]\n[cluster]");
    let apply = folder.fmp(&["apply", "--yes"]);
    assert_eq!(code(&apply), 0, "{}", all_output(&apply));
    assert!(all_output(&apply).contains("`consent = [\"outage main-1\"]`; remove it"), "{}", all_output(&apply));
    let doctor = all_output(&folder.fmp(&["doctor"]));
    assert!(doctor.contains("`consent = [\"outage main-1\"]`; remove it"), "{doctor}");
}

#[test]
fn problems_are_printed_as_json() {
    let folder = simulated();
    let read = |output: &Output| serde_json::from_slice::<Vec<Problem>>(&output.stdout).unwrap();
    let well = folder.fmp(&["doctor", "--json"]);
    assert_eq!((code(&well), read(&well)), (0, Vec::new()));
    assert_eq!(code(&folder.fmp(&["fault", "main-2", "stop", "etcd.service"])), 0);
    let ill = folder.fmp(&["doctor", "--json"]);
    let found = read(&ill);
    let kinds: Vec<(&str, Kind)> = found.iter().map(|problem| (&*problem.subject, problem.kind)).collect();
    assert_eq!(kinds, [Kind::UnitDown, Kind::EtcdMember, Kind::Apiserver].map(|kind| ("main-2", kind)));
    for problem in &found {
        assert!(!problem.evidence.is_empty() && !problem.cause.is_empty(), "{problem:?}");
        assert!(matches!(&problem.fix, Fix::Apply(steps) if steps.len() == 1), "{problem:?}");
    }
    assert_eq!(code(&ill), 1);
}

#[test]
fn the_archive_for_support_is_private_and_has_no_secrets() {
    let folder = simulated();
    let planted = "# token: canary-of-a-token\n# https://me:canary-in-an-address@proxy:3128/\n\
        # client-key-data: canary-in-a-kubeconfig\n# password: \"a canary of two words\"\n\
        # pass: canary-1\n# psk=canary-2\n# bindpw canary-3\n# curl -u me:canary-4 https://proxy\n[cluster]";
    folder.replace_text("cluster.toml", "[cluster]", planted);
    let doctor = folder.fmp(&["doctor", "--bundle", "out.tar.gz"]);
    assert_eq!(code(&doctor), 0, "{}", all_output(&doctor));
    assert!(all_output(&doctor).contains("no problems found"), "{}", all_output(&doctor));
    let mode = fs::metadata(folder.file("out.tar.gz")).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    let unpacked = Command::new("tar").args(["-xzf", "out.tar.gz"]).current_dir(folder.path.path()).status().unwrap();
    assert!(unpacked.success());
    let read = |name: &str| fs::read_to_string(folder.file("fmp-fmp-sim").join(name)).unwrap();
    assert!(read("about.txt").contains("Kubernetes 1.29.15"), "{}", read("about.txt"));
    assert!(read("cluster.toml").contains("token: [removed]"), "{}", read("cluster.toml"));
    assert!(codec::read(&read("plan.json")).unwrap().steps.is_empty());
    let observed: Observed = serde_json::from_str(&read("observed.json")).unwrap();
    assert!(observed.hosts.values().all(|host| host.known().is_some_and(|host| host.health.is_some())));
    assert_eq!(read("doctor.json"), "[]");
    for name in ["plan.txt", "doctor.txt", "status.txt", "bundle.lock"] {
        assert!(!read(name).is_empty(), "{name}");
    }
    for entry in fs::read_dir(folder.file("fmp-fmp-sim")).unwrap() {
        let path = entry.unwrap().path();
        assert!(!fs::read_to_string(&path).unwrap().contains("canary"), "{} holds a secret", path.display());
    }
}

#[test]
fn the_archive_for_support_needs_no_lock_file_of_a_simulated_cluster() {
    let folder = simulated();
    fs::remove_file(folder.file("bundle.lock")).unwrap();
    let doctor = folder.fmp(&["doctor", "--bundle", "out.tar.gz"]);
    assert_eq!(code(&doctor), 0, "{}", all_output(&doctor));
}

#[test]
fn a_plan_in_the_archive_for_support_keeps_its_valid_seal() {
    let folder = Folder::new();
    fs::copy(fixtures().join("sim-7/cluster.toml"), folder.file("cluster.toml")).unwrap();
    folder.fmp(&["doctor", "--bundle", "out.tar.gz"]);
    let unpacked = Command::new("tar").args(["-xzf", "out.tar.gz"]).current_dir(folder.path.path()).status().unwrap();
    assert!(unpacked.success());
    let json = fs::read_to_string(folder.file("fmp-fmp-sim/plan.json")).unwrap();
    assert!(codec::read(&json).unwrap().steps.len() > 50, "the plan of a fresh install");
}

#[test]
fn a_failed_archive_for_support_leaves_no_partial_file() {
    let folder = simulated();
    let refused = folder.fmp(&["doctor", "--bundle", "nowhere/out.tar.gz"]);
    assert_eq!(code(&refused), 1);
    assert!(all_output(&refused).contains("nowhere/out.tar.gz can't be written"), "{}", all_output(&refused));
    let left: Vec<_> = fs::read_dir(folder.path.path()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert!(left.iter().all(|name| !name.to_string_lossy().contains(".gz")), "{left:?}");
}
