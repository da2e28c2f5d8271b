//! The file and the line in which each object and each of its fields is written.

use std::{collections::BTreeMap, sync::Arc};

use super::path::{FieldPath, PathPart};
use crate::{KubeVersion, resource::Object, tree::Tree};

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

/// What charts make for earlier versions of Kubernetes, by the version and the name of the folder.
type EarlierCharts = BTreeMap<(KubeVersion, String), Option<Vec<Object>>>;

/// Where the objects of folders of manifests come from. No digest depends on it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Origins {
    by_key: Arc<BTreeMap<String, Origin>>,
    /// The folders whose objects may not be those that the user means, by name. Each has the condition to wait for.
    pub(crate) doubts: BTreeMap<String, String>,
    pub(crate) earlier: Arc<EarlierCharts>,
}

impl Origins {
    pub(super) fn new(by_key: BTreeMap<String, Origin>) -> Self {
        Self { by_key: Arc::new(by_key), ..Self::default() }
    }

    pub(super) fn extend(&mut self, other: Self) {
        Arc::make_mut(&mut self.by_key).extend(Arc::unwrap_or_clone(other.by_key));
        self.doubts.extend(other.doubts);
    }

    /// Lets all changes of the objects in the folder `name` wait, and all deletions. `until` is the condition.
    #[doc(hidden)]
    pub fn doubt(&mut self, name: &str, until: String) {
        self.doubts.insert(name.to_owned(), until);
    }

    /// Sets the objects that the chart `name` has while the control plane runs an earlier `version`. `None` if the chart can't be
    /// rendered for it.
    #[doc(hidden)]
    pub fn set_earlier(&mut self, name: &str, version: KubeVersion, objects: Option<Vec<Object>>) {
        Arc::make_mut(&mut self.earlier).insert((version, name.to_owned()), objects);
    }

    /// Removes `prefix` from the names of the files. Plans have to be equal on all computers.
    pub fn strip_prefix(&mut self, prefix: &str) {
        for origin in Arc::make_mut(&mut self.by_key).values_mut() {
            origin.file = origin.file.strip_prefix(prefix).map_or_else(|| origin.file.clone(), Arc::from);
        }
    }

    /// Whether the object with this key comes from a chart or a kustomization.
    pub fn is_rendered(&self, key: &str) -> bool {
        self.by_key.get(key).is_some_and(|origin| origin.is_rendered)
    }

    /// The file and the line of a field, such as `manifests/web.yaml:12`. `None` if no file has the object.
    pub fn place(&self, object: &Object, path: &FieldPath) -> Option<String> {
        let Origin { file, lines, is_rendered } = self.by_key.get(&object.key)?;
        let line = lines.line_of(&object.tree(), &path.0);
        Some(if *is_rendered { format!("{file}, line {line} as rendered") } else { format!("{file}:{line}") })
    }
}
