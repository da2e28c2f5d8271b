//! Tests a virtual machine with one large disk and a small root file system on LVM, as installers of Linux leave it.

use std::{fs, net::Ipv4Addr, path::PathBuf, time::Instant};

use crate::{
    lab::{EVENT_TIMEOUT, Lab, VM, cluster_file, wait_for},
    runner::say,
    vm::{BRING_UP, machine, resize},
};

/// Installs a copy of the system on the disk `vm1-a`. The disk gets one partition of 3 GiB from sector 2048 on, with the volume
/// group `os`. Besides the root, the group has a logical volume with data of others.
const INSTALL: &str = r"D=/dev/disk/by-id/virtio-vm1-a
printf '\216\000\000\000\000\010\000\000\000\000\140\000' | dd of=$D bs=1 seek=450 conv=notrunc status=none
printf '\125\252' | dd of=$D bs=1 seek=510 conv=notrunc status=none
blockdev --rereadpt $D || true; udevadm settle
vgcreate --quiet os $D-part1; lvcreate --quiet --size 2g --name root os; lvcreate --quiet --size 8m --name others os
head -c 8M /dev/urandom >/dev/os/others
mkfs.ext4 -q /dev/os/root; mount /dev/os/root /mnt
systemd-run --quiet --unit copy sh -c 'cp -ax /. /mnt && umount /mnt && touch /run/copied'";

/// Extends the partition to 7 GiB, as `growpart` does, which the machine does not have.
const GROW_PARTITION: &str = r"D=/dev/disk/by-id/virtio-vm1-a
printf '\000\000\340\000' | dd of=$D bs=1 seek=458 conv=notrunc,fsync status=none
resizepart $D 1 14680064; udevadm settle; pvresize --quiet $D-part1";

/// Prints what FMP must not change: the other logical volume, and the first superblock of the earlier system disk.
const DATA_OF_OTHERS: &str = "sha256sum </dev/os/others; head -c 1M /dev/disk/by-id/virtio-system | sha256sum";

pub(crate) fn run(lab: &Lab) {
    install_on_lvm(lab);
    let (plain, growing) = (file(lab, "root.toml", ""), file(lab, "root-growing.toml", "storage.grow-root = true"));
    let (before, others) = (root_bytes(lab), lab.sh(VM, DATA_OF_OTHERS));
    let commands = ["growpart /dev/vd", "`pvresize /dev/vd", "`lvextend --resizefs --size 4g os/root`"];
    lab.fmp_for(&growing, &["apply", "--yes"]).exits(1).says(&commands);
    say("  a full volume group: refused, with the commands for its partition");
    lab.sh(VM, GROW_PARTITION);
    lab.fmp_for(&plain, &["apply", "--yes"]).exits(1).says(&["write `grow-root = true` under [nodes.vm-1.storage]"]);
    assert_eq!(root_bytes(lab), before, "the root grew without `grow-root`");
    say("  free space in the group: refused without `grow-root`");

    let began = Instant::now();
    lab.fmp_within(&growing, &["apply", "--yes"], BRING_UP).exits(0).says(&["in sync after"]);
    let (after, seconds) = (root_bytes(lab), began.elapsed().as_secs_f64());
    say(&format!("  the root grew from {before} to {after} bytes; in sync after {seconds:.1} s"));
    assert!((3_600_000_000..4_000_000_000).contains(&after), "the profile requires 4 GB, and the rest stays free");
    let checked = lab.fmp_for(&growing, &["check"]).exits(0);
    assert!(!checked.out.contains("root file system has"), "{}", checked.out);
    lab.sh(VM, "systemctl restart fmp-root.service");
    assert_eq!(root_bytes(lab), after, "a second start changed the size");
    lab.is_in_sync_for(&growing, &["plan"]);

    for (disk, why) in [("system", "it holds ext4"), ("vm1-a", "the system runs from it")] {
        let keys = format!(
            "storage.grow-root = true\nstorage.disk = \"/dev/disk/by-id/virtio-{disk}\"\n[storage]\nkind = \"disk\""
        );
        lab.fmp_for(&file(lab, "root-disk.toml", &keys), &["apply", "--yes"]).exits(3).says(&[why]);
        say(&format!("  refused as a disk for data: {disk} ({why})"));
    }
    assert_eq!(lab.sh(VM, DATA_OF_OTHERS), others);
    lab.destroy_for(&growing);
}

/// Creates the virtual machine, and lets it boot from a logical volume of 2 GiB on a disk of 8 GiB.
fn install_on_lvm(lab: &Lab) {
    lab.create_vm(VM, Ipv4Addr::new(198, 18, 0, 31), &["vm1-a"]);
    resize(lab, "a", 8);
    lab.sh(VM, INSTALL);
    wait_for("the system is copied", EVENT_TIMEOUT, || lab.try_sh(VM, "test -e /run/copied && sync"));
    lab.cut_power(&[VM]);
    fs::write(machine().join("root-device"), "/dev/mapper/os-root").expect("the machine's folder can be written");
    lab.switch_on(&[VM]);
    let source = wait_for("the machine answers", EVENT_TIMEOUT, || lab.try_sh(VM, "findmnt -no SOURCE /"));
    assert_eq!(source.trim(), "/dev/mapper/os-root");
}

fn root_bytes(lab: &Lab) -> u64 {
    lab.sh(VM, "findmnt --noheadings --bytes --output SIZE --mountpoint /").trim().parse().expect("a size")
}

/// Writes a `cluster.toml` in which the virtual machine has these further `keys`.
fn file(lab: &Lab, name: &str, keys: &str) -> PathBuf {
    let path = lab.path_of(name);
    fs::write(&path, format!("{}{keys}\n", cluster_file("real/root.toml"))).expect("the folder can be written");
    path
}
