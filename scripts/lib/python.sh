# shellcheck shell=bash disable=SC2154
# An environment for the Python packages that checks need. Needs common.sh and prerequisites.sh.

python=${store%/*}/python

# need_python_packages PACKAGE==VERSION…
need_python_packages() {
    need_programs python3:python3
    python3 -c 'import ensurepip' 2>/dev/null || install_packages python3-venv
    [[ -x $python/bin/pip ]] || python3 -m venv "$python"
    "$python/bin/pip" install --quiet --disable-pip-version-check "$@"
}
