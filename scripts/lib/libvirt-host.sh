# Sourced in new mount, network and PID namespaces: starts libvirtd and sshd there, with a bridge that leads nowhere.
# Expects an empty folder in $lab. All processes end with the namespace, and the computer's own libvirt is never touched.
# shellcheck shell=bash
: "${lab:?}"

# wait_for COMMAND…: repeats a command until it succeeds, for at most a minute.
wait_for() { timeout 60 bash -c 'until "$@" >/dev/null 2>&1; do sleep 0.2; done' - "$@"; }

for folder in /run /etc/libvirt /var/lib/libvirt /var/log/libvirt /var/cache/libvirt ~root/.ssh; do
    mkdir -p "$folder"
    mount -t tmpfs -o mode=700 tmpfs "$folder"
done
ip link set lo up
ip link add br0 type bridge
ip address add 198.18.0.1/24 dev br0
ip link set br0 up
mount -t sysfs sysfs /sys

# libvirtd looks up this user and group even if QEMU runs as root.
{ cat /etc/passwd && echo 'libvirt-qemu:x:64055:64055::/:/bin/false'; } >"$lab/passwd"
{ cat /etc/group && echo 'libvirt-qemu:x:64055:'; } >"$lab/group"
mount --bind "$lab/passwd" /etc/passwd
mount --bind "$lab/group" /etc/group
printf '%s\n' 'user = "root"' 'group = "root"' 'security_driver = "none"' 'remember_owner = 0' 'namespaces = []' \
    'cgroup_controllers = []' 'stdio_handler = "file"' >/etc/libvirt/qemu.conf
echo 'auth_unix_rw = "none"' >/etc/libvirt/libvirtd.conf
libvirtd >"$lab/libvirtd.log" 2>&1 &
export LIBVIRT_DEFAULT_URI=qemu:///system
wait_for virsh list
mkdir "$lab/default" "$lab/full"
mount -t tmpfs -o size=1m tmpfs "$lab/full"
for pool in default full; do virsh --quiet pool-create-as "$pool" dir --target "$lab/$pool"; done

mkdir /run/sshd
ssh-keygen -q -t ed25519 -N '' -f ~root/.ssh/id_ed25519
ssh-keygen -q -t ed25519 -N '' -f "$lab/host-key"
cp ~root/.ssh/id_ed25519.pub ~root/.ssh/authorized_keys
echo "198.18.0.1 $(cat "$lab/host-key.pub")" >~root/.ssh/known_hosts
"$(command -v sshd)" -f /dev/null -h "$lab/host-key" -o UsePAM=yes -o PasswordAuthentication=no \
    -o KbdInteractiveAuthentication=no -o StrictModes=no
