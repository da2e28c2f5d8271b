# Finds out what the operating system waits for. `fmp_core::updates` describes the list.

# The files that change when a package is installed, for rpm 4.14 and for later versions.
rpm_database='./var/lib/rpm/Packages
./var/lib/rpm/rpmdb.sqlite'

has_rpm() { [ ! -f ./var/lib/dpkg/status ] && { [ -f ./var/lib/rpm/Packages ] || [ -f ./var/lib/rpm/rpmdb.sqlite ]; }; }

# shellcheck disable=SC2086
rpm_state() { stat -c %Y $rpm_database 2>/dev/null; }

# has_new_core: whether dnf says that the kernel or a central library is newer than the last boot. It compares times, so a wrong
# clock would make it say so for ever. Its answer does not count if no package has changed since FMP's last reboot.
has_new_core() {
    has_rpm && [ "$(rpm_state)" != "$(cat ./var/lib/fmp/rebooted 2>/dev/null)" ] &&
        LC_ALL=C timeout 10 dnf --cacheonly '--disablerepo=*' needs-restarting --reboothint 2>/dev/null </dev/null |
        grep -q '^Reboot is required'
}

# unknown STATUS OUTPUT: prints why the package manager has failed.
unknown() {
    [ "$1" -ne 124 ] || set -- "$1" 'the package manager gives no answer in time'
    printf 'unknown %s\n' "$(printf '%s\n' "$2" | tail -n 1)"
}

simulate_upgrade() { LC_ALL=C timeout 12 apt-get --simulate -o Debug::NoLocking=1 --with-new-pkgs "$@" upgrade 2>&1 </dev/null; }

apt_updates() {
    # An update that was interrupted has to be completed first. apt may refuse to work until then.
    if [ -f ./var/lib/fmp/updating ]; then
        dpkg-query --show --showformat='${db:Status-Status} ${Package} ${Version}\n' |
            awk '$1 !~ /^(installed|config-files|not-installed)$/ { print "update", $2, $3; found = 1 } END { exit !found }' && return
    fi
    suite=$(sed -n 's/^VERSION_CODENAME=//p' ./etc/os-release | tr -d '"')-security
    set -- ./var/lib/apt/lists/*_"$suite"_*Packages*
    # The sources may call it `stable-security`. Then only the content of a list has the release's own name.
    [ -e "$1" ] || grep -qsx "Codename: $suite" ./var/lib/apt/lists/*Release || return 0
    # Naming the suite finds its version even if another suite has a later one, but it overrides pins. So a package also has to be
    # in a plain upgrade.
    plain=$(simulate_upgrade) || { unknown $? "$plain" && return; }
    case $plain in *'Inst '*) ;; *) return ;; esac
    told=$(simulate_upgrade --target-release "$suite") || { unknown $? "$told" && return; }
    # An update is `Inst NAME [OLD] (NEW ORIGINS [ARCHITECTURE])`. A new dependency has no OLD.
    printf '%s\n' "$plain" == "$told" | awk '
        $0 == "==" { part++ }
        $1 != "Inst" || $3 !~ /^\[/ { next }
        !part { allowed[$2] }
        part && $2 in allowed && / \(.*-security[, ]/ { print "update", $2, substr($4, 2) }'
}

dnf_updates() {
    set -- ./var/cache/dnf/*/repodata/repomd.xml
    [ -e "$1" ] || return 0
    told=$(LC_ALL=C timeout 15 dnf --quiet --cacheonly check-update --security 2>&1 </dev/null)
    status=$?
    case $status in 0 | 100) ;; *) unknown $status "$told" && return ;; esac
    # An update is `NAME.ARCHITECTURE VERSION REPOSITORY`. Some versions break the line after a long name.
    printf '%s\n' "$told" | awk '
        /^Obsoleting/ { exit }
        name { print "update", name, $1; name = "" }
        /^[^ ]/ && sub(/\.(noarch|x86_64|i686)$/, "", $1) { if (NF > 1) print "update", $1, $2; else name = $1 }'
}

# is_list_current LIST: whether nothing has changed since the list was made. This starts no process.
is_list_current() {
    [ -f "$1" ] || return 1
    first=
    read -r first <"$1"
    if [ -e ./run/reboot-required ]; then [ "$first" = 'reboot marked' ]; else [ "$first" != 'reboot marked' ]; fi || return 1
    for source in ./var/lib/dpkg/status ./var/lib/apt/lists $rpm_database ./var/cache/dnf/*/repodata/repomd.xml; do
        # shellcheck disable=SC3013
        [ ! -e "$source" ] || [ "$1" -nt "$source" ] || return 1
    done
}

# list_updates DEEP: brings the list up to date, and makes it anew if DEEP is 1. It needs patterns for files to be on. A host that
# belongs to no cluster has no list.
list_updates() {
    list=./run/fmp/updates
    if [ ! -f ./var/lib/fmp/cluster-id ]; then
        [ ! -e "$list" ] || rm -f "$list"
    elif [ "$1" = 1 ] || ! is_list_current "$list"; then
        [ -d ./run/fmp ] || mkdir -p ./run/fmp
        began=$(date +%s.%N)
        {
            if [ -e ./run/reboot-required ]; then echo 'reboot marked'; elif has_new_core; then echo 'reboot dnf'; fi
            if has_rpm; then dnf_updates; elif [ -f ./var/lib/dpkg/status ]; then apt_updates; fi
        } >"$list.$$"
        touch -d "@$began" "$list.$$" && mv -f "$list.$$" "$list"
    fi
}
