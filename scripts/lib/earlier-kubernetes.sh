# Builds the programs of the minor version of Kubernetes before that in bundle.lock, from which tests upgrade a cluster. Writes a lock with only these
# programs to the file that FMP_EARLIER_LOCK names, or to target/earlier-kubernetes.lock. Existing files are not built again.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
. scripts/lib/prerequisites.sh
. scripts/lib/bundle.sh

IFS=. read -r _ minor _ <<<"$(locked_kubernetes)"
version=$(grep --only-matching --max-count=1 "\"1\.$((minor - 1))\.[0-9]*\"," fmp-core/src/version.rs | tr -d '",')
lock=${FMP_EARLIER_LOCK:-target/earlier-kubernetes.lock}

need_builders
need_sources
say "building the program"
build_fmp
description=$(mktemp --suffix=.toml)
trap 'rm --force "$description"' EXIT
# Kubernetes is the first release in the description of the bundle.
"$target/debug/fmp" bundle manifest |
    sed "/^\[release\.etcd\]/,\$d; s/^version = .*/version = \"$version\"/" >"$description"
mkdir --parents "$(dirname "$lock")"
say "building Kubernetes $version"
"$target/debug/fmp" --lock "$lock" --store "$store" bundle build --update --manifest "$description" --from go
say "$lock has been written"
