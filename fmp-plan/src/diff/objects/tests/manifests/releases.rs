//! Tests of the way from one release of some objects to the next, also after an interrupted run.

use fmp_core::{
    Digest,
    platform::{Archive, Platform},
};

use super::*;

const SERVICE: &str = "Service/default/web";
const FRONT: &str = "Deployment/default/front";
const ROLLOUT: &str = "cluster/rollout/Deployment/default/front";

/// A Deployment with this name and image, and the Service `web` for it.
fn application(name: &str) -> String {
    format!(
        "---\n{{apiVersion: apps/v1, kind: Deployment, metadata: {{name: {name}, namespace: default}}, spec: {{template: \
         {{metadata: {{labels: {{app: {name}}}}}, spec: {{containers: [{{name: c, image: {name}, ports: []}}]}}}}}}}}\n---\n\
         {{apiVersion: v1, kind: Service, metadata: {{name: web, namespace: default}}, spec: {{selector: {{app: {name}}}}}}}\n"
    )
}

/// Lets the API have a wanted object with its content.
fn store(lab: &mut Lab, key: &str) {
    let object = lab.object(key);
    let fields = FieldsSeen { live: object.tree(), owned: tree(r#"{"f:spec":{}}"#), others: [].into() };
    let seen = ObjectSeen { digest: object.manifest.digest.to_string(), fields: Some(fields) };
    lab.api().objects.insert(key.to_owned(), Fact::Known(seen));
}

/// A cluster that runs the application `web` and wants `front`, both after `edit`.
fn renamed(edit: impl Fn(String) -> String) -> Lab {
    let mut lab = lab_with(&edit(application("web")));
    [WEB, SERVICE].iter().for_each(|key| store(&mut lab, key));
    want(&mut lab, &edit(application("front")));
    lab
}

#[track_caller]
fn check_order(plan: &Plan, steps: &[&str]) {
    assert_eq!(lint::lint(plan), []);
    steps.windows(2).for_each(|pair| assert!(comes_after(plan, pair[1], pair[0]), "{pair:?}: {:#?}", ids(plan)));
}

#[test]
fn clients_switch_only_to_a_successor_that_is_ready() {
    let mut lab = renamed(|text| text);
    check_order(&lab.plan(), &[&id(FRONT), ROLLOUT, &id(SERVICE), &id(WEB)]);
    store(&mut lab, FRONT);
    check_order(&lab.plan(), &[ROLLOUT, &id(SERVICE), &id(WEB)]);
    lab.agree(&format!("delete {WEB}"));
    assert!(lab.plan().steps.iter().all(|step| step.after.is_empty()));
}

#[test]
fn an_ingress_switches_to_a_renamed_service_after_its_pods_are_ready() {
    const INGRESS: &str = "Ingress/default/in";
    let ingress = "---\n{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: in, namespace: default}, \
                   spec: {defaultBackend: {service: {name: web}}}}";
    let text = application("web") + ingress;
    let mut lab = lab_with(&text);
    [WEB, SERVICE, INGRESS].iter().for_each(|key| store(&mut lab, key));
    want(&mut lab, &text.replace("web", "front"));
    check_order(&lab.plan(), &[ROLLOUT, &id(INGRESS), &id(SERVICE)]);
}

#[test]
fn a_successor_that_needs_the_same_port_of_a_node_is_not_awaited() {
    let plan = renamed(|text| text.replace("ports: []", "ports: [{containerPort: 80, hostPort: 80}]")).plan();
    assert_eq!(ids(&plan), [id(FRONT), id(WEB), id(SERVICE)]);
}

#[test]
fn nothing_is_switched_or_deleted_while_the_successor_waits() {
    let mut lab = renamed(|text| text.replace("image: front", "image: 1"));
    lab.api().objects.insert("ClusterRole//old".to_owned(), Fact::Known(ObjectSeen::of("sha256:0")));
    let plan = lab.plan();
    for key in [WEB, SERVICE, "ClusterRole//old"] {
        assert!(waits(&plan, &id(key)).unwrap().starts_with("Deployment/default/front is applied"), "{key}");
    }
}

/// Wants a platform with a hook for the installation, and one for upgrades.
fn want_platform(lab: &mut Lab, version: &str) -> Platform {
    let hook = |event| JOB.replace("name: j", &format!("name: {event}, annotations: {{helm.sh/hook: post-{event}}}"));
    let objects = manifest::parse(&[application("web"), hook("install"), hook("upgrade")].map(|it| file(&it))).unwrap();
    let (title, entrance, images, databases, secrets) = Default::default();
    let (digest, version, namespace) = (Digest::of(version), version.to_owned(), "default".to_owned());
    let archive = Archive { title, version, namespace, entrance, images, databases, secrets, objects, digest };
    let (path, installation, domain, licence, tls, external) = Default::default();
    lab.spec.platform.insert(Platform { path, archive, installation, domain, licence, tls, external }).clone()
}

/// Carries out one step of each plan until the cluster is in sync. Returns the Jobs that have run.
fn jobs_of_interrupted_runs(lab: &mut Lab) -> Vec<String> {
    let mut jobs = Vec::new();
    while let Some(step) = lab.plan().steps.into_iter().find(|step| step.after.is_empty()) {
        let Action::ApplyObject { key, .. } = step.action else { panic!("{step:?}") };
        let job = lab.object(&key);
        for object in manifest::jobs::record_of(&job).iter().chain([&job]) {
            let seen = Fact::Known(ObjectSeen::of(object.manifest.digest.to_string()));
            assert_ne!(lab.api().objects.insert(object.key.clone(), seen.clone()), Some(seen), "{key}");
        }
        jobs.extend(key.strip_prefix("Job/default/").map(str::to_owned));
    }
    jobs
}

#[test]
fn an_interrupted_installation_stays_an_installation() {
    let mut lab = Lab::settled(1, 1);
    want_platform(&mut lab, "1");
    assert_eq!(jobs_of_interrupted_runs(&mut lab), ["install"]);
}

#[test]
fn a_platform_without_records_is_in_sync_and_is_then_upgraded() {
    let mut lab = Lab::settled(1, 1);
    for object in want_platform(&mut lab, "1").objects() {
        lab.api().objects.insert(object.key, Fact::Known(ObjectSeen::of(object.manifest.digest.to_string())));
    }
    assert_eq!(lab.plan().steps, []);
    lab.api().objects.retain(|key, _| !key.starts_with("Job/"));
    assert_eq!(lab.plan().steps, []);
    want_platform(&mut lab, "2");
    assert_eq!(jobs_of_interrupted_runs(&mut lab), ["upgrade"]);
}

#[test]
fn components_and_the_platform_get_a_dry_run() {
    const DNS: &str = "Deployment/kube-system/coredns";
    let mut lab = Lab::settled(1, 1);
    want_platform(&mut lab, "1");
    carry_out(&mut lab);
    lab.api().objects.retain(|key, _| key != WEB && key != DNS);
    let route = Route::new(&lab.spec, &lab.lock).unwrap();
    let tried = dry_run::candidates_on_route(&lab.spec, &route, &lab.seen.clone().into());
    assert_eq!(tried, [lab.object(WEB), lab.object(DNS)]);
}
