# The bundle: fills the store with all programs and images of a cluster, and writes bundle.lock.
#
# A small program does this, so that it can run while `fmp` itself is still being compiled.

# The lock that the scripts write and the tests on machines read.
bundle_lock=${FMP_LOCK:-bundle.lock}

# Releases that only the checks of scripts/full need.
rarely_used=(kube-network-policies traefik traefik-image metallb-controller metallb-controller-image registry helm sops)
# Releases that the cluster of fixtures/local-7 does not need.
unused=(
    "${rarely_used[@]}" metrics-server metrics-server-image local-path-provisioner local-path-provisioner-image
    busybox busybox-image packages
)

# The example is named each time: then cargo chooses the features that the tests have, and builds dependencies only once.
build_filler() { cargo build --locked --example build "$@"; }
build_fmp() { build_filler --bin fmp "$@"; }

# fill_store [--trial] [SOURCE…] [without RELEASE…]: gets all releases from these kinds of sources. Without a SOURCE, it downloads
# release files whose servers answer. Go and a C compiler are installed only if something has to be built here.
fill_store() {
    local prepare='set -euo pipefail; . scripts/lib/common.sh; . scripts/lib/prerequisites.sh; need_sources' flags=()
    [[ ${1-} != --trial ]] || { flags=("$1") && shift; }
    "$target/debug/examples/build" --prepare "$prepare" "${flags[@]}" "$bundle_lock" "$store" "$@"
}

# locked_kubernetes: prints the version of Kubernetes in the lock.
locked_kubernetes() { sed -n '/^\[artifact\.kubelet\]$/,/^version/s/^version = "\(.*\)"$/\1/p' "$bundle_lock"; }
