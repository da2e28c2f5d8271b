//! Finds out before a step whether the API would refuse an object, and says where the mistake is written.

use fmp_core::{
    manifest::{CRD, FieldPath, is_foreign, is_workload, schema},
    observed::Verdict,
    resource::Object,
    spec::Spec,
    tree::Tree,
};

/// How many refused fields of an object a plan names.
const MAX_NAMED_FIELDS: usize = 5;

/// The kinds of objects whose deletion deletes data or other objects.
const NEVER_REPLACED: [&str; 4] = [CRD, "Namespace", "PersistentVolume", "PersistentVolumeClaim"];

/// How the API can be brought to accept an object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Way {
    Apply,
    /// The object is deleted first, for this reason, and perhaps with this consent.
    Replace {
        why: String,
        consent: Option<String>,
    },
}

/// Returns the way to apply `sent`, or the condition that the object waits for. `verdict` is the result of a dry run of `sent`.
pub(super) fn way(spec: &Spec, wanted: &Object, sent: &Tree, verdict: Option<&Verdict>) -> Result<Way, String> {
    let mistakes =
        schema::mistakes(sent, spec.kubernetes.minor).into_iter().map(|mistake| (mistake.path, mistake.what));
    let mistakes: Vec<_> = mistakes.collect();
    if !mistakes.is_empty() {
        return Err(format!("its manifest is corrected: {}", with_places(spec, wanted, &mistakes)));
    }
    let path = |field: &str| FieldPath::parse(field).unwrap_or_default();
    match verdict {
        Some(Verdict::Refused(fields)) => {
            let fields: Vec<_> = fields.iter().map(|(field, why)| (path(field), why.clone())).collect();
            Err(format!("the API accepts it: {}", with_places(spec, wanted, &fields)))
        }
        Some(Verdict::Immutable { is_finished: true, .. }) => Ok(Way::Replace {
            why: "the Job has ended, and runs again with the new manifest".to_owned(),
            consent: None,
        }),
        Some(Verdict::Immutable { fields, .. }) if fields.is_empty() => {
            replacement(spec, wanted, "its earlier run has not ended")
        }
        Some(Verdict::Immutable { fields, .. }) => {
            let fields: Vec<_> = fields.iter().map(|field| (path(field), "can't be changed".to_owned())).collect();
            replacement(spec, wanted, &with_places(spec, wanted, &fields))
        }
        Some(_) | None => Ok(Way::Apply),
    }
}

/// Decides about an object that the API can't change. `fields` says why.
fn replacement(spec: &Spec, wanted: &Object, fields: &str) -> Result<Way, String> {
    let kind = wanted.kind();
    // An object of a custom kind may stand for a database.
    if NEVER_REPLACED.contains(&kind) || is_foreign(kind) {
        return Err(format!(
            "its manifest has the present value again: {fields}; FMP replaces no object that may hold data"
        ));
    }
    let effect = match kind {
        "StatefulSet" => "all its pods stop; their claims stay, unless its retention policy deletes them",
        "Service" => "clients lose their connections, and its addresses may change",
        _ if is_workload(kind) => "all its pods stop",
        _ => "it is missing for a moment",
    };
    let (why, consent) = (format!("it is deleted and created again: {effect}"), format!("replace {}", wanted.key));
    if spec.consents.contains(&consent) {
        return Ok(Way::Replace { why, consent: Some(consent) });
    }
    Err(format!("cluster.toml agrees with `consent = [\"{consent}\"]`: {fields}, so {why}"))
}

/// Writes a sentence for each field, after its file and line.
fn with_places(spec: &Spec, wanted: &Object, fields: &[(FieldPath, String)]) -> String {
    let sentence = |(path, what): &(FieldPath, String)| {
        let place = spec.origins.place(wanted, path).map(|place| format!("{place}: ")).unwrap_or_default();
        if path.0.is_empty() { format!("{place}the object {what}") } else { format!("{place}{path} {what}") }
    };
    let more = (fields.len() > MAX_NAMED_FIELDS).then(|| format!("and {} more", fields.len() - MAX_NAMED_FIELDS));
    fields.iter().take(MAX_NAMED_FIELDS).map(sentence).chain(more).collect::<Vec<_>>().join("; ")
}
