#!/usr/bin/env bash
# Grain indexes beside Orleans' ADO.NET provider with an index in PostgreSQL: see infra/bench/README.md, or "queries.sh --help".
# shellcheck source-path=SCRIPTDIR
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
local_sh=$root/infra/local/local.sh
comparison=$root/tests/MultiDc.Comparison/bin/Release/net11.0/MultiDc.Comparison
export MULTIDC_LOCAL=${MULTIDC_LOCAL:-$here/.run}

# The exit codes of local.sh.
readonly wrong_usage=64 missing=69 broken=70 interrupted=130
readonly network=loopback

source "$here/../functions.sh"
source "$here/../local/runtime.sh"
source "$here/../local/packages.sh"
source "$here/servers.sh"
source "$here/multidc.sh"
source "$here/postgres.sh"

options=() build=1

usage() {
    cat <<END
usage: queries.sh [OPTION...]      measures writes and queries with an index on MultiDc and on PostgreSQL, alternately; prints a table

  --rounds N                       the number of measured turns; default: 5
  --many N                         the larger number of grains, half of which are indexed afterwards; default: 200000
  --no-build                       use what is built

Each turn is printed on standard error. Nothing else should run on the machine.

exit codes: 0 measured; 64 wrong option; 69 a program or package is missing; 70 something failed; 130 interrupted
END
}

take_down() {
    jobs -pr | xargs -r kill -KILL || true
    stop_servers
    "$local_sh" -q down >/dev/null 2>&1 || true
}

while [ $# -gt 0 ]; do
    case $1 in
        --help | -h) usage && exit 0 ;;
        --no-build) build=0 && shift ;;
        --rounds | --many)
            [[ ${2:-} =~ ^[0-9]+$ ]] || die $wrong_usage "$1 needs a number"
            options+=("$1" "$2")
            shift 2
            ;;
        *) die $wrong_usage "'$1' is not an option; \"queries.sh --help\" lists them" ;;
    esac
done

[ ! -e "$MULTIDC_LOCAL" ] || die $wrong_usage "$MULTIDC_LOCAL exists: end the trial that uses it, or name another folder in MULTIDC_LOCAL"
for project in src/MultiDc.Host tests/MultiDc.Comparison; do
    [ $build -eq 0 ] || dotnet build "$root/$project" --configuration Release --verbosity quiet --nologo -p:RestoreLockedMode=true >&2 ||
        die $broken "the build of $project failed"
done

[ -x "$comparison" ] || die $missing "$comparison is not built: leave out --no-build"
require_postgres

trap 'exit $interrupted' INT TERM HUP
trap take_down EXIT
say "starting three servers of MultiDc"
"$local_sh" -q up --loopback --silos 1 --no-build --set MultiDc:PreferredLeaderDatacenters:0=dc1 >&2 ||
    die $broken "MultiDc did not come up"
start_postgres
ask_primary postgres -c "CREATE DATABASE plain" >/dev/null
for database in comparison plain; do
    ask_primary "$database" --single-transaction -f "$root/infra/postgres/02-orleans.sql" >/dev/null
done

postgres="$(postgres_connection 127.0.0.1 "$(postgres_port 1)");Maximum Pool Size=32;Max Auto Prepare=10"
gateways=dc1=127.0.0.1:21001,dc2=127.0.0.1:22001,dc3=127.0.0.1:23001

# In the background, so that a signal ends the wait.
"$comparison" queries --multidc "Gateways=$gateways;Datacenter=dc1;ClusterId=multidc-local" \
    --postgres "$postgres" --postgres-plain "${postgres/Database=comparison/Database=plain}" "${options[@]}" &
wait $! || die $broken "the benchmark failed"
