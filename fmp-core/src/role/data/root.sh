# grow_root BYTES LEAST: extends the logical volume of the root file system to BYTES, then the file system. If /var/lib is on another
# file system, the root needs no room for data and grows only to LEAST. Takes only free space of the volume group, and never shrinks
# anything. A root file system that can't grow in this way stays as it is.
grow_root() {
    wanted=$1
    facts=$(root_facts)
    fact() { printf '%s\n' "$facts" | awk -F '\t' -v word="$1" '$1 == word { print $2; exit }'; }
    volume=$(fact volume) bytes=$(fact volume-bytes) free=$(fact group-free)
    [ -z "$(fact data)" ] || wanted=$2
    if [ -z "$volume" ]; then
        echo "the root file system is not ext4 or XFS on a plain logical volume, so it stays as it is"
        return
    fi
    if [ "$bytes" -lt "$wanted" ] && [ "$free" -gt 0 ]; then
        [ $((bytes + free)) -ge "$wanted" ] || wanted=$((bytes + free))
        lvextend --quiet --size "$(((wanted + 511) / 512))s" "$volume" </dev/null || return 1
    fi
    # Also without a change above, because an earlier start may have been interrupted here.
    case $(fact filesystem) in
        ext4) resize2fs "$(fact device)" ;;
        xfs) xfs_growfs / ;;
    esac
}

grow_root "$1" "$2"
