//! Runs the probe of the cluster with test programs instead of `kubectl` and `etcdctl`.

use base64::{
    Engine as _,
    prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD},
};
use fmp_core::{
    Digest, NodeName,
    observed::{Fact, KeyUses, Observed},
    resource::KeyNumber,
    role::paths::{ENCRYPTION_KEYS, STORED_SECRETS, STORED_TOKENS, inventory, start_record, unit::APISERVER},
};
use fmp_exec::{
    Provider as _,
    provider::{HostQuestions, Questions},
};

use crate::{
    hosts::testing::Lab,
    transport::{Input, Transport as _},
};

/// A test program instead of `kubectl`. It refuses to answer if the real `kubectl` would leave a cache on the main.
const KUBECTL: &str = r#"[ "$KUBECACHEDIR" = /dev/null ] || exit 9
case "$*" in
    *--server=https://127.0.0.1:6443*' get --raw=/api/v1/nodes') echo '{"items":[{"metadata":{"name":"w"}}]}' ;;
    *--server=https://127.0.0.1:6443*' get ClusterRole,ConfigMap --all-namespaces '*) echo '{"items":[]}' ;;
    *--server=https://127.0.0.1:6443*' get --raw=/apis/networking.k8s.io/v1/networkpolicies'*)
        echo '{"items":[{"metadata":{"name":"deny","namespace":"shop"}}]}' ;;
    *--server=https://192.0.2.1:6443*' get --raw=/readyz') printf ok ;;
    *) echo "not expected: $*" >&2; exit 9 ;;
esac"#;

async fn observed(lab: &Lab) -> Observed {
    observed_with(lab, &[]).await
}

/// Observes a cluster with the mains `a` and `b`. The questions name the custom kinds `foreign` besides two built-in kinds.
async fn observed_with(lab: &Lab, foreign: &[&str]) -> Observed {
    let ask = HostQuestions { main: true, ..HostQuestions::default() };
    let hosts = ["a", "b"].map(|name| (name.parse().unwrap(), ask.clone())).into();
    let kinds = ["ClusterRole", "ConfigMap"].iter().chain(foreign).map(|kind| (*kind).to_owned()).collect();
    lab.provider.observe(&lab.cx, &Questions { hosts, kinds, network_policies: true, ..Questions::default() }).await
}

#[tokio::test]
async fn an_apiserver_is_ready_if_another_main_reaches_it() {
    let lab = Lab::new();
    for host in ["a", "b"] {
        lab.add_program_to(host, "kubectl", KUBECTL);
    }
    let seen = observed(&lab).await;
    let Fact::Known(api) = seen.api else { panic!("{:?}", seen.api) };
    assert!(api.nodes.contains_key("w") && api.objects.is_empty());
    assert_eq!(api.network_policies, Fact::Known(["shop/deny".to_owned()].into()));
    for node in ["a", "b"] {
        assert_eq!(api.ready[&node.parse::<NodeName>().unwrap()], Fact::Known(true), "{node}");
    }
}

#[tokio::test]
async fn the_next_main_is_asked_if_the_first_one_knows_nothing() {
    let lab = Lab::new();
    lab.add_program_to("a", "kubectl", "echo 'connection refused' >&2; exit 1");
    lab.add_program_to("b", "kubectl", KUBECTL);
    let seen = observed(&lab).await;
    assert!(seen.api.known().is_some_and(|api| api.nodes.contains_key("w")), "{:?}", seen.api);
}

#[tokio::test]
async fn without_any_answer_the_api_is_unknown_with_the_reason() {
    let lab = Lab::new();
    for host in ["a", "b"] {
        lab.add_program_to(host, "kubectl", "echo 'connection refused' >&2; exit 1");
    }
    let seen = observed(&lab).await;
    assert!(matches!(&seen.api, Fact::Unknown(why) if why.contains("refused")), "{:?}", seen.api);
}

#[tokio::test]
async fn etcdctl_is_not_started_where_nothing_listens_on_the_port_of_etcd() {
    let lab = Lab::new();
    lab.add_program_to("a", "etcdctl", "echo 'Error: context deadline exceeded' >&2; exit 1");
    let listens_on = |port: &str| {
        let line = format!(
            "   0: 0100007F:{port} 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 224837 1\n"
        );
        lab.write_file("/proc/net/tcp", &line);
    };
    for (port, expected) in [("1D13", "nothing listens on port 2379"), ("094B", "deadline exceeded")] {
        listens_on(port);
        let seen = observed(&lab).await;
        assert!(matches!(&seen.etcd, Fact::Unknown(why) if why.contains(expected)), "{port}: {:?}", seen.etcd);
    }
}

/// A real client would connect to the addresses in these tests, which may exist in this computer's network.
#[tokio::test]
async fn a_test_starts_no_program_of_this_computer_that_connects_to_a_cluster() {
    let lab = Lab::new();
    for name in ["etcdctl", "kubectl"] {
        let found = lab.transport("a").run("sh", &["-c", &format!("command -v {name}")], Input::Empty).await.unwrap();
        assert!(found.text().starts_with(lab.path("a", "").to_str().unwrap()), "{}", found.text());
    }
}

#[tokio::test]
async fn one_program_sends_all_requests_to_the_api() {
    let mut lab = Lab::new();
    let config_map = r#"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"c","namespace":"n","annotations":{"fmp.io/digest":"d"}}}"#;
    let answers = format!(
        r#"{{"answers":{{"nodes":{{"items":[{{"metadata":{{"name":"w"}}}}]}},"objects":{{"items":[{config_map}]}},
            "policies":{{"items":[]}},"ready-b":"ok"}},"problems":{{"ready-a":{{"error":"unavailable","message":"refused"}}}}}}"#
    );
    let answers = answers.replace('\n', "");
    lab.add_host_program(&format!("cat >\"$FMP_ROOT/requests\"; echo '{answers}'"));
    let Fact::Known(api) = observed(&lab).await.api else { panic!("the API answers") };
    assert!(api.nodes.contains_key("w") && api.objects["ConfigMap/n/c"].known().is_some(), "{api:?}");
    let ready = ["a", "b"].map(|node| api.ready[&node.parse::<NodeName>().unwrap()].known().copied());
    assert_eq!(ready, [Some(false), Some(true)]);
    assert!(!lab.read("calls").contains("kubectl"), "{}", lab.read("calls"));
    let requests: serde_json::Value = serde_json::from_str(&lab.read("requests")).unwrap();
    let label = "labelSelector=app.kubernetes.io/managed-by%3Dfmp";
    let paths =
        ["/apis/rbac.authorization.k8s.io/v1/clusterroles", "/api/v1/configmaps"].map(|path| format!("{path}?{label}"));
    assert_eq!(requests["objects"]["objects"], serde_json::json!(paths));
}

#[tokio::test]
async fn kubectl_replaces_an_older_program() {
    let mut lab = Lab::new();
    lab.add_host_program("exit 2");
    for host in ["a", "b"] {
        lab.add_program_to(host, "kubectl", KUBECTL);
    }
    let Fact::Known(api) = observed(&lab).await.api else { panic!("the API answers") };
    assert!(api.nodes.contains_key("w") && api.ready.values().all(|ready| *ready == Fact::Known(true)), "{api:?}");
}

#[tokio::test]
async fn only_the_given_questions_are_asked() {
    let lab = Lab::new();
    for host in ["a", "b"] {
        lab.add_program_to(host, "kubectl", KUBECTL);
    }
    let ask = HostQuestions { main: true, ..HostQuestions::default() };
    let questions = Questions { hosts: [("a".parse().unwrap(), ask)].into(), ..Questions::default() };
    let seen = lab.provider.observe(&lab.cx, &questions).await;
    let Fact::Known(api) = seen.api else { panic!("{:?}", seen.api) };
    assert!(matches!(api.network_policies, Fact::Unknown(_)), "{:?}", api.network_policies);
    let calls = lab.read("calls");
    assert!(!calls.contains("all-namespaces") && !calls.contains("networkpolicies"), "{calls}");
}

/// FMP's record in the API that objects of the custom kind `Order.example.com` exist.
const NOTE: &str = r#"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"fmp-inventory.order.example.com",
    "namespace":"kube-system","annotations":{"fmp.io/digest":"sha256:1"}},"data":{"kind":"Order.example.com"}}"#;

#[tokio::test]
async fn objects_of_recorded_kinds_are_found() {
    let lab = Lab::new();
    let answers = |objects: &str, orders: &str| {
        let noted = KUBECTL.replace(r#"'{"items":[]}'"#, &format!("'{{\"items\":[{objects}]}}'"));
        noted.replace("    *) echo", &format!("    *' get Order.example.com '*) {orders} ;;\n    *) echo"))
    };
    let order = r#"{"apiVersion":"example.com/v1","kind":"Order","metadata":{"name":"first","namespace":"shop",
        "annotations":{"fmp.io/digest":"sha256:2"}}}"#;
    lab.add_program_to("a", "kubectl", &answers(NOTE, &format!("echo '{{\"items\":[{order}]}}'")));
    lab.add_program_to("b", "kubectl", KUBECTL);
    let Fact::Known(api) = observed(&lab).await.api else { panic!("the API answers") };
    assert!(api.objects.contains_key("Order.example.com/shop/first"), "{:?}", api.objects);
    // A kind that can't be listed is unknown. A kind that was removed from the API has no objects. In both cases the other
    // answers are not affected.
    let missing = "echo \"error: the server doesn't have a resource type\" >&2; exit 1";
    for (orders, known) in [("exit 1", false), (missing, true)] {
        for host in ["a", "b"] {
            lab.add_program_to(host, "kubectl", &answers(NOTE, orders));
        }
        let Fact::Known(api) = observed(&lab).await.api else { panic!("the API answers") };
        assert_eq!(api.objects[&inventory("Order.example.com")].known().is_some(), known, "{orders}");
    }
    // If the record has another text than a custom kind, FMP does not use this text as a kind. The test's `kubectl` knows only
    // `Order.example.com`.
    for word in ["Order.example.org", "order", "--all"] {
        for host in ["a", "b"] {
            lab.add_program_to(host, "kubectl", &answers(&NOTE.replace("Order.example.com", word), "exit 1"));
        }
        assert!(observed(&lab).await.api.known().is_some(), "{word}");
    }
}

#[tokio::test]
async fn a_kind_that_can_not_be_listed_does_not_make_others_unknown() {
    let lab = Lab::new();
    let answers = KUBECTL
        .replace("    *) echo", "    *' get Order.example.com '*) echo 'no webhook' >&2; exit 1 ;;\n    *) echo");
    for host in ["a", "b"] {
        lab.add_program_to(host, "kubectl", &answers);
    }
    let Fact::Known(api) = observed_with(&lab, &["Order.example.com"]).await.api else { panic!("the API answers") };
    assert!(api.nodes.contains_key("w"));
    let seen = &api.objects[&inventory("Order.example.com")];
    assert!(matches!(seen, Fact::Unknown(why) if why == "no webhook"), "{seen:?}");
}

/// Observes the cluster with a test program `etcdctl` and `kubectl`, and asks what still needs each key. The entry `entry` is the
/// answer.
async fn observed_uses(lab: &Lab, entry: &str) -> Fact<KeyUses> {
    let files = [ENCRYPTION_KEYS.into(), start_record(APISERVER).into()].map(|path| (path, Digest::of(""))).into();
    let ask = HostQuestions { main: true, files, ..HostQuestions::default() };
    let questions = Questions { hosts: [("a".parse().unwrap(), ask)].into(), ..Questions::default() };
    KeyUses::of(&lab.provider.observe(&lab.cx, &questions).await, entry)
}

#[tokio::test]
async fn the_keys_of_secrets_are_counted_and_nothing_else_of_them_is_printed() {
    let lab = Lab::new();
    lab.add_program_to("a", "kubectl", KUBECTL);
    let value = |text: &str| format!(r#"{{"key":"L3JlZ2lzdHJ5","value":"{}"}}"#, BASE64_STANDARD.encode(text));
    let values = [
        "k8s:enc:secretbox:v1:key-1:canary",
        "k8s:enc:secretbox:v1:key-12:canary",
        "k8s:enc:secretbox:v1:key-1:another canary",
        "k8s\u{0}canary",
    ];
    let json = format!(r#"{{"header":{{}},"kvs":[{}],"count":4}}"#, values.map(value).join(","));
    let etcdctl = format!("case \"$*\" in *' get --prefix /registry/secrets/') echo '{json}' ;; *) exit 1 ;; esac");
    lab.add_program_to("a", "etcdctl", &etcdctl);
    let Fact::Known(uses) = observed_uses(&lab, STORED_SECRETS).await else { panic!("etcd answers") };
    let [one, twelve] = [1_u8, 12].map(|number| KeyNumber::try_from(number).unwrap());
    assert_eq!((uses.by_key, uses.others), ([(one, 2), (twelve, 1)].into(), 1));
    lab.add_program_to("a", "etcdctl", "echo 'Error: context deadline exceeded' >&2; exit 1");
    let unknown = observed_uses(&lab, STORED_SECRETS).await;
    assert!(matches!(&unknown, Fact::Unknown(why) if why.contains("deadline")), "{unknown:?}");
}

#[tokio::test]
async fn tokens_in_secrets_are_known_by_the_id_of_their_key() {
    let lab = Lab::new();
    let key = crate::pki::service_account_key().unwrap().public.unwrap();
    lab.write_file("/etc/kubernetes/pki/sa-2.pub", &key);
    let der = BASE64_STANDARD.decode(key.lines().filter(|line| !line.starts_with('-')).collect::<String>()).unwrap();
    let id = BASE64_URL_SAFE_NO_PAD.encode(Digest::of(der).as_bytes());
    let token = |id: &str| {
        let header = BASE64_URL_SAFE_NO_PAD.encode(format!(r#"{{"alg":"ES256","kid":"{id}"}}"#));
        BASE64_STANDARD.encode(format!("{header}.payload.canary"))
    };
    let secrets = format!("printf '%s\\n' 'shop/ci {}' 'shop/old {}' 'shop/new '", token(&id), token("other"));
    let kubectl = KUBECTL.replace("    *) echo", &format!("    *' get secrets '*) {secrets} ;;\n    *) echo"));
    lab.add_program_to("a", "kubectl", &kubectl);
    let Fact::Known(uses) = observed_uses(&lab, STORED_TOKENS).await else { panic!("the API answers") };
    let two = KeyNumber::try_from(2_u8).unwrap();
    assert_eq!((uses.by_key, uses.others), ([(two, 1)].into(), 1));
    assert_eq!(uses.examples, [(two, "shop/ci".to_owned())].into());
}
