#!/usr/bin/env bash
# Times one hop of the control plane on seven local machines: benches/hop.sh [ROUNDS]
#
# Each round upgrades two new clusters in turn: with the release c9bed9e, and with this program. The time is that from the plan of the
# first hop to the plan of the second. FMP_LOCK is a lock with a route, as `./scripts/full route` builds it. The output of each run
# is in target/hop, with the time of each line.
set -euo pipefail
# shellcheck source=scripts/lib/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../scripts/lib/common.sh"

released=${FMP_EARLIER:-$target/earlier}/fmp-c9bed9e
this=${FMP:-$target/debug/fmp}
lock=${FMP_LOCK:?the path of a lock with a route}
folder=$target/hop
file=$folder/cluster.toml
mkdir --parents "$folder"

from=$(sed -n '/^\[earlier\./{s/[^"]*"\([^"]*\)".*/\1/p;q}' "$lock")
to=$(sed -n '/^\[artifact\.kubelet\]/{n;s/.*"\(.*\)"/\1/p}' "$lock")

# In the lock for the start of the route, the artifacts of the oldest version replace those of the newest.
awk -v RS= -v oldest="^.earlier.\"$from\"" '
    { sub(oldest, "[artifact") }
    /^\[artifact/ { count += !($1 in tables); tables[$1] = $0 }
    END { print "format = 1\nartifacts = " count; for (name in tables) print "\n" tables[name] }
' "$lock" >"$folder/old.lock"

write_file() { sed "s/fmp-local/fmp-hop/; s/^settings = .*/settings = 3/; s/^kubernetes = .*/kubernetes = \"$1\"/" fixtures/local-7/cluster.toml >"$file"; }
destroy() { "$this" --file "$file" --lock "$lock" destroy --name fmp-hop >/dev/null 2>&1; }
trap 'destroy || true' EXIT

# measure NAME PROGRAM: sets took_ms.
measure() {
    local line output run now began first=
    write_file "$from"
    "$2" --file "$file" --lock "$folder/old.lock" apply --yes >"$folder/$1-installation.log" 2>&1
    # No upgrade begins while the budget of CoreDNS lacks a pod.
    "$2" --file "$file" --lock "$folder/old.lock" kubectl -- -n kube-system rollout status deployment/coredns --timeout=120s >/dev/null
    write_file "$to"
    took_ms='' began=${EPOCHREALTIME/[.,]/}
    exec {output}< <(exec "$2" --file "$file" --lock "$lock" apply --yes 2>&1)
    run=$!
    while [[ -z $took_ms ]] && IFS= read -r -t 600 -u "$output" line; do
        now=$(((${EPOCHREALTIME/[.,]/} - began) / 1000))
        printf '%7d ms  %s\n' "$now" "$line"
        case $line in
            'hop 1 '*) first=${first:-$now} ;;
            'hop 2 '*) took_ms=$((now - first)) ;;
        esac
    done >"$folder/$1.log"
    kill -KILL "$run" || true
    exec {output}<&-
    [[ -n $took_ms ]] || die "the second hop did not begin: see $folder/$1.log"
    destroy
}

for round in $(seq "${1:-3}"); do
    measure "released-$round" "$released"
    before_ms=$took_ms
    measure "this-$round" "$this"
    echo "released: $before_ms ms, this: $took_ms ms, $((100 * took_ms / before_ms)) %"
done
