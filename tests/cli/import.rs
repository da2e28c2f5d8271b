//! Tests `fmp machines import`: what it prints, its exit codes, and when the file stays as it is.

use std::{fs, os::unix::fs::PermissionsExt as _};

use super::{Folder, practice::run};

const SHEET: &str =
    "name;role;address\na;main;192.0.2.101\nb;main;192.0.2.102\nc;main;192.0.2.103\nd;work;192.0.2.104\n";

/// A folder with the file that `fmp init` writes for machines that exist, and a sheet.
fn first_file(sheet: &str) -> Folder {
    let folder = Folder { path: tempfile::tempdir().unwrap() };
    run(&folder, "init --environment ssh", 0);
    fs::write(folder.file("nodes.csv"), sheet).unwrap();
    folder
}

fn text(folder: &Folder) -> String {
    fs::read_to_string(folder.file("cluster.toml")).unwrap()
}

#[test]
fn imported_machines_become_a_cluster_and_a_missing_one_stays() {
    let folder = first_file(SHEET);
    folder.replace_text("cluster.toml", "kind = \"ssh\"", "kind = \"sim\"");
    assert!(run(&folder, "machines import nodes.csv", 0).starts_with("added    a, b, c, d\n"));
    run(&folder, "apply --yes", 0);
    let first = text(&folder);
    folder.replace_text("nodes.csv", "d;work;192.0.2.104\n", "");
    let output = run(&folder, "machines import nodes.csv", 0);
    assert!(output.starts_with("missing  d: ") && output.ends_with("has all these values already\n"), "{output}");
    assert_eq!(text(&folder), first);
    run(&folder, "plan", 0);
}

#[test]
fn a_wrong_value_changes_nothing() {
    let folder = first_file(&SHEET.replace("2.104", "2.103"));
    let before = text(&folder);
    assert!(run(&folder, "machines import nodes.csv", 1).contains("c and d have the same address"));
    assert!(run(&folder, "machines import", 1).contains("it is empty"));
    assert_eq!(text(&folder), before);
}

#[test]
fn a_file_that_only_lacks_something_is_written_and_the_gap_is_named() {
    let folder = first_file(&SHEET.replace("c;main", "c;work"));
    assert!(run(&folder, "machines import nodes.csv", 1).contains("fmp::spec::even_mains"));
    assert!(text(&folder).contains("[nodes.d]"));
}

#[test]
fn the_file_keeps_its_line_ends_and_its_mode() {
    let folder = first_file(SHEET);
    let path = folder.file("cluster.toml");
    fs::write(&path, format!("\u{feff}{}", text(&folder).replace('\n', "\r\n"))).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
    run(&folder, "machines import nodes.csv", 0);
    let after = text(&folder);
    assert!(after.starts_with("\u{feff}#:schema") && after.contains("[nodes.d]\r\n"), "{after}");
    assert_eq!(after.matches('\n').count(), after.matches("\r\n").count());
    assert_eq!(fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o600);
}
