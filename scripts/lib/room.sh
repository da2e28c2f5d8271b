# Checks the free disk space before a run begins. Running out of space later would leave an incomplete cluster and no log.
#
# The figures are for a run without caches, in GB and rounded up. Existing files are subtracted.

# written [machines]: prints `GB PLACE` for each place that a run writes to.
written() {
    # Every test file is a separate program, and the linter compiles every crate again.
    echo "5 $target"
    [[ ${1-} == machines ]] || return 0
    echo "3 $(go env GOCACHE 2>/dev/null || echo "$HOME/.cache/go-build")"
    echo "4 $(go env GOMODCACHE 2>/dev/null || echo "$HOME/go/pkg/mod")"
    echo "2 $store"
    # For a cluster of seven machines, each of which unpacks every image.
    echo "8 /var/lib/fmp-local"
}

# need_room [machines]: exits with figures if a file system does not have enough free space.
need_room() {
    local -A needed=() places=()
    local gb place disk free
    while read -r gb place; do
        disk=$(disk_of "$place")
        needed[$disk]=$((${needed[$disk]:-0} + $(left_of "$gb" "$place")))
        places[$disk]+=" $place"
    done < <(written "$@")
    for disk in "${!needed[@]}"; do
        free=$(df --output=avail --block-size=1G "$disk" | tail -n 1)
        [[ ${free// /} -ge ${needed[$disk]} ]] ||
            die "not enough free space: ${needed[$disk]} GB are needed on $disk, but only ${free// /} GB are free:${places[$disk]}"
    done
}

# disk_of PLACE: prints the mount point of the file system for a place, which may not exist yet.
disk_of() {
    local place=$1
    until [[ -e $place ]]; do place=$(dirname "$place"); done
    df --output=target "$place" | tail -n 1
}

# left_of GB PLACE: prints how many GB are still to be written there.
left_of() {
    local there=0
    [[ ! -d $2 ]] || there=$(du --summarize --block-size=1G "$2" 2>/dev/null | cut -f 1)
    echo $(($1 > there ? $1 - there : 0))
}
