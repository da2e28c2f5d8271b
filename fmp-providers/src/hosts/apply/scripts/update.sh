# Updates packages. Arguments: MANAGER, `dpkg` or `rpm`; FROM, `repository` or `bundle`; `NAME=VERSION` for each package; `--`; then
# `NAME BYTES HEX` for each file. The files come one after another on standard input.
#
# The host is marked for a reboot first, so that the reboot follows even if this run ends. The package manager runs as a separate
# unit, as for an installation. The file /var/lib/fmp/updating tells observations to look for packages that it has left unfinished.

manager=$1
from=$2
shift 2
wanted=
while [ "$1" != -- ]; do
    wanted="$wanted $1"
    shift
done
shift

# is_outdated NAME VERSION: whether the package is installed, and not completely in this version or a later one. rpm can't
# tell a later version, so that is left to dnf.
is_outdated() {
    if [ "$manager" = rpm ]; then
        rpm --query --quiet "$1" && ! rpm --query --quiet "$1-$2"
        return
    fi
    found=$(dpkg-query --show --showformat='${db:Status-Status} ${Version}\n' "$1" 2>/dev/null)
    found=${found%%"$nl"*}
    case $found in
        '' | not-installed* | config-files*) return 1 ;;
        installed*) dpkg --compare-versions "${found#* }" lt "$2" ;;
    esac
}

# is_superseded FILE: whether a later version of this RPM is installed. dnf would go back to the version of a file.
is_superseded() { LC_ALL=C rpm --upgrade --test --nodeps "$1" 2>&1 | grep -q 'which is newer than'; }

# Sets $outdated to the packages that are outdated, as the package manager wants them written.
find_outdated() {
    outdated=
    for package in $wanted; do
        is_outdated "${package%%=*}" "${package#*=}" || continue
        if [ "$manager" = rpm ]; then outdated="$outdated ${package%%=*}-${package#*=}"; else outdated="$outdated $package"; fi
    done
}

lock
find_outdated
[ -n "$outdated" ] || answer already-done
! systemctl --quiet is-active "$command.service" || answer busy
how=new
[ ! -e ./var/lib/fmp/updating ] || how=begun
[ "$manager" != rpm ] || how=update
folder=./var/lib/fmp/.fmp-tmp-packages-$$
sweep ./var/lib/fmp
unlock

temps=$folder
mkdir -p "$folder" || exit 1
kind=deb joint==
[ "$manager" != rpm ] || kind=rpm joint=-
while [ $# -gt 0 ]; do
    # A package is about four times as large when it is unpacked.
    room $(($2 * 5)) "$folder/$1"
    head -c "$2" >"$folder/$1.$kind" || exit 1
    [ "$(sum "$folder/$1.$kind")" = "$3" ] || answer torn
    # A package that someone has updated meanwhile must not go back.
    for package in $wanted; do
        [ "${package%%=*}" != "$1" ] || case "$outdated " in *" $1$joint${package#*=} "*) ;; *) rm "$folder/$1.$kind" ;; esac
    done
    if [ "$manager" = rpm ] && [ -e "$folder/$1.rpm" ] && is_superseded "$folder/$1.rpm"; then rm "$folder/$1.rpm"; fi
    shift 3
done
if [ "$manager-$from" = rpm-bundle ] && [ -z "$(ls "$folder")" ]; then answer already-done; fi

lock
begin
touch ./run/reboot-required && replace ./var/lib/fmp/updating "$outdated" || exit 1
unlock
printf '%s\n' "$install" >"$folder/install" || exit 1
place=${PWD%/}${folder#.}
# shellcheck disable=SC2086
systemd-run --quiet --collect --wait --unit="$command" --property=RuntimeMaxSec=7200 $proxy -- \
    sh "$place/install" "$manager" "$from" "$how" "$place" $outdated
status=$?
[ $status -ne 75 ] || answer held "$manager"
find_outdated
if [ $status -ne 0 ] || { [ "$manager" = dpkg ] && [ -n "$outdated" ]; }; then
    # The package manager has just read the repository's lists, so the next plan has the versions that exist now.
    ! gone=$(grep -m 1 -E '^(E: Version .* was not found|Error: No packages marked for upgrade)' "$folder/log") ||
        stale "the repository" "${outdated# }" "${gone#E: }"
    tail -n 20 "$folder/log" >&2
    exit 1
fi
rm -f ./var/lib/fmp/updating
answer done
