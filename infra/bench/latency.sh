#!/usr/bin/env bash
# Each datacenter's latency over a WAN, at a rate that leaves the processors idle: see infra/bench/README.md, or "latency.sh --help".
# shellcheck disable=SC2034,SC1091,SC1090 # it shares variables with the parts of compare.sh
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
local_sh=$root/infra/local/local.sh
comparison=$root/tests/MultiDc.Comparison/bin/Release/net11.0/MultiDc.Comparison
export MULTIDC_LOCAL=${MULTIDC_LOCAL:-$here/.run}
readonly wrong_usage=64 missing=69 broken=70 not_permitted=77 interrupted=130

# At this rate, profiling and recompiling would continue during the turns. These settings finish them in the warm-up.
export DOTNET_TieredPGO=${DOTNET_TieredPGO:-0} DOTNET_TC_CallCountThreshold=${DOTNET_TC_CallCountThreshold:-1E}

for part in ../functions ../local/runtime ../local/packages servers multidc debian etcd leaders; do source "$here/$part.sh"; done

network=everywhere client_dc=dc1 rate=25 rounds=3 seconds=3 warm_up=30 gather_seconds=90 shards=8 leaders=auto build=1 results=
systems=(etcd multidc multidc+follower-commits)
workloads=(put get grain activation lock session transaction event cached local)
round_trips=(65 75 135)
settings=() orders=() answers=()

usage() {
    cat <<'EOF'
usage: latency.sh [OPTION...]      as root: measures each datacenter's latency for etcd and MultiDc alternately, and prints a table

  --systems "etcd multidc multidc+follower-commits"
                                   the last is a second keyspace, with --follower-commits on; default: all three
  --workloads "put get grain activation lock session transaction event cached local"
                                   the default. There are also transfer, orleans-cold and orleans-warm. etcd runs only put and get.
                                   See infra/bench/README.md
  --round-trips "65 75 135"        milliseconds for dc1-dc2, dc1-dc3 and dc2-dc3
  --leaders auto|together|spread   auto: MultiDc's default policy; together: pinned to dc1, which saves the wait; default: auto
  --gather-seconds N               how long the warm-up may last until the leaders of "auto" have settled; default: 90
  --warm-up N                      the minimum seconds of load before the first turn; default: 30
  --rate N                         operations per second in each datacenter; default: 25
  --rounds N  --seconds N          the number and length of the turns for each system and workload; default: 3 and 3
  --shards N                       of each keyspace; default: 8
  --set SECTION:KEY=VALUE          a setting of MultiDc's silos; repeatable
  --results FOLDER                 default: infra/bench/results/<time>
  --no-build                       use what is built

exit codes: 0 measured; 64 wrong option; 69 a program or package is missing; 70 something did not start or an operation failed;
            77 no WAN is permitted here; 130 interrupted
EOF
}

# require_value OPTION VALUE PATTERN
require_value() { [[ $2 =~ ^($3)$ ]] || die $wrong_usage "'$2' is not a valid value of $1; see \"latency.sh --help\""; }

take_options() {
    local name system='(etcd|multidc|multidc\+follower-commits)'
    local workload='(put|get|grain|activation|lock|session|transaction|event|cached|local|transfer|orleans-cold|orleans-warm)'
    while [ $# -gt 0 ]; do
        case $1 in
            --help | -h) usage && exit 0 ;;
            --no-build) build=0 && shift && continue ;;
            --systems) require_value "$1" "${2:-}" "$system( $system)*" && read -ra systems <<<"$2" ;;
            --workloads) require_value "$1" "${2:-}" "$workload( $workload)*" && read -ra workloads <<<"$2" ;;
            --round-trips) require_value "$1" "${2:-}" '[0-9]+ [0-9]+ [0-9]+' && read -ra round_trips <<<"$2" ;;
            --leaders) require_value "$1" "${2:-}" 'auto|together|spread' && leaders=$2 ;;
            --set) require_value "$1" "${2:-}" '.+=.*' && settings+=(--set "$2") ;;
            --results) require_value "$1" "${2:-}" '.+' && results=$2 ;;
            --gather-seconds | --warm-up | --rate | --rounds | --seconds | --shards)
                require_value "$1" "${2:-}" '[1-9][0-9]{0,3}'
                name=${1#--}
                printf -v "${name//-/_}" %s "$2"
                ;;
            *) die $wrong_usage "'$1' is not an option; \"latency.sh --help\" lists them" ;;
        esac
        shift 2
    done
}

# Prints a line of JSON for each pair of workload and system.
list_loads() {
    local workload system
    for workload in "${workloads[@]}"; do
        for system in "${systems[@]}"; do
            [ "$system" != etcd ] || is_one_of "$workload" put get || continue
            printf '{"workload":"%s","system":"%s","keyspace":"%s"}\n' "$workload" "$system" "$(keyspace_of "$system")"
        done
    done
}

start_systems() {
    local system
    [ "$leaders" != together ] || settings+=(--set MultiDc:PreferredLeaderDatacenters:0=dc1)
    say "starting three silos"
    "$local_sh" -q up --silos 1 --shards "$shards" --no-build "${settings[@]}" --round-trip "dc1:dc2=${round_trips[0]}" \
        --round-trip "dc1:dc3=${round_trips[1]}" --round-trip "dc2:dc3=${round_trips[2]}" >&2 || die $broken "MultiDc did not come up"
    trap 'stop_servers; "$local_sh" -q down' EXIT
    for system in "${systems[@]}"; do
        case $system in etcd) start_etcd ;; *+*) create_keyspace "$system" ;; esac
        if [ "$system" != etcd ] && is_one_of transfer "${workloads[@]}"; then alter_keyspace "$system" --transactions on; fi
        keep_leaders_spread "$system"
    done

    place_leaders
}

# Each datacenter keeps one process for all turns, because a new one would spend its turn compiling. "local.sh down" ends them.
start_generators() {
    local dc order answer
    for dc in dc1 dc2 dc3; do
        mkfifo "$MULTIDC_LOCAL/$dc".{orders,answers}
        DOTNET_EnableDiagnostics=0 setsid "$local_sh" exec $dc "$comparison" latency generate --datacenter $dc \
            --address "$(address_in "${dc#dc}")" \
            --multidc "$(multidc_connection $dc);Timeout=60;PingTimeout=5" --etcd "$(etcd_client_url 1)" \
            <"$MULTIDC_LOCAL/$dc.orders" >"$MULTIDC_LOCAL/$dc.answers" 2>>"$results/progress.log" &
        disown $!
        exec {order}>"$MULTIDC_LOCAL/$dc.orders" {answer}<"$MULTIDC_LOCAL/$dc.answers"
        orders+=("$order")
        answers+=("$answer")
    done
}

# begin_load RATE SECONDS LOAD...
begin_load() {
    local order IFS=,
    for order in "${orders[@]}"; do echo "{\"rate\":$1,\"seconds\":$2,\"loads\":[${*:3}]}" >&"$order"; done
}

# Prints each datacenter's results.
finish_load() {
    local answer line
    for answer in "${answers[@]}"; do
        read -r -u "$answer" line || die $broken "a load generator has ended; see $results/progress.log"
        echo "$line"
    done
}

describe_leaders() {
    local system
    for system in "${systems[@]}"; do [ "$system" = etcd ] || echo "$system leaders: $(count_leaders "$system")"; done
}

# All loads run at once, and share three times a turn's rate. Leaders have settled if two checks find them in the same single datacenter.
warm_up_and_settle() {
    local began=$SECONDS before places=
    while :; do
        begin_load $((3 * rate / ${#loads[@]} + 1)) $((warm_up < 10 ? warm_up : 10)) "${loads[@]}"
        before=$places
        [ "$leaders" != auto ] || places=$(describe_leaders)
        finish_load >/dev/null
        say "warmed up for $((SECONDS - began)) s${places:+; }${places//$'\n'/; }"
        [ $((SECONDS - began)) -ge "$warm_up" ] || continue
        [ -n "$places" ] || return 0
        if [ "$places" = "$before" ] && ! grep -qvw "dc.=$shards" <<<"$places"; then return 0; fi
        [ $((SECONDS - began)) -lt "$gather_seconds" ] || break
    done

    say "the leaders have NOT gathered in one datacenter in $gather_seconds s; the run continues"
}

take_turns() {
    local round load turn
    for round in $(seq "$rounds"); do
        say "round $round of $rounds"
        for load in "${loads[@]}"; do
            [[ $load != *etcd* ]] || move_etcd_leader
            begin_load "$rate" "$seconds" "$load"
            turn=$(finish_load)
            if [[ $load = *etcd* ]] && ! etcd_leads_in_dc1; then
                say "a turn of etcd is NOT counted, because its leader has left dc1"
            else
                echo "$turn"
            fi
        done

        mapfile -t loads < <(printf '%s\n' "${loads[@]}" | tac)
    done
}

main() {
    take_options "$@"
    mapfile -t loads < <(list_loads)
    [ ${#loads[@]} -gt 0 ] || die $wrong_usage "etcd runs only the workloads put and get"
    "$local_sh" check >/dev/null || exit $not_permitted
    [ $build -eq 0 ] || build_all
    [ -x "$comparison" ] || die $missing "$comparison is not built: leave out --no-build"
    ! has_system etcd || require_etcd
    results=$(realpath -m "${results:-$here/results/$(date -u +%Y%m%dT%H%M%SZ)}")
    mkdir -p "$results"
    trap 'exit $interrupted' INT TERM HUP
    trap 'die $broken "a load generator has ended; see $results/progress.log"' PIPE
    start_systems
    start_generators
    say "writing the keys"
    begin_load 1 0 "${loads[@]}"
    finish_load >/dev/null
    warm_up_and_settle
    report_leaders "before the first turn"
    take_turns >"$results/latency.jsonl"
    report_leaders "after the last turn"
    {
        printf 'Round trips: %s, %s and %s ms. Each datacenter starts %s operations per second.\n\n' "${round_trips[@]}" "$rate"
        "$comparison" latency table "$results/latency.jsonl"
    } | tee "$results/latency.md" || die $broken "operations have failed; see $results/progress.log"
}

main "$@"
