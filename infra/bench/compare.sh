#!/usr/bin/env bash
# MultiDc and other systems on this machine, by turns, under the same load: see infra/bench/README.md, or "compare.sh --help".
# shellcheck source-path=SCRIPTDIR
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
local_sh=$root/infra/local/local.sh
comparison=$root/tests/MultiDc.Comparison/bin/Release/net11.0/MultiDc.Comparison
servers=$root/tests/MultiDc.Comparison.Servers/bin/Release/net11.0/MultiDc.Comparison.Servers
export MULTIDC_LOCAL=${MULTIDC_LOCAL:-$here/.run}

# As local.sh has them.
readonly wrong_usage=64 missing=69 broken=70 not_permitted=77 interrupted=130

# shellcheck source=infra/functions.sh
source "$here/../functions.sh"

# As .NET has them: see infra/local/runtime.sh.
export DOTNET_TieredPGO=${DOTNET_TieredPGO:-1} DOTNET_TC_CallCountThreshold=${DOTNET_TC_CallCountThreshold:-1E}

# Those of infra/local: packages are installed without their services being started.
source "$here/../local/runtime.sh"
source "$here/../local/packages.sh"
source "$here/servers.sh"
source "$here/multidc.sh"
source "$here/debian.sh"
source "$here/etcd.sh"
source "$here/postgres.sh"
source "$here/grain.sh"
source "$here/dotnext.sh"
source "$here/kahuna.sh"
source "$here/leaders.sh"
source "$here/turns.sh"

rounds=5 seconds=10 warm_up=20 settle=1 load_seconds=20 gather_seconds=120 keys=10000 value_bytes=256 shards=8
connections=3 silo_connections=32 postgres_connections=64 build=1 leaders=auto large_keys=10000000 heap_mib=
skipped=()
networks=(loopback wan everywhere)
workloads=(put get ycsb-b)
client_counts=(1 64 256)
systems=(multidc etcd)
settings=()
results=

usage() {
    cat <<'EOF'
usage: compare.sh [OPTION...]      measures MultiDc, etcd and others by turns; prints a table, writes raw results and plots

  --networks "loopback wan"        loopback: no delay; wan: 10, 25 and 40 ms through infra/local's WAN (as root), with clients in dc1;
                                   everywhere: that WAN, with a load generator in each datacenter; default: all three
  --workloads "put get ycsb-b"     as "multidc bench --help" lists them; also "activate": gets that activate their grain
                                   ("transfer" is for multidc, its previous release, their variants, etcd and postgres)
  --clients "1 64 256"             logical clients of each load generator
  --systems "multidc etcd"         also: grain (Orleans grains with their state in one PostgreSQL), postgres (two synchronous standbys),
                                   dotnext (the Raft of DotNext.Net.Cluster), kahuna, ping (a no-op call of MultiDc's silos, the ceiling),
                                   grain-redis and grain-multidc (the grains of "grain" with their state in Redis, or in MultiDc),
                                   grain-waitaof (the same in Redis with two replicas, where each write waits for WAITAOF),
                                   multidc-previous (the last release, under its own "multidc bench"), and variants,
                                   each a keyspace: multidc[-RELEASE][+SHARDS][+together|+spread][+follower-commits][+large]
  --skip PATTERN                   leave out the turns whose WORKLOAD,CLIENTS,SYSTEM matches, such as '*,1,*+*'; repeatable
  --rounds N                       turns of each system; figures are medians; default: 5
  --seconds S  --warm-up S         of each turn; default: 10 and 20
  --load-seconds S                 of each workload on each system before the first turn; default: 20
  --settle S                       pause after each turn, for what is written behind; default: 1
  --keys N  --value-bytes N        default: 10000 and 256
  --shards N                       of MultiDc's keyspace; default: 8
  --leaders auto|spread|together   auto: MultiDc's default settings; spread: in all three datacenters; together: in dc1; default: auto
  --gather-seconds N               the longest time of writes until the leaders of "auto" have gathered in dc1; default: 120
  --large-keys N                   of a variant +large; with one, today's silos get a cache of a tenth of its data; default: 10000000
  --heap-mib N                     the limit of each MultiDc silo's heap; default: none
  --connections N                  of the client of etcd, DotNext or Kahuna; MultiDc's has one to each datacenter; default: 3
  --postgres-connections N         of PostgreSQL's client, to the primary, at most; default: 64
  --silo-connections N             of each silo of "grain", to PostgreSQL, at most; default: 32
  --set SECTION:KEY=VALUE          a setting of MultiDc's silos, such as MultiDc:LeaderLeases=true; repeatable
  --results FOLDER                 where results go, beside those that are there already; default: infra/bench/results/<time>
  --no-build                       use what is built

exit codes: 0 measured; 64 wrong option; 69 a program or package is missing; 70 something did not start or a turn failed;
            77 no WAN is permitted here; 130 interrupted
EOF
}

take_options() {
    while [ $# -gt 0 ]; do
        case $1 in
            --help | -h) usage && exit 0 ;;
            --no-build) build=0 && shift && continue ;;
            --networks | --workloads | --clients | --systems | --rounds | --seconds | --warm-up | --settle | --load-seconds | \
                --gather-seconds | --keys | --value-bytes | --shards | --leaders | --large-keys | --heap-mib | --skip | --connections | \
                --postgres-connections | --silo-connections | --set | --results)
                [ $# -ge 2 ] || die $wrong_usage "$1 needs a value"
                ;;
            *) die $wrong_usage "'$1' is no option; \"compare.sh --help\" lists them" ;;
        esac
        take_option "$1" "$2"
        shift 2
    done
}

take_option() {
    case $1 in
        --rounds | --keys | --large-keys | --heap-mib | --shards | --connections | --postgres-connections | --silo-connections | \
            --gather-seconds) [[ $2 =~ ^[1-9][0-9]*$ ]] || die $wrong_usage "$1 '$2' is no positive whole number" ;;
        --value-bytes) [[ $2 =~ ^[0-9]+$ ]] || die $wrong_usage "$1 '$2' is no whole number" ;;
        --seconds | --warm-up | --settle | --load-seconds)
            [[ $2 =~ ^[0-9]+(\.[0-9]+)?$ ]] || die $wrong_usage "$1 '$2' is no number of seconds" ;;
        --set) [[ $2 == ?*=* ]] || die $wrong_usage "--set '$2' is not of the form Section:Key=Value" ;;
        --networks) require_words "$1" "$2" loopback wan everywhere ;;
        --leaders) is_one_of "$2" auto spread together || die $wrong_usage "$1 '$2' is none of auto, spread and together" ;;
        --systems) require_words "$1" "$2" multidc "${releases[@]}" etcd grain grain-{redis,waitaof,multidc} postgres dotnext kahuna ping ;;
        --workloads) require_words "$1" "$2" put get activate ycsb-a ycsb-b ycsb-c ycsb-e ycsb-f transfer ;;
        --clients)
            [[ $2 =~ ^\ *[1-9][0-9]*(\ +[1-9][0-9]*)*\ *$ ]] || die $wrong_usage "--clients '$2' is no list of positive whole numbers" ;;
    esac
    case $1 in
        --rounds) rounds=$2 ;;
        --seconds) seconds=$2 ;;
        --warm-up) warm_up=$2 ;;
        --settle) settle=$2 ;;
        --load-seconds) load_seconds=$2 ;;
        --gather-seconds) gather_seconds=$2 ;;
        --keys) keys=$2 ;;
        --value-bytes) value_bytes=$2 ;;
        --shards) shards=$2 ;;
        --leaders) leaders=$2 ;;
        --large-keys) large_keys=$2 ;;
        --heap-mib) heap_mib=$2 ;;
        --skip) skipped+=("$2") ;;
        --connections) connections=$2 ;;
        --postgres-connections) postgres_connections=$2 ;;
        --silo-connections) silo_connections=$2 ;;
        --results) results=$2 ;;
        --set) settings+=(--set "$2") ;;
        --networks) read -ra networks <<<"$2" ;;
        --workloads) read -ra workloads <<<"$2" ;;
        --clients) read -ra client_counts <<<"$2" ;;
        --systems) read -ra systems <<<"$2" ;;
    esac
}

# require_words OPTION VALUE WORD...
require_words() {
    local option=$1 value=$2 word
    shift 2
    [ -n "${value// /}" ] || die $wrong_usage "$option names nothing; there are $*"
    for word in $value; do
        [ "$option" != --systems ] || ! is_variant "$word" || continue
        is_one_of "$word" "$@" || die $wrong_usage "$option: there is no '$word'; there are $*"
    done
}

main() {
    take_options "$@"
    if is_one_of activate "${workloads[@]}" && [[ " ${systems[*]}" != *" grain"* ]]; then
        die $wrong_usage "the workload 'activate' needs one of the systems grain, grain-redis, grain-waitaof and grain-multidc"
    fi

    [ "$leaders" != together ] || ! has_system +spread || die $wrong_usage "a variant +spread cannot run with --leaders together"
    results=$(realpath -m "${results:-$here/results/$(date -u +%Y%m%dT%H%M%SZ)}")
    [ $build -eq 0 ] || build_all
    [ -x "$comparison" ] || die $missing "$comparison is not built: leave out --no-build"
    local system chosen=("${systems[@]}")
    for system in "${systems[@]}"; do
        case $system in multidc-*) require_release "${system%%+*}" ;; multidc* | ping) ;; *) "require_${system/-/_}" ;; esac
    done

    mkdir -p "$results"
    trap 'exit $interrupted' INT TERM HUP
    trap take_down EXIT
    for network in "${networks[@]}"; do
        keep_systems_with_turns "${chosen[@]}"
        [ ${#systems[@]} -gt 0 ] || continue
        bring_up
        take_turns
        report_leaders "after the last turn"
        report_memory
        take_down
    done

    "$comparison" table "$results"
}

main "$@"
