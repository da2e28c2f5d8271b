//! Tests what FMP reads from the answers of a real API.

use std::collections::BTreeSet;

use fmp_core::observed::{Api, ApiHealth, Fact, ObjectSeen};
use fmp_exec::{ExtraQuestions, Provider as _, Questions, provider::HostQuestions};

use super::Recorded;

impl Recorded {
    /// Returns a recording of an API in which the person has created `objects`. Only host `a` can ask this API.
    async fn with_objects(name: &str, objects: &[&str]) -> Self {
        let recorded = Self::new(name);
        recorded.lab.add_program_to("b", "kubectl", "exit 1");
        ["a", "b"].iter().for_each(|host| recorded.lab.add_program_to(host, "etcdctl", "exit 1"));
        for object in objects {
            recorded.run_kubectl_as_person(&["create", "-f", "-"], object).await;
        }
        recorded
    }

    async fn observe(&self, kinds: &[&str], besides: ExtraQuestions) -> Api {
        let main = HostQuestions { main: true, ..HostQuestions::default() };
        let kinds = kinds.iter().map(|kind| (*kind).to_owned()).collect();
        let hosts = [("a".parse().unwrap(), main)].into();
        let questions = Questions { hosts, kinds, besides, network_policies: true, ..Questions::default() };
        match self.lab.provider.observe(&self.lab.cx, &questions).await.api {
            Fact::Known(api) => api,
            other => panic!("{other:?}"),
        }
    }
}

const KIND: &str = r#"{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition","metadata":{"name":"orders.example.com"},
    "spec":{"group":"example.com","scope":"Namespaced","names":{"kind":"Order","plural":"orders"},"versions":[
    {"name":"v1","served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object"}}}]}}"#;

/// Returns an object with the label and the annotation that mark it as applied by FMP.
fn marked(kind: &str, version: &str, more: &str) -> String {
    format!(
        r#"{{"apiVersion":"{version}","kind":"{kind}","metadata":{{"name":"seen","namespace":"default",
        "labels":{{"app.kubernetes.io/managed-by":"fmp"}},"annotations":{{"fmp.io/digest":"sha256:1"}}}}{more}}}"#
    )
}

#[tokio::test]
async fn objects_are_read_with_their_fields_but_without_secrets() {
    let secret = marked("Secret", "v1", r#","data":{"password":"Y2FuYXJ5"}"#);
    let policy = r#"{"apiVersion":"networking.k8s.io/v1","kind":"NetworkPolicy","metadata":{"name":"deny","namespace":"default"},
        "spec":{"podSelector":{}}}"#;
    let recorded = Recorded::with_objects("objects", &[&secret, policy, KIND]).await;
    let established = ["wait", "--for=condition=Established", "customresourcedefinition/orders.example.com"];
    recorded.run_kubectl_as_person(&established, "").await;
    recorded.run_kubectl_as_person(&["create", "-f", "-"], &marked("Order", "example.com/v1", "")).await;

    let kinds = ["Order.example.com", "PriorityClass", "Secret"];
    let api = recorded.observe(&kinds, ExtraQuestions::Nothing).await;
    assert_eq!(api.network_policies, Fact::Known(["default/deny".to_owned()].into()));
    let keys: Vec<&str> = api.objects.keys().map(String::as_str).collect();
    assert_eq!(keys, ["Order.example.com/default/seen", "Secret/default/seen"]);
    let Fact::Known(ObjectSeen { digest, fields: Some(fields) }) = &api.objects[keys[1]] else { panic!("{api:?}") };
    assert_eq!((digest.as_str(), &fields.others), ("sha256:1", &BTreeSet::from(["kubectl-create".to_owned()])));
    assert!(fields.live.line().contains(r#""password":"hidden""#), "{}", fields.live.line());

    // Later, the API no longer has the kind `Order`. Then it has no objects of this kind either.
    recorded.run_kubectl_as_person(&["delete", "customresourcedefinition", "orders.example.com"], "").await;
    let api = recorded.observe(&kinds[..1], ExtraQuestions::Nothing).await;
    assert!(api.objects.is_empty(), "{:?}", api.objects);
    recorded.run_kubectl_as_person(&["delete", "secret/seen", "networkpolicy/deny"], "").await;
}

const NODE: &str = r#"{"apiVersion":"v1","kind":"Node","metadata":{"name":"work-3","labels":{"zone":"a"}},
    "spec":{"podCIDR":"10.0.3.0/24","taints":[{"key":"k","effect":"NoSchedule"}]}}"#;
const NODE_STATUS: &str = r#"{"conditions":[{"type":"Ready","status":"True"},{"type":"DiskPressure","status":"True"}],
    "addresses":[{"type":"InternalIP","address":"198.18.0.23"}],"nodeInfo":{"kubeletVersion":"v1.29.15"}}"#;
const LEASE: &str = r#"{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":"work-3","namespace":"kube-node-lease"},
    "spec":{"holderIdentity":"work-3","leaseDurationSeconds":40,"renewTime":"2026-01-01T00:00:00.000000Z"}}"#;
const BALANCER: &str = r#"{"apiVersion":"v1","kind":"Service","metadata":{"name":"web","namespace":"default"},
    "spec":{"type":"LoadBalancer","externalTrafficPolicy":"Local","ports":[{"port":80}]}}"#;
const DNS: &str = r#"{"apiVersion":"discovery.k8s.io/v1","kind":"EndpointSlice","addressType":"IPv4",
    "metadata":{"name":"dns","namespace":"kube-system","labels":{"kubernetes.io/service-name":"kube-dns"}},
    "endpoints":[{"addresses":["10.0.3.2"],"nodeName":"work-3","conditions":{"ready":false},"targetRef":{"kind":"Pod","name":"coredns-1"}}]}"#;
const POD: &str = r#"{"apiVersion":"v1","kind":"Pod","metadata":{"name":"web","namespace":"default","labels":{"app":"web"}},
    "spec":{"nodeName":"work-3","containers":[{"name":"web","image":"example.com/web:1"}]}}"#;
const POD_STATUS: &str = r#"{"phase":"Running","conditions":[{"type":"Ready","status":"False"}],
    "containerStatuses":[{"name":"web","image":"","imageID":"","ready":false,"restartCount":7,"state":{"waiting":{"reason":"CrashLoopBackOff"}}}]}"#;
const BUDGET: &str = r#"{"apiVersion":"policy/v1","kind":"PodDisruptionBudget","metadata":{"name":"web","namespace":"default"},
    "spec":{"minAvailable":1,"selector":{"matchLabels":{"app":"web"}}}}"#;
const BUDGET_STATUS: &str =
    r#"{"observedGeneration":1,"expectedPods":1,"currentHealthy":0,"desiredHealthy":1,"disruptionsAllowed":0}"#;

/// Creates one object for each question that only `fmp doctor` and `fmp rehearse` ask.
#[tokio::test]
async fn nodes_and_workloads_are_read() {
    let recorded = Recorded::with_objects("workloads", &[NODE, LEASE, BALANCER, DNS, POD, BUDGET]).await;
    recorded.set_status("node", "work-3", NODE_STATUS).await;
    recorded.set_status("service", "web", r#"{"loadBalancer":{"ingress":[{"ip":"192.0.2.30"}]}}"#).await;
    recorded.set_status("pod", "web", POD_STATUS).await;
    recorded.set_status("poddisruptionbudget", "web", BUDGET_STATUS).await;

    let api = recorded.observe(&[], ExtraQuestions::Ailments).await;
    let node = &api.nodes["work-3"];
    assert!(node.ready && node.labels["zone"] == "a" && node.taints.contains("k=:NoSchedule"), "{node:?}");
    assert_eq!((node.pod_cidr, node.address), ("10.0.3.0/24".parse().ok(), "198.18.0.23".parse().ok()));
    assert_eq!((node.kubelet_version.as_str(), &node.pressures), ("v1.29.15", &["DiskPressure".to_owned()].into()));
    let Fact::Known(pods) = &api.pods else { panic!("{:?}", api.pods) };
    assert_eq!((pods.len(), pods[0].name.as_str(), pods[0].trouble.as_str()), (1, "web", "CrashLoopBackOff"));
    let Some(ApiHealth {
        leases: Fact::Known(leases),
        budgets: Fact::Known(budgets),
        dns: Fact::Known(dns),
        load_balancers: Fact::Known(balancers),
    }) = &api.health
    else {
        panic!("{:?}", api.health)
    };
    assert_eq!((leases.len(), leases[0].holder.as_str(), leases[0].lasts_s), (1, "work-3", 40));
    assert_eq!((budgets.now.count, budgets.now.first[0].needed), (1, 1));
    assert_eq!(
        (dns.len(), dns[0].pod.as_str(), dns[0].node.as_deref(), dns[0].ready),
        (1, "coredns-1", Some("work-3"), false)
    );
    assert!(balancers.len() == 1 && balancers[0].is_local && balancers[0].addresses.contains(&[192, 0, 2, 30].into()));

    let api = recorded.observe(&[], ExtraQuestions::Workloads).await;
    let Some(Fact::Known(sets)) = &api.workloads else { panic!("{:?}", api.workloads) };
    assert_eq!((sets.len(), sets[0].needed, sets[0].unready["work-3"]), (1, 1, 1));
    recorded.run_kubectl_as_person(&["delete", "pod", "web", "--grace-period=0", "--force"], "").await;
    recorded.run_kubectl_as_person(&["delete", "node/work-3", "service/web", "poddisruptionbudget/web"], "").await;
}
