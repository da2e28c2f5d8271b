//! Tests all phases in which a cluster changes to another authority, and edits of `cluster.toml` that come too early.

use fmp_core::{
    observed::{Fact, PodTrust, place_of_certificate},
    paths::POD_TRUST,
    resource::{Authority, Holding, KeyKind, Trusted},
    spec::{Keys, SettingsVersion},
};

use crate::{
    Action, Plan, Standing,
    action::{TrustItem, TrustSource},
    lint::lint,
    testing::{Lab, authority as lab_authority, ids, keys, node, number, step, waits},
};

const MAINS: [&str; 3] = ["main-1", "main-2", "main-3"];

fn cluster_with(kind: KeyKind, used: u8, accepted: &[u8]) -> Lab {
    Lab::settled_as(3, 1, |spec| spec.keys = keys(kind, used, accepted))
}

fn etcd(used: u8, accepted: &[u8]) -> Lab {
    cluster_with(KeyKind::Etcd, used, accepted)
}

fn second(authority: Authority) -> Authority {
    authority.with_number(number(2))
}

#[track_caller]
fn check_lint(plan: &Plan) {
    assert_eq!(lint(plan), []);
}

fn restarts<'a>(plan: &'a Plan, main: &str) -> Vec<&'a str> {
    let units = plan.steps.iter().filter(|step| step.node() == Some(&node(main)));
    units.filter_map(|step| step.action.starts()).collect()
}

/// The certificates that a plan issues on a host.
fn issued<'a>(plan: &'a Plan, host: &str) -> Vec<&'a str> {
    let Some(step) = plan.steps.iter().find(|step| step.id.as_str() == format!("{host}/certificates")) else {
        return Vec::new();
    };
    let Action::IssueCertificates { certificates } = &step.action else { panic!("{step:?}") };
    certificates.iter().filter_map(|issue| issue.path.rsplit('/').next()).collect()
}

#[test]
fn first_all_members_and_clients_of_etcd_trust_both_authorities() {
    let mut lab = Lab::settled(3, 1);
    lab.rewrite(|spec| spec.keys = keys(KeyKind::Etcd, 1, &[1, 2]));
    let plan = lab.plan();
    check_lint(&plan);
    let trusted = Trusted::only(Authority::Etcd).and(second(Authority::Etcd));
    let Action::EstablishTrust { items } = &step(&plan, "main-1/trust").action else { panic!() };
    let file =
        TrustItem { what: Holding::Trusted(trusted), private: false, from: TrustSource::Copy(vec![node("main-1")]) };
    assert_eq!(items[1], file);
    for main in MAINS {
        assert_eq!(restarts(&plan, main), ["etcd.service", "kube-apiserver.service"]);
        assert!(issued(&plan, main).is_empty());
    }
    assert!(!plan.steps.iter().any(|step| step.node() == Some(&node("work-1"))), "work nodes don't use etcd");
}

#[test]
fn then_the_new_authority_signs_all_certificates_of_etcd_anew() {
    let mut lab = etcd(1, &[1, 2]);
    lab.rewrite(|spec| spec.keys = keys(KeyKind::Etcd, 2, &[1, 2]));
    let plan = lab.plan();
    check_lint(&plan);
    for main in MAINS {
        let all = ["apiserver-etcd-client.crt", "healthcheck-client.crt", "peer.crt", "server.crt"];
        assert_eq!(issued(&plan, main), all);
        assert_eq!(restarts(&plan, main), [""; 0], "etcd and the API server read certificates at each connection");
    }
}

#[test]
fn at_last_the_old_authority_is_trusted_no_more_and_deleted() {
    let mut lab = etcd(2, &[1, 2]);
    lab.rewrite(|spec| spec.keys = keys(KeyKind::Etcd, 2, &[2]));
    let plan = lab.plan();
    check_lint(&plan);
    for main in MAINS {
        assert_eq!(restarts(&plan, main), ["etcd.service", "kube-apiserver.service"]);
        let deletion = Action::DeleteKeys { certificates: vec![], shared: vec![Holding::Authority(Authority::Etcd)] };
        assert_eq!(step(&plan, &format!("{main}/dropped-keys")).action, deletion);
    }
    assert_eq!(etcd(2, &[2]).plan().standing(), Standing::InSync);
}

#[test]
fn no_authority_signs_before_every_program_trusts_it() {
    let file = Trusted::only(Authority::Etcd).and(second(Authority::Etcd)).path();
    // The file of `main-2` has only the first authority.
    let mut lab = etcd(1, &[1, 2]);
    lab.host("main-2").certificates.remove(&place_of_certificate(file, 2));
    check_too_early(lab, "etcd.service on main-2 has started with the authority etcd-ca-2 among those that it trusts");
    // The API server of `main-3` started before its file changed.
    let mut lab = etcd(1, &[1, 2]);
    let Some(Fact::Known(unit)) = lab.host("main-3").units.get_mut("kube-apiserver.service") else { panic!() };
    unit.stamp.as_mut().unwrap().0.insert(file.to_owned(), "sha256:0".to_owned());
    check_too_early(lab, "kube-apiserver.service on main-3 has started with the authority etcd-ca-2");
    let mut lab = etcd(1, &[1, 2]);
    lab.silence("main-2");
    check_too_early(lab, "main-2 says what its programs trust and show");
    check_too_early(Lab::settled(3, 1), "etcd.service on main-1 has started with the authority etcd-ca-2");
    let mut lab = etcd(1, &[1, 2]);
    lab.silence("work-1");
    lab.rewrite(|spec| spec.keys = keys(KeyKind::Etcd, 2, &[1, 2]));
    assert!(!issued(&lab.plan(), "main-1").is_empty(), "work nodes don't use etcd");
}

#[track_caller]
fn check_too_early(mut lab: Lab, until: &str) {
    lab.rewrite(|spec| spec.keys = keys(KeyKind::Etcd, 2, &[1, 2]));
    let plan = lab.plan();
    assert_eq!((plan.standing(), plan.steps.len()), (Standing::Blocked, 0));
    let waiting = waits(&plan, "keys.etcd").unwrap();
    assert!(waiting.starts_with(until), "{waiting}");
    let way = ": write `use = 1` and `accept = [1, 2]` under [keys.etcd] and apply; after that, `use = 2`";
    assert!(waiting.ends_with(way), "{waiting}");
}

#[test]
fn no_authority_goes_while_its_certificates_are_in_use() {
    let mut lab = etcd(1, &[1, 2]);
    for used_after in [keys(KeyKind::Etcd, 2, &[2]), keys(KeyKind::Etcd, 2, &[2, 3])] {
        lab.rewrite(|spec| spec.keys = used_after);
        let plan = lab.plan();
        assert_eq!(plan.standing(), Standing::Blocked);
        let until = waits(&plan, "keys.etcd").unwrap();
        assert!(until.starts_with("no certificate of the authority etcd-ca is in use"), "{until}");
        assert!(until.contains("write `use = 2` and `accept = [1, 2"), "{until}");
    }
    // Without the table, the first authority would be the wanted one again.
    let mut lab = etcd(2, &[2]);
    lab.rewrite(|spec| spec.keys = Keys::default());
    let plan = lab.plan();
    let until = waits(&plan, "keys.etcd").unwrap();
    assert!(until.contains("write `use = 2` and `accept = [2]` under [keys.etcd]"), "{until}");
}

#[test]
fn a_prepared_authority_can_be_given_up() {
    let mut lab = etcd(1, &[1, 2]);
    lab.rewrite(|spec| spec.keys = keys(KeyKind::Etcd, 1, &[1]));
    let plan = lab.plan();
    check_lint(&plan);
    let Action::DeleteKeys { shared, .. } = &step(&plan, "main-1/dropped-keys").action else { panic!() };
    assert_eq!(*shared, [second(Authority::Etcd).holding()]);
}

/// The host was off while the others changed to another authority. The old authority is deleted, so the cluster can't go back to
/// it.
#[test]
fn a_main_that_comes_back_with_old_certificates_gets_new_ones() {
    let mut lab = etcd(2, &[2]);
    for path in ["peer", "server"].map(|name| format!("/etc/kubernetes/pki/etcd/{name}.crt")) {
        let Some(Fact::Known(seen)) = lab.host("main-3").certificates.get_mut(&path) else { panic!("{path}") };
        "Etcd one".clone_into(&mut seen.signer);
    }
    let entry = lab.host("main-3").ledger.values().next().unwrap().clone();
    lab.host("main-3").ledger.insert("trust/etcd-ca".to_owned(), entry);
    assert_eq!(issued(&lab.plan(), "main-3"), ["peer.crt", "server.crt"]);
}

#[test]
fn the_front_proxy_changes_without_the_work_nodes() {
    let mut lab = Lab::settled(3, 1);
    let kind = KeyKind::FrontProxy;
    lab.rewrite(|spec| spec.keys = keys(kind, 1, &[1, 2]));
    let plan = lab.plan();
    check_lint(&plan);
    let controllers = ["kube-apiserver.service", "kube-controller-manager.service", "kube-scheduler.service"];
    assert_eq!(restarts(&plan, "main-2"), controllers, "their flags name another file");
    let mut lab = cluster_with(kind, 1, &[1, 2]);
    lab.rewrite(|spec| spec.keys = keys(kind, 2, &[1, 2]));
    let plan = lab.plan();
    check_lint(&plan);
    assert_eq!((issued(&plan, "main-2"), restarts(&plan, "main-2")), (vec!["front-proxy-client.crt"], vec![]));
    let mut lab = cluster_with(kind, 2, &[1, 2]);
    lab.rewrite(|spec| spec.keys = keys(kind, 2, &[2]));
    let plan = lab.plan();
    check_lint(&plan);
    assert_eq!(restarts(&plan, "main-2"), [""; 0], "all three read the file again when it changes");
    assert!(ids(&plan).contains(&"main-2/dropped-keys") && !ids(&plan).iter().any(|id| id.starts_with("work")));
}

/// A cluster whose programs on hosts trust both authorities, and whose pods trust those with these numbers.
fn cluster_with_pods(published: &[u8], outdated: u64) -> Lab {
    let mut lab = Lab::settled_as(3, 1, |spec| {
        // Only with these settings the controller manager signs certificates.
        spec.settings = SettingsVersion::V2;
        spec.keys = keys(KeyKind::Kubernetes, 1, &[1, 2]);
    });
    let key = |at: &u8| {
        let authority = Authority::Cluster.with_number(number(*at));
        lab_authority(authority, "one").subject_key
    };
    let examples = (0..outdated.min(2)).map(|at| format!("shop/web-{at}")).collect();
    let trust = PodTrust { published: published.iter().map(key).collect(), outdated, examples };
    lab.api().objects.insert(POD_TRUST.to_owned(), Fact::Known(trust.to_object()));
    lab.rewrite(|spec| spec.keys = keys(KeyKind::Kubernetes, 2, &[1, 2]));
    lab
}

#[test]
fn the_authority_of_kubernetes_waits_for_all_pods() {
    let until = |lab: &Lab| waits(&lab.plan(), "keys.kubernetes").map(str::to_owned);
    let missing = until(&cluster_with_pods(&[1], 0)).unwrap();
    assert!(missing.starts_with("every namespace has the authority kubernetes-2"), "{missing}");
    let mut lab = cluster_with_pods(&[1, 2], 12);
    let outdated = until(&lab).unwrap();
    assert!(outdated.contains("12 have not, such as shop/web-0 and shop/web-1"), "{outdated}");
    let consent = "change keys.kubernetes.use";
    assert!(outdated.contains(consent), "{outdated}");
    lab.rewrite(|spec| _ = spec.consents.insert(consent.to_owned()));
    let plan = lab.plan();
    assert!(plan.consents.contains(consent) && !plan.steps.is_empty());
}

#[test]
fn the_authority_of_kubernetes_signs_for_all_nodes() {
    let plan = cluster_with_pods(&[1, 2], 0).plan();
    check_lint(&plan);
    assert!(issued(&plan, "work-1").contains(&"kubelet-client.crt") && issued(&plan, "main-1").contains(&"admin.crt"));
    assert_eq!(restarts(&plan, "work-1"), ["kubelet.service"], "it reads its serving certificate only when it starts");
    assert!(
        restarts(&plan, "main-1").contains(&"kube-controller-manager.service"),
        "it signs requests with the new one"
    );
}

#[test]
fn all_programs_and_the_pods_of_components_begin_to_trust_another_authority_of_kubernetes() {
    let mut lab = Lab::settled(3, 1);
    lab.rewrite(|spec| spec.keys = keys(KeyKind::Kubernetes, 1, &[1, 2]));
    let plan = lab.plan();
    check_lint(&plan);
    assert!(restarts(&plan, "work-1").contains(&"kubelet.service"));
    let dns = step(&plan, "cluster/object/Deployment/kube-system/coredns");
    for main in MAINS {
        let controllers = format!("{main}/unit/kube-controller-manager.service");
        assert!(dns.after.iter().any(|earlier| earlier.as_str() == controllers), "{:?}", dns.after);
    }
}
