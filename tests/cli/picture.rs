//! Tests `fmp graph --nodes`.

use std::{fs, path::Path};

use super::{Folder, all_output, code};

/// The cluster of `fmp init --platform`, and `more`. It has no bundle.
fn cluster(more: &str) -> Folder {
    let folder = Folder { path: tempfile::tempdir().unwrap() };
    folder.fmp(&["init", "--platform"]);
    fs::write(folder.file("cluster.toml"), fs::read_to_string(folder.file("cluster.toml")).unwrap() + more).unwrap();
    folder
}

fn picture(folder: &Folder, flags: &[&str]) -> String {
    let ran = folder.fmp(&[&["graph", "--nodes"], flags].concat());
    assert_eq!(code(&ran), 0, "{}", all_output(&ran));
    String::from_utf8(ran.stdout).unwrap()
}

#[test]
fn the_picture_in_the_docs_is_fresh() {
    let (path, drawn) = (Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/cluster.svg"), picture(&cluster(""), &[]));
    if std::env::var_os("FMP_WRITE").is_some() {
        fs::write(&path, &drawn).unwrap();
    }
    assert!(fs::read_to_string(path).unwrap() == drawn, "run `FMP_WRITE=1 cargo test --test cli picture`");
}

#[test]
fn mermaid_shows_the_way_of_each_request() {
    let drawn = picture(&cluster(""), &["--format", "mermaid"]);
    for line in [
        "main_client --> main_entrance[\"load balancer of the API<br>api.fmp.example.org:6443\"]",
        "main_entrance --> main_0 & main_1 & main_2 --> etcd",
        "etcd[(\"etcd<br>a write needs 2 of 3\")]",
        "work_entrance --> work_0 & work_1 & work_2 & work_3",
        "work_3[\"work-4<br>192.0.2.24<br>Traefik, pods\"]",
    ] {
        assert!(drawn.lines().any(|own| own.trim() == line), "{line}\n{drawn}");
    }
}

#[test]
fn a_large_cluster_gets_a_small_picture() {
    let node = |number| format!("[nodes.work-{number}]\nrole = \"work\"\naddress = \"192.0.2.{}\"\n", 100 + number);
    let folder = cluster(&(5..=60).map(node).collect::<String>());
    for format in ["svg", "mermaid"] {
        let drawn = picture(&folder, &["--format", format]);
        assert!(drawn.contains("work-6") && drawn.contains("54 more") && !drawn.contains("work-10"), "{drawn}");
    }
}
