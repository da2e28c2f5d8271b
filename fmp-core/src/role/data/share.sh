#!/bin/sh
# Mounts the cluster's folder of a shared file system: `mount FOLDER TYPE SOURCE OPTIONS`. `watch` ends when it is no
# longer mounted, `unmount` unmounts it, and `remove` also removes the mount point. `state` says whether the server answers.
#
# While nothing is mounted, `volumes` is a plain file. The kubelet can't create a folder below a file, so pods wait instead of
# writing to this host's disk. `close` only creates this file. This script never deletes anything on the share.
set -u
cd "${FMP_ROOT:-/}" || exit 1
root=${PWD%/}
place=$root/srv/fmp-shared
whole=$root/run/fmp-share
note=$root/var/lib/fmp/share

# The kernel's list is read, because looking at the folder would hang while its server does not answer.
is_mounted() { awk -v place="$1" '$5 == place { found = 1 } END { exit !found }' /proc/self/mountinfo; }

# Running pods have their own mounts of the share, and keep them.
detach() {
    while is_mounted "$1"; do
        umount --lazy --no-canonicalize --internal-only "$1" || exit 1
    done
}

fail() {
    echo "$*" >&2
    exit 1
}

unmount() {
    detach "$place"
    detach "$whole"
    [ ! -d "$whole" ] || rmdir "$whole"
}

close() {
    unmount
    mkdir -p "$place" || exit 1
    [ ! -d "$place/volumes" ] || fail "$place/volumes is a folder on this host's disk, and the share would hide it: move it away"
    [ ! -f "$place/volumes" ] || return 0
    echo 'The shared file system is not mounted here. This file keeps pods from writing to this disk.' >"$place/volumes" &&
        sync "$place/volumes" "$place" || exit 1
}

# A mount point with other content stays.
remove() {
    unmount
    [ ! -f "$place/volumes" ] || rm "$place/volumes" || exit 1
    rmdir "$place" 2>/dev/null || true
}

# identify FOLDER: gives the cluster's folder a random id, unless another node has done so. Renaming a folder onto one with
# content fails, so only one of several nodes succeeds.
identify() {
    [ ! -d "$1/identity" ] || return 0
    read -r random </proc/sys/kernel/random/uuid
    mkdir -p "$1/.$random" && mkdir -p -m 0700 "$1/volumes" && echo "$random" >"$1/.$random/id" && sync "$1/.$random/id" ||
        fail "root can't write to $source: export it writable, with no_root_squash"
    mv -T "$1/.$random" "$1/identity" 2>/dev/null || { rm "$1/.$random/id" && rmdir "$1/.$random"; }
}

# The whole share is mounted at another place first, so that pods never see a wrong one.
open() {
    folder=$whole/$1 source=$3
    close
    mkdir -p -m 0700 "$whole" && mount -t "$2" -o "$4" -- "$source" "$whole" || exit 1
    is_mounted "$whole" || fail "mount has ended, and $source is not mounted"
    [ -s "$note" ] || identify "$folder"
    id=$(cat "$folder/identity/id" 2>/dev/null)
    if [ -s "$note" ] && [ "$id" != "$(cat "$note")" ]; then
        fail "$source does not have the folder $1 that this host has used before: bring the folder back, or remove $note" \
            "to go on without the earlier files"
    fi
    [ -n "$id" ] && [ -d "$folder/volumes" ] || fail "the folder $1 of $source lacks identity/id or volumes"
    [ -s "$note" ] || { echo "$id" >"$note.new" && sync "$note.new" && mv -f "$note.new" "$note"; } || exit 1
    mount --bind "$folder" "$place" || exit 1
    detach "$whole"
    rmdir "$whole"
}

# The kernel has no cache for the free space, so it asks the server.
state() {
    if timeout -s KILL 5 stat --file-system "$place/identity/id" >/dev/null; then echo answers; else echo fails; fi
}

case $1 in
    mount) shift && open "$@" ;;
    watch) is_mounted "$place" && exec findmnt --poll=umount --first-only --nocanonicalize --mountpoint "$place" ;;
    state) ! is_mounted "$place" || state ;;
    unmount) unmount ;;
    close) close ;;
    remove) remove ;;
esac
