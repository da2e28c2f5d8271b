# shellcheck shell=bash
# Checks the pipelines of `fmp init --ci`: with their linters, and with the real gh and glab against a server on this computer. Then
# compares 1,000 plans against a revision with live plans. Needs micromamba and Python.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
. scripts/lib/prerequisites.sh
. scripts/lib/python.sh

tools=${FMP_PIPELINE_TOOLS:-${store%/*}/pipeline-tools}
[[ -x $tools/bin/glab ]] || micromamba create --yes --quiet --prefix "$tools" --channel conda-forge actionlint gh glab shellcheck
# This package has a copy of GitLab's schema.
need_python_packages check-jsonschema

FMP_CLIENTS=$tools/bin cargo test --locked --test pull_requests pipelines::

fmp=$(realpath "$target")/debug/fmp
folder=$(mktemp --directory)
trap 'rm --recursive --force "$folder"' EXIT
(
    cd "$folder"
    git init --quiet
    "$fmp" init --environment ssh --ci github
    "$fmp" init --ci gitlab
    PATH=$tools/bin:$PATH actionlint -verbose
    "$python/bin/check-jsonschema" --builtin-schema gitlab-ci .gitlab-ci.yml .gitlab/*.yml
)

FMP_EDITS=${FMP_EDITS:-1000} cargo test --locked --test pull_requests random_edits -- --nocapture
