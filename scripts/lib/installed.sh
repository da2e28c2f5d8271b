# Tests the program as users install it, with cargo and as a package. Each creates a simulated cluster and one of seven machines, in
# empty folders outside this one.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
. scripts/lib/prerequisites.sh
need_machines
need_sources

folder=$(mktemp --directory)
trap 'rm --recursive --force "$folder"' EXIT

say "installing from the repository"
env --unset=CARGO_TARGET_DIR cargo install --locked --git "file://$project" --root "$folder/cargo" fmp
say "installing the package"
./scripts/package
dpkg-deb --extract "$target"/package/fmp_*_amd64.deb "$folder/package"

# in_sync PROGRAM ENVIRONMENT: creates a cluster from an empty folder and checks that the next plan has nothing to do.
in_sync() {
    local fmp=$1 environment=$2
    cd "$(mktemp --directory --tmpdir="$folder")"
    "$fmp" init --environment "$environment"
    # Only tests use this cluster name.
    sed --in-place 's/"fmp-local"/"fmp-real"/' cluster.toml
    [[ $environment == sim ]] || "$fmp" bundle build --from go --from deb
    "$fmp" apply --yes
    "$fmp" plan | tee plan.txt
    grep --quiet '^in sync' plan.txt
    [[ $environment == sim ]] || "$fmp" destroy --name fmp-real
}

for fmp in "$folder/cargo/bin/fmp" "$folder/package/usr/bin/fmp"; do
    for environment in sim local; do
        say "${fmp#"$folder"/}: a cluster of the kind $environment"
        in_sync "$fmp" "$environment"
    done
done
