# shellcheck shell=bash disable=SC2034,SC2154 # it shares variables with compare.sh
# The system multidc, its previous release, and their variants, such as multidc+64+together: further keyspaces in the same silos.

readonly releases=(multidc-previous)
declare -A release_programs=() release_ports=([multidc-previous]=101)

is_release() { is_one_of "${1%%+*}" "${releases[@]}"; }
is_multidc() { [ "${1%%+*}" = multidc ] || is_release "$1"; }
is_variant() {
    is_multidc "$1" && [[ $1 =~ ^[^+]+(\+[1-9][0-9]{0,3})?(\+together|\+spread)?(\+follower-commits)?(\+large)?$ && $1 = *+* ]]
}
has_system() { [[ " ${systems[*]} " = *$1* ]]; }

keyspace_of() { if [[ $1 = *+* ]]; then echo "bench-${1#*+}" | tr + -; else echo default; fi; }
shards_of() { if [[ $1 =~ \+([0-9]+) ]]; then echo "${BASH_REMATCH[1]}"; else echo "$shards"; fi; }
keys_of() { if [[ $1 = *+large ]]; then echo "$large_keys"; else echo "$keys"; fi; }

# The settings of the silo in the client's datacenter. They name that datacenter.
config_of() {
    local folder=$client_dc-a
    ! is_release "$1" || folder=${1%%+*}-$client_dc
    echo "$MULTIDC_LOCAL/$folder/appsettings.json"
}

# multidc_connection DATACENTER: the gateways and the ClusterId are those of infra/local.
multidc_connection() {
    echo "Gateways=dc1=$(address_in 1):21001,dc2=$(address_in 2):22001,dc3=$(address_in 3):23001;Datacenter=$1;ClusterId=multidc-local"
}

# ask_multidc SYSTEM ARGUMENT...: each release is asked by its own program.
ask_multidc() {
    local system=$1
    shift
    if is_release "$system"; then
        "$local_sh" exec "$client_dc" "${release_programs[${system%%+*}]}" "$@" --config "$(config_of "$system")"
    else
        "$local_sh" multidc "$client_dc" "$@"
    fi
}

require_release() {
    release_programs[$1]=$(bash "$root/tests/MultiDc.Upgrade.Tests/prepare.sh" "${1#*-}")/silo/multidc ||
        die "$missing" "the previous release could not be built; that needs the history of the repository"
}

# The settings of the silos of all releases. Those of --set come last, and win.
silo_settings() {
    # Clients are in dc1: leaders too, as with etcd.
    [ "$leaders" != together ] || printf '%s\n' --set MultiDc:PreferredLeaderDatacenters:0=dc1
    # Otherwise the heartbeats of one keyspace would go on for a minute, in the turns of the others.
    ! has_system + || printf '%s\n' --set MultiDc:QuiesceAfterTicks=80
    [ ${#settings[@]} -eq 0 ] || printf '%s\n' "${settings[@]}"
}

heap_limit() { [ -z "$heap_mib" ] || printf 'DOTNET_GCHeapHardLimit=0x%X\n' $((heap_mib << 20)); }

start_silos() {
    local options environment cache_bytes=$((large_keys * (16 + value_bytes) / 10)) least_bytes=$((8 << 20))
    mapfile -t options < <(silo_settings)
    mapfile -t environment < <(heap_limit)
    ! has_system +large ||
        options=(--set "MultiDc:StoreCacheBytes=$((cache_bytes > least_bytes ? cache_bytes : least_bytes))" "${options[@]}")
    if [ "$network" != loopback ]; then
        "$local_sh" check >/dev/null || die "$not_permitted" "a WAN is not permitted here: leave it out with --networks loopback"
    else
        options+=(--loopback)
    fi

    say "$network: starting three silos"
    env "${environment[@]}" "$local_sh" -q up --silos 1 --shards "$shards" --no-build "${options[@]}" >&2 ||
        die "$broken" "MultiDc did not come up"
}

# Another system beside today's, with the same Redis servers: it has another name, other ports and other folders.
start_release() {
    say "starting three silos of the previous release"
    local n folder options environment
    mapfile -t options < <(silo_settings)
    mapfile -t environment < <(heap_limit)
    for n in 1 2 3; do
        folder=$MULTIDC_LOCAL/$1-dc$n
        mkdir "$folder"
        sed -E -e "s/\"multidc-local\"/\"$1\"/; s|/dc$n-a/store\"|/$1-dc$n/store\"|" \
            -e '/"Insecure"/d' -e "s/(:|: )([12][123])001\b/\1\2${release_ports[$1]}/g" \
            "$MULTIDC_LOCAL/dc$n-a/appsettings.json" >"$folder/appsettings.json"
        start_server "$1" $n "$folder/silo.log" env -u MULTIDC_LOCAL DOTNET_EnableDiagnostics=0 "${environment[@]}" \
            "${release_programs[$1]}" run --config "$folder/appsettings.json" "${options[@]}"
    done

    wait_for_server 180 "$started_pid" "$folder/silo.log" grep -q "serves on gateway" "$folder/silo.log"
}

create_keyspace() {
    local options=(--shards "$(shards_of "$1")" --timeout 60)
    [[ $1 != *+together* ]] || options+=(--leaders dc1)
    ask_multidc "$1" keyspace create "$(keyspace_of "$1")" "${options[@]}" >>"$results/progress.log" 2>&1 ||
        die "$broken" "the keyspace of $1 could not be created; see $results/progress.log"
    [[ $1 != *+follower-commits* ]] || alter_keyspace "$1" --follower-commits on
}

# alter_keyspace SYSTEM OPTION...
alter_keyspace() {
    ask_multidc "$1" keyspace alter "$(keyspace_of "$1")" "${@:2}" --timeout 60 >>"$results/progress.log" 2>&1 ||
        die "$broken" "the keyspace of $1 did not take ${*:2}; see $results/progress.log"
}

silo_pids() { cut -d' ' -f1 "$MULTIDC_LOCAL"/dc?-a.pid; }

# RocksDB goes on compacting after a large load. That belongs to the load, not to the first turns.
wait_until_silos_rest() {
    local pids before deadline=$((SECONDS + 120))
    mapfile -t pids < <(silo_pids)
    while before=$(ticks_of "${pids[@]}") && sleep 2 && [ $(($(ticks_of "${pids[@]}") - before)) -gt "$(getconf CLK_TCK)" ]; do
        [ $SECONDS -lt $deadline ] || { say "the silos are still busy with the load" && break; }
    done
}

# The greatest resident memory of each silo since its start.
report_memory() {
    local system pid pids line
    for system in multidc "${releases[@]}"; do
        pids=${server_pids[$system]:-}
        [ "$system" != multidc ] || pids=$(silo_pids)
        [ -n "$pids" ] || continue
        line="$network $system peak memory of the silos, MiB:"
        for pid in $pids; do line+=" $(awk '$1 == "VmHWM:" { print int($2 / 1024) }' "/proc/$pid/status")"; done
        say "$line"
        echo "$line" >>"$results/memory.txt"
    done
}
