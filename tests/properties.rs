//! Checks properties of plans. Each test uses the fixture with 7 nodes and a generated cluster with 200 nodes.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

mod support;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
    process::{Command, Output},
};

use fmp::{
    core::{
        Digest, NodeName,
        observed::{Fact, Host, Machine, ObjectSeen, Observed, PackageSeen},
    },
    planner::{Plan, Standing, changed, codec, fact::FactKey, plan::FORMATS, render},
};
use support::{Lab, check_only_lines_about, fixtures, generated, merged_from_parts, node, parsed, reordered, written};

fn files() -> [String; 2] {
    [fs::read_to_string(fixtures().join("ssh-7/cluster.toml")).unwrap(), generated(197, |_| {})]
}

// ---- P1: equal inputs give equal bytes

/// Runs `fmp plan` in a separate process, with `file` as `cluster.toml` and with the observation `observed`.
fn fmp_plan(folder: &Path, file: &str, observed: &Observed, args: &[&str]) -> Output {
    let (cluster, seen) = (folder.join("cluster.toml"), folder.join("observed.json"));
    fs::write(&cluster, file).unwrap();
    fs::write(&seen, serde_json::to_string(observed).unwrap()).unwrap();
    Command::new(env!("CARGO_BIN_EXE_fmp"))
        .arg("--file")
        .arg(&cluster)
        .arg("--lock")
        .arg(fixtures().join("bundle.lock"))
        .arg("--store")
        .arg(folder.join("store"))
        .args(["plan", "--observed"])
        .arg(&seen)
        .args(args)
        .output()
        .unwrap()
}

/// The orders in which a list is given to the planner. They must not affect the plan.
const ORDERS: [Order; 3] = [Order::AsItIs, Order::Backwards, Order::Rotated];

#[derive(Clone, Copy)]
enum Order {
    AsItIs,
    Backwards,
    Rotated,
}

impl Order {
    fn reorder<T>(self, list: &mut [T]) {
        match self {
            Self::AsItIs => {}
            Self::Backwards => list.reverse(),
            Self::Rotated => list.rotate_left(77 % list.len()),
        }
    }
}

/// Returns the output of `show` for each order. The order applies to the tables in `cluster.toml` and to the parts of the
/// observation.
fn plans_in_all_orders(file: &str, seen: &Observed, show: impl Fn(&str, &Observed) -> String) -> Vec<String> {
    let one = |order: Order| {
        show(&reordered(file, |tables| order.reorder(tables)), &merged_from_parts(seen, |parts| order.reorder(parts)))
    };
    ORDERS.into_iter().map(one).collect()
}

fn all_equal(plans: &[String]) -> bool {
    plans.windows(2).all(|pair| pair[0] == pair[1])
}

/// Checks that `fmp plan` prints the same bytes for each order. Each plan is made in a separate process.
fn check_same_bytes(file: &str, seen: &Observed, formats: &[&str]) {
    for format in formats {
        let folder = tempfile::tempdir().unwrap();
        let plans = plans_in_all_orders(file, seen, |file, observed| {
            let output = fmp_plan(folder.path(), file, observed, &["--format", format]);
            assert_eq!(output.status.code(), Some(2), "{}", String::from_utf8_lossy(&output.stderr));
            String::from_utf8(output.stdout).unwrap()
        });
        assert!(plans[0].len() > 200 && all_equal(&plans), "{format}");
    }
}

#[test]
fn p1_the_plan_of_an_installation_has_the_same_bytes_in_any_order() {
    for file in files() {
        check_same_bytes(&file, &Lab::on_bare_hosts(&file).observed(), &["text", "json", "dot"]);
    }
}

#[tokio::test]
async fn p1_the_plan_of_a_repair_has_the_same_bytes_in_any_order() {
    for file in files() {
        let (lab, _) = cluster_with_edited_file(&file, second_main(&file)).await;
        check_same_bytes(&file, &lab.observed(), &["text", "json"]);
    }
}

#[test]
fn p1_a_plan_in_the_order_of_the_file_would_be_found() {
    for file in files() {
        let seen = Lab::on_bare_hosts(&file).observed();
        let plans = plans_in_all_orders(&file, &seen, |file, observed| {
            let plan = fmp::plan(&parsed(file), &support::lock(), observed).unwrap();
            let names = file.lines().filter_map(|line| line.strip_prefix("[nodes.")?.strip_suffix(']'));
            let of = |name: &str| plan.steps.iter().filter(|step| step.id.as_str().starts_with(name)).count();
            names.map(|name| format!("{name} {}\n", of(name))).collect()
        });
        assert!(!all_equal(&plans));
    }
}

/// If two sources report about one host, their order must not matter. The order would matter if the last report replaced the
/// earlier ones.
#[test]
fn p1_partial_observations_are_merged_equally_in_any_order() {
    for file in files() {
        let seen = Lab::on_bare_hosts(&file).observed();
        // If a fact is unknown for several reasons, the observation has only one of them.
        let whole = merged_from_parts(&seen, |_| ());
        assert_eq!((&whole.hosts, &whole.etcd, &whole.api), (&seen.hosts, &seen.etcd, &seen.api));
        for order in ORDERS {
            assert_eq!(merged_from_parts(&seen, |parts| order.reorder(parts)), whole);
        }
        let last_wins = |one: Observed, other: Observed| if other.hosts.is_empty() { one } else { other };
        assert_ne!(last_wins(seen.clone(), merged_from_parts(&seen, |parts| parts.truncate(1))), seen);
    }
}

// ---- P4: adding or removing a work node changes only lines about this node

#[tokio::test]
async fn p4_a_new_work_node_changes_only_lines_about_it() {
    for file in files() {
        let lab = Lab::in_sync(&file).await;
        let before = render::text(&lab.plan());
        let grown = format!("{file}\n[nodes.work-new]\nrole = 'work'\naddress = '192.0.2.250'\n");
        lab.world.lock().add_machine(&node("work-new"), "192.0.2.250".parse().unwrap(), false);
        check_only_lines_about(&before, &lab.plan_for(&parsed(&grown)), "work-new", Standing::Steps);
    }
}

/// Returns each `cluster.toml` with the name of a work node that can be removed. The fixture gets another profile, because its
/// own profile requires four work nodes.
fn files_with_removable_node() -> [(String, &'static str); 2] {
    let [seven, many] = files();
    assert!(seven.contains("fmp-23.12"));
    [(seven.replace("fmp-23.12", "local"), "work-4"), (many, "work-00100")]
}

#[tokio::test]
async fn p4_a_removed_work_node_changes_only_lines_about_it() {
    for (file, leaves) in files_with_removable_node() {
        let lab = Lab::in_sync(&file).await;
        let before = render::text(&lab.plan());
        let its = |table: &String| [']', '.'].iter().any(|end| table.starts_with(&format!("[nodes.{leaves}{end}")));
        let shrunk = reordered(&file, |tables| tables.retain(|table| !its(table)));
        assert!(!shrunk.contains(leaves) && file.contains(leaves), "{shrunk}");
        let plan = lab.plan_for(&parsed(&shrunk));
        assert_eq!(plan.standing(), Standing::InSync, "{:#?}", plan.changes);
        let after = render::text(&plan);
        let is_digest = |line: &&str| line.starts_with("spec ");
        let gone: Vec<_> = before.lines().filter(|line| !after.contains(line) && !is_digest(line)).collect();
        let new: Vec<_> = after.lines().filter(|line| !before.contains(line) && !is_digest(line)).collect();
        assert!(gone.is_empty() && new.iter().all(|line| line.contains(leaves)), "{gone:?} {new:?}");
    }
}

// ---- P5: a plan is refused if a fact of its basis has changed, and only then

/// Creates a cluster in sync, then edits the file of a unit on `main` and restarts the unit. Returns the cluster and the plan that
/// repairs both. This plan depends on few facts.
async fn cluster_with_edited_file(file: &str, main: &str) -> (Lab, Plan) {
    let lab = Lab::in_sync(file).await;
    lab.world.lock().edit_file(&node(main), "/etc/systemd/system/kube-apiserver.service", "[Service]\n");
    lab.world.lock().restart(&node(main), "kube-apiserver.service");
    let plan = lab.plan();
    assert_eq!(plan.standing(), Standing::Steps);
    (lab, plan)
}

fn second_main(file: &str) -> &'static str {
    if file.contains("generated") { "main-1" } else { "main-2" }
}

/// A change of one observed fact, with the name of the fact.
type Mutation = (String, Box<dyn Fn(&mut Observed)>);

fn known_host<'a>(observed: &'a mut Observed, name: &str) -> &'a mut fmp::core::observed::Host {
    match observed.hosts.get_mut(&node(name)) {
        Some(Fact::Known(host)) => host,
        other => panic!("{name}: {other:?}"),
    }
}

/// Returns changes of facts that no plan depends on, because these facts change all the time.
fn changes_of_irrelevant_facts(observed: &Observed) -> Vec<Mutation> {
    let mut all: Vec<Mutation> = vec![
        ("now".into(), Box::new(|seen| seen.now += 86_400)),
        ("etcd's leader".into(), Box::new(|seen| change_each_member(seen, |member| member.leader = !member.leader))),
        ("lag".into(), Box::new(|seen| change_each_member(seen, |member| member.lag = Some(99)))),
    ];
    for name in observed.hosts.keys().map(ToString::to_string) {
        let at = name.clone();
        all.push((
            format!("{at}: free space"),
            Box::new(move |seen| known_host(seen, &name).facts.root_free_bytes /= 2),
        ));
        let name = at.clone();
        all.push((format!("{at}: clock"), Box::new(move |seen| known_host(seen, &name).facts.clock_offset_ms += 7)));
    }
    all
}

fn change_each_member(observed: &mut Observed, change: impl Fn(&mut fmp::core::observed::EtcdMember)) {
    if let Fact::Known(etcd) = &mut observed.etcd {
        etcd.members.values_mut().for_each(change);
    }
}

#[tokio::test]
async fn thorough_p5_facts_outside_the_basis_may_change() {
    for file in files() {
        let (lab, plan) = cluster_with_edited_file(&file, second_main(&file)).await;
        let seen = lab.observed();
        for (name, change) in changes_of_irrelevant_facts(&seen) {
            let mut other = seen.clone();
            change(&mut other);
            assert_eq!(changed(&plan, &other), [], "{name}");
        }
    }
}

#[tokio::test]
async fn p5_files_and_units_on_other_nodes_may_change() {
    for file in files() {
        let main = second_main(&file);
        let (lab, plan) = cluster_with_edited_file(&file, main).await;
        for name in lab.spec.nodes.keys().filter(|name| name.as_str() != main) {
            lab.world.lock().edit_file(name, "/etc/fmp/node.env", "else\n");
            lab.world.lock().disable_unit(name, "kubelet.service");
        }
        assert_eq!(changed(&plan, &lab.observed()), []);
    }
}

#[tokio::test]
async fn thorough_p5_a_change_on_the_main_of_the_unit_makes_the_plan_stale() {
    for file in files() {
        let main = second_main(&file);
        let (_, plan) = cluster_with_edited_file(&file, main).await;
        assert!(plan.basis.facts.len() >= 3, "{:#?}", plan.basis.facts);
        let hooks: [fn(&Lab, &str); 3] = [
            |lab, main| {
                lab.world.lock().edit_file(&node(main), "/etc/systemd/system/kube-apiserver.service", "other\n");
            },
            |lab, main| lab.world.lock().disable_unit(&node(main), "kube-apiserver.service"),
            |lab, main| lab.world.lock().power_off(&node(main)),
        ];
        for hook in hooks {
            let (lab, plan) = cluster_with_edited_file(&file, main).await;
            hook(&lab, main);
            assert!(!changed(&plan, &lab.observed()).is_empty());
        }
    }
}

/// Changes a fact: a known or unknown fact becomes absent, and an absent fact becomes unknown.
fn change_fact<T>(fact: &mut Fact<T>) {
    *fact = match fact {
        Fact::Known(_) | Fact::Unknown(_) => Fact::Absent,
        Fact::Absent => Fact::Unknown("no answer".to_owned()),
    };
}

fn change_fact_in<T>(facts: &mut BTreeMap<String, Fact<T>>, key: &str) {
    change_fact(facts.entry(key.to_owned()).or_insert(Fact::Unknown("it was not asked for".to_owned())));
}

/// Changes the observed fact `key`. Returns the kind of this fact.
fn change_observed_fact(seen: &mut Observed, key: &FactKey) -> &'static str {
    match key {
        FactKey::Machine { node } => {
            match &mut seen.machines {
                Fact::Known(machines) => {
                    if machines.remove(node).is_none() {
                        machines.insert(node.clone(), Machine { running: true, kind: None });
                    }
                }
                other => change_fact(other),
            }
            "machine"
        }
        FactKey::Host { node } => change_host(seen, node, "host", |host| host.facts.machine_id = "f".repeat(32)),
        FactKey::File { node, path } => change_host(seen, node, "file", |host| change_fact_in(&mut host.files, path)),
        FactKey::Unit { node, unit } => change_host(seen, node, "unit", |host| change_fact_in(&mut host.units, unit)),
        FactKey::Certificate { node, path } => {
            change_host(seen, node, "certificate", |host| change_fact_in(&mut host.certificates, path))
        }
        FactKey::Trust { node, what } => change_host(seen, node, "trust", |host| match what.private_path() {
            // FMP does not ask a work node about a key that the node must not have. In the basis of a plan, such a key looks the
            // same as an absent key.
            Some(path) => change_fact(host.secrets.entry(path.to_owned()).or_insert(Fact::Absent)),
            None => change_fact(&mut host.cluster_id),
        }),
        FactKey::EtcdData { node } => change_host(seen, node, "etcd-data", |host| host.etcd_data = !host.etcd_data),
        FactKey::Image { node, reference } => change_host(seen, node, "image", |host| match &mut host.images {
            Fact::Known(images) => {
                if images.remove(&**reference).is_none() {
                    images.insert(reference.to_string(), Digest::of("another"));
                }
            }
            other => change_fact(other),
        }),
        FactKey::Volume { node } => change_host(seen, node, "volume", |host| {
            let volume = host.volume.as_mut().expect("it was asked for");
            change_fact(&mut volume.disk);
        }),
        FactKey::Package { node, package } => change_host(seen, node, "package", |host| {
            let packages = host.packages.as_mut().expect("they were asked for");
            match &mut packages.there {
                Fact::Known(there) => {
                    if there.remove(&**package).is_none() {
                        there.insert(package.to_string(), PackageSeen::Installed("1".to_owned()));
                    }
                }
                other => change_fact(other),
            }
        }),
        FactKey::EtcdMember { peer_url } => {
            match &mut seen.etcd {
                Fact::Known(etcd) if etcd.members.contains_key(peer_url) => _ = etcd.members.remove(peer_url),
                other => change_fact(other),
            }
            "etcd-member"
        }
        FactKey::Node { node, .. } => {
            match &mut seen.api {
                Fact::Known(api) if api.nodes.contains_key(node.as_str()) => _ = api.nodes.remove(node.as_str()),
                other => change_fact(other),
            }
            "node"
        }
        FactKey::Object { key } => {
            match &mut seen.api {
                Fact::Known(api) => _ = api.objects.insert(key.clone(), Fact::Known(ObjectSeen::of("somebody's"))),
                other => change_fact(other),
            }
            "object"
        }
    }
}

/// Changes the host `node` with `change`. If the host is not known, changes only whether the host is absent or unknown.
fn change_host(
    seen: &mut Observed,
    node: &NodeName,
    kind: &'static str,
    change: impl FnOnce(&mut Host),
) -> &'static str {
    match seen.hosts.get_mut(node) {
        Some(Fact::Known(host)) => change(host),
        Some(other) => change_fact(other),
        None => panic!("{node} is no host"),
    }
    kind
}

/// Returns plans that together depend on facts of every kind, each with the observation for which it was made.
async fn plans_on_facts_of_every_kind() -> Vec<(Plan, Observed)> {
    let of = |lab: &Lab, seen: Observed| (fmp::plan(&lab.spec, &lab.lock, &seen).unwrap(), seen);
    let fresh = |file: &str| {
        let lab = Lab::on_bare_hosts(file);
        of(&lab, lab.observed())
    };
    let disk =
        "[storage]\nkind = \"disk\"\n[nodes.work-1.storage]\ndisk = \"/dev/disk/by-id/wwn-0x5000c500a1b2c3d1\"\n";
    let [seven, many] = files();
    let machines = fs::read_to_string(fixtures().join("local-7/cluster.toml")).unwrap();
    let wiped = Lab::in_sync(&seven).await;
    wiped.world.lock().wipe_etcd(&node(second_main(&seven)));
    let mut plans = vec![fresh(&machines), fresh(&format!("{seven}\n{disk}")), of(&wiped, wiped.observed())];
    for file in [seven, many] {
        let lab = Lab::in_sync(&file).await;
        let mut shown = lab.observed();
        let (main, work) = (second_main(&file), lab.spec.workers().next().unwrap().0.to_string());
        let host = known_host(&mut shown, main);
        host.files.insert("/etc/kubernetes/audit-policy.yaml".to_owned(), Fact::Absent);
        host.certificates.insert("/etc/kubernetes/pki/apiserver.crt".to_owned(), Fact::Absent);
        known_host(&mut shown, &work).images = Fact::Known([].into());
        let Fact::Known(api) = &mut shown.api else { panic!("{:?}", shown.api) };
        api.nodes.values_mut().for_each(|node| node.labels.clear());
        let object = api.objects.keys().next().unwrap().clone();
        api.objects.remove(&object);
        plans.push(of(&lab, shown));
    }
    plans
}

#[tokio::test]
async fn thorough_p5_a_change_of_any_fact_of_the_basis_makes_the_plan_stale_and_is_named() {
    let mut kinds = BTreeSet::new();
    for (plan, seen) in plans_on_facts_of_every_kind().await {
        assert_eq!(changed(&plan, &seen), []);
        for premise in &plan.basis.facts {
            let mut other = seen.clone();
            kinds.insert(change_observed_fact(&mut other, &premise.key));
            let found = changed(&plan, &other);
            assert!(found.iter().any(|changed| changed.fact == premise.key), "{}: {found:?}", premise.key);
        }
    }
    let all = [
        "certificate",
        "etcd-data",
        "etcd-member",
        "file",
        "host",
        "image",
        "machine",
        "node",
        "object",
        "trust",
        "unit",
        "volume",
    ];
    assert_eq!(kinds.into_iter().collect::<Vec<_>>(), all, "no plan depends on the other kinds");
}

// ---- P7: a plan is refused after another plan was applied, unless both are equal

#[tokio::test]
async fn p7_a_plan_made_before_a_newer_one_was_applied_is_refused() {
    for file in files() {
        let (lab, older) = cluster_with_edited_file(&file, second_main(&file)).await;
        let newer = lab.plan();
        assert_eq!(codec::digest(&older), codec::digest(&newer), "the same world gives the same plan");
        assert!(lab.apply(&newer).await.complete());
        assert!(!changed(&older, &lab.observed()).is_empty());
    }
}

#[tokio::test]
async fn p7_a_plan_is_refused_after_a_newer_and_different_one_was_applied() {
    for file in files() {
        let (lab, older) = cluster_with_edited_file(&file, second_main(&file)).await;
        let work = lab.spec.workers().next().unwrap().0.clone();
        lab.world.lock().edit_file(&work, "/etc/fmp/haproxy.cfg", "by hand\n");
        let newer = lab.plan();
        assert_ne!(codec::digest(&older), codec::digest(&newer));
        assert_eq!(
            changed(&older, &lab.observed()),
            [],
            "facts that the older plan does not depend on made it out of date"
        );
        assert!(lab.apply(&newer).await.complete());
        assert!(!changed(&older, &lab.observed()).is_empty());
        assert_eq!(lab.plan().standing(), Standing::InSync);
    }
}

// ---- P11: a plan can be saved and read without loss

#[tokio::test]
async fn p11_a_saved_plan_is_read_back_unchanged() {
    for file in files() {
        let fresh = Lab::on_bare_hosts(&file).plan();
        let (_, drift) = cluster_with_edited_file(&file, second_main(&file)).await;
        for (plan, format) in [&fresh, &drift].into_iter().flat_map(|plan| FORMATS.map(move |format| (plan, format))) {
            let plan = Plan { format, ..plan.clone() };
            assert_eq!(codec::read(&written(&plan)).unwrap(), plan);
        }
    }
}

#[tokio::test]
async fn p11_an_unknown_format_an_unknown_field_an_edit_and_a_cut_are_refused() {
    let file = &files()[0];
    let (_, plan) = cluster_with_edited_file(file, "main-2").await;
    let json = written(&plan);
    let refused = |text: &str| codec::read(text).unwrap_err().to_string();
    assert!(refused(&json.replacen("\"format\": 1", "\"format\": 3", 1)).contains("format 3"));
    assert!(refused(&json.replacen("\"cluster\":", "\"smell\": 1, \"cluster\":", 1)).contains("line"));
    assert!(refused(&json.replacen("main-2", "main-3", 1)).contains("edited"));
    for part in 1..20 {
        let cut = &json[..json.len() * part / 20];
        assert!(refused(cut).contains("cut off"), "{part}");
    }
}
