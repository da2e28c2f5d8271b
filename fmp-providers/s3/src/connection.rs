//! Sends requests to a storage: signs them, follows redirects, and retries after temporary failures.

use std::{thread, time::Duration};

use fmp_core::backup::{Addressing, Bucket};
use time::OffsetDateTime;
use ureq::{Agent, SendBody, http};

use crate::{
    Keys, StorageError, answer,
    content::{Content, Digests},
    proxy, sign, trust,
};

/// The longest time until the storage accepts a connection.
const CONNECT_LIMIT: Duration = Duration::from_secs(30);

/// The time limit for a write that makes no progress. A request has no limit as a whole, so that it also succeeds over a slow
/// connection.
const WRITE_LIMIT: Duration = Duration::from_mins(2);

/// The time limit for a read that makes no progress. The storage may need minutes to join the parts of a large file.
const READ_LIMIT: Duration = Duration::from_mins(5);

/// The first pause before a failed request is repeated. Each further one is twice as long, up to [`LONGEST_PAUSE`].
const FIRST_PAUSE: Duration = Duration::from_millis(250);
const LONGEST_PAUSE: Duration = Duration::from_mins(1);

/// The default limit for the sum of all pauses between the attempts of one request.
const PATIENCE: Duration = Duration::from_secs(8);

/// The largest number of redirects for one request.
const REDIRECTS: u32 = 3;

/// The largest answer that is read, except for the content of files. A list of a thousand objects has less than 1 MB.
const ANSWER_BYTES: u64 = 16 << 20;

/// The body size at which the client first asks whether the storage accepts the request: 1 MB, as with Amazon's own clients. So a
/// large body is not sent in vain if the request is redirected or refused.
const ASKED_FIRST_BYTES: u64 = 1_000_000;

/// The error codes that mean a temporary failure. Some HTTP statuses mean the same.
const PASSING: [&str; 6] =
    ["InternalError", "OperationAborted", "RequestTimeout", "ServiceUnavailable", "SlowDown", "Throttling"];

/// A request to a bucket.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Request<'a> {
    pub(crate) method: &'a str,
    /// The name in the bucket, encoded.
    pub(crate) key: &'a str,
    /// The query, encoded, with its parameters in alphabetical order.
    pub(crate) query: &'a str,
    pub(crate) content: Content<'a>,
    /// The range of the object's bytes to fetch: the start, and the exclusive end.
    pub(crate) range: Option<(u64, u64)>,
    /// The limit for the sum of all pauses between the attempts of this request.
    pub(crate) patience: Duration,
}

impl<'a> Request<'a> {
    pub(crate) const fn new(method: &'a str, key: &'a str, query: &'a str) -> Self {
        Self { method, key, query, content: Content::None, range: None, patience: PATIENCE }
    }
}

/// The storage's answer to a successful request.
#[derive(Debug)]
pub(crate) struct StorageResponse {
    /// The header `ETag`.
    pub(crate) tag: Option<String>,
    pub(crate) body: Vec<u8>,
}

/// Where a request goes.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Address {
    scheme: String,
    /// The host, with a port unless that is the usual one. Clients send it in this form, and it is signed.
    host: String,
    path: String,
    query: String,
}

/// The way to a bucket.
#[derive(Debug)]
pub(crate) struct Connection {
    agent: Agent,
    bucket: Bucket,
    keys: Keys,
}

impl Connection {
    pub(crate) fn new(bucket: Bucket, keys: Keys) -> Result<Self, StorageError> {
        let agent = Agent::config_builder()
            .tls_config(trust::tls(bucket.ca.as_deref())?)
            .proxy(proxy::proxy_for(&scheme_and_host(&bucket).1))
            .http_status_as_error(false)
            .max_redirects(0)
            .timeout_connect(Some(CONNECT_LIMIT))
            .timeout_per_write(Some(WRITE_LIMIT))
            .timeout_per_read(Some(READ_LIMIT));
        Ok(Self { agent: agent.build().new_agent(), bucket, keys })
    }

    /// Sends a request, and returns the text of the answer.
    pub(crate) fn text(&self, request: &Request<'_>) -> Result<String, StorageError> {
        String::from_utf8(self.send(request)?.body).map_err(|_| StorageError::Unreadable)
    }

    /// Sends a request until it succeeds, fails permanently, or has used up its time for retries.
    pub(crate) fn send(&self, request: &Request<'_>) -> Result<StorageResponse, StorageError> {
        let digests = request.content.digests()?;
        let (mut pause, mut waited) = (FIRST_PAUSE, Duration::ZERO);
        loop {
            match self.send_once(request, &digests) {
                Err(error) if waited + pause <= request.patience && may_pass(&error) => {
                    thread::sleep(pause);
                    waited += pause;
                    pause = LONGEST_PAUSE.min(pause * 2);
                }
                answer => return answer,
            }
        }
    }

    /// Sends a request once, and follows redirections. Each address is used for this request only, as Amazon
    /// [demands](https://docs.aws.amazon.com/AmazonS3/latest/userguide/Redirects.html).
    fn send_once(&self, request: &Request<'_>, digests: &Digests) -> Result<StorageResponse, StorageError> {
        let mut address = self.address(request);
        for _ in 0..REDIRECTS {
            let answer = self.send_to(&address, request, digests)?;
            let location = answer.headers().get("location").and_then(|location| location.to_str().ok());
            match location.and_then(|location| address.redirected(location)) {
                Some(next) if answer.status() == 307 => address = next,
                _ => return read(&address, request, answer),
            }
        }
        Err(StorageError::Unreadable)
    }

    fn address(&self, request: &Request<'_>) -> Address {
        let (scheme, host) = scheme_and_host(&self.bucket);
        let path = match self.bucket.addressing {
            Addressing::Path => format!("/{}/{}", self.bucket.name, request.key),
            Addressing::Host => format!("/{}", request.key),
        };
        Address {
            scheme: scheme.to_owned(),
            host: without_usual_port(scheme, &host),
            path,
            query: request.query.to_owned(),
        }
    }

    fn send_to(
        &self,
        address: &Address,
        request: &Request<'_>,
        digests: &Digests,
    ) -> Result<http::Response<ureq::Body>, StorageError> {
        let Address { scheme, host, path, query } = address;
        let signed = sign::Request { method: request.method, host, path, query, content: digests.sha256 };
        let signed = sign::headers(signed, &self.keys, &self.bucket.region, OffsetDateTime::now_utc());
        let url = format!("{scheme}://{host}{path}{}{query}", if query.is_empty() { "" } else { "?" });
        let mut builder = http::Request::builder().method(request.method).uri(url);
        for (name, value) in signed {
            builder = builder.header(name, value);
        }
        if let Some(md5) = &digests.md5 {
            builder = builder.header("content-md5", md5);
        }
        if let Some(bytes) = request.content.bytes() {
            builder = builder.header("content-length", bytes);
            if bytes >= ASKED_FIRST_BYTES {
                // ureq 3.6 sees an early refusal only when the connection ends.
                builder = builder.header("expect", "100-continue").header("connection", "close");
            }
        }
        if let Some((begin, end)) = request.range {
            builder = builder.header("range", format!("bytes={begin}-{}", end - 1));
        }
        let unsendable = |error: http::Error| unreachable(host, error.into());
        let answer = match request.content {
            Content::None => self.agent.run(builder.body(()).map_err(unsendable)?),
            Content::Text(text) => self.agent.run(builder.body(text).map_err(unsendable)?),
            Content::Part(mut part) => {
                self.agent.run(builder.body(SendBody::from_reader(&mut part)).map_err(unsendable)?)
            }
        };
        answer.map_err(|error| unreachable(host, error))
    }
}

impl Address {
    /// Parses the target `location` of a redirect. A redirect from HTTPS to HTTP is refused.
    fn redirected(&self, location: &str) -> Option<Self> {
        let (scheme, rest) = location.split_once("://")?;
        if scheme != "https" && self.scheme != scheme {
            return None;
        }
        let (host, path) = rest.split_at(rest.find('/')?);
        let (path, query) = path.split_once('?').unwrap_or((path, ""));
        // The signature demands this order, and a `=` after each name.
        let mut parameters: Vec<String> = (query.split('&').filter(|parameter| !parameter.is_empty()))
            .map(|parameter| if parameter.contains('=') { parameter.to_owned() } else { format!("{parameter}=") })
            .collect();
        parameters.sort_unstable();
        let (host, query) = (without_usual_port(scheme, host), parameters.join("&"));
        Some(Self { scheme: scheme.to_owned(), host, path: path.to_owned(), query })
    }
}

/// Reads an answer to its end.
fn read(
    address: &Address,
    request: &Request<'_>,
    mut answer: http::Response<ureq::Body>,
) -> Result<StorageResponse, StorageError> {
    let status = answer.status().as_u16();
    let is_done = (200..300).contains(&status);
    let wanted = request.range.map(|(begin, end)| end - begin).filter(|_| is_done);
    let tag = answer.headers().get("etag").and_then(|tag| tag.to_str().ok()).map(str::to_owned);
    let body = answer.body_mut().with_config().limit(wanted.unwrap_or(ANSWER_BYTES)).read_to_vec();
    if !is_done {
        return Err(answer::refusal(status, &String::from_utf8_lossy(&body.unwrap_or_default())));
    }
    let body = body.map_err(|error| unreachable(&address.host, error))?;
    match wanted {
        Some(bytes) if body.len() as u64 != bytes => Err(StorageError::Unreadable),
        // A storage may begin its answer before it is done, and then reports an error with the status 200.
        None if body.windows(7).any(|text| text == b"<Error>") => {
            Err(answer::refusal(status, &String::from_utf8_lossy(&body)))
        }
        _ => Ok(StorageResponse { tag, body }),
    }
}

/// The host of a bucket, with a port if its endpoint names one.
fn scheme_and_host(bucket: &Bucket) -> (&str, String) {
    let (scheme, host) = bucket.endpoint.split_once("://").unwrap_or(("https", &bucket.endpoint));
    match bucket.addressing {
        Addressing::Path => (scheme, host.to_owned()),
        Addressing::Host => (scheme, format!("{}.{host}", bucket.name)),
    }
}

fn without_usual_port(scheme: &str, host: &str) -> String {
    let port = if scheme == "https" { ":443" } else { ":80" };
    host.strip_suffix(port).unwrap_or(host).to_owned()
}

fn unreachable(host: &str, error: ureq::Error) -> StorageError {
    StorageError::Unreachable { host: host.to_owned(), source: Box::new(error) }
}

/// Whether the same request may succeed later.
fn may_pass(error: &StorageError) -> bool {
    match error {
        StorageError::Unreachable { .. } => true,
        StorageError::Refused { status, code, .. } => {
            matches!(status, 429 | 500 | 502 | 503 | 504) || PASSING.contains(&code.as_str())
        }
        StorageError::Unreadable | StorageError::Missing(_) | StorageError::File(_) | StorageError::Trust => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Clients leave the usual port out of the header `Host`, which is signed.
    #[test]
    fn the_usual_port_is_not_signed() {
        for (endpoint, host) in [
            ("https://s3.example.org:443", "s3.example.org"),
            ("http://s3.example.org:80", "s3.example.org"),
            ("https://s3.example.org:80", "s3.example.org:80"),
            ("https://s3.example.org:9000", "s3.example.org:9000"),
        ] {
            let bucket = Bucket {
                endpoint: endpoint.to_owned(),
                name: "backups".to_owned(),
                prefix: String::new(),
                region: "us-east-1".to_owned(),
                addressing: Addressing::Path,
                ca: None,
            };
            let connection = Connection::new(bucket, Keys::new("a", "b")).unwrap();
            assert_eq!(connection.address(&Request::new("GET", "", "")).host, host);
        }
    }

    /// The example of Amazon's [documentation](https://docs.aws.amazon.com/AmazonS3/latest/userguide/Redirects.html).
    #[test]
    fn a_redirection_names_the_whole_address() {
        let address = |scheme: &str, host: &str, path: &str, query: &str| {
            let [scheme, host, path, query] = [scheme, host, path, query].map(str::to_owned);
            Address { scheme, host, path, query }
        };
        let asked = address("http", "johnsmith.s3.amazonaws.com", "/photos/puppy.jpg", "");
        let location = "http://johnsmith.s3-gztb4pa9sq.amazonaws.com/photos/puppy.jpg?rk=e2c69a31";
        let told = address("http", "johnsmith.s3-gztb4pa9sq.amazonaws.com", "/photos/puppy.jpg", "rk=e2c69a31");
        assert_eq!(asked.redirected(location), Some(told));
        let safe = Address { scheme: "https".to_owned(), ..asked };
        assert_eq!(safe.redirected(location), None, "the connection would no longer be trusted");
        let begun = safe.redirected("https://s3.example.org:443/b/a?uploads&b=1").unwrap();
        assert_eq!((&*begun.host, &*begun.query), ("s3.example.org", "b=1&uploads="));
    }
}
