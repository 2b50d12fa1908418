#!/usr/bin/env bash
# freeze.sh FOLDER: builds this checkout, lets it store every kind of data, kills its silos, and packs what they leave into FOLDER.
# infra/release.sh runs it for each release. tests/README.md describes the files. It uses the ports 21301 to 21320.
set -euo pipefail
[ $# -eq 1 ] || { echo "usage: freeze.sh FOLDER" >&2 && exit 64; }
out=$(realpath -m "$1") root=$(realpath "$(dirname "$0")/../../..") work=$(mktemp -d)
readonly out root work
declare -rA ports=([east]=21301 [west]=21302 [north]=21303)
declare -A silos
readonly silo_program=$root/src/MultiDc.Host/bin/Release/net11.0/multidc.dll
readonly data_program=$root/tests/MultiDc.Upgrade.Frozen/bin/Release/net11.0/MultiDc.Upgrade.Frozen.dll

multidc() { dotnet "$silo_program" "$@"; }
ask() { multidc "$@" --config "$work/client.json" --timeout 120; }
data() { dotnet "$data_program" "$work/client.json" "$@"; }

fail() { echo "freeze.sh: $1. The silos' logs are in $work." >&2 && exit 1; }

wait_until() {
    local attempt
    for ((attempt = 0; attempt < 600; attempt++)); do
        if "$@"; then return; fi
        sleep 0.2
    done
    fail "waited in vain for: $*"
}

build() {
    dotnet build "$root/src/MultiDc.Host" --configuration Release -p:RunAnalyzers=false
    dotnet build "$root/tests/MultiDc.Upgrade.Frozen" --configuration Release -p:RunAnalyzers=false
}

# The server stops when this script ends.
start_postgres() {
    cp "$root/tests/MultiDc.Testing/Postgres/server.sh" "$work"
    cp -R "$root/infra/postgres" "$work/infra"
    coproc bash "$work/server.sh"
    local word=
    while [ "$word" != ready ]; do read -r word postgres <&"${COPROC[0]}" || fail "PostgreSQL did not start"; done
}

configure() {
    local tls system='"ClusterId": "shop", "Datacenter": "east", "Datacenters": [
        { "Name": "east", "Gateways": [ "127.0.0.1:21301" ] }, { "Name": "west", "Gateways": [ "127.0.0.1:21302" ] },
        { "Name": "north", "Gateways": [ "127.0.0.1:21303" ] } ]'
    multidc certs init east west north
    tls="\"Tls\": { \"CaFile\": \"$work/certs/ca.pem\", \"CertificateFile\": \"$work/certs/admin.pem\" },"
    echo "{ \"MultiDc\": { $system, $tls \"DefaultTimeout\": \"00:01:00\" } }" >client.json
    echo "{ \"MultiDc\": { $system, \"SiloKey\": \"for this machine only: it is no secret\",
        \"Keyspaces\": [ { \"Name\": \"default\", \"ShardCount\": 2 } ] } }" >silo.json
}

# start DATACENTER [OPTION]...
start() {
    local name=$1
    local secured=(--set "MultiDc:Tls:CaFile=$work/certs/ca.pem" --set "MultiDc:Tls:CertificateFile=$work/certs/$name.pem"
        --set MultiDc:Access:Mode=Enforce --set MultiDc:Access:Administrators:0=admin)
    : >"$work/$name.log"
    dotnet "$silo_program" run --config "$work/silo.json" --set "MultiDc:Datacenter=$name" --set "Silo:Name=$name/silo-1" \
        --set "MultiDc:DataFolder=$PWD/$name/store" --set "Silo:GatewayPort=${ports[$name]}" \
        --set "Silo:SiloPort=$((ports[$name] + 10))" "${secured[@]}" "${@:2}" >"$work/$name.log" 2>&1 &
    silos[$name]=$!
}

start_east_and_north() {
    start east --consul 127.0.0.1:21320 "$@"
    start north --set Silo:Store=Postgres --set "Silo:Postgres=Host=$postgres;Username=multidc;Database=multidc;SSL Mode=Disable"
    wait_until grep -q "serves on gateway" "$work/east.log"
    wait_until grep -q "serves on gateway" "$work/north.log"
}

# stop SIGNAL DATACENTER...
stop() {
    local name
    for name in "${@:2}"; do kill "-$1" "${silos[$name]}"; done
    reap "${@:2}"
}

reap() {
    local name
    for name in "$@"; do
        wait "${silos[$name]}" 2>/dev/null || [ $? -eq 137 ] || fail "the silo of $name failed"
        unset "silos[$name]"
    done
}

pack() { tar --create --exclude 'LOG*' --owner 0 --group 0 --numeric-owner -- * | gzip --best >"$work/packed/$1.tar.gz"; }

# Two datacenters have begun to bootstrap the system, and wait for the third.
freeze_bootstrap() {
    start east
    start west
    wait_until grep -q '\[1047\]' "$work/east.log"
    wait_until grep -q '\[1047\]' "$work/west.log"
    stop KILL east west
    pack bootstrap
}

create_keyspaces_and_users() {
    ask status --wait safe
    ask keyspace create orders --split m --max-value 1000 --leaders east
    ask put apple 1 --keyspace orders
    ask put pear 2 --keyspace orders
    ask keyspace create dropped --shards 1
    ask put kept yes --keyspace dropped
    data keys dropped >dropped.keys
    ask keyspace drop dropped --yes
    ask access grant ada read orders
    ask access grant bob write default --prefix bob/
    ask keyspace create bank --shards 3 --transactions on
    ask keyspace create shop --shards 2 --transactions on
    ask keyspace create flags --registers
    ask access token create admin >./token
    CONSUL_HTTP_TOKEN=$(cat token)
}

# store NAME
store() {
    data store "$1" >>facts
    ask put "expiring/$1" soon --ttl 30d
}

has_restore_point() { compgen -G "backups/chain/chains/$1/*/log/*-point" >/dev/null; }

# Registers cannot be scanned, so their facts stand in for a list of keys.
expect_registers_in() { grep ^register facts >"backups/$1.facts"; }

freeze_system() {
    local keyspace others=(orders shop consul)
    mkdir backups
    start west
    start_east_and_north
    create_keyspaces_and_users
    store applied
    ask status --wait safe
    wait_until ask keyspace split shop --shards 4 --yes
    ask keyspace alter shop --follower-commits on

    # West lacks all that follows. The restart of the others writes their applied rows to disk, while later writes are only in their logs.
    stop KILL west
    stop TERM east north
    multidc backup key backup.key
    start_east_and_north --set "MultiDc:Backup:To=$PWD/backups/chain" --set "MultiDc:Backup:KeyFiles:0=$PWD/backup.key" \
        --set MultiDc:Backup:PointEvery=2s
    for keyspace in default flags "${others[@]}"; do wait_until has_restore_point "$keyspace"; done

    # A chain does not follow the changes of registers.
    expect_registers_in chain
    store logged
    ask backup create backups/default --keyspace default
    ask backup create backups/others "${others[@]/#/--keyspace=}" --keyspace flags
    ask put late yes
    data keys default "${others[@]}" >./keys
    grep ^default keys | grep -v $'\tlate\t' >backups/default.keys
    grep -v ^default keys >backups/others.keys
    expect_registers_in others
    cp keys backups/chain.keys
    ask keyspace list --json >keyspaces.json
    ask access list --json >roles.json
    sleep 6 # for the last restore points

    data transfer "${silos[east]}" "${silos[north]}" >>facts
    reap east north
    multidc store export east/store --state --out "$work/east.json"
    grep -q '"type":"intent"' "$work/east.json" || fail "no transaction was prepared when the silos died; run it again"

    # Other versions of PostgreSQL do not know the lines that are left out.
    pg_dump --host "$postgres" --username multidc --schema multidc multidc |
        grep -Ev '^(\\restrict|\\unrestrict|SET transaction_timeout)' >north.sql
    rm -rf north
    pack system
}

trap '[ ${#silos[@]} -eq 0 ] || kill -KILL "${silos[@]}"' EXIT
export CONSUL_HTTP_ADDR=http://127.0.0.1:21320 CONSUL_HTTP_TOKEN=
build
cd "$work"
mkdir bootstrap system packed
start_postgres
configure
cd "$work/bootstrap"
freeze_bootstrap
cd "$work/system"
freeze_system
mkdir -p "$out"
cp "$work"/packed/* "$out"
rm -r "$work"
