//! Builds the base file system that all local containers share.
//!
//! debootstrap builds the file system once. The name of its folder contains the digest of the recipe, so a changed recipe leads
//! to a new build. Virtual machines have a separate base file system with a kernel.

use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    time::Duration,
};

use fmp_core::Digest;

use super::{
    EnvironmentError, LockMode,
    error::file,
    lock_file, mounts,
    tool::{self, arg},
};

/// The time limit for debootstrap. debootstrap takes 2 min on a good connection, and up to ten times as long on a bad one.
const BUILD_TIMEOUT: Duration = Duration::from_mins(20);

/// The release of Debian in the base file system.
const DEBIAN_RELEASE: &str = "bookworm";

/// The packages that FMP needs on a host. containerd, CNI and Kubernetes come from the bundle.
pub(super) const PACKAGES: &[&str] = &[
    "ca-certificates",
    "conntrack",
    "dbus",
    "e2fsprogs",
    "ebtables",
    "ethtool",
    "haproxy",
    "iproute2",
    "ipset",
    "iptables",
    "keepalived",
    "kmod",
    "mount",
    "openssh-server",
    "procps",
    "runc",
    "socat",
    "sudo",
    "systemd",
    "systemd-sysv",
    "util-linux",
];

/// The unit that sets a machine's address. In a container the unit also prepares mounts and control groups.
pub(super) const UNIT: &str = "etc/systemd/system/fmp-machine.service";

/// The files that every machine has in addition to Debian's files, each with its path and content.
pub(super) const FILES: &[(&str, &str)] = &[
    // Only the operator's key can be used for logins.
    ("etc/ssh/sshd_config.d/fmp.conf", "PasswordAuthentication no\nUseDNS no\nMaxStartups 100\n"),
    // Both files with the machine id are empty, so that systemd writes a new machine id at the first start. Otherwise systemd
    // would use the id that the D-Bus package may have created.
    ("etc/machine-id", ""),
    ("var/lib/dbus/machine-id", ""),
    ("etc/fstab", ""),
];

/// The units that are masked in containers. Containers must not touch the computer's devices. The cluster has its own haproxy.
/// Nightly maintenance would change a machine from day to day.
const MASKED_UNITS: &[&str] = &[
    "apt-daily-upgrade.timer",
    "apt-daily.timer",
    "console-getty.service",
    "dpkg-db-backup.timer",
    "e2scrub_all.timer",
    "e2scrub_reap.service",
    "fstrim.timer",
    "haproxy.service",
    "systemd-networkd.service",
    "systemd-udev-settle.service",
    "systemd-udev-trigger.service",
    "systemd-udevd-control.socket",
    "systemd-udevd-kernel.socket",
    "systemd-udevd.service",
];

/// Returns the folder of the base file system in `cache`. Builds the base file system if the folder does not exist.
pub(super) async fn ensure(cache: &Path) -> Result<PathBuf, EnvironmentError> {
    let files: Vec<_> = [(UNIT, include_str!("fmp-machine.service"))].iter().chain(FILES).copied().collect();
    let system = System { packages: PACKAGES.to_vec(), masked: MASKED_UNITS.to_vec(), files };
    cached_folder(cache, "base", system.key(), async |partial| {
        tracing::info!(folder = %partial.display(), "building the base file system of local machines; this happens once");
        system.build(partial).await
    })
    .await
}

/// Returns the folder for `name` and for the recipe with the digest `key`. If the folder does not exist, `build` creates its
/// content. After an interrupted build, the next call builds the folder again.
pub(super) async fn cached_folder(
    cache: &Path,
    name: &str,
    key: Digest,
    build: impl AsyncFnOnce(&Path) -> Result<(), EnvironmentError>,
) -> Result<PathBuf, EnvironmentError> {
    let done = cache.join(format!("{name}-{}", key.short()));
    if done.exists() {
        return Ok(done);
    }
    fs::create_dir_all(cache).map_err(file("creating", cache))?;
    let _lock = lock_file(&cache.join(format!("{name}.lock")), LockMode::Alone).await?;
    if !done.exists() {
        let partial = done.with_extension("partial");
        // Remove the files and mounts of a build that was killed.
        mounts::remove(&partial).await?;
        build(&partial).await?;
        fs::rename(&partial, &done).map_err(file("renaming", &partial))?;
    }
    Ok(done)
}

/// The recipe for a Debian file system.
pub(super) struct System {
    /// The names of the packages that are installed in addition to Debian's minimum.
    pub(super) packages: Vec<&'static str>,
    /// The names of the units that are masked.
    pub(super) masked: Vec<&'static str>,
    /// The files that are written into the file system, each with its path and content.
    pub(super) files: Vec<(&'static str, &'static str)>,
}

impl System {
    /// Returns the digest of the recipe. The digest also depends on Debian's release and the computer's architecture.
    pub(super) fn key(&self) -> Digest {
        let lists = [
            self.packages.join(" "),
            self.masked.join(" "),
            DEBIAN_RELEASE.to_owned(),
            std::env::consts::ARCH.to_owned(),
        ];
        let files = self.files.iter().flat_map(|&(path, content)| [path.to_owned(), content.to_owned()]);
        Digest::of(lists.into_iter().chain(files).collect::<Vec<_>>().join("\n"))
    }

    /// Builds the file system in the folder `root`.
    pub(super) async fn build(&self, root: &Path) -> Result<(), EnvironmentError> {
        let include = format!("--include={}", self.packages.join(","));
        tool::run("debootstrap", &["--variant=minbase", &include, DEBIAN_RELEASE, arg(root)], BUILD_TIMEOUT).await?;
        configure(root, &self.files, &self.masked)
    }
}

fn configure(root: &Path, files: &[(&str, &str)], masked: &[&str]) -> Result<(), EnvironmentError> {
    for (path, content) in files {
        let path = root.join(path);
        let folder = path.parent().map_or(Ok(()), fs::create_dir_all);
        folder.and_then(|()| fs::write(&path, content)).map_err(file("writing", &path))?;
    }
    let units = root.join("etc/systemd/system");
    let wanted = units.join("multi-user.target.wants/fmp-machine.service");
    symlink("../fmp-machine.service", &wanted).map_err(file("linking", &wanted))?;
    for unit in masked {
        let path = units.join(unit);
        let _ = fs::remove_file(&path);
        symlink("/dev/null", &path).map_err(file("masking", &path))?;
    }
    // Each machine gets its own SSH host keys. Downloaded packages are not needed after the installation.
    for kind in ["rsa", "ecdsa", "ed25519"] {
        for end in ["", ".pub"] {
            let _ = fs::remove_file(root.join(format!("etc/ssh/ssh_host_{kind}_key{end}")));
        }
    }
    let archives = root.join("var/cache/apt/archives");
    for entry in fs::read_dir(&archives).into_iter().flatten().flatten() {
        let _ = fs::remove_file(entry.path());
    }
    Ok(())
}
