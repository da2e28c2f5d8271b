//! A small S3 server for tests. It has one bucket, `backups`, in memory.
//!
//! Its answers have the form that moto 5.2.1 and versitygw 1.8.0 give them, and the errors those of Amazon's documentation. It checks
//! the signature of each request, and that its content has the signed digest.

mod request;

use std::{
    collections::BTreeMap,
    io::{BufReader, Read, Write as _},
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex, MutexGuard},
    thread,
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use fmp_core::backup::{Addressing, Bucket};
use time::OffsetDateTime;

use self::request::Request;

/// The keys of the server.
pub(crate) const ACCESS: &str = "AKIA1";
pub(crate) const SECRET: &str = "canary/secret+key";

/// How many objects a list has at most. A client has to ask for the rest.
const LIST_LENGTH: usize = 2;

/// How many bytes are read at once if the connection is slow.
const SLOW_PART: usize = 16 << 10;

/// A server that answers until the process ends.
#[derive(Debug, Clone)]
pub(crate) struct Server {
    address: SocketAddr,
    state: Arc<Mutex<State>>,
}

/// What the server stores, and how it behaves.
#[derive(Debug, Default)]
pub(crate) struct State {
    /// The objects by their names.
    pub(crate) objects: BTreeMap<String, Vec<u8>>,
    /// When objects were stored, in seconds since 1970. The others are stored now.
    pub(crate) times: BTreeMap<String, u64>,
    /// The uploads that are not complete, by their ids.
    pub(crate) uploads: BTreeMap<String, Upload>,
    /// The first line and the headers of all requests.
    pub(crate) heads: Vec<String>,
    /// When each request came.
    pub(crate) moments: Vec<Instant>,
    /// Errors for the next requests whose first lines contain the text: the status and the code.
    pub(crate) refusals: Vec<(&'static str, u16, &'static str)>,
    /// The next requests whose first lines contain the text are carried out, but the connection ends without an answer.
    pub(crate) unanswered: Vec<&'static str>,
    /// Whether Object Lock keeps each object for a while.
    pub(crate) locks: bool,
    /// The server that all requests are redirected to, as those for a new bucket are.
    pub(crate) redirects_to: Option<u16>,
    /// How many bytes the server receives in a second.
    pub(crate) bytes_per_second: Option<u32>,
}

/// An upload in parts.
#[derive(Debug, Default)]
pub(crate) struct Upload {
    pub(crate) name: String,
    /// The time when the upload began, in seconds since 1970.
    pub(crate) begun: u64,
    pub(crate) parts: BTreeMap<u32, Vec<u8>>,
}

/// An answer: the status, the headers, and the content.
type Answer = (u16, String, Vec<u8>);

impl Server {
    /// Starts a server on the loopback interface.
    pub(crate) fn start() -> Self {
        Self::start_at(Ipv4Addr::LOCALHOST)
    }

    pub(crate) fn start_at(address: Ipv4Addr) -> Self {
        let listener = TcpListener::bind((address, 0)).expect("a port is free");
        let address = listener.local_addr().expect("it has an address");
        let server = Self { address, state: Arc::default() };
        let own = server.clone();
        thread::spawn(move || {
            for connection in listener.incoming().flatten() {
                let server = own.clone();
                thread::spawn(move || server.serve(&connection));
            }
        });
        server
    }

    /// The bucket of this server.
    pub(crate) fn bucket(&self) -> Bucket {
        Bucket {
            endpoint: format!("http://{}", self.address),
            name: "backups".to_owned(),
            prefix: "prod/".to_owned(),
            region: "us-east-1".to_owned(),
            addressing: Addressing::Path,
            ca: None,
        }
    }

    pub(crate) const fn port(&self) -> u16 {
        self.address.port()
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no test fails while it looks")
    }

    /// Answers the requests of one connection. If a client waits before it sends the body, it gets an error without sending the
    /// body.
    fn serve(&self, connection: &TcpStream) {
        let mut input = BufReader::new(connection);
        while let Some(mut request) = Request::read_head(&mut input) {
            let waits = request.header("expect") == Some("100-continue");
            let early = self.refusal(&request);
            if early.is_none() || !waits {
                if waits && send(connection, b"HTTP/1.1 100 Continue\r\n\r\n").is_none() {
                    return;
                }
                let pace = self.state().bytes_per_second;
                if request.read_body(&mut Paced { input: &mut input, pace }).is_none() {
                    return;
                }
            }
            let (status, headers, body) = early.unwrap_or_else(|| self.state().answer(&request));
            let mut state = self.state();
            if let Some(at) = state.unanswered.iter().position(|text| request.line().contains(text)) {
                state.unanswered.remove(at);
                return;
            }
            drop(state);
            let head = format!("HTTP/1.1 {status} X\r\ncontent-length: {}\r\n{headers}\r\n", body.len());
            if send(connection, &[head.as_bytes(), &body].concat()).is_none()
                || request.header("connection") == Some("close")
            {
                return;
            }
        }
    }

    /// The error that a test wants for this request, or the redirection.
    fn refusal(&self, request: &Request) -> Option<Answer> {
        let mut state = self.state();
        state.heads.push(request.head.clone());
        state.moments.push(Instant::now());
        if let Some(port) = state.redirects_to {
            let location = format!("location: http://127.0.0.1:{port}{}\r\n", request.url());
            let (status, _, body) = error(307, "TemporaryRedirect");
            return Some((status, location, body));
        }
        let at = state.refusals.iter().position(|(text, ..)| request.line().contains(text))?;
        let (_, status, code) = state.refusals.remove(at);
        Some(error(status, code))
    }
}

fn send(mut connection: &TcpStream, bytes: &[u8]) -> Option<()> {
    connection.write_all(bytes).ok()
}

/// An input that gives only so many bytes in a second.
struct Paced<'a, R> {
    input: &'a mut R,
    pace: Option<u32>,
}

impl<R: Read> Read for Paced<'_, R> {
    fn read(&mut self, to: &mut [u8]) -> std::io::Result<usize> {
        let Some(pace) = self.pace else { return self.input.read(to) };
        let length = to.len().min(SLOW_PART);
        let read = self.input.read(&mut to[..length])?;
        thread::park_timeout(Duration::from_secs(read as u64) / pace);
        Ok(read)
    }
}

impl State {
    fn answer(&mut self, request: &Request) -> Answer {
        if !request.names_key(ACCESS) {
            return error(403, "InvalidAccessKeyId");
        }
        if !request.is_signed(SECRET) {
            return error(403, "SignatureDoesNotMatch");
        }
        if !request.has_signed_content() {
            return error(400, "XAmzContentSHA256Mismatch");
        }
        match request.path.strip_prefix("/backups/") {
            Some(name) => self.carry_out(request, name),
            None => error(404, "NoSuchBucket"),
        }
    }

    fn carry_out(&mut self, request: &Request, name: &str) -> Answer {
        let of_query = |key: &str| request.query.get(key).cloned();
        if request.method == "PUT" && !request.has_right_md5(self.locks) {
            return error(400, if self.locks { "InvalidRequest" } else { "BadDigest" });
        }
        match (request.method.as_str(), of_query("uploadId")) {
            ("PUT", None) => {
                self.objects.insert(name.to_owned(), request.body.clone());
                (200, "etag: \"one\"\r\n".to_owned(), Vec::new())
            }
            ("PUT", Some(upload)) => {
                let number: u32 = of_query("partNumber").and_then(|number| number.parse().ok()).expect("a number");
                let Some(upload) = self.uploads.get_mut(&upload) else { return error(404, "NoSuchUpload") };
                upload.parts.insert(number, request.body.clone());
                (200, format!("etag: \"part-{number}\"\r\n"), Vec::new())
            }
            ("POST", None) => {
                let id = format!("id/{}", self.heads.len());
                self.uploads.insert(id.clone(), Upload { name: name.to_owned(), begun: now(), parts: BTreeMap::new() });
                let answer =
                    format!("<InitiateMultipartUploadResult><UploadId>{id}</UploadId></InitiateMultipartUploadResult>");
                (200, String::new(), answer.into_bytes())
            }
            ("POST", Some(upload)) => self.complete(request, &upload),
            ("DELETE", Some(upload)) => match self.uploads.remove(&upload) {
                Some(_) => (204, String::new(), Vec::new()),
                None => error(404, "NoSuchUpload"),
            },
            ("DELETE", None) => {
                self.objects.remove(name);
                (204, String::new(), Vec::new())
            }
            ("GET", _) if name.is_empty() && request.query.contains_key("uploads") => {
                self.list_uploads(&of_query("prefix").unwrap_or_default())
            }
            ("GET", _) if name.is_empty() => {
                self.list(&of_query("prefix").unwrap_or_default(), of_query("continuation-token"))
            }
            ("GET", _) => self.range(request, name),
            _ => error(405, "MethodNotAllowed"),
        }
    }

    fn complete(&mut self, request: &Request, id: &str) -> Answer {
        let Some(upload) = self.uploads.get(id) else { return error(404, "NoSuchUpload") };
        let tags: String = upload
            .parts
            .keys()
            .map(|part| format!("<Part><PartNumber>{part}</PartNumber><ETag>\"part-{part}\"</ETag></Part>"))
            .collect();
        if request.body != format!("<CompleteMultipartUpload>{tags}</CompleteMultipartUpload>").as_bytes() {
            return error(400, "InvalidPart");
        }
        let Upload { name, parts, .. } = self.uploads.remove(id).expect("it was there");
        self.objects.insert(name, parts.into_values().flatten().collect());
        (200, String::new(), b"<CompleteMultipartUploadResult></CompleteMultipartUploadResult>".to_vec())
    }

    /// One page of the list. The continuation token is the last name of the previous page.
    fn list(&self, prefix: &str, after: Option<String>) -> Answer {
        let after = after.unwrap_or_default();
        let left: Vec<_> = self.objects.iter().filter(|(name, _)| name.starts_with(prefix) && **name > after).collect();
        let part = &left[..left.len().min(LIST_LENGTH)];
        let contents: String = part
            .iter()
            .map(|(name, content)| {
                let (size, time) = (content.len(), written(self.times.get(*name).copied().unwrap_or_else(now)));
                format!(
                    "<Contents><Key>{name}</Key><LastModified>{time}</LastModified><ETag>\"x\"</ETag><Size>{size}</Size></Contents>"
                )
            })
            .collect();
        let next = part.last().filter(|_| part.len() < left.len());
        let next = next.map(|(name, _)| format!("<NextContinuationToken>{name}</NextContinuationToken>"));
        let answer = format!(
            "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<ListBucketResult xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">\
             <IsTruncated>{}</IsTruncated>{contents}{}</ListBucketResult>",
            next.is_some(),
            next.unwrap_or_default()
        );
        (200, String::new(), answer.into_bytes())
    }

    fn list_uploads(&self, prefix: &str) -> Answer {
        let uploads = self.uploads.iter().filter(|(_, upload)| upload.name.starts_with(prefix));
        let uploads: String = uploads
            .map(|(id, Upload { name, begun, .. })| {
                let begun = written(*begun);
                format!("<Upload><UploadId>{id}</UploadId><Key>{name}</Key><Initiated>{begun}</Initiated></Upload>")
            })
            .collect();
        let answer = format!(
            "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<ListMultipartUploadsResult xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">\
             <KeyMarker/><UploadIdMarker/><IsTruncated>false</IsTruncated>{uploads}</ListMultipartUploadsResult>"
        );
        (200, String::new(), answer.into_bytes())
    }

    fn range(&self, request: &Request, name: &str) -> Answer {
        let Some(content) = self.objects.get(name) else { return error(404, "NoSuchKey") };
        let range = request.header("range").and_then(|range| range.strip_prefix("bytes=")?.split_once('-'));
        let Some((begin, end)) = range else { return (200, String::new(), content.clone()) };
        let (begin, end): (usize, usize) = (begin.parse().expect("a number"), end.parse().expect("a number"));
        (206, String::new(), content[begin..=end].to_vec())
    }
}

pub(crate) fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("it is after 1970").as_secs()
}

/// A time as lists have it: `2026-12-22T15:15:20.000Z`.
fn written(seconds: u64) -> String {
    let time = OffsetDateTime::from_unix_timestamp(seconds.try_into().expect("a time")).expect("a time");
    let (date, (hour, minute, second)) = (time.date(), time.to_hms());
    let month = u8::from(date.month());
    format!("{:04}-{month:02}-{:02}T{hour:02}:{minute:02}:{second:02}.000Z", date.year(), date.day())
}

/// An error, with the text of Amazon's documentation or, for Object Lock, of its servers.
fn error(status: u16, code: &str) -> Answer {
    let message = match code {
        "InvalidRequest" => {
            "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests with Object Lock parameters"
        }
        "ObjectLocked" => "Object is WORM protected and cannot be overwritten",
        "SlowDown" => "Please reduce your request rate.",
        "RequestTimeout" => {
            "Your socket connection to the server was not read from or written to within the timeout period."
        }
        "InternalError" => "We encountered an internal error. Please try again.",
        _ => "told by the test",
    };
    let code = if code == "ObjectLocked" { "InvalidRequest" } else { code };
    let text = format!(
        "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<Error><Code>{code}</Code><Message>{message}</Message></Error>"
    );
    (status, String::new(), text.into_bytes())
}
