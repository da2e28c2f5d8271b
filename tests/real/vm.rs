//! Tests a virtual machine as an additional work node, with its own kernel and its own disks. The test creates and extends
//! volumes on real disks, and checks which disks FMP refuses.

use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    os::unix::net::UnixStream,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use fmp::providers::environment::local::missing_for_vms;

use crate::{
    image::PORT,
    lab::{EVENT_TIMEOUT, Lab, VM, WORKS, cluster, cluster_file, fixture, wait_for},
    runner::say,
    workload,
};

/// The time limit for a run that creates the whole cluster, including the image of virtual machines.
pub(crate) const BRING_UP: Duration = Duration::from_mins(25);

/// The beginning of each disk's path. The last letter of the disk's serial number follows.
const DISK: &str = "/dev/disk/by-id/virtio-vm1-";

/// The serial number of the disk that the test attaches later. The disk is small, so that computing its digest takes little time.
const SPARE_DISK: &str = "vm1-c";
const SPARE_BYTES: u64 = 96 << 20;

pub(crate) fn run(lab: &Lab) {
    assert_eq!(missing_for_vms(), Vec::<&str>::new(), "missing here; scripts/full installs it");
    let site = Site::new(lab);
    let began = Instant::now();
    lab.fmp_within(&site.file, &["apply", "--yes"], BRING_UP).exits(0).says(&["in sync after"]);
    say(&format!("  one apply: in sync after {:.1} s", began.elapsed().as_secs_f64()));
    site.check_boot_without_manual_steps();
    site.check_pods_answer();
    lab.fmp_for(&site.file, &["check"]).exits(0);
    lab.is_in_sync_for(&site.file, &["plan"]);
    lab.fmp_for(&site.file, &["apply", "--yes"]).exits(0).says(&["in sync: nothing to do"]);
    site.attach_disk();
    site.check_used_disks_are_refused();
    site.check_volume_grows();
    site.check_reboot(&file(lab, "vm-spare.toml", &["a", "b", "c"]), "pod/who-vm");
    lab.destroy_for(&site.file);
}

/// Tests the same machine with one disk and without a volume group. The volume must grow with its disk, and must be mounted after
/// a boot.
pub(crate) fn run_with_one_disk(lab: &Lab) {
    assert_eq!(missing_for_vms(), Vec::<&str>::new(), "missing here; scripts/full installs it");
    let whole = fs::read_to_string(file(lab, "vm.toml", &["a"])).expect("it was written");
    let path = lab.path_of("vm-plain.toml");
    let disk = format!("storage.disk = \"{DISK}a\"");
    let text = whole.replace("\"lvm\"", "\"disk\"").replace(&format!("storage.disks = [\"{DISK}a\"]"), &disk);
    assert!(text.contains(&disk), "{text}");
    fs::write(&path, text).expect("the target directory can be written");
    let site = Site { lab, file: path, device: "/dev/vd" };
    lab.fmp_within(&site.file, &["apply", "--yes"], BRING_UP).exits(0).says(&["in sync after"]);
    site.check_all_folders_are_on_the_volume();
    lab.fmp_for(&site.file, &["apply", "--yes"]).exits(0).says(&["in sync: nothing to do"]);
    let first = site.bytes();
    resize(lab, "a", 4);
    site.apply(&site.file, "grow");
    let second = site.bytes();
    assert!(second > first + (900 << 20), "a larger disk: {first}, {second}");
    say(&format!("  the volume grew from {} to {} MiB with its disk", first >> 20, second >> 20));
    site.check_reboot(&site.file, &format!("node/{VM}"));
    site.check_all_folders_are_on_the_volume();
    lab.destroy_for(&site.file);
}

/// The cluster of this test: a main, a work node and the virtual machine.
struct Site<'a> {
    lab: &'a Lab,
    file: PathBuf,
    /// The beginning of the path of the volume's device.
    device: &'static str,
}

impl<'a> Site<'a> {
    fn new(lab: &'a Lab) -> Self {
        Self { lab, file: file(lab, "vm.toml", &["a", "b"]), device: "/dev/mapper/fmp-data" }
    }

    fn sh(&self, script: &str) -> String {
        self.lab.sh(VM, script)
    }

    fn kubectl(&self, args: &[&str]) -> String {
        self.lab.kubectl_for(&self.file, args)
    }

    /// Checks that the node uses features that need its own kernel, and that its data is on the volume.
    fn check_boot_without_manual_steps(&self) {
        let here = fs::read_to_string("/proc/sys/kernel/osrelease").expect("Linux says its version");
        let there = self.sh("uname -r");
        assert_ne!(here, there, "a kernel of its own");
        assert_eq!(self.sh("stat -fc %T /sys/fs/cgroup").trim(), "cgroup2fs");
        assert_eq!(self.sh("tail -n +2 /proc/swaps"), "", "no swap");
        self.sh("grep -qx 'cgroupDriver: systemd' /var/lib/kubelet/config.yaml");
        self.sh("grep -qx 'failSwapOn: true' /var/lib/kubelet/config.yaml");
        self.sh("test $(cat /proc/$(pidof containerd)/oom_score_adj) = -999");
        self.check_all_folders_are_on_the_volume();
        let members = self.sh("pvs --noheadings --options vg_name,pv_size --units m | sort | uniq -c");
        assert!(members.trim().starts_with("2 ") && members.contains(" fmp "), "two disks are one group: {members}");
        let ready = self.kubectl(&["get", "node", VM, "--no-headers"]);
        assert!(ready.contains(" Ready "), "{ready}");
        say(&format!("  {VM}: Linux {}, cgroup v2, volume of two disks; {}", there.trim(), ready.trim()));
    }

    /// Starts a pod on the virtual machine and a pod on another node. Each pod must be able to reach the other.
    fn check_pods_answer(&self) {
        for node in [VM, WORKS[0]] {
            workload::import_test_image(self.lab, node);
        }
        self.lab.kubectl_reading_for(&self.file, &fixture("real/vm.yaml"), &["apply", "-f", "-"]);
        let began = Instant::now();
        self.kubectl(&["wait", "--for=condition=Ready", "--timeout=240s", "pod/who-vm", "pod/who-work"]);
        let address = |pod: &str| self.kubectl(&["get", "pod", pod, "-o", "jsonpath={.status.podIP}"]);
        let (vm, work) = (address("who-vm"), address("who-work"));
        for (from, to, name) in [("who-vm", &work, "who-work"), ("who-work", &vm, "who-vm")] {
            let question = workload::question_of_a_pod(to, PORT);
            let answer = self.kubectl(&["exec", from, "--", "busybox", "sh", "-c", &question]);
            assert!(answer.contains(name), "{from} asked {name}: {answer}");
        }
        for (node, address, name) in [(WORKS[0], &vm, "who-vm"), (VM, &work, "who-work")] {
            let answer = self.lab.sh(node, &workload::question(address, PORT));
            assert!(answer.contains(name), "{node} asked {name}: {answer}");
        }
        let scopes = self.sh("find /sys/fs/cgroup/kubepods.slice -name 'cri-containerd-*.scope' | wc -l");
        assert!(scopes.trim().parse::<u32>().is_ok_and(|scopes| scopes >= 2), "systemd makes pods' groups: {scopes}");
        self.sh("mount -t overlay | grep -q '/var/lib/containerd/io.containerd.snapshotter.v1.overlayfs/'");
        say(&format!(
            "  pods answer across nodes after {:.1} s; systemd's groups, overlayfs",
            began.elapsed().as_secs_f64()
        ));
    }

    /// Attaches another empty disk, as a person would. The disk is also attached at the next boot.
    fn attach_disk(&self) {
        let path = machine().join("disks").join(SPARE_DISK);
        let made = fs::File::create(&path).and_then(|file| file.set_len(SPARE_BYTES));
        made.expect("the machine's folder can be written");
        let (name, path) = (SPARE_DISK, path.display());
        ask_qemu(&[
            format!(
                r#"{{"execute":"blockdev-add","arguments":{{"driver":"raw","node-name":"{name}","file":{{"driver":"file","filename":"{path}"}}}}}}"#
            ),
            format!(
                r#"{{"execute":"device_add","arguments":{{"driver":"virtio-blk-pci","drive":"{name}","serial":"{name}"}}}}"#
            ),
        ]);
        wait_for("the disk is there", EVENT_TIMEOUT, || self.lab.try_sh(VM, &format!("test -b {DISK}c")));
    }

    /// Checks that FMP does not write to a disk that has any content or is in use. Neither `fmp plan` nor `fmp apply` may change
    /// a byte.
    fn check_used_disks_are_refused(&self) {
        let with_spare = file(self.lab, "vm-spare.toml", &["a", "b", "c"]);
        for RefusedContent { what, make, says, undo } in REFUSED_CONTENTS {
            self.sh(&format!("D={DISK}c; {make}; sync; udevadm settle"));
            let before = self.digest();
            // `fmp apply` makes a plan first. If FMP did not refuse the disk, the run would write to it.
            self.lab.fmp_for(&with_spare, &["apply", "--yes"]).exits(3).says(&[says]);
            let after = self.digest();
            assert_eq!(before, after, "{what}: the disk was changed");
            say(&format!("  refused: {what} ({says}); {} before and after", &before[..16]));
            self.sh(&format!("D={DISK}c; {undo}; blkdiscard --force --zeroout $D; sync; udevadm settle"));
        }
        let system = file(self.lab, "vm-system.toml", &["a", "b", "../system"]);
        self.lab.fmp_for(&system, &["apply", "--yes"]).exits(3).says(&["the system runs from it"]);
        say("  refused: the system's disk");
        let text = fs::read_to_string(&self.file).expect("it was written");
        let unstable = self.lab.path_of("vm-unstable.toml");
        fs::write(&unstable, text.replace(&format!("{DISK}b"), "/dev/vdb")).expect("the folder can be written");
        self.lab.fmp_for(&unstable, &["plan"]).exits(1).says(&["can be another disk after a boot"]);
        say("  refused: a name that is another disk's at the next boot");
    }

    /// Returns the digest of the disk's content. The content is read from the disk and not from a cache.
    fn digest(&self) -> String {
        let words = self.sh(&format!("blockdev --flushbufs {DISK}c; sha256sum {DISK}c"));
        words.split_whitespace().next().expect("a digest").to_owned()
    }

    /// Checks that the volume grows while all pods are running: first after `cluster.toml` names another disk, then after a disk
    /// was enlarged.
    fn check_volume_grows(&self) {
        let with_spare = file(self.lab, "vm-spare.toml", &["a", "b", "c"]);
        let first = self.bytes();
        self.apply(&with_spare, "extend");
        let second = self.bytes();
        assert!(second > first, "a disk more: {first}, {second}");
        resize(self.lab, "b", 4);
        self.apply(&with_spare, "grow");
        let third = self.bytes();
        assert!(third > second + (900 << 20), "a larger disk: {second}, {third}");
        say(&format!(
            "  the volume grew from {} to {} by a disk more, to {} MiB by a larger one",
            first >> 20,
            second >> 20,
            third >> 20
        ));
    }

    /// Returns the size of the volume's file system in bytes.
    fn bytes(&self) -> u64 {
        self.sh("findmnt --noheadings --bytes --output SIZE --mountpoint /srv/fmp").trim().parse().expect("a size")
    }

    fn apply(&self, file: &Path, what: &str) {
        let planned = self.lab.fmp_for(file, &["plan"]).exits(2);
        say(&format!(
            "  {what}: {}",
            planned.out.lines().find(|line| line.contains("volume")).unwrap_or_default().trim()
        ));
        self.lab.fmp_for(file, &["apply", "--yes"]).exits(0);
        self.lab.is_in_sync_for(file, &["plan"]);
    }

    /// Cuts the power of the machine and switches it on again. The volume must be mounted before a program writes to its folders,
    /// and the node must become Ready without a run of `fmp`.
    fn check_reboot(&self, file: &Path, besides: &str) {
        self.lab.cut_power(&[VM]);
        let began = Instant::now();
        self.lab.switch_on(&[VM]);
        let up = began.elapsed();
        wait_for("all is in sync again", BRING_UP, || self.lab.fmp_for(file, &["plan"]).success_or_output());
        self.kubectl(&["wait", "--for=condition=Ready", "--timeout=240s", &format!("node/{VM}"), besides]);
        self.check_folder_is_on_the_volume("/var/lib/kubelet");
        say(&format!(
            "  power cut: SSH after {:.1} s, in sync after {:.1} s",
            up.as_secs_f64(),
            began.elapsed().as_secs_f64()
        ));
    }

    fn check_all_folders_are_on_the_volume(&self) {
        for directory in ["/srv/fmp", "/var/lib/containerd", "/var/lib/kubelet"] {
            self.check_folder_is_on_the_volume(directory);
        }
    }

    fn check_folder_is_on_the_volume(&self, directory: &str) {
        let source = self.sh(&format!("findmnt --noheadings --output SOURCE --mountpoint {directory}"));
        assert!(source.starts_with(self.device), "{directory}: {source}");
    }
}

/// Content of a disk that FMP must refuse, the commands that create and remove this content, and the reason that FMP must name.
struct RefusedContent {
    what: &'static str,
    make: &'static str,
    says: &'static str,
    undo: &'static str,
}

const REFUSED_CONTENTS: &[RefusedContent] = &[
    RefusedContent {
        what: "a partition table",
        // One partition of the type Linux, which begins at sector 2048 and has 4096 sectors.
        make: r"printf '\203' | dd of=$D bs=1 seek=450 conv=notrunc status=none;
            printf '\000\010\000\000\000\020\000\000' | dd of=$D bs=1 seek=454 conv=notrunc status=none;
            printf '\125\252' | dd of=$D bs=1 seek=510 conv=notrunc status=none; blockdev --rereadpt $D",
        says: "it has partitions",
        undo: "dd if=/dev/zero of=$D bs=512 count=1 conv=notrunc status=none; blockdev --rereadpt $D",
    },
    RefusedContent { what: "a file system", make: "mkfs.ext4 -q $D", says: "it holds ext4", undo: ":" },
    RefusedContent {
        what: "a disk of another volume group",
        make: "vgcreate --quiet others $D",
        says: "it holds LVM2_member",
        undo: "vgremove --quiet --force others; pvremove --quiet $D",
    },
    RefusedContent {
        what: "a part of a RAID",
        // The magic number of the RAID superblock, its version, and its position on the disk.
        make: r"printf '\374\116\053\251\001\000\000\000' | dd of=$D bs=1 seek=4096 conv=notrunc status=none;
            printf '\010' | dd of=$D bs=1 seek=4240 conv=notrunc status=none",
        says: "it holds linux_raid_member",
        undo: ":",
    },
    RefusedContent {
        what: "LUKS",
        make: r"printf 'LUKS\272\276\000\001aes' | dd of=$D conv=notrunc status=none",
        says: "it holds crypto_LUKS",
        undo: ":",
    },
    RefusedContent {
        what: "swap in use",
        make: "mkswap --quiet $D >/dev/null; swapon $D",
        says: "it is swapped to",
        undo: "swapoff $D",
    },
    RefusedContent {
        what: "mounted",
        // The file system is mounted read-only. Otherwise the kernel would write to the disk, and its digest would change.
        make: "mkfs.ext4 -q $D; mount -o ro $D /mnt",
        says: "it is mounted at /mnt",
        undo: "umount /mnt",
    },
    RefusedContent {
        what: "unknown data",
        make: "echo something | dd of=$D bs=1 seek=1000000 conv=notrunc status=none",
        says: "its first or last 16 MiB are not empty",
        undo: ":",
    },
];

/// Returns the path of a `cluster.toml` that names these disks of the virtual machine.
fn file(lab: &Lab, name: &str, disks: &[&str]) -> PathBuf {
    let path = |disk: &&str| {
        disk.strip_prefix("../")
            .map_or_else(|| format!("\"{DISK}{disk}\""), |own| format!("\"/dev/disk/by-id/virtio-{own}\""))
    };
    let disks = disks.iter().map(path).collect::<Vec<_>>().join(", ");
    let text = cluster_file("real/vm.toml").replace("\"DISKS\"", &disks);
    let file = lab.path_of(name);
    fs::write(&file, text).expect("the target directory can be written");
    file
}

/// Enlarges a disk, as a person would.
pub(crate) fn resize(lab: &Lab, disk: &str, gib: u64) {
    let bytes = gib << 30;
    ask_qemu(&[format!(r#"{{"execute":"block_resize","arguments":{{"device":"vm1-{disk}","size":{bytes}}}}}"#)]);
    let asks = format!("test $(blockdev --getsize64 {DISK}{disk}) = {bytes}");
    wait_for("the disk has grown", EVENT_TIMEOUT, || lab.try_sh(VM, &asks));
}

/// Returns the folder of the virtual machine.
pub(crate) fn machine() -> PathBuf {
    Path::new("/var/lib/fmp-local").join(cluster()).join("machines").join(VM)
}

/// Sends commands to QEMU ([QMP](https://www.qemu.org/docs/master/interop/qmp-spec.html)). Each command must succeed.
fn ask_qemu(commands: &[String]) {
    let mut monitor = UnixStream::connect(machine().join("monitor")).expect("QEMU listens there");
    let answers = BufReader::new(monitor.try_clone().expect("a socket can be had twice")).lines();
    let mut answers = answers.map(|line| line.expect("QEMU answers")).filter(|line| !line.contains("\"event\""));
    answers.next();
    for command in [r#"{"execute":"qmp_capabilities"}"#].into_iter().chain(commands.iter().map(String::as_str)) {
        writeln!(monitor, "{command}").expect("QEMU reads");
        let answer = answers.next().unwrap_or_default();
        assert!(answer.contains("\"return\""), "{command}: {answer}");
    }
}
