#!/usr/bin/env bash
# MultiDc's streams beside Orleans' ADO.NET and NATS streams: see infra/bench/README.md, or "streams.sh --help".
# shellcheck source-path=SCRIPTDIR
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
local_sh=$root/infra/local/local.sh
comparison=$root/tests/MultiDc.Comparison/bin/Release/net11.0/MultiDc.Comparison
export MULTIDC_LOCAL=${MULTIDC_LOCAL:-$here/.run}

# As local.sh has them.
readonly wrong_usage=64 missing=69 broken=70 interrupted=130
readonly network=loopback
readonly all_systems=(multidc adonet adonet-tuned nats nats-tuned nats-fsync)
readonly all_workloads=(latency many-streams put state-writes stuck one-stream)

# .NET's default, so that the code of the paced workloads is optimized within the warm-up.
export DOTNET_TC_CallCountThreshold=${DOTNET_TC_CallCountThreshold:-1E}

source "$here/../functions.sh"
source "$here/../local/runtime.sh"
source "$here/../local/packages.sh"
source "$here/servers.sh"
source "$here/multidc.sh"
source "$here/postgres.sh"
source "$here/debian.sh"
source "$here/nats.sh"

systems=("${all_systems[@]}") workloads=("${all_workloads[@]}") options=() settings=() build=1 adonet_sql=$here/streams.sql

usage() {
    cat <<END
usage: streams.sh [OPTION...]      measures one application on several stream providers, alternately; prints a table

  --systems "NAME..."              default: ${all_systems[*]}
  --workloads "NAME..."            default: ${all_workloads[*]}; the last four run only on multidc
  --rounds N  --seconds S          the number and length of the turns; default: 3 and 2.5
  --warm-up S                      load on MultiDc (a fifth of it on each peer) before the warm-up round; 0 skips both; default: 20
  --producers N                    default: 256
  --silos 1|2|3                    of each system's application; default: 1
  --timeout S                      time without a delivery until events count as missing; default: 15
  --adonet-sql FILE                such as PostgreSQL-Streaming.sql of Orleans' repository; default: infra/bench/streams.sql
  --set SECTION:KEY=VALUE          a setting of MultiDc's servers; repeatable
  --no-build                       use what is built

Each turn is printed on standard error. Nothing else should run on the machine.

exit codes: 0 measured; 64 wrong option; 69 a program or package is missing; 70 something failed, or events are missing; 130 interrupted
END
}

take_options() {
    local word
    while [ $# -gt 0 ]; do
        case $1 in
            --help | -h) usage && exit 0 ;;
            --no-build) build=0 && shift && continue ;;
            --systems) read -ra systems <<<"${2:-}" ;;
            --workloads) read -ra workloads <<<"${2:-}" ;;
            --adonet-sql) adonet_sql=${2:-} ;;
            --set) settings+=("$1" "${2:-}") ;;
            --rounds | --seconds | --warm-up | --producers | --silos | --timeout)
                [[ ${2:-} =~ ^[0-9]+(\.[0-9]+)?$ ]] || die $wrong_usage "$1 needs a number"
                options+=("$1" "$2")
                ;;
            *) die $wrong_usage "'$1' is no option; \"streams.sh --help\" lists them" ;;
        esac
        [ -n "${2:-}" ] || die $wrong_usage "$1 needs a value"
        shift 2
    done

    [ -f "$adonet_sql" ] || die $wrong_usage "there is no file $adonet_sql"
    for word in "${systems[@]}"; do
        is_one_of "$word" "${all_systems[@]}" || die $wrong_usage "there is no system '$word'; there are ${all_systems[*]}"
    done

    for word in "${workloads[@]}"; do
        is_one_of "$word" "${all_workloads[@]}" || die $wrong_usage "there is no workload '$word'; there are ${all_workloads[*]}"
        options+=(--workload "$word")
    done
}

# Starts the system's store, unless another variant has started it.
add_system() {
    local pids connection store=${1%-tuned}
    case $store in
        multidc)
            pids=$(silo_pids)
            connection="Gateways=dc1=127.0.0.1:21001,dc2=127.0.0.1:22001,dc3=127.0.0.1:23001;Datacenter=dc1;ClusterId=multidc-local"
            ;;
        adonet)
            [ -n "${server_pids[postgres]:-}" ] || start_orleans_database "$(realpath "$adonet_sql")"
            pids=${server_pids[postgres]}
            connection="$(postgres_connection 127.0.0.1 "$(postgres_port 1)");Maximum Pool Size=64;Max Auto Prepare=10"
            ;;
        nats*)
            [ -n "${server_pids[$store]:-}" ] || start_nats "$store"
            pids=${server_pids[$store]}
            connection=$(nats_urls "$store" 2)
            ;;
    esac
    options+=(--system "$1:$(xargs <<<"$pids" | tr ' ' ,):$connection")
}

take_down() {
    jobs -pr | xargs -r kill -KILL || true
    stop_servers
    "$local_sh" -q down >/dev/null 2>&1 || true
}

take_options "$@"
[ ! -e "$MULTIDC_LOCAL" ] || die $wrong_usage "$MULTIDC_LOCAL exists: end the trial that uses it, or name another folder in MULTIDC_LOCAL"
for project in src/MultiDc.Host tests/MultiDc.Comparison; do
    [ $build -eq 0 ] || dotnet build "$root/$project" --configuration Release --verbosity quiet --nologo -p:RestoreLockedMode=true >&2 ||
        die $broken "the build of $project failed"
done

[ -x "$comparison" ] || die $missing "$comparison is not built: leave out --no-build"
! has_system adonet || require_postgres
! has_system nats || require_nats

trap 'exit $interrupted' INT TERM HUP
trap take_down EXIT
# Leaders would gather in the application's datacenter anyway, but perhaps during a measured turn.
say "starting three servers of MultiDc"
"$local_sh" -q up --loopback --silos 1 --no-build --set MultiDc:PreferredLeaderDatacenters:0=dc1 "${settings[@]}" >&2 ||
    die $broken "MultiDc did not come up"
for system in "${systems[@]}"; do add_system "$system"; done
"$local_sh" multidc dc1 bench ping --place-leaders dc1 --clients 1 --warm-up 0 --seconds 3 --timeout 60 >/dev/null ||
    die $broken "the leaders of MultiDc have not moved to dc1, or do not answer"

# In the background, so that a signal ends the wait.
"$comparison" streams "${options[@]}" &
wait $! || die $broken "the benchmark failed"
