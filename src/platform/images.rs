//! Compares the images that a folder brings with those that its manifests name.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use fmp_bundle::path_without_dots;
use fmp_bundle::saved::{Image, PLATFORM};
use fmp_core::resource::{ImageName, full_reference};

use super::{Decisions, NameOfImage, Report, argument, listed, pods::Needs};

/// The number of digits with which Docker prints the ID of an image.
const ID_DIGITS: usize = 12;

/// The images for the archive, by their full references.
pub(super) fn choose(
    saved: Vec<Image>,
    needs: &Needs,
    decisions: &Decisions,
    report: &mut Report,
) -> BTreeMap<String, Image> {
    let (mut saved, others): (Vec<_>, Vec<_>) = saved.into_iter().partition(|image| image.platform == PLATFORM);
    for Image { source, platform, .. } in &others {
        report.notes.push(format!("left out, since nodes run {PLATFORM}: an image for {platform} in {source}"));
    }
    rename(&mut saved, &decisions.image_names, report);
    let mut chosen: BTreeMap<String, Image> = BTreeMap::new();
    for image in &saved {
        if image.names.is_empty() && !saved.iter().any(|other| other.id == image.id && !other.names.is_empty()) {
            let answer = format!("--image {}=REFERENCE", selector(&saved, image));
            report
                .ask(format!("What is the name of the image in {}? It was saved without one.", image.source), [answer]);
        }
        // Each name costs a copy in the archive.
        let is_used = |name: &String| needs.images.contains_key(name);
        for name in image.names.iter().filter(|name| is_used(name) || !image.names.iter().any(is_used)) {
            let first = chosen.entry(name.clone()).or_insert_with(|| image.clone());
            if first.id != image.id {
                let skips = [&first.source, &image.source].map(|source| format!("--skip {}", argument(source)));
                report.ask(
                    format!("Which image is {name}? Those in {} and {} differ.", first.source, image.source),
                    skips,
                );
            }
        }
    }
    report_missing(&saved, &chosen, needs, decisions, report);
    let unused: Vec<&String> = chosen.keys().filter(|name| !needs.images.contains_key(*name)).collect();
    if !unused.is_empty() {
        report
            .notes
            .push(format!("no manifest names these images, so no node gets them beforehand: {}", listed(unused)));
    }
    for name in needs.always_pulled.iter().filter(|name| chosen.contains_key(*name)) {
        report.notes.push(format!(
            "pods ask a registry for {name} at each start, because of `imagePullPolicy` or the tag `latest`; \
             without its registry they need `[images] source = \"storage\"`"
        ));
    }
    chosen
}

/// Replaces the names of images by those that a person has given.
fn rename(saved: &mut [Image], names: &[NameOfImage], report: &mut Report) {
    let mut renamed = BTreeSet::new();
    for NameOfImage { image: wanted, reference } in names {
        let is_meant = |image: &Image| {
            let digits = wanted.strip_prefix("sha256:").unwrap_or(wanted);
            Path::new(&image.source) == path_without_dots(Path::new(wanted))
                || digits.len() >= ID_DIGITS && image.id.hex().starts_with(digits)
        };
        let ids: BTreeSet<_> = saved.iter().filter(|image| is_meant(image)).map(|image| image.id).collect();
        if ids.len() != 1 {
            let what = format!("`--image` names {wanted}, which stands for {} images instead of one.", ids.len());
            let candidates = saved.iter().filter(|image| ids.is_empty() || ids.contains(&image.id));
            report.ask(what, candidates.map(|image| format!("--image {}={reference}", selector(saved, image))));
            continue;
        }
        for (at, image) in saved.iter_mut().enumerate().filter(|(_, image)| is_meant(image)) {
            if renamed.insert(at) {
                image.names.clear();
            }
            image.names.insert(reference.clone());
        }
    }
}

/// How `--image` names an image: by its path, or by its ID if the file has several.
fn selector(saved: &[Image], image: &Image) -> String {
    let is_alone = saved.iter().all(|other| other.source != image.source || other.id == image.id);
    if is_alone { argument(&image.source) } else { image.id.hex()[..ID_DIGITS].to_owned() }
}

fn report_missing(
    saved: &[Image],
    chosen: &BTreeMap<String, Image>,
    needs: &Needs,
    decisions: &Decisions,
    report: &mut Report,
) {
    let pulled: BTreeSet<String> = decisions.pulled.iter().map(|name| full_reference(name)).collect();
    for name in pulled.iter().filter(|name| !needs.images.contains_key(*name)) {
        report.ask(format!("`--pull` names {name}, which no manifest names."), []);
    }
    for (name, users) in needs.images.iter().filter(|(name, _)| !chosen.contains_key(*name)) {
        let what = format!("No file has the image {name}. It is used by {}.", listed(users));
        let pull = format!("--pull {}", argument(name));
        if !name.contains('@') && ImageName::parse(name).is_none() {
            report.lacks(format!("{name} is not the name of an image. Correct it in {}.", listed(users)), []);
        } else if needs.never_pulled.contains(name) {
            report.lacks(format!("{what} Its pods have `imagePullPolicy: Never`."), renamings(saved, needs, name));
        } else if pulled.contains(name) {
            report.notes.push(format!("nodes will pull {name} from its registry"));
        } else if name.contains('@') {
            report.lacks(format!("{what} An archive holds images only by their tags, not by digests."), [pull]);
        } else {
            report.lacks(what, renamings(saved, needs, name).chain([pull]));
        }
    }
}

/// The flags that would give the name `missing` to an unused image with the same last word in its name.
fn renamings<'a>(saved: &'a [Image], needs: &'a Needs, missing: &'a str) -> impl Iterator<Item = String> + 'a {
    let is_similar = move |image: &&Image| {
        image.names.iter().all(|name| !needs.images.contains_key(name))
            && image.names.iter().any(|name| last_word(name) == last_word(missing))
    };
    saved
        .iter()
        .filter(is_similar)
        .map(move |image| format!("--image {}={}", selector(saved, image), argument(missing)))
}

/// The last part of an image's path: `postgres` for `docker.io/library/postgres:15`.
pub(super) fn last_word(reference: &str) -> &str {
    let last = reference.rsplit('/').next().unwrap_or(reference);
    last.split([':', '@']).next().unwrap_or(last)
}
