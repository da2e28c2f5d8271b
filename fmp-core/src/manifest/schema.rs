//! Checks the form of an object of a built-in kind, as the API does before it looks at any value.
//!
//! The schema is in `data/api-schema.txt`. Each line has a kind or a type, and then its entries:
//!
//! - a kind, `apps/v1/Deployment`, has one entry `SCOPE:TYPE`
//! - a type, `core.v1.Container`, has an entry `FIELD:SHAPE` for each field. A shape is `text`, `number`, `bool`, `any`, a type,
//!   `{SHAPE}` for a map, or `[SHAPE]` for a list. The keys that identify the items of a list follow it: `[SHAPE]port+protocol`.
//!
//! An entry that ends with `@27-31` holds only for these minor versions of Kubernetes.

use std::{collections::BTreeMap, ops::RangeInclusive, sync::LazyLock};

use super::{
    kind::Place,
    path::{FieldPath, PathPart},
};
use crate::{spec::closest, tree::Tree};

/// A field that the API refuses.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Mistake {
    /// The path of the field.
    pub path: FieldPath,
    /// The rest of a sentence that begins with the path.
    pub what: String,
}

struct Entry {
    name: &'static str,
    shape: &'static str,
    minors: RangeInclusive<u16>,
}

static SCHEMA: LazyLock<BTreeMap<&str, Vec<Entry>>> = LazyLock::new(|| {
    let lines = include_str!("../../data/api-schema.txt").lines().filter(|line| !line.starts_with('#'));
    let entries = |words: &'static str| words.split(' ').map(|word| entry(word).expect("a test reads it")).collect();
    lines.filter_map(|line| line.split_once(' ')).map(|(subject, words)| (subject, entries(words))).collect()
});

fn entry(word: &'static str) -> Option<Entry> {
    let (word, minors) = word.split_once('@').unwrap_or((word, "0-65535"));
    let ((name, shape), (first, last)) = (word.split_once(':')?, minors.split_once('-')?);
    Some(Entry { name, shape, minors: first.parse().ok()?..=last.parse().ok()? })
}

fn entries(subject: &str, minor: u16) -> impl Iterator<Item = &'static Entry> + use<> {
    SCHEMA.get(subject).into_iter().flatten().filter(move |entry| entry.minors.contains(&minor))
}

/// The kinds that this minor version of Kubernetes can serve, each as its `apiVersion` and its name.
pub fn kinds(minor: u16) -> impl Iterator<Item = (&'static str, &'static str)> {
    let served = SCHEMA.keys().filter(move |subject| entries(subject, minor).next().is_some());
    served.filter_map(|subject| subject.rsplit_once('/'))
}

/// Whether objects of a kind belong to a namespace. `None` if no supported version of Kubernetes has the kind.
pub(super) fn scope(api_version: &str, kind: &str) -> Option<Place> {
    let entry = SCHEMA.get(&*format!("{api_version}/{kind}"))?.first()?;
    Some(if entry.name == "namespace" { Place::Namespace } else { Place::Cluster })
}

/// Finds fields that do not exist or have another type, and list items that are written twice. Objects of custom kinds have no
/// mistakes here.
pub fn mistakes(object: &Tree, minor: u16) -> Vec<Mistake> {
    let text = |key| object.get(key).and_then(Tree::text).unwrap_or_default();
    let (version, kind) = (text("apiVersion"), text("kind"));
    let Some(root) = entries(&format!("{version}/{kind}"), minor).next() else {
        return unserved(version, kind, minor).into_iter().collect();
    };
    let mut checker = Checker { minor, path: FieldPath::default(), found: Vec::new() };
    checker.check(object, root.shape);
    checker.found
}

/// The mistake of a kind that this version of Kubernetes does not have, if its API group is one of Kubernetes.
fn unserved(version: &str, kind: &str, minor: u16) -> Option<Mistake> {
    let group = |version: &'_ str| version.rsplit_once('/').map(|(group, _)| group.to_owned());
    // The last kinds of the group `extensions` were removed in 1.22.
    let own = group(version);
    if own.as_deref() != Some("extensions") && kinds(minor).all(|(other, _)| group(other) != own) {
        return None;
    }
    let versions = kinds(minor).filter(|(_, other)| *other == kind).map(|(version, _)| version);
    let stable_last = |other: &&str| (!other.contains("alpha"), !other.contains("beta"), group(other) == own);
    Some(if let Some(other) = versions.max_by_key(stable_last) {
        let what = format!("is {version}, which Kubernetes 1.{minor} does not serve for {kind}; it has {other}");
        Mistake { path: ["apiVersion"].into(), what }
    } else {
        Mistake { path: ["kind"].into(), what: format!("is {kind}, which Kubernetes 1.{minor} does not have") }
    })
}

struct Checker {
    minor: u16,
    /// The path of the value that is checked now.
    path: FieldPath,
    found: Vec<Mistake>,
}

impl Checker {
    fn check(&mut self, value: &Tree, shape: &str) {
        let list = shape.strip_prefix('[').and_then(|rest| rest.rsplit_once(']'));
        let map = shape.strip_prefix('{').and_then(|rest| rest.strip_suffix('}'));
        match (value, shape, list, map) {
            (Tree::Null, ..)
            | (_, "any", ..)
            | (Tree::Text(_), "text", ..)
            | (Tree::Bool(_), "bool", ..)
            | (Tree::Whole(_) | Tree::Fraction(_), "number", ..) => {}
            (Tree::List(_) | Tree::Map(_), "text", ..) => self.report("has to be a text"),
            (_, "text", ..) => self.report("has to be a text: put it in quotation marks"),
            (_, "number", ..) => self.report("has to be a number, without quotation marks"),
            (_, "bool", ..) => self.report("has to be true or false, without quotation marks"),
            (Tree::List(items), _, Some((shape, keys)), _) => self.check_items(items, shape, keys),
            (_, _, Some(_), _) => self.report("has to be a list"),
            (Tree::Map(fields), _, _, Some(shape)) => {
                for (key, value) in fields {
                    self.below(PathPart::Key(key.clone()), |checker| checker.check(value, shape));
                }
            }
            (Tree::Map(fields), ..) => self.check_fields(fields, shape),
            _ => self.report("has to be a map"),
        }
    }

    fn check_fields(&mut self, fields: &BTreeMap<String, Tree>, of_type: &str) {
        let minor = self.minor;
        let is_top = self.path.0.is_empty();
        for (key, value) in fields.iter().filter(|(key, _)| !(is_top && *key == "status")) {
            let known = entries(of_type, minor).find(|entry| entry.name == key);
            self.below(PathPart::Key(key.clone()), |checker| {
                if let Some(entry) = known {
                    return checker.check(value, entry.shape);
                }
                let similar = closest(key, entries(of_type, minor).map(|entry| entry.name));
                let similar = similar.map(|name| format!("; did you mean `{name}`?")).unwrap_or_default();
                checker.report(&format!("is no field in Kubernetes 1.{minor}{similar}"));
            });
        }
    }

    fn check_items(&mut self, items: &[Tree], shape: &str, keys: &str) {
        let mut earlier = Vec::new();
        for (at, item) in items.iter().enumerate() {
            let name = PathPart::of_item(item, keys.split('+'));
            self.below(PathPart::Index(at), |checker| {
                checker.check(item, shape);
                if name.is_some() && earlier.contains(&name) {
                    checker.report(&format!("has the same {} as an earlier item", keys.replace('+', " and ")));
                }
            });
            earlier.push(name);
        }
    }

    fn below(&mut self, part: PathPart, check: impl FnOnce(&mut Self)) {
        self.path.0.push(part);
        check(self);
        self.path.0.pop();
    }

    fn report(&mut self, what: &str) {
        self.found.push(Mistake { path: self.path.clone(), what: what.to_owned() });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{KubeVersion, manifest::single_document};

    fn found(yaml: &str, minor: u16) -> Vec<String> {
        let mistakes = mistakes(&single_document(yaml).unwrap(), minor).into_iter();
        mistakes.map(|mistake| format!("{} {}", mistake.path, mistake.what)).collect()
    }

    fn in_container(fields: &str, minor: u16) -> Vec<String> {
        let pod =
            format!("{{apiVersion: v1, kind: Pod, status: {{a: 1}}, spec: {{containers: [{{name: a, {fields}}}]}}}}");
        found(&pod, minor).iter().map(|line| line.replace("spec.containers[0].", "")).collect()
    }

    #[test]
    fn every_supported_version_has_a_schema() {
        for version in KubeVersion::KNOWN {
            let minor = version.parse::<KubeVersion>().unwrap().minor;
            assert!(
                kinds(minor).any(|kind| kind == ("apps/v1", "Deployment")),
                "run scripts/record-schema for {version}"
            );
        }
    }

    #[test]
    fn wrong_types_and_unknown_fields_are_found() {
        let fields =
            "args: a, env: [{name: A, value: 1}], imagePullPolicie: Never, ports: [{containerPort: '80'}], tty: 'true'";
        let expected = [
            "args has to be a list",
            "env[0].value has to be a text: put it in quotation marks",
            "imagePullPolicie is no field in Kubernetes 1.29; did you mean `imagePullPolicy`?",
            "ports[0].containerPort has to be a number, without quotation marks",
            "tty has to be true or false, without quotation marks",
        ];
        assert_eq!(in_container(fields, 29), expected);
    }

    #[test]
    fn quantities_ports_and_null_have_several_forms() {
        let fields = "resources: {limits: {cpu: 1, memory: 1Gi}}, livenessProbe: {tcpSocket: {port: 80}}, env: null";
        assert_eq!(in_container(fields, 29), [""; 0]);
    }

    #[test]
    fn items_with_the_same_keys_are_found() {
        let ports =
            "ports: [{containerPort: 53}, {containerPort: 53, protocol: UDP}, {containerPort: 53, protocol: TCP}]";
        assert_eq!(in_container(ports, 29), ["ports[2] has the same containerPort and protocol as an earlier item"]);
        assert_eq!(in_container("args: [a, a]", 29), [""; 0]);
    }

    #[test]
    fn fields_and_versions_depend_on_the_version_of_kubernetes() {
        assert_eq!([27, 28].map(|minor| in_container("restartPolicy: Always", minor).len()), [1, 0]);
        let autoscaler = "{apiVersion: autoscaling/v2beta2, kind: HorizontalPodAutoscaler}";
        assert_eq!(found(autoscaler, 25), [""; 0]);
        assert!(
            found(autoscaler, 26)[0].ends_with("does not serve for HorizontalPodAutoscaler; it has autoscaling/v2")
        );
        assert!(
            found("{apiVersion: extensions/v1beta1, kind: Ingress}", 29)[0].ends_with("it has networking.k8s.io/v1")
        );
        let removed = ["kind is PodSecurityPolicy, which Kubernetes 1.29 does not have"];
        assert_eq!(found("{apiVersion: policy/v1beta1, kind: PodSecurityPolicy}", 29), removed);
        assert_eq!(found("{apiVersion: example.org/v1, kind: Pod, anything: 1}", 29), [""; 0]);
    }
}
