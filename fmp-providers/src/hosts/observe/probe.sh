# Observes this host. The output has sections of lines; each begins with `== NAME`, and the last one is `== end`.
#
# The questions come before this script: variables, each with one word on a line. Paths begin with `./` and are looked up below
# $FMP_ROOT, or below / if that is not set. Nothing is changed except caches.
#
# The script starts few processes: one `stat`, one `sha256sum`, one `grep` and one `systemctl` for all answers together. `$(…)` starts one too.

set -uf
nl='
'
tab=$(printf '\t')
IFS=$nl
cd "${FMP_ROOT:-/}" || exit 1

section() { printf '\n== %s\n' "$1"; }

# regular LIST: prints the paths in LIST that are regular files.
regular() {
    for path in $1; do
        [ ! -f "$path" ] || printf '%s\n' "$path"
    done
}

# list_paths LIST PATH…: sets the variable LIST to these paths. `$(…)` would start a process for it.
list_paths() {
    list=$1
    shift
    eval "$list=\"\$*\""
}

set +f
[ "$updates" = 0 ] || list_updates "$deep"
list_paths ledger ./var/lib/fmp/ledger/*
list_paths commands ./run/fmp/running/*
list_paths stamps ./run/fmp/stamp/*
list_paths wants ./etc/systemd/system/*.wants/*
list_paths disks /sys/block/*/size
list_paths processes /proc/[0-9]*/fd
list_paths libraries ./usr/lib/systemd/libsystemd-shared-*.so ./usr/lib/*/systemd/libsystemd-shared-*.so
drop_ins=
# Before a host belongs to a cluster, its drop-ins are not FMP's business.
[ ! -f ./var/lib/fmp/cluster-id ] || for unit in $units; do
    for path in ./etc/systemd/system/"$unit".d/*.conf ./run/systemd/system/"$unit".d/*.conf; do
        [ ! -f "$path" ] || drop_ins=$drop_ins$nl$path
    done
done
set -f
# What drop-ins and the ledger name and no list has yet. awk compares the lists, because string operations on long texts are very slow in
# a shell. grep reads the ledger, because some awks stop at a file that another run has just deleted.
# shellcheck disable=SC2086
further=$({
    printf '%s\n' "$files" "$programs" "$certificates" "$keys" "$secrets" ==
    for path in $drop_ins; do printf 'file %s\n' "${path#.}"; done
    exec grep -ahsE '^(file|program|secret) ' -- $ledger
} | awk '
    $0 == "==" { part++; next }
    !part { listed[$0]; next }
    { path = "./" substr($0, index($0, " /") + 2) }
    !(path in listed) { listed[path]; print $1, path }')
for line in $further; do
    path=${line#* }
    case $line in
        file\ *) files=$files$nl$path ;;
        program\ *) programs=$programs$nl$path ;;
        secret\ *) keys=$keys$nl$path ;;
    esac
done

section stat
stats=
# shellcheck disable=SC2086
set -- $files $programs $certificates $keys $secrets
# The last two paths exist on no host. Their errors show how this `stat` says that a file is missing.
[ $# -eq 0 ] || stats=$(stat --printf '%n\t%d %i %s %.9Y %.9Z\t%a\t%u:%g\t%F\n' -- "$@" /proc/self/missing /dev/null/missing 2>&1)
printf '%s\n' "$stats"

section sha256
readable=
with_credentials=
for path in $(regular "$files"); do
    if may_hold_credentials "$path"; then with_credentials=$with_credentials$nl$path; else readable=$readable$nl$path; fi
done
# With --zero, paths are not escaped: the names of some units contain backslashes.
# shellcheck disable=SC2086
[ -z "$readable" ] || digests=$(sha256sum --zero -- $readable 2>/dev/null | tr '\0' '\n')
printf '%s\n' "${digests-}"

section redacted
# Credentials are shown as a digest with this observation's nonce: whoever knows them can compare them, and nobody else can
# learn anything.
replacement() {
    mac=$(printf '%s' "$nonce$1" | sha256sum) && printf '@%s@' "${mac%% *}"
}
for path in $with_credentials; do
    text=$(redacted "$path" 2>/dev/null) && printf '%s\t%s\n' "$path" "$(printf '%s\n' "$text" | base64 -w0)"
done

section text
# awk compares these lists too.
differing=$(printf '%s\n==\n%s\n' "$wanted" "${digests-}" | awk '
    $0 == "==" { part++; next }
    { path = substr($0, index($0, "  ") + 2) }
    part == 0 { wanted[$0]; paths[path] }
    part == 1 && path in paths && !($0 in wanted) { print path }')
# shellcheck disable=SC2086
[ -z "$differing" ] || for path in $(find $differing -maxdepth 0 ! -size +64k 2>/dev/null); do
    printf '%s\t%s\n' "$path" "$(base64 -w0 -- "$path")"
done
for path in $drop_ins; do
    # Variables and arguments of a unit may contain passwords, which may contain spaces. So lines that continue are joined, and the
    # rest of such a line is left out.
    printf '%s\t%s\n' "$path" "$(sed -e ':join' -e '/\\$/{' -e N -e 'b join' -e '}' \
        -e 's/^\([[:space:]]*\(Environment\|SetCredential[A-Za-z]*\)[[:space:]]*=\).*/\1 [hidden]/' \
        -e 's/\(token\|password\|passwd\|passphrase\|secret\)\([^ =]*[ =]\).*/\1\2[hidden]/I' \
        -e 's,://[^/@ ]*@,://[hidden]@,g' -- "$path" | base64 -w0)"
done

section programs
# awk joins these lists too.
#
# cached: `STAT<tab>PATH<tab>DIGEST` for each program that has not changed since it was read, `unread<tab>STAT<tab>PATH` for the
# others. STAT is without the number of the device, which may change after a boot. A full disk may have cut a line of the cache, and the
# next line then follows in the same line. Such a line does not count.
cached=$({
    [ ! -f ./var/lib/fmp/digests ] || [ "$deep" = 1 ] || cat ./var/lib/fmp/digests
    printf '\n==\n%s\n==\n' "$stats"
    regular "$programs"
} | awk -F '\t' '
    $0 == "==" { part++; next }
    part == 0 { if (NF == 3 && length($3) == 64 && $3 !~ /[^0-9a-f]/) digest[$1 FS $2] = $3 }
    part == 1 { stat[$1] = substr($2, index($2, " ") + 1) }
    part == 2 {
        key = stat[$1] FS $1
        if (key in digest) print key FS digest[key]; else print "unread" FS key
    }')
unread=
case $nl$cached in *"${nl}unread$tab"*) unread=$(printf '%s\n' "$cached" | sed -n 's/^unread\t//p') ;; esac
if [ -n "$unread" ]; then
    cached=$(printf '%s\n' "$cached" | sed '/^unread\t/d')
    for program in $unread; do
        hex=$(sum "${program#*"$tab"}") || continue
        cached=$cached$nl$program$tab$hex
        # Save each digest at once: if this observation runs out of time, the next one continues from here.
        [ ! -d ./var/lib/fmp ] || printf '%s\t%s\n' "$program" "$hex" >>./var/lib/fmp/digests
    done
    if [ -d ./var/lib/fmp ]; then
        printf '%s\n' "$cached" >./var/lib/fmp/digests.new && mv ./var/lib/fmp/digests.new ./var/lib/fmp/digests
    fi
fi
printf '%s\n' "$cached"

section secrets
for path in $(regular "$secrets"); do
    printf '%s\t' "$path"
    { printf %s "$nonce" && exec cat -- "$path"; } | sha256sum
done

section units
# These services matter only if they are installed, and systemd takes a long time to answer that a unit does not exist.
services=
for service in chrony.service chronyd.service firewalld.service ntp.service ntpd.service ntpsec.service \
    systemd-timesyncd.service ufw.service; do
    for folder in ./etc/systemd/system ./run/systemd/system ./run/systemd/generator.late ./usr/local/lib/systemd/system \
        ./usr/lib/systemd/system ./lib/systemd/system; do
        [ ! -e "$folder/$service" ] || { services=$services$nl$service && break; }
    done
done
# shellcheck disable=SC2086
states=$(systemctl show --no-pager \
    -p Id,LoadState,ActiveState,SubState,NeedDaemonReload,DropInPaths,ConditionResult,InvocationID,MainPID \
    -- $units $services 'fmp-[0-9]*' 2>&1)
printf '%s\n' "$states"

section running
# The file of a command is locked while the command is running.
for command in $commands; do
    [ ! -f "$command" ] || flock -n "$command" true || printf '%s\n' "${command##*/}"
done

section enabled
# A link in a folder `*.wants` enables a unit. systemctl gives the same answer and takes much longer, so it is only asked about the other
# units. The property UnitFileState is not used, because systemd does not update it until it reloads its units.
set --
for unit in $units; do
    [ -f "./etc/systemd/system/$unit" ] || continue
    case $nl$wants$nl in
        *".wants/$unit$nl"*) printf '%s\tenabled\n' "$unit" ;;
        *) set -- "$@" "$unit" ;;
    esac
done
[ $# -eq 0 ] || for state in $(systemctl is-enabled -- "$@" 2>/dev/null); do
    printf '%s\t%s\n' "$1" "$state"
    shift
done

section drop-ins
dropped=$(for line in $states; do
    case $line in DropInPaths=?*) printf '%s\n' "${line#*=}" ;; esac
done)
[ -z "$dropped" ] || (
    IFS=" $nl"
    # shellcheck disable=SC2086
    sha256sum --zero -- $dropped 2>/dev/null | tr '\0' '\n'
)

section lines
# shellcheck disable=SC2086
grep -aHs '' -- $(regular "$certificates") $ledger $stamps $disks $sysctls \
    ./etc/os-release ./etc/astra/build_version ./etc/machine-id ./etc/ufw/ufw.conf ./etc/fmp/node.env ./var/lib/fmp/cluster-id ./var/lib/fmp/machine-id ./var/lib/fmp/epoch \
    ./sys/fs/selinux/enforce ./sys/fs/selinux/booleans/haproxy_connect_any ./sys/fs/selinux/booleans/keepalived_connect_any \
    /proc/filesystems /proc/meminfo /proc/modules /proc/swaps \
    /proc/sys/kernel/hostname /proc/sys/kernel/osrelease /sys/devices/system/cpu/online

section addresses
ip -o -4 addr show 2>/dev/null

section facts
printf 'architecture\t%s\n' "$(uname -m)"
# The name of systemctl's own library has the version too, and systemctl takes longer to start than any other program here.
set --
for library in $libraries; do
    [ ! -e "$library" ] || set -- "$@" "${library##*-shared-}"
done
case $#:${1-} in
    1:[1-9]*) version="systemd ${1%%[!0-9]*}" ;;
    *) version=$(systemctl --version) ;;
esac
printf 'systemd\t%s\n' "${version%%"$nl"*}"
printf 'clock\t%s\n' "$(date +%s.%N)"
printf 'root\t%s\n' "$(stat -f -c '%S %b %a' .)"
[ ! -f /sys/fs/cgroup/cgroup.controllers ] || printf 'cgroup2\t\n'
[ ! -f /run/systemd/timesync/synchronized ] || printf 'synchronised\t\n'
# A step that was interrupted between two renames has left the data of a member in `.restored` (`etcd-continue.sh`).
if [ -d "$etcd_data/member" ]; then
    printf 'etcd-data\t\n'
elif [ -d "$etcd_data/.restored/member" ] && [ -d "$etcd_data/.before/member" ]; then
    printf 'etcd-data\t\netcd-held-back\t\n'
fi
[ ! -f ./var/lib/fmp/etcd-born ] || printf 'etcd-born\t\n'
case $nl$states$nl in
    *"Id=chron"*"ActiveState=active"*) ! command -v chronyc >/dev/null || printf 'chrony\t%s\n' "$(chronyc -c tracking)" ;;
esac
for program in $programs_wanted; do
    ! command -v "$program" >/dev/null || { printf 'program\t%s\t' "$program" && command -v "$program"; }
done
for module in $modules; do
    # Built-in modules may not be listed. Then a file that the module creates shows that it exists.
    case $module in
        br_netfilter) sign=/proc/sys/net/bridge ;;
        nf_conntrack) sign=/proc/sys/net/netfilter/nf_conntrack_max ;;
        *) sign=/sys/module/$module ;;
    esac
    [ ! -e "$sign" ] || printf 'module\t%s\n' "$module"
done
# The second list has the modules that are installed. They need not be loaded yet.
# shellcheck disable=SC2086
[ -z "$modules" ] || for module in $(cd "./lib/modules/$(uname -r)" 2>/dev/null &&
    grep -hoF -- "$(printf '/%s.ko\n' $modules)" modules.builtin modules.dep 2>/dev/null); do
    module=${module#/}
    printf 'module\t%s\n' "${module%.ko}"
done
other_installers

section listeners
if [ -n "$ports" ]; then
    listening=$(grep -hE ":($ports) [0-9A-F]+:0000 0A" /proc/net/tcp /proc/net/tcp6 2>/dev/null)
    printf '%s\n' "$listening"
    sockets=$(IFS=" $nl"; for line in $(printf '%s\n' "$listening" | tr -s ' ' | cut -d ' ' -f 11); do printf '%s\n' "$line"; done)
    mine=$(for line in $states; do case $line in MainPID=[1-9]*) printf '/proc/%s/fd\n' "${line#*=}" ;; esac; done)
    names=
    for socket in $sockets; do names="$names${names:+${nl}-o$nl}-lname${nl}socket:\\[$socket\\]"; done
    if [ -n "$names" ]; then
        # Nearly all sockets belong to FMP's units. All processes are searched only if another socket is left.
        # shellcheck disable=SC2086
        held=$(find $mine /dev/null \( $names \) -printf '%l\t%p\n' 2>/dev/null)
        for socket in $sockets; do
            case $held in
                *"socket:[$socket]"*) continue ;;
            esac
            # shellcheck disable=SC2086
            held=$(find $processes \( $names \) -printf '%l\t%p\n' 2>/dev/null)
            break
        done
        printf '%s\n' "$held"
        holders=$(for line in $held; do path=${line#*"$tab"}; path=${path%/fd/*}; printf '%s\n' "$path/cgroup" "$path/comm"; done | sort -u)
        # shellcheck disable=SC2086
        [ -z "$holders" ] || grep -aHs '' -- $holders
    fi
fi

section volume
if [ -n "$volume_disk" ]; then
    how=deep
    # A finished volume contains data, so it needs no check whether the disk is empty.
    [ ! -s ./var/lib/fmp/ledger/volume ] || ! grep -qx made ./var/lib/fmp/ledger/volume || how=
    # For a logical volume, its disks are examined below.
    [ -z "$volume_group" ] || how=
    # shellcheck disable=SC2086
    volume_facts "$volume_disk" "$how" "$volume_filesystem" $volume_directories
    if [ -n "$volume_group" ]; then
        for disk in $volume_group_disks; do
            printf 'disk\t%s\n' "$disk"
            volume_facts "$disk" unnamed "$volume_filesystem" | sed "s/^/disk of$tab/"
        done
        group_facts "$volume_group"
    fi
fi

section packages
if [ -n "$packages" ]; then
    # A package that is not installed gives no line, but an error and status 1.
    if command -v dpkg-query >/dev/null; then
        # shellcheck disable=SC2086
        told=$(dpkg-query --show --showformat='package\t${Package}\t${db:Status-Status}\t${Version}\n' $packages 2>/dev/null)
    elif command -v rpm >/dev/null; then
        # shellcheck disable=SC2086
        told=$(rpm --query --queryformat='package\t%{NAME}\tinstalled\t%{VERSION}-%{RELEASE}\n' rpm $packages 2>/dev/null | sed '/^package\t/!d')
        # rpm gives the same status for a missing package and for an unreadable database. It must find itself in the database.
        [ -n "$told" ]
    else
        told=
        false
    fi
    status=$?
    # dpkg-query exits with 1 if a package is missing, and with 2 if it can't read its database.
    if [ $status -eq 0 ] || { [ $status -eq 1 ] && command -v dpkg-query >/dev/null; }; then
        printf '%s\n' "$told" known
    else
        printf 'failed\t%s\n' "$status"
    fi
fi

section health
[ ! -f ./opt/fmp/libexec/policies.sh ] || printf 'policies\t%s\n' "$(sh ./opt/fmp/libexec/policies.sh state 2>/dev/null)"
[ -z "$health" ] || health_facts

section images
if [ -S ./run/containerd/containerd.sock ] && [ -x "$ctr" ]; then
    meta=$(stat -c 'digests %d %i %s %.9Y %.9Z' "$containerd_data"/io.containerd.metadata.v1.bolt/meta.db 2>/dev/null)
    listed=
    [ ! -f ./var/lib/fmp/images ] || [ "$deep" = 1 ] || listed=$(cat ./var/lib/fmp/images)
    # The last line shows that the list is complete: a power failure may have cut the file.
    case $listed in
        "${meta:-none}$nl"*"${nl}end") ;;
        *) listed= ;;
    esac
    if [ -z "$listed" ]; then
        if table=$(timeout 10 "$ctr" -n k8s.io images ls 2>&1); then
            listed=$meta$nl$(printf '%s\n' "$table" | awk '$3 ~ /^sha256:/ { print $1 "\t" substr($3, 8) }')${nl}end
            [ ! -d ./var/lib/fmp ] || { printf '%s\n' "$listed" >./var/lib/fmp/images.new && mv ./var/lib/fmp/images.new ./var/lib/fmp/images; }
        else
            listed="failed$nl$table"
        fi
    fi
    printf 'listed\t%s\n' "$listed"
fi

section end
