//! Opens a cluster's files as they are now and as another git revision has them.
//!
//! The present files may come from a stranger's pull request, and their plan is published. So every file whose content a plan
//! could show has to be in the repository. sops runs only for a Secret of which more than the values is encrypted, with the caller's
//! keys; the job of a pipeline has none.

use std::{
    collections::BTreeSet,
    fs,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::{Component, Path, PathBuf},
};

use fmp_core::spec;
use miette::{IntoDiagnostic as _, WrapErr as _, miette};

use super::{Forecast, simulation};
use crate::{
    Cluster, ErrorKind, Files, Result,
    cluster::{
        checkout::{git, git_in, place_in_repository},
        manifests::check_sources,
        text,
    },
    error::WithKind as _,
};

/// How many digits of a commit people are shown.
const SHORT: usize = 10;

/// A cluster's present files, and those of another git revision.
#[derive(Debug)]
pub struct Comparison {
    head: Cluster,
    /// `None` if the revision has no such cluster.
    base: Option<Cluster>,
    commit: String,
}

impl Comparison {
    /// Reads the files, and those of `revision`. This needs no host, and of the history only this commit. A Secret needs sops and its key
    /// only if more than its values is encrypted.
    ///
    /// # Errors
    /// git does not have the revision, a file of either side has mistakes, or a path or a link leads out of the repository.
    pub fn open(files: &Files, revision: &str) -> Result<Self> {
        let (root, below) = place_in_repository(files.folder()).kind(ErrorKind::Input)?;
        let commit = find_commit(files.folder(), revision).kind(ErrorKind::NotFound)?;
        let files = files.without_secrets();
        check_confined(&root, &files).kind(ErrorKind::Config)?;
        let mut head = Cluster::open(files.clone())?;
        let base = open_commit(&files, (&root, &below), &commit);
        let base = base
            .wrap_err_with(|| format!("the files of commit {} can't be used", &commit[..SHORT]))
            .kind(ErrorKind::Config)?;
        let from = base.as_ref().unwrap_or(&head).spec.kubernetes;
        if let Some(lock) = files.invented_lock(&head.spec, from)? {
            head.lock = lock;
        }
        Ok(Self { head, base, commit })
    }

    /// The plans for a healthy cluster that is in sync with the revision.
    ///
    /// # Errors
    /// A bundle lacks a program or an image that the cluster needs.
    pub fn forecast(&self) -> Result<Forecast<'_>> {
        let Self { head, base, commit } = self;
        let (planner, questions, commit) = (head.planner()?, head.questions()?, &commit[..SHORT]);
        let mut world = simulation::in_sync_with(base.as_ref(), head)?;
        let (observed, plans) = simulation::run(&mut world, planner.goal(), &questions)?;
        let state = match base {
            Some(_) => format!("the cluster is healthy and in sync with commit {commit}"),
            None => format!("the cluster is new, since commit {commit} does not describe it"),
        };
        let assumption = Some(format!("No host was asked. This plan assumes that {state}."));
        Ok(Forecast { cluster: head, observed, plans, assumption })
    }
}

fn find_commit(folder: &Path, revision: &str) -> miette::Result<String> {
    let commit =
        git(folder, &["rev-parse", "--verify", "--quiet", "--end-of-options", &format!("{revision}^{{commit}}")]);
    let help = "a shallow clone may lack it: `git fetch --depth=1 origin BRANCH`, then name `FETCH_HEAD`";
    let commit = commit.filter(|commit| commit.len() >= SHORT && commit.bytes().all(|byte| byte.is_ascii_hexdigit()));
    commit.ok_or_else(|| miette!(help = help, "git does not have the revision {}", revision.escape_debug()))
}

/// Opens the cluster as `commit` has it. `below` is the path from `root` to the folder of `cluster.toml`.
fn open_commit(files: &Files, (root, below): (&Path, &Path), commit: &str) -> miette::Result<Option<Cluster>> {
    // The copy has all files of the repository, also those that a filter of git decrypts.
    let private = fs::Permissions::from_mode(0o700);
    let temporary = tempfile::Builder::new().permissions(private).tempdir().into_diagnostic()?;
    let copy = temporary.path().join(&commit[..SHORT]);
    // `git archive` would leave out the files with the attribute `export-ignore`.
    let prefix = format!("--prefix={}/", copy.display());
    for args in [&["read-tree", commit][..], &["checkout-index", "--all", &prefix]] {
        let mut git = git_in(root);
        let ended = git.env("GIT_INDEX_FILE", temporary.path().join("index")).args(args).output().into_diagnostic()?;
        if !ended.status.success() {
            return Err(miette!("git {} has failed: {}", args[0], String::from_utf8_lossy(&ended.stderr).trim()));
        }
    }
    let mut earlier = files.clone();
    earlier.file = copy.join(below).join(files.file.file_name().unwrap_or_default());
    if !earlier.file.exists() {
        return Ok(None);
    }
    let lock = fs::canonicalize(files.lock_path()).ok();
    let in_copy = lock.as_ref().and_then(|lock| Some(copy.join(lock.strip_prefix(root).ok()?)));
    if files.lock.is_some() || !earlier.lock_path().exists() {
        // A lock that git does not have is taken as it is now.
        earlier.lock = in_copy.filter(|path| path.exists()).or(lock);
    }
    check_confined(&copy, &earlier)?;
    link_missing_files(&earlier, files.folder())?;
    Ok(Some(Cluster::open(earlier)?))
}

/// Takes the files that git does not have as they are now, such as the platform's archive and its key.
fn link_missing_files(earlier: &Files, now: &Path) -> miette::Result<()> {
    let text = text::read(&earlier.file)?;
    for path in shown_paths(&text).chain(spec::platform_files(&text)) {
        let link = earlier.folder().join(&path);
        let goes_down =
            Path::new(&path).components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
        let is_missing = goes_down && fs::symlink_metadata(&link).is_err();
        if let Some(present) = fs::canonicalize(now.join(&path)).ok().filter(|_| is_missing) {
            let link: PathBuf = link.components().collect();
            link.parent()
                .map_or(Ok(()), fs::create_dir_all)
                .and_then(|()| symlink(present, &link))
                .into_diagnostic()?;
        }
    }
    Ok(())
}

/// The paths in `cluster.toml` whose content a plan or an error may show. Of other files FMP takes only a digest.
fn shown_paths(text: &str) -> impl Iterator<Item = String> {
    spec::manifest_paths(text).into_iter().chain(spec::profile_path(text)).chain(spec::platform_path(text))
}

/// Refuses paths and links that lead out of the work tree `root`. helm follows links, and a chart can print any file that it finds.
/// kustomize takes its bases from any folder.
fn check_confined(root: &Path, files: &Files) -> miette::Result<()> {
    let (root, mut seen) = (fs::canonicalize(root).into_diagnostic()?, BTreeSet::new());
    check_path(&root, &files.file, &mut seen)?;
    // `--lock` is the choice of the person who runs FMP.
    if files.lock.is_none() {
        check_path(&root, &files.lock_path(), &mut seen)?;
    }
    // `Cluster::open` reports a file that can't be read.
    let text = text::read(&files.file).unwrap_or_default();
    shown_paths(&text).try_for_each(|path| check_path(&root, &files.folder().join(path), &mut seen))?;
    for path in spec::manifest_paths(&text) {
        check_sources(&files.folder().join(path), |source| check_path(&root, source, &mut seen))?;
    }
    Ok(())
}

fn check_path(root: &Path, path: &Path, seen: &mut BTreeSet<PathBuf>) -> miette::Result<()> {
    let help = "a plan against a revision reads only files of the repository; copy the file there";
    let outside = || miette!(help = help, "{} does not lead to a file of the repository", path.display());
    let Ok(real) = fs::canonicalize(path) else {
        // A missing target in /proc may exist when helm runs. Editors mark open files with links to a plain name.
        let is_mark = path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b".#"));
        let is_harmless =
            fs::read_link(path).ok().is_none_or(|target| is_mark && !target.to_string_lossy().contains('/'));
        return is_harmless.then_some(()).ok_or_else(outside);
    };
    if !real.strip_prefix(root).is_ok_and(|below| below.iter().all(|name| name != ".git")) {
        return Err(outside());
    }
    if !real.is_dir() || !seen.insert(real) {
        return Ok(());
    }
    let entries = fs::read_dir(path).into_diagnostic().wrap_err_with(|| format!("{} can't be read", path.display()))?;
    let mut paths =
        entries.flatten().map(|entry| entry.path()).filter(|path| !path.ends_with(".git") || path.is_symlink());
    paths.try_for_each(|path| check_path(root, &path, seen))
}
