//! `apply`: sends one object to the API by a server-side apply.
//!
//! kubectl can't send this request alone. Since 1.26 it first takes over the fields of every field manager that used plain
//! `kubectl apply` on the object, and then deletes those that the manifest does not have (`migrateToSSAIfNecessary` in
//! <https://github.com/kubernetes/kubectl/blob/v0.29.15/pkg/cmd/apply/apply.go>).

use std::io;

use fmp_core::host_program::{Exit, Problem, ProblemKind};
use serde::Serialize;
use serde_json::Value;

use crate::{
    answer::{self, Answer as _},
    api::{Api, segment},
    arguments::Arguments,
    kubeconfig::Kubeconfig,
    place::Place,
};

/// How many times the object may change while fields are taken over, before the program gives up.
const ATTEMPTS: u32 = 8;

/// The answer after an object was applied.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Applied {
    /// The object's new resource version. It is the old one if the object had all fields already.
    resource_version: String,
}

pub(crate) fn run(mut arguments: Arguments) -> Result<Exit, Problem> {
    let kubeconfig = arguments.needed("kubeconfig")?;
    let server = arguments.optional("server")?;
    let manager = arguments.optional("manager")?.unwrap_or_else(|| "fmp".to_owned());
    let taken: Vec<String> = arguments.many("take").iter().map(|field| as_path(field)).collect();
    let limit = arguments.seconds(Some(10))?;
    arguments.end()?;
    let mut object: Value = serde_json::from_reader(io::stdin().lock())
        .map_err(|error| Problem::new(ProblemKind::Input, format!("the object is not JSON: {error}")))?;
    remove_empty_version(&mut object);
    let api = Api::new(Kubeconfig::read(&kubeconfig, server)?, limit)?;
    let request = Request {
        place: Place::of(&object, |group| api.get(group))?.path(),
        query: format!("fieldManager={}", segment(&manager)),
        api,
    };
    let applied = request.apply(object, &taken)?;
    let version = applied["metadata"]["resourceVersion"].as_str().unwrap_or_default();
    answer::print(&Applied { resource_version: version.to_owned() })
}

/// The request for one object, without its content.
struct Request {
    api: Api,
    /// The path of the object in the API.
    place: String,
    query: String,
}

impl Request {
    /// Applies the object. Takes over fields of other managers only if all conflicting fields are in `taken`.
    fn apply(&self, mut object: Value, taken: &[String]) -> Result<Value, Problem> {
        let send = |object: &Value, force: &str| {
            let path = format!("{}?{}{force}&fieldValidation=Ignore", self.place, self.query);
            self.api.apply(&path, object)
        };
        let mut last = match send(&object, "") {
            Err(problem) if may_take(&problem, taken) => problem,
            answer => return answer,
        };
        let is_version_given = object["metadata"]["resourceVersion"].is_string();
        for _ in 0..ATTEMPTS {
            // With the version of the object in the manifest, the API refuses a forced request if the object has changed since
            // the fields were compared.
            if !is_version_given {
                let found = self.api.get(&self.place)?;
                object["metadata"]["resourceVersion"] = found["metadata"]["resourceVersion"].clone();
            }
            let problem = match send(&object, "") {
                Err(problem) if may_take(&problem, taken) => send(&object, "&force=true"),
                answer => answer,
            };
            match problem {
                Err(problem) if problem.error == ProblemKind::Changed && !is_version_given => last = problem,
                answer => return answer,
            }
        }
        Err(last)
    }
}

/// Removes an empty resource version. The API ignores it for its own kinds, but would write it into a custom object, and then refuses
/// that object.
fn remove_empty_version(object: &mut Value) {
    if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut)
        && metadata.get("resourceVersion").is_some_and(|version| version == "")
    {
        metadata.remove("resourceVersion");
    }
}

/// Whether `problem` is a conflict and `taken` covers all conflicting fields. A field is covered if it is in `taken`, is inside a
/// field there, or contains one.
fn may_take(problem: &Problem, taken: &[String]) -> bool {
    let is_taken = |field: &str| taken.iter().any(|taken| field.starts_with(taken) || taken.starts_with(field));
    let conflicts = problem.error == ProblemKind::Conflict && !problem.fields.is_empty();
    conflicts && problem.fields.keys().all(|field| is_taken(&as_path(field)))
}

/// Converts field names from plans and from the API to a common form, in which a field's name is a prefix of its children's
/// names. For example, `.spec.containers.[name=web].` is inside `.spec.containers.`.
fn as_path(field: &str) -> String {
    let field = field.replace('"', "").replace("[=", "[").replace('[', ".[");
    format!(".{}.", field.trim_start_matches('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn takes(fields: &[&str], taken: &[&str]) -> bool {
        let fields = fields.iter().map(|field| ((*field).to_owned(), "kubectl".to_owned())).collect();
        let taken: Vec<_> = taken.iter().map(|field| as_path(field)).collect();
        may_take(&Problem { fields, ..Problem::new(ProblemKind::Conflict, "") }, &taken)
    }

    #[test]
    fn only_named_fields_are_taken_over() {
        let cpu = r#".spec.template.spec.containers[name="web"].resources.requests.cpu"#;
        assert!(takes(&[cpu], &["spec.template.spec.containers[name=web]"]));
        assert!(takes(&[".spec"], &["spec.replicas"]), "the API names the whole map if it can't be divided");
        assert!(takes(&[r#".spec.finalizers[="a"]"#], &["spec.finalizers[a]"]));
        assert!(!takes(&[cpu, ".spec.replicas"], &["spec.template"]));
        assert!(!takes(&[".spec.replicasets"], &["spec.replicas"]));
        assert!(!takes(&[".spec.replicas"], &[]));
        assert!(!takes(&[], &["spec"]));
    }
}
