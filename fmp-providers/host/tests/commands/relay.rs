//! Files that hosts give to each other. Each host is an address of this computer's loopback interface.

use std::{
    fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{SocketAddr, TcpListener, TcpStream},
    path::Path,
    sync::Arc,
    thread,
};

use fmp_core::{
    Digest, Secret,
    host_program::{RELAY_NAME, SHARED},
};
use rustls::{
    RootCertStore, ServerConfig, ServerConnection, StreamOwned,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _},
    server::WebPkiClientVerifier,
};
use tempfile::TempDir;

use crate::{Output, run};

/// The folder of a host that gives files to others. The program ends when the folder is deleted.
struct Host {
    folder: TempDir,
    address: SocketAddr,
}

/// The certificate and the key of a run.
fn identity() -> Secret {
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs();
    let issued = fmp_pki::create_for_peers(RELAY_NAME, now.try_into().unwrap(), 24 * 3600).unwrap();
    Secret::new([issued.certificate.as_bytes(), issued.key.expose()].concat())
}

fn free_address() -> SocketAddr {
    TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap()
}

/// Content that is longer than one part of a transfer.
fn content() -> Vec<u8> {
    (0..200_000_u32).flat_map(|number| number.wrapping_mul(2_654_435_761).to_le_bytes()).collect()
}

impl Host {
    /// Starts `fmp-host serve` with these files.
    fn serve(identity: &Secret, files: &[(Digest, &Path)]) -> Self {
        let host = Self { folder: tempfile::tempdir().unwrap(), address: free_address() };
        let output = host.start(identity, files);
        assert_eq!((output.status, &output.answer["listening"]), (0, &host.address.to_string().into()), "{output:?}");
        host
    }

    fn start(&self, identity: &Secret, files: &[(Digest, &Path)]) -> Output {
        let lines: String =
            files.iter().map(|(digest, path)| format!("{} {}\n", digest.hex(), path.display())).collect();
        let arguments =
            format!("serve --seconds 60 --address {} --folder {}", self.address, self.folder.path().display());
        run(&arguments, &[identity.expose(), lines.as_bytes()].concat())
    }

    /// The folder whose files are given to others.
    fn shared(&self) -> std::path::PathBuf {
        let mut entries = fs::read_dir(self.folder.path()).unwrap().map(|entry| entry.unwrap().path());
        entries.find(|path| path.file_name().unwrap().to_str().unwrap().starts_with(SHARED)).unwrap()
    }

    fn with(content: &[u8], identity: &Secret) -> Self {
        let host = Self::serve(identity, &[]);
        fs::write(host.shared().join(Digest::of(self::content()).hex()), content).unwrap();
        host
    }
}

/// Gets the usual content from these hosts.
#[track_caller]
fn fetch(identity: &Secret, from: &[SocketAddr], to: &Path) -> Output {
    let from: String = from.iter().map(|address| format!(" {address}")).collect();
    let digest = Digest::of(content());
    run(&format!("fetch --unsynced --to {} --digest {digest} --from{from}", to.display()), identity.expose())
}

#[test]
fn a_host_gives_the_files_that_it_was_told_and_those_in_its_folder() {
    let (folder, identity) = (tempfile::tempdir().unwrap(), identity());
    let (program, copy) = (folder.path().join("program"), folder.path().join("copy"));
    fs::write(&program, content()).unwrap();
    for host in [Host::serve(&identity, &[(Digest::of(content()), &program)]), Host::with(&content(), &identity)] {
        let output = fetch(&identity, &[host.address], &copy);
        assert_eq!((output.status, &output.answer["bytes"]), (0, &content().len().into()), "{output:?}");
        assert!(fs::read(&copy).unwrap() == content());
        fs::remove_file(&copy).unwrap();
    }
}

#[test]
fn a_host_ends_with_its_folder_and_makes_room_for_the_next_run() {
    let (folder, identity) = (tempfile::tempdir().unwrap(), identity());
    let host = Host::with(&content(), &identity);
    let next = self::identity();
    assert_eq!(host.start(&next, &[]).status, 0);
    let output = fetch(&identity, &[host.address], &folder.path().join("copy"));
    assert_eq!((output.status, &output.answer["error"]), (3, &"unavailable".into()), "{output:?}");
    fs::remove_dir_all(host.shared()).unwrap();
    // The port is free as soon as the program notices that its folder is gone.
    let begin = std::time::Instant::now();
    while TcpListener::bind(host.address).is_err() {
        assert!(begin.elapsed().as_secs() < 20, "the program goes on without its folder");
        thread::yield_now();
    }
}

#[test]
fn a_program_without_the_certificate_gets_nothing_and_learns_nothing() {
    let (folder, identity) = (tempfile::tempdir().unwrap(), identity());
    let host = Host::with(&content(), &identity);
    let output = fetch(&self::identity(), &[host.address], &folder.path().join("copy"));
    assert_eq!(output.status, 3, "{output:?}");
    let mut stream = TcpStream::connect(host.address).unwrap();
    stream.write_all(format!("{} 0\n", Digest::of(content()).hex()).as_bytes()).unwrap();
    let mut answer = Vec::new();
    // The program may also reset the connection.
    _ = stream.read_to_end(&mut answer);
    assert!(answer.len() < 100, "{}", answer.len());
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    let output = run("fetch --to /none/x --digest x --from 127.0.0.1:1", b"");
    assert_eq!(output.status, 2);
    let output = run(&format!("serve --address {} --folder /none", free_address()), b"canary");
    assert_eq!((output.status, output.explanation.contains("canary")), (1, false), "{output:?}");
}

#[test]
fn a_damaged_or_missing_file_is_taken_from_another_host() {
    let (folder, identity) = (tempfile::tempdir().unwrap(), identity());
    let copy = folder.path().join("copy");
    let mut damaged = content();
    damaged[300_000] ^= 1;
    let bad = [Host::with(&damaged, &identity), Host::with(&content()[1..], &identity), Host::serve(&identity, &[])];
    let good = Host::with(&content(), &identity);
    let mut sources: Vec<SocketAddr> = bad.iter().map(|host| host.address).collect();
    sources.push(free_address());
    let output = fetch(&identity, &sources, &copy);
    assert_eq!((output.status, copy.exists()), (3, false), "{output:?}");
    sources.push(good.address);
    let output = fetch(&identity, &sources, &copy);
    assert_eq!((output.status, output.answer["failed"].as_array().map(Vec::len)), (0, Some(4)), "{output:?}");
    assert!(fs::read(&copy).unwrap() == content());
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1, "temporary files remain");
}

/// A host that ends each connection after a part of the file. Returns the offsets for which it was asked.
fn interrupted_host(identity: &Secret, part: usize) -> (SocketAddr, std::sync::mpsc::Receiver<usize>) {
    #[expect(deprecated, reason = "the provider of the program")]
    let ring = Arc::new(rustls::crypto::ring::default_provider());
    let certificate = CertificateDer::from_pem_slice(identity.expose()).unwrap();
    let mut roots = RootCertStore::empty();
    roots.add(certificate.clone()).unwrap();
    let clients = WebPkiClientVerifier::builder_with_provider(roots.into(), ring.clone()).build().unwrap();
    let config = ServerConfig::builder_with_provider(ring).with_safe_default_protocol_versions().unwrap();
    let key = PrivateKeyDer::from_pem_slice(identity.expose()).unwrap();
    let config = Arc::new(config.with_client_cert_verifier(clients).with_single_cert(vec![certificate], key).unwrap());
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let (address, (send, offsets)) = (listener.local_addr().unwrap(), std::sync::mpsc::channel());
    thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            let mut stream = BufReader::new(StreamOwned::new(ServerConnection::new(config.clone()).unwrap(), stream));
            let mut line = String::new();
            stream.read_line(&mut line).unwrap();
            let offset: usize = line.trim_end().split_once(' ').unwrap().1.parse().unwrap();
            if send.send(offset).is_err() {
                return;
            }
            let (mut stream, content) = (stream.into_inner(), content());
            stream.write_all(format!("{}\n", content.len()).as_bytes()).unwrap();
            stream.write_all(&content[offset..content.len().min(offset + part)]).unwrap();
        }
    });
    (address, offsets)
}

#[test]
fn an_interrupted_transfer_goes_on_where_it_stopped() {
    let (folder, identity) = (tempfile::tempdir().unwrap(), identity());
    let copy = folder.path().join("copy");
    let (address, offsets) = interrupted_host(&identity, 300_000);
    let output = fetch(&identity, &[address], &copy);
    assert_eq!((output.status, &output.answer["failed"]), (0, &serde_json::json!([])), "{output:?}");
    assert_eq!(offsets.try_iter().collect::<Vec<_>>(), [0, 300_000, 600_000]);
    // Another host has the rest.
    let whole = Host::with(&content(), &identity);
    fs::remove_file(&copy).unwrap();
    assert_eq!(fetch(&identity, &[address, whole.address], &copy).status, 0);
    assert_eq!(offsets.try_iter().collect::<Vec<_>>(), [0]);
    assert!(fs::read(&copy).unwrap() == content());
}

/// Without the length, a host could fill the disk before the digest is compared.
#[test]
fn a_file_of_another_length_is_refused_before_its_content_is_read() {
    let (folder, identity) = (tempfile::tempdir().unwrap(), identity());
    let (longer, copy) = (Host::with(&[content(), content()].concat(), &identity), folder.path().join("copy"));
    let fetch = |from: &[SocketAddr]| {
        let from: String = from.iter().map(|address| format!(" {address}")).collect();
        let (digest, bytes) = (Digest::of(content()), content().len());
        let arguments = format!("fetch --to {} --digest {digest} --bytes {bytes} --from{from}", copy.display());
        run(&arguments, identity.expose())
    };
    let output = fetch(&[longer.address]);
    assert_eq!(output.status, 3, "{output:?}");
    assert!(output.explanation.contains("has 1600000 bytes instead of 800000"), "{output:?}");
    let good = Host::with(&content(), &identity);
    let output = fetch(&[longer.address, good.address]);
    assert_eq!((output.status, &output.answer["failed"]), (0, &serde_json::json!([longer.address])), "{output:?}");
}
