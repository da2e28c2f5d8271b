# shellcheck shell=bash
# Imports what the real OpenTofu and ansible-inventory print: import, plan, import again.
#
# With FMP_WRITE=1 it records their output in fixtures/import for the ordinary tests. OpenTofu comes from conda-forge, if it is not
# installed.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
. scripts/lib/prerequisites.sh

tools=${store%/*}/opentofu
PATH=$PATH:$tools/bin
need_programs ansible-inventory:ansible-core
if ! command -v tofu >/dev/null; then
    command -v micromamba >/dev/null || die "missing: OpenTofu, or micromamba to install it"
    micromamba create --quiet --yes --prefix "$tools" --override-channels --channel conda-forge opentofu
fi
cargo build --quiet --locked --bin fmp
program=$(realpath "$target/debug/fmp")
folder=$(mktemp --directory)
trap 'rm --recursive --force "$folder"' EXIT

# import_and_apply NAME COMMAND…: creates a simulated cluster of the machines that a command prints.
import_and_apply() {
    local name=$1
    shift
    [[ -z ${FMP_WRITE-} ]] || "$@" >"$project/fixtures/import/$name.json"
    "$program" init --environment ssh >/dev/null
    sed --in-place 's/^kind = "ssh"$/kind = "sim"/' cluster.toml
    "$@" | "$program" machines import
    "$program" plan --exit-zero --out plan.json >/dev/null
    "$program" apply --yes plan.json | tail -n 1
    cp cluster.toml first.toml
    "$@" | "$program" machines import
    cmp cluster.toml first.toml
    "$program" plan | tail -n 1
}

say "$(tofu version | head -n 1)"
mkdir "$folder/opentofu" "$folder/ansible"
cd "$folder/opentofu"
cp "$project/examples/opentofu/main.tf" .
tofu fmt -check
tofu apply -auto-approve >/dev/null
import_and_apply opentofu tofu output -json

say "a machine is gone"
tofu apply -auto-approve -var workers=3 >/dev/null
tofu output -json fmp_nodes | "$program" machines import | tee import.txt
grep --quiet '^missing  work-4' import.txt
cmp cluster.toml first.toml

say "$(ansible-inventory --version | head -n 1)"
cd "$folder/ansible"
import_and_apply ansible ansible-inventory --inventory "$project/fixtures/import/inventory.ini" --list
