//! Downloads or builds the programs and images that a cluster needs, and writes `bundle.lock`.

mod earlier;
mod programs;

use std::{
    collections::BTreeSet,
    io::Write as _,
    path::{Path, PathBuf},
};

use fmp_bundle::{Manifest, Selection, Tools, lock};
#[doc(inline)]
pub use fmp_bundle::{Progress, Stage, Transfer, lock::SourceKind};
use fmp_core::{KubeVersion, bundle::Lock, host_program, role, spec::Spec};
use miette::IntoDiagnostic as _;

pub use self::programs::read_spec;
use crate::{ErrorKind, Files, Result, error::WithKind as _, platform::toml_text};

/// The flags of `fmp bundle build`. Start with `Options::default()`.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Options {
    /// The description of the bundle. The default is `bundle.toml` in the folder of `cluster.toml`, or else the built-in one.
    pub manifest: Option<PathBuf>,
    /// Kinds of sources, the most preferred one first.
    pub prefer: Vec<SourceKind>,
    /// Releases to leave out, with the images that are made from them.
    pub without: Vec<String>,
    /// Whether the versions of the description replace those of an existing lock.
    pub update: bool,
    /// Whether to include what the cluster does not use.
    pub all: bool,
    /// The version from which the bundle can upgrade a cluster. The default is that of an existing lock.
    pub upgrade_from: Option<KubeVersion>,
}

/// What [`build_bundle`] reports while it works.
#[derive(Debug)]
#[non_exhaustive]
pub enum Event {
    /// The bundle differs from its description in this way.
    Note(String),
    /// A part of the work has begun or ended.
    Progress(Progress),
    /// A download has advanced.
    Transfer(Transfer),
    /// A compiler is still at work. The line says how far it is.
    Compiling(String),
}

/// Fills the store with what the cluster of `spec` needs, or without a `spec` with everything. Writes the lock and returns it.
///
/// Blocks, for minutes if programs are compiled. Downloads use the proxy in the environment of this process; see
/// [`Spec::proxy_environment`].
///
/// # Errors
/// A file can't be downloaded, built or stored. An existing lock then stays as it is.
///
/// # Example
/// ```no_run
/// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
/// let files = fmp::Files::from("cluster.toml");
/// let options = fmp::build_bundle::Options::default();
/// let lock = fmp::build_bundle(&files, Some(&files.read_spec()?), &options, &|event| eprintln!("{event:?}"))?;
/// println!("the bundle is {}", lock.digest());
/// # Ok(()) }
/// ```
pub fn build_bundle(
    files: &Files,
    spec: Option<&Spec>,
    options: &Options,
    events: &(dyn Fn(Event) + Sync),
) -> Result<Lock> {
    build(files, spec, options, events).kind(ErrorKind::Bundle)
}

fn build(
    files: &Files,
    spec: Option<&Spec>,
    options: &Options,
    events: &(dyn Fn(Event) + Sync),
) -> miette::Result<Lock> {
    let (store, lock_path) = (files.open_store()?, files.lock_path());
    // `--update` also replaces a damaged lock.
    let previous = lock::read(&lock_path).or_else(|error| if options.update { Ok(None) } else { Err(error) })?;
    let locked = previous.as_ref().filter(|_| !options.update);
    let spec = spec.map(|spec| earlier::with_charts(files, spec, options, previous.as_ref()));
    let spec = spec.as_ref();
    let description = bundle_description(files, options.manifest.as_deref(), spec)?;
    let mut with_images = description.clone();
    // Without a specification, the images of charts stay as the lock has them.
    let images = spec.map_or_else(|| previous.iter().flat_map(Manifest::added_images).collect(), role::rendered_images);
    for image in with_images.add_images(images) {
        events(Event::Note(format!("nodes will pull {image} themselves: a bundle holds images only by their tags")));
    }
    let manifest =
        select(with_images, options, spec.map(|spec| (spec, files)), locked, |line| events(Event::Note(line)))?;
    let progress = |progress| events(Event::Progress(progress));
    let transfers = |transfer| events(Event::Transfer(transfer));
    let make = |manifest: &Manifest, locked: Option<&Lock>| {
        let compiling = |line| events(Event::Compiling(line));
        fmp_bundle::build_verbosely(&store, &Tools::default(), manifest, locked, &progress, &transfers, &compiling)
            .map_err(miette::Report::new)
    };
    let built = make(&manifest, locked)?;
    let earlier = earlier::Builder { store: &store, description, options, make: &make, events };
    let built = earlier.add_to(built, previous.as_ref())?;
    lock::write(&lock_path, &built)?;
    if manifest.outline().entry(host_program::NAME).is_some() && built.entry(host_program::NAME).is_none() {
        let line = "fmp-host is left out: it is neither installed with FMP, nor can cargo build it here. Clusters work without it";
        events(Event::Note(line.to_owned()));
    }
    Ok(built)
}

/// Selects what to build, and reports what differs from the description.
fn select(
    manifest: Manifest,
    options: &Options,
    cluster: Option<(&Spec, &Files)>,
    locked: Option<&Lock>,
    note: impl Fn(String),
) -> miette::Result<Manifest> {
    let selection = Selection { prefer: &options.prefer, without: &options.without, locked };
    let programs = cluster.map(|(_, files)| files.needed_programs()).unwrap_or_default();
    let with_programs =
        |used: BTreeSet<String>| used.into_iter().chain(programs.iter().map(ToString::to_string)).collect();
    let needed = |manifest: &Manifest| match cluster {
        _ if options.all => None,
        // If the description lacks something, everything is built, and `fmp plan` names what is missing.
        Some((spec, _)) => role::used(spec, &manifest.outline()).ok().map(with_programs),
        None => Some(manifest.whole()),
    };
    let selected = manifest.select(&selection, &needed)?;
    for kept in &selected.kept {
        note(format!("{kept}; `--update` takes the version of bundle.toml"));
    }
    if !selected.unneeded.is_empty() {
        let unneeded = selected.unneeded.join(", ");
        note(format!("left out, since this cluster does not need it: {unneeded} (`--all` includes it)"));
    }
    for server in &selected.silent {
        note(format!("{server} does not answer: its files are made from other sources where possible"));
    }
    Ok(selected.manifest)
}

/// The description of the bundle: the file that was named, `bundle.toml` in the folder of `cluster.toml`, or the built-in one.
fn bundle_description(files: &Files, named: Option<&Path>, spec: Option<&Spec>) -> miette::Result<Manifest> {
    let own = files.file.with_file_name("bundle.toml");
    if let Some(path) = named.or_else(|| Some(own.as_path()).filter(|path| path.exists())) {
        return Ok(Manifest::read(path)?);
    }
    let Some(spec) = spec else { return Ok(Manifest::shipped()) };
    let shipped = match &spec.platform {
        Some(platform) => shipped_with_platform(&files.file.with_file_name(&platform.path))?,
        None => Manifest::shipped(),
    };
    // The version of Kubernetes is in `cluster.toml`.
    Ok(shipped.for_kubernetes(spec.kubernetes)?)
}

/// The built-in description, with the images of the platform's archive in the folder `archive`.
fn shipped_with_platform(archive: &Path) -> miette::Result<Manifest> {
    // Only a description that is read from a file gets the images of an archive.
    let archive = std::path::absolute(archive).into_diagnostic()?;
    let mut file = tempfile::NamedTempFile::new().into_diagnostic()?;
    write!(file, "platform = {}\n{}", toml_text(&archive.to_string_lossy()), Manifest::SHIPPED).into_diagnostic()?;
    Ok(Manifest::read(file.path())?)
}
