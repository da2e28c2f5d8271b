//! Tests that the latest backup in a bucket is found, and that a command which reads a backup leaves nothing decrypted, however it ends.

#[allow(dead_code, reason = "the tests of fmp-s3 need more of it")]
#[path = "../../fmp-providers/s3/tests/server/mod.rs"]
mod server;

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::PathBuf,
    process::{Child, Command, Stdio},
};

use self::server::{ACCESS, SECRET, Server};
use super::{Folder, all_output};

/// A size that no memory has room for. So the decrypted files are in the folder for temporary files, where this test looks.
const HUGE_BYTES: u64 = 1 << 40;

/// `fmp backup verify`, which waits until a program in place of age has decrypted the backup. That never ends.
struct Verification {
    folder: Folder,
    running: Child,
}

impl Verification {
    /// `wrapper` is a shell command before the program.
    fn begin(wrapper: &str) -> Self {
        let folder = Folder::new();
        for name in ["programs", "temporary"] {
            fs::create_dir(folder.file(name)).unwrap();
        }
        fs::File::create(folder.file("backup")).unwrap().set_len(HUGE_BYTES).unwrap();
        let begun = folder.file("begun");
        assert!(Command::new("mkfifo").arg(&begun).status().unwrap().success());
        let age = folder.file("programs/age");
        fs::write(&age, format!("#!/bin/sh\necho >'{}'\nexec tail --pid=$PPID -f /dev/null\n", begun.display()))
            .unwrap();
        fs::set_permissions(&age, fs::Permissions::from_mode(0o755)).unwrap();
        let path = format!("{}:{}", folder.file("programs").display(), std::env::var("PATH").unwrap());
        // Under `nohup`, or in the background of a script, the program would inherit ignored signals.
        let mut command = Command::new("env");
        command.args(["--default-signal=HUP,INT", "sh"]);
        command.args(["-c", &format!("{wrapper} exec \"$@\""), "sh", env!("CARGO_BIN_EXE_fmp"), "--store", "store"]);
        command.args(["backup", "verify", "backup", "--identity", "key"]).current_dir(folder.file("."));
        command.env("PATH", path).env("TMPDIR", folder.file("temporary"));
        let running = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        fs::read(begun).unwrap();
        let verification = Self { folder, running };
        assert_eq!(verification.decrypted().len(), 1);
        verification
    }

    fn signal(&self, name: &str) {
        let id = self.running.id().to_string();
        assert!(Command::new("kill").args(["-s", name, &id]).status().unwrap().success());
    }

    /// The folders with decrypted files.
    fn decrypted(&self) -> Vec<PathBuf> {
        fs::read_dir(self.folder.file("temporary")).unwrap().map(|entry| entry.unwrap().path()).collect()
    }
}

#[test]
fn a_closed_terminal_leaves_no_decrypted_backup() {
    for signal in ["HUP", "TERM", "INT"] {
        let mut verification = Verification::begin("");
        verification.signal(signal);
        assert_eq!(verification.running.wait().unwrap().code(), Some(1), "{signal}");
        assert_eq!(verification.decrypted(), Vec::<PathBuf>::new(), "{signal}");
    }
}

#[test]
fn the_next_command_removes_what_a_killed_one_has_decrypted() {
    let mut verification = Verification::begin("");
    verification.signal("KILL");
    verification.running.wait().unwrap();
    fs::write(verification.decrypted()[0].join("ca.key"), "canary").unwrap();
    let mut next = Command::new(env!("CARGO_BIN_EXE_fmp"));
    next.args(["show", "none"]).env("TMPDIR", verification.folder.file("temporary")).output().unwrap();
    assert_eq!(verification.decrypted(), Vec::<PathBuf>::new());
}

#[test]
fn only_the_user_can_open_the_folder_with_a_decrypted_backup() {
    let mut verification = Verification::begin("umask 002;");
    let mode = fs::metadata(&verification.decrypted()[0]).unwrap().permissions().mode();
    verification.signal("TERM");
    verification.running.wait().unwrap();
    assert_eq!(mode & 0o777, 0o700);
}

/// A person may keep the only backup there.
#[test]
fn folders_of_the_user_with_similar_names_stay() {
    let folder = Folder::new();
    let names = ["fmp-backup-prod", "fmp-backup-Ab3dEf", "fmp-decrypted-prod", "fmp-decrypted-beforeupdate"];
    for name in names {
        fs::create_dir(folder.file(name)).unwrap();
        fs::set_permissions(folder.file(name), fs::Permissions::from_mode(0o755)).unwrap();
    }
    let mut next = Command::new(env!("CARGO_BIN_EXE_fmp"));
    next.args(["show", "none"]).env("TMPDIR", folder.file(".")).output().unwrap();
    assert_eq!(names.map(|name| folder.file(name).exists()), [true; 4]);
}

/// `nohup fmp …` goes on when its terminal is closed.
#[test]
fn a_program_that_ignores_closed_terminals_goes_on() {
    let mut verification = Verification::begin("trap '' HUP;");
    let status = fs::read_to_string(format!("/proc/{}/status", verification.running.id())).unwrap();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).unwrap().trim();
    assert_eq!(u64::from_str_radix(ignored, 16).unwrap() & 1, 1, "SIGHUP has the number 1");
    verification.signal("TERM");
    verification.running.wait().unwrap();
}

/// A clock that was ahead made the backup whose name has the latest time. The storage knows when it got it.
#[test]
fn the_latest_backup_is_the_one_that_was_made_last() {
    let (folder, server) = (Folder::new(), Server::start());
    let keys = format!("aws_access_key_id = {ACCESS}\naws_secret_access_key = {SECRET}\n");
    fs::write(folder.file("keys"), keys).unwrap();
    let cluster = fs::read_to_string(folder.file("cluster.toml")).unwrap();
    let endpoint = server.bucket().endpoint;
    let section = format!(
        "\n[backup]\nrecipients = [\"age19cda63fldc363hke5g80v539e0k2p4u0fwhglsnun483kysgxg0snkj036\"]\n\n\
         [backup.storage]\nendpoint = \"{endpoint}\"\nbucket = \"backups\"\nprefix = \"prod/\"\ncredentials = \"file:keys\"\n"
    );
    fs::write(folder.file("cluster.toml"), cluster + &section).unwrap();
    fs::copy(super::fixtures().join("bundle-backup.lock"), folder.file("bundle.lock")).unwrap();
    let ahead = "prod/fmp-6f1d09ab-9000000000.tar.age";
    let latest = "prod/fmp-6f1d09ab-1700000000.tar.age";
    for (name, time) in [(ahead, 1_600_000_000), (latest, 1_700_000_600)] {
        server.state().objects.insert(name.to_owned(), b"encrypted".to_vec());
        server.state().times.insert(name.to_owned(), time);
    }
    let listed = all_output(&folder.fmp(&["backup", "list"]));
    let lines: Vec<&str> = listed.lines().map(|line| line.split(':').next().unwrap()).collect();
    assert_eq!(lines, [ahead, latest].map(|name| name.trim_start_matches("prod/")), "{listed}");
    let verified = all_output(&folder.fmp(&["backup", "verify", "storage:latest", "--identity", "keys"]));
    assert!(verified.contains("fetched fmp-6f1d09ab-1700000000.tar.age"), "{verified}");
}
