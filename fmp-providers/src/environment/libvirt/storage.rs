//! Images, disks and seeds in the storage pool of one hypervisor.
//!
//! The name of each disk and seed contains the UUID of its machine. So FMP recognises its own files, and a new machine never meets
//! the files of an earlier one.

use fmp_core::{
    Secret,
    resource::{DATA_DISK_SERIAL, MachineRequest},
};

use super::{
    virsh::{CHANGE, COPY, QUESTION, Virsh},
    xml::{self, Volume},
};
use crate::{
    environment::hypervisor::{HypervisorError, Image, ImageFile, SYSTEM_SERIAL, Vm},
    transport::Input,
};

/// The ends of the names of a machine's files.
const SYSTEM: &str = "system.qcow2";
const DATA: &str = "data.qcow2";
const SEED: &str = "seed.iso";

fn name(vm: &Vm, end: &str) -> String {
    format!("{}-{}-{end}", vm.name, vm.uuid)
}

/// Whether FMP has made this file for the machine, which may have been renamed since.
fn is_file_of(vm: &Vm, end: &str, file: &str) -> bool {
    file.ends_with(&format!("-{}-{end}", vm.uuid))
}

impl Virsh {
    /// Uploads the image unless the pool has it. A volume can't be renamed, so only its digest shows that an upload has ended.
    pub(super) async fn store_image(&self, image: &Image) -> Result<(), HypervisorError> {
        let (name, pool) = (image.file_name(), self.pool.as_str());
        let is_complete = async || {
            let digest = self.digest(&["vol-download", "--pool", pool, &name, "/dev/stdout"]).await?;
            Ok::<_, HypervisorError>(digest == image.sha256().hex())
        };
        // libvirt lists a file that another hypervisor has put into a shared folder only after it has read the pool again.
        if !self.files().await?.contains(&name) {
            self.run(COPY, &["pool-refresh", pool]).await?;
        }
        let exists = self.files().await?.contains(&name);
        if !exists || !is_complete().await? {
            let ImageFile { file, bytes } = image.open().await?;
            if exists {
                self.delete_file(&name).await?;
            }
            self.upload(&name, bytes, Input::Reader(Box::new(file))).await?;
            if !is_complete().await? {
                self.delete_file(&name).await?;
                return Err(self.failed("uploading the image", "the copy has another SHA-256".to_owned()));
            }
        }
        // libvirt finds out the format of a file only when it reads the pool again.
        if self.volume(&name).await?.format.as_deref() != Some("qcow2") {
            self.run(COPY, &["pool-refresh", pool]).await?;
        }
        Ok(())
    }

    /// Makes the disks that a machine lacks. A disk is attached only when it is complete. So a file that is not attached has never
    /// been used, and may be the rest of an interrupted copy.
    pub(super) async fn add_disks(
        &self,
        vm: &Vm,
        request: &MachineRequest,
        image: &Image,
    ) -> Result<(), HypervisorError> {
        let (domain, pool) = (self.domain(vm).await?, self.pool.as_str());
        if domain.disk(SYSTEM_SERIAL).is_none() {
            let (name, bytes) = (name(vm, SYSTEM), request.sizes.disk_bytes().to_string());
            self.delete_files(vm, SYSTEM).await?;
            self.run(COPY, &["vol-clone", "--pool", pool, &image.file_name(), &name]).await?;
            self.run(CHANGE, &["vol-resize", "--pool", pool, &name, &bytes]).await?;
            self.attach(vm, &name, "vda", SYSTEM_SERIAL).await?;
        }
        if let Some(bytes) = request.sizes.data_bytes().filter(|_| domain.disk(DATA_DISK_SERIAL).is_none()) {
            let name = name(vm, DATA);
            self.delete_files(vm, DATA).await?;
            self.run(CHANGE, &["vol-create-as", pool, &name, &bytes.to_string(), "--format", "qcow2"]).await?;
            self.attach(vm, &name, "vdb", DATA_DISK_SERIAL).await?;
        }
        Ok(())
    }

    async fn attach(&self, vm: &Vm, name: &str, target: &str, serial: &str) -> Result<(), HypervisorError> {
        let disk = xml::disk(&self.volume(name).await?.path, target, serial);
        self.feed(CHANGE, &["attach-device", &vm.uuid, "/dev/stdin", "--config"], disk.as_str().into()).await
    }

    pub(super) async fn insert_seed(&self, vm: &Vm, iso: &Secret) -> Result<(), HypervisorError> {
        self.remove_seed(vm).await?;
        let name = name(vm, SEED);
        self.upload(&name, iso.expose().len() as u64, iso.clone().into()).await?;
        self.update_device(vm, &xml::drive(Some(&self.volume(&name).await?.path))).await
    }

    pub(super) async fn remove_seed(&self, vm: &Vm) -> Result<(), HypervisorError> {
        let inserted = self.attached_files(vm, SEED).await?;
        if !inserted.is_empty() {
            self.update_device(vm, &xml::drive(None)).await?;
        }
        self.delete_paths(&inserted).await?;
        self.delete_files(vm, SEED).await
    }

    pub(super) async fn update_device(&self, vm: &Vm, device: &str) -> Result<(), HypervisorError> {
        let words =
            [&["update-device", &vm.uuid, "/dev/stdin", "--force"][..], self.both_definitions(vm).await?].concat();
        self.feed(CHANGE, &words, device.into()).await
    }

    /// Deletes the disks that FMP has made for a machine. Disks that a person or a storage driver has attached stay.
    pub(super) async fn delete_disks(&self, vm: &Vm) -> Result<(), HypervisorError> {
        for end in [SYSTEM, DATA] {
            self.delete_paths(&self.attached_files(vm, end).await?).await?;
            self.delete_files(vm, end).await?;
        }
        Ok(())
    }

    /// Returns the paths of FMP's files in a machine. They may be in another pool than `cluster.toml` names now.
    async fn attached_files(&self, vm: &Vm, end: &str) -> Result<Vec<String>, HypervisorError> {
        let paths = self.domain(vm).await?.disks.into_iter().filter_map(|disk| disk.path);
        Ok(paths.filter(|path| is_file_of(vm, end, path)).collect())
    }

    async fn delete_paths(&self, paths: &[String]) -> Result<(), HypervisorError> {
        for path in paths {
            match self.run(COPY, &["vol-delete", "--vol", path]).await {
                Err(HypervisorError::Failed { said, .. }) if said.contains("Storage volume not found") => {}
                deleted => _ = deleted?,
            }
        }
        Ok(())
    }

    async fn delete_files(&self, vm: &Vm, end: &str) -> Result<(), HypervisorError> {
        for file in self.files().await?.iter().filter(|file| is_file_of(vm, end, file)) {
            self.delete_file(file).await?;
        }
        Ok(())
    }

    async fn delete_file(&self, name: &str) -> Result<(), HypervisorError> {
        self.run(COPY, &["vol-delete", "--pool", &self.pool, name]).await.map(drop)
    }

    /// Creates a file that only its owner can read, and deletes it again if `content` does not arrive.
    async fn upload(&self, name: &str, bytes: u64, content: Input) -> Result<(), HypervisorError> {
        let pool = self.pool.as_str();
        // With all its space allocated, a file that does not fit fails before its upload, and with a clear message.
        self.run(COPY, &["vol-create-as", pool, name, &bytes.to_string(), "--format", "raw"]).await?;
        let uploaded = self.feed(COPY, &["vol-upload", "--pool", pool, name, "/dev/stdin"], content).await;
        if uploaded.is_err() {
            // The first error says more, and the next run deletes the file if this fails.
            _ = self.delete_file(name).await;
        }
        uploaded
    }

    /// Returns the first word of each name in the pool. FMP's own names have only one.
    async fn files(&self) -> Result<Vec<String>, HypervisorError> {
        let list = self.run(CHANGE, &["vol-list", "--pool", &self.pool]).await?;
        Ok(list.lines().filter_map(|line| line.split_whitespace().next()).map(str::to_owned).collect())
    }

    async fn volume(&self, name: &str) -> Result<Volume, HypervisorError> {
        let text = self.run(QUESTION, &["vol-dumpxml", "--pool", &self.pool, name]).await?;
        let volume = xml::volumes(&text).and_then(|mut all| all.pop().ok_or_else(|| "the answer is empty".to_owned()));
        volume.map_err(|why| self.failed("`virsh vol-dumpxml`", why))
    }
}
