//! The files of certificates on this host: when each expires, and how new ones take their place.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{ErrorKind, Write as _},
    net::Ipv4Addr,
    os::unix::fs::{MetadataExt as _, fchown},
    path::{Path, PathBuf},
    process::Command,
    sync::Arc,
};

use fmp_core::{
    Digest, Secret,
    host_program::{Problem, ProblemKind},
    observed::Certificate,
    paths,
    renewal::{Attempt, Due, Renewal, due},
    resource::Authority,
};
use fmp_pki::Issued;
use tempfile::NamedTempFile;

use crate::answer::Answer as _;

/// The beginning of the names of temporary files. The next step of FMP in the folder removes files that were left over.
const TEMPORARY: &str = ".fmp-tmp-renewal-";

/// The file that a run of FMP writes every few seconds on each main node.
const RUN: &str = "/run/fmp/lease";

/// The time in seconds after which a run counts as ended if it no longer writes this file.
const RUN_EXPIRES_S: u64 = 60;

/// The lock file that FMP holds during every change on a host.
const LOCK: &str = "/run/fmp/lock";

/// The files below a folder, which is `/` on hosts.
#[derive(Debug)]
pub(super) struct Files(String);

impl Files {
    pub(super) const fn below(folder: String) -> Self {
        Self(folder)
    }

    fn at(&self, path: &str) -> PathBuf {
        PathBuf::from(format!("{}{path}", self.0))
    }

    pub(super) fn exists(&self, path: &str) -> bool {
        self.at(path).exists()
    }

    /// The hosts of the registries from which this host pulls images, in the form that certificates use. The cluster's image storage
    /// is one of them. It has a certificate of the cluster's authority, but is no Node.
    pub(super) fn registries(&self) -> Result<BTreeSet<String>, Problem> {
        let mut hosts = BTreeSet::new();
        let Ok(folders) = fs::read_dir(self.at(paths::REGISTRY_HOSTS)) else { return Ok(hosts) };
        for folder in folders {
            let path = folder.map_err(Problem::file(paths::REGISTRY_HOSTS))?.path().join("hosts.toml");
            let Ok(text) = fs::read_to_string(&path) else { continue };
            let urls = text.lines().filter_map(|line| line.strip_prefix("[host.\"https://"));
            let found = urls.filter_map(|url| url.split([':', '/', '"']).next());
            hosts.extend(found.map(|host| match host.parse::<Ipv4Addr>() {
                Ok(address) => format!("IP:{address}"),
                Err(_) => format!("DNS:{host}"),
            }));
        }
        Ok(hosts)
    }

    /// Whether a certificate has to be renewed. `fmp apply` creates missing files, not this program.
    pub(super) fn due(&self, node: &str, renewal: &Renewal, now: i64, lifetime_s: i64) -> Due {
        let (Ok(text), Ok(key)) = (fs::read(self.at(&renewal.path)), fs::read(self.at(&renewal.key_path))) else {
            return Due::No;
        };
        let (text, key) = (String::from_utf8_lossy(&text), Secret::new(key));
        match (fmp_pki::inspect(&text), fmp_pki::is_pair(&text, &key)) {
            (Ok(seen), Ok(None | Some(true))) if seen.not_before <= now => {
                if self.lasts_as_long_as_authority(&seen, renewal.request.signer) {
                    return Due::No;
                }
                due(node, seen.not_after.saturating_sub(now), lifetime_s)
            }
            // The certificate is not valid now. If it is not valid yet, the clock was ahead when it was issued, or is behind now.
            _ => Due::Now,
        }
    }

    /// Whether the authority that signed a certificate expires no later than the certificate. The controller manager issues no
    /// certificate that is valid for longer than its authority
    /// ([source](https://github.com/kubernetes/kubernetes/blob/v1.29.15/pkg/controller/certificates/authority/policies.go)). So
    /// in the authority's last months a new certificate would be no better, and each hour the kubelet would restart for another
    /// one.
    fn lasts_as_long_as_authority(&self, seen: &Certificate, signer: Authority) -> bool {
        let text = fs::read_to_string(self.at(signer.certificate())).unwrap_or_default();
        fmp_pki::inspect(&text)
            .is_ok_and(|authority| authority.subject_key == seen.signer && authority.not_after <= seen.not_after)
    }

    pub(super) fn authority(&self, which: Authority) -> Result<fmp_pki::Authority, Problem> {
        let read = |path| fs::read(self.at(path)).map_err(Problem::file(path));
        let (certificate, key) = (read(which.certificate())?, Secret::new(read(which.key())?));
        fmp_pki::Authority::load(&String::from_utf8_lossy(&certificate), &key)
            .map_err(|error| Problem::new(ProblemKind::File, format!("{}: {error}", which.certificate())))
    }

    /// Checks that no run of FMP changes the cluster, as far as a main node knows.
    pub(super) fn check_runs(&self) -> Result<(), Problem> {
        let written = fs::metadata(self.at(RUN)).and_then(|file| file.modified()).ok();
        match written.and_then(|written| written.elapsed().ok()) {
            Some(age) if age.as_secs() < RUN_EXPIRES_S => {
                Err(Problem::new(ProblemKind::Unavailable, "a run of `fmp` is changing the cluster"))
            }
            _ => Ok(()),
        }
    }

    /// Replaces certificates and their keys. The new files have the owner and the mode of the old ones.
    pub(super) fn replace(&self, pairs: &[(&Renewal, &Issued)]) -> Result<(), Problem> {
        let _lock = self.lock()?;
        let mut written = Vec::new();
        for (renewal, issued) in pairs {
            // The key comes first, as in the steps of FMP.
            written.push((&renewal.key_path, self.write_beside(&renewal.key_path, issued.key.expose())?));
            written.push((&renewal.path, self.write_beside(&renewal.path, issued.certificate.as_bytes())?));
        }
        // The renames follow each other directly, so that key and certificate mismatch for as short a time as possible.
        let mut places = Vec::new();
        for (path, file) in written {
            let place = self.at(path);
            file.persist(&place).map_err(|error| Problem::file(path)(error.error))?;
            places.push(place);
        }
        let folders: BTreeSet<&Path> = places.iter().filter_map(|place| place.parent()).collect();
        let sync = |folder: &Path| File::open(folder)?.sync_all();
        folders.into_iter().try_for_each(sync).map_err(Problem::file("the folder of a certificate"))?;
        restore_labels(&places)
    }

    /// Writes the content of the file `path` into a temporary file in its folder.
    fn write_beside(&self, path: &str, content: &[u8]) -> Result<NamedTempFile, Problem> {
        let place = self.at(path);
        let write = || {
            let old = fs::metadata(&place)?;
            let folder = place.parent().unwrap_or(Path::new("/"));
            let mut file = tempfile::Builder::new().prefix(TEMPORARY).tempfile_in(folder)?;
            fchown(file.as_file(), Some(old.uid()), Some(old.gid()))?;
            file.as_file().set_permissions(old.permissions())?;
            file.write_all(content)?;
            file.as_file().sync_all()?;
            Ok(file)
        };
        write().map_err(Problem::file(path))
    }

    fn lock(&self) -> Result<File, Problem> {
        let lock = || {
            let file = File::options().create(true).append(true).open(self.at(LOCK))?;
            file.lock()?;
            Ok(file)
        };
        lock().map_err(Problem::file(LOCK))
    }

    /// The running units that have read older certificates and don't reload them.
    ///
    /// Each unit records at its start which files it reads. If it has no record, it does not run.
    pub(super) fn outdated_units(&self, renewals: &[Renewal]) -> Result<BTreeSet<Arc<str>>, Problem> {
        let mut outdated = BTreeSet::new();
        for renewal in renewals {
            for unit in &renewal.restarts {
                let Ok(record) = fs::read_to_string(self.at(&format!("{}/{unit}", paths::STAMPS))) else { continue };
                let read = record.lines().find_map(|line| line.strip_prefix(&*renewal.path)?.strip_prefix('\t'));
                let present = match fs::read(self.at(&renewal.path)) {
                    Ok(content) => Digest::of(content).to_string(),
                    Err(error) if error.kind() == ErrorKind::NotFound => continue,
                    Err(error) => return Err(Problem::file(&renewal.path)(error)),
                };
                if read.is_some_and(|read| read != present) {
                    outdated.insert(unit.clone());
                }
            }
        }
        Ok(outdated)
    }

    /// The result of the last attempt on this host.
    pub(super) fn last_attempt(&self) -> Option<Attempt> {
        serde_json::from_slice(&fs::read(self.at(paths::RENEWAL_NOTE)).ok()?).ok()
    }

    pub(super) fn note(&self, attempt: &Attempt) -> Result<(), Problem> {
        let text = serde_json::to_string(attempt).map_err(|error| Problem::new(ProblemKind::Input, error))? + "\n";
        let (note, new) = (self.at(paths::RENEWAL_NOTE), self.at(&format!("{}.new", paths::RENEWAL_NOTE)));
        fs::write(&new, text).and_then(|()| fs::rename(&new, &note)).map_err(Problem::file(paths::RENEWAL_NOTE))
    }
}

/// Sets the labels that the host's rules give to the files, if `SELinux` is enabled.
fn restore_labels(paths: &[PathBuf]) -> Result<(), Problem> {
    if paths.is_empty() || !Path::new("/sys/fs/selinux/enforce").exists() {
        return Ok(());
    }
    run(Command::new("restorecon").arg("-F").args(paths)).map(drop)
}

/// Restarts units, if there are any.
pub(super) fn restart(units: &BTreeSet<Arc<str>>) -> Result<(), Problem> {
    if units.is_empty() {
        return Ok(());
    }
    run(Command::new("systemctl").arg("try-restart").args(units.iter().map(|unit| &**unit))).map(drop)
}

/// Whether the kernel reports the clock as synchronised. Some machines boot with a wrong time.
pub(super) fn is_clock_right() -> Result<bool, Problem> {
    let answer = run(Command::new("timedatectl").args(["show", "--property", "NTPSynchronized", "--value"]))?;
    Ok(answer.trim() == "yes")
}

/// Returns the output of a program.
fn run(command: &mut Command) -> Result<String, Problem> {
    let name = command.get_program().to_string_lossy().into_owned();
    let output = command.output().map_err(Problem::file(&name))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let said = String::from_utf8_lossy(&output.stderr);
    Err(Problem::new(ProblemKind::File, format!("{name} failed with {}: {}", output.status, said.trim())))
}
