#!/usr/bin/env bash
# Whether silos stay within their memory: see "memory.sh --help".
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

# As local.sh has them.
readonly not_kept=6 wrong_usage=64 missing=69 broken=70 interrupted=130

# shellcheck source=infra/functions.sh
source "$here/../functions.sh"

usage() {
    cat <<'END'
usage: memory.sh [OPTION...]      overwrites many shards under a heap limit, kills the silos, starts them again, and reads

  --shards N          default: 512
  --heap-mib N        the heap of each silo (DOTNET_GCHeapHardLimit); default: 768
  --times N           how many times the heap's size is written; default: 10
  --value-bytes N     default: 100000
  --clients N         default: 128
  --datacenters 1|3   with one silo each, on 127.0.0.1; default: 1
  --port N            the first of 9 ports; default: 24100
  --program FILE      multidc or multidc.dll; default: the one that "dotnet build -c Release" has built

It needs Linux and curl, and works in a temporary folder.

exit codes: 0 no replica stopped, and the restart serves; 6 that is not so; 64 wrong option; 69 something is missing;
70 something did not start; 130 interrupted
END
}

shards=512 heap_mib=768 times=10 value_bytes=100000 clients=128 datacenters=1 port=24100
program=$here/../../src/MultiDc.Host/bin/Release/net11.0/multidc
while [ $# -gt 0 ]; do
    case $1 in
        --help | -h) usage && exit 0 ;;
        --shards | --heap-mib | --times | --value-bytes | --clients | --datacenters | --port)
            [[ ${2:-} =~ ^[1-9][0-9]{0,8}$ ]] || die $wrong_usage "$1 needs a positive whole number"
            name=${1#--}
            printf -v "${name//-/_}" %s "$2"
            ;;
        --program)
            [ $# -ge 2 ] || die $wrong_usage "$1 needs a value"
            program=$2
            ;;
        *) die $wrong_usage "'$1' is no option; \"memory.sh --help\" lists them" ;;
    esac
    shift 2
done

[[ $datacenters = [13] ]] || die $wrong_usage "--datacenters is 1 or 3"
[ -f "$program" ] || die $missing "there is no $program: build it, or name it with --program"
command -v curl >/dev/null || die $missing "curl is needed: apt-get install curl"
multidc=("$(realpath "$program")")
[[ $program != *.dll ]] || multidc=(dotnet "${multidc[@]}")

work=$(mktemp -d)
cd "$work"
pids=()
kill_silos() {
    [ ${#pids[@]} -gt 0 ] || return 0
    { kill -9 "${pids[@]}" && wait "${pids[@]}"; } 2>/dev/null || true
    pids=()
}
trap 'exit $interrupted' INT TERM HUP
trap 'kill_silos; rm -rf "$work"' EXIT

topology=() gateways=()
for ((i = 0; i < datacenters; i++)); do
    topology+=(--set "MultiDc:Datacenters:$i:Name=dc$i" --set "MultiDc:Datacenters:$i:Gateways:0=127.0.0.1:$((port + 3 * i + 1))")
    gateways+=(--gateway "dc$i=127.0.0.1:$((port + 3 * i + 1))")
done

# fail CODE MESSAGE
fail() {
    grep -hE ' (crit|fail):|Unhandled|Out of memory' ./*.log | cut -c1-250 | head -n 5 >&2 || true
    die "$@"
}

# web DATACENTER PATH
web() { curl --silent --fail --max-time 30 --noproxy '*' "http://127.0.0.1:$((port + 3 * $1 + 2))/$2"; }

# start_silos CODE: ends with the code if they do not become ready.
start_silos() {
    local i deadline=$((SECONDS + 600))
    for ((i = 0; i < datacenters; i++)); do
        DOTNET_GCHeapHardLimit=$(printf %x $((heap_mib << 20))) "${multidc[@]}" run "${topology[@]}" \
            --web "127.0.0.1:$((port + 3 * i + 2))" --set MultiDc:SiloKey=only-for-this-trial-on-the-loopback-address \
            --set "MultiDc:Datacenter=dc$i" --set "MultiDc:DataFolder=$work/dc$i" \
            --set MultiDc:Keyspaces:0:Name=default --set "MultiDc:Keyspaces:0:ShardCount=$shards" --set "Silo:Name=dc$i/silo-1" \
            --set "Silo:SiloPort=$((port + 3 * i))" --set "Silo:GatewayPort=$((port + 3 * i + 1))" >>"dc$i.log" 2>&1 &
        pids+=($!)
    done

    for ((i = 0; i < datacenters; i++)); do
        until web $i health/ready >/dev/null; do
            if [ $SECONDS -ge $deadline ] || ! kill -0 "${pids[i]}" 2>/dev/null; then fail "$1" "dc$i did not become ready"; fi
            sleep 0.5
        done
    done
}

# metric DATACENTER PATTERN: the sum of the lines that match.
metric() { web "$1" metrics | awk -v pattern="^$2" '$0 ~ pattern { sum += $NF } END { printf "%.0f\n", sum }'; }

most_log=0 most_resident=0
check_silos() {
    local i value
    for ((i = 0; i < datacenters; i++)); do
        value=$(metric $i multidc_replica_stops_total) || fail $not_kept "dc$i does not answer"
        [ "$value" = 0 ] || fail $not_kept "$value replicas of dc$i have stopped"
        ! grep -q OutOfMemory "dc$i.log" || fail $not_kept "dc$i has run out of memory"
        value=$(metric $i multidc_replica_log_size_bytes)
        most_log=$((value > most_log ? value : most_log))
        value=$(awk '/^VmHWM/ { print $2 }' "/proc/${pids[i]}/status")
        most_resident=$((value > most_resident ? value : most_resident))
    done
}

keys=$((8 * shards))
bench() {
    "${multidc[@]}" bench "$@" "${gateways[@]}" --keys $keys --value-bytes "$value_bytes" --clients "$clients" --warm-up 0 --timeout 120 &
    local client=$!

    # The client would wait for each of its writes.
    while kill -0 $client 2>/dev/null; do
        if grep -qE 'OutOfMemory| crit: ' ./*.log; then kill -9 $client; fi
        sleep 0.5
    done

    wait $client
}
done_in() { sed -nE 's/^throughput .*; ([0-9,]+) done$/\1/p' <<<"$1" | tr -d ,; }
failures_in() { sed -nE 's/^failures +//p' <<<"$1"; }

start_silos $broken
written=0 load=() began=$SECONDS
while [ $written -lt $((times * heap_mib << 20)) ]; do
    report=$(bench put --seconds $((heap_mib / 40 + 1)) "${load[@]}") || fail $not_kept "writes fail after $((written >> 20)) MiB"
    written=$((written + ($(done_in "$report") + (written == 0 ? keys : 0)) * value_bytes))
    load=(--no-load)
    check_silos
    say "$((written >> 20)) MiB written; failures: $(failures_in "$report")"
done

echo "written    $((written >> 20)) MiB to $shards shards in $((SECONDS - began)) s, under a heap of $heap_mib MiB; no replica stopped"
kill_silos
began=$SECONDS
start_silos $not_kept
ready_after=$((SECONDS - began))
found=$("${multidc[@]}" scan bench/ --timeout 120 "${gateways[@]}" | wc -l) || fail $not_kept "the restart serves no scan"
[ "$found" = $keys ] || fail $not_kept "the restart has $found of $keys keys"
"${multidc[@]}" put after-the-restart yes --timeout 120 "${gateways[@]}" >/dev/null || fail $not_kept "the restart takes no write"
check_silos
echo "restart    after kill -9: ready in $ready_after s, has all $keys keys, and takes writes"
echo "memory     at most $((most_resident >> 10)) MiB resident in a silo; at most $((most_log >> 20)) MiB of log between two rounds"
