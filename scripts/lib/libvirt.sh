# Creates a cluster on a real libvirtd, with emulated processors: bash scripts/lib/libvirt.sh FMP FOLDER
#
# FMP_CLOUD_IMAGE names an image of Debian 12 whose cloud-init reads only NoCloud seeds; without it, one is built in FOLDER.
# FMP_WORK_NODE=no leaves out the work node.
# shellcheck shell=bash source-path=SCRIPTDIR/../..
set -euo pipefail
fmp=$(realpath "$1")
mkdir -p "$2"
cache=$(realpath "$2")
lab=$cache/lab
image=$(realpath "${FMP_CLOUD_IMAGE:-$cache/debian-12.qcow2}")
say() { printf '[%4d s] %s\n' "$SECONDS" "$*"; }

if [[ ${3:-} != unshared ]]; then
    [[ -e $image ]] || bash scripts/lib/cloud-image.sh "$image"
    # The machines reach no repository, so the bundle gets Debian's packages.
    sed -n '/^\[release.packages.debs\]/,/^as-of/ { s/^systems = .*/systems = ["debian-12"]/; p }' \
        fmp-providers/bundle/bundle.toml >"$cache/packages.toml"
    "$fmp" --file "$cache/none.toml" --lock "$cache/packages.lock" bundle build --manifest "$cache/packages.toml"
    rm -rf "$lab"
    mkdir -p "$lab/bin"
    { cat "${FMP_LOCK:-bundle.lock}" && sed -n '/^\[/,$p' "$cache/packages.lock"; } >"$lab/bundle.lock"
    sed -i "s/^artifacts = .*/artifacts = $(grep --count '^\[artifact' "$lab/bundle.lock")/" "$lab/bundle.lock"
    exec unshare --mount --net --pid --fork --kill-child --mount-proc bash "$0" "$fmp" "$cache" unshared
fi
. scripts/lib/libvirt-host.sh
cd "$lab"
export XDG_STATE_HOME=$lab/state

cat >cluster.toml <<TOML
[cluster]
name = "lab"
profile = "local-vm"
kubernetes = "$(sed -n '/^\[artifact.kubelet\]/,/^$/ s/^version = "\(.*\)"/\1/p' bundle.lock)"
settings = 3

[environment]
kind = "libvirt"
hosts = ["local"]
storage = "default"

[environment.vm]
image = "file:$image"
sha256 = "$(sha256sum "$image" | cut -d ' ' -f 1)"
system = "debian-12"
bridge = "br0"
gateway = "198.18.0.1/24"
authorized-keys = "file:~/.ssh/id_ed25519.pub"
disk-gb = 8
emulated = true

[kubelet]
systemReserved = { cpu = "100m", memory = "256Mi" }

[packages]
source = "bundle"

[nodes.main-1]
role = "main"
address = "198.18.0.11"
TOML

# fails EDIT TEXT ARGUMENT…: FMP has to fail with TEXT if `sed` makes this edit in cluster.toml.
fails() {
    sed "$1" cluster.toml >wrong.toml
    if "$fmp" --file wrong.toml "${@:3}" >output 2>&1 || ! tr -s ' \n│' ' ' <output | grep --quiet "$2"; then
        cat output
        exit 1
    fi
    say "refused: $2"
}
fails 's/"local"/"nobody@198.18.0.1"/' 'no access to the hypervisor' check
fails 's/"br0"/"br9"/' 'no Linux bridge' check
fails 's/"default"/"full"/' 'is full' apply --yes
ip address add 198.18.0.11/32 dev lo
fails '' 'is in use by another machine' apply --yes
ip address delete 198.18.0.11/32 dev lo
[[ -z $(virsh list --all --name) && -z $(ls full) ]]
"$fmp" check

# This `virsh` kills FMP after the command that matches the pattern in KILL_AFTER.
cat >bin/virsh <<SCRIPT
#!/bin/bash
$(command -v virsh) "\$@" || exit
[[ \$* != *\$KILL_AFTER* ]] || kill -KILL "\$(cat $lab/pid)"
SCRIPT
chmod +x bin/virsh
for moment in 'vol-create-as*qcow2' define vol-clone attach-device 'vol-upload*seed.iso' 'stage: seeded' ' start ' \
    'stage: switching' 'stage: switched' 'vol-delete*seed.iso' 'stage: ready'; do
    status=0
    KILL_AFTER=$moment PATH=$lab/bin:$PATH bash -c 'echo $$ >pid && exec "$0" apply --yes' "$fmp" >output 2>&1 || status=$?
    [[ $status -eq 137 ]] || { cat output && exit 1; }
    say "killed after $moment"
done 2> >(grep -v Killed >&2)

# The rest runs through SSH.
sed -i 's/"local"/"root@198.18.0.1"/' cluster.toml
converge() {
    "$fmp" apply --yes
    "$fmp" plan
    "$fmp" kubectl -- get nodes
    ls -l default
    [[ -z $(find default -name '*seed*') && $(find default -name '*main-1*' | wc -l) -eq 1 ]]
    say "$1: the cluster is in sync, and no seed is left"
}
converge 'one main'
[[ ${FMP_WORK_NODE:-} != no ]] || exit 0
printf '%s\n' '[storage]' 'kind = "disk"' '[nodes.work-1]' 'role = "work"' 'address = "198.18.0.21"' 'vm.data-gb = 8' >>cluster.toml
converge 'with a work node'
