#!/usr/bin/env bash
# What security, moves and backups cost the clients of a running system: see "costs.sh --help".
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
local_sh=$here/../local/local.sh
folder=${MULTIDC_LOCAL:-$here/.run}

# As local.sh has them.
readonly wrong_usage=64 broken=70 not_permitted=77 interrupted=130

# shellcheck source=infra/functions.sh
source "$here/../functions.sh"

usage() {
    cat <<'END'
usage: costs.sh TRIAL [OPTION...]      as root; measures with and without something, by turns, and prints the medians

  security       puts and gets of 64 and 256 clients: plain, with TLS, and with TLS and rights; on loopback
  security-wan   the same with delays between the datacenters: plain, and with TLS and rights
  leader-move    the longest put of one client: while nothing moves, and while the shard's leader moves to another silo
  moves          throughput and p99 of 256 shards while a third silo of each datacenter takes its replicas: paused and running
  backup         the p99 of 400 puts a second: without a backup, and while one is created at 20 MB a second
  continuous     puts of 256 clients: without backups, and with encrypted continuous backups to a folder; on loopback
  restore        how long "backup create" and "backup restore --as" take for 300,000 keys

  --rounds N     turns of each kind; default: 5
  --megabytes N  the size of the keyspace, for backup; default: 5000. The disk needs five times as much
  --brief        for continuous: shorter warm-ups, so that three rounds take less than three minutes
  --no-build     use what is built

Each trial starts its datacenters with infra/local/local.sh, which installs what is missing, and takes them down again. Each turn is
printed on standard error. Nothing else should run on the machine.

exit codes: 0 measured; 64 wrong option; 70 something did not start, or an operation failed; 77 no network namespaces are permitted here;
            130 interrupted
END
}

trial= rounds=5 megabytes=5000 build=() first_warm_up=25 turn_warm_up=5
while [ $# -gt 0 ]; do
    case $1 in
        --help | -h) usage && exit 0 ;;
        --brief) first_warm_up=15 turn_warm_up=2 ;;
        --no-build) build=(--no-build) ;;
        --rounds | --megabytes)
            [[ ${2:-} =~ ^[1-9][0-9]{0,5}$ ]] || die $wrong_usage "$1 needs a whole number from 1 to 999999"
            printf -v "${1#--}" %s "$2"
            shift
            ;;
        security | security-wan | leader-move | moves | backup | continuous | restore)
            [ -z "$trial" ] || die $wrong_usage "one trial at a time: $trial or $1"
            trial=$1
            ;;
        *) die $wrong_usage "'$1' is neither a trial nor an option; \"costs.sh --help\" lists them" ;;
    esac
    shift
done
[ -n "$trial" ] || die $wrong_usage "name a trial: security, security-wan, leader-move, moves, backup, continuous or restore"

# shellcheck source=infra/bench/costs-turns.sh
. "$here/costs-turns.sh"

leaders_in_dc1=(--set MultiDc:PreferredLeaderDatacenters:0=dc1)

one_shard=(--silos 1 --shards 1 "${leaders_in_dc1[@]}")

# Without a WAN, encryption weighs most.
security() {
    up_on_loopback plain "${one_shard[@]}"
    up_on_loopback tls "${one_shard[@]}" --tls
    up_on_loopback rights "${one_shard[@]}" --secure
    compare_systems
}

security_wan() {
    system=plain up "${one_shard[@]}"
    system=rights up "${one_shard[@]}" --secure
    compare_systems
}

# All systems are up at the same time. The first turn of each round goes to another one.
compare_systems() {
    local system round workload clients order=("${systems[@]}")
    for system in "${order[@]}"; do
        say "$system: warming up"
        bench ycsb-a --warm-up 0 --seconds 15 >/dev/null
        bench get --no-load --warm-up 0 --seconds 10 >/dev/null
    done

    for workload in get put; do
        for clients in 64 256; do
            for round in $(seq "$rounds"); do
                for system in "${order[@]}"; do
                    turn "$workload-$clients-$system" "$workload" --no-load --clients "$clients" --warm-up 3 --seconds 3
                done
                order=("${order[@]:1}" "${order[0]}")
            done

            compare operationsPerSecond "${systems[@]/#/$workload-$clients-}"
        done
    done
}

leader_move() {
    local system=wan round kind silo
    up --shards 1 "${leaders_in_dc1[@]}"
    say "warming up"
    bench ycsb-a --keys 100 --warm-up 0 --seconds 20 >/dev/null
    for silo in dc1-a dc1-b dc1-a dc1-b; do
        move_leader "$silo"
        wait_for_moves
    done

    for round in $(seq "$rounds"); do
        for kind in still moving; do
            # The command itself takes processor time. So it runs in both turns, and in the first names the silo that has the replica.
            [ $kind = still ] || silo=$(tr ab ba <<<"$silo")
            turn $kind put --no-load --clients 1 --keys 100 --warm-up 3 --seconds 4 &
            sleep 3
            move_leader "$silo"
            wait $!
            ! is_moving || die $broken "the move took longer than the turn"
        done
    done

    compare max still moving
}

move_leader() { multidc replica move default/0@dc1 "dc1/$1" >/dev/null || die $broken "the replica could not be moved"; }

moves() {
    local system=wan round dc load=(ycsb-a --distribution uniform --no-load --warm-up 4 --seconds 5)

    # Leaders that are still following the load to dc1 would disturb the first turns.
    up --silos 3 --add-later --shards 256 "${leaders_in_dc1[@]}"
    for dc in dc1 dc2 dc3; do local_sh -q start "$dc-c"; done
    say "warming up"
    bench ycsb-a --distribution uniform --warm-up 0 --seconds 45 >/dev/null
    for round in $(seq "$rounds"); do
        turn paused "${load[@]}"
        multidc balance on --timeout 120 >/dev/null
        turn running "${load[@]}"
        is_moving || die $broken "all replicas had moved before round $round ended: use fewer --rounds"
        multidc balance off --timeout 120 >/dev/null
        wait_for_moves
    done

    compare operationsPerSecond paused running
    compare p99 paused running
    multidc balance on --timeout 120 >/dev/null
    wait_for_moves
    multidc balance
}

# The puts go to the shards that are read. One backup lasts through all turns, and its process is paused for every other one.
backup() {
    local system=wan round creating load=(put --keys 100 --rate 400 --no-load --warm-up 4 --seconds 20)
    up --silos 1
    say "writing $megabytes MB"
    multidc bench get --keys $((10 * megabytes + 100)) --value-bytes 100000 --timeout 120 --clients 1 --warm-up 0 --seconds 60 >/dev/null ||
        die $broken "the keys could not be written"
    wait_for_stores
    say "warming up"
    bench put --keys 100 --warm-up 0 --seconds 30 >/dev/null
    MULTIDC_LOCAL=$folder/$system "$local_sh" multidc dc1 backup create "$folder/backup" --max-rate 20MB >&2 &
    creating=$!
    for round in $(seq "$rounds"); do
        kill -CONT "$creating"
        turn with "${load[@]}"
        kill -STOP "$creating" || die $broken "the backup ended before round $round did: use more --megabytes"
        turn without "${load[@]}"
    done

    compare p99 without with
    kill -CONT "$creating"
    wait "$creating" || die $broken "the backup has failed"
    multidc backup verify "$folder/backup" || die $broken "the backup is damaged"
}

# Both systems are up at the same time. The order of their turns is reversed in each round.
continuous() {
    local system round order=(without with) address=$folder/continuous key=$folder/backup.key
    up_on_loopback without --silos 1 "${leaders_in_dc1[@]}"
    "$here/../../src/MultiDc.Host/bin/Release/net11.0/multidc" backup key "$key" >/dev/null
    up_on_loopback with --silos 1 "${leaders_in_dc1[@]}" --set "MultiDc:Backup:To=$address" --set "MultiDc:Backup:KeyFiles:0=$key"
    for system in "${order[@]}"; do
        say "$system: warming up"
        bench put --clients 256 --warm-up 0 --seconds "$first_warm_up" >/dev/null
    done

    for round in $(seq "$rounds"); do
        for system in "${order[@]}"; do
            # With the default settings, each turn includes one restore point.
            turn "$system" put --no-load --clients 256 --warm-up "$turn_warm_up" --seconds 10
        done
        order=("${order[1]}" "${order[0]}")
    done

    compare operationsPerSecond without with

    # A backup that falls behind leaves gaps, and would seem cheaper than it is.
    system=with
    multidc backup list "$address" --key-file "$key"
    multidc backup verify "$address" --key-file "$key" || die $broken "the backup is damaged"
}

# Each backup has a folder of its own, because the backups in one folder share unchanged data.
restore() {
    local system=wan round
    up --silos 1 "${leaders_in_dc1[@]}"
    say "writing 300,000 keys"
    bench get --keys 300000 --load-in-batches --clients 1 --warm-up 0 --seconds 1 >/dev/null
    for round in $(seq "$rounds"); do
        timed_turn create backup create "$folder/backup-$round" --keyspace default
        timed_turn restore backup restore "$folder/backup-$round" --keyspace default --as "copy-$round"
    done

    compare seconds create
    compare seconds restore
}

"$local_sh" check >/dev/null || die $not_permitted "network namespaces are needed, and not permitted here"
[ ! -e "$folder" ] || die $wrong_usage "$folder exists: end the trial that uses it, or name another folder in MULTIDC_LOCAL"
trap 'exit $interrupted' INT TERM HUP
trap down_all EXIT
mkdir -p "$folder/turns"
"${trial//-/_}"
