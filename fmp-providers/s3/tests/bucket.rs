//! Stores, lists, fetches and deletes files in a bucket of a server on this computer.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

mod server;

use std::{fs, path::PathBuf, time::Duration};

use fmp_s3::{Keys, PART_BYTES, Storage, StorageError};
use server::{ACCESS, SECRET, Server};

fn connect(server: &Server) -> Storage {
    Storage::new(server.bucket(), Keys::new(ACCESS, SECRET)).unwrap()
}

/// A file with `bytes` bytes, of which no two parts are the same.
fn file(bytes: u64) -> (tempfile::TempDir, PathBuf, Vec<u8>) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("backup");
    let content: Vec<u8> = (0..bytes).map(|at| u8::try_from((at / 1000 + at) % 251).unwrap()).collect();
    fs::write(&path, &content).unwrap();
    (folder, path, content)
}

fn fetched(storage: &Storage, name: &str) -> Result<Vec<u8>, StorageError> {
    let mut content = Vec::new();
    storage.fetch(name, &mut content).map(|_| content)
}

#[test]
fn files_of_any_size_come_back_unchanged() {
    let server = Server::start();
    let storage = connect(&server);
    for bytes in [0, 10, PART_BYTES, 2 * PART_BYTES + 7] {
        let (_folder, path, content) = file(bytes);
        storage.store("a.tar.age", &path).unwrap();
        assert!(fetched(&storage, "a.tar.age").unwrap() == content, "{bytes} bytes");
    }
    assert!(server.state().uploads.is_empty());
    assert!(server.state().heads.iter().all(|head| !head.contains("canary")), "the secret key was sent");
}

#[test]
fn a_long_list_is_read_to_its_end_without_the_files_of_others() {
    let server = Server::start();
    let storage = connect(&server);
    let (_folder, path, _) = file(3);
    (1..=5).for_each(|number| storage.store(&format!("a-{number}"), &path).unwrap());
    server.state().objects.insert("test/a-6".to_owned(), Vec::new());
    server.state().objects.insert("prod/b-1".to_owned(), Vec::new());
    let names = |begin: &str| storage.list(begin).unwrap().into_iter().map(|stored| stored.name).collect::<Vec<_>>();
    assert_eq!(names("a-"), ["a-1", "a-2", "a-3", "a-4", "a-5"]);
    storage.delete("a-3").unwrap();
    storage.delete("a-3").unwrap();
    assert_eq!(names(""), ["a-1", "a-2", "a-4", "a-5", "b-1"]);
}

#[test]
fn a_refusal_says_what_the_storage_says() {
    let server = Server::start();
    let storage = Storage::new(server.bucket(), Keys::new("other", SECRET)).unwrap();
    let error = storage.list("").unwrap_err().to_string();
    assert_eq!(error, "the storage answers 403 InvalidAccessKeyId: told by the test");
    let storage = connect(&server);
    assert!(matches!(fetched(&storage, "none"), Err(StorageError::Missing(_))));
    let mut bucket = server.bucket();
    bucket.name = "other".to_owned();
    let error = Storage::new(bucket, Keys::new(ACCESS, SECRET)).unwrap().list("").unwrap_err();
    assert!(matches!(error, StorageError::Refused { status: 404, .. }), "{error}");
}

#[test]
fn a_part_that_fails_for_a_moment_is_sent_again_and_a_refused_one_leaves_nothing() {
    let server = Server::start();
    let storage = connect(&server);
    let (_folder, path, content) = file(PART_BYTES + 1);
    server.state().refusals.push(("partNumber=2", 503, "SlowDown"));
    storage.store("a", &path).unwrap();
    assert!(fetched(&storage, "a").unwrap() == content);
    server.state().refusals.push(("partNumber=2", 403, "QuotaExceeded"));
    assert!(storage.store("b", &path).unwrap_err().to_string().contains("QuotaExceeded"));
    assert!(server.state().uploads.is_empty() && !server.state().objects.contains_key("prod/b"));
}

#[test]
fn a_bucket_with_object_lock_takes_files_of_any_size() {
    let server = Server::start();
    server.state().locks = true;
    let storage = connect(&server);
    for bytes in [10, PART_BYTES + 7] {
        let (_folder, path, content) = file(bytes);
        storage.store("a", &path).unwrap();
        assert!(fetched(&storage, "a").unwrap() == content, "{bytes} bytes");
    }
}

#[test]
fn a_storage_that_has_too_much_to_do_is_asked_again_after_a_pause() {
    for (status, code) in [(503, "SlowDown"), (429, "TooManyRequests"), (400, "RequestTimeout")] {
        let server = Server::start();
        let storage = connect(&server);
        let (_folder, path, content) = file(10);
        server.state().refusals.extend([("PUT", status, code); 2]);
        storage.store("a", &path).unwrap();
        let moments = server.state().moments.clone();
        let pauses: Vec<Duration> = moments.windows(2).map(|pair| pair[1] - pair[0]).collect();
        assert!(pauses[0] > Duration::from_millis(200) && pauses[1] > pauses[0], "{code}: {pauses:?}");
        assert!(fetched(&storage, "a").unwrap() == content, "{code}");
    }
}

/// The pauses between seven attempts are longer than a single request may wait.
#[test]
fn a_download_goes_on_after_an_outage_of_the_storage() {
    /// A writer that starts the outage when it receives the first part.
    struct Received<'a>(&'a Server, Vec<u8>);

    impl std::io::Write for Received<'_> {
        fn write(&mut self, part: &[u8]) -> std::io::Result<usize> {
            if self.1.is_empty() {
                self.0.state().refusals.extend([("GET", 503, "SlowDown"); 6]);
            }
            self.1.write(part)
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    let server = Server::start();
    let (_folder, _, content) = file(PART_BYTES + 1);
    server.state().objects.insert("prod/a".to_owned(), content.clone());
    let mut received = Received(&server, Vec::new());
    connect(&server).fetch("a", &mut received).unwrap();
    assert!(received.1 == content && server.state().refusals.is_empty());
}

#[test]
fn an_upload_counts_whose_end_the_storage_could_not_confirm() {
    let server = Server::start();
    let storage = connect(&server);
    let (_folder, path, content) = file(PART_BYTES + 1);
    server.state().unanswered.push("POST /backups/prod/a?uploadId");
    storage.store("a", &path).unwrap();
    assert!(fetched(&storage, "a").unwrap() == content);
    let ends = server.state().heads.iter().filter(|head| head.starts_with("POST /backups/prod/a?uploadId")).count();
    assert_eq!(ends, 2, "the storage answers the second one with NoSuchUpload");
}

#[test]
fn an_error_within_a_successful_answer_is_an_error() {
    let server = Server::start();
    let storage = connect(&server);
    let (_folder, path, content) = file(PART_BYTES + 1);
    server.state().refusals.push(("?uploadId", 200, "InternalError"));
    storage.store("a", &path).unwrap();
    assert!(fetched(&storage, "a").unwrap() == content);
    server.state().refusals.push(("?uploadId", 200, "InvalidPart"));
    assert!(storage.store("b", &path).unwrap_err().to_string().contains("InvalidPart"));
    assert!(server.state().uploads.is_empty() && !server.state().objects.contains_key("prod/b"));
}

/// Amazon sends requests for a new bucket elsewhere until all its servers know the bucket
/// (<https://docs.aws.amazon.com/AmazonS3/latest/userguide/RESTRedirect.html>).
#[test]
fn requests_go_where_the_storage_redirects_them() {
    let (server, elsewhere) = (Server::start(), Server::start());
    let storage = connect(&server);
    server.state().redirects_to = Some(elsewhere.port());
    for bytes in [10, PART_BYTES + 7] {
        let (_folder, path, content) = file(bytes);
        storage.store("a", &path).unwrap();
        assert!(fetched(&storage, "a").unwrap() == content, "{bytes} bytes");
    }
    assert!(server.state().objects.is_empty());
}
