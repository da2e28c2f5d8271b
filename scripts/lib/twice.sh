# Runs scripts/local-cluster twice. The second run must find nothing to do. Then removes the cluster, unless it existed before.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"

machines=/var/lib/fmp-local/fmp-local/machines
was_there=$(compgen -G "$machines/*/address" || true)
./scripts/local-cluster
./scripts/local-cluster | tee "$target/second-time.log"
tail -n 1 "$target/second-time.log" | grep --quiet 'in sync'
[[ -n $was_there ]] || ./scripts/local-cluster --destroy
