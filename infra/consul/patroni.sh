#!/usr/bin/env bash
# Kills MultiDc's leaders under Patroni, and then the primary's datacenter: see usage below.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)

readonly wrong_usage=64 missing=69 broken=70 patience=120
readonly multidc=$root/src/MultiDc.Host/bin/Release/net11.0/multidc

usage() {
    cat <<'END'
usage: patroni.sh [--rounds 20] [--first-port 26500] [--no-build]

Starts the three datacenters of a playground, on 20 ports of 127.0.0.1. Patroni runs PostgreSQL in dc1 and in dc2, and reaches the silos
through Traefik. Their settings are those of docs/develop/consul.md.

Each round kills the silo that leads the keyspace consul, with SIGKILL, and starts it again. PostgreSQL's primary must stay. At the end, the
script kills dc1: its silo, its Patroni and its PostgreSQL. The other server must take over, with all rows. 20 rounds take some 10 minutes.

It installs what is missing of Debian's patroni, python3-consul, postgresql, curl and jq, and of conda-forge's traefik (see tools.sh).

exit codes: 0 done; 64 wrong usage; 69 a program is missing; 70 a check failed, and the logs are kept.
END
}

# shellcheck source=infra/functions.sh
source "$root/infra/functions.sh"
say() { echo "$*"; }

postgres_user=() postgres_programs=
# shellcheck source=/dev/null
source "$root/infra/local/packages.sh"

require_programs() {
    local wanted=() each
    find_postgres || wanted+=(postgresql)
    for each in patroni curl jq; do command -v $each >/dev/null || wanted+=("$each"); done
    /usr/bin/python3 -c 'import consul' 2>/dev/null || wanted+=(python3-consul)
    [ ${#wanted[@]} -eq 0 ] || install_packages "${wanted[@]}"
    find_postgres
    find_postgres_user
    tools=$("$root/infra/consul/tools.sh" traefik)
    if [ "$builds" = yes ]; then
        say "building"
        DOTNET_CLI_TELEMETRY_OPTOUT=1 dotnet build "$root/src/MultiDc.Host" -c Release -v quiet --nologo -clp:NoSummary >&2 ||
            die $missing "multidc could not be built"
    fi

    [ -x "$multidc" ] || die $missing "$multidc is not built: leave out --no-build"
}

clean() {
    local code=$? each

    # The playground's folder goes with its process.
    for each in "$run"/multidc-playground-*/dc?; do cp "$each/silo.log" "$run/${each##*/}.log" 2>/dev/null || true; done
    for each in "${pids[@]}"; do kill -9 "$each" 2>/dev/null || true; done
    for each in "$run"/pg?/postmaster.pid; do kill -QUIT "$(head -n 1 "$each" 2>/dev/null)" 2>/dev/null || true; done
    if [ $code -eq $broken ]; then echo "the logs are in $run" >&2; else sleep 1 && rm -rf "$run"; fi
}

# launch NAME COMMAND...
launch() {
    "${@:2}" >>"$1.log" 2>&1 </dev/null &
    pids[$1]=$!
    disown
}

# until_true WHAT CONDITION...
until_true() {
    local began=$SECONDS
    until "${@:2}" >/dev/null 2>&1; do
        [ $((SECONDS - began)) -lt $patience ] || die $broken "not within $patience s: $1"
        sleep 0.2
    done
}

# The port of a silo or server N, of 1 to 3: port KIND N. The first 15 are those of the playground.
port() {
    local -A offsets=([api]=9 [console]=12 [postgres]=15 [patroni]=17 [proxy]=19)
    echo $((first_port + offsets[$1] + $2 - 1))
}

# block_of NAME: prints the page's file NAME.yml.
block_of() {
    awk -v name="\`$1.yml\`" 'index($0, name) { named = 1 } named && /^```/ { if (inside++) exit; next } inside' \
        "$root/docs/develop/consul.md"
}

write_settings() {
    local n
    block_of silos | sed "s/:8501/:$(port proxy 1)/; s/:8500/:$(port api 1)/; s/:8510/:$(port api 2)/; s/:8520/:$(port api 3)/" >silos.yml

    # The proxy leads to all datacenters, so no service is registered.
    for n in 1 2; do
        block_of pg1 | sed "s/pg1/pg$n/; s/:8500/:$(port proxy 1)/; s/:8008/:$(port patroni $n)/g; s/:5441/:$(port postgres $n)/
            s|/usr/lib/postgresql/.*|$postgres_programs|; s/register_service: true/register_service: false/" >pg$n.yml
    done
}

# datacenter kill|restart N
datacenter() {
    curl -fsS -m $patience -o /dev/null -X POST "127.0.0.1:$(port console 1)/api/playground/datacenters/dc$2/$1" ||
        die $broken "the playground could not $1 dc$2"
}

serves() { [ "$(curl -s -m 5 -o /dev/null -w '%{http_code}' "127.0.0.1:$(port api "$1")/v1/kv/none")" = 404 ]; }

# Waits until all replicas are up to date, and prints the number of the datacenter that leads.
find_leader() {
    "$multidc" status --wait safe --timeout $patience --json | tee status.log |
        jq -ers 'map(select(.role == "Leader" and (.replica | startswith("consul/")))) | max_by(.term).replica[-1:]'
}

sql() { "$postgres_programs/psql" -XqAt -h 127.0.0.1 -U postgres -p "$(port postgres "$1")" -c "$2"; }
has_rows() { [ "$(sql "$1" 'select count(*) from rounds')" = "$2" ]; }
count() { grep -ciE "$2" "$1.log" || true; }

# In each loop, Patroni reads its keys and renews its session.
loops() { count "$1" 'no action\. I am'; }
has_looped() { [ "$(loops pg1)" -ge "$1" ] && [ "$(loops pg2)" -ge "$2" ]; }

start_all() {
    TMPDIR=$run launch playground "$multidc" playground --port "$first_port"
    launch traefik "$tools/bin/traefik" --configfile silos.yml
    until_true "the playground is ready" curl -fs -m 5 -o playground.json "127.0.0.1:$(port console 1)/api/playground"
    MULTIDC_CONNECTION=$(jq -r .connectionString playground.json)
    export MULTIDC_CONNECTION
    launch pg1 "${postgres_user[@]}" patroni pg1.yml
    until_true "pg1 leads" grep -q 'the leader with the lock' pg1.log
    launch pg2 "${postgres_user[@]}" patroni pg2.yml
    until_true "pg2 follows" grep -q 'no action.*following a leader' pg2.log
    sql 1 'create table rounds (round int)'
}

kill_leaders() {
    local round leader failovers demotions
    for ((round = 1; round <= rounds; round++)); do
        leader=$(find_leader) || die $broken "MultiDc has no leader"
        datacenter kill "$leader"
        until_true "both Patronis go on" has_looped $(($(loops pg1) + 2)) $(($(loops pg2) + 2))
        failovers=$(count pg2 'promoted self') demotions=$(count pg1 'demoting|demoted')
        say "round $round: killed the leader in dc$leader; $failovers failovers, $demotions demotions"
        [ $((failovers + demotions)) -eq 0 ] || die $broken "the primary has not stayed"
        sql 1 "insert into rounds values ($round)" || die $broken "the primary takes no writes"
        datacenter restart "$leader"
        until_true "dc$leader serves again" serves "$leader"
    done
}

kill_primary() {
    local leader began
    leader=$(find_leader) || die $broken "MultiDc has no leader"
    until_true "pg2 has all rows" has_rows 2 "$rounds"
    [ "$(count pg1 'demoting|demoted|session mismatch')" -eq 0 ] || die $broken "the primary has not kept its lock"
    began=$(date +%s%3N)
    datacenter kill 1
    kill -9 "${pids[pg1]}" "$(head -n 1 pg1/postmaster.pid)"
    unset 'pids[pg1]'
    rm pg1/postmaster.pid
    until_true "pg2 takes a write" sql 2 'insert into rounds values (0)'
    say "killed dc1 with the primary, while dc$leader led: pg2 took a write after $(($(date +%s%3N) - began)) ms"
    has_rows 2 $((rounds + 1)) || die $broken "pg2 has lost rows"
    say "passed: no failover in $rounds rounds, and pg2 has all rows"
}

rounds=20 first_port=26500 builds=yes
while [ $# -gt 0 ]; do
    case $1 in
        --rounds) [[ ${2:-} =~ ^[1-9][0-9]{0,5}$ ]] || die $wrong_usage "--rounds takes a number from 1"; rounds=$2 && shift ;;
        --first-port) [[ ${2:-} =~ ^[1-5][0-9]{4}$ ]] || die $wrong_usage "--first-port takes 10000 to 59999"; first_port=$2 && shift ;;
        --no-build) builds=no ;;
        help | -h | --help) usage && exit ;;
        *) usage >&2 && exit $wrong_usage ;;
    esac
    shift
done

require_programs

# The user's own settings could lead a program to other servers.
unset "${!CONSUL_@}" "${!PATRONI@}" "${!MULTIDC_@}" "${!PG@}" http_proxy all_proxy ALL_PROXY
for ((each = first_port; each < first_port + 20; each++)); do
    ! grep -qs "^ *[0-9]*: [0-9A-F]*:$(printf %04X $each) [0-9A-F:]* 0A " /proc/net/tcp /proc/net/tcp6 ||
        die $wrong_usage "a program listens on port $each: choose others with --first-port"
done

declare -A pids=()
run=$(mktemp -d -t multidc-patroni-XXXXXX)
trap clean EXIT
[ ${#postgres_user[@]} -eq 0 ] || chown postgres "$run"
cd "$run"
write_settings
start_all
kill_leaders
kill_primary
