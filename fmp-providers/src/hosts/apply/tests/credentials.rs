//! Tests that the credentials for a registry are only in one file on the host.

use fmp_core::{
    Digest,
    credentials::{MARK, OTHER},
};
use fmp_exec::Applied;
use fmp_plan::action::{Action, Before, FileRemoval, FileWrite};

use super::mode;
use crate::hosts::testing::{CREDENTIALS, Lab};

const PATH: &str = "/etc/containerd/certs.d/docker.io/hosts.toml";

/// Returns the content of the file on the host if the registry's header has these credentials.
fn file_with_credentials(credentials: &str) -> String {
    format!("[host.\"https://x/v2\".header]\n  Authorization = \"Basic {credentials}\"\n")
}

fn write_action_with_credentials(before: Before, lab: &mut Lab) -> Action {
    let file =
        FileWrite { path: PATH.into(), mode: 0o600, content: lab.add_text(&file_with_credentials(MARK)), before };
    Action::WriteFiles { files: vec![file], remove: Vec::new() }
}

/// Returns the digest of the redacted text of a file with credentials that are not the cluster's.
fn other_digest() -> Digest {
    Digest::of(file_with_credentials(OTHER))
}

/// Checks that no program gets the credentials, their length or a digest of them as an argument.
fn remove_credentials(lab: &Lab) {
    let whole = file_with_credentials(CREDENTIALS);
    let length = format!("\n{}\n", whole.len());
    let told = lab.arguments();
    for secret in [CREDENTIALS, &Digest::of(&whole).hex(), &Digest::of(CREDENTIALS).hex(), &length] {
        assert!(!told.contains(secret), "{secret}");
    }
}

#[tokio::test]
async fn credentials_are_only_in_their_file_and_only_root_can_read_it() {
    let mut lab = Lab::new().with_registry_credentials();
    let action = write_action_with_credentials(Before::Absent, &mut lab);
    assert_eq!(lab.apply(action.clone()).await.unwrap(), Applied::Done);
    assert_eq!((lab.read(PATH), mode(&lab.path("a", PATH))), (file_with_credentials(CREDENTIALS), 0o600));
    assert_eq!(lab.file_names("/etc/containerd/certs.d/docker.io"), ["hosts.toml"]);
    assert_eq!(lab.apply(action).await.unwrap(), Applied::AlreadyDone);
    remove_credentials(&lab);
}

#[tokio::test]
async fn only_root_can_open_the_file_before_the_credentials_are_written() {
    let mut lab = Lab::new().with_registry_credentials();
    // If the script set the mode only after writing the credentials, a program that has already opened the file could read them.
    lab.add_program("chmod", r#"stat -c %a "$2" >>"$FMP_ROOT/modes"; exec /bin/chmod "$@""#);
    let action = write_action_with_credentials(Before::Absent, &mut lab);
    lab.apply(action).await.unwrap();
    assert_eq!(lab.read("/modes"), "600\n");
}

#[tokio::test]
async fn existing_variables_of_the_same_names_do_not_reach_other_programs() {
    let mut lab = Lab::new().with_registry_credentials();
    lab.add_program("sha256sum", r#"env >>"$FMP_ROOT/environment"; exec /usr/bin/sha256sum "$@""#);
    lab.add_variables(&["credentials=x", "text=x", "line=x", "value=x"]);
    lab.write_file(PATH, &file_with_credentials("b3RoZXI6Y2FuYXJ5"));
    let action = write_action_with_credentials(Before::Digest(other_digest()), &mut lab);
    assert_eq!(lab.apply(action).await.unwrap(), Applied::Done);
    let environment = lab.read("/environment");
    assert!(environment.contains("FMP_ROOT="), "{environment}");
    assert!(!environment.contains(CREDENTIALS) && !environment.contains("b3RoZXI6Y2FuYXJ5"), "{environment}");
}

#[tokio::test]
async fn other_credentials_are_replaced_and_never_shown() {
    let mut lab = Lab::new().with_registry_credentials();
    lab.write_file(PATH, &file_with_credentials("b3RoZXI6Y2FuYXJ5"));
    let blind = write_action_with_credentials(Before::Absent, &mut lab);
    let Applied::Stale(mismatch) = lab.apply(blind).await.unwrap() else { panic!() };
    assert_eq!(mismatch.found, other_digest().to_string());
    let action = write_action_with_credentials(Before::Digest(other_digest()), &mut lab);
    assert_eq!(lab.apply(action).await.unwrap(), Applied::Done);
    assert_eq!(lab.read(PATH), file_with_credentials(CREDENTIALS));
    let ledger = lab.read("/var/lib/fmp/ledger/file%2Fetc%2Fcontainerd%2Fcerts.d%2Fdocker.io%2Fhosts.toml");
    assert!(ledger.contains(&format!("previous {}\n", other_digest().hex())), "{ledger}");
    remove_credentials(&lab);
}

#[tokio::test]
async fn a_file_with_credentials_that_is_no_longer_needed_is_removed() {
    let lab = Lab::new();
    lab.write_file(PATH, &file_with_credentials(CREDENTIALS));
    let removal =
        |before| Action::WriteFiles { files: Vec::new(), remove: vec![FileRemoval { path: PATH.into(), before }] };
    let Applied::Stale(_) = lab.apply(removal(Digest::of(file_with_credentials(CREDENTIALS)))).await.unwrap() else {
        panic!()
    };
    let entry = "/var/lib/fmp/ledger/file%2Fetc%2Fcontainerd%2Fcerts.d%2Fdocker.io%2Fhosts.toml";
    lab.write_file(entry, "kind file\n");
    assert_eq!(lab.apply(removal(other_digest())).await.unwrap(), Applied::Done);
    assert!(!lab.path("a", PATH).exists());
    assert!(!lab.path("a", entry).exists(), "the ledger still has the removed file");
}

#[tokio::test]
async fn a_file_that_needs_credentials_is_not_written_without_them() {
    let mut lab = Lab::new();
    let action = write_action_with_credentials(Before::Absent, &mut lab);
    let failure = lab.apply(action).await.unwrap_err();
    assert!(
        failure.to_string().contains("the credentials for the registry that nodes pull images from are missing"),
        "{failure}"
    );
    assert!(!lab.path("a", PATH).exists());
}

#[tokio::test]
async fn an_error_says_why_credentials_can_not_be_read() {
    let mut lab = Lab::new();
    lab.provider.credentials.registry = Some(Err("auth.json can't be read".to_owned()));
    let action = write_action_with_credentials(Before::Absent, &mut lab);
    assert!(lab.apply(action).await.unwrap_err().to_string().contains("auth.json can't be read"));
}

#[tokio::test]
async fn temporary_files_of_a_killed_run_are_removed_with_the_file() {
    let lab = Lab::new();
    lab.write_file(PATH, &file_with_credentials(CREDENTIALS));
    lab.write_file(&PATH.replace("hosts.toml", ".fmp-tmp-1"), &file_with_credentials(CREDENTIALS));
    let removal = FileRemoval { path: PATH.into(), before: other_digest() };
    lab.apply(Action::WriteFiles { files: Vec::new(), remove: vec![removal] }).await.unwrap();
    assert!(!lab.path("a", "/etc/containerd/certs.d/docker.io").exists(), "the folder remains");
}

#[tokio::test]
async fn the_mark_in_other_files_is_not_replaced() {
    let mut lab = Lab::new().with_registry_credentials();
    let content = lab.add_text(&file_with_credentials(MARK));
    let file = FileWrite { path: "/etc/fmp/x".into(), mode: 0o644, content, before: Before::Absent };
    lab.apply(Action::WriteFiles { files: vec![file], remove: Vec::new() }).await.unwrap();
    assert_eq!(lab.read("/etc/fmp/x"), file_with_credentials(MARK));
}

#[tokio::test]
async fn the_registry_and_the_storage_for_backups_get_their_own_credentials() {
    let keys = fmp_core::credentials::read_storage_keys("aws_access_key_id=a\naws_secret_access_key=canary\n").unwrap();
    let encoded = String::from_utf8(keys.expose().to_vec()).unwrap();
    let mut lab = Lab::new().with_registry_credentials();
    lab.provider.credentials.storage = Some(Ok(keys));
    let of_storage = fmp_core::credentials::storage_file(MARK);
    let mut action = write_action_with_credentials(Before::Absent, &mut lab);
    let path = fmp_core::paths::BACKUP_STORAGE_KEYS;
    let (mode, content) = (0o600, lab.add_text(&of_storage));
    if let Action::WriteFiles { files, .. } = &mut action {
        files.push(FileWrite { path: path.into(), mode, content, before: Before::Absent });
    }
    assert_eq!(lab.apply(action.clone()).await.unwrap(), Applied::Done);
    assert_eq!(lab.read(PATH), file_with_credentials(CREDENTIALS));
    assert_eq!(lab.read(path), of_storage.replace(MARK, &encoded));
    assert_eq!(lab.apply(action).await.unwrap(), Applied::AlreadyDone);
    assert!(!lab.arguments().contains(&encoded));
}
