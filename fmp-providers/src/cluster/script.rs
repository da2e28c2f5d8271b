//! The script that asks a main about etcd and the API, and the lists in its answers.

use std::collections::BTreeMap;

use fmp_core::host_program::read::Request;
use serde::Deserialize;

use super::{Answers, Unanswered};
use crate::transport::quote;

/// The shell functions for all questions. The questions are appended as further lines.
pub(super) const PROBE: &str = concat!(include_str!("../kubectl.sh"), include_str!("probe.sh"));

/// The questions to a main.
///
/// The program `fmp-host` sends the requests to the API, if the main has it. That takes less time than a kubectl for each request.
pub(super) struct Script<'a> {
    /// The path of `fmp-host` on the main.
    program: Option<&'a str>,
    /// The lines with questions for other programs.
    lines: String,
    requests: BTreeMap<String, Request>,
    /// The lines that send the same requests with kubectl.
    by_kubectl: String,
}

impl<'a> Script<'a> {
    pub(super) const fn new(program: Option<&'a str>) -> Self {
        Self { program, lines: String::new(), requests: BTreeMap::new(), by_kubectl: String::new() }
    }

    /// Adds lines with questions.
    pub(super) fn add(&mut self, lines: &str) {
        self.lines.push_str(lines);
    }

    /// Adds a request to the API, and the line that sends the same request with kubectl.
    pub(super) fn request(&mut self, name: &str, request: Request, by_kubectl: &str) {
        self.requests.insert(name.to_owned(), request);
        self.by_kubectl.push_str(by_kubectl);
    }

    /// Returns the whole script.
    pub(super) fn text(self) -> String {
        let Self { program, lines, requests, by_kubectl } = self;
        let requests = serde_json::to_string(&requests).ok().filter(|_| !requests.is_empty());
        let Some((program, requests)) = program.zip(requests) else { return [PROBE, &lines, &by_kubectl].concat() };
        let (program, requests) = (quote(program), quote(&requests));
        format!("{PROBE}{lines}{{ requests {program} 127.0.0.1:{PORT} {requests} || {{\n{by_kubectl}wait\n}}; }} &\n")
    }
}

/// The port of every apiserver.
pub(crate) const PORT: u16 = 6443;

/// Returns the line of the probe script that reads parts of objects. `what` has the arguments of `kubectl get`, `words` the
/// output format.
pub(super) fn get(name: &str, what: &str, words: &str) -> String {
    format!("api {name} 127.0.0.1:{PORT} get {what} -o {}\n", quote(words))
}

/// A list of objects, as the API returns it.
#[derive(Debug, Deserialize)]
pub(super) struct List<T> {
    pub(super) items: Vec<T>,
}

/// Reads the list that answers a question.
pub(super) fn list<T: for<'de> Deserialize<'de>>(answers: &Answers, question: &str) -> Result<List<T>, String> {
    let text = answers.get(question).map_err(|Unanswered { why, .. }| why)?;
    serde_json::from_str(text).map_err(|error| format!("the API's answer about {question} can't be read: {error}"))
}
