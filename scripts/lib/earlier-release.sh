# Builds `fmp` as it was in each earlier release. The test real_full_earlier_release creates clusters with these programs.
#
# The programs are fmp-COMMIT in target/earlier, or in the folder that FMP_EARLIER names. Existing files are not built again.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"

# As in tests/real/earlier_release.rs.
releases=(b623478 e1b755a c9bed9e)
folder=${FMP_EARLIER:-$(realpath "$target")/earlier}

source=$(mktemp --directory)
trap 'rm --recursive --force "$source"' EXIT
for release in "${releases[@]}"; do
    program=$folder/fmp-$release
    [[ ! -x $program ]] || continue
    say "building the program of $release"
    mkdir "$source/$release"
    git archive "$release" | tar --extract --directory "$source/$release"
    CARGO_TARGET_DIR=$folder cargo build --quiet --manifest-path "$source/$release/Cargo.toml" --package fmp --bin fmp
    cp "$folder/debug/fmp" "$program"
done
