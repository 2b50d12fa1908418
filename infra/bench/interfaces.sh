#!/usr/bin/env bash
# Every interface of MultiDc beside its fastest peer: see infra/bench/README.md, or "interfaces.sh --help".
# shellcheck disable=SC2034,SC2154,SC1090 # it shares variables with the parts of the other benchmarks
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
local_sh=$root/infra/local/local.sh
built=bin/Release/net11.0
comparison=$root/tests/MultiDc.Comparison/$built/MultiDc.Comparison
folder=$(realpath -m "${MULTIDC_LOCAL:-$here/.run}")
export MULTIDC_LOCAL=$folder/multidc

# As local.sh has them.
readonly wrong_usage=64 missing=69 broken=70 not_permitted=77 interrupted=130
readonly all_interfaces=(client locks cache consul calls state reminders queries streams command-line)

# The turns are short. So busy methods are optimized after .NET's default number of calls, and without profiling them first.
export DOTNET_TC_CallCountThreshold=${DOTNET_TC_CallCountThreshold:-1E}

for part in ../functions ../local/runtime ../local/packages servers multidc debian etcd postgres grain nats consul/systems; do
    source "$here/$part.sh"
done

interfaces=() rounds=3 seconds='' warm_up='' mbit='' tool=$root/src/MultiDc.Host/$built/multidc build=1 network=loopback
settings=() addresses=() versions=()

usage() {
    cat <<END
usage: interfaces.sh [OPTION...] [INTERFACE...]     measures MultiDc and its peers alternately; prints a table, with the worst ratio first

  INTERFACE                    default: ${all_interfaces[*]}
  --link MBIT                  as root, and instead of the interfaces: updates of a 20 kB state over WAN links with this rate, such as 100
  --rounds N                   the number of measured turns of each load; default: $rounds
  --seconds S  --warm-up S     the length of a turn, and of each load's warm-up; default: 0.8 and 1.6, or 4 and 8 with --link
  --tool FILE                  the multidc whose command line is measured, such as an installed one; default: the precompiled build
  --set SECTION:KEY=VALUE      a setting of MultiDc's servers; repeatable
  --no-build                   use what is built

It installs the peers that are missing. Each turn is printed on standard error. Nothing else should run on the machine.

exit codes: 0 measured; 64 wrong option; 69 a program or package is missing; 70 something did not start, an operation failed, or a result
            was wrong; 77 no WAN is permitted here; 130 interrupted
END
}

take_options() {
    while [ $# -gt 0 ]; do
        case $1 in
            --help | -h) usage && exit 0 ;;
            --no-build) build=0 ;;
            --rounds | --link) [[ ${2:-} =~ ^[1-9][0-9]{0,2}$ ]] || die $wrong_usage "$1 needs a whole number from 1 to 999" ;;&
            --seconds | --warm-up) [[ ${2:-} =~ ^[0-9]{1,3}(\.[0-9]+)?$ ]] || die $wrong_usage "$1 needs a number below 1000" ;;&
            --tool) [[ -f ${2:-} && -x $2 ]] || die $wrong_usage "$1 needs an executable file" ;;&
            --set) [[ ${2:-} == ?*=* ]] || die $wrong_usage "$1 needs a setting of the form Section:Key=Value" ;;&
            --rounds) rounds=$2 && shift ;;
            --link) mbit=$2 && shift ;;
            --seconds) seconds=$2 && shift ;;
            --warm-up) warm_up=$2 && shift ;;
            --tool) tool=$(realpath "$2") && shift ;;
            --set) settings+=("$1" "$2") && shift ;;
            *)
                is_one_of "$1" "${all_interfaces[@]}" ||
                    die $wrong_usage "'$1' is neither an interface nor an option; \"interfaces.sh --help\" lists them"
                interfaces+=("$1")
                ;;
        esac
        shift
    done

    if [ -n "$mbit" ]; then
        [ ${#interfaces[@]} -eq 0 ] || die $wrong_usage "--link measures only updates of a state, so name no interface"
        interfaces=(updates) network=wan seconds=${seconds:-4} warm_up=${warm_up:-8}
    fi

    [ ${#interfaces[@]} -gt 0 ] || interfaces=("${all_interfaces[@]}")
}

# measures INTERFACE...: any of these.
measures() {
    local each
    for each in "$@"; do ! is_one_of "$each" "${interfaces[@]}" || return 0; done
    return 1
}

uses_etcd() { measures client locks command-line updates; }
uses_postgres() { measures state reminders queries streams updates; }

# add_peer NAME ADDRESS TITLE COMMAND...: the command prints the peer's version.
add_peer() {
    addresses+=(--address "$1=$2")
    versions+=("$3 $("${@:4}" | grep -oE '[0-9]+(\.[0-9]+)+' | sed -n 1p)")
}

# Leaders would gather in the application's datacenter anyway, but perhaps during a measured turn. And they would leave it when a peer's
# load slows the shared processors and disk.
start_servers_of_multidc() {
    local options=(--set MultiDc:PreferredLeaderDatacenters:0=dc1 --set MultiDc:AvoidDegradedSilos=false)
    [ $network != loopback ] || options+=(--loopback)
    ! measures consul || options+=(--set ConsulApi:Address=127.0.0.1:0)
    say "starting three servers of MultiDc"
    local_sh -q up --silos 1 --no-build "${options[@]}" "${settings[@]}" >&2 || die $broken "MultiDc did not come up"
    addresses+=(--address "multidc=$(multidc_connection dc1);Timeout=60" --address "tool=$tool")
    measures consul || return 0
    wait_until "MultiDc serves Consul's API" url_of_silo dc1-a >/dev/null
    wait_until "MultiDc takes puts" takes_puts "$(url_of_silo dc1-a)"
    addresses+=(--address "consul-api=$(url_of_silo dc1-a)")
}

start_peers() {
    if uses_etcd; then
        require_etcd
        start_etcd
        add_peer etcd "$(etcd_client_url 1)" etcd etcd --version
    fi

    if uses_postgres; then
        require_postgres
        start_orleans_database "$here/streams.sql" "$here/reminders.sql"
        add_peer postgres "$(postgres_connection "$(address_in 1)" "$(postgres_port 1)");Maximum Pool Size=64;Max Auto Prepare=20" \
            PostgreSQL "$postgres_programs/postgres" --version
    fi

    if measures cache; then
        require_grain_waitaof
        start_replicated_redis
        add_peer redis "$(replicated_redis)" Redis "$waitaof_redis" --version
    fi

    if measures streams; then
        require_nats
        start_nats nats-fsync
        add_peer nats "$(nats_urls nats-fsync 2)" NATS nats-server --version
    fi

    if measures consul; then
        start_consul
        wait_until "Consul has a leader" find_consul_leader
        add_peer consul "$leader" Consul "$("$here/../consul/tools.sh" consul)/bin/consul" version
    fi
}

limit_links() {
    local from to
    for from in dc1 dc2 dc3; do
        for to in dc1 dc2 dc3; do [ $from = $to ] || local_sh -q link $from $to --rate-kbit $((mbit * 1000)); done
    done
}

stop_all() {
    jobs -pr | xargs -r kill -KILL || true
    stop_servers
    take_down "$1"
}

main() {
    take_options "$@"
    [ ! -e "$folder" ] || die $wrong_usage "$folder exists: end the trial that uses it, or name another folder in MULTIDC_LOCAL"
    [ $network = loopback ] || local_sh check >/dev/null || exit $not_permitted
    if [ $build -eq 1 ]; then
        build_all
        "$root/tests/scripts/precompile.sh" "$root/src/MultiDc.Host/$built" "${comparison%/*}" >&2
    fi

    [ -x "$comparison" ] || die $missing "$comparison is not built: leave out --no-build"
    trap 'exit $interrupted' INT TERM HUP
    trap 'stop_all $?' EXIT
    mkdir -p "$folder"
    start_servers_of_multidc
    start_peers
    say "warming MultiDc's servers up"
    local_sh multidc dc1 bench ycsb-a --place-leaders dc1 --keys 1000 --warm-up 0 --seconds 10 --timeout 60 >/dev/null ||
        die $broken "the leaders of MultiDc have not moved to dc1, or do not answer"
    [ -z "$mbit" ] || limit_links

    # In the background, so that a signal ends the wait.
    "$local_sh" exec dc1 "$comparison" interfaces "${interfaces[@]}" "${addresses[@]}" --rounds "$rounds" --seconds "${seconds:-0.8}" \
        --warm-up "${warm_up:-1.6}" &
    wait $! || die $broken "the benchmark failed"
    [ ${#versions[@]} -eq 0 ] || printf '\nPeers: %s\n' "$(printf '%s, ' "${versions[@]}" | sed 's/, $//')"
    ! uses_etcd || etcd_leads_in_dc1 || die $broken "etcd's leader has left the member that was asked, so its figures are too low"
}

main "$@"
