//! The archive of a backup: a tar file that goes through age, so that it is never on a disk unencrypted.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Read, Write},
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use fmp_core::{
    Digest, Secret,
    backup::{Backup, DESCRIPTION, FORMAT, LOCK, SNAPSHOT},
    host_program::{Problem, ProblemKind, backup::BackupSettings},
};
use ring::digest::{Context, SHA256};
use tar::{Builder, Header};

use super::{at, program_problem};
use crate::answer::Answer as _;

/// How many bytes are read at once.
const PART_BYTES: usize = 1 << 17;

/// A snapshot of etcd.
pub(super) struct Snapshot {
    pub(super) path: PathBuf,
    pub(super) bytes: u64,
    pub(super) digest: Digest,
    pub(super) revision: u64,
    pub(super) keys: u64,
}

/// All files of one backup.
pub(super) struct Content {
    pub(super) description: Backup,
    /// All files except the snapshot, by their names in the archive.
    files: BTreeMap<String, Secret>,
    snapshot: Snapshot,
}

impl Content {
    /// Reads the files of this host. Each is read once, so that the description has the digests of exactly these bytes.
    pub(super) fn read(settings: &BackupSettings, created: u64, snapshot: Snapshot) -> Result<Self, Problem> {
        let read = |path: &String| fs::read(path).map(Secret::new).map_err(Problem::file(path));
        let host_file = |path: &String| Ok((Backup::name_of_host_file(path), read(path)?));
        let mut files = settings.files.iter().map(host_file).collect::<Result<BTreeMap<_, _>, Problem>>()?;
        files.insert(LOCK.to_owned(), read(&settings.lock)?);
        let cluster_id = read(&settings.cluster_id)?;
        let digests = files.iter().map(|(name, content)| (name.clone(), Digest::of(content.expose())));
        let description = Backup {
            format: FORMAT,
            cluster: settings.cluster.clone(),
            cluster_id: String::from_utf8_lossy(cluster_id.expose()).trim().to_owned(),
            node: settings.node.clone(),
            created,
            kubernetes: settings.kubernetes,
            revision: snapshot.revision,
            keys: snapshot.keys,
            files: digests.chain([(SNAPSHOT.to_owned(), snapshot.digest)]).collect(),
        };
        Ok(Self { description, files, snapshot })
    }

    fn write(&self, to: impl Write) -> io::Result<()> {
        let mut archive = Builder::new(to);
        let mut add = |name: &str, bytes: u64, content: &mut dyn Read| {
            let mut header = Header::new_gnu();
            header.set_size(bytes);
            header.set_mode(0o600);
            header.set_mtime(self.description.created);
            archive.append_data(&mut header, name, content)
        };
        let description = serde_json::to_vec_pretty(&self.description)?;
        add(DESCRIPTION, description.len() as u64, &mut &*description)?;
        for (name, content) in &self.files {
            add(name, content.expose().len() as u64, &mut content.expose())?;
        }
        add(SNAPSHOT, self.snapshot.bytes, &mut File::open(&self.snapshot.path)?)?;
        archive.into_inner()?.flush()
    }
}

/// Writes the encrypted archive to the file `to`.
pub(super) fn encrypt(settings: &BackupSettings, content: &Content, to: &Path) -> Result<(), Problem> {
    let mut command = Command::new(&settings.age);
    command.arg("--encrypt").arg("--output").arg(to);
    settings.recipients.iter().for_each(|recipient| _ = command.arg("--recipient").arg(recipient));
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    let not_started = |error: io::Error| Problem::new(ProblemKind::Program, format!("{}: {error}", settings.age));
    let mut age = command.spawn().map_err(not_started)?;
    // The pipe is closed here, which ends the program's input.
    let written =
        age.stdin.take().map_or(Ok(()), |input| content.write(io::BufWriter::with_capacity(PART_BYTES, input)));
    let ended = age.wait_with_output().map_err(not_started)?;
    // If age exits early, writing fails too. Only the error of age gives the reason.
    if !ended.status.success() {
        return Err(program_problem(&command, &ended.stderr));
    }
    written.map_err(at(to))
}

/// Returns the digest and the length of a file's content.
pub(super) fn digest(content: &mut impl Read) -> io::Result<(Digest, u64)> {
    let (mut hasher, mut bytes, mut part) = (Context::new(&SHA256), 0, vec![0; PART_BYTES]);
    loop {
        let length = content.read(&mut part)?;
        if length == 0 {
            break;
        }
        hasher.update(&part[..length]);
        bytes += length as u64;
    }
    let digest = hasher.finish().as_ref().try_into().map_err(io::Error::other)?;
    Ok((Digest::from_bytes(digest), bytes))
}
