# Sourced by every script: the folder of the project, progress lines with times, and a lock for test runs.

cd "$(dirname "${BASH_SOURCE[0]}")/../.."
project=$PWD
target=${CARGO_TARGET_DIR:-target}
store=${XDG_CACHE_HOME:-$HOME/.cache}/fmp/store
# The usual folders of Rust and Go, in case they are missing in PATH.
PATH=$PATH:$HOME/.cargo/bin:/usr/local/go/bin:/usr/sbin:/sbin

# Scripts mostly compile once. That takes less time and much less space without the state for later changes.
export CARGO_INCREMENTAL=${CARGO_INCREMENTAL:-0}

# say TEXT: prints a line of progress with the seconds since the script began.
say() { printf '[%4d s] %s\n' "$SECONDS" "$*"; }

die() {
    say "$*" >&2
    exit 1
}

# follow PID NAME LOG: waits for a job of this shell and returns its status. Prints the last line of its log twice a minute.
follow() {
    until timeout 30 tail --pid="$1" -s 0.1 --follow /dev/null || [[ $? -ne 124 ]]; do
        say "$(echo "$2: $(tail -n 1 "$3")" | tr -s ' ' | cut -c -70)"
    done
    wait "$1"
}

# only_run [FILE]: exits if another test run is in progress, because this one would remove its machines.
#
# The kernel releases the lock when the last process closes file descriptor 9. The programs of a run don't inherit it, because
# machines continue after the run.
only_run() {
    local file=${1:-/tmp/fmp-tests.lock}
    [[ -e $file ]] || (umask 0 && : >>"$file")
    exec 9<"$file"
    flock --nonblock 9 || die "another test run is in progress: it has locked $file"
    export FMP_RUN=$$
}
