//! Observes etcd and the Kubernetes API through programs on the mains.
//!
//! FMP asks the first main everything. A second main checks whether the first main's apiserver is reachable from outside. FMP
//! asks the remaining mains only if the first main does not know the state of etcd or of the API.

mod api;
mod etcd;
mod health;
mod objects;
mod pods;
mod script;
mod stored;
#[cfg(test)]
mod tests;
mod tokens;
mod trust;
pub(crate) mod upgrade;
mod webhooks;
mod workloads;

pub(crate) use api::CLUSTER_ID;
pub(crate) use fmp_core::manifest::DIGEST;
pub(crate) use objects::MANAGED_BY;
pub(crate) use stored::{STORED_SECRETS, beginning as beginning_of_secrets};

use std::{collections::BTreeMap, fmt::Write as _};

use fmp_core::{
    NodeName,
    host_program::{
        self,
        read::{self, Request},
    },
    observed::{Api, Etcd, Fact},
    role::paths::{self, inventory},
};
use fmp_exec::Questions;
use serde_json::value::RawValue;
use tokio::time::Duration;

use self::script::{PROBE, Script};
use crate::{
    hosts::{Managed, observe::sections::Sections, unreachable},
    transport::{Input, question::within, quote},
};

/// The time limit for a main's answer. Each program on the main ends after ten seconds; the connection gets ten more seconds.
const DEADLINE: Duration = Duration::from_secs(20);

/// The state of etcd and the API, as observed through the mains.
#[derive(Debug)]
pub(crate) struct Seen {
    /// The state of etcd.
    pub(crate) etcd: Fact<Etcd>,
    /// The state of the Kubernetes API.
    pub(crate) api: Fact<Api>,
    /// The version of each member of etcd, by its peer URL.
    pub(crate) etcd_versions: BTreeMap<String, String>,
    /// The `systemUUID` of each Node.
    pub(crate) system_uuids: BTreeMap<NodeName, String>,
    /// Whether the apiserver of each main is ready, as other mains see it.
    ready: BTreeMap<NodeName, Fact<bool>>,
}

/// A main and its host.
type Main<'a> = (&'a NodeName, &'a Managed);

/// Asks the first main everything. Asks the other mains if the first main does not know the state of etcd or of the API. `program` is the
/// path of `fmp-host` on the mains.
pub(crate) async fn observe(mains: &[Main<'_>], questions: &Questions, program: Option<&str>) -> Seen {
    let Some((first, others)) = mains.split_first() else { return unknown("there is no main to ask") };
    let witness = others.first().unwrap_or(first);
    let (mut seen, witnessed) =
        tokio::join!(ask_main(first, mains, questions, program), ask_readiness(witness, first, program));
    let mut ready = std::mem::take(&mut seen.ready);
    merge(&mut ready, witnessed);
    if seen.etcd.known().is_none() || seen.api.known().is_none() {
        // FMP asks the remaining mains one after another. A cluster has few mains, so this is slow only if several mains do not
        // answer.
        for main in others {
            let answer = ask_main(main, mains, questions, program).await;
            if seen.etcd.known().is_none() {
                seen.etcd_versions = answer.etcd_versions;
            }
            if seen.api.known().is_none() {
                seen.system_uuids = answer.system_uuids;
            }
            prefer_known(&mut seen.etcd, answer.etcd);
            prefer_known(&mut seen.api, answer.api);
            merge(&mut ready, answer.ready);
            if seen.etcd.known().is_some() && seen.api.known().is_some() {
                break;
            }
        }
    }
    seen.api = seen.api.map_known(|api| Api { ready, ..api });
    seen
}

/// Asks `main` everything except whether its own apiserver is reachable from other hosts.
async fn ask_main(main: &Main<'_>, mains: &[Main<'_>], questions: &Questions, program: Option<&str>) -> Seen {
    let others: Vec<_> = mains.iter().filter(|other| other.0 != main.0).collect();
    let mut script = Script::new(program);
    script.add(etcd::QUESTIONS);
    api::add_questions(&mut script, questions);
    for other in &others {
        add_ready_question(&mut script, other);
    }
    if questions.need_keys_of_secrets() {
        script.add(&stored::question());
    }
    if questions.need_keys_of_tokens() {
        script.add(&tokens::question());
    }
    if questions.need_trust_of_pods() {
        script.add(&trust::questions());
    }
    if questions.need_trust_of_extensions() {
        script.add(&trust::question_about_extensions());
    }
    let answer = match ask(main, script.text()).await {
        Ok(answer) => answer,
        Err(why) => return unknown(&why),
    };
    let ready = others.iter().map(|other| (other.0.clone(), readiness(&answer, other.0))).collect();
    let mut system_uuids = BTreeMap::new();
    let api = match api::read(&answer, questions, &mut system_uuids) {
        Fact::Known(mut api) => {
            if questions.need_keys_of_secrets() {
                api.objects.insert(paths::STORED_SECRETS.to_owned(), stored::read(&answer));
            }
            if questions.need_keys_of_tokens() {
                api.objects.insert(paths::STORED_TOKENS.to_owned(), tokens::read(&answer));
            }
            if questions.need_trust_of_pods() {
                api.objects.insert(paths::POD_TRUST.to_owned(), trust::read(&answer));
            }
            if questions.need_trust_of_extensions() {
                api.objects.insert(paths::EXTENSION_TRUST.to_owned(), trust::read_about_extensions(&answer));
            }
            Fact::Known(with_recorded_kinds(main, api, questions, program).await)
        }
        api @ (Fact::Absent | Fact::Unknown(_)) => api,
    };
    let etcd = etcd::read(&answer);
    Seen { etcd_versions: etcd::versions(&answer, &etcd), etcd, api, system_uuids, ready }
}

/// Adds objects of kinds that `questions` does not list but that FMP has recorded in the API.
async fn with_recorded_kinds(main: &Main<'_>, mut api: Api, questions: &Questions, program: Option<&str>) -> Api {
    let kinds = objects::recorded_kinds(&api.objects, &questions.kinds);
    if kinds.is_empty() {
        return api;
    }
    let mut script = Script::new(program);
    objects::add_questions(&mut script, &kinds);
    let answer = ask(main, script.text()).await;
    match answer.and_then(|answer| objects::read(&answer, &kinds)) {
        Ok(more) => api.objects.extend(more),
        Err(why) => api.objects.extend(kinds.iter().map(|kind| (inventory(kind), Fact::Unknown(why.clone())))),
    }
    api
}

fn unknown(why: &str) -> Seen {
    let (etcd, api) = (Fact::Unknown(why.to_owned()), Fact::Unknown(why.to_owned()));
    Seen { etcd, api, etcd_versions: BTreeMap::new(), system_uuids: BTreeMap::new(), ready: BTreeMap::new() }
}

async fn ask_readiness(witness: &Main<'_>, of: &Main<'_>, program: Option<&str>) -> BTreeMap<NodeName, Fact<bool>> {
    let mut script = Script::new(program);
    add_ready_question(&mut script, of);
    let fact = ask(witness, script.text()).await.map_or_else(Fact::Unknown, |answer| readiness(&answer, of.0));
    BTreeMap::from([(of.0.clone(), fact)])
}

fn add_ready_question(script: &mut Script<'_>, (node, host): &Main<'_>) {
    let (name, server) = (format!("ready-{node}"), format!("{}:{}", host.address, script::PORT));
    let by_kubectl = format!("api {} {server} get --raw=/readyz\n", quote(&name));
    script.request(&name, Request::Text(format!("https://{server}"), "/readyz".to_owned()), &by_kubectl);
}

fn readiness(answer: &Answers, node: &NodeName) -> Fact<bool> {
    match answer.get(&format!("ready-{node}")) {
        Ok(text) => Fact::Known(text.trim() == "ok"),
        Err(Unanswered { status: Some(1), .. }) => Fact::Known(false),
        Err(Unanswered { why, .. }) => Fact::Unknown(why),
    }
}

/// Adds the answers in `more` to `ready`. If two mains disagree about an apiserver, the state of this apiserver is unknown.
fn merge(ready: &mut BTreeMap<NodeName, Fact<bool>>, more: BTreeMap<NodeName, Fact<bool>>) {
    for (node, fact) in more {
        match ready.get_mut(&node) {
            Some(Fact::Known(one)) if fact.known().is_some_and(|other| other != one) => {
                ready.insert(
                    node,
                    Fact::Unknown("its apiserver is reachable from some mains but not from others".to_owned()),
                );
            }
            Some(Fact::Known(_)) => {}
            Some(_) | None => _ = ready.insert(node, fact),
        }
    }
}

fn prefer_known<T>(fact: &mut Fact<T>, other: Fact<T>) {
    if fact.known().is_none() && other.known().is_some() {
        *fact = other;
    }
}

/// The exit status and output of each question's program on one main, and the error output of all programs.
struct Answers(BTreeMap<String, (i32, String)>, String);

/// Why a question has no answer, with the exit status of its program.
struct Unanswered {
    status: Option<i32>,
    why: String,
}

impl Answers {
    /// Adds the answers that `fmp-host` got from the API, as if a kubectl had printed each of them.
    fn add_those_of_host_program(&mut self) {
        let Some((0, text)) = self.0.remove(host_program::NAME) else { return };
        let Ok(read::Answers { answers, problems }) = serde_json::from_str::<read::Answers<&RawValue>>(&text) else {
            return;
        };
        // Lists stay as they are, because each reader parses its own.
        let text = |answer: &RawValue| serde_json::from_str(answer.get()).unwrap_or_else(|_| answer.get().to_owned());
        self.0.extend(answers.into_iter().map(|(name, answer)| (name, (0, text(answer)))));
        for (name, problem) in problems {
            _ = write!(self.1, "\n{name}: {}\n", problem.message.replace('\n', " "));
            self.0.insert(name, (1, String::new()));
        }
    }

    /// Returns the output of the question's program if the program succeeded.
    fn get(&self, question: &str) -> Result<&str, Unanswered> {
        match self.status_and_output(question) {
            Some((0, text)) => Ok(text),
            Some((127, _)) => {
                Err(Unanswered { status: Some(127), why: "the programs on this main are not installed yet".to_owned() })
            }
            Some((status, _)) => Err(Unanswered { status: Some(status), why: self.complaint(question) }),
            None => Err(Unanswered { status: None, why: "the answer is incomplete".to_owned() }),
        }
    }

    /// Returns the exit status and output of the question's program, even if the program failed.
    fn status_and_output(&self, question: &str) -> Option<(i32, &str)> {
        self.0.get(question).map(|(status, text)| (*status, text.as_str()))
    }

    /// Returns the last error line of the question's program. Earlier error lines are about earlier attempts.
    fn complaint(&self, question: &str) -> String {
        let mut lines = self.1.lines().filter_map(|line| line.strip_prefix(question)?.strip_prefix(": "));
        let last = lines.rfind(|line| !line.trim().is_empty());
        last.map_or_else(
            || "the program failed without an error message".to_owned(),
            |line| line.chars().take(200).collect(),
        )
    }
}

async fn ask((node, host): &Main<'_>, mut script: String) -> Result<Answers, String> {
    script.push_str("wait\nprintf '\\n== end\\n'\n");
    let run = host.transport.run("sh", &["-c", r#"eval "$(cat)""#], Input::Bytes(script.into_bytes()));
    let output = within(DEADLINE, run).await.ok_or_else(|| format!("{node} did not answer in time"))?;
    let output = output.map_err(|error| unreachable(&error))?;
    let text = output.text();
    let sections = Sections::parse(&text).map_err(|error| format!("{node}: {error}"))?;
    let mut answers = BTreeMap::new();
    for name in sections.names().filter(|name| *name != "end") {
        let mut lines: Vec<&str> = sections.lines(name).collect();
        let status = lines.pop().and_then(|line| line.strip_prefix("status ")).and_then(|word| word.parse().ok());
        let status = status.ok_or_else(|| format!("{node}: the answer about {name} can't be read"))?;
        answers.insert(name.to_owned(), (status, lines.join("\n")));
    }
    let mut answers = Answers(answers, output.complaint().into_owned());
    answers.add_those_of_host_program();
    Ok(answers)
}
