//! Writes the files of an archive, and reads them back as an installation does.

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    fs::{self, File},
    io::{self, BufWriter, Read, Write as _},
    path::Path,
};

use fmp_bundle::saved::{Image, Part};
use fmp_core::{
    Digest,
    platform::{DESCRIPTION, DatabaseSet, SUMS, WebEntrance},
    resource::Object,
};
use miette::{IntoDiagnostic as _, WrapErr as _, miette};
use sha2::{Digest as _, Sha256};

use super::{images::last_word, objects::Described};
use crate::cluster::referenced_files::read_archive;

/// The folder of the objects that don't belong to a database.
const OWN_MANIFESTS: &str = "manifests/platform";

/// The longest name of an image's file. With its prefix and a number it is still short enough for a name in a bundle.
const MAX_STEM: usize = 40;

/// Writes the archive into the new folder `to`. `images` are by their full references.
pub(super) fn archive(to: &Path, described: &Described, images: &BTreeMap<String, Image>) -> miette::Result<()> {
    let files = file_names(images);
    let mut texts = BTreeMap::from([(DESCRIPTION.to_owned(), description(described, &files))]);
    let databases = described.databases.iter().map(|(name, set)| (database_folder(name), &set.objects));
    for (folder, objects) in databases.chain([(OWN_MANIFESTS.to_owned(), &described.objects)]) {
        if !objects.is_empty() {
            let documents = objects.iter().map(|object| format!("---\n{}\n", object.manifest.text.trim_end()));
            texts.insert(format!("{folder}/objects.yaml"), documents.collect());
        }
    }
    let mut sums: BTreeMap<&String, Digest> = texts.iter().map(|(path, text)| (path, Digest::of(text))).collect();
    for (path, reference) in &files {
        let image = &images[*reference];
        let written =
            write_image(&to.join(path), reference, image).and_then(|()| fmp_bundle::digest_of(&to.join(path)));
        sums.insert(path, written.into_diagnostic().wrap_err_with(|| format!("{} can't be packed", image.source))?);
    }
    let sums: String = sums.iter().map(|(path, digest)| format!("{}  {path}\n", digest.hex())).collect();
    for (path, text) in texts.iter().chain([(&SUMS.to_owned(), &sums)]) {
        let written = create(&to.join(path)).and_then(|mut file| file.write_all(text.as_bytes()));
        written.into_diagnostic().wrap_err_with(|| format!("{path} can't be written"))?;
    }
    check(to, described)
}

/// Checks that FMP reads from the archive exactly the objects that were packed.
fn check(archive: &Path, described: &Described) -> miette::Result<()> {
    let read = read_archive(archive, "that was just packed")?;
    let all = |own: &[Object], databases: &BTreeMap<String, DatabaseSet>| -> Vec<Object> {
        own.iter().chain(databases.values().flat_map(|set| &set.objects)).cloned().collect()
    };
    let read = all(&read.objects, &read.databases);
    match all(&described.objects, &described.databases).iter().find(|object| !read.contains(object)) {
        Some(object) => Err(miette!("this is a bug in FMP: {} changes when it is packed", object.key)),
        None => Ok(()),
    }
}

fn create(path: &Path) -> io::Result<File> {
    path.parent().map(fs::create_dir_all).transpose()?;
    File::create_new(path)
}

fn database_folder(name: &str) -> String {
    format!("manifests/databases/{name}")
}

/// The reference of each image by its file. The names have no tags, so the next version of the platform has the same ones.
fn file_names(images: &BTreeMap<String, Image>) -> BTreeMap<String, &String> {
    let mut files = BTreeMap::new();
    for reference in images.keys() {
        let stem: String = last_word(reference).replace(['.', '_'], "-").chars().take(MAX_STEM).collect();
        let stem = stem.trim_end_matches('-');
        let (mut path, mut number) = (format!("images/{stem}.tar"), 1);
        while files.contains_key(&path) {
            number += 1;
            path = format!("images/{stem}-{number}.tar");
        }
        files.insert(path, reference);
    }
    files
}

/// `text` as a string of TOML.
pub(crate) fn toml_text(text: &str) -> String {
    // TOML has the escapes of JSON, and also forbids the character DEL.
    serde_json::Value::from(text).to_string().replace('\u{7f}', "\\u007F")
}

/// The text of `platform.toml`.
fn description(described: &Described, images: &BTreeMap<String, &String>) -> String {
    let Described { title, version, namespace, .. } = described;
    let mut out = String::from("# Written by `fmp platform pack`. To change it, pack again.\nschema = 1\n");
    for (key, value) in [("title", title), ("version", version), ("namespace", namespace)] {
        _ = writeln!(out, "{key} = {}", toml_text(value));
    }
    if !described.objects.is_empty() {
        _ = writeln!(out, "manifests = {}", toml_text(OWN_MANIFESTS));
    }
    if let Some(WebEntrance { service, port }) = &described.entrance {
        _ = writeln!(out, "entrance = {{ service = {}, port = {port} }}", toml_text(service));
    }
    out.push_str("\n[images]\n");
    images.iter().for_each(|(path, reference)| _ = writeln!(out, "{} = {}", toml_text(path), toml_text(reference)));
    for (name, DatabaseSet { kind, workload, service, port, copies, voters, .. }) in &described.databases {
        _ = writeln!(out, "\n[databases.{}]", toml_text(name));
        let manifests = &database_folder(name);
        for (key, value) in [("kind", kind), ("workload", workload), ("manifests", manifests), ("service", service)] {
            _ = writeln!(out, "{key} = {}", toml_text(value));
        }
        _ = writeln!(out, "port = {port}\ncopies = {copies}\nvoters = {voters}");
    }
    for (name, keys) in &described.secrets {
        let keys: Vec<String> = keys.iter().map(|key| toml_text(key)).collect();
        _ = writeln!(out, "\n[secrets.{}]\nkeys = [{}]", toml_text(name), keys.join(", "));
    }
    out
}

/// Writes one image in the form of `docker save`.
fn write_image(path: &Path, reference: &str, image: &Image) -> io::Result<()> {
    let config = format!("{}.json", image.id.hex());
    let layers: Vec<String> = (1..=image.layers.len()).map(|number| format!("layer-{number}.tar")).collect();
    let text = |text: &str| serde_json::Value::from(text);
    let list = format!(
        r#"[{{"Config":{},"RepoTags":[{}],"Layers":{}}}]"#,
        text(&config),
        text(reference),
        serde_json::to_string(&layers)?
    );
    let mut tar = tar::Builder::new(BufWriter::new(create(path)?));
    tar.append_data(&mut header(list.len() as u64), "manifest.json", list.as_bytes())?;
    for (name, part) in [(&config, &image.config)].into_iter().chain(layers.iter().zip(&image.layers)) {
        append_checked(&mut tar, name, part)?;
    }
    tar.into_inner()?.flush()
}

fn append_checked(tar: &mut tar::Builder<BufWriter<File>>, name: &str, part: &Part) -> io::Result<()> {
    let mut reader = Hashing { inner: part.open()?, hasher: Sha256::new() };
    tar.append_data(&mut header(part.size), name, &mut reader)?;
    let found = Digest::from_bytes(reader.hasher.finalize().into());
    match part.digest.filter(|stated| *stated != found) {
        Some(stated) => Err(io::Error::other(format!("its part {} is damaged: copy it again", stated.short()))),
        None => Ok(()),
    }
}

/// The header of a file without an owner and a time, so that equal content gives equal bytes.
fn header(size: u64) -> tar::Header {
    let mut header = tar::Header::new_ustar();
    header.set_mode(0o644);
    header.set_uid(0);
    header.set_gid(0);
    header.set_mtime(0);
    header.set_size(size);
    header
}

/// A reader that computes the digest of all that it has read.
struct Hashing<R> {
    inner: R,
    hasher: Sha256,
}

impl<R: Read> Read for Hashing<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.inner.read(buffer)?;
        self.hasher.update(&buffer[..length]);
        Ok(length)
    }
}
