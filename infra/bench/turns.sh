# shellcheck shell=bash disable=SC2034,SC2154 # it shares variables with compare.sh
# Bringing the systems up, and their turns. All are up all the time; one is under load. What the others use meanwhile is written down too.

# Where a client runs.
client_dc=dc1

# takes_turn SYSTEM WORKLOAD CLIENTS
takes_turn() {
    local pattern
    for pattern in "${skipped[@]}"; do
        # shellcheck disable=SC2053 # it is a pattern
        [[ $2,$3,$1 != $pattern ]] || return 1
    done

    # Three load generators would insert the same keys, and would sum the accounts during each other's transfers.
    [[ $network != everywhere || ($1 =~ ^(multidc|etcd|kahuna|ping) && ! $2 =~ ycsb-e|transfer) ]] || return 1
    case $1,$2 in
        # A ping is a ping whatever the others do.
        ping,*) [[ $2 = "${workloads[0]}" && $2 != activate ]] ;;
        *,activate) [[ $1 = grain* ]] ;;
        *,ycsb-e) [[ ! $1 =~ ^(grain|dotnext|kahuna) ]] ;;
        *,transfer) is_multidc "$1" || is_one_of "$1" etcd postgres ;;
    esac
}

# The workloads in which a system takes turns.
workloads_of() {
    local workload clients
    for workload in "${workloads[@]}"; do
        for clients in "${client_counts[@]}"; do
            if takes_turn "$1" "$workload" "$clients"; then echo "$workload" && break; fi
        done
    done
}

keep_systems_with_turns() {
    local system
    systems=()
    for system in "$@"; do
        if [ -n "$(workloads_of "$system")" ]; then systems+=("$system"); else say "$network: $system takes no turns"; fi
    done
}

bring_up() {
    start_silos
    local system
    for system in "${releases[@]}"; do ! has_system "$system" || start_release "$system"; done
    for system in "${systems[@]}"; do
        case $system in multidc*+*) create_keyspace "$system" ;; multidc* | ping) ;; *) "start_${system/-/_}" ;; esac
        keep_leaders_spread "$system"
    done

    for system in "${systems[@]}"; do [ "$system" = ping ] || load_keys "$system"; done
    # Leaders run other code than followers, so they move before the servers warm up.
    place_leaders
    gather_leaders
    warm_servers_up
    ! has_system +large || wait_until_silos_rest
    # Load on cold servers can cause elections.
    place_leaders
    report_leaders "before the first turn"
}

take_down() {
    local job
    # Load generators in the background, and the shells that wait for them.
    for job in $(jobs -pr); do
        pkill -P "$job" || true
        kill "$job" 2>/dev/null || true
    done

    stop_servers
    "$local_sh" -q down >/dev/null 2>&1 || true
}

# bench SYSTEM WORKLOAD OPTION...: prints one JSON object.
bench() {
    local system=$1 workload=$2
    shift 2
    [ "$workload" != activate ] || { workload="get" && set -- --activate "$@"; }
    case $system in
        multidc*) ask_multidc "$system" bench "$workload" --json --keyspace "$(keyspace_of "$system")" "$@" ;;
        ping) "$local_sh" multidc "$client_dc" bench ping --json "$@" ;;
        *) "bench_${system/-/_}" "$workload" --json "$@" ;;
    esac 2>>"$results/progress.log"
}

# put_load SYSTEM WORKLOAD SEED OPTION...: prints one line of JSON for each load generator.
put_load() {
    local n pid pids=() status=0 options=(--no-load --keys "$(keys_of "$1")" --value-bytes "$value_bytes" "${@:4}")
    if [ "$network" != everywhere ]; then
        bench "$1" "$2" --seed "$3" "${options[@]}"
        return
    fi

    for n in 1 2 3; do
        client_dc=dc$n bench "$1" "$2" --seed $((3 * $3 + n)) "${options[@]}" >"$MULTIDC_LOCAL/report-dc$n" &
        pids+=($!)
    done

    for pid in "${pids[@]}"; do wait "$pid" || status=$?; done
    cat "$MULTIDC_LOCAL"/report-dc?
    return $status
}

# Each load generator times its turn from its own start.
describe_overlap() {
    [ "$network" = everywhere ] || return 0
    stat -c %.3Y "$MULTIDC_LOCAL"/report-dc? | tr , . | sort -n |
        awk 'NR == 1 { first = $1 } { last = $1 } END { printf "; the load generators ended within %.1f s", last - first }'
}

load_keys() {
    local began=$SECONDS options=(--keys "$(keys_of "$1")" --clients 16 --warm-up 0 --seconds 3 --timeout 60) large=()
    [[ $1 != multidc+*large ]] || large=(--load-in-batches)
    bench "$1" put --value-bytes "$value_bytes" "${options[@]}" "${large[@]}" >/dev/null ||
        die "$broken" "keys could not be loaded into $1; see $results/progress.log"
    if [[ $(workloads_of "$1") = *transfer* ]]; then
        ! is_multidc "$1" || alter_keyspace "$1" --transactions on
        bench "$1" transfer "${options[@]}" >/dev/null ||
            die "$broken" "accounts could not be opened in $1; see $results/progress.log"
    fi

    say "$network $1: loaded $(keys_of "$1") keys in $((SECONDS - began)) s"
}

# .NET compiles the busy parts of a program while it runs, for a quarter of a minute at this load. Each workload has other busy parts.
warm_servers_up() {
    local system workload duration
    local -A shortened=()
    for system in "${systems[@]}"; do
        for workload in $(workloads_of "$system"); do
            duration=${shortened[${system%%+*},$workload]:-$load_seconds}
            say "$network $system: warming up with $workload for $duration s"
            put_load "$system" "$workload" 0 --clients 64 --warm-up 0 --seconds "$duration" >>"$results/progress.log" ||
                die "$broken" "$system, $workload: the warm-up failed; see $results/progress.log"
            # Variants share their silos, which are warm now.
            shortened[${system%%+*},$workload]=3
        done
    done
}

take_turns() {
    local round workload clients system order
    for round in $(seq "$rounds"); do
        for workload in "${workloads[@]}"; do
            for clients in "${client_counts[@]}"; do
                # Who comes first in one round comes last in the next.
                order=("${systems[@]}")
                [ $((round % 2)) -eq 1 ] || mapfile -t order < <(printf '%s\n' "${systems[@]}" | tac)
                for system in "${order[@]}"; do take_turn; done
            done
        done
    done
}

take_turn() {
    takes_turn "$system" "$workload" "$clients" || return 0
    local name=$workload file idle rates
    [ "$system" != ping ] || name=ping
    mkdir -p "$results/$network"
    file=$results/$network/$name,$clients,$system,$(next_number "$results/$network/$name,$clients,$system").json
    [ "$system" != etcd ] || move_etcd_leader
    idle=$(ticks_of_others)
    put_load "$system" "$workload" "$round" --clients "$clients" --warm-up "$warm_up" --seconds "$seconds" >"$file.part" ||
        die "$broken" "$system, $name, $clients clients: failed; see $file.part and $results/progress.log"
    idle=$(($(ticks_of_others) - idle))
    if ! peer_leads_in_dc1 "$system"; then
        say "$network round $round: $name, $clients clients, $system: NOT counted, because the leader has left dc1"
        return
    fi

    mv "$file.part" "$file"
    echo "$network $name $clients $system $idle $(getconf CLK_TCK) $(awk "BEGIN { print $warm_up + $seconds }")" >>"$results/idle.txt"
    rates=$(sed -n 's/.*"operationsPerSecond":\([0-9.]*\).*/\1/p' "$file" | paste -sd+)
    say "$network round $round: $name, $clients clients, $system: $rates operations/s$(describe_overlap)"
    sleep "$settle"
}

# Results that are there already are kept.
next_number() {
    local number=1
    while [ -e "$1,$number.json" ]; do number=$((number + 1)); done
    echo $number
}
