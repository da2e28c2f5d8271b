//! Compares objects of the API with their manifests.
//!
//! [`sent`] decides what FMP would send, [`fields`] compares that with the object, and [`refusals`] finds out whether the API would
//! accept it.

mod fields;
mod records;
mod refusals;
mod secrets;
mod sent;
#[cfg(test)]
mod tests;

use fmp_core::{
    manifest::{DIGEST, annotate},
    observed::{Api, Fact, ObjectSeen, Observed, Verdict},
    platform::is_installation,
    resource::{Object, Text},
    role::paths::INVENTORY,
    tree::Tree,
};

pub(crate) use self::records::Records;
use self::{
    fields::{Applied, Compared, Difference},
    records::Recorded,
    refusals::Way,
};
use super::{Delta, Sides, Task, Work};
use crate::{
    action::Action,
    fact::FactKey,
    plan::{Reason, Verb},
};

/// An object that has to be applied.
struct Pending {
    /// The manifest that FMP sends, as a value and as the text in the plan.
    sent: Tree,
    text: Text,
    compared: Compared,
    /// Whether the object is a hook that has to run.
    is_due_hook: bool,
}

pub(super) fn object_delta(sides: Sides<'_>, records: &Records, wanted: &Object) -> Delta {
    object_work(sides, records, wanted).into()
}

fn object_work(sides: Sides<'_>, records: &Records, wanted: &Object) -> Result<Option<Work>, String> {
    let api = known_api(sides.observed)?;
    let seen = seen(api, wanted)?;
    let Some(pending) = pending(records, wanted, seen) else { return Ok(None) };
    let dry_run = sides.release.dry_runs.get(&wanted.key).filter(|dry_run| dry_run.manifest == pending.text.digest);
    let verdict = match dry_run.map(|dry_run| &dry_run.verdict) {
        Some(Verdict::Unchanged) if !pending.is_due_hook => return Ok(None),
        verdict => verdict,
    };
    if let Some(until) = records.doubts.get(&wanted.key) {
        return Err(until.clone());
    }
    let lost_values = secrets::consents_to_losses(sides.spec, wanted, &pending.sent, seen)?;
    let way = refusals::way(sides.spec, wanted, &pending.sent, verdict)?;
    let facts = vec![FactKey::Object { key: wanted.key.clone() }];
    let apply = |taken: Vec<String>| {
        let taking = wanted.takes.iter().map(|field| (*field).to_owned()).chain(taken).collect();
        Action::ApplyObject { key: wanted.key.clone(), manifest: pending.text.digest, taking }
    };
    let hook = pending.is_due_hook.then(|| Reason::words(HOOK_RUNS));
    let Some(seen) = seen else {
        let work = Work::new(Verb::Create, Task::One(apply(Vec::new())), facts);
        let why = match records.by_key.get(&wanted.key) {
            Some(Recorded::Adopts(key)) => {
                Some(Reason::words(format!("{key} exists already, so hooks for the installation don't run")))
            }
            _ => hook,
        };
        return Ok(Some(work.with_reasons(why).with_texts([pending.text.clone()])));
    };
    let others: Vec<String> = seen.fields.iter().flat_map(|fields| &fields.others).cloned().collect();
    let differences = &pending.compared.differences;
    let replace = || {
        let delete = Action::DeleteObject { key: wanted.key.clone(), before: seen.digest.clone() };
        Task::Chain(vec![("delete", delete), ("apply", apply(Vec::new()))])
    };
    let reasons = field_reasons(differences, &others);
    let (task, reasons, consent) = match (hook, way) {
        // An earlier run has started this Job. The step only waits for its end.
        (Some(hook), Way::Apply) if seen.digest == wanted.manifest.digest.to_string() => {
            (Task::One(apply(Vec::new())), vec![hook], None)
        }
        (Some(hook), Way::Apply) => (replace(), vec![hook], None),
        (Some(hook), Way::Replace { consent, .. }) => (replace(), vec![hook], consent),
        (None, Way::Replace { why, consent }) => (replace(), [vec![Reason::words(why)], reasons].concat(), consent),
        (None, Way::Apply) => (Task::One(apply(taken_fields(&pending.compared, !others.is_empty()))), reasons, None),
    };
    let diffs: Vec<String> = differences.iter().filter_map(Difference::diff).collect();
    let work =
        Work::new(Verb::Update, task, facts).with_reasons(reasons).with_consents(consent).with_consents(lost_values);
    Ok(Some(work.with_diff((!diffs.is_empty()).then(|| diffs.concat())).with_texts([pending.text.clone()])))
}

/// The reason for the steps of a hook.
const HOOK_RUNS: &str = "this hook runs now, and later steps of its chart wait for its end";

/// Returns the observed object, `None` if there is none, or the condition to wait for.
fn seen<'a>(api: Option<&'a Api>, wanted: &Object) -> Result<Option<&'a ObjectSeen>, String> {
    match api.and_then(|api| api.objects.get(&wanted.key)) {
        None | Some(Fact::Absent) => Ok(None),
        Some(Fact::Known(seen)) => installation_mismatch(wanted, seen).map_or(Ok(Some(seen)), Err),
        // If the objects of a kind can't be listed, the record of this kind can't be compared either.
        Some(Fact::Unknown(why)) if wanted.key.starts_with(INVENTORY) => {
            Err(format!("the API lists the objects of its kind: {why}"))
        }
        Some(Fact::Unknown(why)) => Err(format!("the API says what {} is: {why}", wanted.key)),
    }
}

/// The manifest that FMP would send for an object. `None` if the object is in sync or can't be compared.
pub(crate) fn pending_manifest(records: &Records, api: &Api, wanted: &Object) -> Option<Text> {
    pending(records, wanted, seen(Some(api), wanted).ok()?).map(|pending| pending.text)
}

/// Compares an object with its manifest. `None` if it is in sync.
fn pending(records: &Records, wanted: &Object, seen: Option<&ObjectSeen>) -> Option<Pending> {
    let is_due_hook = match records.by_key.get(&wanted.key) {
        Some(Recorded::Done) => return None,
        recorded => recorded == Some(&Recorded::Due),
    };
    let digest = wanted.manifest.digest.to_string();
    let applied = if seen.is_some_and(|seen| seen.digest == digest) { Applied::Wanted } else { Applied::Other };
    // A hook is created anew, so nothing of the existing one counts.
    let fields = seen.and_then(|seen| seen.fields.as_ref()).filter(|_| !is_due_hook);
    let may_be_in_sync = applied == Applied::Wanted && !is_due_hook;
    if may_be_in_sync && fields.is_none() {
        return None;
    }
    let manifest = wanted.tree();
    if seen.is_some() && !is_due_hook && sent::is_created_once(&manifest) {
        return None;
    }
    let mut sent = sent::sent(wanted.kind(), &manifest, fields);
    let compare = |seen| fields::compare(&sent, secrets::with_marks(&sent, seen).as_ref().unwrap_or(seen), applied);
    let compared = fields.map(compare).unwrap_or_default();
    if may_be_in_sync && compared.differences.is_empty() {
        return None;
    }
    if sent == manifest {
        return Some(Pending { sent, text: wanted.manifest.clone(), compared, is_due_hook });
    }
    // The object gets the digest of the whole manifest, so that the next plan finds it in sync.
    annotate(&mut sent, [(DIGEST, digest)]);
    Some(Pending { text: Text::new(sent.lines()), sent, compared, is_due_hook })
}

/// The fields that FMP has to take over from other managers. Another manager that wrote the same value also owns the field, so in an
/// object that `is_shared` all changed fields count.
fn taken_fields(Compared { differences, respelled }: &Compared, is_shared: bool) -> Vec<String> {
    let taken = differences.iter().filter(|field| field.taken || is_shared && field.is_changed());
    taken.map(|field| &field.path).chain(respelled.iter().filter(|_| is_shared)).cloned().collect()
}

/// Returns a condition to wait for if the cluster contains another installation of the platform than `cluster.toml` names. The
/// licence is bound to the installation's identifier, and the data to both.
fn installation_mismatch(wanted: &Object, seen: &ObjectSeen) -> Option<String> {
    if !is_installation(wanted) {
        return None;
    }
    let identifier = |tree: &Tree| tree.at(["data", "identifier"]).and_then(Tree::text).map(str::to_owned);
    let (own, found) = (identifier(&wanted.tree())?, identifier(&seen.fields.as_ref()?.live)?);
    (own != found).then(|| {
        format!(
            "cluster.toml says `installation = \"{found}\"` under [platform], which is who the platform in this cluster is and \
             what its licence is bound to; it says {own}"
        )
    })
}

/// How many differing fields a change lists. Further fields are only counted, since longer lists are hard to review. The
/// plan's texts contain the whole manifest.
const MAX_LISTED_FIELDS: usize = 24;

/// The reasons for a change of an object. `others` are field managers that also own a part of the object.
fn field_reasons(differences: &[Difference], others: &[String]) -> Vec<Reason> {
    if differences.is_empty() {
        return vec![Reason::Manifest];
    }
    let more = differences.len().saturating_sub(MAX_LISTED_FIELDS);
    let lines = differences.iter().take(MAX_LISTED_FIELDS).map(|field| field.reason(others));
    lines.chain((more > 0).then_some(Reason::MoreFields { count: more })).collect()
}

/// Returns the observed API, `None` if the cluster has no API yet, or the condition to wait for.
pub(crate) fn known_api(observed: &Observed) -> Result<Option<&Api>, String> {
    match &observed.api {
        Fact::Known(api) => Ok(Some(api)),
        Fact::Absent => Ok(None),
        Fact::Unknown(why) => Err(format!("the API answers: {why}")),
    }
}
