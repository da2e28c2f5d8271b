//! Sends requests to the API and reads its errors.

use std::{fmt::Write as _, sync::Arc, time::Duration};

use fmp_core::{
    host_program::{Problem, ProblemKind},
    manifest,
};
use serde::Deserialize;
use serde_json::Value;
use ureq::{
    Agent, Body, RequestBuilder,
    http::Response,
    tls::{RootCerts, TlsConfig},
    typestate::WithBody,
};

use crate::{answer::Answer as _, kubeconfig::Kubeconfig};

/// The largest answer that is read. etcd stores no object that is larger than 1.5 MiB, and its JSON is not much longer.
const ANSWER_BYTES: u64 = 16 << 20;

/// The largest number of objects of a list in one answer. A Node can have 30 kB, mostly names of images.
const OBJECTS_IN_ANSWER: u32 = 250;

/// Asks the API for only the metadata of an object
/// ([reference](https://kubernetes.io/docs/reference/using-api/api-concepts/#metadata-only-fetches)).
const METADATA: &str = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1";
const METADATA_OF_LIST: &str = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";

/// The beginning of the API's message about an object that does not fit its schema. The status is 500, as in an outage.
pub(crate) const WRONG_FORM: &str = "failed to create typed patch object";

/// A connection to the API.
pub(crate) struct Api {
    agent: Agent,
    server: String,
}

/// An error of the API ([reference](https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/status/)).
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Status {
    pub(crate) code: u16,
    pub(crate) message: String,
    details: Option<Details>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Details {
    causes: Vec<Cause>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Cause {
    pub(crate) reason: String,
    pub(crate) message: String,
    pub(crate) field: String,
}

impl Status {
    pub(crate) fn causes(&self) -> &[Cause] {
        self.details.as_ref().map_or(&[], |details| &details.causes)
    }
}

impl Api {
    pub(crate) fn new(config: Kubeconfig, limit: Duration) -> Result<Self, Problem> {
        let Kubeconfig { server, authorities, user } = config;
        check_server(&server)?;
        #[expect(deprecated, reason = "it lacks post-quantum algorithms; the API of Kubernetes 1.29 has none either")]
        let ring = rustls::crypto::ring::default_provider();
        let tls = TlsConfig::builder()
            .root_certs(RootCerts::Specific(Arc::new(authorities)))
            .client_cert(Some(user))
            .unversioned_rustls_crypto_provider(Arc::new(ring));
        let agent = Agent::config_builder()
            .tls_config(tls.build())
            // The API is inside the cluster, so the host's proxy is not used.
            .proxy(None)
            .http_status_as_error(false)
            .max_redirects(0)
            .timeout_global(Some(limit));
        Ok(Self { agent: agent.build().new_agent(), server })
    }

    /// Returns a connection to another API server, with the same user.
    pub(crate) fn at(&self, server: &str) -> Result<Self, Problem> {
        check_server(server)?;
        Ok(Self { agent: self.agent.clone(), server: server.to_owned() })
    }

    /// Returns an answer that is not JSON.
    pub(crate) fn text(&self, path: &str) -> Result<String, Problem> {
        let answer = self.receive(self.agent.get(format!("{}{path}", self.server)).call())?.successful()?;
        Ok(String::from_utf8_lossy(&answer).into_owned())
    }

    pub(crate) fn get(&self, path: &str) -> Result<Value, Problem> {
        self.receive(self.agent.get(format!("{}{path}", self.server)).call())?.object()
    }

    /// Returns a list of all objects at `path`, which large clusters return in several answers
    /// ([reference](https://kubernetes.io/docs/reference/using-api/api-concepts/#retrieving-large-results-sets-in-chunks)).
    pub(crate) fn list(&self, path: &str) -> Result<Value, Problem> {
        Self::list_in_parts(path, |part| self.get(part))
    }

    /// Returns a list like [`list`](Self::list), but with only the metadata of each object.
    pub(crate) fn list_names(&self, path: &str) -> Result<Value, Problem> {
        Self::list_in_parts(path, |part| {
            let request = self.agent.get(format!("{}{part}", self.server)).header("accept", METADATA_OF_LIST);
            self.receive(request.call())?.object()
        })
    }

    fn list_in_parts(path: &str, get: impl Fn(&str) -> Result<Value, Problem>) -> Result<Value, Problem> {
        let mut all: Vec<Value> = Vec::new();
        let mut next = String::new();
        let mark = if path.contains('?') { '&' } else { '?' };
        loop {
            let mut answer = get(&format!("{path}{mark}limit={OBJECTS_IN_ANSWER}{next}"))?;
            if let Some(Value::Array(mut objects)) = answer.get_mut("items").map(Value::take) {
                // The list of images is the largest part of a Node, and no command reads it.
                let images = objects.iter_mut().filter_map(|object| object.pointer_mut("/status/images"));
                images.for_each(|images| *images = Value::Null);
                all.append(&mut objects);
            }
            match word(&answer["metadata"]["continue"]) {
                "" => {
                    answer["items"] = all.into();
                    return Ok(answer);
                }
                token => next = format!("&continue={}", segment(token)),
            }
        }
    }

    /// Sends a server-side apply.
    pub(crate) fn apply(&self, path: &str, object: &Value) -> Result<Value, Problem> {
        let is_secret = object["kind"] == manifest::SECRET;
        self.send_apply(path, object)?
            .object()
            .map_err(|problem| if is_secret { without_values(problem) } else { problem })
    }

    /// Sends a dry run of a server-side apply that takes over all fields. Returns the object as it would be, or the API's error.
    pub(crate) fn try_apply(&self, path: &str, object: &Value) -> Result<Result<Value, Status>, Problem> {
        let answer =
            self.send_apply(&format!("{path}?dryRun=All&fieldManager=fmp&force=true&fieldValidation=Ignore"), object)?;
        if answer.status < 300 {
            return answer.object().map(Ok);
        }
        Ok(Err(Status { code: answer.status, ..serde_json::from_slice(&answer.body).unwrap_or_default() }))
    }

    fn send_apply(&self, path: &str, object: &Value) -> Result<ApiResponse, Problem> {
        let body = serde_json::to_vec(object).map_err(|error| Problem::new(ProblemKind::Input, error))?;
        let request = self.agent.patch(format!("{}{path}", self.server));
        // JSON is YAML too. There is no other content type for this request in Kubernetes before 1.32.
        self.receive(request.header("content-type", "application/apply-patch+yaml").send(&body))
    }

    /// Makes the API store an object again, unchanged. The answer has only the metadata of the object.
    pub(crate) fn write_again(&self, path: &str) -> Result<(), Problem> {
        let request = self.agent.patch(format!("{}{path}", self.server)).header("accept", METADATA);
        let request = request.header("content-type", "application/merge-patch+json");
        self.receive(request.send(&b"{}"[..]))?.object().map(drop)
    }

    /// Creates an object. `path` is the path of the collection for its kind.
    pub(crate) fn create(&self, path: &str, object: &Value) -> Result<Value, Problem> {
        self.send(self.agent.post(format!("{}{path}", self.server)), object)
    }

    /// Replaces an object, if it still has the resource version in `object`.
    pub(crate) fn replace(&self, path: &str, object: &Value) -> Result<Value, Problem> {
        self.send(self.agent.put(format!("{}{path}", self.server)), object)
    }

    pub(crate) fn delete(&self, path: &str) -> Result<Value, Problem> {
        self.receive(self.agent.delete(format!("{}{path}", self.server)).call())?.object()
    }

    fn send(&self, request: RequestBuilder<WithBody>, object: &Value) -> Result<Value, Problem> {
        let body = serde_json::to_vec(object).map_err(|error| Problem::new(ProblemKind::Input, error))?;
        self.receive(request.header("content-type", "application/json").send(&body))?.object()
    }

    fn receive(&self, answer: Result<Response<Body>, ureq::Error>) -> Result<ApiResponse, Problem> {
        let unavailable = |error: ureq::Error| {
            Problem::new(ProblemKind::Unavailable, format!("the API at {} does not answer: {error}", self.server))
        };
        let mut answer = answer.map_err(unavailable)?;
        let body = answer.body_mut().with_config().limit(ANSWER_BYTES).read_to_vec().map_err(unavailable)?;
        Ok(ApiResponse { status: answer.status().as_u16(), body })
    }
}

/// An answer of the API.
struct ApiResponse {
    status: u16,
    body: Vec<u8>,
}

impl ApiResponse {
    fn successful(self) -> Result<Vec<u8>, Problem> {
        if (200..300).contains(&self.status) { Ok(self.body) } else { Err(problem(self.status, &self.body)) }
    }

    fn object(self) -> Result<Value, Problem> {
        let unreadable =
            |error| Problem::new(ProblemKind::Unavailable, format!("this is no answer of an API: {error}"));
        serde_json::from_slice(&self.successful()?).map_err(unreadable)
    }
}

fn check_server(server: &str) -> Result<(), Problem> {
    if server.starts_with("https://") {
        return Ok(());
    }
    Err(Problem::usage(format!("{server} is not the URL of an API: it has to begin with https://")))
}

/// An error about a wrong value may contain the value, which must not be shown for a Secret.
fn without_values(problem: Problem) -> Problem {
    match problem.error {
        ProblemKind::Conflict | ProblemKind::Changed | ProblemKind::NotFound | ProblemKind::Denied => problem,
        _ => Problem { message: "the API does not accept the content of this Secret".to_owned(), ..problem },
    }
}

/// Reads the answer to a request that the API did not carry out.
fn problem(status: u16, body: &[u8]) -> Problem {
    let answer: Status = serde_json::from_slice(body).unwrap_or_default();
    let causes = answer.details.unwrap_or_default().causes.into_iter();
    let owners = causes.filter(|cause| cause.reason == "FieldManagerConflict");
    let fields: std::collections::BTreeMap<_, _> =
        owners.map(|cause| (cause.field, manager(&cause.message).to_owned())).collect();
    let error = match status {
        409 if !fields.is_empty() => ProblemKind::Conflict,
        409 => ProblemKind::Changed,
        404 => ProblemKind::NotFound,
        401 | 403 => ProblemKind::Denied,
        500 if answer.message.starts_with(WRONG_FORM) => ProblemKind::Invalid,
        429 | 500.. => ProblemKind::Unavailable,
        _ => ProblemKind::Invalid,
    };
    let message = if answer.message.is_empty() { format!("the API answers {status}") } else { answer.message };
    Problem { error, message, fields }
}

/// The name of the manager in `conflict with "NAME" using apps/v1`
/// ([source](https://github.com/kubernetes/apimachinery/blob/v0.29.15/pkg/util/managedfields/internal/conflict.go)).
fn manager(message: &str) -> &str {
    message.split('"').nth(1).unwrap_or(message)
}

/// The objects of a list that the API returned.
pub(crate) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list["items"].as_array().into_iter().flatten()
}

/// The text in a field of an object, which is empty if the field is missing.
pub(crate) fn word(field: &Value) -> &str {
    field.as_str().unwrap_or_default()
}

/// Percent-encodes a word as one segment of a URL path. Names of roles may contain almost any character.
pub(crate) fn segment(word: &str) -> String {
    let mut text = String::with_capacity(word.len());
    for byte in word.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~:".contains(&byte) {
            text.push(byte.into());
        } else {
            _ = write!(text, "%{byte:02X}");
        }
    }
    text
}
