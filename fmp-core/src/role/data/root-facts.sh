# root_facts: describes what the root file system stands on, in lines `WORD<tab>VALUE`. Sizes are in bytes. Changes nothing, and
# prints nothing for other file systems than ext4 and XFS. It has to run in the root directory.
root_facts() (
    set +f
    unset IFS
    export LC_ALL=C LVM_SUPPRESS_FD_WARNINGS=1
    say() { printf '%s\t%s\n' "$1" "$2"; }

    # partition FOLDER: describes a partition in /sys if no other partition of its disk comes after it.
    partition() {
        [ -e "$1/partition" ] && folder=$(readlink -f "$1") || return 0
        disk=${folder%/*}
        read -r start <"$folder/start" && read -r size <"$folder/size" && read -r whole <"$disk/size" || return 0
        for other in "$disk"/*/partition; do
            # The kernel gives an extended partition two sectors. It would have to grow first.
            [ "$(cat "${other%/*}/start")" -le "$start" ] && [ "$(cat "${other%/*}/size")" -gt 2 ] || return 0
        done
        say partition "/dev/${folder##*/} /dev/${disk##*/} $(cat "$folder/partition") $(((whole - start - size) * 512))"
    }

    # shellcheck disable=SC2046
    set -- $(findmnt --noheadings --raw --output MAJ:MIN,FSTYPE,SOURCE --mountpoint / 2>/dev/null | tail -n 1)
    sys=./sys/dev/block/${1-}
    case ${2-} in ext4 | xfs) [ -e "$sys" ] || return 0 ;; *) return 0 ;; esac
    say filesystem "$2"
    say device "$3"
    [ "$(stat -L -c %d ./var/lib)" = "$(stat -c %d .)" ] || say data elsewhere
    if ! grep -qs '^LVM-' "$sys/dm/uuid"; then
        partition "$sys"
        return
    fi
    # Thin, striped and mirrored volumes, and volumes with snapshots, need other space than they show.
    # shellcheck disable=SC2046
    set -- $(timeout -s KILL 20 lvs --noheadings --nosuffix --units b --options lv_layout,lv_role,lv_full_name,lv_size,vg_free \
        "$3" 2>/dev/null </dev/null)
    [ "$#:${1-}:${2-}" = 5:linear:public ] || return 0
    say volume "$3"
    say volume-bytes "$4"
    say group-free "$5"
    for below in "$sys"/slaves/*; do partition "$below"; done
)
