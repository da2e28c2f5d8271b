//! The path of an object in the API. Only the API knows the name of a kind in paths, and whether its objects have a namespace.

use fmp_core::host_program::{Problem, ProblemKind};
use serde_json::Value;

use crate::{
    answer::Answer as _,
    api::{segment, word},
};

/// Where an object is in the API.
pub(crate) struct Place {
    /// The path of the objects of its kind, in its namespace.
    collection: String,
    name: String,
    pub(crate) is_in_namespace: bool,
}

impl Place {
    /// Finds the place of an object. `kinds` returns the API's list of kinds at a path.
    pub(crate) fn of(object: &Value, kinds: impl FnOnce(&str) -> Result<Value, Problem>) -> Result<Self, Problem> {
        let text = |value: &Value, what: &str| match word(value) {
            "" => Err(Problem::new(ProblemKind::Input, format!("the object has no {what}"))),
            text => Ok(text.to_owned()),
        };
        let version = text(&object["apiVersion"], "apiVersion")?;
        let kind = text(&object["kind"], "kind")?;
        let name = text(&object["metadata"]["name"], "name")?;
        let group = path_of_version(&version);
        let known = kinds(&group)?;
        // A name with a slash is a subresource, such as `deployments/scale`. A subresource may have the same kind as the object.
        let is_kind = |resource: &&Value| resource["kind"] == kind.as_str() && !word(&resource["name"]).contains('/');
        let resource = known["resources"].as_array().into_iter().flatten().find(is_kind).ok_or_else(|| {
            Problem::new(ProblemKind::NotFound, format!("the API has no kind {kind} in the version {version}"))
        })?;
        let (resources, is_in_namespace) = (segment(word(&resource["name"])), resource["namespaced"] == true);
        let collection = if is_in_namespace {
            format!("{group}/namespaces/{}/{resources}", segment(&text(&object["metadata"]["namespace"], "namespace")?))
        } else {
            format!("{group}/{resources}")
        };
        Ok(Self { collection, name, is_in_namespace })
    }

    pub(crate) fn path(&self) -> String {
        self.path_with_name(&self.name)
    }

    pub(crate) fn path_with_name(&self, name: &str) -> String {
        format!("{}/{}", self.collection, segment(name))
    }
}

/// The path of the list of kinds for an `apiVersion`.
pub(crate) fn path_of_version(version: &str) -> String {
    let root = if version.contains('/') { "/apis" } else { "/api" };
    version.split('/').fold(root.to_owned(), |path, part| format!("{path}/{}", segment(part)))
}
