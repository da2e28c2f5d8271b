//! What some tests need from this computer. Without it such a test says that it is skipped, and fails in CI.

use std::{
    env,
    io::{Write as _, stderr},
    process::Command,
    thread,
};

/// Whether a test can mount file systems in a user namespace. Many containers forbid that, and so does Ubuntu 24.04.
pub(crate) fn has_user_namespaces() -> bool {
    has("user namespaces", "unshare --map-root-user --mount true")
}

/// Whether this computer has `what`, which the shell command `proof` shows by its success.
pub(crate) fn has(what: &str, proof: &str) -> bool {
    let is_there = Command::new("sh").args(["-c", proof]).output().unwrap().status.success();
    if !is_there {
        assert!(env::var_os("CI").is_none(), "this test needs {what}, and CI skips no test");
        // The test harness would hide the output of `eprintln!`.
        let line = format!("\nskipped: {} needs {what}\n", thread::current().name().unwrap_or("a test"));
        stderr().write_all(line.as_bytes()).unwrap();
    }
    is_there
}
