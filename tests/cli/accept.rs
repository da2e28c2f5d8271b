//! Tests the verdict and the report of `fmp accept` in a simulated cluster. `tests/real/accept.rs` tests its pods.

use std::fs;

use serde_json::Value;

use super::{Folder, all_output, code, simulated};

/// Returns the page, and the names of the checks that have failed.
#[track_caller]
fn accept(folder: &Folder, exit: i32) -> (String, Vec<String>) {
    let ran = folder.fmp(&["accept", "--out", "report-1.0"]);
    assert_eq!(code(&ran), exit, "{}", all_output(&ran));
    assert!(all_output(&ran).lines().all(|line| line.len() <= 80), "{}", all_output(&ran));
    let report: Value = serde_json::from_slice(&fs::read(folder.file("report-1.0.json")).unwrap()).unwrap();
    assert_eq!(report["accepted"], exit == 0);
    let failed = report["checks"].as_array().unwrap().iter().filter(|check| check["outcome"] == "failed");
    let failed = failed.map(|check| check["name"].as_str().unwrap().to_owned()).collect();
    (fs::read_to_string(folder.file("report-1.0.md")).unwrap(), failed)
}

#[test]
fn the_page_says_what_was_not_tried_and_what_has_failed() {
    let folder = simulated();
    let (page, _) = accept(&folder, 0);
    assert!(page.contains("**accepted as far as tried: 3 passed, 0 failed, 12 not tried**"), "{page}");
    assert!(page.contains("| pods | not tried | the cluster is simulated |"), "{page}");
    assert!(page.contains("| main-1, main-2, main-3 | main |") && page.contains("v1.29.15"), "{page}");

    folder.fmp(&["fault", "work-2", "stop", "kubelet"]);
    let (page, failed) = accept(&folder, 1);
    assert_eq!(failed, ["in-sync", "health"]);
    assert!(page.contains("NOT accepted") && page.contains("- health: work-2: kubelet.service does not run"), "{page}");
}

#[test]
fn a_cluster_that_is_not_installed_is_not_accepted() {
    let folder = Folder { path: tempfile::tempdir().unwrap() };
    folder.fmp(&["init", "--environment", "sim"]);
    assert_eq!(accept(&folder, 1).1, ["requirements", "in-sync", "health"]);
}

#[test]
fn wrong_flags_are_refused_before_the_first_check() {
    let folder = simulated();
    for (flag, why) in [("--disrupt", "needs a confirmation"), ("--out=no/page", "folder no"), ("-ikey", "key key")] {
        let ran = folder.fmp(&["accept", flag]);
        assert!(code(&ran) == 1 && ran.stdout.is_empty() && all_output(&ran).contains(why), "{}", all_output(&ran));
    }
}
