//! The first `cluster.toml` for virtual machines on three hypervisors.

use std::fmt::Write as _;

/// A kind of hypervisor on which FMP creates machines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum HypervisorKind {
    /// Hosts with libvirt.
    Libvirt,
    /// A cluster of Proxmox VE.
    Proxmox,
}

const LIBVIRT: &str = r#"kind = "libvirt"
# Each as you would give it to `ssh`, or "local" for this computer.
hosts = ["kvm-1", "kvm-2", "kvm-3"]
storage = "default"
"#;

const PROXMOX: &str = r#"kind = "proxmox"
urls = ["https://pve1:8006", "https://pve2:8006", "https://pve3:8006"]
token = "env:PVE_TOKEN"
ca = "file:pve-root-ca.pem"
storage = "local-lvm"
uploads = "fmp-files"
"#;

const MACHINES: &str = r#"
[environment.vm]
# Download a cloud image, and write here what `sha256sum` prints for it.
image = "file:debian-13-genericcloud-amd64.qcow2"
sha256 = "0000000000000000000000000000000000000000000000000000000000000000"
bridge = "{bridge}"
gateway = "192.0.2.1/24"
# The public keys that may log in. One of them has to be yours.
authorized-keys = "file:~/.ssh/id_ed25519.pub"

# Cloud images lack some packages that nodes need.
[packages]
source = "repository"
"#;

/// Turns the first file for existing machines into one whose machines FMP creates. Each hypervisor gets one main.
pub(super) fn text(for_ssh: &str, kind: HypervisorKind) -> String {
    let (environment, bridge, host) = match kind {
        HypervisorKind::Libvirt => (LIBVIRT, "br0", "kvm-"),
        HypervisorKind::Proxmox => (PROXMOX, "vmbr0", "pve"),
    };
    let (mut text, mut hosts) = (String::new(), (1..=3).cycle());
    for line in for_ssh.lines().take_while(|line| !line.starts_with("# Only needed")) {
        if line == "kind = \"ssh\"" {
            text.push_str(environment);
            text.push_str(&MACHINES.replace("{bridge}", bridge));
            continue;
        }
        _ = writeln!(text, "{}", line.replace("that exist, reached by SSH", "on three hypervisors"));
        if let Some(last) = line.strip_prefix("address = \"192.0.2.") {
            let id = (kind == HypervisorKind::Proxmox).then(|| format!(", id = 2{}", last.trim_end_matches('"')));
            _ = writeln!(text, "vm = {{ host = \"{host}{}\"{} }}", hosts.next().unwrap_or(1), id.unwrap_or_default());
        }
    }
    format!("{}\n", text.trim_end())
}

/// Adapts a file with the stages of the platform. Its vendor does not allow Debian, and the file has a table `[packages]` already.
pub(super) fn for_platform(text: &str) -> String {
    let packages = "# FMP can install the packages that the nodes lack, such as haproxy.\n#[packages]\n#source = \"repository\"\n\n";
    text.replace("debian-13-genericcloud-amd64.qcow2", "ubuntu-24.04-server-cloudimg-amd64.img").replace(packages, "")
}

#[cfg(test)]
mod tests {
    use fmp_core::{profile::Profiles, spec};

    use super::*;
    use crate::init::Purpose;

    #[test]
    fn each_main_has_a_hypervisor_of_its_own() {
        for kind in [HypervisorKind::Libvirt, HypervisorKind::Proxmox] {
            let text = text(&crate::init::text(spec::Environment::Ssh, Purpose::General, None), kind);
            let spec = spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap();
            let mut hosts: Vec<_> = spec.mains().map(|(_, main)| &main.vm.as_ref().unwrap().place.host).collect();
            hosts.dedup();
            assert_eq!((hosts.len(), spec.nodes.len()), (3, 7), "{text}");
        }
    }

    #[test]
    fn the_platform_gets_machines_with_its_sizes_and_a_system_that_it_allows() {
        for kind in [HypervisorKind::Libvirt, HypervisorKind::Proxmox] {
            let folder = tempfile::tempdir().unwrap();
            let files = crate::Files::from(folder.path().join("cluster.toml"));
            crate::init::on_hypervisors(&files, kind, Purpose::Platform).unwrap();
            let text = std::fs::read_to_string(&files.file).unwrap();
            let spec = spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap();
            let disk_gb = spec.nodes["work-1"].vm.as_ref().unwrap().sizes.disk_gb;
            assert_eq!((spec.system_of_new_machines(), disk_gb), (Some("ubuntu-24.04"), 350), "{text}");
            assert_eq!(text.matches("[packages]").count(), 1, "{text}");
        }
    }
}
