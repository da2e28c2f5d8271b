//! Runs virtual machines, which have their own kernel and disks. QEMU runs without acceleration, so that virtual machines work on
//! any computer. [`uml`] is a faster way for tests.
//!
//! This module has only the parts that differ from a container: the image, the disks and the command.
//! [`Machine`](super::machine::Machine) has the parts that both kinds of machines share.

mod disks;
mod image;
mod uml;

use std::{fs, net::Ipv4Addr, path::Path, time::Duration};

use fmp_core::resource::VirtualMachine;

pub(super) use self::{disks::create, image::ensure};
use super::{EnvironmentError, tool::arg};

/// The time limit from the start of a virtual machine until its SSH server answers. The server answers after half a minute on an
/// idle computer and after two minutes on a busy one.
pub(super) const BOOT: Duration = Duration::from_mins(8);

/// The programs that only virtual machines need.
pub(super) const PROGRAMS: &[&str] = &["debugfs", "mkfs.ext4", QEMU];

const QEMU: &str = "qemu-system-x86_64";

/// The number of processors and the memory in MiB, as in the profile `local-vm`. Two emulated processors spend much of their time
/// waiting for each other's locks when the computer is busy.
const CPUS: &str = "1";
const MEMORY: &str = "2048";

/// The oldest model with x86-64-v2. On later ones, programs and the kernel choose instructions that are slower to emulate.
const CPU_MODEL: &str = "Nehalem";

/// The kernel's arguments for an emulated processor.
///
/// - On a busy computer the kernel would take the processor's counter for unreliable, and use a clock that is much slower to read.
/// - QEMU translates code again for each address at which it is mapped. With random addresses it does so for every new process.
/// - With exact timers, the runtime of each busy Go program wakes up thousands of times a second, which uses the whole processor.
/// - The other two save work that test machines don't need.
const FOR_EMULATION: &str = "tsc=reliable norandmaps highres=off mitigations=off init_on_alloc=0";

/// The file in a machine's folder that names another device for the root file system, such as a logical volume.
const ROOT: &str = "root-device";

/// Whether a new machine needs `program`.
pub(super) fn needs(vm: &VirtualMachine, program: &str) -> bool {
    program != QEMU || uml::folder_for(vm).is_none()
}

/// Whether the machine in `folder` is a virtual machine.
pub(super) fn is(folder: &Path) -> bool {
    folder.join(image::LINK).is_symlink()
}

/// Returns the command that runs the virtual machine in `folder`. The command must be started in this folder, because the path of
/// the socket `monitor` must be short. Through this socket root can attach a disk while the machine is running.
pub(super) fn command(folder: &Path, cable: &str, address: Ipv4Addr) -> Result<Vec<String>, EnvironmentError> {
    let image = folder.join(image::LINK);
    // The MAC address must differ between the machines of a network, so it contains the machine's address.
    let [a, b, c, d] = address.octets();
    let mac = format!("02:00:{a:02x}:{b:02x}:{c:02x}:{d:02x}");
    let kernel = image.join(uml::KERNEL);
    if kernel.exists() {
        return Ok(uml::command(&kernel, &disks::path(folder, &disks::system()), MEMORY, cable, &mac));
    }
    let root = fs::read_to_string(folder.join(ROOT)).unwrap_or_else(|_| disks::system().disk());
    let plain = [
        QEMU,
        "-accel",
        "tcg,thread=multi",
        "-cpu",
        CPU_MODEL,
        "-smp",
        CPUS,
        "-m",
        MEMORY,
        "-no-user-config",
        "-nodefaults",
        "-display",
        "none",
        "-serial",
        "stdio",
        "-device",
        "virtio-rng-pci",
    ];
    let own = [
        "-kernel".to_owned(),
        arg(&image.join(image::KERNEL)).to_owned(),
        "-initrd".to_owned(),
        arg(&image.join(image::INITRD)).to_owned(),
        "-append".to_owned(),
        format!("root={} rw console=ttyS0 net.ifnames=0 panic=10 {FOR_EMULATION}", root.trim()),
        "-netdev".to_owned(),
        format!("tap,id=net,ifname={cable},script=no,downscript=no"),
        "-device".to_owned(),
        format!("virtio-net-pci,netdev=net,mac={mac}"),
        "-qmp".to_owned(),
        "unix:monitor,server=on,wait=off".to_owned(),
    ];
    Ok(plain.into_iter().map(str::to_owned).chain(own).chain(disks::arguments(folder)?).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn machines_of_one_network_have_different_hardware_addresses() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(folder.path().join("disks")).unwrap();
        let of = |last| command(folder.path(), "vb-vm-1", Ipv4Addr::new(198, 18, 0, last)).unwrap().join(" ");
        assert!(of(31).contains("mac=02:00:c6:12:00:1f") && of(32).contains("mac=02:00:c6:12:00:20"), "{}", of(31));
        assert!(of(31).contains("ifname=vb-vm-1,script=no"));
    }

    #[test]
    fn a_machine_runs_the_kernel_of_its_image() {
        let folder = tempfile::tempdir().unwrap();
        let kernel = folder.path().join(image::LINK).join(uml::KERNEL);
        fs::create_dir_all(kernel.parent().unwrap()).unwrap();
        fs::write(&kernel, "").unwrap();
        let words = command(folder.path(), "vb-vm-1", Ipv4Addr::new(198, 18, 0, 31)).unwrap();
        assert_eq!(words[0], arg(&kernel));
        assert!(words.contains(&"eth0=tuntap,vb-vm-1,02:00:c6:12:00:1f".to_owned()), "{words:?}");
    }
}
