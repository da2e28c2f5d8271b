//! Writes the content of a backup to hosts.
//!
//! Afterwards a main looks as if it had been a member of the cluster that was switched off: it has the shared values, and etcd's data
//! from the snapshot. The next plan installs everything else and starts etcd with this data.

use std::{collections::BTreeMap, fs, path::Path};

use fmp_core::{
    Digest, NodeName, Secret,
    backup::{Backup, SNAPSHOT},
    bundle::Entry,
    paths::{
        STAMPS, etcd_note, etcd_note_text, key, store_path,
        unit::{FLANNELD, KUBELET, POLICIES, PROXY},
    },
    resource::Trust,
};
use fmp_exec::{Applied, Context, Failure};
use fmp_plan::action::Before;

use super::{
    Work, permanent_failure_with_cause, transport_failure,
    trust::{self, Placement},
    upload::{self, Program},
};
use crate::{
    hosts::{HostProvider, ledger},
    pki::{self, PkiError},
    transport::Input,
};

const SCRIPT: &str = include_str!("scripts/restore.sh");

/// Removes the records of what these units have read. The next plan restarts units without a record.
const FORGET: &str =
    r#"lock; begin; folder=$1; shift; for unit; do rm -f ".$folder/$unit" || exit 1; done; answer done"#;

/// Records the number of the restored etcd, as plans do after a loss. The arguments are `NAME PATH TEXT`, where `NAME` is the
/// entry in the ledger.
const NOTE: &str = r#"lock; begin; note "$1" file absent "file $2"; keep_notes; mkdir -p ".${2%/*}" && replace ".$2" "$3" && sync ".${2%/*}" ||
    exit 1; answer done"#;

/// The file with the origin of etcd's data on a main: a token, the digest of the snapshot, the traces of the data's files, and the
/// members for which the data was made.
const ORIGIN: &str = "/var/lib/fmp/etcd-restored";

/// The units on every node that cache objects of the API.
const API_CLIENTS: [&str; 4] = [FLANNELD, POLICIES, PROXY, KUBELET];

/// The restore that has made the etcd data of a main.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EtcdOrigin {
    /// The token of the restored etcd. Each restore has its own one, so members of two restores never form a cluster.
    pub token: String,
    /// The digest of the snapshot.
    pub snapshot: Digest,
}

impl EtcdOrigin {
    /// Returns the origin of data that a new restore makes from this snapshot.
    ///
    /// # Errors
    /// The operating system returns no random numbers.
    pub fn new(snapshot: Digest) -> Result<Self, PkiError> {
        Ok(Self { token: pki::hex(&pki::random::<16>()?), snapshot })
    }
}

/// A restore: the content of a backup, and the etcd that the mains will form.
#[derive(Debug, Clone)]
pub struct Restore<'a> {
    /// The folder with the files of the backup, by their names in it.
    pub folder: &'a Path,
    /// The shared values that every main has.
    pub trust: &'a [Trust],
    /// The name of the restored etcd.
    pub origin: EtcdOrigin,
    /// The peer URL of each main.
    pub members: &'a BTreeMap<NodeName, String>,
    /// The program `etcdutl` in the bundle.
    pub etcdutl: &'a Entry,
}

impl HostProvider {
    /// Returns which restore has made the etcd data of `node`. `None` if there was no restore since the host was set up. The data
    /// may have been used since.
    ///
    /// # Errors
    /// The host does not answer.
    pub async fn etcd_origin(&self, node: &NodeName) -> Result<Option<EtcdOrigin>, Failure> {
        let Some(host) = self.hosts.get(node) else { return Ok(None) };
        let output = host.transport.run("cat", &["--", ORIGIN], Input::Empty).await;
        let output = output.map_err(|error| transport_failure(node, error))?;
        let text = output.text();
        let mut words = text.split_whitespace();
        let origin = words.next().zip(words.next().and_then(|hex| Digest::from_hex(hex).ok()));
        Ok(origin.map(|(token, snapshot)| EtcdOrigin { token: token.to_owned(), snapshot }))
    }

    /// Makes sure that no empty etcd starts on a main, and stops its control plane. This comes first on every main.
    ///
    /// If the main has data that an etcd has used, nothing is changed, and the result is [`Applied::Stale`].
    ///
    /// # Errors
    /// The error says whether the host may have been changed.
    pub async fn prepare_restore(
        &self,
        cx: &Context,
        node: &NodeName,
        origin: &EtcdOrigin,
    ) -> Result<Applied, Failure> {
        let name = format!("{node}/prepare-restore");
        let work = self.work(cx, Some(node), &name);
        let words = ["prepare", &self.directories.etcd, &origin.token, &origin.snapshot.hex()];
        work.run(work.host()?, SCRIPT, &words, Input::Empty).await
    }

    /// Gives a main the shared values and etcd's data. A main that already has both from this restore stays as it is.
    ///
    /// # Errors
    /// The error says whether the host may have been changed. The restore can be repeated in any case.
    pub async fn restore(&self, cx: &Context, node: &NodeName, restore: &Restore<'_>) -> Result<Applied, Failure> {
        let name = format!("{node}/restore");
        let work = self.work(cx, Some(node), &name);
        let trust = trust::place(work, 0, &placements(restore)?).await?;
        if matches!(trust, Applied::Stale(_)) {
            return Ok(trust);
        }
        let Entry { digest, size, .. } = *restore.etcdutl;
        let path = store_path(&digest, "etcdutl");
        let program = Program { name: "etcdutl", digest, path: &path, bytes: size, before: Before::Absent };
        let uploaded = upload::write_first(work, program).await?;
        if matches!(uploaded, Applied::Stale(_)) {
            return Ok(uploaded);
        }
        restore_etcd(work, node, restore, &path).await
    }

    /// Records on a main that the restored etcd has this number. So backups of the previous etcd can be distinguished from later
    /// ones, and a consent to its loss is no longer valid. The next plan brings the note to all other hosts.
    ///
    /// # Errors
    /// The error says whether the host may have been changed.
    pub async fn note_etcd(&self, cx: &Context, node: &NodeName, number: u32) -> Result<Applied, Failure> {
        let name = format!("{node}/etcd-note");
        let work = self.work(cx, Some(node), &name);
        let (path, text) = (etcd_note(number), etcd_note_text(number));
        let entry = ledger::file_name(&key::file(&path));
        let words = [&*entry, &path, text.trim_end()];
        work.run(work.host()?, NOTE, &words, Input::Empty).await
    }

    /// Makes the next plan restart the programs of `node` that cache objects of the API. Their caches may have objects that were
    /// created after the backup.
    ///
    /// # Errors
    /// The error says whether the host may have been changed.
    pub async fn restart_api_clients_with_next_plan(&self, cx: &Context, node: &NodeName) -> Result<Applied, Failure> {
        let name = format!("{node}/forget");
        let work = self.work(cx, Some(node), &name);
        let words: Vec<&str> = [STAMPS].into_iter().chain(API_CLIENTS).collect();
        work.run(work.host()?, FORGET, &words, Input::Empty).await
    }
}

/// The files with shared values, in the form in which a new host of the cluster gets them.
fn placements(restore: &Restore<'_>) -> Result<Vec<Placement<'static>>, Failure> {
    let mut placements = Vec::new();
    for Trust { what, private } in restore.trust {
        // The key comes first: a certificate without its key would look as if it had been in use.
        let parts = [(true, what.private_path().filter(|_| *private)), (false, what.public_path())];
        for (secret, path) in parts.into_iter().filter_map(|(secret, path)| Some((secret, path?))) {
            let content = fs::read(restore.folder.join(Backup::name_of_host_file(path)));
            let content = content.map_err(|error| unreadable(path, error))?;
            let name = ledger::file_name(&key::trust(*what));
            placements.push(Placement {
                name,
                kind: "trust",
                how: "copy",
                secret,
                path,
                content: Secret::new(content),
            });
        }
    }
    Ok(placements)
}

async fn restore_etcd(
    work: Work<'_>,
    node: &NodeName,
    restore: &Restore<'_>,
    program: &str,
) -> Result<Applied, Failure> {
    let path = restore.folder.join(SNAPSHOT);
    let snapshot = tokio::fs::File::open(&path).await.map_err(|error| unreadable(SNAPSHOT, error))?;
    let bytes = snapshot.metadata().await.map_err(|error| unreadable(SNAPSHOT, error))?.len().to_string();
    let members: Vec<String> = restore.members.iter().map(|(name, url)| format!("{name}={url}")).collect();
    let url = restore.members.get(node).map_or("", String::as_str);
    let EtcdOrigin { token, snapshot: digest } = &restore.origin;
    let (hex, entry, members) = (digest.hex(), ledger::file_name(key::ETCD_MEMBER), members.join(","));
    let data = &work.directories.etcd;
    let words = ["restore", data, token, &hex, &entry, program, node.as_str(), url, &members, &bytes];
    work.run(work.host()?, SCRIPT, &words, Input::Reader(Box::new(snapshot))).await
}

fn unreadable(what: &str, error: std::io::Error) -> Failure {
    permanent_failure_with_cause(&format!("{what} of the decrypted backup can't be read"), error)
}
