//! Decides whether a saved plan can still be carried out.

use fmp_core::observed::Observed;
use fmp_exec::remainder::{self, Uncovered};
use fmp_plan::{Action, Plan, Standing, Step, codec};

use crate::Cluster;

/// The plan to carry out where a person saved one: the saved plan, or the rest of it after an interrupted run. The error says
/// why the plan is out of date: it was made from another `cluster.toml` or bundle, or for another state of the hosts.
pub(super) fn plan_to_carry_out(
    cluster: &Cluster,
    saved: Plan,
    now: Plan,
    observed: &Observed,
) -> Result<Plan, Vec<String>> {
    // Digests compare plans of one format.
    let now = Plan { format: saved.format, ..now };
    let mut why = Vec::new();
    if saved.basis.spec != cluster.spec.digest {
        why.push(format!("cluster.toml has changed: it was {}, now it is {}", saved.basis.spec, cluster.spec.digest));
    }
    if saved.basis.bundle != cluster.lock.digest() {
        why.push(format!("the bundle has changed: it was {}, now it is {}", saved.basis.bundle, cluster.lock.digest()));
    }
    if why.is_empty() {
        // An equal plan is valid, whatever has happened since the plan was saved.
        if codec::digest(&saved) == codec::digest(&now) {
            return Ok(saved);
        }
        let is_blocked = now.standing() == Standing::Blocked;
        if !is_blocked && !deletes_object_to_keep(&saved, &now) && fmp_plan::changed(&saved, observed).is_empty() {
            let missing = missing_drains(&saved, &now);
            return if missing.is_empty() { Ok(saved) } else { Err(missing) };
        }
        let uncovered = remainder::uncovered(&saved, &now, observed);
        if !is_blocked && uncovered.is_empty() {
            cluster.note(&format!("{} of the {} steps of this plan are left", now.steps.len(), saved.steps.len()));
            return Ok(now);
        }
        // Changed facts explain why steps differ, so they are enough.
        let is_fact = |uncovered: &&Uncovered| matches!(uncovered, Uncovered::Fact(_));
        let only_facts = uncovered.iter().any(|uncovered| is_fact(&uncovered));
        why.extend(uncovered.iter().filter(|it| !only_facts || is_fact(it)).map(ToString::to_string));
    }
    why.extend(
        now.waiting
            .iter()
            .filter(|_| now.steps.is_empty())
            .map(|item| format!("{} waits until {}", item.what, item.until)),
    );
    Err(why)
}

/// Whether the saved plan deletes an object that a new plan keeps, for example because a manifest file was emptied. The
/// plan's basis does not show this, because it only contains facts about the cluster.
fn deletes_object_to_keep(saved: &Plan, now: &Plan) -> bool {
    let waits = |step: &Step| now.waiting.iter().any(|item| item.concerns(&step.id));
    let stays = |key: &str| now.notes.iter().any(|note| note.about == key);
    let is_kept = |step: &Step| matches!(&step.action, Action::DeleteObject { key, .. } if waits(step) || stays(key));
    saved.steps.iter().any(is_kept)
}

/// Names the nodes that a new plan drains for a step which the saved plan makes without a drain. The basis has only the digests of
/// files, so it does not show which of their texts the planner knew.
fn missing_drains(saved: &Plan, now: &Plan) -> Vec<String> {
    let has = |id: &str| saved.steps.binary_search_by(|step| step.id.as_str().cmp(id)).is_ok();
    let missing = |step: &Step| {
        let (node, served) = (step.node()?, step.id.as_str().strip_suffix("/drain")?);
        (has(served) && !has(step.id.as_str())).then(|| format!("{node} has to be drained for {served}"))
    };
    now.steps.iter().filter_map(missing).collect()
}
