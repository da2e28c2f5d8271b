//! Compares Secrets from encrypted files. An observation has no values of Secrets, so an annotation says what they were made from.

use std::collections::BTreeSet;

use fmp_core::{
    manifest::{FieldPath, annotation, sops::VALUES},
    observed::FieldsSeen,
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
