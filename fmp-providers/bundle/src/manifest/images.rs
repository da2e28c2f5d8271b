//! Adds images that `bundle.toml` does not list, such as those of charts. Each image is a release that comes from its registry.

use fmp_core::{
    Digest,
    bundle::{ArtifactName, Kind, Lock},
    resource::ImageName,
};

use super::{Download, Manifest, Release, Source};

impl Manifest {
    /// The references of the images in `lock` that came from [`add_images`](Self::add_images).
    pub fn added_images(lock: &Lock) -> impl Iterator<Item = String> {
        lock.entries().filter_map(|entry| match &entry.kind {
            Kind::Image(reference) if release(reference)?.name == entry.name => Some(reference.clone()),
            _ => None,
        })
    }

    /// Adds a release for each of these images that the manifest lacks. Returns the references that can't be in a bundle, because they
    /// name a digest or are malformed.
    pub fn add_images(&mut self, references: impl IntoIterator<Item = String>) -> Vec<String> {
        let mut left_out = Vec::new();
        for reference in references {
            match release(&reference) {
                Some(new) if self.releases.iter().any(|own| own.kind == new.kind) => {}
                Some(new) => {
                    self.added.insert(new.name.clone());
                    self.releases.push(new);
                }
                None => left_out.push(reference),
            }
        }
        left_out
    }
}

/// The release of an image. Its name has a part of the reference's digest, because two images may differ only in their registry or tag.
fn release(reference: &str) -> Option<Release> {
    let image = ImageName::parse(reference)?;
    let last = image.path.rsplit('/').next()?.replace(['.', '_'], "-");
    let name: ArtifactName = format!("image-{last}-{}", Digest::of(reference).short()).parse().ok()?;
    let download = Download { url: format!("oci://{reference}"), member: None, sha256: None, sums: None };
    Some(Release {
        name: name.clone(),
        version: image.tag.to_string(),
        kind: Kind::Image(reference.into()),
        artifacts: vec![name.clone()],
        sources: vec![Source::Url([(name, download)].into())],
    })
}

#[cfg(test)]
mod tests {
    use fmp_core::KubeVersion;

    use super::*;

    #[test]
    fn images_are_added_once_and_stay_with_other_versions() {
        let mut manifest = Manifest::shipped();
        let before = manifest.releases.len();
        let pinned = "example.org/a@sha256:00";
        let images = ["example.org/a:v1", "example.org/a:v1", "example.org/a:v2", "fmp.local/busybox:1.35.0", pinned];
        assert_eq!(manifest.add_images(images.map(str::to_owned)), [pinned]);
        assert_eq!(manifest.releases.len(), before + 2);
        let outline = manifest.for_kubernetes(KubeVersion::NEWEST).unwrap().outline();
        assert_eq!(Manifest::added_images(&outline).filter(|image| image.starts_with("example.org/a:v")).count(), 2);
    }
}
