//! The manifests that are part of FMP: YAML files that become JSON, with the fields in the order of the file.
//!
//! Clusters store the digest of this JSON text. The same manifest has to give the same bytes in every release.
//! Otherwise FMP would update the object in each cluster. Therefore a [`Layout`] keeps what a [`Tree`] loses: the order
//! of fields, and which values are on one line. The main function is [`shipped`].

use std::{collections::BTreeMap, sync::Arc};

use super::{Fault, collect::object, yaml};
use crate::{
    resource::{Object, Text},
    tree::Tree,
};

/// A value in a manifest, with the order of its fields and its line breaks.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Layout {
    /// A text, a number, true, false or null.
    Scalar(Tree),
    /// A list, with its items.
    List(Lines, Vec<Layout>),
    /// A map, with its fields in the order of the file.
    Map(Lines, Vec<(String, Layout)>),
}

/// Whether the elements of a list or map are on one line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lines {
    /// All elements are on one line.
    One,
    /// Each element is on its own line.
    Each,
}

/// The manifest of an object that is part of FMP. The settings of a cluster are written into a copy of the manifest.
#[derive(Debug, Clone)]
pub(crate) struct Manifest {
    key: String,
    /// The manifest as JSON. `None` if `layout` was changed since the text was made.
    text: Option<Text>,
    layout: Arc<Layout>,
}

/// Manifests that are part of FMP, by the keys of their objects.
pub(crate) type Manifests = BTreeMap<String, Manifest>;

/// Reads the manifests in `files`, the content of files that are part of FMP.
///
/// # Panics
/// If a file contains no valid manifest. Tests read each file.
pub(crate) fn shipped(files: &[&str]) -> Manifests {
    let read = |text: &&str| read(text).unwrap_or_else(|fault| panic!("{}: {}", fault.message, fault.help));
    files.iter().flat_map(read).map(|manifest| (manifest.key.clone(), manifest)).collect()
}

fn read(text: &str) -> Result<Vec<Manifest>, Fault> {
    let manifest = |layout: Layout| {
        let text = Text::new(layout.text());
        let tree = serde_json::from_str(&text.text).unwrap_or(Tree::Null);
        let Object { key, .. } = object(&tree, &(0..0))?;
        Ok(Manifest { key, text: Some(text), layout: Arc::new(layout) })
    };
    yaml::layouts(text)?.into_iter().map(manifest).collect()
}

impl Manifest {
    /// The kind of the object: the first part of its key.
    pub(crate) fn kind(&self) -> &str {
        self.key.split('/').next().unwrap_or_default()
    }

    /// The content of the manifest, for changes.
    pub(crate) fn edit(&mut self) -> &mut Layout {
        self.text = None;
        Arc::make_mut(&mut self.layout)
    }

    /// Replaces each text and each name of a field that is equal to `old` by `new`.
    pub(crate) fn rename(&mut self, old: &str, new: &str) {
        if self.text.as_ref().is_none_or(|text| text.text.contains(old)) {
            self.edit().rename(old, new);
        }
    }

    /// The object that FMP applies, with the changed content.
    pub(crate) fn object(&self) -> Object {
        let text = || Text::new(self.layout.text());
        Object { key: self.key.clone(), manifest: self.text.clone().unwrap_or_else(text), takes: &[] }
    }
}

impl Layout {
    /// The value at a JSON pointer ([RFC 6901](https://www.rfc-editor.org/rfc/rfc6901)). `None` if there is no such
    /// value.
    pub(crate) fn find(&mut self, pointer: &str) -> Option<&mut Self> {
        pointer.split('/').skip(1).try_fold(self, |value, key| match value {
            Self::Map(_, fields) => fields.iter_mut().find(|(name, _)| name == key).map(|(_, value)| value),
            Self::List(_, items) => items.get_mut(key.parse::<usize>().ok()?),
            Self::Scalar(_) => None,
        })
    }

    /// The value at a JSON pointer.
    ///
    /// # Panics
    /// If there is no such value. The manifest and the code that edits it then contradict each other.
    pub(crate) fn at(&mut self, pointer: &str) -> &mut Self {
        self.find(pointer).unwrap_or_else(|| panic!("a manifest has no `{pointer}`"))
    }

    /// The text at a JSON pointer.
    ///
    /// # Panics
    /// If there is no text at this pointer.
    pub(crate) fn text_at(&mut self, pointer: &str) -> &mut String {
        match self.at(pointer) {
            Self::Scalar(Tree::Text(text)) => text,
            other => panic!("`{pointer}` of a manifest is no text but {other:?}"),
        }
    }

    /// The items of the list at a JSON pointer.
    ///
    /// # Panics
    /// If there is no list at this pointer.
    pub(crate) fn list_at(&mut self, pointer: &str) -> &mut Vec<Self> {
        match self.at(pointer) {
            Self::List(_, items) => items,
            other => panic!("`{pointer}` of a manifest is no list but {other:?}"),
        }
    }

    /// Adds an annotation to the pods that this object creates, if it has a template for them.
    pub(crate) fn annotate_pods(&mut self, name: &str, value: String) {
        let annotation = (name.to_owned(), Self::from(value));
        if let Some(Self::Map(_, annotations)) = self.find("/spec/template/metadata/annotations") {
            annotations.push(annotation);
        } else if let Some(Self::Map(_, fields)) = self.find("/spec/template/metadata") {
            fields.push(("annotations".to_owned(), Self::Map(Lines::One, vec![annotation])));
        }
    }

    /// Removes the field `field`, if this value is a map that has it.
    pub(crate) fn remove(&mut self, field: &str) {
        if let Self::Map(_, fields) = self {
            fields.retain(|(name, _)| name != field);
        }
    }

    fn rename(&mut self, old: &str, new: &str) {
        let set = |text: &mut String| {
            if text == old {
                new.clone_into(text);
            }
        };
        match self {
            Self::Scalar(Tree::Text(text)) => set(text),
            Self::Scalar(_) => {}
            Self::List(_, items) => items.iter_mut().for_each(|item| item.rename(old, new)),
            Self::Map(_, fields) => fields.iter_mut().for_each(|(name, value)| {
                set(name);
                value.rename(old, new);
            }),
        }
    }

    /// The value as a JSON document, with a line break at the end.
    pub(crate) fn text(&self) -> String {
        self.json("") + "\n"
    }

    /// The value as JSON. Lines after the first begin with `indent`.
    fn json(&self, indent: &str) -> String {
        let inner = format!("{indent}  ");
        let (lines, [open, close], space, parts): (_, _, _, Vec<String>) = match self {
            Self::Scalar(value) => return value.line(),
            Self::List(lines, items) => (lines, ["[", "]"], "", items.iter().map(|item| item.json(&inner)).collect()),
            Self::Map(lines, fields) => {
                let field = |(name, value): &(String, Self)| format!("{}: {}", quoted(name), value.json(&inner));
                (lines, ["{", "}"], " ", fields.iter().map(field).collect())
            }
        };
        match lines {
            _ if parts.is_empty() => format!("{open}{close}"),
            Lines::One => format!("{open}{space}{}{space}{close}", parts.join(", ")),
            Lines::Each => format!("{open}\n{inner}{}\n{indent}{close}", parts.join(&format!(",\n{inner}"))),
        }
    }
}

fn quoted(text: &str) -> String {
    Tree::Text(text.to_owned()).line()
}

impl From<String> for Layout {
    fn from(text: String) -> Self {
        Self::Scalar(Tree::Text(text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "\
kind: Service
apiVersion: v1
metadata: { name: web, namespace: data }
spec:
  ports:
    - { port: 80, name: \"http\" }
    - port: 443
      name: https
  selector: {}
  externalIPs:
    - 192.0.2.1
---
apiVersion: v1
kind: ConfigMap
metadata: { name: web, namespace: data }
data:
  file: |
    a \"b\"
";

    #[test]
    fn json_has_the_order_and_the_lines_of_the_file() {
        let [config, service] = ["ConfigMap/data/web", "Service/data/web"].map(|key| shipped(&[FILE])[key].object());
        let text = r#"{
  "kind": "Service",
  "apiVersion": "v1",
  "metadata": { "name": "web", "namespace": "data" },
  "spec": {
    "ports": [
      { "port": 80, "name": "http" },
      {
        "port": 443,
        "name": "https"
      }
    ],
    "selector": {},
    "externalIPs": [
      "192.0.2.1"
    ]
  }
}
"#;
        assert_eq!(&*service.manifest.text, text);
        // YAML allows no multi-line text in braces. Therefore a map with a single plain value is always written on one
        // line.
        assert!(config.manifest.text.contains(r#""data": { "file": "a \"b\"\n" }"#));
    }

    #[test]
    fn an_edit_of_a_copy_does_not_change_the_original() {
        let all = shipped(&[FILE]);
        let before = all["Service/data/web"].object();
        let mut service = all["Service/data/web"].clone();
        let spec = service.edit().at("/spec");
        *spec.text_at("/ports/1/name") = "tls".to_owned();
        spec.list_at("/externalIPs").push("192.0.2.2".to_owned().into());
        spec.remove("selector");
        assert!(spec.find("/selector").is_none() && spec.find("/ports/2").is_none());
        service.rename("port", "number");
        let text = &service.object().manifest.text;
        assert!(
            text.contains("{ \"number\": 80, \"name\": \"http\" }") && text.contains("\"name\": \"tls\""),
            "{text}"
        );
        assert!(text.contains("\"192.0.2.1\",\n      \"192.0.2.2\"\n"), "{text}");
        assert_eq!(all["Service/data/web"].object(), before);
    }
}
