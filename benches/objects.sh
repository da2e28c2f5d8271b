#!/usr/bin/env bash
# Times plans that create 5,000 and 10,000 objects, and plans that delete them: benches/objects.sh [ROUNDS]
#
# Half of the objects are ConfigMaps and half are Deployments, in 20 namespaces. The times are seconds of processor time.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../scripts/lib/common.sh"

fmp=$(realpath "${FMP:-$target/debug/fmp}")
folder=$(mktemp --directory)
trap 'rm --recursive --force "$folder"' EXIT
cd "$folder"
"$fmp" init --environment sim >/dev/null
"$fmp" apply --yes >/dev/null 2>&1
"$fmp" observe >without.json

# manifests PAIRS: prints this number of ConfigMaps and of Deployments.
manifests() {
    local at
    for at in $(seq "$1"); do
        echo "--- {apiVersion: v1, kind: ConfigMap, metadata: {name: c$at, namespace: n$((at % 20))}, data: {a: b}}"
        echo "--- {apiVersion: apps/v1, kind: Deployment, metadata: {name: d$at, namespace: n$((at % 20))}, spec: {"
        echo "  selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: 'a:1'}]}}}}"
    done
}

# measure WHAT FILE OBSERVATION
measure() {
    local TIMEFORMAT="$1: %U s"
    time "$fmp" --file "$2" plan --observed "$3" --exit-zero >/dev/null
}

for count in 5000 10000; do
    mkdir "$count"
    manifests $((count / 2)) >"$count/all.yaml"
    { cat cluster.toml && echo -e "[components.manifests]\nall = \"$count\""; } >"$count.toml"
    "$fmp" --file "$count.toml" plan --observed without.json --exit-zero --out plan.json >/dev/null
    jq --slurpfile plan plan.json '.api.known.objects += ([$plan | .. | objects | select(.key and .manifest)
        | {key, value: {known: {digest: .manifest}}}] | from_entries)' without.json >"$count.json"
done
for _ in $(seq "${1:-3}"); do
    for count in 5000 10000; do
        measure "create $count" "$count.toml" without.json
        measure "in sync $count" "$count.toml" "$count.json"
        measure "delete $count" cluster.toml "$count.json"
    done
done
