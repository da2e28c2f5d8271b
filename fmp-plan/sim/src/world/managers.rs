//! Field managers of API objects, besides FMP: which fields they own, and what `kubectl apply` does to these fields.
//!
//! The world stores the digest of an object's manifest and not its fields. So only fields of other managers have names here.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{World, WorldEvent};

/// The field manager of plain `kubectl apply`.
const CLIENT_SIDE: &str = "kubectl-client-side-apply";

/// The fields of one object that one manager owns.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Owned {
    fields: BTreeSet<String>,
    /// Whether the manager owns the annotation `kubectl.kubernetes.io/last-applied-configuration`.
    annotation: bool,
}

/// The fields that managers own: first by the object's key, then by the manager's name.
pub(super) type Managers = BTreeMap<String, BTreeMap<String, Owned>>;

/// The key of a Node object.
pub(super) fn node_key(name: &str) -> String {
    format!("Node//{name}")
}

impl World {
    /// Adds a field to an object with plain `kubectl apply`, as a person does.
    pub fn apply_by_hand(&mut self, object: &str, field: &str) {
        let managers = self.managers.entry(object.to_owned()).or_default();
        let owned = managers.entry(CLIENT_SIDE.to_owned()).or_default();
        owned.fields.insert(field.to_owned());
        owned.annotation = true;
    }

    /// Adds a field to every object and every Node with plain `kubectl apply`, as a person does.
    pub(crate) fn apply_all_by_hand(&mut self, field: &str) {
        let nodes = self.nodes.keys().map(|name| node_key(name));
        let objects: Vec<String> = self.objects.keys().cloned().chain(nodes).collect();
        objects.iter().for_each(|object| self.apply_by_hand(object, field));
    }

    /// Whether another manager than FMP owns a field of an object.
    pub fn has_field(&self, object: &str, field: &str) -> bool {
        self.managers.get(object).is_some_and(|managers| managers.values().any(|owned| owned.fields.contains(field)))
    }

    /// Does what FMP's script does on a main: first it ends other managers' ownership of the annotation, then it applies the
    /// manifest. Returns `false` if the script was interrupted.
    pub(super) fn release_and_apply(&mut self, object: &str) -> bool {
        let owns = |managers: &BTreeMap<String, Owned>| managers.values().any(|owned| owned.annotation);
        if self.managers.get(object).is_some_and(owns) {
            if !self.begin_change() {
                return false;
            }
            let managers = self.managers.get_mut(object).into_iter().flat_map(BTreeMap::values_mut);
            managers.for_each(|owned| owned.annotation = false);
            if !self.begin_change() {
                return false;
            }
        }
        self.apply_by_server(object);
        true
    }

    /// Does what `kubectl apply --server-side` does with FMP's manifest, which contains no fields of other managers.
    ///
    /// kubectl transfers the fields of each manager that owns the annotation to FMP and applies the manifest again. The API
    /// then deletes the fields that the manifest lacks
    /// ([`migrateToSSAIfNecessary`](https://github.com/kubernetes/kubectl/blob/v0.29.15/pkg/cmd/apply/apply.go)).
    pub(crate) fn apply_by_server(&mut self, object: &str) {
        let Some(managers) = self.managers.get_mut(object) else { return };
        let migrated: Vec<Owned> =
            managers.extract_if(.., |_, owned| owned.annotation).map(|(_, owned)| owned).collect();
        for field in migrated.into_iter().flat_map(|owned| owned.fields) {
            self.record_event(WorldEvent::Dropped { object: object.to_owned(), field });
        }
    }
}

#[cfg(test)]
mod tests {
    use fmp_core::Digest;
    use fmp_exec::{Applied, Context};
    use fmp_plan::{Action, Step, step::Subject};

    use crate::{scenario::Shape, testing::settled};

    const OBJECT: &str = "ConfigMap/kube-system/coredns";

    /// The step can be interrupted at two moments: before the annotation is released, and before the manifest is applied.
    #[test]
    fn an_interrupted_apply_deletes_no_field_of_other_managers() {
        let mut world = settled(&Shape::usual());
        world.apply_by_hand(OBJECT, "data.mine");
        let manifest = Digest::of("another manifest");
        let step = Step::alone(
            "x",
            Subject::Cluster,
            Action::ApplyObject { key: OBJECT.to_owned(), manifest, taking: Vec::new() },
        );
        let cx = Context { epoch: 99, ..Context::default() };
        for strokes in 0..2 {
            let mut world = world.clone();
            assert!(world.carry_out(&cx, &step, Some(strokes)).is_err(), "{strokes}");
            assert!(world.has_field(OBJECT, "data.mine"), "{strokes}");
            assert_eq!(world.apply(&cx, &step).unwrap(), Applied::Done, "{strokes}");
            assert!(world.has_field(OBJECT, "data.mine"), "{strokes}");
        }
    }
}
