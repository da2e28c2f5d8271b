//! User Mode Linux: a kernel that runs as a program of this computer. It is several times faster than an emulated processor.
//!
//! If the environment variable `FMP_UML` names the folder that `scripts/build-uml` writes, new virtual machines use this kernel.
//! Machines with further disks stay on QEMU, because only there disks have the names of virtio.

use std::{
    env,
    path::{Path, PathBuf},
};

use fmp_core::resource::VirtualMachine;

use super::super::tool::arg;

/// The name of the kernel, in the script's folder and in an image.
pub(super) const KERNEL: &str = "linux.uml";

/// The folder of the kernel's modules, below the script's folder and below the root of a machine.
pub(super) const MODULES: &str = "lib/modules";

/// A drop-in that adds a clock speed to `/proc/cpuinfo`. This kernel reports none, and the kubelet does not start without one.
pub(super) const CLOCK_SPEED: (&str, &str) = (
    "etc/systemd/system/fmp-machine.service.d/clock-speed.conf",
    "[Service]\n\
     ExecStart=/bin/sh -c 'sed \"/^bogomips/i cpu MHz : 1000.0\" /proc/cpuinfo >/run/cpuinfo'\n\
     ExecStart=/bin/mount --bind /run/cpuinfo /proc/cpuinfo\n",
);

/// Returns the folder with the kernel for a new machine, or `None` if the machine runs on QEMU.
pub(super) fn folder_for(vm: &VirtualMachine) -> Option<PathBuf> {
    env::var_os("FMP_UML").filter(|folder| !folder.is_empty() && vm.disks.is_empty()).map(PathBuf::from)
}

/// Returns the command that runs `kernel` (<https://docs.kernel.org/virt/uml/user_mode_linux_howto_v2.html>).
pub(super) fn command(kernel: &Path, disk: &Path, memory_mib: &str, cable: &str, mac: &str) -> Vec<String> {
    let own = [
        arg(kernel).to_owned(),
        format!("mem={memory_mib}M"),
        format!("ubd0={}", arg(disk)),
        format!("eth0=tuntap,{cable},{mac}"),
    ];
    // The first console writes to the machine's log, and there is no other one.
    let plain = ["root=/dev/ubda", "rw", "con=null", "con0=null,fd:1", "uml_dir=.", "net.ifnames=0", "panic=10"];
    own.into_iter().chain(plain.map(str::to_owned)).collect()
}
