#!/usr/bin/env bash
# What an application with the recommended setup sends between datacenters: see "traffic.sh --help".
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
local_sh=$root/infra/local/local.sh
export MULTIDC_LOCAL=${MULTIDC_LOCAL:-$here/.run}

# As local.sh has them.
readonly wrong_usage=64 broken=70 not_permitted=77 interrupted=130

# shellcheck source=infra/functions.sh
source "$root/infra/functions.sh"

readonly system=$MULTIDC_LOCAL/system web=http://127.0.0.1:5080
multidc=$root/src/MultiDc.Host/bin/Release/net11.0/multidc
application=$root/tests/MultiDc.Traffic.Application/bin/Release/net11.0/MultiDc.Traffic.Application
settle=150 seconds=60 calls=500 build=()

usage() {
    cat <<'END'
usage: traffic.sh [OPTION...]      as root; counts the bytes between three datacenters, while idle and for each kind of call

  --settle S           how long the system is left alone before it is counted; default: 150
  --seconds S          how long the idle system is counted; default: 60
  --calls N            calls of each kind; default: 500
  --multidc FILE       another multidc, such as that of the previous release
  --application FILE   another build of tests/MultiDc.Traffic.Application
  --no-build           use what is built

It sets a system up with "multidc init" and "multidc app create" in the networks of infra/local/local.sh, and runs one silo of MultiDc
and one of the application in each datacenter. It counts whole IP packets, so the figures include the headers of TLS, TCP and IP.

exit codes: 0 counted; 64 wrong option; 70 something did not start, or a call failed; 77 no WAN is permitted here; 130 interrupted
END
}

while [ $# -gt 0 ]; do
    case $1 in
        --help | -h) usage && exit 0 ;;
        --no-build) build=(--no-build) ;;
        --settle | --seconds | --calls)
            [[ ${2:-} =~ ^[1-9][0-9]{0,5}$ ]] || die $wrong_usage "$1 needs a whole number from 1 to 999999"
            printf -v "${1#--}" %s "$2"
            shift
            ;;
        --multidc | --application)
            [[ -f ${2:-} && -x $2 ]] || die $wrong_usage "$1 needs an executable file"
            printf -v "${1#--}" %s "$(realpath "$2")"
            shift
            ;;
        *) die $wrong_usage "'$1' is not an option; \"traffic.sh --help\" lists them" ;;
    esac
    shift
done

inside() { "$local_sh" exec "$@"; }
administer() { inside dc1 "$multidc" "$@" --config "$system/admin.json" --timeout 3m; }

# start DATACENTER NAME COMMAND...: "local.sh down" ends all processes in its networks.
start() {
    inside "$1" setsid --fork "${@:3}" >"$MULTIDC_LOCAL/$1-$2.log" 2>&1 </dev/null
}

# The time, and the bytes and packets that all datacenters have sent so far.
read_counters() {
    local dc
    for dc in dc1 dc2 dc3; do inside $dc cat /proc/net/dev; done |
        awk -v now="$EPOCHREALTIME" '$1 == "wan0:" { bytes += $10; packets += $11 } END { printf "%s %.0f %.0f\n", now, bytes, packets }'
}

# count COMMAND...: prints its seconds, bytes and packets.
count() {
    local before
    before=$(read_counters)
    "$@" >/dev/null || die $broken "'$*' has failed"
    awk '{ printf "%.3f %.0f %.0f\n", $4 - $1, $5 - $2, $6 - $3 }' <<<"$before $(read_counters)"
}

# call DATACENTER METHOD PATH: a range such as [1-500] in the path repeats the call.
call() { inside "$1" curl --silent --show-error --fail --fail-early --noproxy '*' -X "$2" "$web/$3" "${@:4}"; }

bring_up() {
    local dc
    "$local_sh" -q up --wan-only "${build[@]}" >&2 || die $broken "the networks did not come up"
    "$multidc" init "$system" dc1=10.77.1.1 dc2=10.77.2.1 dc3=10.77.3.1 >/dev/null
    say "starting MultiDc"
    for dc in dc1 dc2 dc3; do start $dc silo "$multidc" run --config "$system/$dc/appsettings.json"; done
    administer app create shop >/dev/null || die $broken "the application was not created"
    say "starting the application"
    for dc in dc1 dc2 dc3; do
        start $dc application "$application" --urls $web --MultiDc:Orleans:SettingsFile "$system/apps/shop/$dc/multidc.json" \
            --Orleans:Endpoints:AdvertisedIPAddress "10.77.${dc#dc}.1" --Orleans:Endpoints:SiloPort 11211 \
            --Orleans:Endpoints:GatewayPort 31111
    done

    for dc in dc1 dc2 dc3; do wait_for_application $dc; done
}

wait_for_application() {
    local log=$MULTIDC_LOCAL/$1-application.log deadline=$((SECONDS + 180))
    until call "$1" GET "orders/$1/cluster" >/dev/null 2>&1; do
        if [ $SECONDS -ge $deadline ] || grep -q '^Unhandled exception' "$log"; then
            die $broken "the application in $1 has not started: $(head -20 "$log")"
        fi

        sleep 1
    done
}

# measure LABEL DATACENTER METHOD PATH: the bytes of one call, without what the idle system sends meanwhile.
measure() {
    local counted
    call "$2" "$3" "$4n=[1-5]" >/dev/null
    counted=$(count call "$2" "$3" "$4n=[1-$calls]")
    awk -v label="$1" -v calls="$calls" '{ printf "%-48s %8.0f bytes\n", label, ($5 - $4 * $2 / $1) / calls }' <<<"$idle $counted"
}

# measure_order DATACENTER LINES: the grain is activated in the datacenter of its first call.
measure_order() {
    local id=$1-$2 bytes
    call "$1" PUT "orders/$id?lines=$2"
    bytes=$(administer get "shop/state/{order/$id}/order" -k shop | wc -c)
    measure "small change to $bytes bytes of state, in $1" "$1" POST "orders/$id/change?"
    [ "$2" -eq 0 ] || measure "new state of $bytes bytes, in $1" "$1" PUT "orders/$id?lines=$2&"
}

"$local_sh" check >/dev/null || die $not_permitted "namespaces and a WAN are needed, and not permitted here"
[ ! -e "$MULTIDC_LOCAL" ] || die $wrong_usage "$MULTIDC_LOCAL exists: end the trial that uses it, or name another folder in MULTIDC_LOCAL"
if [ ${#build[@]} -eq 0 ]; then
    dotnet build "$root/tests/MultiDc.Traffic.Application" --configuration Release --verbosity quiet --nologo -clp:NoSummary >&2 ||
        die $broken "the application was not built"
fi

trap 'exit $interrupted' INT TERM HUP
trap '"$local_sh" -q down >/dev/null 2>&1 || true' EXIT
bring_up
say "waiting $settle s for the leaders to settle, and for idle shards to fall silent"
sleep "$settle"
idle=$(count sleep "$seconds")
awk '{ printf "%-48s %8.0f bytes/s in %.0f packets/s\n", "idle", $2 / $1, $3 / $1 }' <<<"$idle"

say "moving the leaders to dc1"
administer keyspace alter shop --leaders dc1 >/dev/null
for dc in dc1 dc2; do call $dc PUT "orders/warm-$dc-[1-32]?lines=0"; done
sleep 10

# The calls have woken the shards, so the background is counted again.
idle=$(count sleep 10)
awk '{ printf "%-48s %8.0f bytes/s in %.0f packets/s\n", "background while the shards are awake", $2 / $1, $3 / $1 }' <<<"$idle"
for dc in dc1 dc2; do
    measure_order $dc 0
    measure_order $dc 90
done
