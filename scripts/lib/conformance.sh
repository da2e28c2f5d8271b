# Runs Kubernetes' conformance tests on a new cluster of seven machines, with the Kubernetes of bundle.lock. Specs that fail are
# repeated alone. The reports are in target/conformance/VERSION.
#
# With the argument `network-policies` it runs the specs `Netpol` instead, on two virtual machines. Their reports are in the
# subfolder of that name.
#
# FMP_FOCUS chooses other specs, by a regular expression. FMP_SPECS_MINUTES limits their time, and FMP_SPECS_AT_ONCE says how many
# run at the same time. FMP_KEEP=1 keeps the machines.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
. scripts/lib/prerequisites.sh
. scripts/lib/bundle.sh
. scripts/lib/conformance-images.sh

version=$(locked_kubernetes)
work=$(realpath "$target")/conformance/$version
cluster=fmp-conformance
in_network=(nsenter "--net=/run/netns/fmp-$cluster")
# The tests use a server of this version with every cluster.
sample_version=1.29.15
# How many specs run at the same time. Most of them wait more than they compute.
processes=6
focus='\[Conformance\]'
minutes=300
reports=$work
nodes=
if [[ ${1-} == network-policies ]]; then
    # Virtual machines need minutes for one spec, and probes would time out beside another spec.
    processes=1 focus=Netpol minutes=480 reports=$work/$1 nodes=fixtures/real/policies/cluster.toml
fi
# The address of this computer in the network of the machines, and a port for the registry of the tests.
registry=198.18.0.1:5000
# Specs that need an image which can't be built here, each after its reason.
skipped=(
    # It looks for the files of Alpine Linux in the image `kitten`.
    'ImageVolume should succeed with pod and pull policy of Always'
)

fmp() { "$target/debug/fmp" --file "$work/cluster.toml" --lock "$bundle_lock" "$@"; }

# blob NAME: prints the path of a program of the bundle.
blob() {
    local digest
    digest=$(sed -n "/^\[artifact\.$1\]\$/,/^digest/s/^digest = \"sha256:\(.*\)\"\$/\1/p" "$bundle_lock")
    [[ -n $digest ]] || die "$bundle_lock has no $1: run scripts/build-bundle"
    echo "$store/blobs/$digest"
}

# module_field VERSION FIELD: downloads the module of Kubernetes, and prints one of its paths.
module_field() { (cd / && go mod download -json "k8s.io/kubernetes@v$1") | sed -n "s/^\t\"$2\": \"\(.*\)\",\$/\1/p"; }

# go_with VERSION COMMAND…: runs Go in a module that requires Kubernetes. The settings are those of the bundle, so that Go uses the
# packages that it has compiled for it.
go_with() {
    local module=$work/module-$1
    mkdir -p "$module"
    if [[ ! -e $module/go.sum ]]; then
        printf 'module fmp.local/conformance\n\ngo 1.21\n\nrequire k8s.io/kubernetes v%s\n' "$1" >"$module/go.mod"
        sed -n "s|^\t\(k8s.io/[^ ]*\) => ./staging/.*|replace \1 => \1 v0.${1#1.}|p" "$(module_field "$1" GoMod)" >>"$module/go.mod"
    fi
    shift
    (cd "$module" && GOFLAGS='-mod=mod -buildvcs=false -trimpath' GOGC=${GOGC:-400} GOWORK=off CGO_ENABLED=0 GOAMD64=v1 go "$@")
}

build_tests() {
    local images=k8s.io/kubernetes/test/images small=-ldflags='-s -w' set='-X k8s.io/component-base/version' major minor
    IFS=. read -r major minor _ <<<"$version"
    go_with "$version" test -c -vet=off "$small $set.gitVersion=v$version $set.gitMajor=$major $set.gitMinor=$minor" \
        -o "$work/bin/e2e.test" k8s.io/kubernetes/test/e2e
    go_with "$version" build "$small" -o "$work/bin/" "$images/agnhost" "$images/nonewprivs" github.com/onsi/ginkgo/v2/ginkgo
    install "$(blob kubectl)" "$work/bin/kubectl"
}

# use_registry NODE: lets a node pull the images of the tests from this computer. Some specs pull even if the node has the image.
use_registry() {
    local folder=/var/lib/fmp-local/$cluster hosts=/etc/containerd/certs.d/registry.k8s.io address
    address=$(<"$folder/machines/$1/address")
    echo "$address $(ssh-keygen -y -f "$folder/machines/$1/host_key")" >"$work/known_hosts"
    "${in_network[@]}" ssh -F none -i "$folder/operator_key" -o "UserKnownHostsFile=$work/known_hosts" -o BatchMode=yes \
        "root@$address" "mkdir -p $hosts && cat >$hosts/hosts.toml" <<<"server = \"http://$registry\""
}

clean_up() {
    rm --force "$work/kubeconfig"
    [[ -z ${server-} ]] || kill "$server" || true
    [[ -n ${FMP_KEEP-} ]] || fmp destroy --name "$cluster"
}

create_cluster() {
    rm --force "$work/cluster.toml"
    if [[ -n $nodes ]]; then
        sed "s/^kubernetes = .*/kubernetes = \"$version\"/" "$nodes" >"$work/cluster.toml"
    else
        fmp init >/dev/null
    fi
    sed --in-place "s/\"fmp-local\"/\"$cluster\"/" "$work/cluster.toml"
    trap clean_up EXIT
    fmp apply --yes >"$work/apply.log" 2>&1 || die "the cluster was not created; see $work/apply.log"
    fmp kubeconfig --embed --out "$work/kubeconfig"
    "${in_network[@]}" "$work/layers/busybox/bin/httpd" -f -p "$registry" -h "$work/registry" -c "$work/registry/httpd.conf" &
    server=$!
    local node
    for node in $(sed -n 's/^\[nodes\.\(.*\)\]$/\1/p' "$work/cluster.toml"); do use_registry "$node"; done
}

# specs REPORT OPTION…: runs specs in the network of the machines.
specs() {
    local report=$1
    shift
    "${in_network[@]}" "$work/bin/ginkgo" --no-color --silence-skips --fail-on-empty -v "--timeout=${FMP_SPECS_MINUTES:-$minutes}m" \
        "--output-dir=$reports" "--junit-report=$report.xml" "$@" "$work/bin/e2e.test" -- \
        --kubeconfig "$work/kubeconfig" --kubectl-path "$work/bin/kubectl" --provider skeleton >"$reports/$report.log" 2>&1 || {
        tail -n 8 "$reports/$report.log"
        return 1
    }
    tail -n 6 "$reports/$report.log"
}

# failed_specs REPORT: prints a regular expression for each spec that failed. The labels at the end of its name are left out,
# and each character with a special meaning becomes a dot.
failed_specs() {
    sed -n 's/.*<testcase name="\[It\] \([^"]*\)" .* status="\(failed\|panicked\|timedout\)".*/\1/p' "$reports/$1.xml" |
        sed 's/ \[[^]]*\]$//; s/&[#a-z0-9]*;/./g; s/[^A-Za-z0-9 ]/./g'
}

need_machines
need_sources
install_packages $(packages_for curl:curl dig:bind9-dnsutils nc.openbsd:netcat-openbsd ssh:openssh-client)
cargo test --quiet --workspace --test real --no-run
mkdir -p "$work/bin" "$reports"
say "building the tests of Kubernetes $version"
[[ -x $work/bin/kubectl ]] || build_tests
# Only specs of conformance use this server.
[[ -n $nodes || -x $work/bin/sample-apiserver ]] || go_with "$sample_version" build -ldflags='-s -w' -o "$work/bin/" k8s.io/sample-apiserver
sources=$(module_field "$version" Dir)/test/images
make_images
say "creating the cluster"
create_cluster
say "running the specs; $reports/all.log shows how far they are"
printf 'skipped: %s\n' "${skipped[@]}"
! specs all "--procs=${FMP_SPECS_AT_ONCE:-$processes}" "--focus=${FMP_FOCUS:-$focus}" "${skipped[@]/#/--skip=}" || exit 0
failed=$(failed_specs all)
[[ -n $failed ]] || die "the tests have failed outside of a spec"
say "repeating $(wc --lines <<<"$failed") specs alone"
specs alone "--focus=$(paste --serial --delimiters='|' <<<"$failed")"
