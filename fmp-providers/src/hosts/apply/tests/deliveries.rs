//! Files of the bundle on their way to hosts. A shell script takes the place of `fmp-host`; `fmp-providers/host/tests/`
//! tests the program itself.

use std::io::Read as _;

use fmp_core::{
    bundle::{Entry, Kind, Lock, SourceKind},
    host_program::{NAME, UNPACKS_SINCE},
    paths::store_path,
};

use super::*;

/// A `fmp-host` that keeps its input and writes the file `content`, as if the input contained it.
const PROGRAM: &str = r#"#!/bin/sh
echo "$*" >>"$FMP_ROOT/unpacked"
while [ "$1" != --to ]; do shift; done
cat >"$FMP_ROOT/input"
cp "$FMP_ROOT/content" "$2"
"#;

/// Adds the program to the bundle, and returns the step that uploads it.
pub(super) fn install(lab: &mut Lab, program: &str, version: u32) -> Action {
    let stored = lab.provider.store.put(program.as_bytes()).unwrap();
    let (name, version, kind) = (NAME.parse().unwrap(), version.to_string(), Kind::Binary);
    let (digest, size, source) = (stored.digest, stored.size, SourceKind::File);
    let lock: Lock = [Entry { name, version, digest, size, kind, source, manifest: None }].into_iter().collect();
    let provider = std::mem::replace(&mut lab.provider, Lab::new().provider);
    lab.provider = provider.with_bundle(&lock);
    let path = store_path(&digest, NAME).into();
    Action::Upload { name: NAME.into(), digest, path, bytes: size, before: Before::Absent }
}

/// Adds a program to the bundle that the test's `fmp-host` can write. Returns the step that uploads it.
pub(super) fn add_tool(lab: &Lab) -> Action {
    let content = "tool ".repeat(1000);
    lab.write_file("content", &content);
    let stored = lab.provider.store.put(content.as_bytes()).unwrap();
    upload_action(stored.digest, stored.size, Before::Absent)
}

fn tool(lab: &Lab) -> String {
    lab.read(&format!("/opt/fmp/bin/{}/tool", Digest::of("tool ".repeat(1000)).short()))
}

#[tokio::test]
async fn a_host_gets_the_program_first_and_unpacks_other_files_with_it() {
    let mut lab = Lab::new();
    let own_step = install(&mut lab, PROGRAM, UNPACKS_SINCE);
    let action = add_tool(&lab);
    assert_eq!(lab.apply(action.clone()).await.unwrap(), Applied::Done);
    assert_eq!(tool(&lab), lab.read("content"));
    assert!(lab.read("unpacked").contains("unpack --unsynced --to ./opt/fmp/bin/"));
    let mut sent = Vec::new();
    fs::File::open(lab.path("a", "input")).unwrap().read_to_end(&mut sent).unwrap();
    assert_eq!(sent, fs::read(lab.provider.store.zstd(Digest::of(lab.read("content"))).unwrap()).unwrap());
    assert_eq!(lab.apply(action).await.unwrap(), Applied::AlreadyDone);
    // This run has already installed the program. Its own step still reports the change, but only once.
    assert_eq!(lab.apply(own_step.clone()).await.unwrap(), Applied::Done);
    assert_eq!(lab.apply(own_step).await.unwrap(), Applied::AlreadyDone);
    assert!(lab.read(&format!("/var/lib/fmp/ledger/artifact%2F{NAME}")).contains("\nprevious absent\n"));
}

#[tokio::test]
async fn a_file_that_the_program_does_not_unpack_is_sent_in_another_form() {
    for failing in ["#!/bin/sh\nexit 2\n", "#!/bin/sh\ncat >/dev/null\nexit 1\n", "#!/bin/none\n"] {
        let mut lab = Lab::new();
        install(&mut lab, failing, UNPACKS_SINCE);
        let action = add_tool(&lab);
        let failure = lab.apply(action.clone()).await.unwrap_err();
        assert_eq!((failure.effect, failure.retry), (Effect::None, Retry::Later), "{failure}");
        assert_eq!(lab.apply(action).await.unwrap(), Applied::Done);
        assert_eq!(tool(&lab), lab.read("content"));
    }
}

#[tokio::test]
async fn a_program_that_is_too_old_is_not_used() {
    let mut lab = Lab::new();
    install(&mut lab, PROGRAM, UNPACKS_SINCE - 1);
    let action = add_tool(&lab);
    assert_eq!(lab.apply(action).await.unwrap(), Applied::Done);
    assert!(!lab.path("a", "unpacked").exists());
    assert_eq!(tool(&lab), lab.read("content"));
}
