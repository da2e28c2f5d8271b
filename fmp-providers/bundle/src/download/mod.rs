//! Downloads files over HTTPS, and continues interrupted downloads.
//!
//! The client uses the proxies in `HTTPS_PROXY`, `ALL_PROXY` and `NO_PROXY`. It trusts the same certificates as this computer, or
//! the certificates in `SSL_CERT_FILE` and `SSL_CERT_DIR`. Read [`Client::fetch`] first.

mod partial;
#[cfg(test)]
mod tests;
mod token;

use std::{
    fmt,
    io::{self, Read as _, Write as _},
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
    thread,
    time::{Duration, Instant, SystemTime},
};

use fmp_core::Digest;
use partial::Partial;
use reqwest::{
    StatusCode, Url,
    blocking::{Client as Http, RequestBuilder, Response},
    header::{ACCEPT, IF_RANGE, RANGE, RETRY_AFTER, WWW_AUTHENTICATE},
    redirect::Policy,
};

pub(crate) use self::token::RegistryToken;
use self::token::token_address;
use crate::{retry::retry, store::Store};

/// The time limit for opening a connection to a server.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);

/// A transfer counts as interrupted if no data arrives for this time.
const SILENCE_TIMEOUT: Duration = Duration::from_mins(1);

/// The pauses before further attempts. An overloaded server or an interrupted connection often works again after seconds.
const RETRY_PAUSES: [Duration; 4] =
    [Duration::from_secs(1), Duration::from_secs(2), Duration::from_secs(5), Duration::from_secs(15)];

/// The longest pause that a server may ask for. Servers that count requests in hours ask for more; a build does not wait for them.
const LONGEST_PAUSE: Duration = Duration::from_mins(2);

/// How many bytes are read and written at once.
const CHUNK_BYTES: usize = 256 << 10;

/// The largest document that is read into memory, in bytes. Registries accept no larger manifests.
const MAX_DOCUMENT_BYTES: u64 = 4 << 20;

/// The time between two progress reports of one file.
const REPORT_INTERVAL: Duration = Duration::from_millis(200);

/// The largest number of redirects in one request, as in browsers.
const MAX_REDIRECTS: usize = 10;

/// The progress of one download.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Transfer {
    /// The address of the file.
    pub url: Arc<str>,
    /// Bytes received so far, including earlier attempts.
    pub received: u64,
    /// The size of the file in bytes, if the server reports it.
    pub total: Option<u64>,
    /// Whether the download is complete.
    pub done: bool,
    /// Why the file could not be compared with a published digest. `None` in all other reports.
    pub unchecked: Option<Arc<str>>,
}

/// Why a download failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DownloadError {
    /// The address of the file can't be used.
    #[error("{0}")]
    Address(&'static str),
    /// The request to the server failed.
    #[error("the request to the server failed")]
    Http(#[from] reqwest::Error),
    /// The server refused the request.
    #[error("the server answered {0}")]
    Status(StatusCode),
    /// The server refuses requests for some time.
    #[error("the server answered {status}, and accepts requests again in {} s", pause.as_secs())]
    Busy {
        /// The status of the answer.
        status: StatusCode,
        /// The time until the server accepts requests again.
        pause: Duration,
    },
    /// The transfer was interrupted in all attempts.
    #[error("the transfer was interrupted after {received} bytes")]
    Broken {
        /// The number of bytes that were received so far. The next attempt continues after these bytes.
        received: u64,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
    /// A file with downloaded data can't be written.
    #[error("{path} can't be written")]
    File {
        /// The path of the file.
        path: PathBuf,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
}

impl DownloadError {
    /// The pause before the next attempt, which is at least `usual`. Returns `None` if another attempt can't succeed.
    fn pause(&self, usual: Duration) -> Option<Duration> {
        let is_temporary = match self {
            Self::Http(error) => !error.is_builder() && !error.is_redirect(),
            Self::Status(status) => status.is_server_error() || *status == StatusCode::TOO_MANY_REQUESTS,
            Self::Busy { pause, .. } => return (*pause <= LONGEST_PAUSE).then_some(usual.max(*pause)),
            Self::Broken { .. } => true,
            Self::Address(_) | Self::File { .. } => false,
        };
        is_temporary.then_some(usual)
    }
}

/// A file to download.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DownloadRequest<'a> {
    /// The address of the file.
    pub(crate) url: &'a str,
    /// The digest of the file, if it is known. The caller must compare this digest with the download.
    pub(crate) known: Option<Digest>,
    /// The size of the file in bytes, if it is known. A server that sends more is interrupted.
    pub(crate) bytes: Option<u64>,
    /// The token for the server, if the server is a registry.
    pub(crate) token: Option<&'a RegistryToken>,
}

/// The downloads of one build. They share one client, which the first download creates.
pub(crate) struct Downloads<'a> {
    client: OnceLock<Client>,
    tell: &'a (dyn Fn(Transfer) + Sync),
}

impl fmt::Debug for Downloads<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Downloads").field("client", &self.client).finish_non_exhaustive()
    }
}

impl<'a> Downloads<'a> {
    /// Returns the downloads of a build. `tell` is called with the progress of each file.
    pub(crate) const fn new(tell: &'a (dyn Fn(Transfer) + Sync)) -> Self {
        Self { client: OnceLock::new(), tell }
    }

    /// Downloads a file to `path`. The store keeps incomplete files.
    pub(crate) fn fetch(&self, store: &Store, wanted: DownloadRequest<'_>, path: &Path) -> Result<(), DownloadError> {
        self.client()?.fetch(wanted, &store.partials(), path, self.tell)
    }

    /// Requests a small document whose media type is one of `kinds`.
    ///
    /// # Errors
    /// [`DownloadError`] if the server sends no document.
    pub(crate) fn document(
        &self,
        url: &str,
        kinds: &str,
        token: Option<&RegistryToken>,
    ) -> Result<Vec<u8>, DownloadError> {
        let client = self.client()?;
        let url = address(url, None)?;
        retry(client.pauses, DownloadError::pause, || client.document(&url, kinds, token))
    }

    /// Reports that the complete download of `url` could not be compared with a published digest.
    pub(crate) fn report_unchecked(&self, url: &str, why: &str) {
        (self.tell)(Transfer { url: url.into(), received: 0, total: None, done: true, unchecked: Some(why.into()) });
    }

    fn client(&self) -> Result<&Client, DownloadError> {
        if let Some(client) = self.client.get() {
            return Ok(client);
        }
        let client = Client::new()?;
        Ok(self.client.get_or_init(|| client))
    }
}

/// A client that downloads files over HTTP and HTTPS.
#[derive(Debug, Clone)]
pub(crate) struct Client {
    http: Http,
    pauses: &'static [Duration],
}

impl Client {
    /// Creates a client with this computer's proxies and certificates.
    ///
    /// # Errors
    /// The certificates of this computer can't be read.
    pub(crate) fn new() -> Result<Self, DownloadError> {
        #[expect(deprecated, reason = "it lacks post-quantum algorithms; release files are public")]
        let ring = rustls::crypto::ring::default_provider();
        // If another part of the process has already installed a cryptography provider, the client uses that provider.
        _ = ring.install_default();
        let http = || -> Result<Http, DownloadError> { Ok(Self::http()?) };
        // A blocking client can't be created on a thread that runs asynchronous tasks. The caller's thread may be such a thread.
        let made = thread::scope(|scope| scope.spawn(http).join());
        let made = made.unwrap_or(Err(DownloadError::Address("the HTTP client can't be started")))?;
        Ok(Self { http: made, pauses: &RETRY_PAUSES })
    }

    fn http() -> reqwest::Result<Http> {
        Http::builder()
            .user_agent(concat!("fmp/", env!("CARGO_PKG_VERSION")))
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(SILENCE_TIMEOUT)
            .redirect(Policy::custom(|redirect| {
                let was_secure = redirect.previous().first().is_some_and(|first| first.scheme() == "https");
                if redirect.previous().len() > MAX_REDIRECTS {
                    redirect.error("too many redirects")
                } else if was_secure && redirect.url().scheme() != "https" {
                    redirect.error("a redirect from HTTPS to plain HTTP")
                } else {
                    redirect.follow()
                }
            }))
            .build()
    }

    /// Downloads a file to `path`. An incomplete file stays in the folder `partials`, so that the next call can continue an
    /// interrupted download.
    ///
    /// Plain HTTP is allowed only for files with a known digest.
    ///
    /// # Errors
    /// [`DownloadError`] if the server refuses the request, or if all attempts were interrupted.
    pub(crate) fn fetch(
        &self,
        wanted: DownloadRequest<'_>,
        partials: &Path,
        path: &Path,
        tell: &(dyn Fn(Transfer) + Sync),
    ) -> Result<(), DownloadError> {
        let address = address(wanted.url, wanted.known)?;
        let mut partial = Partial::open(partials, wanted.url)?;
        retry(self.pauses, DownloadError::pause, || self.attempt(&address, wanted, &mut partial, tell))?;
        partial.finish(path)
    }

    /// Requests a small document whose media type is one of `kinds`.
    fn document(&self, url: &Url, kinds: &str, token: Option<&RegistryToken>) -> Result<Vec<u8>, DownloadError> {
        let response = self.send(url, token, |request| request.header(ACCEPT, kinds))?;
        check_is_whole_file(&response)?;
        let mut body = Vec::new();
        let broken = |source| DownloadError::Broken { received: 0, source };
        response.take(MAX_DOCUMENT_BYTES + 1).read_to_end(&mut body).map_err(broken)?;
        if body.len() as u64 > MAX_DOCUMENT_BYTES {
            return Err(DownloadError::Address("the document is larger than 4 MiB"));
        }
        Ok(body)
    }

    /// Sends a request. If a registry refuses it for want of a valid token, requests a token and sends the request once more.
    ///
    /// After a redirect to another server, the client neither sends the token there nor requests one for that server.
    fn send(
        &self,
        url: &Url,
        token: Option<&RegistryToken>,
        complete: impl Fn(RequestBuilder) -> RequestBuilder,
    ) -> Result<Response, DownloadError> {
        let send = || {
            let request = complete(self.http.get(url.clone()));
            match token.and_then(RegistryToken::value) {
                Some(token) => request.bearer_auth(token).send(),
                None => request.send(),
            }
        };
        let response = send()?;
        let is_refused = |response: &Response| {
            response.status() == StatusCode::UNAUTHORIZED && response.url().origin() == url.origin()
        };
        let Some(token) = token.filter(|_| is_refused(&response)) else { return Ok(response) };
        let challenge = response.headers().get(WWW_AUTHENTICATE).and_then(|header| header.to_str().ok());
        let issuer =
            challenge.and_then(token_address).ok_or(DownloadError::Address("the registry requires credentials"))?;
        let issuer = address(issuer.as_str(), None)?;
        if !token.replace(&self.document(&issuer, "application/json", None)?) {
            return Err(DownloadError::Address("the registry gives no token without credentials"));
        }
        let response = send()?;
        if is_refused(&response) {
            return Err(DownloadError::Address(
                "the registry has no such image, or gives it only to users with credentials",
            ));
        }
        Ok(response)
    }

    /// Requests the missing part of the file and appends this part to `partial`.
    fn attempt(
        &self,
        url: &Url,
        DownloadRequest { token, bytes, .. }: DownloadRequest<'_>,
        partial: &mut Partial,
        tell: &dyn Fn(Transfer),
    ) -> Result<(), DownloadError> {
        let mut response = self.send(url, token, |request| match partial.version() {
            Some(version) => request.header(RANGE, format!("bytes={}-", partial.length())).header(IF_RANGE, version),
            None => request,
        })?;
        match response.status() {
            StatusCode::PARTIAL_CONTENT if partial.is_continued_by(&response) => {}
            // The partial file does not fit the server's file, so the download starts from the beginning.
            StatusCode::RANGE_NOT_SATISFIABLE | StatusCode::PARTIAL_CONTENT => {
                partial.begin(None)?;
                response = self.send(url, token, |request| request)?;
                check_is_whole_file(&response)?;
                partial.begin(Some(&response))?;
            }
            _ => {
                check_is_whole_file(&response)?;
                partial.begin(Some(&response))?;
            }
        }
        receive(response, url, bytes, partial, tell)
    }

    /// Whether the server of `url` sends any answer within `limit`.
    pub(crate) fn answers(&self, url: &str, limit: Duration) -> bool {
        self.http.head(url).timeout(limit).send().is_ok()
    }
}

/// Parses the address of a file. Refuses a download that neither HTTPS nor the digest `known` protects.
fn address(url: &str, known: Option<Digest>) -> Result<Url, DownloadError> {
    let url = Url::parse(url).map_err(|_| DownloadError::Address("this is not a valid address"))?;
    match url.scheme() {
        "https" => Ok(url),
        "http" if known.is_some() => Ok(url),
        "http" => Err(DownloadError::Address("plain HTTP needs the file's digest: name it under `url.sha256`")),
        _ => Err(DownloadError::Address("only https:// and http:// can be downloaded")),
    }
}

/// Refuses every answer that does not contain the whole file.
fn check_is_whole_file(response: &Response) -> Result<(), DownloadError> {
    match (response.status(), requested_pause(response)) {
        (StatusCode::OK, _) => Ok(()),
        (status @ (StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE), Some(pause)) => {
            Err(DownloadError::Busy { status, pause })
        }
        (status, _) => Err(DownloadError::Status(status)),
    }
}

/// Returns the time in the header `Retry-After`, which contains seconds or a date.
fn requested_pause(response: &Response) -> Option<Duration> {
    let text = response.headers().get(RETRY_AFTER)?.to_str().ok()?;
    let until = || httpdate::parse_http_date(text).ok()?.duration_since(SystemTime::now()).ok();
    text.parse().ok().map(Duration::from_secs).or_else(until)
}

/// Appends the body of `response` to the partial file, and reports the progress to `tell`. `bytes` is the size of the whole file, if
/// it is known.
fn receive(
    mut response: Response,
    url: &Url,
    bytes: Option<u64>,
    partial: &mut Partial,
    tell: &dyn Fn(Transfer),
) -> Result<(), DownloadError> {
    let total = response.content_length().map(|rest| partial.length() + rest);
    let url: Arc<str> = url.as_str().into();
    let report = |received, done| tell(Transfer { url: url.clone(), received, total, done, unchecked: None });
    let mut chunk = vec![0; CHUNK_BYTES];
    let mut reported = Instant::now();
    report(partial.length(), false);
    loop {
        let broken = |received| move |source| DownloadError::Broken { received, source };
        let count = response.read(&mut chunk).map_err(broken(partial.length()))?;
        if count == 0 {
            break;
        }
        if bytes.is_some_and(|bytes| partial.length() + count as u64 > bytes) {
            partial.begin(None)?;
            return Err(DownloadError::Address("the server sends more than the file's size"));
        }
        partial.write_all(&chunk[..count]).map_err(|source| partial.write_error(source))?;
        if reported.elapsed() >= REPORT_INTERVAL {
            reported = Instant::now();
            report(partial.length(), false);
        }
    }
    let received = partial.length();
    if total.is_some_and(|total| received < total) {
        return Err(DownloadError::Broken { received, source: io::ErrorKind::UnexpectedEof.into() });
    }
    report(received, true);
    Ok(())
}
