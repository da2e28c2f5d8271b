//! The file and the line in which each object and each of its fields is written.

use std::{collections::BTreeMap, sync::Arc};

use super::path::{FieldPath, PathPart};
use crate::{resource::Object, tree::Tree};

/// The numbers of the lines in which a value and its parts begin.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct LineNumbers {
    pub(super) line: usize,
    /// The fields of a map with their keys, or the items of a list without keys.
    pub(super) parts: Vec<(Box<str>, Self)>,
}

impl LineNumbers {
    pub(super) fn field(&self, key: &str) -> Option<&Self> {
        self.parts.iter().find(|(own, _)| **own == *key).map(|(_, lines)| lines)
    }

    /// The line of the field at `path` in `tree`. For a missing field it is the line of the nearest value around it.
    fn line_of(&self, tree: &Tree, path: &[PathPart]) -> usize {
        let below = || {
            let (part, rest) = path.split_first()?;
            let lines = match part {
                PathPart::Key(key) => self.field(key)?,
                PathPart::Index(_) | PathPart::Item(_) => &self.parts.get(part.position(tree)?)?.1,
            };
            Some(lines.line_of(part.find(tree)?, rest))
        };
        below().unwrap_or(self.line)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Origin {
    pub(super) file: Arc<str>,
    pub(super) lines: Arc<LineNumbers>,
    /// Whether the lines are those of a program's output.
    pub(super) is_rendered: bool,
}

/// Where the objects of folders of manifests are written. No digest depends on it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Origins(Arc<BTreeMap<String, Origin>>);

impl Origins {
    pub(super) fn new(by_key: BTreeMap<String, Origin>) -> Self {
        Self(Arc::new(by_key))
    }

    pub(super) fn extend(&mut self, other: Self) {
        Arc::make_mut(&mut self.0).extend(Arc::unwrap_or_clone(other.0));
    }

    /// Removes `prefix` from the names of the files. Plans have to be equal on all computers.
    pub fn strip_prefix(&mut self, prefix: &str) {
        for origin in Arc::make_mut(&mut self.0).values_mut() {
            origin.file = origin.file.strip_prefix(prefix).map_or_else(|| origin.file.clone(), Arc::from);
        }
    }

    /// Whether the object with this key comes from a chart or a kustomization.
    pub fn is_rendered(&self, key: &str) -> bool {
        self.0.get(key).is_some_and(|origin| origin.is_rendered)
    }

    /// The file and the line of a field, such as `manifests/web.yaml:12`. `None` if no file has the object.
    pub fn place(&self, object: &Object, path: &FieldPath) -> Option<String> {
        let Origin { file, lines, is_rendered } = self.0.get(&object.key)?;
        let line = lines.line_of(&object.tree(), &path.0);
        Some(if *is_rendered { format!("{file}, line {line} as rendered") } else { format!("{file}:{line}") })
    }
}
