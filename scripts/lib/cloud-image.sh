# Builds a small cloud image from Debian's packages: bash scripts/lib/cloud-image.sh FILE
#
# Like Debian's own images it has the cloud kernel and an unchanged cloud-init, and lacks the packages that nodes need. Its
# cloud-init reads only NoCloud seeds. Needs root, debootstrap, GRUB for BIOS, mkfs.ext4, qemu-img and sfdisk.
# shellcheck shell=bash
set -euo pipefail
image=$1
folder=$image.partial
root=$folder/root
# debootstrap does not find python3-cffi-backend by itself, which cloud-init needs under a virtual name.
packages=(ca-certificates cloud-guest-utils cloud-init dbus e2fsprogs fdisk ifupdown initramfs-tools iproute2 kmod
    linux-image-cloud-amd64 openssh-server procps python3-cffi-backend sudo systemd systemd-sysv udev)
# The reasons for these arguments are in fmp-providers/src/environment/local/vm/mod.rs.
for_emulation='tsc=reliable norandmaps highres=off mitigations=off init_on_alloc=0'

# The mounts of a build end with its mount namespace, also if it is killed.
[[ ${2:-} == unshared ]] || exec unshare --mount bash "$0" "$image" unshared
rm -rf "$folder"
mkdir -p "$root"
debootstrap --variant=minbase --include="$(IFS=, && echo "${packages[*]}")" bookworm "$root"

echo 'LABEL=root / ext4 defaults 0 1' >"$root/etc/fstab"
echo 'datasource_list: [NoCloud]' >"$root/etc/cloud/cloud.cfg.d/99-only-nocloud.cfg"
: >"$root/etc/machine-id"
rm -f "$root"/etc/ssh/ssh_host_* "$root"/var/lib/dbus/machine-id "$root"/var/cache/apt/archives/*.deb "$root"/var/lib/apt/lists/*_*
# The machines reach no repository and no name server.
: >"$root/etc/apt/sources.list"
: >"$root/etc/resolv.conf"
# An emulated processor has no fast AES instructions.
echo 'Ciphers chacha20-poly1305@openssh.com' >"$root/etc/ssh/sshd_config.d/emulated.conf"
systemctl --quiet --root "$root" mask apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer \
    e2scrub_reap.service fstrim.timer getty@tty1.service getty-static.service serial-getty@ttyS0.service

disk=$folder/disk.raw
truncate --size 2G "$disk"
echo 'start=2048, bootable' | sfdisk --quiet "$disk"
mkfs.ext4 -q -F -L root -d "$root" -E offset=1048576 "$disk" 2047M
# GRUB begins in the first sector, and goes on in the gap before the partition.
printf '%s\n' "linux (hd0,msdos1)/vmlinuz root=LABEL=root rw console=ttyS0 quiet $for_emulation" \
    'initrd (hd0,msdos1)/initrd.img' boot >"$folder/grub.cfg"
grub-mkimage -O i386-pc -p '(hd0,msdos1)/boot' -c "$folder/grub.cfg" -o "$folder/core.img" biosdisk boot ext2 linux part_msdos
dd if=/usr/lib/grub/i386-pc/boot.img of="$disk" bs=440 count=1 conv=notrunc status=none
dd if="$folder/core.img" of="$disk" bs=512 seek=1 conv=notrunc status=none
qemu-img convert -O qcow2 "$disk" "$folder/disk.qcow2"
mv "$folder/disk.qcow2" "$image"
rm -rf --one-file-system "$folder"
