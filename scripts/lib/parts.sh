# Runs the parts of a test run. Each part has a time limit, a log and a line in the table, and is counted in the last line.

logs=$target/parts
mkdir -p "$logs"
rows=()
passed=0 failed=0 skipped=0
# The end of the whole run. No part gets more than the remaining time.
deadline=$((${FMP_TEST_MINUTES:-85} * 60))

# part NAME SECONDS COMMAND…: runs a part and prints its result.
part() {
    begin "$@"
    finish "$1"
}

# begin NAME SECONDS COMMAND…: starts a part in the background. `finish NAME` waits for it.
begin() {
    local name=$1 limit=$2 log=$logs/$1.log
    shift 2
    limit=$((limit < deadline - SECONDS ? limit : deadline - SECONDS))
    limit=$((limit > 1 ? limit : 1))
    say "$name: $*"
    (
        SECONDS=0
        # The part does not inherit the lock of this run (file descriptor 9), because its machines may continue after the run.
        timeout --kill-after=30 "$limit" "$@" >"$log" 2>&1 </dev/null 9>&- &
        echo $! >"$log.pid"
        status=0
        wait $! || status=$?
        echo "$status $SECONDS" >"$log.end"
    ) &
    echo $! >"$log.job"
}

# finish NAME: waits for a part and counts its results. Prints the log if it failed.
finish() {
    local log=$logs/$1.log status seconds good bad results left result=ok
    follow "$(cat "$log.job")" "$1" "$log"
    rm "$log.job" "$log.pid"
    read -r status seconds <"$log.end"
    # A command's output is waited for. What runs beside this script keeps the lock of the run for a moment after its end.
    read -r good bad results <<<"$(
        awk '/^test result:/ { good += $4; bad += $6; results++ } END { print good + 0, bad + 0, results + 0 }' "$log"
    )"
    if [[ $status -ne 0 ]]; then
        result=FAILED
        [[ $status -ne 124 && $status -ne 137 ]] || result='FAILED: out of time'
        # A part without test results counts as one test.
        [[ $bad -gt 0 ]] || bad=1
        tail -n "${FMP_TAIL:-100}" "$log"
    elif [[ $good -eq 0 && $results -gt 0 ]]; then
        result='FAILED: no test of it ran' bad=1
        tail -n "${FMP_TAIL:-100}" "$log"
    elif [[ $good -eq 0 ]]; then
        good=1
    fi
    # A test that can't run on this computer says so, and Rust's harness counts it as passed.
    left=$(grep --count '^skipped: .* needs ' "$log" || true)
    grep '^skipped: .* needs ' "$log" || true
    say "$1: $result"
    count "$1" "$seconds" "$result" "$((good - left))" "$bad" "$left"
}

# skip NAME WHY: reports a skipped part, which is a failure in CI.
skip() {
    if [[ ${CI:-} == true ]]; then
        say "$1: FAILED: can't be skipped in CI: $2"
        count "$1" 0 "FAILED: $2" 0 1 0
    else
        say "$1: skipped: $2"
        count "$1" 0 "skipped: $2" 0 0 1
    fi
}

count() {
    rows+=("$(printf '%-22s %7s  %6s %6s  %s' "$1" "$2" "$4" "$5" "$3")")
    passed=$((passed + $4)) failed=$((failed + $5)) skipped=$((skipped + $6))
}

# conclude: prints the table and, as the last line, only the counts. Fails if anything failed.
conclude() {
    printf '\n%-22s %7s  %6s %6s  %s\n' part seconds passed failed result
    printf '%s\n' "${rows[@]}"
    printf '%-22s %7s\n\n' 'all, by the clock' "$SECONDS"
    printf '%s passed, %s failed' "$passed" "$failed"
    [[ $skipped -eq 0 ]] || printf ', %s skipped' "$skipped"
    printf '\n'
    [[ $failed -eq 0 ]]
}

# Ends running parts when the run is stopped, instead of waiting for their time limits.
stop_parts() {
    local pid
    for pid in "$logs"/*.log.pid; do
        [[ ! -e $pid ]] || kill "$(cat "$pid")" 2>/dev/null || true
    done
}
