# The systems of costs.sh, and its turns. The variable "system" names the one that is meant.

systems=() namespaces=()

namespace_of() { echo "multidc-costs-$$-$1"; }

local_sh() {
    local inside=()
    [[ " ${namespaces[*]} " != *" $(namespace_of "$system") "* ]] || inside=(ip netns exec "$(namespace_of "$system")")
    MULTIDC_LOCAL=$folder/$system "${inside[@]}" "$local_sh" "$@"
}

multidc() { local_sh multidc dc1 "$@"; }

up() {
    systems+=("$system")
    say "$system: starting"
    local_sh -q up "${build[@]}" "$@" >&2 || die $broken "the datacenters did not come up"
    build=(--no-build)
}

# up_on_loopback NAME OPTION...: all such systems use the same ports, so each gets a network of its own.
up_on_loopback() {
    local system=$1
    shift
    ip netns add "$(namespace_of "$system")"
    namespaces+=("$(namespace_of "$system")")
    ip -netns "$(namespace_of "$system")" link set lo up
    up --loopback "$@"
}

down_all() {
    local system namespace running
    running=$(jobs -p)
    # shellcheck disable=SC2086
    [ -z "$running" ] || kill -KILL $running 2>/dev/null || true
    for system in "${systems[@]}"; do local_sh -q down >&2 || say "costs.sh: $folder/$system could not be taken down"; done
    for namespace in "${namespaces[@]}"; do ip netns delete "$namespace"; done
    rm -rf "$folder"
}

# Prints the report. Figures of a turn with failures would mean nothing.
bench() {
    local report
    report=$(multidc bench "$@" --json 2>"$folder/bench.log") || die $broken "multidc bench $* has failed: $(tail -n 3 "$folder/bench.log")"
    grep -q '"failures":{},"unfinished":0' <<<"$report" || die $broken "operations have failed: $report"
    echo "$report"
}

# figure NAME: of each report on standard input. The first percentiles of a report are those of all operations.
figure() { awk -v name="\"$1\":" '{ print substr($0, index($0, name) + length(name)) + 0 }'; }

# turn KIND WORKLOAD OPTION...
turn() {
    local kind=$1 report
    shift
    report=$(bench "$@")
    echo "$report" >>"$folder/turns/$kind"
    say "$kind: $(figure operationsPerSecond <<<"$report") operations/s," \
        "p50 $(figure p50 <<<"$report") ms, p99 $(figure p99 <<<"$report") ms, max $(figure max <<<"$report") ms"
}

# timed_turn KIND COMMAND...: times a multidc command, including its startup.
timed_turn() {
    local kind=$1 seconds TIMEFORMAT=%1R
    shift
    seconds=$({ time multidc "$@" >"$folder/command.log" 2>&1; } 2>&1) ||
        die $broken "multidc $* has failed: $(tail -n 3 "$folder/command.log")"
    echo "{\"seconds\":${seconds/,/.}}" >>"$folder/turns/$kind"
    say "$kind: $seconds s"
}

median() { figure "$1" <"$folder/turns/$2" | sort -g | awk '{ all[NR] = $1 } END { print (all[int((NR + 1) / 2)] + all[int(NR / 2) + 1]) / 2 }'; }

# compare FIGURE KIND...: the median of each kind, and its ratio to that of the first.
compare() {
    local name=$1 first kind
    shift
    first=$(median "$name" "$1")
    for kind in "$@"; do
        awk -v kind="$kind" -v name="$name" -v first="$first" '{ printf "%-16s %-20s %10.1f  x%.2f\n", kind, name, $1, $1 / first }' \
            <<<"$(median "$name" "$kind")"
    done
}

# Between two moves, only "later" shows that there is more to do.
is_moving() {
    local report
    report=$(multidc balance --json --timeout 120) || die $broken "the moves could not be listed"
    [[ $report =~ \"moves\":\[\{|\"later\":[1-9] ]]
}

wait_for_moves() {
    local deadline=$((SECONDS + 600))
    while is_moving; do
        [ $SECONDS -lt $deadline ] || die $broken "replicas still move after 10 minutes"
        sleep 1
    done
}

# After many writes, replicas that fell behind are refilled, and stores compact their files.
wait_for_stores() {
    local deadline=$((SECONDS + 1800)) report
    say "waiting until the stores are quiet"
    until report=$(bench get --keys 100 --no-load --clients 1 --warm-up 0 --seconds 10) &&
        [ "$(figure diskBytesPerOperation <<<"$report" | cut -d. -f1)" = 0 ]; do
        [ $SECONDS -lt $deadline ] || die $broken "the stores still write after 30 minutes"
    done
}
