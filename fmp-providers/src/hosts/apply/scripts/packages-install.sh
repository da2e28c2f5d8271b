# Runs the package manager in a separate unit: `MANAGER FROM HOW FOLDER NAME…`. A NAME with a version updates its package. HOW is
# `begun` if a package is partly installed, `update` for updates by dnf, otherwise `new`. It asks no questions, keeps configuration
# files that a person has changed, and installs no recommended packages.
# Exits with 75 if another program keeps the package manager locked.

manager=$1
from=$2
how=$3
folder=$4
shift 4
log=$folder/log
export LC_ALL=C DEBIAN_FRONTEND=noninteractive DEBCONF_NONINTERACTIVE_SEEN=true
# If these programs are installed, they would restart services or show the news of packages.
export NEEDRESTART_SUSPEND=1 APT_LISTCHANGES_FRONTEND=none
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin

# patiently PROGRAM ARGUMENT…: runs the program again while another one has the package manager's lock. A shell can't wait for
# this kind of lock.
patiently() {
    until=$(($(date +%s) + ${FMP_PATIENCE_S:-600}))
    until "$@" >"$log" 2>&1 </dev/null; do
        grep -qE 'lock(ed)? (was locked )?by another process|Could not get lock|Unable to (acquire|lock) ' "$log" || return 1
        [ "$(date +%s)" -lt "$until" ] || exit 75
        sleep 1
    done
}

# Without repositories apt uses only the given files, and reports missing dependencies before it changes anything.
no_repository='-o Dir::Etc::sourcelist=/dev/null -o Dir::Etc::sourceparts=/dev/null -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache='

# number ADDRESS: prints an IPv4 address as a number.
number() (
    IFS=.
    # shellcheck disable=SC2086
    set -- $1
    echo $((($1 << 24) + ($2 << 16) + ($3 << 8) + $4))
)

# is_direct ADDRESS: whether a range in `no_proxy` contains the address.
is_direct() {
    for range in $(printf '%s' "$no_proxy" | tr , ' '); do
        case $range in
            [0-9]*/*) ;;
            *) continue ;;
        esac
        bits=$((32 - ${range#*/}))
        [ $(($(number "$1") >> bits)) -ne $(($(number "${range%/*}") >> bits)) ] || return 0
    done
    return 1
}

# apt ignores ranges in `no_proxy`, and so does dnf with older versions of curl. So this adds the repositories' addresses in them.
if [ -n "${no_proxy:-}" ]; then
    etc=${folder%/var/lib/fmp/*}/etc
    addresses=$(cat "$etc"/apt/sources.list "$etc"/apt/sources.list.d/* "$etc"/yum.repos.d/* 2>/dev/null |
        grep -oE '(//|@)((0|[1-9][0-9]{0,2})\.){3}(0|[1-9][0-9]{0,2})' | tr -d /@ | sort -u)
    for address in $addresses; do
        ! is_direct "$address" || no_proxy=$no_proxy,$address
    done
fi

case $manager-$from in
    dpkg-bundle)
        if [ "$how" = new ] && command -v apt-get >/dev/null; then
            # shellcheck disable=SC2086
            apt-get $no_repository -o Debug::NoLocking=1 --simulate --no-install-recommends --no-remove install \
                "$folder"/*.deb >"$log" 2>&1 </dev/null || exit 1
        fi
        patiently dpkg --force-confold --force-confdef --install "$folder"/*.deb
        ;;
    dpkg-repository)
        # First complete an interrupted installation. If a dependency of it is missing, the next commands install it.
        [ "$how" = new ] || patiently dpkg --force-confold --force-confdef --configure --pending
        # A failure here is ignored: the old package lists may be enough, and otherwise the next command reports the error.
        patiently apt-get --quiet update
        fix=
        [ "$how" = new ] || fix=--fix-broken
        patiently apt-get --quiet --yes --no-install-recommends --no-remove $fix \
            -o Dpkg::Options::=--force-confold -o Dpkg::Options::=--force-confdef install "$@"
        ;;
    rpm-bundle)
        # dnf and rpm wait for each other's lock by themselves.
        if command -v dnf >/dev/null; then
            dnf --quiet --assumeyes --setopt=install_weak_deps=False --disablerepo='*' install "$folder"/*.rpm >"$log" 2>&1 </dev/null
        else
            rpm --upgrade "$folder"/*.rpm >"$log" 2>&1 </dev/null
        fi
        ;;
    rpm-repository)
        # `install` would also take a package back to an earlier version.
        verb=install
        [ "$how" != update ] || verb=upgrade
        dnf --quiet --assumeyes --setopt=install_weak_deps=False "$verb" "$@" >"$log" 2>&1 </dev/null
        ;;
esac
