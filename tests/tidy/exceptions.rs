//! The places where a rule of `tests/tidy.rs` does not apply, each with its reason.

use super::{HOME, ROOT};

/// A place where a text is allowed that is forbidden in other files.
pub(super) struct Exception {
    pub(super) path: &'static str,
    pub(super) what: &'static str,
    pub(super) why: &'static str,
}

const fn exception(path: &'static str, what: &'static str, why: &'static str) -> Exception {
    Exception { path, what, why }
}

const GUEST: &str = "fmp-providers/src/environment/hypervisor/guest.rs";
const VIRSH: &str = "fmp-providers/src/environment/libvirt/virsh.rs";
const LOCAL_CGROUP: &str = "fmp-providers/src/environment/local/cgroup.rs";
const LOCAL_MACHINE: &str = "fmp-providers/src/environment/local/machine.rs";
const LOCAL_MOUNTS: &str = "fmp-providers/src/environment/local/mounts.rs";
const REAL_MACHINES: &str = "fmp-providers/tests/real_machines.rs";
const REAL_LAB: &str = "tests/real/lab.rs";
const FENCE: &str = "fmp-providers/src/hosts/fence.sh";
const EXTENSIONS: &str = "fmp-providers/src/hosts/apply/scripts/extensions.sh";
const READY: &str = "fmp-providers/src/hosts/ready.sh";
const PACKAGES: &str = "fmp-providers/src/hosts/apply/scripts/packages-install.sh";
const TRIALS: &str = "fmp-providers/src/hosts/trials.sh";
const WATCH: &str = "fmp-providers/src/hosts/watch.sh";
const REAL_HOSTS: &str = "tests/real/hosts.rs";

/// Uses of `sleep` that are allowed, because they are not fixed waits.
pub(super) const SLEEPS: &[Exception] = &[
    exception(
        "fmp-providers/bundle/src/retry.rs",
        "sleep",
        "a server that fails for a moment does not say when it works again; the attempts are limited",
    ),
    exception(
        "fmp-providers/host/src/renew/mod.rs",
        "sleep",
        "the API is asked again until a request is approved or a server has restarted; with a time limit",
    ),
    exception(
        "fmp-providers/s3/src/connection.rs",
        "sleep",
        "a storage does not say when it has less to do; with a time limit",
    ),
    exception("fmp-providers/src/driver/drive.rs", "sleep", "the executor's own clock, which says when to wake it"),
    exception("fmp-providers/src/driver/tests.rs", "sleep", "steps that take a while, in time that is made up"),
    exception("fmp-providers/src/hosts/watch.rs", "sleep", "a wait that was cut off begins again; bounded"),
    exception("fmp-providers/src/hosts/apply/reboot.rs", "sleep", "a booting host gives no signal; with a time limit"),
    exception(GUEST, "sleep", "a booting machine gives no signal; with a time limit"),
    exception(VIRSH, "sleep", "libvirt does not report the end of a copy that another run began; with a time limit"),
    exception("fmp-providers/src/environment/https/mod.rs", "sleep", "BMCs and Proxmox have to be asked; bounded"),
    exception("scripts/lib/libvirt-host.sh", "sleep", "libvirtd does not say when it listens; with a time limit"),
    exception(LOCAL_CGROUP, "sleep", "the kernel does not report that a group is empty; with a time limit"),
    exception(LOCAL_MACHINE, "sleep", "a booting machine gives no signal; with a time limit"),
    exception(LOCAL_MOUNTS, "sleep", "the kernel does not report that a mount is unused; with a time limit"),
    exception(REAL_MACHINES, "sleep", "a machine that reboots is asked again; bounded"),
    exception(REAL_LAB, "sleep", "what comes by itself is looked at again; bounded"),
    exception("src/cmd/status.rs", "sleep", "hosts don't report changes, so `--watch` asks them again"),
    exception("src/apply/drive.rs", "sleep", "the cluster is observed again until the API answers; with a time limit"),
    exception("fmp-core/src/role/data/host.sh", "sleep", "a network that comes late tells a shell nothing; bounded"),
    exception("fmp-core/src/role/data/policies.sh", "sleep", "nothing reports that a kernel module was installed"),
    exception("fmp-providers/src/hosts/apply/tests/units.rs", "sleep", "no wait: the test replaces the command"),
    exception("fmp-providers/host/src/policies/mod.rs", "sleep", "an opened queue gives no signal; with a time limit"),
    exception(FENCE, "sleep", "commands of other runs don't report their end; with a time limit"),
    exception(EXTENSIONS, "sleep", "kubectl of Kubernetes 1.29 can't wait for an object to be created; bounded"),
    exception(READY, "sleep", "a server does not say when it is ready; with a time limit"),
    exception(PACKAGES, "sleep", "nothing in a shell waits for a lock of this kind; bounded"),
    exception("fmp-providers/src/hosts/folders.sh", "sleep", "an unused mount gives no signal; with a time limit"),
    exception("fmp-providers/src/hosts/network.sh", "sleep", "an ended process gives no signal; with a time limit"),
    exception(TRIALS, "sleep", "the kernel does not tell a shell when a program listens; with a time limit"),
    exception("fmp-providers/src/hosts/canary.sh", "sleep", "a pod and a Lease are looked at again; with a time limit"),
    exception(WATCH, "sleep", "systemd tells a shell nothing of a unit's state; bounded"),
];

/// Paths that look like paths of a private computer but are not.
pub(super) const PATHS: &[Exception] = &[
    exception("src/init/templates/ssh.toml", HOME, "an example of a key's path"),
    exception("fixtures/ssh-7/cluster.toml", HOME, "an example of a key's path"),
    exception("tests/released/fixtures/ssh-7.toml", HOME, "the same file, as it was in the first release"),
    exception(REAL_MACHINES, HOME, "on a machine that the test makes"),
    exception(REAL_MACHINES, ROOT, "on a machine that the test makes"),
    exception(REAL_HOSTS, HOME, "on a machine that the test makes"),
];
