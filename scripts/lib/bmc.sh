# shellcheck shell=bash disable=SC2154
# The emulator of a BMC, sushy-tools. Needs common.sh, prerequisites.sh and python.sh.

need_bmc() {
    need_programs openssl:openssl curl:curl
    need_python_packages sushy-tools==2.2.0
}

# bmc_system NAME UUID STATE: prints a server for `start_bmc`.
bmc_system() { echo "{'name': '$1', 'uuid': '$2', 'power_state': '$3', 'nics': [], 'external_notifier': False},"; }

# start_bmc FOLDER PORT SYSTEMS [COMMAND…]: starts sushy-tools on loopback, through COMMAND if there is one. Like a real BMC it has
# a self-signed certificate without its address. The user is `fmp`. Sets $bmc to the id of its process.
start_bmc() {
    local folder=$1 port=$2 systems=$3
    shift 3
    mkdir -p "$folder/state"
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=bmc -keyout "$folder/key.pem" -out "$folder/certificate.pem" 2>/dev/null
    openssl rand -hex 12 >"$folder/password"
    "$python/bin/python" -c 'import bcrypt; print("fmp:" + bcrypt.hashpw(input().encode(), bcrypt.gensalt(4)).decode())' \
        <"$folder/password" >"$folder/users"
    cat >"$folder/emulator.conf" <<END
SUSHY_EMULATOR_LISTEN_IP = '127.0.0.1'
SUSHY_EMULATOR_LISTEN_PORT = $port
SUSHY_EMULATOR_SSL_CERT = '$folder/certificate.pem'
SUSHY_EMULATOR_SSL_KEY = '$folder/key.pem'
SUSHY_EMULATOR_AUTH_FILE = '$folder/users'
SUSHY_EMULATOR_STATE_DIR = '$folder/state'
SUSHY_EMULATOR_FAKE_DRIVER = True
SUSHY_EMULATOR_FAKE_SYSTEMS = [$systems]
END
    "$@" "$python/bin/sushy-emulator" --config "$folder/emulator.conf" >"$folder/log" 2>&1 &
    # shellcheck disable=SC2034
    bmc=$!
    "$@" curl --silent --insecure --noproxy '*' --retry 60 --retry-delay 1 --retry-connrefused --output /dev/null \
        "https://127.0.0.1:$port/redfish/v1/" || die "the BMC has not started: $(cat "$folder/log")"
}

# ask_bmc FOLDER URL [ARGUMENT…]: sends a request with the login of the BMC in FOLDER.
ask_bmc() {
    local folder=$1
    shift
    curl --silent --insecure --noproxy '*' --max-time 30 --config - "$@" <<<"user = \"fmp:$(cat "$folder/password")\""
}
