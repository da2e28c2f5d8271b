# Builds the archive of the test platform as a folder: target/platform. Existing files are not built again.
#
# Its images are built from Debian packages and a Go module, as in fixtures/platform/bundle.toml, in the same store as everything
# else. As root on Debian 12, missing packages are installed.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
. scripts/lib/prerequisites.sh

source=fixtures/platform
archive=$target/platform
lock=$target/platform.lock
# Without caches it takes a quarter of an hour on two processors.
minutes=120

# image FILE NAME: adds the image NAME of the bundle to the vendor's folder as FILE.
image() {
    local digest
    digest=$(awk -v name="$2" '$1 == name { sub(/^sha256:/, "", $3); print $3 }' <<<"$listed")
    [[ -n $digest ]] || die "the image $2 is not in the bundle"
    cp --reflink=auto "$store/blobs/$digest" "$archive.vendor/$1"
}

# Identifies the content of the archive: the digests of the images and of these files.
made_of() {
    echo "$listed"
    find "$source" "$0" -type f -print0 | LC_ALL=C sort --zero-terminated | xargs --null sha256sum
}

need_builders
need_sources
say "building the program"
cargo build --quiet --bin fmp
say "filling the store"
# Use Debian's current package versions, because only tests run these images.
timeout --kill-after=30 "${minutes}m" "$target/debug/fmp" --lock "$lock" --store "$store" \
    bundle build --manifest "$source/bundle.toml" --update
listed=$("$target/debug/fmp" --lock "$lock" --store "$store" bundle list)
made_of >"$archive.now"
if cmp --silent "$archive.now" "$archive.from" && [[ -e $archive/SHA256SUMS ]]; then
    say "$archive is complete"
    exit
fi
say "building the archive"
rm --recursive --force "$archive.vendor" "$archive.from" "$archive"
mkdir --parents "$archive.vendor"
cp --recursive "$source/manifests" "$archive.vendor/"
image postgres.tar standin-postgres-image
image redis.tar standin-redis-image
image search.tar standin-search-image
mapfile -t decisions <"$source/decisions"
"$target/debug/fmp" platform pack "$archive.vendor" --out "$archive" "${decisions[@]}"
rm --recursive --force "$archive.vendor"
mv "$archive.now" "$archive.from"
say "$archive is complete"
