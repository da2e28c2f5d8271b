//! Finds foreign hosts: hosts that belong to another cluster or to other software.

use std::collections::BTreeMap;

use fmp_core::{
    NodeName,
    graph::Desired,
    observed::{Api, Fact, Host, Observed, Pin},
    resource::{Image, Resource, Scope, Way},
    role::paths::{IDENTITY, key, unit_file},
    spec::Spec,
};

use super::birth::Sign;
use crate::plan::Waiting;

/// The foreign hosts, and the consents that were used to adopt hosts.
#[derive(Debug, Default)]
pub(crate) struct Foreign {
    /// Why each foreign host is foreign. While this list has an entry, FMP changes no host at all.
    pub(crate) waiting: Vec<Waiting>,
    /// The consents by which hosts that look foreign now belong to this cluster.
    pub(crate) adopted: Vec<String>,
}

/// Finds all foreign hosts of `cluster.toml`, and an API that belongs to another cluster.
pub(crate) fn foreign(spec: &Spec, desired: &Desired, observed: &Observed) -> Foreign {
    let identity = cluster_identity(spec, observed);
    let mut unowned = unowned(spec, desired, observed);
    let mut foreign =
        Foreign { waiting: api_of_other_cluster(&identity, observed).into_iter().collect(), ..Foreign::default() };
    foreign.waiting.extend(spec.nodes.keys().filter_map(|node| unexpected_ssh_key(node, observed)));
    for (node, host) in spec.nodes.keys().filter_map(|node| Some((node, observed.host(node)?))) {
        let mut found = signs_of_foreign_origin(spec, host, &identity);
        found.extend(unowned.remove(node).into_iter().flatten());
        let consent = Spec::word_that_adopted(node);
        if found.is_empty() {
            continue;
        }
        if spec.consents.contains(&consent) {
            foreign.adopted.push(consent);
        } else {
            foreign.waiting.push(Waiting {
                what: node.to_string(),
                until: format!(
                    "it is ours: {}; {}",
                    found.join("; "),
                    advice_for_foreign_host(spec, host, &identity, &consent)
                ),
                node: Some(node.clone()),
            });
        }
    }
    // Reasons about the whole cluster come first, then the reasons of each host.
    foreign.waiting.sort_by(|one, other| one.node.cmp(&other.node));
    if foreign.waiting.is_empty() {
        foreign.waiting.extend(no_main_stays(spec, observed));
    }
    foreign
}

/// Refuses the plan if nodes are retired and no main that stays holds the cluster. Without such a main, the other hosts
/// would look as if they belonged to another cluster.
fn no_main_stays(spec: &Spec, observed: &Observed) -> Option<Waiting> {
    let holds = |(main, _): (&NodeName, _)| observed.host(main).is_some_and(|host| host.cluster_id.known().is_some());
    if spec.retired.is_empty() || spec.mains().any(holds) {
        return None;
    }
    let until = "a main under [nodes] answers and holds the cluster that they leave: let one of its mains stay until others \
                 have their vote, and remove the tables under [retired] where there is no cluster yet";
    let what = spec.retired.keys().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    Some(Waiting { what, until: until.to_owned(), node: None })
}

/// Says what a person can do about a foreign host. If a cluster was alive and all its mains are new, its work nodes
/// only look foreign. To adopt these work nodes would give that cluster up, so the text does not offer the consent.
fn advice_for_foreign_host(spec: &Spec, host: &Host, identity: &ClusterIdentity, consent: &str) -> String {
    match identity {
        ClusterIdentity::New if host.cluster_id.known().is_some() && Sign::of(host).is_some() => format!(
            "that cluster was alive, and all objects of its API are with its mains: write those into cluster.toml as they were, \
             bring back one that has etcd's data, restore a backup with `fmp restore`, or clean every host for a new cluster with \
             `fmp destroy --name {}`",
            spec.name
        ),
        ClusterIdentity::New | ClusterIdentity::Named(_) | ClusterIdentity::Unknown => {
            format!("take it out of cluster.toml, clean it, or agree with `consent = [\"{consent}\"]`")
        }
    }
}

/// Which cluster this is, according to its mains.
enum ClusterIdentity {
    /// The mains name this id of the cluster.
    Named(String),
    /// All mains answer that they belong to no cluster yet.
    New,
    /// No main names a cluster, and some mains do not answer.
    Unknown,
}

/// The cluster id that most mains have. If two ids are equally frequent, the id that comes first among the mains
/// counts.
fn cluster_identity(spec: &Spec, observed: &Observed) -> ClusterIdentity {
    let mut votes: Vec<(&str, usize)> = Vec::new();
    let mut all_answer = true;
    for (node, _) in spec.mains() {
        match observed.hosts.get(node) {
            Some(Fact::Known(Host { cluster_id: Fact::Known(id), .. })) => {
                match votes.iter_mut().find(|(other, _)| *other == id) {
                    Some((_, count)) => *count += 1,
                    None => votes.push((id, 1)),
                }
            }
            Some(Fact::Absent | Fact::Known(Host { cluster_id: Fact::Absent, .. })) => {}
            Some(Fact::Unknown(_) | Fact::Known(Host { cluster_id: Fact::Unknown(_), .. })) | None => {
                all_answer = false;
            }
        }
    }
    // `max_by_key` returns the last of equal entries, so the order is reversed to get the first.
    match votes.iter().rev().max_by_key(|(_, count)| *count) {
        Some((id, _)) => ClusterIdentity::Named((*id).to_owned()),
        None if all_answer => ClusterIdentity::New,
        None => ClusterIdentity::Unknown,
    }
}

/// Refuses a host that answers with another SSH key than the expected one. No consent allows such a host: a person has
/// to look, and then corrects the key.
fn unexpected_ssh_key(node: &NodeName, observed: &Observed) -> Option<Waiting> {
    let problem = observed.other_keys.get(node)?;
    Some(Waiting { what: node.to_string(), until: format!("it is ours: {problem}"), node: Some(node.clone()) })
}

/// Refuses an API that names another cluster than the mains do, since that API is not the one of `cluster.toml`. Only a
/// person who has checked whose data etcd holds may change the name in the API.
fn api_of_other_cluster(identity: &ClusterIdentity, observed: &Observed) -> Option<Waiting> {
    let (ClusterIdentity::Named(identity), Fact::Known(Api { cluster_id: Fact::Known(id), .. })) =
        (identity, &observed.api)
    else {
        return None;
    };
    let until = format!(
        "the API is ours: {IDENTITY} names cluster {id}, the mains name {identity}; find out whose data etcd \
         holds, and only where it is this cluster's take the word away: \
         `fmp kubectl -- -n kube-system delete configmap fmp-cluster`"
    );
    (id != identity).then(|| Waiting { what: "cluster".to_owned(), until, node: None })
}

/// Finds files, units and data that are at FMP's paths on a host of this cluster but have no entry in the ledger. FMP did not
/// create them, because it writes the entry before each change.
fn unowned(spec: &Spec, desired: &Desired, observed: &Observed) -> BTreeMap<NodeName, Vec<String>> {
    let mut unowned: BTreeMap<NodeName, Vec<String>> = BTreeMap::new();
    let mut last: Option<(&NodeName, Option<&Host>)> = None;
    for (_, id, resource) in desired.iter() {
        let Scope::Node(node) = &id.scope else { continue };
        let host = match last {
            Some((at, host)) if at == node => host,
            Some(_) | None => observed.host(node).filter(|host| host.cluster_id.known().is_some()),
        };
        last = Some((node, host));
        let Some(host) = host else { continue };
        let found = unowned_parts_of_resource(spec, host, &id.key, resource);
        if !found.is_empty() {
            unowned.entry(node.clone()).or_default().extend(found);
        }
    }
    unowned
}

/// The parts of `resource` that exist on `host` without an entry in the ledger.
fn unowned_parts_of_resource(spec: &Spec, host: &Host, key: &str, resource: &Resource) -> Vec<String> {
    let noted = host.ledger.contains_key(key);
    let file = |path: &str| if !noted && has_file(host, path) { vec![unowned_item_text(path)] } else { Vec::new() };
    match resource {
        Resource::File(wanted) => file(&wanted.path),
        Resource::Artifact(artifact) => file(&artifact.path),
        Resource::Certificate(certificate) => file(&certificate.path),
        Resource::Trust(trust) => {
            let paths = trust.what.public_path().into_iter().chain(trust.what.private_path());
            paths.flat_map(file).collect()
        }
        // A package may have brought a unit of the same name. FMP's own unit has a file that the ledger names before
        // the unit is first started.
        Resource::Unit(unit) => {
            let ours = noted || host.ledger.contains_key(&key::file(&unit_file(&unit.name)));
            let exists = matches!(host.units.get(&*unit.name), Some(Fact::Known(_)));
            if exists && !ours { vec![unowned_item_text(&unit.name)] } else { Vec::new() }
        }
        Resource::EtcdMember(_) if host.etcd_data && !noted => vec![unowned_etcd_data_text(spec)],
        Resource::Volume(volume) => {
            let is_ours = |path: &str| host.ledger.contains_key(&key::file(path));
            let theirs = volume.files().filter(|file| has_file(host, &file.path) && !is_ours(&file.path));
            theirs.map(|file| unowned_item_text(&file.path)).collect()
        }
        Resource::Image(Image { way: Way::Store(stored), .. }) => file(&stored.link),
        // An image without an entry is not foreign: any user who may create pods can make FMP's container runtime fetch
        // an image that FMP wants too. A package that is already installed is left alone.
        Resource::Image(_)
        | Resource::Package(_)
        | Resource::EtcdMember(_)
        | Resource::Machine
        | Resource::NodeObject(_)
        | Resource::Object(_) => Vec::new(),
    }
}

fn has_file(host: &Host, path: &str) -> bool {
    matches!(host.files.get(path), Some(Fact::Known(_)))
}

fn unowned_item_text(path: &str) -> String {
    format!("{path} is there and no ledger owns it")
}

fn unowned_etcd_data_text(spec: &Spec) -> String {
    format!("{}/member holds etcd data and no ledger owns it", spec.profile.settings.directories.etcd)
}

/// The signs that `host` belongs to another cluster, another machine or other software.
fn signs_of_foreign_origin(spec: &Spec, host: &Host, identity: &ClusterIdentity) -> Vec<String> {
    let mut signs = Vec::new();
    match (&host.cluster_id, identity) {
        (Fact::Known(id), ClusterIdentity::Named(identity)) if id != identity => {
            signs.push(format!("its ledger names cluster {id}, the mains name {identity}"));
        }
        // If a work node has a cluster id and no main has one, the mains are new and the work node is not.
        (Fact::Known(id), ClusterIdentity::New) => {
            signs.push(format!("its ledger names cluster {id}, the mains name none"));
        }
        (Fact::Known(_), ClusterIdentity::Named(_) | ClusterIdentity::Unknown)
        | (Fact::Absent | Fact::Unknown(_), _) => {}
    }
    if let Pin::Other(pinned) = host.pin() {
        signs.push(format!("its ledger began on the machine {pinned}, this machine is {}", host.facts.machine_id));
    }
    signs.extend(host.strangers.iter().map(|(name, found)| format!("{name} is there: {found}")));
    if matches!(host.cluster_id, Fact::Absent) {
        signs.extend(fmp_paths_on_unclaimed_host(spec, host));
    }
    signs
}

/// Lists the things at FMP's paths on a host that belongs to no cluster yet. A few files, units and secrets are enough to
/// identify their owner.
fn fmp_paths_on_unclaimed_host(spec: &Spec, host: &Host) -> Vec<String> {
    let files = host.files.iter().filter(|(_, file)| matches!(file, Fact::Known(_))).map(|(path, _)| path);
    let certificates =
        host.certificates.iter().filter(|(_, seen)| matches!(seen, Fact::Known(_))).map(|(path, _)| path);
    let secrets = host.secrets.iter().filter(|(_, secret)| matches!(secret, Fact::Known(_))).map(|(path, _)| path);
    // A package may have brought a unit of the same name, which FMP's unit would override.
    let units = host.units.iter().filter(|(_, unit)| matches!(unit, Fact::Known(_))).map(|(name, _)| name);
    let all = files.take(3).chain(certificates.take(1)).chain(secrets.take(1)).chain(units.take(3));
    let mut signs: Vec<String> = Vec::new();
    for found in all.map(|found| unowned_item_text(found)) {
        if !signs.contains(&found) {
            signs.push(found);
        }
    }
    if host.etcd_data {
        signs.push(unowned_etcd_data_text(spec));
    }
    signs
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Plan, Standing,
        lint::lint,
        testing::{Lab, ids, step, waits},
    };

    #[track_caller]
    fn check_foreign(lab: &Lab, name: &str, why: &str) {
        let plan = lab.plan();
        let until = waits(&plan, name).unwrap_or_else(|| panic!("{:#?}", plan.waiting));
        assert!(until.starts_with(&format!("it is ours: {why}")), "{until}");
        assert_eq!((plan.steps.len(), plan.standing()), (0, Standing::Blocked), "nothing is touched anywhere");
    }

    fn check_no_host_is_foreign(plan: &Plan) {
        assert!(plan.waiting.iter().all(|item| !item.until.starts_with("it is ours")), "{:#?}", plan.waiting);
    }

    #[test]
    fn a_host_of_another_cluster_is_foreign() {
        let mut lab = Lab::settled(3, 1);
        lab.host("work-1").cluster_id = Fact::Known("other".into());
        check_foreign(&lab, "work-1", "its ledger names cluster other, the mains name 0123456789abcdef");
        let mut lab = Lab::settled(3, 1);
        lab.host("main-1").cluster_id = Fact::Known("other".into());
        check_foreign(&lab, "main-1", "its ledger names cluster other, the mains name 0123456789abcdef");
    }

    /// All mains were lost or renamed. To adopt the other hosts would give their cluster up.
    #[test]
    fn a_cluster_that_lost_all_mains_is_not_advised_to_adopt_its_work_nodes() {
        let mut lab = Lab::settled(3, 1);
        ["main-1", "main-2", "main-3"].iter().for_each(|main| lab.clear(main));
        (lab.seen.etcd, lab.seen.api) = (Fact::Absent, Fact::Absent);
        check_foreign(&lab, "work-1", "its ledger names cluster 0123456789abcdef, the mains name none");
        let plan = lab.plan();
        let until = waits(&plan, "work-1").unwrap();
        assert!(until.contains("bring back one that has etcd's data") && !until.contains("adopt"), "{until}");
        assert!(until.contains("`fmp restore`"), "{until}");
    }

    #[test]
    fn a_host_with_an_unexpected_ssh_key_is_foreign_despite_any_consent() {
        let mut lab = Lab::agreed(3, 1, &["adopt work-1"]);
        lab.edit("main-2", "/etc/kubernetes/audit-policy.yaml");
        lab.silence("work-1");
        assert_eq!(lab.plan().standing(), Standing::Steps, "one that is only silent holds nothing else up");
        lab.seen.other_keys.insert("work-1".parse().unwrap(), "the host key of w is another one".into());
        check_foreign(&lab, "work-1", "the host key of w is another one");
        lab.host("main-1").cluster_id = Fact::Known("other".into());
        lab.api().cluster_id = Fact::Known("other".into());
        let plan = lab.plan();
        let named: Vec<&str> = plan.waiting.iter().map(|item| item.what.as_str()).collect();
        assert_eq!((named, lint(&plan)), (vec!["cluster", "main-1", "work-1"], Vec::new()), "whatever it is, in order");
    }

    #[test]
    fn an_api_of_another_cluster_is_foreign() {
        let mut lab = Lab::agreed(3, 1, &["adopt main-1"]);
        lab.edit("main-2", "/etc/kubernetes/audit-policy.yaml");
        lab.api().cluster_id = Fact::Known("other".into());
        let plan = lab.plan();
        let until = waits(&plan, "cluster").unwrap();
        let named =
            "the API is ours: ConfigMap/kube-system/fmp-cluster names cluster other, the mains name 0123456789abcdef";
        assert!(until.starts_with(named), "{until}");
        assert_eq!((plan.steps.len(), plan.standing()), (0, Standing::Blocked), "nothing is touched anywhere");
        for says_nothing in [Fact::Absent, Fact::Unknown("nobody asked".into())] {
            lab.api().cluster_id = says_nothing;
            assert_eq!(lab.plan().standing(), Standing::Steps);
        }
    }

    #[test]
    fn an_old_work_node_of_new_mains_is_foreign() {
        let mut lab = Lab::bare(1, 1);
        lab.host("work-1").cluster_id = Fact::Known("other".into());
        check_foreign(&lab, "work-1", "its ledger names cluster other, the mains name none");
    }

    #[test]
    fn mains_that_do_not_answer_make_no_host_foreign() {
        let mut lab = Lab::settled(3, 1);
        ["main-1", "main-2", "main-3"].iter().for_each(|main| lab.silence(main));
        (lab.seen.etcd, lab.seen.api) = (Fact::Unknown("no main".into()), Fact::Unknown("no main".into()));
        check_no_host_is_foreign(&lab.plan());
    }

    /// Gives the host `name` another machine id, as if its disk were now in another machine.
    fn move_disk(lab: &mut Lab, name: &str) {
        "f".repeat(32).clone_into(&mut lab.host(name).facts.machine_id);
    }

    #[test]
    fn a_disk_that_was_copied_to_another_machine_is_foreign() {
        let why = format!("its ledger began on the machine {}, this machine is {}", "0".repeat(32), "f".repeat(32));
        for name in ["main-1", "work-1"] {
            let mut lab = Lab::settled(3, 1);
            move_disk(&mut lab, name);
            check_foreign(&lab, name, &why);
        }
    }

    #[test]
    fn a_bare_machine_under_a_known_name_is_a_replacement() {
        let mut lab = Lab::settled(3, 1);
        lab.clear("work-1");
        move_disk(&mut lab, "work-1");
        let plan = lab.plan();
        check_no_host_is_foreign(&plan);
        assert!(ids(&plan).contains(&"work-1/trust"), "{:?}", ids(&plan));
    }

    #[test]
    fn a_machine_without_an_id_is_not_foreign() {
        let mut lab = Lab::settled(1, 1);
        lab.host("work-1").facts.machine_id.clear();
        assert_eq!(lab.plan().standing(), Standing::InSync);
    }

    #[test]
    fn an_adopted_machine_gets_its_new_id_into_the_ledger() {
        for name in ["main-1", "work-1"] {
            let mut lab = Lab::agreed(1, 1, &[&format!("adopt {name}")]);
            move_disk(&mut lab, name);
            let plan = lab.plan();
            assert_eq!((ids(&plan), plan.consents.len()), (vec![format!("{name}/trust").as_str()], 1));
            let pinned = format!("{name}/trust/cluster-id");
            let change = plan.changes.iter().find(|change| change.id == pinned).unwrap();
            assert_eq!(change.why, [format!("its ledger began on the machine {}", "0".repeat(32))]);
            assert!(step(&plan, &format!("{name}/trust")).disrupts.is_empty());
            assert!(lint(&plan).is_empty(), "{:?}", lint(&plan));
            lab.host(name).pinned_machine_id = Fact::Known("f".repeat(32));
            assert_eq!((lab.plan().standing(), lab.plan().consents.len()), (Standing::InSync, 0));
        }
    }

    #[test]
    fn all_machines_can_be_adopted_in_one_plan() {
        let mut lab = Lab::agreed(3, 1, &["adopt main-1", "adopt main-2", "adopt main-3", "adopt work-1"]);
        ["main-1", "main-2", "main-3", "work-1"].iter().for_each(|name| move_disk(&mut lab, name));
        let plan = lab.plan();
        assert_eq!(ids(&plan), ["main-1/trust", "main-2/trust", "main-3/trust", "work-1/trust"]);
        assert!(plan.steps.iter().all(|step| step.after.is_empty()) && lint(&plan).is_empty(), "{plan:#?}");
    }

    #[test]
    fn files_and_data_without_a_ledger_entry_make_their_host_foreign() {
        let mut lab = Lab::settled(1, 1);
        lab.host("work-1").ledger.remove("file/etc/fmp/node.env");
        check_foreign(&lab, "work-1", "/etc/fmp/node.env is there and no ledger owns it");
        let mut lab = Lab::bare(1, 1);
        lab.host("main-1").etcd_data = true;
        check_foreign(&lab, "main-1", "/var/lib/etcd/member holds etcd data and no ledger owns it");
        let mut lab = Lab::bare(1, 1);
        lab.host("main-1").strangers.insert("k3s".into(), "/etc/rancher/k3s".into());
        check_foreign(&lab, "main-1", "k3s is there: /etc/rancher/k3s");
    }

    /// A host of this cluster has things of each kind whose entry in the ledger was lost or never written.
    #[test]
    fn secrets_and_certificates_without_a_ledger_entry_make_their_host_foreign() {
        for (key, found) in [
            ("trust/ca", "/etc/kubernetes/pki/ca.crt"),
            ("trust/service-account-key", "/etc/kubernetes/pki/sa.pub"),
            ("trust/encryption-config", "/etc/kubernetes/encryption.yaml"),
            ("certificate/etc/kubernetes/pki/apiserver.crt", "/etc/kubernetes/pki/apiserver.crt"),
        ] {
            let mut lab = Lab::settled(3, 1);
            lab.host("main-1").ledger.remove(key).unwrap();
            check_foreign(&lab, "main-1", &format!("{found} is there and no ledger owns it"));
        }
        let mut lab = Lab::settled(3, 1);
        lab.host("main-1").ledger.remove("etcd-member").unwrap();
        check_foreign(&lab, "main-1", "/var/lib/etcd/member holds etcd data and no ledger owns it");
    }

    #[test]
    fn a_unit_without_a_ledger_entry_is_foreign_unless_fmp_wrote_its_file() {
        let mut lab = Lab::settled(3, 1);
        lab.host("work-1").ledger.remove("unit/containerd.service").unwrap();
        check_no_host_is_foreign(&lab.plan());
        lab.host("work-1").ledger.remove("file/etc/systemd/system/containerd.service").unwrap();
        lab.host("work-1").files.insert("/etc/systemd/system/containerd.service".into(), Fact::Absent);
        check_foreign(&lab, "work-1", "containerd.service is there and no ledger owns it");
    }

    /// Any user who may create pods can make the container runtime fetch such an image.
    #[test]
    fn an_image_without_a_ledger_entry_makes_no_host_foreign() {
        let mut lab = Lab::settled(3, 1);
        let images: Vec<String> =
            lab.host("work-1").ledger.keys().filter(|key| key.starts_with("image/")).cloned().collect();
        assert!(!images.is_empty());
        images.iter().for_each(|key| _ = lab.host("work-1").ledger.remove(key));
        assert_eq!(lab.plan().standing(), Standing::InSync);
    }

    #[test]
    fn a_unit_that_a_package_installed_makes_its_host_foreign() {
        let mut lab = Lab::bare(1, 1);
        let containerd = Lab::settled(1, 1).unit("work-1", "containerd.service").clone();
        lab.host("work-1").units.insert("containerd.service".into(), Fact::Known(containerd));
        check_foreign(&lab, "work-1", "containerd.service is there and no ledger owns it");
    }

    #[test]
    fn a_plan_lists_the_consent_by_which_a_host_was_adopted() {
        let mut lab = Lab::agreed(1, 2, &["adopt work-1", "adopt work-2"]);
        lab.host("work-1").ledger.remove("file/etc/fmp/node.env");
        let plan = lab.plan();
        check_no_host_is_foreign(&plan);
        assert_eq!(plan.consents.iter().collect::<Vec<_>>(), ["adopt work-1"], "work-2 needed none");
    }
}
