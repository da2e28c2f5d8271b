//! Tests the observation of files that may contain credentials.

use fmp_core::{
    Digest,
    bundle::Lock,
    credentials::{MARK, OTHER},
    observed::{Fact, FileSeen, Host},
    profile::Profiles,
    resource::Resource,
    role::{self, paths::REGISTRY_HOSTS},
    spec,
};
use fmp_exec::provider::HostQuestions;

use super::observe_host;
use crate::hosts::testing::{CREDENTIALS, Lab};

const OTHER_CREDENTIALS: &str = "b3RoZXI6Y2FuYXJ5";

fn path(name: &str) -> String {
    format!("/etc/containerd/certs.d/{name}/hosts.toml")
}

/// Returns the content of a file that FMP writes, with these credentials.
fn file_with_credentials(credentials: &str) -> String {
    let host = "[host.\"https://r.example.org/v2/docker.io\"";
    format!(
        "# Images of docker.io are stored here. After it that registry itself is asked.\n{host}]\n  \
         capabilities = [\"pull\", \"resolve\"]\n  override_path = true\n  ca = \"/etc/fmp/registry-ca.crt\"\n{host}.header]\n  \
         Authorization = \"Basic {credentials}\"\n"
    )
}

/// Observes a file for each of `names`, and compares it with the text that contains the cluster's credentials.
async fn observe_files(lab: &Lab, names: &[&str]) -> Host {
    let files = names.iter().map(|name| (path(name).into(), Digest::of(file_with_credentials(MARK)))).collect();
    observe_host(lab, HostQuestions { files, ..HostQuestions::default() }).await
}

fn file_state<'h>(host: &'h Host, name: &str) -> &'h FileSeen {
    host.files[&path(name)].known().unwrap()
}

#[tokio::test]
async fn an_observation_shows_only_whether_credentials_are_the_clusters() {
    let lab = Lab::new().with_registry_credentials();
    for (name, credentials) in [("ours", CREDENTIALS), ("other", OTHER_CREDENTIALS), ("mark", MARK)] {
        lab.write_file(&path(name), &file_with_credentials(credentials));
    }
    let host = observe_files(&lab, &["ours", "other", "mark"]).await;
    assert_eq!(
        (file_state(&host, "ours").digest, &file_state(&host, "ours").text),
        (Some(Digest::of(file_with_credentials(MARK))), &None)
    );
    for name in ["other", "mark"] {
        assert_eq!(file_state(&host, name).text, Some(file_with_credentials(OTHER)), "{name}");
        assert_eq!(file_state(&host, name).digest, Some(Digest::of(file_with_credentials(OTHER))));
    }
}

#[tokio::test]
async fn neither_the_credentials_nor_their_length_are_visible() {
    let lab = Lab::new().with_registry_credentials();
    lab.write_file(&path("ours"), &file_with_credentials(CREDENTIALS));
    lab.write_file(&path("other"), &file_with_credentials(OTHER_CREDENTIALS));
    let hosts = [observe_files(&lab, &["ours", "other"]).await, observe_files(&lab, &["ours", "other"]).await];
    let [first, second] = hosts.each_ref().map(|host| serde_json::to_string(&host.files).unwrap());
    assert_eq!(first, second, "a keyed digest would differ");
    assert!(!first.contains(CREDENTIALS) && !first.contains(OTHER_CREDENTIALS), "{first}");
    for (name, shown) in [("ours", MARK), ("other", OTHER)] {
        let seen = file_state(&hosts[0], name);
        assert_eq!((seen.bytes, seen.stat.as_str()), (file_with_credentials(shown).len() as u64, ""));
    }
}

#[tokio::test]
async fn lines_that_fmp_would_not_write_are_hidden() {
    let lab = Lab::new().with_registry_credentials();
    let lines = [
        "  authorization = [",
        "\"bearer\tCANARY\"",
        "  X-JFrog-Art-Api = \"CANARY\"",
        "server = \"https://me:CANARY@host\"",
        "[host.\"https://me:CANARY@r.example.org/v2\"]",
        "\"AUTH\\u006fRIZATION\" = '''",
        "# CANARY",
        "  ca = \"x\" # CANARY",
        "  Authorization = \"BASIC CANARY\"",
    ];
    lab.write_file(&path("foreign"), &(lines.join("\n") + "\n"));
    let host = observe_files(&lab, &["foreign"]).await;
    assert_eq!(file_state(&host, "foreign").text, Some("@a line that is not shown@\n".repeat(lines.len())));
}

/// Returns the path and the text of each file with credentials that FMP writes. `keys` are further lines of the section
/// `[images]`.
fn files_written_by_fmp(keys: &str) -> Vec<(String, String)> {
    let with_manifest = |line: &str| match line.strip_prefix("image = ") {
        Some(_) => format!("{line}\nmanifest = \"{}\"\n", Digest::of(line)),
        None => format!("{line}\n"),
    };
    let lock: String = include_str!("../../../../../fixtures/bundle.lock").lines().map(with_manifest).collect();
    let text = format!(
        "[cluster]\nname = 'lab'\nprofile = 'local'\nkubernetes = '1.29.15'\n[environment]\nkind = 'ssh'\n\
         [images]\nsource = 'registry'\nregistry = 'r.example.org'\n{keys}[nodes.main-1]\nrole = 'main'\n\
         address = '198.18.0.11'\n"
    );
    let spec = spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap();
    let desired = role::questions_graph(&spec, &Lock::parse(&lock).unwrap()).unwrap();
    let files = desired.iter().filter_map(|(_, _, resource)| match resource {
        Resource::File(file) if file.path.starts_with(REGISTRY_HOSTS) => Some(file),
        _ => None,
    });
    files.map(|file| (file.path.to_string(), file.content.text.to_string())).collect()
}

#[tokio::test]
async fn files_that_fmp_has_written_are_observed_unchanged() {
    let ca = "ca = \"\"\"\n-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n\"\"\"\n";
    for keys in ["credentials = 'file:x'\n", ca, ""] {
        let lab = Lab::new().with_registry_credentials();
        let files = files_written_by_fmp(keys);
        assert!(!files.is_empty());
        files.iter().for_each(|(path, text)| lab.write_file(path, &text.replace(MARK, CREDENTIALS)));
        let asked = files.iter().map(|(path, text)| (path.as_str().into(), Digest::of(text))).collect();
        let host = observe_host(&lab, HostQuestions { files: asked, ..HostQuestions::default() }).await;
        for (path, _) in &files {
            assert_eq!(host.files[path].known().unwrap().text, None, "{path} with {keys}");
        }
    }
}

#[tokio::test]
async fn a_file_with_credentials_is_unknown_if_the_clusters_can_not_be_read() {
    let mut lab = Lab::new();
    lab.write_file(&path("some"), &file_with_credentials(OTHER_CREDENTIALS));
    let none = observe_files(&lab, &["some"]).await;
    assert_eq!(
        file_state(&none, "some").text,
        Some(file_with_credentials(OTHER)),
        "the cluster has no credentials, so these are others"
    );
    lab.provider.credentials.registry = Some(Err("auth.json can't be read".to_owned()));
    let host = observe_files(&lab, &["some"]).await;
    assert_eq!(host.files[&path("some")], Fact::Unknown("auth.json can't be read".to_owned()));
}
