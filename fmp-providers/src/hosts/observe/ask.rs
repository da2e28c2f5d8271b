//! Builds the script that observes a host: the questions as shell variables, then the probe.

use std::{collections::BTreeSet, fmt::Write as _};

use fmp_core::{
    paths,
    profile::Directories,
    resource::Holding,
    role::{RESOLVER, ROOT_FACTS},
};
use fmp_exec::provider::HostQuestions;

use super::{facts::sysctl_path, health};
use crate::{
    hosts::{DISK, FOREIGN, REDACT, SUM, UPDATES},
    transport::quote,
};

/// The probe. Its text is the same for all clusters.
const PROBE: &str = include_str!("probe.sh");

/// The shell functions for the additional questions of `fmp check` and `fmp doctor`.
const HEALTH: &str = include_str!("health.sh");

/// The names of other Kubernetes installers, each with a file or folder by which the probe recognises the installer.
const INSTALLERS: [(&str, &str); 13] = [
    ("docker", "./var/lib/docker"),
    ("docker", "./usr/bin/dockerd"),
    ("k0s", "./etc/k0s"),
    ("k0s", "./var/lib/k0s"),
    ("k3s", "./etc/rancher/k3s"),
    ("k3s", "./var/lib/rancher/k3s"),
    ("k3s", "./usr/local/bin/k3s"),
    ("kubeadm", "./etc/kubernetes/manifests/*.yaml"),
    ("kubeadm", "./etc/systemd/system/kubelet.service.d/10-kubeadm.conf"),
    ("kubeadm", "./usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf"),
    ("microk8s", "./var/snap/microk8s"),
    ("rke2", "./etc/rancher/rke2"),
    ("rke2", "./var/lib/rancher/rke2"),
];

/// The paths to observe on one host, grouped by what the probe may read.
#[derive(Debug, Default)]
pub(super) struct Paths {
    /// Small files without secrets. The probe reads the digest of each file, and also the text if the digest is not the wanted
    /// one.
    pub(super) files: BTreeSet<String>,
    /// Programs. The probe reads the digest of each program and caches it.
    pub(super) programs: BTreeSet<String>,
    /// Files with a certificate. Their paths are also in `files`.
    pub(super) certificates: BTreeSet<String>,
    /// Those of these files that have the certificates of all trusted authorities.
    pub(super) trusted: BTreeSet<String>,
    /// Private keys. The probe finds out only whether each key exists.
    pub(super) keys: BTreeSet<String>,
    /// Shared secrets. The probe finds out whether each secret exists, and computes a keyed digest.
    pub(super) secrets: BTreeSet<String>,
}

impl Paths {
    /// Collects the paths from the questions for one host.
    pub(super) fn of(ask: &HostQuestions) -> Self {
        let owned = |paths: &mut dyn Iterator<Item = &str>| paths.map(str::to_owned).collect::<BTreeSet<_>>();
        let authorities = ask.trust.iter().filter_map(|what| what.certificate_path());
        let trusted = owned(&mut ask.trust.iter().filter_map(|what| match what {
            Holding::Trusted(trusted) => Some(trusted.path()),
            _ => None,
        }));
        let mut certificates = owned(&mut ask.certificates.iter().map(|path| &**path).chain(authorities));
        certificates.extend(trusted.iter().cloned());
        let public = ask.trust.iter().filter_map(|what| what.public_path());
        let mut files = owned(&mut ask.files.keys().map(|path| &**path).chain(public));
        files.extend(certificates.iter().cloned());
        Self {
            files,
            certificates,
            trusted,
            programs: owned(&mut ask.programs.iter().map(|path| &**path)),
            keys: owned(&mut ask.keys.iter().map(|path| &**path)),
            secrets: owned(&mut ask.trust.iter().filter_map(|what| what.private_path())),
        }
    }

    /// Whether the probe reads the content of `path`. A path that is only in the ledger is not read, because the file may be a
    /// secret.
    pub(super) fn are_read(&self, path: &str) -> bool {
        self.files.contains(path) || self.programs.contains(path)
    }

    /// Returns all paths of all groups.
    pub(super) fn all(&self) -> impl Iterator<Item = &str> {
        let sets = [&self.files, &self.programs, &self.keys, &self.secrets];
        sets.into_iter().flatten().map(String::as_str)
    }
}

/// Returns the complete script for one host. `nonce` is the key for digests of secrets. With `deep`, the probe reads all programs
/// instead of using cached digests.
pub(super) fn script(ask: &HostQuestions, directories: &Directories, nonce: &str, deep: bool) -> String {
    let paths = Paths::of(ask);
    let mut script = String::with_capacity(PROBE.len() + (16 << 10));
    let mut list = |name: &str, words: &mut dyn Iterator<Item = String>| {
        let words: Vec<String> = words.collect();
        // Writing to a String can't fail.
        let _ = writeln!(script, "{name}={}", quote(&words.join("\n")));
    };
    let mut below = |name: &str, set: &BTreeSet<String>| list(name, &mut set.iter().map(|path| format!(".{path}")));
    below("files", &paths.files);
    below("programs", &paths.programs);
    below("certificates", &paths.certificates);
    below("keys", &paths.keys);
    below("secrets", &paths.secrets);
    list("wanted", &mut ask.files.iter().map(|(path, digest)| format!("{}  .{path}", digest.hex())));
    list("units", &mut ask.units.iter().map(ToString::to_string));
    list("sysctls", &mut ask.sysctls.iter().map(|name| sysctl_path(name)));
    list("modules", &mut ask.modules.iter().cloned());
    list("programs_wanted", &mut ask.programs_wanted.iter().cloned());
    let ports: Vec<String> = ask.ports.iter().map(|port| format!("{port:04X}")).collect();
    list("ports", &mut std::iter::once(ports.join("|")));
    list("installers", &mut std::iter::once(installers()));
    list("ctr", &mut std::iter::once(ctr(&paths)));
    list("etcd_data", &mut std::iter::once(format!(".{}", directories.etcd)));
    list("containerd_data", &mut std::iter::once(format!(".{}", directories.containerd)));
    let volume = ask.volume.as_ref();
    list("volume_disk", &mut volume.into_iter().map(|volume| volume.disk.to_string()));
    let group = volume.and_then(|volume| volume.group.as_ref());
    list("volume_group", &mut group.into_iter().map(|group| group.name.to_string()));
    list("volume_group_disks", &mut group.into_iter().flat_map(|group| &group.disks).map(ToString::to_string));
    list("volume_filesystem", &mut volume.into_iter().map(|volume| volume.filesystem.to_string()));
    list("volume_directories", &mut volume.into_iter().flat_map(|volume| &volume.directories).map(ToString::to_string));
    list("packages", &mut ask.packages.iter().map(ToString::to_string));
    health::ask(ask.health.as_ref(), &mut list);
    list("nonce", &mut std::iter::once(nonce.to_owned()));
    list("deep", &mut std::iter::once(u8::from(deep).to_string()));
    let lists_updates = ask.files.contains_key(paths::UPDATES);
    list("updates", &mut std::iter::once(u8::from(lists_updates).to_string()));
    if lists_updates {
        script.push_str(UPDATES);
    }
    script.push_str(FOREIGN);
    script.push_str(REDACT);
    script.push_str(SUM);
    if volume.is_some() {
        script.push_str(DISK);
    }
    if ask.health.is_some() {
        script.push_str(RESOLVER);
        script.push_str(ROOT_FACTS);
        script.push_str(HEALTH);
    }
    script.push_str(PROBE);
    script
}

/// Returns the value of `$installers` for the shell function `other_installers`.
pub(crate) fn installers() -> String {
    let lines: Vec<String> = INSTALLERS.iter().map(|(name, path)| format!("{name} {path}")).collect();
    lines.join("\n")
}

/// Returns the path of `ctr`, the client of containerd. If the questions name no `ctr`, the path is the link that FMP installs
/// for people.
fn ctr(paths: &Paths) -> String {
    let asked = paths.programs.iter().find(|path| path.ends_with("/ctr"));
    asked.map_or_else(|| "./usr/local/bin/ctr".to_owned(), |path| format!(".{path}"))
}
