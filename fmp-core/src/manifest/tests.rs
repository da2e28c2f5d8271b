//! Tests of reading manifests: correct files, and files with mistakes.

mod rendered;

use super::*;

fn file(text: &str) -> ManifestFile {
    ManifestFile { name: "manifests/a.yaml".to_owned(), text: text.to_owned() }
}

fn keys(text: &str) -> Vec<String> {
    parse(&[file(text)]).unwrap().into_iter().map(|object| object.key).collect()
}

/// The message of the first problem with a file, and the characters at which the problem is shown.
fn refusal(text: &str) -> (String, String) {
    let bad = parse(&[file(text)]).unwrap_err();
    let first = bad.iter().next().unwrap();
    (first.fault.message.clone(), text[first.fault.place.clone()].to_owned())
}

const CLASS_AS_JSON: &str = "{\"apiVersion\": \"scheduling.k8s.io/v1\", \"kind\": \"PriorityClass\", \"metadata\": {\"name\": \"high\"}, \"value\": 7}\n";
const CLASS: &str = "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {name: high}\nvalue: 7\n";

#[test]
fn documents_lists_and_json_are_read_in_order_of_keys() {
    let json = "{\"apiVersion\": \"v1\", \"kind\": \"Namespace\", \"metadata\": {\"name\": \"a\"}}";
    let list = "apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1, kind: Namespace, metadata: {name: b}}\n";
    let text = format!("{CLASS}---\n# nothing\n---\n{json}\n---\n{list}");
    assert_eq!(keys(&text), ["Namespace//a", "Namespace//b", "PriorityClass//high"]);
}

#[test]
fn a_list_of_one_kind_is_read_like_any_list() {
    let list =
        "apiVersion: v1\nkind: NamespaceList\nitems:\n- {apiVersion: v1, kind: Namespace, metadata: {name: b}}\n";
    assert_eq!(keys(list), ["Namespace//b"]);
    let custom = "apiVersion: example.org/v1\nkind: AllowList\nmetadata: {name: a}\nitems: [x]\n";
    assert_eq!(keys(custom), ["AllowList.example.org//a"]);
}

#[test]
fn kustomizations_and_nodes_are_refused_as_what_they_are() {
    let kustomization = "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nresources: [a.yaml]\n";
    assert!(refusal(kustomization).0.contains("input for kustomize"));
    assert!(refusal("apiVersion: v1\nkind: Node\nmetadata: {name: work-1}\n").0.contains("writes the Nodes itself"));
}

#[test]
fn yaml_and_json_give_the_same_object() {
    let yaml =
        "kind: ConfigMap\napiVersion: v1\ndata:\n  b: '2'\n  a: |\n    x\nmetadata:\n  namespace: data\n  name: m\n";
    let json = "{\"apiVersion\":\"v1\",\"data\":{\"a\":\"x\\n\",\"b\":\"2\"},\"kind\":\"ConfigMap\",\
        \"metadata\":{\"name\":\"m\",\"namespace\":\"data\"}}";
    let objects = parse(&[file(yaml)]).unwrap();
    assert_eq!(objects, parse(&[file(json)]).unwrap());
    assert_eq!(objects[0].key, "ConfigMap/data/m");
}

/// A `ConfigMap` whose field `data` is `data`.
fn config_map(data: &str) -> String {
    format!("apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: a, namespace: b}}\ndata: {{{data}}}\n")
}

fn data_of(text: &str) -> String {
    parse(&[file(text)]).unwrap()[0].tree().get("data").unwrap().line()
}

#[test]
fn json_that_is_not_yaml_can_be_read() {
    let text = "{\n\t\"apiVersion\": \"v1\",\n\t\"kind\": \"ConfigMap\",\n\t\"metadata\": {\"name\": \"a\", \"namespace\": \"b\"},\n\
                \t\"data\": {\"title\": \"\\u2705 \\ud83d\\ude80\"}\n}\n";
    assert_eq!(data_of(text), "{\"title\":\"\u{2705} \u{1f680}\"}");
    assert_eq!(data_of(&format!("{CLASS_AS_JSON}{text}")), "{\"title\":\"\u{2705} \u{1f680}\"}");
    let (message, place) = refusal("{\"kind\": \"A\"}\n{\"kind\": \"\\ud83d\\ude80\"}\n");
    assert_eq!((message.as_str(), place.as_str()), ("`apiVersion` is missing", "{\"kind\": \"A\"}"));
}

#[test]
fn a_number_as_a_key_becomes_text() {
    assert_eq!(data_of(&config_map("8080: 'x', 1.5: 'y', true: 'z'")), "{\"1.5\":\"y\",\"8080\":\"x\",\"true\":\"z\"}");
    assert_eq!(
        refusal(&config_map("1.10: 'x'")),
        ("kubectl reads the key `1.10` as the number `1.1`".into(), "1.10".into())
    );
    assert_eq!(refusal(&config_map("0x10: 'x'")).0, "kubectl reads the key `0x10` as the number `16`");
    assert_eq!(refusal(&config_map("80: 'x', '80': 'y'")).0, "the key `80` is written twice");
}

#[test]
fn all_mistakes_in_one_object_are_reported_at_once() {
    let bad = parse(&[file(&config_map("country: NO, answer: yes, port: 0800"))]).unwrap_err();
    let found: Vec<(String, &str)> = bad.iter().map(|bad| (bad.to_string(), bad.fault.help.as_str())).collect();
    assert_eq!(found.len(), 3, "{found:?}");
    assert_eq!(found[2].0, "manifests/a.yaml:4:40: this is a number, which loses its first zero");
}

/// Programs write JSON without line breaks.
#[test]
fn a_place_in_a_very_long_line_is_found() {
    let text = format!("{{\"kind\": \"ConfigMap\", \"data\": {{\"a\": \"{}\", \"b\": yes}}}}", "ü".repeat(5_000));
    let bad = parse(&[file(&text)]).unwrap_err();
    let only = bad.iter().next().unwrap();
    assert!(only.to_string().starts_with("manifests/a.yaml:1:5046: "), "{only}");
    assert!(only.labels().is_none());
}

#[test]
fn a_space_from_a_web_page_is_named() {
    for metadata in ["\n\u{a0} name: a\n  namespace: b", "\n\u{a0} name: a", " {name: a\u{a0}, namespace: b}"] {
        let bad = parse(&[file(&format!("apiVersion: v1\nkind: ConfigMap\nmetadata:{metadata}\n"))]).unwrap_err();
        let fault = &bad.iter().next().unwrap().fault;
        assert!(fault.help.contains("U+00A0"), "{fault:?}");
    }
}

#[test]
fn missing_fields_are_reported_with_their_place() {
    let refused = |text: &str| refusal(text).0;
    assert_eq!(refused("kind: Namespace\n"), "`apiVersion` is missing");
    assert_eq!(refused("apiVersion: v1\nkind: Namespace\nmetadata: {generateName: a}\n"), "`metadata.name` is missing");
    let lost = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n";
    let (message, place) = refusal(&format!("{CLASS}---\n{lost}"));
    assert_eq!(message, "ConfigMap a has no `metadata.namespace`");
    assert_eq!(place, "apiVersion: v1");
    let inside = "apiVersion: v1\nkind: Namespace\nmetadata: {name: a, namespace: b}\n";
    assert_eq!(refused(inside), "Namespace a can't be in a namespace");
}

#[test]
fn objects_follow_the_scope_of_a_kind_in_the_same_folder() {
    let with = |scope: &str, metadata: &str| {
        format!(
            "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: {{name: orders.example.com}}\n\
             spec: {{group: example.com, scope: {scope}, names: {{kind: Order}}}}\n---\n\
             apiVersion: example.com/v1\nkind: Order\nmetadata: {{{metadata}}}\n"
        )
    };
    let (inside, outside) = ("name: a, namespace: b", "name: a");
    assert_eq!(keys(&with("Namespaced", inside)).len(), 2);
    assert_eq!(keys(&with("Cluster", outside)).len(), 2);
    assert_eq!(refusal(&with("Namespaced", outside)).0, "Order.example.com a has no `metadata.namespace`");
    assert_eq!(refusal(&with("Cluster", inside)).0, "Order.example.com a can't be in a namespace");
}

#[test]
fn values_with_another_meaning_in_yaml_1_1_are_refused() {
    let with = |data: &str| format!("apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: a, namespace: b}}\n{data}\n");
    let (message, place) = refusal(&with("mode: 0400"));
    assert_eq!(
        (message.as_str(), &*place),
        ("a number that begins with 0 is octal in YAML 1.1 and decimal in YAML 1.2", "0400")
    );
    assert_eq!(refusal(&with("x: &x {y: 1}\ndata: {<<: *x}")).1, "<<");
    for fine in ["mode: 0o400", "mode: 0", "mode: 0.5", "mode: '0400'", "data: {'<<': x}"] {
        assert_eq!(keys(&with(fine)), ["ConfigMap/b/a"], "{fine}");
    }
}

#[test]
fn a_secret_is_refused_and_not_shown() {
    let text = "apiVersion: v1\nkind: Secret\nmetadata: {name: a, namespace: b}\nstringData: {c: canary}\n";
    let bad = parse(&[file(text)]).unwrap_err();
    let (message, place) = refusal(text);
    assert!(message.starts_with("Secret a must not be in a manifest"), "{message}");
    assert!(!place.contains("canary") && !bad.to_string().contains("canary"));
}

#[test]
fn ambiguous_words_are_refused() {
    let with = |value: &str| {
        format!("apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: a, namespace: b}}\ndata:\n  c: {value}\n")
    };
    for word in ["yes", "Off", "n"] {
        let (message, place) = refusal(&with(word));
        assert!(message.contains("true or false"), "{message}");
        assert_eq!(place, word);
    }
    for fine in ["\"yes\"", "'off'", "true", "nothing"] {
        assert_eq!(keys(&with(fine)), ["ConfigMap/b/a"], "{fine}");
    }
}

#[test]
fn duplicates_are_reported_with_both_places() {
    let second = ManifestFile { name: "manifests/b.yaml".to_owned(), text: CLASS.to_owned() };
    let bad = parse(&[file(&format!("---\n{CLASS}")), second]).unwrap_err();
    let only = bad.iter().next().unwrap();
    assert_eq!(only.to_string(), "manifests/b.yaml:1:1: PriorityClass//high is written twice");
    assert_eq!(only.fault.help, "the first one is in manifests/a.yaml at line 2: keep one");
}

#[test]
fn all_problems_are_reported_at_once() {
    let broken = ManifestFile { name: "manifests/b.yaml".to_owned(), text: "a: [\n".to_owned() };
    let bad = parse(&[file("kind: Namespace\n---\napiVersion: v1\n"), broken]).unwrap_err();
    assert_eq!(bad.iter().len(), 3);
    assert_eq!(bad.to_string(), "3 problems in the manifests");
}

#[test]
fn a_file_without_an_object_is_reported() {
    let named = |name: &str, text: &str| ManifestFile { name: name.to_owned(), text: text.to_owned() };
    let blank = ["", "# all\n# gone\n", "---\n", "null\n", "apiVersion: v1\nkind: List\nitems: []\n", "\u{feff}"];
    let mut files = vec![named("full", CLASS)];
    files.extend(blank.iter().map(|text| named(text, text)));
    let (objects, empty) = parse_with_empty(&files).unwrap();
    assert_eq!(objects.len(), 1);
    assert_eq!(empty.iter().map(|file| file.name.as_str()).collect::<Vec<_>>(), blank);
}

/// The paths are those of the API's reference (<https://kubernetes.io/docs/reference/generated/kubernetes-api/v1.29/>).
#[test]
fn the_path_of_a_list_follows_from_the_kind() {
    for (kind, path) in [
        ("ConfigMap", "/api/v1/configmaps"),
        ("DaemonSet", "/apis/apps/v1/daemonsets"),
        ("HorizontalPodAutoscaler", "/apis/autoscaling/v2/horizontalpodautoscalers"),
        ("IngressClass", "/apis/networking.k8s.io/v1/ingressclasses"),
        ("NetworkPolicy", "/apis/networking.k8s.io/v1/networkpolicies"),
    ] {
        assert_eq!(list_path(kind).as_deref(), Some(path));
    }
    assert_eq!(list_path("Backup.example.com"), None);
}
