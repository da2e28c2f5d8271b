//! The contents of simulated objects, for people who practise: what FMP has applied, and what a person has changed since.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    manifest::{FieldPath, PathPart},
    observed::{FieldsSeen, field},
    tree::Tree,
};

use super::World;

/// The field manager of `kubectl edit`.
const EDITOR: &str = "kubectl-edit";

impl World {
    /// Lets the world store the content of each object that is applied from now on. Otherwise it stores only digests, which is faster.
    pub const fn keep_contents(&mut self) {
        self.keeps_contents = true;
    }

    /// Changes an existing field of an object, as `kubectl edit` does. Returns whether the world has this field.
    pub fn edit_object(&mut self, key: &str, path: &FieldPath, value: Tree) -> bool {
        let fields = self.objects.get_mut(key).and_then(|seen| seen.fields.as_mut());
        let Some(FieldsSeen { live, owned, others }) = fields.filter(|fields| path.find(&fields.live).is_some()) else {
            return false;
        };
        disown(owned, live, &path.0);
        path.set(live, Some(value));
        others.insert(EDITOR.to_owned());
        true
    }
}

/// An object after FMP has applied `manifest`.
pub(super) fn applied(manifest: Tree) -> FieldsSeen {
    FieldsSeen { owned: field_set(&manifest), live: manifest, others: BTreeSet::new() }
}

/// All fields of a value, in the form of `managedFields`. The API knows from a schema which lists have keys. Here it is all lists whose
/// items have different names.
fn field_set(value: &Tree) -> Tree {
    let named = |item: &Tree| Some((format!("k:{{\"name\":{}}}", item.get("name")?.line()), field_set(item)));
    Tree::Map(match value {
        Tree::Map(fields) => fields.iter().map(|(key, value)| (format!("f:{key}"), field_set(value))).collect(),
        Tree::List(items) => {
            let keyed: Option<BTreeMap<_, _>> = items.iter().map(named).collect();
            keyed.filter(|keyed| keyed.len() == items.len()).unwrap_or_default()
        }
        _ => BTreeMap::new(),
    })
}

/// Removes the field at `path` from a set of fields, or the value around it that is owned as a whole.
fn disown(owned: &mut Tree, live: &Tree, path: &[PathPart]) -> Option<()> {
    let (Tree::Map(fields), Some((part, rest))) = (owned, path.split_first()) else { return None };
    let live = part.find(live)?;
    let name = match part {
        PathPart::Key(key) => format!("f:{key}"),
        _ => fields.keys().find(|name| field::is(live, name))?.clone(),
    };
    let below = fields.get_mut(&name)?;
    disown(below, live, rest);
    // An empty set would stand for the whole value.
    if rest.is_empty() || below.map().is_none_or(BTreeMap::is_empty) {
        fields.remove(&name);
    }
    Some(())
}
