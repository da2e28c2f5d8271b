//! `read`: sends several requests to the API at the same time. Starting a `kubectl` for each request would take longer than the
//! requests themselves.

use std::{collections::BTreeMap, io, thread};

use fmp_core::{
    host_program::{
        Exit, Problem, ProblemKind,
        read::{Answers, Request},
    },
    manifest,
};
use serde_json::Value;

use crate::{
    answer::{self, Answer as _},
    api::{Api, word},
    arguments::Arguments,
    kubeconfig::Kubeconfig,
};

/// The placeholder for each value of a Secret.
const HIDDEN: &str = "hidden";

/// The annotation in which `kubectl apply` stores the whole object.
const WHOLE_OBJECT: &str = "/metadata/annotations/kubectl.kubernetes.io~1last-applied-configuration";

pub(crate) fn run(mut arguments: Arguments) -> Result<Exit, Problem> {
    let kubeconfig = arguments.needed("kubeconfig")?;
    let server = arguments.optional("server")?;
    let limit = arguments.seconds(Some(3))?;
    arguments.end()?;
    let requests: BTreeMap<String, Request> = serde_json::from_reader(io::stdin().lock())
        .map_err(|error| Problem::new(ProblemKind::Input, format!("these are no requests: {error}")))?;
    let api = Api::new(Kubeconfig::read(&kubeconfig, server)?, limit)?;
    let mut all = Answers { answers: BTreeMap::new(), problems: BTreeMap::new() };
    thread::scope(|scope| {
        let api = &api;
        let begin = |(name, request)| (name, scope.spawn(move || answer(api, request)));
        let threads: Vec<_> = requests.iter().map(begin).collect();
        for (name, answer) in threads {
            let crashed = |_| Err(Problem::new(ProblemKind::Program, "the request crashed"));
            match answer.join().unwrap_or_else(crashed) {
                Ok(answer) => _ = all.answers.insert(name.clone(), answer),
                Err(problem) => _ = all.problems.insert(name.clone(), problem),
            }
        }
    });
    answer::print(&all)
}

fn answer(api: &Api, request: &Request) -> Result<Value, Problem> {
    match request {
        Request::Objects(paths) => {
            let mut objects = Vec::new();
            for path in paths {
                objects.append(&mut objects_of(api.list(path)?));
            }
            Ok([("items", objects)].into_iter().collect())
        }
        Request::First(path) => Ok([("items", objects_of(api.get(path)?))].into_iter().collect()),
        Request::Text(server, path) => api.at(server)?.text(path).map(Value::String),
    }
}

/// The objects of a list, each with its kind. In a list of the API, only the list itself names the kind.
fn objects_of(mut list: Value) -> Vec<Value> {
    let Value::Array(mut objects) = list["items"].take() else { return Vec::new() };
    let kind = word(&list["kind"]).trim_end_matches("List");
    for object in objects.iter_mut().filter_map(Value::as_object_mut) {
        object.insert("apiVersion".to_owned(), list["apiVersion"].clone());
        object.insert("kind".to_owned(), kind.into());
    }
    if kind == manifest::SECRET {
        objects.iter_mut().for_each(hide);
    }
    objects
}

/// Hides the content of a Secret. The names of its values stay.
fn hide(secret: &mut Value) {
    let values = secret.get_mut("data").and_then(Value::as_object_mut).into_iter().flat_map(|data| data.values_mut());
    values.for_each(|value| *value = HIDDEN.into());
    if let Some(object) = secret.pointer_mut(WHOLE_OBJECT) {
        *object = HIDDEN.into();
    }
}
