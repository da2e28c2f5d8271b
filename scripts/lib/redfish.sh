# shellcheck shell=bash
# Replaces a main that FMP can't reach, without a consent. The servers are containers on this computer, their BMC is sushy-tools.
#
# The emulator's power is only a word. So this script cuts the power of a container when the emulator reports that it is off.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
. scripts/lib/prerequisites.sh
. scripts/lib/bundle.sh
. scripts/lib/python.sh
. scripts/lib/bmc.sh

cluster=fmp-redfish
network=fmp-$cluster
state=/var/lib/fmp-local/$cluster
folder=$(realpath "$target")/redfish
port=8443
systems=https://127.0.0.1:$port/redfish/v1/Systems
# Two servers of another cluster, which the same BMC manages.
other_on=11111111-2222-4333-8444-555555555555
other_off=66666666-7777-4888-8999-aaaaaaaaaaaa
consent='destroyed main-2'

inside() { nsenter "--net=/run/netns/$network" "$@"; }
servers() { "$target/debug/examples/machines" "$cluster" 198.18.0 "$@"; }
fmp() { XDG_STATE_HOME=$folder inside "$target/debug/fmp" --file "$folder/cluster.toml" --lock "$bundle_lock" "$@"; }

# expect CODE ARGUMENT…: runs fmp, and checks its exit code and that it has not printed the password.
expect() {
    local wanted=$1 code=0
    shift
    say "fmp $*"
    fmp "$@" >"$folder/output" 2>&1 </dev/null || code=$?
    [[ $code -eq $wanted ]] || die "exit code $code instead of $wanted: $(cat "$folder/output")"
    [[ ! -e $folder/password ]] || ! grep --quiet --fixed-strings --file "$folder/password" "$folder/output" ||
        die "the password was printed"
    [[ $1 != machines ]] || cat "$folder/output"
}
has_said() { [[ $(tr -s ' \n' ' ' <"$folder/output") == *"$1"* ]]; }
says() { has_said "$1" || die "fmp did not say '$1': $(cat "$folder/output")"; }
says_not() { ! has_said "$1" || die "fmp said '$1': $(cat "$folder/output")"; }

# table SECTION N [SYSTEM]: prints the tables of main-N, with a BMC if there is a SYSTEM.
table() {
    printf '[%s.main-%s]\nrole = "main"\naddress = "198.18.0.1%s"\n' "$1" "$2" "$2"
    printf 'ssh = { user = "root", identity = "file:%s", host-key = "%s" }\n' \
        "$state/operator_key" "$(grep --only-matching 'ssh-ed25519 [A-Za-z0-9+/=]*' "$folder/h-$2.pub")"
    [[ -z ${3-} ]] || printf 'bmc = { url = "%s", user = "fmp", password = "file:password", fingerprint = "%s" }\n' \
        "$systems/$3" "$(openssl x509 -in "$folder/certificate.pem" -noout -fingerprint -sha256 | cut -d = -f 2)"
}

# describe: writes cluster.toml with the tables on standard input.
describe() {
    cat - >"$folder/tables"
    sed -e '/^\[entrance/,$d' -e 's/^kind = "local"$/kind = "ssh"/' \
        -e "s/fmp-local/$cluster/;s/1\.29\.15/$(locked_kubernetes)/" fixtures/local-7/cluster.toml |
        cat - "$folder/tables" >"$folder/cluster.toml"
}

# retire SYSTEM: main-4 takes the place of main-2, whose BMC is said to be SYSTEM. main-3 has no BMC.
retire() { { table nodes 1 "$uuid_1" && table retired 2 "$1" && table nodes 3 && table nodes 4; } | describe; }

# uuid_of NODE: prints the UUID that the kubelet reports, as a BMC writes it.
uuid_of() {
    fmp kubectl -- get node "$1" --output 'jsonpath={.status.nodeInfo.systemUUID}' | tr -d - |
        sed -E 's/(.{8})(.{4})(.{4})(.{4})(.{12})/\1-\2-\3-\4-\5/'
}

power_of() {
    inside bash -c '. scripts/lib/bmc.sh; ask_bmc "$@"' - "$folder" "$systems/$1" | sed -n 's/.*"PowerState": "\(.*\)".*/\1/p'
}

clean_up() {
    [[ -z ${bmc-} ]] || kill -KILL "$bmc"
    servers down >/dev/null
}

need_machines
need_bmc
[[ -n ${FMP_BUILT-} ]] || build_fmp --example machines
rm --recursive --force "$folder"
mkdir -p "$folder"
servers down >/dev/null
trap clean_up EXIT

say "installing three mains on four servers"
servers up 4 >/dev/null
for server in h-{1..4}; do servers exec "$server" cat /etc/ssh/ssh_host_ed25519_key.pub </dev/null >"$folder/$server.pub"; done
{ table nodes 1 && table nodes 2 && table nodes 3; } | describe
expect 0 apply --yes
uuid_1=$(uuid_of main-1)
uuid_2=$(uuid_of main-2)
[[ $uuid_1 != "$uuid_2" ]] || die "the containers report the UUID of this computer; this check needs one without DMI"
start_bmc "$folder" "$port" "$(
    bmc_system one "$uuid_1" On && bmc_system two "$uuid_2" On && bmc_system on "$other_on" On && bmc_system off "$other_off" Off
)" nsenter "--net=/run/netns/$network"

say "naming BMCs changes nothing on the hosts"
{ table nodes 1 "$uuid_1" && table nodes 2 "$uuid_2" && table nodes 3; } | describe
expect 0 plan
expect 0 machines
expect 3 machines off main-2

say "main-2 loses its network, and goes on running"
ip -netns "$network" link set vb-h-2 down
retire "$uuid_2"
fmp kubectl -- wait node/main-2 --for=condition=Ready=Unknown --timeout=240s
expect 3 machines off main-1
fmp plan >"$folder/output" 2>&1 || true
says "$consent"

say "with the BMC of another server, the plan still asks"
retire "$other_off"
fmp plan >"$folder/output" 2>&1 || true
says "$consent"
retire "$other_on"
expect 3 machines off main-2

say "with the right BMC, main-2 is switched off"
retire "$uuid_2"
expect 0 machines off main-2
[[ $(power_of "$uuid_2") == Off ]] || die "main-2 is not off"
[[ $(power_of "$other_on") == On && $(power_of "$uuid_1") == On ]] || die "another server was switched off"
servers cut h-2 >/dev/null

say "with a silent BMC, the plan still asks"
kill -STOP "$bmc"
fmp plan >"$folder/output" 2>&1 || true
says "$consent"
expect 0 machines
says 'main-2 unknown'
kill -CONT "$bmc"

say "main-2 is replaced without a consent"
expect 2 plan
says_not "$consent"
expect 0 apply --yes
expect 0 plan
expect 0 status
cat "$folder/output"
says 'main-4 voter healthy'
says_not 'main-2 voter'
expect 0 machines
say "ok"
