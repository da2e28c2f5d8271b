# shellcheck shell=bash
# Checks with cargo-semver-checks that the library still has every public name of the last release.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"

release=c9bed9e
tools=${store%/*}/tools
PATH=$PATH:$tools/bin

command -v cargo-semver-checks >/dev/null || cargo install --locked --debug --root "$tools" cargo-semver-checks
# `fmp` exports the other crates whole, and the tool does not follow such exports. So it compares each crate.
cargo semver-checks --workspace --baseline-rev "$release" --release-type minor --all-features
