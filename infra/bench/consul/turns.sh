# shellcheck shell=bash disable=SC2154 # consul.sh sets the variables
# The turns of consul.sh, and its tables. The variable "system" names the one that is meant.

load_number=0

find_leader() { wait_until "$system has a leader" "find_${system}_leader"; }

# The processor time of the three servers. The second field of a line may hold anything, but ends at the last parenthesis.
server_ticks() {
    local pid
    for pid in ${pids[$system]}; do cat "/proc/$pid/stat"; done | awk '{ sub(/^.*\) /, ""); ticks += $12 + $13 } END { print ticks }'
}

is_dns_only() { [ "${workloads[*]}" = dns ]; }

# generate WORKLOAD SECONDS: prints "figures OPERATIONS SECONDS P50-MS P99-MS".
generate() {
    if [ "$1" != dns ]; then
        wrk --threads 1 --connections "$connections" --duration "$2s" --timeout 10s --script "$here/consul/load.lua" "$leader" \
            -- "$1" "$keys" "$value_bytes" $load_number
        return
    fi

    echo "bench.service.consul A" >"$folder/queries"
    dnsperf -v -s 127.0.0.1 -p "${dns_port_of_url[$leader]}" -d "$folder/queries" -q "$connections" -l "$2" >"$folder/answers" &&
        awk '$1 == ">" { if ($2 != "NOERROR") exit 1; print 1000 * $NF }' "$folder/answers" >"$folder/turns/dns" &&
        echo "figures $(wc -l <"$folder/turns/dns") $2 $(percentile 50 1 dns) $(percentile 99 1 dns)"
}

# Without EDNS, Consul sends at most three records.
prepare_dns() {
    local n
    find_leader
    for n in 1 2 3; do
        http --request PUT --data '{"Name": "bench", "ID": "'$n'", "Address": "192.0.2.'$n'"}' "$leader/v1/agent/service/register" ||
            die "$broken" "$system: the service could not be registered"
    done

    wait_until "$system answers by DNS" generate dns 5 >/dev/null
}

# load WORKLOAD SECONDS: sets "figures" to operations/s, p50 ms, p99 ms and server µs/op.
load() {
    local ticks report
    find_leader
    load_number=$((load_number + 1))
    ticks=$(server_ticks)
    report=$(generate "$1" "$2") || die "$broken" "$system, $1: the load has failed: $report"
    ticks=$(($(server_ticks) - ticks))
    figures=$(awk -v server_us=$((ticks * 1000000 / $(getconf CLK_TCK))) \
        '$1 == "figures" { printf "%.0f %.2f %.2f %.1f", $2 / $3, $4, $5, server_us / $2 }' <<<"$report")
    [ -n "$figures" ] || die "$broken" "$system, $1: the load has printed no figures: $report"
}

# watch_keys MEAN-PAUSE-MS SEED: prints "leader MS" or "follower MS" for each watcher.
watch_keys() {
    local nodes
    find_leader
    read -ra nodes <<<"${urls[$system]}"
    python3 "$here/consul/watchers.py" "$1" "$2" "$leader" "${nodes[@]}" || die "$broken" "$system: the watchers have failed"
}

# .NET compiles the busy parts of a program while it runs. Consul is compiled already.
prepare() {
    local put_seconds=$warm_up
    [ "$system" = multidc ] || put_seconds=1
    say "$system: writing $keys keys, and warming up"
    find_leader
    http --show-error --no-progress-meter --fail-early --parallel --parallel-immediate --request PUT \
        --data "$(printf "%0${value_bytes}d" 0)" "$leader/v1/kv/bench/load/[1-$keys]" >/dev/null ||
        die "$broken" "$system: the keys could not be written"
    # The first gets fail if a key is missing.
    load get $(((put_seconds + 1) / 2))
    load put "$put_seconds"
    watch_keys 5 0 >/dev/null
    [ "$system" != multidc ] || wait_until "dc1 leads" dc1_leads
}

load_turn() {
    local rate p50 p99 server_us
    load "$1" "$seconds"
    echo "$figures" >>"$folder/turns/$1-$system"
    read -r rate p50 p99 server_us <<<"$figures"
    say "round $round: $1, $system: $rate operations/s, p50 $p50 ms, p99 $p99 ms, $server_us µs/op of the servers"
}

watch_turn() {
    local turn=$folder/turns/watch node line="round $round: watchers, $system"
    watch_keys 50 "$round" >"$turn"
    for node in leader follower; do
        sed -n "s/^$node //p" "$turn" | tee -a "$turn-$node-$system" >"$turn-last"
        line+="; $node p50 $(percentile 50 1 watch-last) ms, p99 $(percentile 99 1 watch-last) ms"
    done

    say "$line"
}

# percentile PER-CENT COLUMN FILE: by the nearest rank.
percentile() {
    cut -d' ' -f"$2" "$folder/turns/$3" | LC_ALL=C sort -g |
        awk -v p="$1" '{ all[NR] = $1 } END { rank = int((p * NR + 99) / 100); print all[rank < 1 ? 1 : rank] }'
}

# cell PER-CENT COLUMN KIND: the figure, and for MultiDc its ratio to Consul's.
cell() {
    local own
    own=$(percentile "$1" "$2" "$3-$system")
    printf %s "$own"
    [[ $system = multidc && ${#systems[@]} -eq 2 ]] || return 0
    awk -v own="$own" -v other="$(percentile "$1" "$2" "$3-consul")" 'BEGIN { printf " **×%.2f**", own / other }'
}

print_tables() {
    local kind
    echo "| workload, $connections connections | system | operations/s | lowest to highest | p50 ms | p99 ms | server µs/op |"
    echo "|---|---|---|---|---|---|---|"
    for kind in "${workloads[@]}"; do
        for system in "${systems[@]}"; do
            echo "| $kind | $system | $(cell 50 1 "$kind") | $(percentile 0 1 "$kind-$system") to $(percentile 100 1 "$kind-$system") |" \
                "$(cell 50 2 "$kind") | $(cell 50 3 "$kind") | $(cell 50 4 "$kind") |"
        done
    done

    ! is_dns_only || return 0
    printf '\n%s\n%s\n' "| from a put until its watcher wakes, at the | system | watchers | p50 ms | p99 ms |" "|---|---|---|---|---|"
    for kind in leader follower; do
        for system in "${systems[@]}"; do
            echo "| $kind | $system | $(wc -l <"$folder/turns/watch-$kind-$system") |" \
                "$(cell 50 1 "watch-$kind") | $(cell 99 1 "watch-$kind") |"
        done
    done
}
