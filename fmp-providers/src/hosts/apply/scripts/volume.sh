# Functions for all steps of a volume. Arguments: `DISK FILESYSTEM UUID …`.

disk=$1
filesystem=$2
uuid=$3
shift 3
entry=./var/lib/fmp/ledger/volume

# has LINE: whether the ledger's entry for the volume has this line. is WORD VALUE: whether this fact was found on the disk.
has() { [ -s "$entry" ] && grep -qxF -- "$1" "$entry"; }
is() { case $nl$seen$nl in *"$nl$1$tab$2$nl"*) return 0 ;; *) return 1 ;; esac }
# told WORD: prints the first value found for WORD.
told() { printf '%s\n' "$seen" | sed -n "s|^$1$tab||p" | head -n 1; }

# each MANY FUNCTION WORD…: calls FUNCTION for each group of MANY words.
each() {
    many=$1 call=$2
    shift 2
    while [ $# -gt 0 ]; do
        "$call" "$@"
        shift "$many"
    done
}

# device [DISK]: prints the kernel's path of the disk, for programs.
device() { readlink -f ".${1-$disk}"; }

# check: whether the file system is undamaged. make: creates it. grow: extends it to the size of its device.
check() {
    case $filesystem in
        ext4) e2fsck -f -n "$(device)" >/dev/null 2>&1 ;;
        xfs) xfs_repair -n "$(device)" >/dev/null 2>&1 ;;
    esac
}
make() {
    case $filesystem in
        ext4) mkfs.ext4 -q -F -U "$uuid" "$(device)" ;;
        xfs) mkfs.xfs -q -f -m "uuid=$uuid" "$(device)" ;;
    esac >&2 </dev/null
}
grow() {
    case $filesystem in
        ext4) resize2fs "$(device)" ;;
        xfs) xfs_growfs ".$1" ;;
    esac >&2 </dev/null
}

# free_disk DISK BYTES ID [SIGNATURE ID]: returns if the disk has the observed size and id (`- -` if it was not observed) and may be
# formatted. An earlier run of this step may have begun to write this signature with this id. The program fmp-host decides, by the
# rule with which the plan was made. Without the program, the functions below decide.
free_disk() {
    [ -n "$(told device)" ] || stale "$1" "a disk" none
    if [ "$2" != - ]; then
        is bytes "$2" || stale "$1" "$2 bytes" "$(told bytes) bytes"
        is identity "$3" || stale "$1" "the id $3" "$(told identity)"
    fi
    free=$1
    shift 3
    begun=$*
    [ -z "$begun" ] || set -- --begun "$@"
    why=$(printf '%s\n' "$seen" | fmp_host disk "$@" 2>&1 >/dev/null)
    case $? in
        0) return ;;
        4) stale "$free" "a disk that may be formatted" "$why" ;;
        2 | 126 | 127) ;;
        *)
            printf '%s\n' "$why" >&2
            exit 1
            ;;
    esac
    unused "$free"
    # shellcheck disable=SC2086
    if [ -n "$begun" ]; then half_made "$free" $begun; else empty_disk "$free"; fi
}
# unused DISK: returns if this is a whole disk that nothing uses.
unused() {
    for word in trait mounted twin; do
        [ -z "$(told "$word")" ] || stale "$1" "a whole disk that is free" "$word: $(told "$word")"
    done
}
# half_made DISK WHAT ID: returns if the disk has no known content, or only what an earlier run of this step has written.
half_made() {
    for what in $(printf '%s\n' "$seen" | sed -n "s/^signature$tab//p" | tr ' ' _); do
        [ "$what" = "$2" ] && is uuid "$3" || stale "$1" "what an earlier run has written" "$what"
    done
}
# empty_disk DISK: returns if the disk is empty.
empty_disk() {
    [ -z "$(told signature)" ] || stale "$1" "an empty disk" "$(told signature)"
    is blank 1 || stale "$1" "an empty disk" "data in its first or last 16 MiB"
}
# finish: checks the new file system, and marks the volume as finished in the ledger.
finish() {
    sync "$(device)" || exit 1
    seen=$(volume_facts "$disk" '' "$filesystem")
    is uuid "$uuid" || { echo "the new file system is not visible on $disk" >&2; exit 1; }
    printf 'made\n' >>"$entry" && sync "$entry" || exit 1
    answer done
}

# same_volume: ends the script if the ledger has another volume. An entry without a disk, left by a power failure, is ignored.
same_volume() {
    other=$(sed -n 's/^disk //p; s/^uuid //p' "$entry" 2>/dev/null | grep -vxF -e "$disk" -e "$uuid" | tr '\n' ' ')
    [ -z "$other" ] || stale "the volume that FMP has recorded on this host" "$disk $uuid" "$other"
}
# unless_made: returns if the volume was not finished yet.
unless_made() {
    same_volume
    has made || return 0
    is uuid "$uuid" && answer already-done
    stale "$disk" "$uuid" "$(told uuid)"
}
has_begun() { has "disk $disk" && has "uuid $uuid"; }

# made_here: returns if the volume was finished and its disk is present.
made_here() {
    same_volume
    has made || stale "$disk" "a fully created volume" "none"
    is uuid "$uuid" || stale "$disk" "$uuid" "$(told uuid)"
}
# mounted_at DIRECTORY: returns if the volume is mounted there. Sets `size` to the size of the file system.
mounted_at() {
    seen=$(volume_facts "$disk" '' "$filesystem" "$1")
    made_here
    is directory "$1${tab}ours$tab/" || stale "$1" "the volume" "$(told "directory$tab$1" | tr "$tab" ' ')"
    size=$(told filesystem)
    [ -n "$size" ] || { echo "the size of the file system at $1 can't be read" >&2; exit 1; }
}

# note_volume LINES: adds these lines, each after a line break, to the ledger's entry for the volume.
note_volume() {
    (
        IFS=$nl
        # shellcheck disable=SC2086
        note volume volume absent ${1#"$nl"} && keep_notes
    ) || exit 1
}
