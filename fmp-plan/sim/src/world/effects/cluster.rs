//! The effect of steps that change objects of the API.

use std::collections::BTreeSet;

use fmp_core::{
    Digest, NodeName,
    manifest::{DIGEST, annotation},
    observed::{FieldsSeen, ObjectSeen},
    paths::APPLIED,
    resource::{CORDONED, DRAINED, EMPTYING, NodeObject, Object, taint_place},
};
use fmp_exec::{Applied, Context, Effect, Failure, FailureKind, Retry};

use super::stale;
use crate::world::{World, WorldEvent, api::empty_node, contents, later, managers::node_key};

impl World {
    pub(crate) fn apply_node(
        &mut self,
        by: Option<&NodeName>,
        name: &str,
        object: &NodeObject,
    ) -> Result<Applied, Failure> {
        self.check_api(by)?;
        let before = self.nodes.get(name).cloned();
        let mut node = before.clone().unwrap_or_else(empty_node);
        match (node.pod_cidr, object.pod_cidr) {
            (Some(found), Some(wanted)) if found != wanted => {
                // The API refuses to change a Node's pod range.
                return Ok(stale(format!("Node {name}: pod range"), wanted.to_string(), found.to_string()));
            }
            (found, wanted) => node.pod_cidr = found.or(wanted),
        }
        // The API removes a label that FMP applied earlier and does not apply any more.
        let applied = std::mem::replace(&mut node.applied_labels, object.labels.keys().cloned().collect());
        node.labels.retain(|label, _| !applied.contains(label));
        node.labels.extend(object.labels.clone());
        // A taint replaces the one with the same key and effect. One that ends with `-` only removes it.
        for taint in &object.taints {
            let removed = taint.strip_suffix('-').unwrap_or(taint);
            node.taints.retain(|own| taint_place(own) != taint_place(removed));
        }
        node.taints.extend(object.taints.iter().filter(|taint| !taint.ends_with('-')).cloned());
        if before.as_ref() == Some(&node) {
            return Ok(Applied::AlreadyDone);
        }
        if !self.release_and_apply(&node_key(name)) {
            return Ok(Applied::Done);
        }
        self.nodes.insert(name.to_owned(), node);
        Ok(Applied::Done)
    }

    /// Cordons a Node. A Node that a person has cordoned gets no label of FMP, so FMP does not uncordon it later.
    pub(crate) fn cordon(&mut self, by: Option<&NodeName>, node: &NodeName) -> Result<Applied, Failure> {
        self.check_api(by)?;
        let Some(seen) = self.nodes.get_mut(node.as_str()) else { return Ok(no_such_node(node)) };
        if std::mem::replace(&mut seen.unschedulable, true) {
            return Ok(Applied::AlreadyDone);
        }
        seen.labels.insert(CORDONED.to_owned(), EMPTYING.to_owned());
        Ok(Applied::Done)
    }

    pub(crate) fn uncordon(&mut self, by: Option<&NodeName>, node: &NodeName) -> Result<Applied, Failure> {
        self.check_api(by)?;
        let Some(seen) = self.nodes.get_mut(node.as_str()) else { return Ok(Applied::AlreadyDone) };
        if seen.labels.remove(CORDONED).is_none() {
            return Ok(Applied::AlreadyDone);
        }
        seen.unschedulable = false;
        self.drained.remove(node.as_str());
        Ok(Applied::Done)
    }

    /// Evicts the pods of a Node, as far as their budgets allow it. If pods remain, the step fails and is retried later.
    pub(crate) fn drain(&mut self, by: Option<&NodeName>, node: &NodeName) -> Result<Applied, Failure> {
        self.check_api(by)?;
        match self.nodes.get(node.as_str()).map(|seen| seen.unschedulable) {
            None => Ok(no_such_node(node)),
            Some(false) => Ok(stale(format!("Node {node}"), "cordoned", "schedulable")),
            Some(true) => match self.evict(node) {
                None => {
                    self.drained.insert(node.to_string());
                    let label = self.nodes.get_mut(node.as_str()).and_then(|seen| seen.labels.get_mut(CORDONED));
                    if let Some(label) = label {
                        DRAINED.clone_into(label);
                    }
                    Ok(Applied::Done)
                }
                Some(by) => {
                    let kind = FailureKind::Undrained { node: node.to_string(), by, pods: "some".to_owned() };
                    Err(Failure { effect: Effect::MayHaveHappened, retry: Retry::Later, kind, source: None })
                }
            },
        }
    }

    pub(crate) fn delete_node(&mut self, by: Option<&NodeName>, node: &NodeName) -> Result<Applied, Failure> {
        self.check_api(by)?;
        let beneath_pods = self.has_running_pods(node);
        let gone = self.nodes.remove(node.as_str()).is_none();
        self.managers.remove(&node_key(node.as_str()));
        if !gone {
            self.record_event(WorldEvent::Deleted { node: node.clone(), beneath_pods });
        }
        self.drained.remove(node.as_str());
        Ok(if gone { Applied::AlreadyDone } else { Applied::Done })
    }

    pub(crate) fn apply_object(
        &mut self,
        by: Option<&NodeName>,
        key: &str,
        manifest: Digest,
        cx: &Context,
    ) -> Result<Applied, Failure> {
        self.check_api(by)?;
        if !self.release_and_apply(key) {
            return Ok(Applied::Done);
        }
        let text =
            cx.texts.get(&manifest).filter(|text| self.keeps_contents || key == APPLIED || text.contains(DIGEST));
        let live = text.map(|text| Object::new("", "", "", text.clone()).tree());
        // If the planner has left out fields, the object has the digest of the whole manifest.
        let digest =
            live.as_ref().and_then(|live| annotation(live, DIGEST)).map_or_else(|| manifest.to_string(), str::to_owned);
        let fields = match live {
            Some(live) if key == APPLIED => Some(FieldsSeen { owned: live.clone(), live, others: BTreeSet::new() }),
            live => live.filter(|_| self.keeps_contents).map(contents::applied),
        };
        let applied = ObjectSeen { digest, fields };
        let before = self.objects.insert(key.to_owned(), applied.clone());
        Ok(if before == Some(applied) { Applied::AlreadyDone } else { Applied::Done })
    }

    pub(crate) fn delete_object(&mut self, by: Option<&NodeName>, key: &str, before: &str) -> Result<Applied, Failure> {
        self.check_api(by)?;
        match self.objects.get(key).map(|seen| seen.digest.clone()) {
            None => Ok(Applied::AlreadyDone),
            Some(found) if found != before => Ok(stale(key.to_owned(), before, found)),
            Some(_) => {
                self.objects.remove(key);
                self.managers.remove(key);
                Ok(Applied::Done)
            }
        }
    }

    pub(crate) fn check_api(&self, by: Option<&NodeName>) -> Result<(), Failure> {
        let refused = |why: &str| Err(later(FailureKind::Other(why.to_owned())));
        match by {
            None => refused("no apiserver answers"),
            Some(_) if !self.has_leader() => refused("etcdserver: no leader"),
            Some(_) if self.has_alarm() => refused("etcdserver: mvcc: database space exceeded"),
            Some(_) => Ok(()),
        }
    }
}

fn no_such_node(node: &NodeName) -> Applied {
    stale(format!("Node {node}"), "present", "absent")
}
