//! Tests backups in a bucket with Object Lock behind a slow line: a main stores one, and it brings back a cluster that has lost all
//! its mains.

#[allow(dead_code, reason = "the tests of fmp-s3 need more of it")]
#[path = "../../fmp-providers/s3/tests/server/mod.rs"]
mod server;

use std::{
    fs,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use fmp::core::paths::unit::BACKUP_STORAGE;

use self::server::{ACCESS, SECRET, Server};
use crate::{
    backup, clients,
    lab::{Lab, MAINS, wait_for},
    runner::say,
};

/// The address of this computer in the network of the machines.
const BRIDGE: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 1);

/// The speed of the line: 300 kbit/s.
const BYTES_PER_SECOND: u32 = 37_500;

/// The time limit for the upload. The backup of a new cluster has about 2 MB, which take a minute.
const UPLOAD_TIMEOUT: Duration = Duration::from_mins(10);

/// Prints the content of the Secret that only the second backup has.
const READ_SECRET: [&str; 5] = ["get", "secret", "in-bucket", "--output", "jsonpath={.data.word}"];

pub(crate) fn run(lab: &Lab) {
    let server = start_server();
    let (file, key) = write_cluster_file(lab, &server);
    lab.fmp_for(&file, &["apply", "--yes"]).exits(0);
    store_backup(lab, &file, "made by main-1");
    lab.kubectl(&["create", "secret", "generic", "in-bucket", "--from-literal=word=kept"]);
    let secret = lab.kubectl(&READ_SECRET);
    store_slowly(lab, &file, &server);

    MAINS.iter().for_each(|main| lab.delete(main));
    let restore = ["restore", "storage:latest", "--identity", key.to_str().expect("a plain path"), "--yes"];
    lab.run_fmp_in_lab_network(&file, &restore).exits(0).says(&["fetched"]);
    lab.fmp_for(&file, &["apply", "--yes"]).exits(0);
    lab.is_in_sync_for(&file, &["plan"]);
    assert_eq!(lab.kubectl(&READ_SECRET), secret);
    say("  three new mains have the Secret from the backup in the bucket");
    lab.kubectl(&["delete", "secret", "in-bucket"]);
    lab.fmp(&["apply", "--yes"]).exits(0);
}

/// Starts a storage with Object Lock that the machines can reach.
fn start_server() -> Server {
    let start = || {
        clients::enter_lab_network();
        Server::start_at(BRIDGE)
    };
    let server = thread::spawn(start).join().expect("the bridge has this address");
    server.state().locks = true;
    server
}

/// Returns the paths of a `cluster.toml` with backups in the bucket of `server`, and of the key that decrypts them.
fn write_cluster_file(lab: &Lab, server: &Server) -> (PathBuf, PathBuf) {
    let (key, section) = backup::create_key(lab);
    let keys = format!("aws_access_key_id = {ACCESS}\naws_secret_access_key = {SECRET}\n");
    fs::write(lab.path_of("storage.keys"), keys).expect("the folder can be written");
    let endpoint = server.bucket().endpoint;
    let storage = format!(
        "\n[backup.storage]\nendpoint = \"{endpoint}\"\nbucket = \"backups\"\ncredentials = \"file:storage.keys\"\nkeep = 1\n"
    );
    (lab.write_variant("bucket.toml", |text| format!("{text}{section}{storage}")), key)
}

/// Lets a main make a backup, and waits until the main has stored it or has given up.
fn store_backup(lab: &Lab, file: &Path, says: &str) {
    let folder = lab.path_of("bucket-copies");
    lab.fmp_for(file, &["backup", "--to", folder.to_str().expect("a plain path")]).exits(0).says(&[says]);
    wait_for("the upload ends", UPLOAD_TIMEOUT, || {
        let state = lab.sh(MAINS[0], &format!("systemctl show --value --property=ActiveState {BACKUP_STORAGE}"));
        if state.trim() == "inactive" { Ok(()) } else { Err(state) }
    });
}

/// Stores a second backup over the slow line. Its first upload times out, and the retention protects the first backup.
fn store_slowly(lab: &Lab, file: &Path, server: &Server) {
    server.state().bytes_per_second = Some(BYTES_PER_SECOND);
    server.state().refusals.extend([("PUT", 400, "RequestTimeout"), ("DELETE", 400, "ObjectLocked")]);
    let began = Instant::now();
    // The upload outlasts the service that makes backups, which has a time limit.
    store_backup(lab, file, "main-1 is still storing it");
    let seconds = began.elapsed().as_secs();
    assert_eq!(server.state().refusals, []);
    let sizes: Vec<usize> = server.state().objects.values().map(Vec::len).collect();
    let [_, bytes] = sizes[..] else { panic!("the bucket has objects of these sizes: {sizes:?}") };
    let doctor = lab.fmp_for(file, &["doctor"]).exits(0).out;
    assert!(!doctor.contains("bucket"), "{doctor}");
    say(&format!("  {bytes} bytes were stored in {seconds} s at 300 kbit/s, after one time-out"));
}
