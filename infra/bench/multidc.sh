# shellcheck shell=bash disable=SC2034,SC2154 # it shares variables with compare.sh
# The systems multidc and multidc-0.2.0, and their variants, such as multidc+64+together: further keyspaces in the same silos.

readonly released=multidc-0.2.0

is_multidc() { is_one_of "${1%%+*}" multidc $released; }
is_variant() { [[ $1 =~ ^multidc(-0\.2\.0)?(\+[1-9][0-9]{0,3})?(\+together)?(\+large)?$ && $1 = *+* ]]; }
has_system() { [[ " ${systems[*]} " = *$1* ]]; }

keyspace_of() { if [[ $1 = *+* ]]; then echo "bench-${1#*+}" | tr + -; else echo default; fi; }
shards_of() { if [[ $1 =~ \+([0-9]+) ]]; then echo "${BASH_REMATCH[1]}"; else echo "$shards"; fi; }
keys_of() { if [[ $1 = *+large ]]; then echo "$large_keys"; else echo "$keys"; fi; }

# ask_multidc SYSTEM ARGUMENT...: each release is asked by its own program.
ask_multidc() {
    local system=$1
    shift
    if [ "${system%%+*}" = $released ]; then
        "$local_sh" exec dc1 "$released_program" "$@" --config "$MULTIDC_LOCAL/released-dc1/appsettings.json"
    else
        "$local_sh" multidc dc1 "$@"
    fi
}

require_released() {
    released_program=$(bash "$root/tests/MultiDc.Upgrade.Tests/prepare.sh" 0.2.0)/silo/multidc ||
        die "$missing" "release 0.2.0 could not be built; that needs the history of the repository"
}

# The settings of the silos of both releases. Those of --set come last, and win.
silo_settings() {
    # Clients are in dc1: leaders too, as with etcd.
    [ "$leaders" = spread ] || printf '%s\n' --set MultiDc:PreferredLeaderDatacenters:0=dc1
    # Otherwise the heartbeats of one keyspace would go on for a minute, in the turns of the others.
    ! has_system + || printf '%s\n' --set MultiDc:QuiesceAfterTicks=80
    [ ${#settings[@]} -eq 0 ] || printf '%s\n' "${settings[@]}"
}

heap_limit() { [ -z "$heap_mib" ] || printf 'DOTNET_GCHeapHardLimit=0x%X\n' $((heap_mib << 20)); }

start_silos() {
    local options environment cache_bytes=$((large_keys * (16 + value_bytes) / 10)) least_bytes=$((8 << 20))
    mapfile -t options < <(silo_settings)
    mapfile -t environment < <(heap_limit)
    ! has_system +large || options=(--set "MultiDc:StoreCacheBytes=$((cache_bytes > least_bytes ? cache_bytes : least_bytes))" "${options[@]}")
    if [ "$network" = wan ]; then
        "$local_sh" check >/dev/null || die "$not_permitted" "a WAN is not permitted here: leave it out with --networks loopback"
    else
        options+=(--loopback)
    fi

    say "$network: starting three silos"
    env "${environment[@]}" "$local_sh" -q up --silos 1 --shards "$shards" --no-build "${options[@]}" >&2 || die "$broken" "MultiDc did not come up"
}

# Another system beside today's, with the same Redis servers: it has another name, other ports and other folders.
start_released() {
    say "starting three silos of release 0.2.0"
    local n folder options environment
    mapfile -t options < <(silo_settings)
    mapfile -t environment < <(heap_limit)
    for n in 1 2 3; do
        folder=$MULTIDC_LOCAL/released-dc$n
        mkdir "$folder"
        sed -E 's/"multidc-local"/"multidc-released"/; s|/dc([123])-a/store"|/released-dc\1/store"|; s/(:|: )([12][123])001\b/\1\2101/g' \
            "$MULTIDC_LOCAL/dc$n-a/appsettings.json" >"$folder/appsettings.json"
        start_server $released $n "$folder/silo.log" env -u MULTIDC_LOCAL DOTNET_EnableDiagnostics=0 "${environment[@]}" \
            "$released_program" run --config "$folder/appsettings.json" "${options[@]}"
    done

    wait_for_server 180 "$started_pid" "$folder/silo.log" grep -q "serves on gateway" "$folder/silo.log"
}

create_keyspace() {
    local options=(--shards "$(shards_of "$1")" --timeout 60)
    [[ $1 != *+together* ]] || options+=(--leaders dc1)
    ask_multidc "$1" keyspace create "$(keyspace_of "$1")" "${options[@]}" >>"$results/progress.log" 2>&1 ||
        die "$broken" "the keyspace of $1 could not be created; see $results/progress.log"
}

# Elections may give all shards to the silo that was up first. Today's program moves the leaders of both releases.
place_leaders() {
    local places=dc1,dc2,dc3 folder=dc1-a
    [[ $leaders = spread && $1 != *+together* ]] || places=dc1
    [ "${1%%+*}" != $released ] || folder='released-dc1'
    "$local_sh" multidc dc1 bench ping --config "$MULTIDC_LOCAL/$folder/appsettings.json" --keyspace "$(keyspace_of "$1")" \
        --place-leaders $places --clients 1 --warm-up 0 --seconds 0.5 --timeout 60 >>"$results/progress.log" 2>&1 ||
        die "$broken" "the leaders of $1 have not moved to $places; see $results/progress.log"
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
    for system in multidc $released; do
        pids=${server_pids[$system]:-}
        [ "$system" != multidc ] || pids=$(silo_pids)
        [ -n "$pids" ] || continue
        line="$network $system peak memory of the silos, MiB:"
        for pid in $pids; do line+=" $(awk '$1 == "VmHWM:" { print int($2 / 1024) }' "/proc/$pid/status")"; done
        say "$line"
        echo "$line" >>"$results/memory.txt"
    done
}
