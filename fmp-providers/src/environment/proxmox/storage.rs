//! The storage for uploads, which holds the image and the seeds.

use fmp_core::{Digest, Secret};
use reqwest::{
    Method,
    header::{CONTENT_TYPE, HeaderMap, HeaderValue},
    multipart::{Form, Part},
};
use serde::Deserialize;

use super::api::Calls;
use crate::environment::hypervisor::{HypervisorError, Image, ImageFile, Vm};

/// The kinds of content that the storage has to allow.
pub(super) const IMAGE: &str = "import";
pub(super) const SEED: &str = "iso";

/// The storage for uploads, as one member sees it.
#[derive(Debug)]
pub(super) struct Uploads<'a> {
    calls: Calls<'a>,
    host: &'a str,
    storage: &'a str,
}

#[derive(Debug, Deserialize)]
struct Volume {
    volid: String,
    size: Option<u64>,
}

impl<'a> Uploads<'a> {
    pub(super) fn new(calls: Calls<'a>, host: &'a str, storage: &'a str) -> Self {
        Self { calls: calls.filling(storage), host, storage }
    }

    pub(super) async fn store_image(&self, image: &Image) -> Result<(), HypervisorError> {
        let stored = self.find(IMAGE, &image_volume(self.storage, image)).await?;
        match (stored, image.open().await) {
            // Proxmox copies an upload directly to its final name, so a crash leaves a part of it.
            (Some(stored), Ok(local)) if stored.size.is_none_or(|size| size >= local.bytes) => Ok(()),
            (_, Ok(ImageFile { file, bytes })) => {
                self.upload(IMAGE, image.file_name(), Part::stream_with_length(file, bytes), image.sha256()).await
            }
            (Some(_), Err(_)) => Ok(()),
            (None, Err(error)) => Err(error),
        }
    }

    /// Stores the seed of a machine in place of an earlier one, and returns its volume.
    pub(super) async fn store_seed(&self, vm: &Vm, iso: &Secret) -> Result<String, HypervisorError> {
        self.upload(SEED, seed_name(vm), Part::bytes(iso.expose().to_vec()), Digest::of(iso.expose())).await?;
        Ok(self.seed_volume(vm))
    }

    pub(super) async fn delete_seed(&self, vm: &Vm) -> Result<(), HypervisorError> {
        let Some(Volume { volid, .. }) = self.find(SEED, &self.seed_volume(vm)).await? else { return Ok(()) };
        let path = ["nodes", self.host, "storage", self.storage, "content", &volid];
        self.calls.change(Method::DELETE, &path, &Vec::new()).await.map(drop)
    }

    async fn find(&self, content: &str, volume: &str) -> Result<Option<Volume>, HypervisorError> {
        let path = ["nodes", self.host, "storage", self.storage, "content"];
        let volumes: Vec<Volume> = self.calls.get(&path, &[("content", content)]).await?;
        Ok(volumes.into_iter().find(|stored| stored.volid == volume))
    }

    /// Proxmox's parser of forms needs exactly this order, a type for the file, and the length of the request.
    async fn upload(
        &self,
        content: &'static str,
        name: String,
        file: Part,
        sha256: Digest,
    ) -> Result<(), HypervisorError> {
        let binary = HeaderMap::from_iter([(CONTENT_TYPE, HeaderValue::from_static("application/octet-stream"))]);
        let form = Form::new()
            .text("content", content)
            .text("checksum-algorithm", "sha256")
            .text("checksum", sha256.hex())
            .part("filename", file.file_name(name).headers(binary));
        self.calls.upload(&["nodes", self.host, "storage", self.storage, "upload"], form).await
    }

    fn seed_volume(&self, vm: &Vm) -> String {
        format!("{}:{SEED}/{}", self.storage, seed_name(vm))
    }
}

pub(super) fn image_volume(storage: &str, image: &Image) -> String {
    format!("{storage}:{IMAGE}/{}", image.file_name())
}

/// The UUID tells apart the machines of Proxmox clusters that share a storage.
fn seed_name(vm: &Vm) -> String {
    format!("fmp-seed-{}.iso", vm.uuid)
}
