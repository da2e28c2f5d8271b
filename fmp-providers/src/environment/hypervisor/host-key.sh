# Replaces the temporary SSH host key of a new machine. Each of the two tasks can be repeated, also after a power cut.
#
#   generate   waits for cloud-init, generates the lasting key, and prints its public part
#   switch     makes sshd use the lasting key, and removes all copies of the temporary one
# shellcheck shell=sh
set -eu
lasting=/etc/ssh/fmp_lasting_key
used=/etc/ssh/ssh_host_ed25519_key

case $1 in
generate)
    # The status also reports failures that don't matter to a node, such as a package mirror that can't be reached.
    cloud-init status --wait >/dev/null 2>&1 || true
    if [ ! -e "$lasting" ]; then
        rm -f "$lasting.new" "$lasting.new.pub"
        ssh-keygen -q -t ed25519 -N '' -C '' -f "$lasting.new"
        rm "$lasting.new.pub"
        sync
        mv "$lasting.new" "$lasting"
    fi
    sync
    ssh-keygen -y -f "$lasting"
    ;;
switch)
    # Without its seed, cloud-init would take the machine for a new one, and replace its keys and its network settings.
    : >/etc/cloud/cloud-init.disabled
    sync
    [ ! -e "$lasting" ] || mv "$lasting" "$used"
    ssh-keygen -y -f "$used" >"$used.pub"
    chmod 644 "$used.pub"
    ! command -v restorecon >/dev/null || restorecon "$used" "$used.pub"
    rm -rf /var/lib/cloud/instance /var/lib/cloud/instances /run/cloud-init/*.json
    sync
    systemctl restart sshd.service 2>/dev/null || systemctl restart ssh.service
    ;;
esac
