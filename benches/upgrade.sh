#!/usr/bin/env bash
# Times the upgrade of seven local machines from Kubernetes 1.28.15 to 1.29.15: benches/upgrade.sh [ROUNDS]
#
# Each round upgrades three new clusters in turn: with the release e1b755a, with this program, and with this program and three nodes
# at a time. `./scripts/full earlier-releases` builds the programs and locks. The output of each run is in target/upgrade.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../scripts/lib/common.sh"

released=${FMP_EARLIER:-$target/earlier}/fmp-e1b755a
this=$target/debug/fmp
new_lock=${FMP_LOCK:-$target/kubernetes-1.29.lock}
folder=$target/upgrade
mkdir --parents "$folder"

# The earlier lock has only Kubernetes. Everything else stays the same.
kubernetes='/^\[artifact\.kube/,/^$/'
{ sed "${kubernetes}d" "$new_lock" && echo && sed -n "${kubernetes}p" "${FMP_EARLIER_LOCK:-$target/earlier-kubernetes.lock}"; } >"$folder/old.lock"

# measure NAME PROGRAM [TEXT]: TEXT is added to cluster.toml.
measure() {
    local file=$folder/cluster.toml began
    sed 's/^settings = .*/settings = 2/; s/^kubernetes = .*/kubernetes = "1.28.15"/' fixtures/local-7/cluster.toml >"$file"
    printf '%b' "${3-}" >>"$file"
    "$2" --file "$file" --lock "$folder/old.lock" apply --yes >"$folder/$1-installation.log" 2>&1
    # No upgrade begins while the budget of CoreDNS lacks a pod.
    "$this" --file "$file" --lock "$folder/old.lock" kubectl -- -n kube-system rollout status deployment/coredns --timeout=120s >/dev/null
    sed --in-place 's/1\.28\.15/1.29.15/' "$file"
    began=$SECONDS
    "$2" --file "$file" --lock "$new_lock" apply --yes >"$folder/$1.log" 2>&1
    echo "$1: $((SECONDS - began)) s"
    "$this" --file "$file" --lock "$new_lock" destroy --name fmp-local >/dev/null 2>&1
}

for round in $(seq "${1:-3}"); do
    measure "released-$round" "$released"
    measure "this-$round" "$this"
    measure "parallel-$round" "$this" '[maintenance]\nmax-unavailable = 3\n'
done
