//! `dry-run`: asks the API whether it would accept objects
//! ([reference](https://kubernetes.io/docs/reference/using-api/api-concepts/#dry-run)). The API stores nothing.

use std::{
    collections::{BTreeMap, BTreeSet},
    io, thread,
    time::{Duration, Instant},
};

use fmp_core::{
    host_program::{Exit, Problem, ProblemKind},
    manifest::jobs::HOOK,
    observed::Verdict,
};
use serde_json::Value;

use crate::{
    answer::{self, Answer as _},
    api::{Api, Cause, Status, WRONG_FORM, word},
    arguments::Arguments,
    kubeconfig::Kubeconfig,
    place::{Place, path_of_version},
};

/// How many requests are sent at the same time.
const THREADS: usize = 8;

/// The time limit of one request. A webhook gets ten seconds by default.
const REQUEST_LIMIT: Duration = Duration::from_secs(12);

/// The name under which a refused object is tried again, as a new one.
const OTHER_NAME: &str = "fmp-dry-run";

/// The longest path of a field in a verdict. A webhook may write anything there.
const MAX_FIELD_LENGTH: usize = 200;

/// The conditions of a Job that has ended.
const ENDS_OF_JOBS: [&str; 2] = ["Complete", "Failed"];

/// The API's lists of kinds, by their paths.
type Kinds = BTreeMap<String, Result<Value, Problem>>;

pub(crate) fn run(mut arguments: Arguments) -> Result<Exit, Problem> {
    let kubeconfig = arguments.needed("kubeconfig")?;
    let server = arguments.optional("server")?;
    let end = Instant::now() + arguments.seconds(Some(60))?;
    arguments.end()?;
    // The error of the parser is left out, because it may quote a Secret.
    let objects: Vec<Value> = serde_json::from_reader(io::stdin().lock())
        .map_err(|_| Problem::new(ProblemKind::Input, "the input is no JSON list of objects"))?;
    let api = Api::new(Kubeconfig::read(&kubeconfig, server)?, REQUEST_LIMIT)?;
    let versions: BTreeSet<String> =
        objects.iter().map(|object| path_of_version(word(&object["apiVersion"]))).collect();
    let in_time = versions.into_iter().take_while(|_| Instant::now() < end);
    let kinds: Kinds = in_time.map(|path| (path.clone(), api.get(&path))).collect();
    let verdict =
        |object| (Instant::now() < end).then(|| verdict(&api, &kinds, object)).flatten().unwrap_or(Verdict::NotTried);
    let verdicts: Vec<Verdict> = thread::scope(|scope| {
        let parts = objects.chunks(objects.len().div_ceil(THREADS).max(1));
        let threads: Vec<_> =
            parts.map(|part| (part.len(), scope.spawn(|| part.iter().map(verdict).collect::<Vec<_>>()))).collect();
        threads
            .into_iter()
            .flat_map(|(count, thread)| thread.join().unwrap_or_else(|_| vec![Verdict::NotTried; count]))
            .collect()
    });
    answer::print(&verdicts)
}

/// Tries one object. `None` if the API can't tell.
fn verdict(api: &Api, kinds: &Kinds, object: &Value) -> Option<Verdict> {
    let unasked = || Err(Problem::new(ProblemKind::Unavailable, "there was no time to ask"));
    let place = match Place::of(object, |path| kinds.get(path).cloned().unwrap_or_else(unasked)) {
        Ok(place) => place,
        Err(problem) => {
            return match problem.error {
                ProblemKind::NotFound => Some(refused("kind", "is unknown to the API in this version")),
                ProblemKind::Input => Some(refused("metadata.namespace", "is missing")),
                _ => None,
            };
        }
    };
    if !place.is_in_namespace && !word(&object["metadata"]["namespace"]).is_empty() {
        return Some(refused("metadata.namespace", "is not allowed for this kind"));
    }
    let existing = || api.get(&place.path()).ok();
    let fields = match api.try_apply(&place.path(), object).ok()? {
        // The answer for a new object has no version.
        Ok(result) if word(&result["metadata"]["resourceVersion"]).is_empty() => return Some(Verdict::Accepted),
        Ok(result) => return Some(about_update(&existing()?, &result)),
        Err(status) if status.causes().iter().any(is_about_immutable_field) => refused_fields(&status)?,
        Err(status) => return refused_fields(&status).map(Verdict::Refused),
    };
    let mut renamed = object.clone();
    renamed["metadata"]["name"] = OTHER_NAME.into();
    Some(match api.try_apply(&place.path_with_name(OTHER_NAME), &renamed).ok()? {
        Ok(_) => Verdict::Immutable {
            fields: fields.into_keys().collect(),
            is_finished: has_ended(&existing()?, &ENDS_OF_JOBS),
        },
        Err(_) => Verdict::Refused(fields),
    })
}

/// The verdict about an update that the API accepts. A hook has to be created anew if it changes or has failed.
fn about_update(existing: &Value, result: &Value) -> Verdict {
    let is_same = content(existing.clone()) == content(result.clone());
    let is_hook = result["kind"] == "Job" && result["metadata"]["annotations"][HOOK].is_string();
    match (is_same, is_hook && (!is_same || has_ended(existing, &["Failed"]))) {
        (_, true) => Verdict::Immutable { fields: BTreeSet::new(), is_finished: has_ended(existing, &ENDS_OF_JOBS) },
        (true, false) => Verdict::Unchanged,
        (false, false) => Verdict::Accepted,
    }
}

/// The API has no code for fields that can't change. These are the words of its `validation.go` files. Other refusals of an update may
/// come from a default or from a field of another manager, and are no reason to delete the object.
fn is_about_immutable_field(cause: &Cause) -> bool {
    ["immutable", "may not change", "may not be changed", "cannot change", "updates to "]
        .iter()
        .any(|words| cause.message.contains(words))
}

fn refused(field: &str, why: &str) -> Verdict {
    Verdict::Refused([(field.to_owned(), why.to_owned())].into())
}

/// An object without the parts that change by themselves.
fn content(mut object: Value) -> Value {
    for part in ["/metadata/managedFields", "/metadata/resourceVersion", "/status"] {
        object.pointer_mut(part).map(Value::take);
    }
    object
}

/// Whether an object is a Job with one of these conditions.
fn has_ended(object: &Value, ends: &[&str]) -> bool {
    let mut conditions = object["status"]["conditions"].as_array().into_iter().flatten();
    object["kind"] == "Job" && conditions.any(|it| ends.contains(&word(&it["type"])) && it["status"] == "True")
}

/// The reason for each field that the API has refused, in FMP's own words. `None` if the answer is no verdict about the object.
fn refused_fields(status: &Status) -> Option<BTreeMap<String, String>> {
    let Status { code, message, .. } = status;
    let named =
        |field: &str| if field.len() > MAX_FIELD_LENGTH || field == "<nil>" { String::new() } else { field.to_owned() };
    let whole = |why: String| Some([(String::new(), why)].into());
    if message.starts_with(WRONG_FORM) {
        let fields: BTreeMap<_, _> = wrong_fields(message).map(|(field, why)| (named(field), why.to_owned())).collect();
        return if fields.is_empty() { whole("does not fit the schema of its kind".to_owned()) } else { Some(fields) };
    }
    let webhook =
        message.strip_prefix("admission webhook \"").and_then(|rest| rest.split_once("\" denied the request"));
    let causes = status.causes().iter().map(|cause| (named(&cause.field), words(&cause.reason).to_owned()));
    match (code, webhook) {
        (_, Some((name, _))) => whole(format!("is denied by the webhook {name}")),
        (404, _) if message.starts_with("namespaces ") => {
            Some([("metadata.namespace".to_owned(), "names a namespace that does not exist".to_owned())].into())
        }
        (422, _) if !status.causes().is_empty() => Some(causes.collect()),
        (400 | 422, _) if !message.contains("does not support dry run") => whole("is invalid".to_owned()),
        (403, _) => whole("is forbidden, for example by a quota or by the rules for pods".to_owned()),
        (413, _) => whole("is too large".to_owned()),
        _ => None,
    }
}

/// The fields in a message about a wrong form. Each is on a line of the form `.spec.a: field not declared in schema`
/// ([source](https://github.com/kubernetes-sigs/structured-merge-diff/blob/v4.4.1/typed/helpers.go)).
fn wrong_fields(message: &str) -> impl Iterator<Item = (&str, &'static str)> {
    let errors = message.split_once("): ").map_or("", |(_, errors)| errors);
    let fields = errors.lines().filter_map(|line| line.trim_start().strip_prefix('.')?.split_once(": "));
    fields.map(|(field, error)| match error {
        _ if error.starts_with("field not declared") => (field, "is no field of this kind"),
        _ if error.starts_with("duplicate entries") => (field, "has two items with the same key"),
        _ => (field, "has the wrong type"),
    })
}

/// The words for the reason of a cause
/// ([source](https://github.com/kubernetes/apimachinery/blob/v0.29.15/pkg/util/validation/field/errors.go)).
fn words(reason: &str) -> &'static str {
    match reason.trim_start_matches("FieldValue") {
        "Required" => "is missing",
        "NotFound" => "names something that does not exist",
        "Duplicate" => "is written twice",
        "NotSupported" => "has none of the allowed values",
        "Forbidden" => "is not allowed here",
        "TooLong" => "is too long",
        "TooMany" => "has too many items",
        "TypeInvalid" => "has the wrong type",
        _ => "is invalid",
    }
}
