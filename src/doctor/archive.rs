//! An archive for support, without secrets.

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    io::{self, Write},
    path::Path,
};

use flate2::{Compression, write::GzEncoder};
use fmp_plan::render;
use miette::IntoDiagnostic as _;

use super::{Diagnosis, journals};
use crate::{
    Cluster, ErrorKind, Result,
    error::WithKind as _,
    plans,
    redact::redact,
    replace::{PRIVATE_MODE, replace_file},
    status::Status,
};

fn text_about_cluster(cluster: &Cluster) -> String {
    let mut text = format!(
        "Collected by `fmp doctor --bundle`, version {}. Secrets are replaced by [removed].\n\n\
         cluster {}, Kubernetes {}\nbundle {}\n",
        env!("CARGO_PKG_VERSION"),
        cluster.spec.name,
        cluster.spec.kubernetes,
        cluster.lock.digest()
    );
    for entry in cluster.lock.entries() {
        _ = writeln!(text, "{} {}", entry.name, entry.version);
    }
    text
}

/// Text files that describe a cluster and its problems. Secrets are removed from each file when it is added.
#[derive(Debug)]
pub struct SupportArchive {
    /// The folder that contains all files.
    folder: String,
    /// The time of the files, in seconds since 1970.
    time: i64,
    files: BTreeMap<String, String>,
}

impl SupportArchive {
    /// Collects the cluster's files, the diagnosis, and the last lines in the journals of all hosts.
    ///
    /// # Errors
    /// The hosts can't be asked. A host that does not answer is no error: its file says so.
    pub async fn collect(cluster: &Cluster, diagnosis: &Diagnosis) -> Result<Self> {
        let Diagnosis { observed, plan, problems, .. } = diagnosis;
        let mut archive =
            Self { folder: format!("fmp-{}", cluster.spec.name), time: observed.now, files: BTreeMap::new() };
        archive.add("about.txt", &text_about_cluster(cluster));
        archive.add("cluster.toml", &cluster.text);
        archive.add("bundle.lock", &cluster.lock.render());
        archive.add("observed.json", &serde_json::to_string_pretty(observed).into_diagnostic()?);
        archive.add("plan.txt", &render::text(plan));
        archive.add("plan.json", &plans::json(plan)?);
        archive.add("doctor.txt", &diagnosis.to_string());
        archive.add("doctor.json", &serde_json::to_string_pretty(problems).into_diagnostic()?);
        archive.add("status.txt", &Status::new(&cluster.spec, observed).to_string());
        if let Some(Ok(journal)) = cluster.journal_path().map(std::fs::read) {
            archive.add("apply.jsonl", &String::from_utf8_lossy(&journal));
        }
        for (node, text) in journals::read(cluster).await? {
            archive.add_parts(&format!("hosts/{node}.log"), journals::parts_by_unit(&text));
        }
        Ok(archive)
    }

    /// The names of the files.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.files.keys().map(String::as_str)
    }

    fn add(&mut self, name: &str, text: &str) {
        self.files.insert(name.to_owned(), redact(text));
    }

    /// Adds a file of independent parts. A private key that is cut off in one part does not affect the others.
    fn add_parts<'a>(&mut self, name: &str, parts: impl Iterator<Item = &'a str>) {
        self.files.insert(name.to_owned(), parts.map(redact).collect());
    }

    /// Saves the archive as a file that only its owner may read.
    ///
    /// # Errors
    /// The file can't be written.
    pub fn save(&self, path: &Path) -> Result<()> {
        replace_file(path, Some(PRIVATE_MODE), |out| self.write(out)).kind(ErrorKind::Io)
    }

    /// Writes the files as a gzipped tar archive.
    ///
    /// # Errors
    /// `out` can't be written.
    pub fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        let mut archive = tar::Builder::new(GzEncoder::new(out, Compression::default()));
        for (name, text) in &self.files {
            let mut header = tar::Header::new_gnu();
            header.set_size(text.len() as u64);
            header.set_mode(PRIVATE_MODE);
            header.set_mtime(u64::try_from(self.time).unwrap_or_default());
            archive.append_data(&mut header, format!("{}/{name}", self.folder), text.as_bytes())?;
        }
        archive.into_inner()?.finish().map(drop)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;

    /// Secrets of every kind, which [`text_with_secrets`] puts into the syntax in which each can appear.
    const CANARIES: [&str; 11] = [
        "canary-in-a-private-key",
        "canary-of-the-encryption",
        "abcdef.canary0123456789",
        "canary-of-a-password",
        "eyJjYW5hcnkiOiJpbi1hLXRva2VuIn0.canarycanarycanary.c",
        "canary-in-an-address",
        "LS0tLS1CRUdJTiBFQyBQUklWQVRFIEtFWS0tLS0tCmNhbmFyeQ",
        "Y2FuYXJ5LWluLWEtU2VjcmV0",
        "canary-in-a-string",
        "canary-of-two words",
        "Y2FuYXJ5OnJlZ2lzdHJ5",
    ];

    fn text_with_secrets() -> String {
        let [key, encryption, bootstrap, password, token, address, kubeconfig, data, string, words, registry] =
            CANARIES;
        let begin = concat!("-----BEG", "IN EC PRIVATE KEY-----");
        format!(
            "before\n{begin}\n{key}\n-----END EC PRIVATE KEY-----\nsecretbox:\n  keys:\n  - name: key1\n    secret: \
             {encryption}\njoin with {bootstrap} now\npassword={password}\nAuthorization: Bearer {token}\n\
             HTTPS_PROXY=http://me:{address}@proxy:3128\n    client-key-data: {kubeconfig}\n\
             {{\"kind\":\"Secret\",\"data\":{{\"a\":\"{data}\"}}}}\n---\nkind: Secret\nstringData:\n  a: {string}\n---\n\
             passphrase: \"{words}\"\n{{\"auths\":{{\"here\":{{\"auth\":\"{registry}\"}}}}}}\nafter\n"
        )
    }

    /// Name and text of every file in an archive.
    fn files_in_archive(bytes: &[u8]) -> Vec<(String, String)> {
        let mut archive = tar::Archive::new(flate2::read::GzDecoder::new(bytes));
        let read = |entry: io::Result<tar::Entry<'_, _>>| {
            let mut entry = entry.unwrap();
            let name = entry.path().unwrap().display().to_string();
            assert_eq!(entry.header().mode().unwrap(), PRIVATE_MODE);
            let mut text = String::new();
            entry.read_to_string(&mut text).unwrap();
            (name, text)
        };
        archive.entries().unwrap().map(read).collect()
    }

    #[test]
    fn no_file_of_the_archive_contains_a_secret() {
        let mut bundle = SupportArchive { folder: "fmp-lab".to_owned(), time: 0, files: BTreeMap::new() };
        bundle.add("plain.txt", &text_with_secrets());
        bundle.add("text.json", &serde_json::to_string(&[text_with_secrets()]).unwrap());
        let twice = serde_json::to_string(&[serde_json::to_string(&[text_with_secrets()]).unwrap()]).unwrap();
        bundle.add("text-in-text.json", &twice);
        let mut bytes = Vec::new();
        bundle.write(&mut bytes).unwrap();
        let files = files_in_archive(&bytes);
        assert_eq!(files.len(), 3);
        for (name, text) in files {
            assert!(name.starts_with("fmp-lab/"), "{name}");
            for canary in CANARIES {
                assert!(!text.contains(canary), "{name} holds {canary}:\n{text}");
            }
            assert!(text.contains("before") && text.contains("after") && text.contains("proxy:3128"), "{text}");
            assert!(!name.ends_with("json") || serde_json::from_str::<Vec<String>>(&text).is_ok(), "{name}: {text}");
        }
    }
}
