//! A client for the HTTPS interfaces of BMCs and hypervisors.
//!
//! A [`Client`] belongs to one server and sends its credentials only there. It uses no proxy, because these servers are in the
//! operator's own network, like the hosts. It knows nothing about Redfish or Proxmox.

mod trust;

use std::{error::Error, io, iter::successors, time::Duration};

use fmp_core::Secret;
use hyper::ext::ReasonPhrase;
use reqwest::{
    Method, RequestBuilder, StatusCode, Url,
    header::{ACCEPT, AUTHORIZATION, HeaderValue},
    redirect::Policy,
};
use tokio::time::{Instant, timeout};

pub(super) use self::trust::Trust;

/// Reads the text that `cluster.toml` names as `file:PATH` or `env:NAME`. The error continues a sentence about this reference.
pub type ReadReference<'a> = &'a dyn Fn(&str) -> Result<Secret, String>;

/// The time limit for a connection and its handshake. The slow processors of BMCs need up to two seconds.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The largest answer. Proxmox's list of ten thousand machines has about five megabytes.
const ANSWER_BYTES: usize = 32 << 20;

/// BMCs redirect once, to add a slash or to replace a name by an id.
const MAX_REDIRECTS: usize = 3;

/// How much of a server's message is quoted in an error.
const QUOTED_CHARACTERS: usize = 300;

/// The shortest and the longest pause between two questions about an operation that is in progress.
const SHORTEST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(2);

/// Why a request has no answer. Each message continues a sentence whose subject is the server.
#[derive(Debug, Clone, thiserror::Error)]
pub(super) enum RequestError {
    #[error("can't be used: {0}")]
    Settings(String),
    #[error("can't be reached: {0}")]
    Unreachable(String),
    #[error("is not trusted: {0}")]
    Untrusted(String),
    #[error("does not answer within {} s", .0.as_secs())]
    Silent(Duration),
    #[error("has ended the connection: {0}")]
    Lost(String),
    #[error("refers to {0}, and FMP sends its credentials to no other server")]
    OtherServer(String),
    #[error("sends an answer of more than {} MiB", ANSWER_BYTES >> 20)]
    TooLarge,
}

impl RequestError {
    /// Whether the server may have received the request.
    pub(super) const fn may_have_arrived(&self) -> bool {
        match self {
            Self::Settings(_) | Self::Unreachable(_) | Self::Untrusted(_) | Self::OtherServer(_) => false,
            Self::Silent(_) | Self::Lost(_) | Self::TooLarge => true,
        }
    }
}

/// The answer of a server.
#[derive(Debug)]
pub(super) struct Response {
    pub(super) status: StatusCode,
    /// The text in the status line, unless it is the usual one for the status.
    pub(super) reason: Option<String>,
    pub(super) body: Vec<u8>,
}

/// The proof of identity in each request.
#[derive(Debug)]
pub(super) struct Authorization {
    /// The value of the header `Authorization`.
    pub(super) header: Secret,
    /// The forms of the password or token that must never be quoted.
    pub(super) hidden: Vec<Secret>,
}

/// Sends requests to one server.
#[derive(Debug)]
pub(super) struct Client {
    http: reqwest::Client,
    url: Url,
    authorization: Authorization,
}

impl Client {
    /// Returns a client for the server of `url`. No connection is made yet.
    pub(super) fn new(url: &str, trust: &Trust, authorization: Authorization) -> Result<Self, RequestError> {
        let url = Url::parse(url).map_err(|error| RequestError::Settings(format!("its URL is wrong: {error}")))?;
        let origin = url.origin();
        let redirects = Policy::custom(move |redirect| {
            let target = redirect.url().origin();
            if target != origin {
                redirect.error(RequestError::OtherServer(target.ascii_serialization()))
            } else if redirect.previous().len() > MAX_REDIRECTS {
                redirect.stop()
            } else {
                redirect.follow()
            }
        });
        let http = reqwest::Client::builder()
            .tls_backend_preconfigured(trust.client_config().map_err(RequestError::Settings)?)
            .https_only(true)
            .no_proxy()
            .redirect(redirects)
            .connect_timeout(CONNECT_TIMEOUT)
            // These servers close idle connections after a few seconds. A change that is sent at this moment would be lost.
            .pool_idle_timeout(Duration::from_secs(1))
            // Some BMCs compare the names of headers letter by letter.
            .http1_title_case_headers()
            .user_agent(concat!("fmp/", env!("CARGO_PKG_VERSION")))
            .build()
            .map_err(|error| RequestError::Settings(first_cause(&error)))?;
        Ok(Self { http, url, authorization })
    }

    /// The URL for which this client was made.
    pub(super) const fn url(&self) -> &Url {
        &self.url
    }

    /// Begins a request for `target`, which is a path or a URL of this client's server.
    pub(super) fn request(&self, method: Method, target: &str) -> Result<RequestBuilder, RequestError> {
        let url = self.url.join(target).ok().filter(|url| url.origin() == self.url.origin());
        let url = url.ok_or_else(|| RequestError::OtherServer(self.quoted(target)))?;
        let mut header = HeaderValue::from_bytes(self.authorization.header.expose())
            .map_err(|_| RequestError::Settings("its credentials contain a control character".to_owned()))?;
        header.set_sensitive(true);
        Ok(self.http.request(method, url).header(AUTHORIZATION, header).header(ACCEPT, "application/json"))
    }

    /// Returns a text of the server as one short line, without the credentials.
    pub(super) fn quoted(&self, text: &str) -> String {
        let hidden = self.authorization.hidden.iter().filter_map(|secret| str::from_utf8(secret.expose()).ok());
        let text =
            hidden.filter(|secret| !secret.is_empty()).fold(text.to_owned(), |text, secret| text.replace(secret, "…"));
        let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
        line.chars().filter(|letter| !letter.is_control()).take(QUOTED_CHARACTERS).collect()
    }
}

/// Sends a request and reads the whole answer, both within `limit`.
pub(super) async fn send(request: RequestBuilder, limit: Duration) -> Result<Response, RequestError> {
    let exchange = async {
        let mut response = request.send().await.map_err(|error| explained(&error))?;
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(|error| explained(&error))? {
            body.extend_from_slice(&chunk);
            if body.len() > ANSWER_BYTES {
                return Err(RequestError::TooLarge);
            }
        }
        let reason = response.extensions().get::<ReasonPhrase>();
        let reason = reason.map(|reason| String::from_utf8_lossy(reason.as_bytes()).into_owned());
        Ok(Response { status: response.status(), reason, body })
    };
    timeout(limit, exchange).await.unwrap_or(Err(RequestError::Silent(limit)))
}

/// Reads a password or a token. The line break at the end of a file does not belong to it.
pub(super) fn read_line(reference: &str, read: ReadReference<'_>) -> Result<Secret, String> {
    let text = read(reference).map_err(|why| format!("{reference} {why}"))?;
    match str::from_utf8(text.expose()).unwrap_or_default().trim_end_matches(['\r', '\n']) {
        "" => Err(format!("{reference} is empty")),
        line => Ok(Secret::new(line)),
    }
}

/// The pauses between questions about an operation whose end the server does not report.
#[derive(Debug)]
pub(super) struct Polling {
    deadline: Instant,
    pause: Duration,
}

impl Polling {
    /// Begins to wait for at most `limit`.
    pub(super) fn within(limit: Duration) -> Self {
        Self { deadline: Instant::now() + limit, pause: SHORTEST_PAUSE }
    }

    /// Waits until the next question is due. Returns `false` at once if the time is over.
    pub(super) async fn is_due_again(&mut self) -> bool {
        if Instant::now() >= self.deadline {
            return false;
        }
        tokio::time::sleep(self.pause).await;
        self.pause = LONGEST_PAUSE.min(self.pause * 2);
        true
    }
}

fn explained(error: &reqwest::Error) -> RequestError {
    for cause in causes(error) {
        if let Some(own) = cause.downcast_ref::<RequestError>() {
            return own.clone();
        }
        if let Some(rustls::Error::General(why)) = cause.downcast_ref() {
            return RequestError::Untrusted(why.clone());
        }
    }
    match (error.is_connect(), error.is_timeout()) {
        (true, true) => RequestError::Unreachable(format!("no connection within {} s", CONNECT_TIMEOUT.as_secs())),
        (true, false) => RequestError::Unreachable(first_cause(error)),
        (false, _) => RequestError::Lost(first_cause(error)),
    }
}

/// The error and all its causes. `source` of an [`io::Error`] skips the error that it wraps, so this one is added here.
fn causes(error: &reqwest::Error) -> impl Iterator<Item = &(dyn Error + 'static)> {
    successors(Some(error as &(dyn Error + 'static)), |error| {
        match error.downcast_ref::<io::Error>().and_then(io::Error::get_ref) {
            Some(wrapped) => Some(wrapped as &(dyn Error + 'static)),
            None => (*error).source(),
        }
    })
}

fn first_cause(error: &reqwest::Error) -> String {
    causes(error).last().map(ToString::to_string).unwrap_or_default()
}
