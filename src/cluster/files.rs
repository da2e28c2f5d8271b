//! Where the files of a cluster are on this computer, and how they are read.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use fmp_bundle::Store;
use fmp_core::{
    KubeVersion,
    bundle::Lock,
    manifest::{Unread, sops::SecretValues},
    profile::Profiles,
    spec::{self, Environment, Spec},
};
use fmp_providers::simulated::state_file;
use miette::{IntoDiagnostic as _, WrapErr as _, miette};

use super::{manifests, referenced_files, simulated_lock, text::read};
use crate::{ErrorKind, Result, error::WithKind as _};

/// The paths of a cluster's files. The path of `cluster.toml` converts into them.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Files {
    /// The path of `cluster.toml`.
    pub file: PathBuf,
    /// The path of the bundle's lock. The default is `bundle.lock` in the folder of `cluster.toml`.
    pub lock: Option<PathBuf>,
    /// The folder with the bundle's programs and images. The default is `fmp/store` in the user's cache folder.
    pub store: Option<PathBuf>,
    /// Whether Secrets get empty values if only these are encrypted, so that no key is needed. A plan for such files must never be carried out.
    pub(crate) skips_secrets: bool,
}

impl<P: AsRef<Path>> From<P> for Files {
    fn from(file: P) -> Self {
        Self { file: file.as_ref().to_owned(), lock: None, store: None, skips_secrets: false }
    }
}

/// The content of `cluster.toml`.
pub(crate) struct Content {
    pub(crate) spec: Spec,
    pub(super) text: String,
    /// Files in folders of manifests that could not be read. `None` if the folders were not read at all.
    pub(super) unread: Option<Unread>,
    pub(super) secret_values: SecretValues,
}

impl Files {
    /// The folder of `cluster.toml`. Paths in that file are relative to it.
    pub(crate) fn folder(&self) -> &Path {
        self.file.parent().unwrap_or(Path::new(""))
    }

    /// The same files, for a reader that does not need the values of encrypted Secrets.
    pub(crate) fn without_secrets(&self) -> Self {
        Self { skips_secrets: true, ..self.clone() }
    }

    /// The path of the bundle's lock.
    pub fn lock_path(&self) -> PathBuf {
        self.lock.clone().unwrap_or_else(|| self.file.with_file_name("bundle.lock"))
    }

    /// Reads `cluster.toml` and all files that it names.
    ///
    /// # Errors
    /// A file can't be read or has mistakes. The error lists all mistakes in `cluster.toml`.
    pub fn read_spec(&self) -> Result<Spec> {
        Ok(self.read_all().kind(ErrorKind::Config)?.spec)
    }

    /// Reads `cluster.toml` without its manifests and its platform.
    ///
    /// # Errors
    /// The file can't be read or has mistakes.
    pub fn read_spec_of_machines(&self) -> Result<Spec> {
        Ok(self.read_machines().kind(ErrorKind::Config)?.spec)
    }

    /// The programs that are needed to read the manifests, and that the store lacks.
    pub(crate) fn missing_programs(&self) -> impl Iterator<Item = &'static str> {
        self.needed_programs().into_iter().filter(|name| manifests::in_store(self, name).is_none())
    }

    /// The programs that are needed to read the manifests.
    pub(crate) fn needed_programs(&self) -> BTreeSet<&'static str> {
        read(&self.file).map(|text| manifests::needed_programs(self, &text)).unwrap_or_default()
    }

    /// Reads the bundle's lock.
    ///
    /// # Errors
    /// The lock is missing or damaged.
    pub fn read_lock(&self) -> Result<Lock> {
        let path = self.lock_path();
        let help = "run `fmp bundle build`, which writes it, or name another file with `--lock`";
        let lock = fmp_bundle::lock::read(&path).map_err(miette::Report::new).kind(ErrorKind::Bundle)?;
        lock.ok_or_else(|| miette!(help = help, "there is no bundle lock at {}", path.display()))
            .kind(ErrorKind::Bundle)
    }

    /// Opens the store.
    ///
    /// # Errors
    /// The folder can't be created, or there is no home directory for the default folder.
    #[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
    pub fn open_store(&self) -> Result<Store> {
        let path = self.store.clone().or_else(default_store).ok_or_else(|| {
            miette!(help = "name a folder with `--store`", "there is no home directory in which to keep the bundle")
        });
        path.and_then(|path| Store::open(path).into_diagnostic()).kind(ErrorKind::Io)
    }

    /// The lock for a cluster. A simulated cluster needs no file.
    pub(super) fn lock_for(&self, spec: &Spec) -> Result<Lock> {
        if self.has_invented_lock(spec) {
            return simulated_lock::of(spec, &state_file(&self.file)).kind(ErrorKind::Bundle);
        }
        self.read_lock()
    }

    /// The lock for an upgrade from the version `from`, if FMP invents the lock of this cluster.
    pub(crate) fn invented_lock(&self, spec: &Spec, from: KubeVersion) -> miette::Result<Option<Lock>> {
        self.has_invented_lock(spec).then(|| simulated_lock::for_kubelets(spec, &[from].into())).transpose()
    }

    fn has_invented_lock(&self, spec: &Spec) -> bool {
        let is_optional = spec.environment == Environment::Sim && self.lock.is_none();
        is_optional && matches!(self.lock_path().try_exists(), Ok(false))
    }

    pub(super) fn read_all(&self) -> miette::Result<Content> {
        let (name, text, profiles) = self.read_cluster_file()?;
        let mut beside = referenced_files::read_platform_files(self.folder(), &text)?;
        let kubernetes = || Ok(spec::parse_machines(&name, &text, &profiles)?.kubernetes);
        let manifests::AllFolders { manifests, unread, secret_values } = manifests::read_all(self, &text, kubernetes)?;
        beside.manifests = manifests;
        let mut spec = spec::parse_with(&name, &text, &profiles, &beside)?;
        referenced_files::read_login_keys(self.folder(), &mut spec);
        if let Some(tls) = spec.platform.as_ref().and_then(|platform| platform.tls.as_ref()) {
            referenced_files::check_key_pair(self.folder(), tls)?;
        }
        Ok(Content { spec, text, unread: Some(unread), secret_values })
    }

    /// Reads `cluster.toml` without the files of the platform and of manifests, which may be missing.
    pub(crate) fn read_machines(&self) -> miette::Result<Content> {
        let (name, text, profiles) = self.read_cluster_file()?;
        let mut spec = spec::parse_machines(&name, &text, &profiles)?;
        referenced_files::read_login_keys(self.folder(), &mut spec);
        Ok(Content { spec, text, unread: None, secret_values: SecretValues::new() })
    }

    /// Returns the name and the text of `cluster.toml`, and the profiles that it can choose from.
    pub(crate) fn read_cluster_file(&self) -> miette::Result<(String, String, Profiles)> {
        let name = self.file.display().to_string();
        let text = read(&self.file).wrap_err_with(|| {
            let advice = "; write a new one with `fmp init`, or name another file with `--file`";
            format!("{name} can't be read{}", if self.file.exists() { "" } else { advice })
        })?;
        let mut profiles = Profiles::shipped();
        if let Some(path) = spec::profile_path(&text) {
            let profile =
                read(&self.folder().join(&path)).wrap_err_with(|| format!("the profile {path} can't be read"))?;
            profiles = profiles.with(&path, &profile);
        }
        Ok((name, text, profiles))
    }
}

fn default_store() -> Option<PathBuf> {
    let cache = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from);
    cache.or_else(|| Some(std::env::home_dir()?.join(".cache"))).map(|cache| cache.join("fmp/store"))
}
