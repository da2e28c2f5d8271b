//! Finds the manifests and the saved images in a vendor's folder.

use std::{
    ffi::OsStr,
    fs,
    path::{Path, PathBuf},
};

use fmp_bundle::saved::{Flaw, Image, Saved};
use fmp_core::{
    manifest::ManifestFile,
    platform::{DESCRIPTION, SUMS},
};
use miette::{IntoDiagnostic as _, WrapErr as _, miette};

use super::{Report, argument};
use crate::cluster::text;

/// The files that make their folder an input for Helm or kustomize.
const NOT_RENDERED: [&str; 4] = ["Chart.yaml", "kustomization.yaml", "kustomization.yml", "Kustomization"];

/// The content of a vendor's folder.
#[derive(Default)]
pub(super) struct Content {
    pub(super) manifests: Vec<ManifestFile>,
    pub(super) images: Vec<Image>,
}

struct Reader<'a> {
    root: &'a Path,
    /// The folder for decompressed archives.
    scratch: &'a Path,
    skipped: Vec<PathBuf>,
    content: Content,
    unused: Vec<String>,
    report: &'a mut Report,
}

/// Reads `root` and its subfolders, without hidden files and without the paths in `skipped`.
pub(super) fn read(root: &Path, scratch: &Path, skipped: &[PathBuf], report: &mut Report) -> miette::Result<Content> {
    let absolute = std::path::absolute(root).unwrap_or_else(|_| root.to_owned());
    let skipped: Vec<PathBuf> =
        skipped.iter().map(|path| root.join(path.strip_prefix(&absolute).unwrap_or(path))).collect();
    if let Some(missing) = skipped.iter().find(|path| !path.starts_with(root) || path.symlink_metadata().is_err()) {
        let help = format!("the paths of `--skip` are relative to {}", root.display());
        return Err(miette!(help = help, "{} does not exist in the vendor's folder", missing.display()));
    }
    let mut reader = Reader { root, scratch, skipped, content: Content::default(), unused: Vec::new(), report };
    reader.folder(root)?;
    if !reader.unused.is_empty() {
        reader
            .report
            .notes
            .push(format!("left out, since it is no manifest and no image: {}", reader.unused.join(", ")));
    }
    Ok(reader.content)
}

impl Reader<'_> {
    fn folder(&mut self, folder: &Path) -> miette::Result<()> {
        let entries = || fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<std::io::Result<Vec<_>>>();
        let mut paths = entries().into_diagnostic().wrap_err_with(|| format!("{} can't be read", folder.display()))?;
        paths.sort();
        let is_hidden = |path: &Path| path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."));
        paths.retain(|path| !is_hidden(path) && !self.skipped.contains(path));
        if let Some(input) = paths.iter().find(|path| NOT_RENDERED.iter().any(|name| path.ends_with(name))) {
            let what = format!(
                "{} belongs to a chart or a kustomization. Render it into a file with `helm template` or `kubectl kustomize`.",
                self.name(input)
            );
            let skip = (folder != self.root).then(|| format!("--skip {}", argument(&self.name(folder))));
            self.report.lacks(what, skip);
            return Ok(());
        }
        paths.iter().try_for_each(|path| self.entry(path))
    }

    fn entry(&mut self, path: &Path) -> miette::Result<()> {
        let name = self.name(path);
        let extension = path.extension().and_then(OsStr::to_str).unwrap_or_default().to_ascii_lowercase();
        if Saved::is_folder_of_images(path) {
            self.add_images(&name, Saved::from_folder(path).map(Some));
        } else if path.is_dir() && path.is_symlink() {
            // Links to folders could form a loop.
            self.report.lacks(format!("{name} is a link to a folder. Copy that folder here."), [skip(&name)]);
        } else if [DESCRIPTION, SUMS].iter().all(|file| path.join(file).is_file()) {
            self.report.notes.push(format!("left out, since it is a packed archive: {name}"));
        } else if path.is_dir() {
            self.folder(path)?;
        } else if !path.exists() {
            self.report.lacks(format!("{name} is a link to a file that does not exist."), [skip(&name)]);
        } else if !path.is_file() {
            self.unused.push(name);
        } else if ["yaml", "yml", "json"].contains(&extension.as_str()) {
            self.content.manifests.push(ManifestFile { name: path.display().to_string(), text: text::read(path)? });
        } else if path.file_stem().is_some_and(|stem| is_yaml(Path::new(stem))) && ["gz", "zst"].contains(&&*extension)
        {
            self.report.lacks(format!("{name} is a compressed manifest. Decompress it."), [skip(&name)]);
        } else {
            self.add_images(&name, Saved::from_file(path, self.scratch));
        }
        Ok(())
    }

    fn add_images(&mut self, name: &str, saved: Result<Option<Saved>, Flaw>) {
        if let Some(inside) = saved.iter().flatten().flat_map(Saved::paths).find(|path| is_yaml(path)) {
            let what =
                format!("{name} contains {}, which is not read there. Move it into a plain folder.", inside.display());
            return self.report.lacks(what, [skip(name)]);
        }
        match saved.and_then(|saved| saved.map_or(Ok(Vec::new()), |saved| saved.images(name))) {
            Ok(images) if images.is_empty() => self.unused.push(name.to_owned()),
            Ok(images) => self.content.images.extend(images),
            Err(flaw) => self.report.lacks(format!("{name} {flaw}."), [skip(name)]),
        }
    }

    fn name(&self, path: &Path) -> String {
        path.strip_prefix(self.root).unwrap_or(path).display().to_string()
    }
}

fn skip(name: &str) -> String {
    format!("--skip {}", argument(name))
}

fn is_yaml(path: &Path) -> bool {
    path.extension().is_some_and(|extension| ["yaml", "yml"].iter().any(|own| extension.eq_ignore_ascii_case(own)))
}
