//! Downloads files from a test server on the loopback address. Each test chooses the server's answers.

use std::{
    collections::VecDeque,
    fs,
    io::{BufRead as _, BufReader},
    net::TcpListener,
    sync::Mutex,
};

use super::*;

const CONTENT: &str = "a release file";

/// A test server that answers one request after another, and records the requests.
struct Server {
    url: String,
    asked: Arc<Mutex<Vec<String>>>,
}

impl Server {
    /// Starts a server that sends `answers` unchanged. The server closes the connection after each answer.
    fn new(answers: &[&str]) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/kubelet", listener.local_addr().unwrap());
        let asked = Arc::new(Mutex::new(Vec::new()));
        let mut answers: VecDeque<String> = answers.iter().map(ToString::to_string).collect();
        let heard = asked.clone();
        thread::spawn(move || {
            while let Some(answer) = answers.pop_front() {
                let (mut stream, _) = listener.accept().unwrap();
                let lines = BufReader::new(&stream).lines().map_while(Result::ok);
                let request: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
                heard.lock().unwrap().push(request.join("\n").to_lowercase());
                stream.write_all(answer.as_bytes()).unwrap();
            }
        });
        Self { url, asked }
    }
}

fn answer(status: &str, headers: &str, body: &str) -> String {
    format!("HTTP/1.1 {status}\r\nconnection: close\r\n{headers}\r\n{body}")
}

/// Returns the answer to a request for the whole file. The answer announces the complete length, but `sent` may be only the
/// beginning of the file.
fn whole_file_answer(sent: &str, tag: &str) -> String {
    answer("200 OK", &format!("content-length: {}\r\netag: \"{tag}\"\r\n", CONTENT.len()), sent)
}

fn client() -> Client {
    Client { pauses: &[Duration::ZERO; 2], ..Client::new().unwrap() }
}

fn request_for(url: &str) -> DownloadRequest<'_> {
    DownloadRequest { url, known: Some(Digest::of(CONTENT)), bytes: Some(CONTENT.len() as u64), token: None }
}

/// Downloads a file from a server that gives `answers`. Returns the content of the file and the requests that the server has
/// received.
fn download_from_server(answers: &[&str]) -> (Result<String, DownloadError>, Vec<String>) {
    let server = Server::new(answers);
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("kubelet");
    let fetch = client().fetch(request_for(&server.url), &folder.path().join("partial"), &path, &|_| {});
    let asked = server.asked.lock().unwrap().clone();
    (fetch.map(|()| fs::read_to_string(path).unwrap()), asked)
}

#[test]
fn an_interrupted_download_continues_where_it_stopped() {
    let rest = answer("206 Partial Content", "content-range: bytes 9-13/14\r\ncontent-length: 5\r\n", " file");
    let (content, asked) = download_from_server(&[&whole_file_answer("a release", "1"), &rest]);
    assert_eq!(content.unwrap(), CONTENT);
    assert!(!asked[0].contains("range:"), "{}", asked[0]);
    assert!(asked[1].contains("\nrange: bytes=9-") && asked[1].contains("\nif-range: \"1\""), "{}", asked[1]);
}

#[test]
fn a_file_that_changed_on_the_server_is_downloaded_from_the_beginning() {
    let (content, asked) =
        download_from_server(&[&whole_file_answer("another r", "1"), &whole_file_answer(CONTENT, "2")]);
    assert_eq!((content.unwrap().as_str(), asked.len()), (CONTENT, 2));
}

#[test]
fn a_download_that_can_not_be_continued_starts_from_the_beginning() {
    // Without a version of the file, no server can say whether the missing part belongs to the partial file.
    let unversioned = answer("200 OK", "content-length: 14\r\n", "a release");
    let (content, asked) = download_from_server(&[&unversioned, &whole_file_answer(CONTENT, "1")]);
    assert_eq!(content.unwrap(), CONTENT);
    assert!(!asked[1].contains("range:"), "{}", asked[1]);
    // This server answers with another part of the file than the requested one.
    let astray = answer("206 Partial Content", "content-range: bytes 0-4/14\r\ncontent-length: 5\r\n", "a rel");
    let (content, _) =
        download_from_server(&[&whole_file_answer("a release", "1"), &astray, &whole_file_answer(CONTENT, "1")]);
    assert_eq!(content.unwrap(), CONTENT);
}

#[test]
fn the_next_call_continues_a_partial_download() {
    let folder = tempfile::tempdir().unwrap();
    let (partials, path) = (folder.path().join("partial"), folder.path().join("kubelet"));
    let cut = whole_file_answer("a release", "1");
    let none = answer("206 Partial Content", "content-range: bytes 9-13/14\r\ncontent-length: 5\r\n", "");
    let rest = answer("206 Partial Content", "content-range: bytes 9-13/14\r\ncontent-length: 5\r\n", " file");
    let server = Server::new(&[&cut, &none, &none, &rest]);
    let broken = client().fetch(request_for(&server.url), &partials, &path, &|_| {}).unwrap_err();
    assert!(matches!(broken, DownloadError::Broken { received: 9, .. }), "{broken:?}");
    let told = Mutex::new(Vec::new());
    client()
        .fetch(request_for(&server.url), &partials, &path, &|transfer| told.lock().unwrap().push(transfer))
        .unwrap();
    assert_eq!(fs::read_to_string(&path).unwrap(), CONTENT);
    let told: Vec<_> = told.into_inner().unwrap().iter().map(|it| (it.received, it.total, it.done)).collect();
    assert_eq!(told, [(9, Some(14), false), (14, Some(14), true)]);
    assert_eq!(fs::read_dir(partials).unwrap().count(), 0, "nothing is left of it");
}

#[test]
fn a_download_is_retried_after_status_503_but_not_after_404() {
    let busy = answer("503 Service Unavailable", "content-length: 0\r\n", "");
    let (content, asked) = download_from_server(&[&busy, &whole_file_answer(CONTENT, "1")]);
    assert_eq!((content.unwrap().as_str(), asked.len()), (CONTENT, 2));
    let absent = answer("404 Not Found", "content-length: 0\r\n", "");
    let (refused, asked) = download_from_server(&[&absent]);
    assert_eq!(refused.unwrap_err().to_string(), "the server answered 404 Not Found");
    assert_eq!(asked.len(), 1);
}

#[test]
fn a_url_without_https_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let fetch = |url| {
        client()
            .fetch(
                DownloadRequest { url, known: None, bytes: None, token: None },
                folder.path(),
                &folder.path().join("it"),
                &|_| {},
            )
            .unwrap_err()
    };
    for url in ["http://127.0.0.1:9/kubelet", "file:///etc/passwd", "kubelet"] {
        assert!(matches!(fetch(url), DownloadError::Address(_)), "{url}");
    }
}

#[test]
fn a_server_that_sends_more_than_the_file_is_interrupted() {
    let endless = answer("200 OK", "", &"a release file".repeat(2));
    let (refused, asked) = download_from_server(&[&endless]);
    assert_eq!(refused.unwrap_err().to_string(), "the server sends more than the file's size");
    assert_eq!(asked.len(), 1);
}
