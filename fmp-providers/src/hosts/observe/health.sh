# Checks a host's health for `fmp check` and `fmp doctor`: lines `WORD<tab>VALUE`. This script is sent before the probe, only if it is needed.
#
# bash can open TCP and UDP connections without other programs. On a host without bash, three questions have no answer.

# ask_metrics ADDRESS PORT: prints the metrics. With HTTP/1.0 the server closes the connection at the end.
ask_metrics() {
    timeout 5 bash -c 'exec 3<>"/dev/tcp/$1/$2" && printf "GET /metrics HTTP/1.0\r\n\r\n" >&3 && cat <&3' bash "$1" "$2" 2>/dev/null
}

# ask_name ADDRESS PORT QUESTION: sends a DNS question, written for printf. printf would split the datagram at each byte 10, which
# is also the length of a name with ten letters. sed writes its output at once. The dd of uutils does not.
ask_name() {
    timeout 5 bash -c 'exec 3<>"/dev/udp/$1/$2" || exit 9
        printf "$3" | sed "" >&3 2>/dev/null && timeout 2 dd bs=4096 count=1 <&3 2>/dev/null | od -An -v -tx1' bash "$1" "$2" "$3" 2>&1
}

# ask_entrance HOST:PORT: prints whether a connection can be opened there.
ask_entrance() {
    if timeout 3 bash -c 'exec 3<>"/dev/tcp/$1/$2"' bash "${1%:*}" "${1##*:}" 2>/dev/null; then
        printf 'entrance\t%s open\n' "$1"
    else
        printf 'entrance\t%s closed\n' "$1"
    fi
}

# setup_facts: prints what the host's settings mean for pods: earlier pod networks, DNS servers and the version of iptables.
setup_facts() {
    find ./etc/cni/net.d -maxdepth 1 ! -type d \( -name '*.conf' -o -name '*.conflist' -o -name '*.json' \) 2>/dev/null |
        sed "s/^.*\//pod-network$tab/"
    dns_servers ./etc/resolv.conf | sed "s/^/dns$tab/"
    servers_for_pods | sed -n "s/./dns-for-pods$tab&/p"
    iptables --version 2>/dev/null | sed "s/^/iptables$tab/"
}

# backup_facts: prints the names of the cluster's backups, and what the last one noted. The names have the first 8 digits of the
# cluster's id, and the number of its etcd after a dot unless that is the first. A network share may not answer.
backup_facts() {
    id=$(cut -c 1-8 ./var/lib/fmp/cluster-id 2>/dev/null)
    names=$(timeout -s KILL 5 find "$backup_directory/" -maxdepth 1 \( -name "*-$id-*.tar.age" -o -name "*-$id.*-*.tar.age" \) 2>/dev/null)
    [ $? -lt 124 ] || printf 'backup-directory\tdoes not answer\n'
    [ -z "$names" ] || printf '%s\n' "$names" | sed "s/^.*\//backup$tab/"
    [ ! -f ./var/lib/fmp/backup.json ] || sed "s/^/backup-note$tab/" ./var/lib/fmp/backup.json
}

# disk_ids: prints the UUID of each device, as it is on the device now. A disk on the network may not answer.
disk_ids() { timeout -s KILL 5 blkid -c /dev/null -s UUID 2>/dev/null | sed "s/^/disk-id$tab/"; }

health_facts() {
    setup_facts
    [ ! -f ./opt/fmp/libexec/share.sh ] || sh ./opt/fmp/libexec/share.sh state 2>/dev/null | sed "s/^/share$tab/"
    root_facts | sed "s/^/root$tab/"
    [ ! -s ./var/lib/fmp/ledger/volume ] || disk_ids
    [ -z "$backup_directory" ] || backup_facts
    # shellcheck disable=SC2086
    stat -f -c "room$tab%n$tab%i %S %b %a %c %d" -- . $health_directories 2>/dev/null
    ip -o link show up 2>/dev/null | sed "s/^/link$tab/"
    ip -4 route show 2>/dev/null | sed "s/^/route$tab/"
    if ! command -v bash >/dev/null; then
        printf 'bash\tmissing\n'
        return
    fi
    if [ -n "$etcd_metrics" ]; then
        # shellcheck disable=SC2086
        ask_metrics $etcd_metrics | tr -d '\r' | sed -n "s/^etcd_disk_wal_fsync_duration_seconds_/fsync$tab/p"
    fi
    # Ask all at once, because each one that does not answer takes its full time limit.
    for entrance in $health_entrances; do
        ask_entrance "$entrance" &
    done
    wait
    [ -n "$name_server" ] || return 0
    # Ask twice, because a datagram may be lost.
    for _ in first second; do
        # shellcheck disable=SC2086
        answer=$(ask_name $name_server "$name_question" | tr '\n' ' ')
        case $answer in
            *[!\ ]*) break ;;
        esac
    done
    printf 'name\t%s\n' "$answer"
}
