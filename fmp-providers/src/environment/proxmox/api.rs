//! Requests to one member of a Proxmox cluster: their form, their errors, and the tasks that they start.

use std::{collections::BTreeMap, time::Duration};

use fmp_core::Secret;
use reqwest::{Method, RequestBuilder, StatusCode, multipart::Form};
use serde::{Deserialize, de::DeserializeOwned};

use crate::environment::{
    https::{self, Authorization, Client, Polling, RequestError, Trust},
    hypervisor::HypervisorError,
};

/// The time limit for a question. Proxmox delays its answer to a wrong token by three seconds.
const QUESTION_TIMEOUT: Duration = Duration::from_secs(15);

/// The time limit for a request that changes something. A member waits 30 s for another one.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(45);

/// The time limit for an upload or a task: a cloud image of 2 GB, at a little more than one megabyte per second.
const TASK_TIMEOUT: Duration = Duration::from_mins(30);

/// How many questions about a task may fail in a row. Proxmox restarts its web server after each update.
const FAILED_POLLS: u32 = 5;

/// How many lines of a task's log are read. The import of a disk prints about a hundred.
const LOG_LINES: &str = "1000";

/// The status with which a member reports that it can't reach another member. 596 to 599 are later stages of the connection.
const MEMBER_UNREACHABLE: u16 = 595;

/// Parts of the messages of file systems, LVM, thin pools and ZFS about missing space, in lower case.
const NO_SPACE: [&str; 5] =
    ["no space left", "quota exceeded", "insufficient free space", "reached threshold", "out of space"];

/// Parts of the messages about a machine that another task uses.
const LOCKED: [&str; 2] = ["is locked (", "can't lock file"];

/// The names and values of a request's parameters.
pub(super) type Parameters = Vec<(&'static str, String)>;

/// One of the cluster's URLs.
#[derive(Debug)]
pub(super) struct Endpoint(Client);

impl Endpoint {
    /// `token` is `USER@REALM!NAME=SECRET`.
    pub(super) fn new(url: &str, trust: &Trust, token: &Secret) -> Result<Self, String> {
        let token = str::from_utf8(token.expose()).unwrap_or_default().trim();
        let token = token.strip_prefix("PVEAPIToken=").unwrap_or(token);
        let parts = token.rsplit_once('=').filter(|(id, _)| id.contains('@') && id.contains('!'));
        let (_, secret) = parts.ok_or("the token does not have the form USER@REALM!NAME=SECRET")?;
        let header = Secret::new(format!("PVEAPIToken={token}"));
        let client = Client::new(url, trust, Authorization { header, hidden: vec![Secret::new(secret)] });
        client.map(Self).map_err(|error| format!("{url} {error}"))
    }

    /// Begins requests about the member `host`. `doing` says in words what they are for, such as "starting fmp-main-1".
    pub(super) fn calls<'a>(&'a self, host: &'a str, doing: impl Into<String>) -> Calls<'a> {
        Calls { client: &self.0, host, doing: doing.into(), storage: None }
    }
}

/// Requests with one purpose, which their errors name.
#[derive(Debug)]
pub(super) struct Calls<'a> {
    client: &'a Client,
    host: &'a str,
    doing: String,
    /// The storage that the requests fill.
    storage: Option<&'a str>,
}

/// An error as Proxmox reports it.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Refusal {
    #[serde(skip)]
    status: StatusCode,
    message: Option<String>,
    /// What is wrong with each parameter.
    pub(super) errors: Option<BTreeMap<String, String>>,
}

#[derive(Deserialize)]
struct Envelope<T> {
    data: T,
}

#[derive(Deserialize)]
struct TaskStatus {
    /// Missing while the task runs.
    exitstatus: Option<String>,
}

#[derive(Deserialize)]
struct LogLine {
    t: String,
}

impl<'a> Calls<'a> {
    /// Reports missing space as a problem of this storage.
    pub(super) fn filling(self, storage: &'a str) -> Self {
        Self { storage: Some(storage), ..self }
    }

    pub(super) async fn get<T: DeserializeOwned>(
        &self,
        path: &[&str],
        query: &[(&str, &str)],
    ) -> Result<T, HypervisorError> {
        self.get_or_refusal(path, query).await?.map_err(|refusal| self.refused(&refusal))
    }

    /// Like [`get`](Self::get), for a question that Proxmox answers with an error.
    pub(super) async fn get_or_refusal<T: DeserializeOwned>(
        &self,
        path: &[&str],
        query: &[(&str, &str)],
    ) -> Result<Result<T, Refusal>, HypervisorError> {
        self.exchange(self.request(Method::GET, path)?.query(query), QUESTION_TIMEOUT).await
    }

    /// Sends a change. If it starts a task, waits for its end, and returns its id.
    pub(super) async fn change(
        &self,
        method: Method,
        path: &[&str],
        parameters: &Parameters,
    ) -> Result<Option<String>, HypervisorError> {
        let has_body = method != Method::DELETE;
        let request = self.request(method, path)?;
        self.run(if has_body { request.form(parameters) } else { request.query(parameters) }, CHANGE_TIMEOUT).await
    }

    /// Sends a file, and waits until it is in its storage.
    pub(super) async fn upload(&self, path: &[&str], form: Form) -> Result<(), HypervisorError> {
        self.run(self.request(Method::POST, path)?.multipart(form), TASK_TIMEOUT).await.map(drop)
    }

    /// Returns the lines that a task has printed, or none if they can't be read.
    pub(super) async fn log_of(&self, task: &str) -> Vec<String> {
        let path = ["nodes", member_of(task), "tasks", task, "log"];
        let lines: Vec<LogLine> = self.get(&path, &[("limit", LOG_LINES)]).await.unwrap_or_default();
        lines.into_iter().map(|line| line.t).collect()
    }

    /// The error for a message of Proxmox.
    pub(super) fn failed(&self, message: &str) -> HypervisorError {
        let (host, said) = (self.host.to_owned(), self.client.quoted(message));
        match self.storage {
            Some(storage) if lacks_space(message) => {
                HypervisorError::StorageFull { host, storage: storage.to_owned(), said }
            }
            _ if LOCKED.iter().any(|words| message.contains(words)) => HypervisorError::Busy { host, said },
            _ => HypervisorError::Failed { host, doing: self.doing.clone(), said },
        }
    }

    pub(super) fn refused(&self, refusal: &Refusal) -> HypervisorError {
        let status = refusal.status.as_u16();
        let message = refusal.message.clone().unwrap_or_else(|| format!("status {status}"));
        let errors = refusal.errors.iter().flatten().map(|(parameter, why)| format!(" {parameter}: {why}"));
        let message = message + &errors.collect::<String>();
        match refusal.status {
            StatusCode::UNAUTHORIZED => self.no_access(
                "Proxmox does not accept the token".to_owned(),
                "check the token's id, its secret and its expiry date",
            ),
            StatusCode::FORBIDDEN => self.no_access(
                self.client.quoted(&message),
                "give this privilege to the token and to its user; docs/PROXMOX.md lists all that FMP needs",
            ),
            _ if status >= MEMBER_UNREACHABLE => {
                HypervisorError::Silent { host: self.host.to_owned(), why: self.client.quoted(&message) }
            }
            _ => self.failed(&message),
        }
    }

    pub(super) fn no_access(&self, why: String, remedy: &str) -> HypervisorError {
        HypervisorError::NoAccess { host: self.host.to_owned(), why, remedy: remedy.to_owned() }
    }

    /// The error for a reason why this URL is of no use now. `predicate` continues a sentence about the URL.
    pub(super) fn silent(&self, predicate: &str) -> HypervisorError {
        HypervisorError::Silent { host: self.host.to_owned(), why: format!("{} {predicate}", self.server()) }
    }

    async fn run(&self, request: RequestBuilder, limit: Duration) -> Result<Option<String>, HypervisorError> {
        let task: Option<String> = self.exchange(request, limit).await?.map_err(|refusal| self.refused(&refusal))?;
        let Some(task) = task else { return Ok(None) };
        let exit = self.wait_for(&task).await?;
        if exit == "OK" || exit.starts_with("WARNINGS") {
            return Ok(Some(task));
        }
        // The exit status of a failed copy has only the exit code of `qemu-img`. The cause is in the log.
        let cause = self.log_of(&task).await.into_iter().find(|line| lacks_space(line));
        Err(self.failed(&cause.unwrap_or(exit)))
    }

    /// Returns the exit status of a task when it has ended.
    async fn wait_for(&self, task: &str) -> Result<String, HypervisorError> {
        let (mut polling, mut failures) = (Polling::within(TASK_TIMEOUT), 0);
        loop {
            match self.get(&["nodes", member_of(task), "tasks", task, "status"], &[]).await {
                Ok(TaskStatus { exitstatus: Some(exit) }) => return Ok(exit),
                Ok(TaskStatus { exitstatus: None }) => failures = 0,
                Err(HypervisorError::Silent { .. }) if failures < FAILED_POLLS => failures += 1,
                Err(error) => return Err(error),
            }
            if !polling.is_due_again().await {
                let said = format!("{} has not ended after {} minutes", self.doing, TASK_TIMEOUT.as_secs() / 60);
                return Err(HypervisorError::Busy { host: self.host.to_owned(), said });
            }
        }
    }

    async fn exchange<T: DeserializeOwned>(
        &self,
        request: RequestBuilder,
        limit: Duration,
    ) -> Result<Result<T, Refusal>, HypervisorError> {
        let response = https::send(request, limit).await.map_err(|error| self.unanswered(&error))?;
        if response.status.is_success() {
            let answer = serde_json::from_slice(&response.body).map(|Envelope { data }| Ok(data));
            return answer
                .map_err(|error| self.failed(&format!("the answer of {} can't be read: {error}", self.server())));
        }
        let Refusal { message, errors, .. } = serde_json::from_slice(&response.body).unwrap_or_default();
        // Some errors have their message only in the status line.
        Ok(Err(Refusal { status: response.status, message: message.or(response.reason), errors }))
    }

    fn request(&self, method: Method, path: &[&str]) -> Result<RequestBuilder, HypervisorError> {
        let mut url = self.client.url().clone();
        if let Ok(mut segments) = url.path_segments_mut() {
            segments.pop_if_empty().extend(["api2", "json"]).extend(path);
        }
        self.client.request(method, url.as_str()).map_err(|error| self.unanswered(&error))
    }

    fn unanswered(&self, error: &RequestError) -> HypervisorError {
        let remedy = match error {
            RequestError::Untrusted(_) => {
                "copy /etc/pve/pve-root-ca.pem from Proxmox, and name it in `ca` under [environment]"
            }
            RequestError::Settings(_) | RequestError::OtherServer(_) => "check `urls` and `token` under [environment]",
            _ => return self.silent(&error.to_string()),
        };
        self.no_access(format!("{} {error}", self.server()), remedy)
    }

    fn server(&self) -> &str {
        self.client.url().authority()
    }
}

/// The member that runs a task, from its id `UPID:MEMBER:…`. An upload runs on the member that has received it.
fn member_of(task: &str) -> &str {
    task.split(':').nth(1).unwrap_or_default()
}

fn lacks_space(message: &str) -> bool {
    let message = message.to_lowercase();
    NO_SPACE.iter().any(|words| message.contains(words))
}
