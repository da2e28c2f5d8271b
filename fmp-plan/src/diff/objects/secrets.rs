//! Compares Secrets, and protects their generated values. An observation has no values of Secrets, so an annotation says which
//! encrypted values they were made from.

use std::collections::BTreeSet;

use fmp_core::{
    manifest::{FieldPath, SECRET, annotation, sops::VALUES},
    observed::{FieldsSeen, ObjectSeen},
    platform::{LICENCE_SECRET, RANDOM, TLS_SECRET},
    resource::Object,
    spec::Spec,
    tree::Tree,
};

/// Returns the Secret with the wanted mark in the place of each value that is still as FMP wrote it from this mark. `None` for all
/// other objects.
pub(super) fn with_marks(wanted: &Tree, seen: &FieldsSeen) -> Option<FieldsSeen> {
    let words = annotation(wanted, VALUES)?;
    let applied: BTreeSet<&str> = annotation(&seen.live, VALUES).unwrap_or_default().split(' ').collect();
    let kept = words.split(' ').filter(|word| applied.contains(word)).filter_map(|word| Some(word.split_once('=')?.0));
    let kept = kept.filter(|key| seen.owned.at(["f:data", &format!("f:{key}")]).is_some());
    let mut seen_with_marks = seen.clone();
    // The annotation changes with the values, and tells a reader nothing more.
    for path in kept.map(|key| FieldPath::from(["data", key])).chain([["metadata", "annotations", VALUES].into()]) {
        path.set(&mut seen_with_marks.live, path.find(wanted).cloned());
    }
    Some(seen_with_marks)
}

/// Returns the consents by which `sent` removes or overwrites generated values, or the condition to wait for.
pub(super) fn consents_to_losses(
    spec: &Spec,
    wanted: &Object,
    sent: &Tree,
    seen: Option<&ObjectSeen>,
) -> Result<Vec<String>, String> {
    let Some(seen) = seen.filter(|_| wanted.kind() == SECRET) else { return Ok(Vec::new()) };
    let stays = |key: &&str| sent.at(["data", key]).and_then(Tree::text).is_some_and(|mark| mark.starts_with(RANDOM));
    let lost = match &seen.fields {
        Some(fields) => generated_keys(wanted, fields).filter(|key| !stays(key)).collect(),
        // The observation does not say which keys the Secret has.
        None => Vec::from_iter(wanted.manifest.text.contains(RANDOM).then_some("*")),
    };
    let consent = |key| format!("lose-value {}/{}/{key}", wanted.namespace().unwrap_or_default(), wanted.name());
    let (given, missing): (Vec<_>, Vec<_>) = lost.into_iter().map(consent).partition(|it| spec.consents.contains(it));
    if missing.is_empty() {
        return Ok(given);
    }
    Err(format!("cluster.toml agrees with `consent = {missing:?}`: a generated value exists only in this Secret"))
}

/// The keys that FMP has written, unless it took their values from files.
fn generated_keys<'s>(secret: &Object, seen: &'s FieldsSeen) -> impl Iterator<Item = &'s str> + use<'s> {
    let is_from_files =
        annotation(&seen.live, VALUES).is_some() || [LICENCE_SECRET, TLS_SECRET].contains(&secret.name());
    let owned = seen.owned.get("f:data").and_then(Tree::map).filter(|_| !is_from_files);
    owned.into_iter().flatten().filter_map(|(field, _)| field.strip_prefix("f:"))
}
