//! A file that is being received. It appears at its path at once and complete, and only if it has the wanted digest.

use std::{
    fs::{self, File, Permissions},
    io::{self, Seek as _, Write as _},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

use fmp_core::{
    Digest,
    host_program::{Problem, ProblemKind},
};
use ring::digest::{Context, SHA256};
use tempfile::{Builder, NamedTempFile};

use crate::{answer::Answer as _, arguments::Arguments};

/// The beginning of the names of temporary files. The names end with the process id, so that FMP removes those that an
/// interrupted command has left (`sweep` in `fmp-providers/src/hosts/apply/scripts/prelude.sh`).
const TEMPORARY: &str = ".fmp-tmp-upload-";

/// The file that a command should write.
pub(crate) struct Target {
    to: PathBuf,
    digest: Digest,
    /// The content's BLAKE3 digest. If it is known, SHA-256 is not computed.
    blake3: Option<blake3::Hash>,
    mode: u32,
    /// Whether the command ends before the file is on the disk.
    is_unsynced: bool,
}

impl Target {
    /// Takes the arguments that describe the file.
    pub(crate) fn read(arguments: &mut Arguments) -> Result<Self, Problem> {
        let to = PathBuf::from(arguments.needed("to")?);
        let digest = parse_digest(&arguments.needed("digest")?)?;
        let blake3 = arguments.optional("blake3")?.map(blake3::Hash::from_hex).transpose().map_err(Problem::usage)?;
        let mode = arguments.optional("mode")?.unwrap_or_else(|| "644".to_owned());
        let mode = u32::from_str_radix(&mode, 8).ok().filter(|mode| *mode <= 0o7777);
        let mode = mode.ok_or_else(|| Problem::usage("--mode is a number such as 755"))?;
        Ok(Self { to, digest, blake3, mode, is_unsynced: arguments.flag("unsynced")? })
    }

    pub(crate) const fn digest(&self) -> Digest {
        self.digest
    }

    fn folder(&self) -> &Path {
        self.to.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
    }

    fn problem(&self, error: io::Error) -> Problem {
        Problem::file(&self.to.to_string_lossy())(error)
    }
}

/// Parses a digest with or without `sha256:`.
pub(crate) fn parse_digest(word: &str) -> Result<Digest, Problem> {
    Digest::from_hex(word.strip_prefix("sha256:").unwrap_or(word)).map_err(Problem::usage)
}

/// Computes the digest by which the content is checked.
enum Hasher {
    Sha256(Box<Context>),
    Blake3(Box<blake3::Hasher>),
}

impl Hasher {
    fn new(target: &Target) -> Self {
        match target.blake3 {
            Some(_) => Self::Blake3(Box::default()),
            None => Self::Sha256(Box::new(Context::new(&SHA256))),
        }
    }

    fn update(&mut self, part: &[u8]) {
        match self {
            Self::Sha256(hasher) => hasher.update(part),
            Self::Blake3(hasher) => _ = hasher.update(part),
        }
    }

    /// Whether the content so far has the wanted digest.
    fn fits(&self, target: &Target) -> bool {
        match self {
            Self::Sha256(hasher) => (**hasher).clone().finish().as_ref() == target.digest.as_bytes(),
            Self::Blake3(hasher) => Some(hasher.finalize()) == target.blake3,
        }
    }
}

/// The part of the file that has arrived.
pub(crate) struct Draft<'a> {
    target: &'a Target,
    file: NamedTempFile,
    hasher: Hasher,
    bytes: u64,
}

impl<'a> Draft<'a> {
    pub(crate) fn new(target: &'a Target) -> Result<Self, Problem> {
        let process = format!("-{}", std::process::id());
        let file = Builder::new().prefix(TEMPORARY).suffix(&process).tempfile_in(target.folder());
        let file = file.map_err(|error| target.problem(error))?;
        Ok(Self { target, file, hasher: Hasher::new(target), bytes: 0 })
    }

    pub(crate) fn write(&mut self, part: &[u8]) -> Result<(), Problem> {
        self.hasher.update(part);
        self.file.write_all(part).map_err(|error| self.target.problem(error))?;
        self.bytes += part.len() as u64;
        Ok(())
    }

    /// The length of the part that has arrived.
    pub(crate) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Whether the content has the wanted digest.
    pub(crate) fn is_whole(&self) -> bool {
        self.hasher.fits(self.target)
    }

    /// Begins again with an empty file.
    pub(crate) fn restart(&mut self) -> Result<(), Problem> {
        let emptied = self.file.as_file().set_len(0).and_then(|()| self.file.rewind());
        emptied.map_err(|error| self.target.problem(error))?;
        (self.hasher, self.bytes) = (Hasher::new(self.target), 0);
        Ok(())
    }

    /// Puts the file at its path, and returns its length.
    pub(crate) fn finish(self) -> Result<u64, Problem> {
        if !self.is_whole() {
            let message = format!("the content does not have the digest {}", self.target.digest);
            return Err(Problem::new(ProblemKind::Digest, message));
        }
        let Self { target, file, bytes, .. } = self;
        let put = || {
            // The umask does not apply here, because the mode was asked for.
            fs::set_permissions(file.path(), Permissions::from_mode(target.mode))?;
            if target.is_unsynced {
                file.persist(&target.to)?;
                return Ok(());
            }
            file.as_file().sync_all()?;
            file.persist(&target.to)?;
            File::open(target.folder())?.sync_all()
        };
        put().map_err(|error: io::Error| target.problem(error))?;
        Ok(bytes)
    }
}
