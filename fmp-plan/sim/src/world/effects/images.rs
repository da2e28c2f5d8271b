//! The effect of steps that import, pull and store container images.

use fmp_core::{
    Digest, NodeName,
    resource::ImageName,
    role::paths::{self, key, unit::REGISTRY},
};
use fmp_exec::{Applied, Failure, FailureKind};
use fmp_plan::action::Before;

use super::{
    files::{is_in_state, state_text},
    stale,
};
use crate::world::{World, api::CONTAINERD, files::Content, host::Host, later, never};

/// The file mode of files that every user may read.
const PUBLIC_FILE_MODE: u32 = 0o644;

impl World {
    /// Imports an image from an archive. If the plan does not know the manifest's digest, any existing image with this name is
    /// accepted. If there is none, the archive's digest stands for the manifest's.
    pub(crate) fn import_image(
        &mut self,
        node: &NodeName,
        reference: &str,
        archive: Digest,
        manifest: Option<Digest>,
    ) -> Result<Applied, Failure> {
        let held = || self.hosts.get(node)?.images.get(reference).copied();
        let manifest = manifest.or_else(held).unwrap_or(archive);
        self.add_image(node, reference, manifest, |_| Ok(()))
    }

    /// Pulls an image. This works only if an image storage answers in the node's part of the network and has the wanted
    /// manifest under the image's tag.
    pub(crate) fn pull_image(
        &mut self,
        node: &NodeName,
        reference: &str,
        manifest: Digest,
    ) -> Result<Applied, Failure> {
        self.add_image(node, reference, manifest, |world| {
            let of = |name: ImageName| paths::stored_image(&name.repository(), &name.tag);
            let path = ImageName::parse(reference).map(of).unwrap_or_default();
            let part = world.hosts.get(node).map(|host| host.part);
            let tag = Digest::of(manifest.to_string());
            let gives = |host: &Host| {
                let is_tagged = host.files.get(&path).is_some_and(|file| file.digest() == Some(tag));
                host.answers(REGISTRY) && Some(host.part) == part && is_tagged
            };
            if world.hosts.values().any(gives) {
                return Ok(());
            }
            let what = format!("neither the image storage nor its own registry gives {node} {reference}");
            Err(later(FailureKind::Other(what)))
        })
    }

    fn add_image(
        &mut self,
        node: &NodeName,
        reference: &str,
        manifest: Digest,
        comes: impl FnOnce(&Self) -> Result<(), Failure>,
    ) -> Result<Applied, Failure> {
        let host = self.running(node)?;
        if !host.runs(CONTAINERD) {
            return Err(later(FailureKind::Other(format!("containerd does not run on {node}"))));
        }
        if host.images.get(reference) == Some(&manifest) {
            host.note(key::image(reference), "image", |_| "absent".to_owned());
            return Ok(Applied::AlreadyDone);
        }
        if host.full {
            let path = "/var/lib/containerd".to_owned();
            return Err(never(FailureKind::NoRoom { host: node.to_string(), path, needed: 1 << 20 }));
        }
        host.note(key::image(reference), "image", |_| "absent".to_owned());
        comes(self)?;
        self.running(node)?.images.insert(reference.to_owned(), manifest);
        Ok(Applied::Done)
    }

    pub(crate) fn store_image(
        &mut self,
        node: &NodeName,
        reference: &str,
        manifest: Digest,
        (path, before): (&str, Before),
    ) -> Result<Applied, Failure> {
        let host = self.running(node)?;
        let found = host.files.get(path);
        if is_in_state(found, Before::Digest(Digest::of(manifest.to_string()))) {
            return Ok(Applied::AlreadyDone);
        }
        if !is_in_state(found, before) {
            return Ok(stale(format!("{node}: {path}"), state_text(before), host.previous(path)));
        }
        if host.full {
            return Err(never(FailureKind::NoRoom { host: node.to_string(), path: path.to_owned(), needed: 1 << 20 }));
        }
        host.note(key::stored_image(reference), "stored-image", |host| host.previous(path));
        self.put(node.as_str(), path, Content::Text(manifest.to_string().into()), PUBLIC_FILE_MODE);
        Ok(Applied::Done)
    }
}
