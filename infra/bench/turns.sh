# Bringing the systems up, and their turns. All are up all the time; one is under load. What the others use meanwhile is written down too.

bring_up() {
    start_silos
    ! has_system "$released" || start_released
    local system
    for system in "${systems[@]}"; do
        case $system in multidc*+*) create_keyspace "$system" ;; multidc* | ping) ;; *) "start_${system/-/_}" ;; esac
    done

    local -A is_warm=()
    for system in "${systems[@]}"; do
        [ "$system" != ping ] || continue
        # Variants share their silos, which need to warm up only once.
        load_keys "$system" "${is_warm[${system%%+*}]:-$load_seconds}"
        if is_one_of transfer "${workloads[@]}" && has_transactions "$system"; then
            open_accounts "$system" "${is_warm[${system%%+*}]:-$load_seconds}"
        fi
        is_warm[${system%%+*}]=1
    done

    ! has_system +large || wait_until_silos_rest
    for system in "${systems[@]}"; do
        if is_multidc "$system" || [ "$system" = grain-multidc ]; then place_leaders "$system"; fi
    done
}

take_down() {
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
        ping) "$local_sh" multidc dc1 bench ping --json "$@" ;;
        *) "bench_${system/-/_}" "$workload" --json "$@" ;;
    esac 2>>"$results/progress.log"
}

# For long enough that .NET has compiled what is busy for good: it does so while a program runs, for a quarter of a minute at this load.
load_keys() {
    local began=$SECONDS options=(--keys "$(keys_of "$1")" --value-bytes "$value_bytes" --clients 64 --warm-up 0 --seconds "$2")
    [[ $1 != multidc+*large ]] || options+=(--load-in-batches --timeout 60)
    bench "$1" put "${options[@]}" >/dev/null || die $broken "keys could not be loaded into $1; see $results/progress.log"
    say "$network $1: loaded $(keys_of "$1") keys and warmed up in $((SECONDS - began)) s"
}

has_transactions() { is_one_of "${1%%+*}" multidc etcd postgres; }

# Transfers run other code than puts, so they warm up too.
open_accounts() {
    ! is_multidc "$1" ||
        ask_multidc "$1" keyspace alter "$(keyspace_of "$1")" --transactions on --timeout 60 >>"$results/progress.log" 2>&1 ||
        die $broken "transactions could not be turned on in $1; see $results/progress.log"
    bench "$1" transfer --keys "$(keys_of "$1")" --clients 64 --warm-up 0 --seconds "$2" >/dev/null ||
        die $broken "accounts could not be opened in $1; see $results/progress.log"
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
    # A ping is a ping whatever the others do.
    [ "$system" != ping ] || [ "$workload" = "${workloads[0]}" ] || return 0
    [[ $workload != activate || $system = grain* ]] || return 0
    [[ $workload != ycsb-e || ! $system =~ ^(grain|dotnext) ]] || return 0
    [ "$workload" != transfer ] || [ "$system" = ping ] || has_transactions "$system" || return 0
    local name=$workload file idle pattern
    for pattern in "${skipped[@]}"; do
        # shellcheck disable=SC2053 # it is a pattern
        [[ $workload,$clients,$system != $pattern ]] || return 0
    done

    [ "$system" != ping ] || name=ping
    mkdir -p "$results/$network"
    file=$results/$network/$name,$clients,$system,$(next_number "$results/$network/$name,$clients,$system").json
    idle=$(ticks_of_others)
    bench "$system" "$workload" --no-load --keys "$(keys_of "$system")" --value-bytes "$value_bytes" --clients "$clients" --warm-up "$warm_up" --seconds "$seconds" --seed "$round" >"$file.part" ||
        die $broken "$system, $name, $clients clients: failed; see $file.part and $results/progress.log"
    mv "$file.part" "$file"
    echo "$network $name $clients $system $(($(ticks_of_others) - idle)) $(getconf CLK_TCK) $(awk "BEGIN { print $warm_up + $seconds }")" >>"$results/idle.txt"
    say "$network round $round: $name, $clients clients, $system: $(sed -n 's/.*"operationsPerSecond":\([0-9.]*\).*/\1/p' "$file") operations/s"
    sleep "$settle"
}

# Results that are there already are kept.
next_number() {
    local number=1
    while [ -e "$1,$number.json" ]; do number=$((number + 1)); done
    echo $number
}
