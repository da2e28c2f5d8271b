//! Builds the image of all virtual machines: a file system, a kernel and its initial RAM disk.
//!
//! The image is built once for each recipe, like the base file system of containers.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use fmp_core::{Digest, resource::VirtualMachine};

use super::{
    super::{
        EnvironmentError,
        base::{self, System},
        error::file,
        mounts,
        tool::{self, arg},
    },
    uml,
};

/// The name of the link in a machine's folder. The link leads to the image from which the machine was created.
pub(super) const LINK: &str = "image";

/// The names of the files in the image's folder: the system disk, the kernel, and the initial RAM disk with the disk's driver.
pub(super) const DISK: &str = "system.raw";
pub(super) const KERNEL: &str = "vmlinuz";
pub(super) const INITRD: &str = "initrd.img";

/// The packages of the kernel that QEMU starts.
const KERNEL_PACKAGES: &[&str] = &["initramfs-tools", "linux-image-cloud-amd64"];

/// The packages that virtual machines have in addition to the packages of containers: device management, and programs for volumes
/// and for NFS.
const PACKAGES: &[&str] = &["lvm2", "nfs-common", "nfs-kernel-server", "udev", "xfsprogs"];

/// The units that are masked in virtual machines. Nightly maintenance would change a machine from day to day. The cluster has its
/// own haproxy. The console is not used for logins. A machine is an NFS server only after a person has unmasked that unit.
const MASKED_UNITS: &[&str] = &[
    "apt-daily-upgrade.timer",
    "apt-daily.timer",
    "dpkg-db-backup.timer",
    "e2scrub_all.timer",
    "e2scrub_reap.service",
    "fstrim.timer",
    "getty@tty1.service",
    "haproxy.service",
    "nfs-server.service",
    "serial-getty@ttyS0.service",
    "systemd-networkd.service",
];

/// The SSH server's ciphers, the fastest first. An emulated processor has no fast AES instructions, so `ChaCha20` is twice as
/// fast as AES-GCM there.
const CIPHERS: (&str, &str) =
    ("etc/ssh/sshd_config.d/emulated.conf", "Ciphers chacha20-poly1305@openssh.com,aes128-ctr,aes256-ctr\n");

/// The size of the system disk. The disk has programs and logs, and also container images if the node has no other disks. Parts
/// of the disk that were never written use no space.
const SYSTEM_DISK_SIZE: &str = "8G";

/// The time limit for creating the file system. Creating it takes a minute on a slow disk.
const FORMAT_TIMEOUT: Duration = Duration::from_mins(10);

/// Returns the folder of the image for `vm` in `cache`. Builds the image if the folder does not exist.
pub(in super::super) async fn ensure(cache: &Path, vm: &VirtualMachine) -> Result<PathBuf, EnvironmentError> {
    let uml = uml::folder_for(vm);
    let own = [(base::UNIT, include_str!("fmp-machine.service")), CIPHERS];
    let kernel_packages = KERNEL_PACKAGES.iter().filter(|_| uml.is_none());
    let system = System {
        packages: base::PACKAGES.iter().chain(kernel_packages).chain(PACKAGES).copied().collect(),
        masked: MASKED_UNITS.to_vec(),
        files: own.iter().chain(base::FILES).copied().chain(uml.as_ref().map(|_| uml::CLOCK_SPEED)).collect(),
    };
    let mut key = system.key();
    if let Some(kernel) = uml.as_ref().map(|folder| folder.join(uml::KERNEL)) {
        key = Digest::of(format!("{key} {}", fmp_bundle::digest_of(&kernel).map_err(file("reading", &kernel))?));
    }
    base::cached_folder(cache, "vm", key, async |partial| {
        tracing::info!(folder = %partial.display(), "building the image of virtual machines; this happens once");
        build(&system, uml.as_deref(), partial).await
    })
    .await
}

async fn build(system: &System, uml: Option<&Path>, folder: &Path) -> Result<(), EnvironmentError> {
    let root = folder.join("root");
    fs::create_dir_all(&root).map_err(file("creating", &root))?;
    system.build(&root).await?;
    let copy =
        |from: &Path, name| fs::copy(from.join(name), folder.join(name)).map_err(file("copying", from.join(name)));
    if let Some(uml) = uml {
        copy(uml, uml::KERNEL)?;
        let [from, to] = [uml, &root].map(|folder| folder.join(uml::MODULES));
        tool::run("cp", &["--recursive", "--no-target-directory", arg(&from), arg(&to)], FORMAT_TIMEOUT).await?;
    } else {
        // Both names are Debian's links to the newest kernel and its initial RAM disk.
        copy(&root, KERNEL)?;
        copy(&root, INITRD)?;
    }
    // Each machine gets its own version of these files. debugfs can only write a file that does not exist in the image.
    for path in ["etc/hostname", "etc/hosts", "etc/resolv.conf"] {
        let _ = fs::remove_file(root.join(path));
    }
    // debugfs creates no folders, so all folders for the machine's files must exist in the image.
    let ssh = root.join("root/.ssh");
    fs::create_dir_all(&ssh).map_err(file("creating", ssh))?;
    let disk = folder.join(DISK);
    tool::run("mkfs.ext4", &["-q", "-F", "-d", arg(&root), arg(&disk), SYSTEM_DISK_SIZE], FORMAT_TIMEOUT).await?;
    mounts::remove(&root).await
}
