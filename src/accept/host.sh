# What `fmp accept` does on a host: `FUNCTION ARGUMENT…`. A function that fails prints a line for each problem to standard error.
#
# The pods of the checks run only the pause program, since every node has its image. So the host's own bash makes their connections,
# in the network of the pod.

set -u
PATH=$PATH:/usr/sbin:/sbin
port=8080
# More than one packet, so that a wrong MTU shows.
bytes=65536
undo=/run/fmp-accept-undo
mark=/run/fmp-accept-rebooting
failed=0

problem() {
    printf '%s\n' "$*" >&2
    failed=1
}

# find_process CONTAINER: sets `pid` to the process of the container with this ID.
find_process() {
    pid=$(grep -l -F -e "$1" /proc/[0-9]*/cgroup 2>/dev/null | head -n 1 | cut -d / -f 3)
    [ -n "$pid" ] || { problem "the container of its pod does not run" && exit 1; }
}

in_pod() { timeout 5 nsenter --target "$pid" --net bash -c "$@" 2>/dev/null; }

# listen CONTAINER: starts a server in the pod, which sends zeros to each client. It ends by itself.
listen() {
    find_process "$1"
    systemctl --quiet is-active "fmp-accept-listen-$pid" ||
        systemd-run --quiet --collect --unit="fmp-accept-listen-$pid" --property=RuntimeMaxSec=1800 -- nsenter --target "$pid" --net \
            systemd-socket-activate --listen="0.0.0.0:$port" --accept --inetd "$(command -v head)" -c "$bytes" /dev/zero
}

# connect CONTAINER ADDRESS=NAME…: reads from these servers in the pod.
connect() {
    find_process "$1"
    shift
    for target; do
        got=$(in_pod 'cat <"/dev/tcp/$1/$2"' bash "${target%%=*}" "$port" | wc -c)
        case $got in
            "$bytes") ;;
            0) problem "its pod gets no answer from ${target#*=}" ;;
            *) problem "its pod gets only $got of $bytes bytes from ${target#*=}" ;;
        esac
    done
}

# resolve CONTAINER NAME QUESTION HEX: asks the pod's DNS server. QUESTION is written for printf. HEX is the wanted address.
# printf would split the datagram at each byte 10, and sed writes its output at once.
resolve() {
    find_process "$1"
    server=$(sed -n 's/^nameserver //p' "/proc/$pid/root/etc/resolv.conf" | head -n 1)
    answer=$(in_pod 'exec 3<>"/dev/udp/$1/53" && printf "$2" | sed "" >&3 && timeout 2 dd bs=4096 count=1 <&3' bash "$server" "$3" |
        od -An -v -tx1 | tr -d ' \n')
    case $answer in
        *"0004$4"*) ;;
        '') problem "its pod gets no answer from the DNS server $server" ;;
        *) problem "the DNS server $server does not give its pod the address of $2" ;;
    esac
}

# write_volume CONTAINER TEXT
write_volume() {
    find_process "$1"
    printf '%s' "$2" | dd of="/proc/$pid/root/data/text" conv=fsync status=none
}

# read_volume CONTAINER TEXT
read_volume() {
    find_process "$1"
    [ "$(cat "/proc/$pid/root/data/text" 2>/dev/null)" = "$2" ] || problem "a new pod does not find the file in its volume"
}

# A command hangs while the server of the share does not answer.
on_share() { timeout -s KILL 20 "$@" 2>/dev/null; }

# write_share FOLDER NODE, read_share FOLDER NODE, clean_share FOLDER NODE: use the file of NODE on the share.
write_share() { echo "$2" | on_share dd of="$1/.fmp-accept-$2" conv=fsync status=none || problem "it can't write to the share"; }
read_share() { [ "$(on_share cat "$1/.fmp-accept-$2")" = "$2" ] || problem "it does not find the file of $2 on the share"; }
clean_share() { on_share rm -f "$1/.fmp-accept-$2" || problem "it can't remove its file from the share"; }

# ask HOST PORT NAME: prints the status of the answer to a request for the site NAME.
ask() {
    timeout 5 bash -c 'exec 3<>"/dev/tcp/$1/$2" && env printf "GET / HTTP/1.0\r\nHost: %s\r\n\r\n" "$3" >&3 && head -n 1 <&3' \
        bash "$@" 2>/dev/null | sed -n 's/^HTTP[^ ]* \([0-9]*\).*/\1/p'
}

# entrances KIND=HOST:PORT…: KIND is `tcp`, `api`, or the domain of a site.
entrances() {
    for entrance; do
        kind=${entrance%%=*} place=${entrance#*=}
        if ! timeout 5 bash -c 'exec 3<>"/dev/tcp/$1/$2"' bash "${place%:*}" "${place##*:}" 2>/dev/null; then
            problem "the entrance $place accepts no connection"
        elif [ "$kind" != tcp ]; then
            status=$(ask "${place%:*}" "${place##*:}" "$kind")
            # An apiserver answers a request without TLS with 400. An ingress controller answers 404 for a site that it lacks.
            case $kind/$status in
                api/400) ;;
                api/*) problem "no apiserver answers behind the entrance $place" ;;
                */ | */404 | */5??) problem "the entrance $place answers a request for $kind with ${status:-nothing}" ;;
            esac
        fi
    done
}

boot_id() { cat /proc/sys/kernel/random/boot_id; }

# The timer lets the answer arrive before the connection ends.
reboot_soon() {
    touch "$mark" &&
        systemd-run --quiet --collect --on-active=1s --timer-property=AccuracySec=100ms -- systemctl --no-block reboot
}

has_booted() { [ ! -e "$mark" ] || problem "it does not shut down"; }

rule() { iptables -w -t mangle "$@"; }

# cut_off SECONDS UNIT SSH_PORT PORTS NETWORK…: drops all packets from and to these networks, and those to the TCP ports in PORTS.
# SSH keeps working. UNIT is stopped, or it would keep a virtual IP. A timer undoes all this after SECONDS, and so does a reboot.
cut_off() {
    set -e
    seconds=$1 unit=$2 ssh=$3 ports=$4
    shift 4
    {
        echo "PATH='$PATH'"
        echo 'iptables -w -t mangle -D PREROUTING ! -i lo -j FMP-ACCEPT'
        echo 'iptables -w -t mangle -D POSTROUTING ! -o lo -j FMP-ACCEPT'
        echo 'iptables -w -t mangle -F FMP-ACCEPT && iptables -w -t mangle -X FMP-ACCEPT'
        ! systemctl --quiet is-active "$unit" || echo "systemctl start $unit"
        echo "rm -f $undo"
    } >"$undo"
    systemd-run --quiet --collect --unit=fmp-accept-undo --on-active="${seconds}s" --timer-property=AccuracySec=1s -- sh "$undo"
    rule -N FMP-ACCEPT
    for own in 22 "$ssh"; do
        rule -A FMP-ACCEPT -p tcp --dport "$own" -j RETURN
        rule -A FMP-ACCEPT -p tcp --sport "$own" -j RETURN
    done
    for network; do
        rule -A FMP-ACCEPT -s "$network" -j DROP
        rule -A FMP-ACCEPT -d "$network" -j DROP
    done
    for closed in $ports; do rule -A FMP-ACCEPT -p tcp --dport "$closed" -j DROP; done
    rule -I PREROUTING ! -i lo -j FMP-ACCEPT
    rule -I POSTROUTING ! -o lo -j FMP-ACCEPT
    ! systemctl --quiet is-active "$unit" || systemctl stop "$unit"
}

is_cut_off() { rule -C PREROUTING ! -i lo -j FMP-ACCEPT 2>/dev/null || problem "it was connected again before the check had ended"; }

clean_up() {
    [ ! -e "$undo" ] || sh "$undo" 2>/dev/null
    if rule -C PREROUTING ! -i lo -j FMP-ACCEPT 2>/dev/null; then problem "it is still cut off"; fi
    systemctl stop 'fmp-accept-*'
}

"$@"
[ "$?" = 0 ] && [ "$failed" = 0 ]
