# Removes everything in the ledger from this host. Arguments: the cluster's id; `adopt` if a person has agreed that the host belongs to
# the cluster although it looks like another one, otherwise `-`; the data folders of etcd, the kubelet and containerd. Nothing else is
# changed, and nothing at all on a host of another cluster. If something can't be unmounted, the units are stopped but no data is removed.

cluster=$1
consent=$2
etcd=$3
kubelet=$4
containerd=$5
kept_by=./var/lib/fmp/ledger

# require_own_host: returns if the host belongs to this cluster. Otherwise ends the script; a host without a ledger is done.
#
# The id alone is not enough: it stays on a main that has left its cluster, and on a copy of a host's disk. Missing entries of the ledger
# are no sign of another owner, because an interrupted removal leaves such a ledger.
require_own_host() {
    found=none
    [ ! -s ./var/lib/fmp/cluster-id ] || read -r found <./var/lib/fmp/cluster-id
    if [ "$found" != "$cluster" ]; then
        [ "$found" != none ] || [ -n "$(ls ./var/lib/fmp/ledger)" ] || answer already-done
        stale "the cluster of this host" "$cluster" "$found"
    fi
    [ "$consent" != adopt ] || return 0
    if [ -s ./var/lib/fmp/machine-id ] && [ -s ./etc/machine-id ]; then
        read -r joined <./var/lib/fmp/machine-id
        read -r found <./etc/machine-id
        [ "$found" = "$joined" ] || stale "the machine id" "$joined" "$found"
    fi
    found=$(IFS=$nl && set -f && other_installers)
    [ -z "$found" ] || stale "other installers" none "$(printf '%s\n' "$found" | head -n 1 | cut -f 2- | tr "$tab" ' ')"
}

# Checked before the lock too: taking the lock writes this run's epoch, which must not happen on a host of another cluster.
require_own_host
lock
require_own_host

# parts WORD [ENTRY]: prints what the ledger, or one of its entries, names with this word. A full disk may have cut the last line of an
# entry, which may now name the path of another file. `read` fails for such a line.
parts() {
    word=$1
    shift
    [ $# -gt 0 ] || set -- "$kept_by"/*
    for listed; do
        [ ! -f "$listed" ] || while IFS= read -r line; do
            case $line in "$word "*) printf '%s\n' "${line#* }" ;; esac
        done <"$listed"
    done
}
of_kind() { grep -lx "kind $1" "$kept_by"/* 2>/dev/null; }
# has_run UNIT: whether FMP has started this unit on the host. The ledger names it before its first start.
has_run() { grep -qsx "unit $1" "$kept_by"/* && ! unit_file_of_others "$1" >/dev/null; }

# remove_empty_folder FOLDER: removes it and its parents, as long as they are empty and belong to FMP.
remove_empty_folder() {
    case $1 in
        ./etc/containerd/certs.d* | ./etc/fmp* | ./etc/kubernetes* | ./etc/systemd/system/*.device.d | ./opt/fmp*) rmdir "$1" 2>/dev/null && remove_empty_folder "${1%/*}" ;;
    esac
}

# mounts_of_program FOLDER NAME…: prints the folders in which a program mounts something. If its data folder is a link, these are only
# the program's own folders: a person may have mounted other things where the link leads.
mounts_of_program() {
    folder=$1
    shift
    [ -L ".$folder" ] || { printf '%s\n' "$folder"; return; }
    for name; do
        for path in ".$folder"/$name; do printf '%s\n' "${path#.}"; done
    done
}

# remove_files_in FOLDER: removes FMP's own files in a data folder. Among them are keys, which must not stay on a volume or behind a link.
remove_files_in() {
    { parts file; parts secret; } | while IFS= read -r path; do
        case $path in "$1"/*) rm -f ".$path" || exit 1 ;; esac
    done || exit 1
}

# remove_data FOLDER: removes the data folder of a program. If another file system is mounted there, a person has chosen this place. Then
# the data stays, as on a volume of FMP.
remove_data() {
    [ -L ".$1" ] || ! is_mount_point "$1" || return 0
    remove_folders "$1"
}

begin
units=
for unit in $(parts unit); do
    unit_file_of_others "$unit" >/dev/null || units="$units $unit"
done
if [ -n "$units" ]; then
    # An orderly stop of an apiserver takes minutes, which is not needed here, so the units are killed.
    # shellcheck disable=SC2086
    systemctl --quiet disable $units && systemctl --no-block stop $units || exit 1
    # shellcheck disable=SC2086
    systemctl kill --signal=KILL $units 2>/dev/null
    # shellcheck disable=SC2086
    systemctl stop $units || exit 1
    # Killed units count as failed; clear that.
    # shellcheck disable=SC2086
    systemctl reset-failed $units 2>/dev/null
fi

# The signal above may have ended this command too. The rules of kube-network-policies would then drop packets until the next boot.
! has_run kube-network-policies.service || [ ! -f ./opt/fmp/libexec/policies.sh ] || sh ./opt/fmp/libexec/policies.sh stopped >/dev/null || exit 1

# Nothing but its timer starts this unit, so the ledger does not name it.
! has_run fmp-backup.timer || systemctl stop fmp-backup.service || exit 1
# It exists only while it stores a backup in a bucket.
systemctl stop fmp-backup-storage.service 2>/dev/null

# From here on, the arguments of the script are the data folders to remove.
set --
busy=
if has_run kubelet.service; then
    set -- "$kubelet"
    busy=$(mounts_of_program "$kubelet" pods plugins)
fi
if has_run containerd.service; then
    set -- "$@" "$containerd" /run/containerd
    busy=$busy$nl$(mounts_of_program "$containerd" 'io.containerd.*' tmpmounts)$nl/run/containerd
    # Pods and their shims continue when containerd stops, by design.
    kill_processes '*/containerd.service/*'
fi
if [ $# -gt 0 ]; then
    kill_processes '*kubepods*'
    unmount_in "$busy" || refuse_mount
    remove_network
fi
for folder in "$kubelet" "$containerd"; do remove_files_in "$folder"; done

# The volume is only unmounted. The data on its disk is kept.
volume=$(parts mount)
if [ -n "$volume" ]; then
    # shellcheck disable=SC2086
    systemctl --quiet disable $volume && systemctl stop $volume || exit 1
    rmdir ./srv/fmp 2>/dev/null
fi

# A shared file system is only unmounted, too.
[ ! -f ./opt/fmp/libexec/share.sh ] || sh ./opt/fmp/libexec/share.sh remove || exit 1

# On a work node it may wait for its certificates for hours, and would write them after the host has left the cluster.
[ ! -e ./etc/systemd/system/fmp-renew.service ] || systemctl stop fmp-renew.service || exit 1
# Both services count as failed if they were stopped while they worked, or if the API did not answer the last time.
systemctl reset-failed fmp-renew.service fmp-backup.service 2>/dev/null

# Data folders are removed only if the ledger has the program that uses them: otherwise another program may use the folder.
[ -z "$(of_kind stored-image)" ] || remove_data /var/lib/fmp-registry
[ -z "$(of_kind etcd-member)" ] || unit_file_of_others etcd.service >/dev/null ||
    remove_folders "$etcd/member" "$etcd/.before" "$etcd/.restored"
for folder; do remove_data "$folder"; done
! has_run kubelet.service || rm -f ./etc/systemd/logind.conf.d/99-kubelet.conf

# Units write these files by themselves at each start.
rm -f ./etc/fmp/haproxy-ca.crt ./etc/fmp/keepalived-link.conf ./var/lib/systemd/timers/stamp-fmp-backup.timer

# Programs and units are removed before the files that they read.
for kind in image stored-image etcd-member unit volume certificate file artifact trust; do
    for entry in $(of_kind "$kind"); do
        for path in $(parts file "$entry" && parts program "$entry" && parts secret "$entry"); do
            [ "$path" != /var/lib/fmp/cluster-id ] || continue
            rm -f ".$path" || exit 1
            # A run that was killed may have left temporary files with keys or credentials.
            sweep ".${path%/*}"
            remove_empty_folder ".${path%/*}"
        done
        rm -f "$entry"
    done
done
systemctl daemon-reload
remove_folders /run/fmp/stamp
rm -f ./run/fmp/etcd-permit.env ./run/fmp/updates
# Earlier releases of FMP left kubectl's cache of this cluster's API. Caches of other clusters are kept.
cache=./root/.kube/cache
for folder in "$cache"/discovery/127.0.0.1_*; do remove_folders "${folder#.}"; done
rmdir "$cache/discovery" 2>/dev/null && remove_folders "${cache#.}/http" && rmdir "$cache" ./root/.kube 2>/dev/null
# The epoch is kept, so that commands of older runs are still refused. Encrypted backups stay: they may be the last copy of the cluster.
rm -f ./var/lib/fmp/backups/.*.unfinished
for path in ./var/lib/fmp/* ./var/lib/fmp/.[!.]*; do
    case $path in
        */epoch | */cluster-id | */backups | *.tar.age) continue ;;
    esac
    # A person may have mounted something here, or may keep backups in a folder of another name.
    if ! is_mount_point "${path#.}" && [ -z "$(mounts_in "${path#.}")$(find "$path" -name '*.tar.age' 2>/dev/null)" ]; then
        remove_folders "${path#.}"
    fi
done
# The cluster's id is removed last: without it, an interrupted removal could not be continued.
rm -f ./var/lib/fmp/cluster-id || exit 1
answer done
