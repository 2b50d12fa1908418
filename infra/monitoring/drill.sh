# "check.sh drill": real datacenters, Prometheus and Alertmanager. Each alert is caused, must be delivered, and must clear.
#
# Everything runs in the network of dc1, so Prometheus asks the other datacenters over the WAN, with TLS and a certificate of its own. The rules
# and alertmanager.yml are the real ones, but all waits are 12 times shorter. Elections and refused requests are counted over shorter times, too.

readonly run=$here/.run
readonly local_sh=$here/../local/local.sh
readonly messages=$run/receiver.log
readonly patience=240
export MULTIDC_LOCAL=$run/local MULTIDC_CA=$run/local/certs/ca.pem MULTIDC_IDENTITY=$run/local/certs/admin.pem
MULTIDC=$(realpath "$here/../../src/MultiDc.Host")/bin/Release/net11.0/multidc
export MULTIDC
started=()
mark=0
steps=(old_backup dashboards lost_disk lost_datacenter stopped_silo lost_majority lost_system old_certificate full_disk slow_disk
    lost_membership rolled_back_store overload elections)

drill() {
    local build=() each chosen=() failed=() code
    for each in "$@"; do
        if [ "$each" = --no-build ]; then
            build=(--no-build)
        else
            is_one_of "$each" "${steps[@]}" || die $wrong_usage "drill: there is no '$each'; there are ${steps[*]}"
            chosen+=("$each")
        fi
    done

    "$local_sh" check || die $not_permitted "the drill needs network namespaces"
    trap clean EXIT
    trap 'exit 130' INT TERM HUP
    mkdir -p "$run/textfiles"
    "$local_sh" -q up "${build[@]}" --shards 4 --secure --set Web:Address=0.0.0.0:0
    start_monitoring
    local alerts=()
    [ ${#chosen[@]} -gt 0 ] || {
        chosen=("${steps[@]}")
        # No application runs here, no disk hangs, and none is slow for long enough.
        mapfile -t alerts < <(sed -En '/MultiDc(Stream|GlobalGrains|StoreHung|SiloDegraded)/d; s/.* alert: //p' "$here/alerts.yml")
    }
    for each in "${chosen[@]}"; do
        say "== ${each//_/ }"
        # After a failure, the other steps go on.
        set +e
        (set -e; run_step "$each")
        code=$?
        set -e
        [ $code -eq 0 ] || failed+=("$each")
    done

    for each in "${alerts[@]}"; do grep -q " resolved $each " "$messages" || failed+=("$each"); done
    [ ${#failed[@]} -eq 0 ] || die $broken "failed: ${failed[*]}"
    say "all of it fired, was delivered, and has cleared"
}

run_step() {
    until_true "nothing fires" nothing_fires
    mark=$(wc -l <"$messages")
    "$1"
}

clean() {
    local each
    for each in "${started[@]}"; do kill "$each" 2>/dev/null || true; done
    "$local_sh" -q down || true
    ! mountpoint -q "$run/disk" 2>/dev/null || umount "$run/disk"
    rm -rf "$run"
}

# in_dc1 NAME PROGRAM...: in the background, with a log.
in_dc1() {
    local name=$1
    shift
    "$local_sh" exec dc1 "$@" >"$run/$name.log" 2>&1 &
    started+=($!)
}

start_monitoring() {
    "$MULTIDC" certs client prometheus --folder "$MULTIDC_LOCAL/certs" >/dev/null
    sed -E 's/for: 30s/for: 3s/; s/for: 1m$/for: 5s/; s/for: 2m/for: 10s/; s/for: 5m/for: 25s/; s/for: 10m/for: 50s/
        s/\[(5m|1h)\]/[1m]/; s/\[30m\]/[3m]/' "$here/alerts.yml" >"$run/alerts.yml"
    sed 's/group_wait: 30s/group_wait: 3s/; s/group_interval: 5m/group_interval: 5s/' "$here/alertmanager.yml" >"$run/alertmanager.yml"
    {
        echo "global: { scrape_interval: 2s, evaluation_interval: 2s }"
        echo "rule_files: [alerts.yml]"
        echo "alerting: { alertmanagers: [ static_configs: [ targets: ['127.0.0.1:9093'] ] ] }"
        echo "scrape_configs:"
        local dc
        for dc in dc1 dc2 dc3; do
            cat <<EOF
  - job_name: multidc-$dc
    scheme: https
    tls_config:
      ca_file: $MULTIDC_CA
      cert_file: $MULTIDC_LOCAL/certs/prometheus.pem
      key_file: $MULTIDC_LOCAL/certs/prometheus.pem
      server_name: $dc.dc.multidc
    file_sd_configs: [ { files: [ $dc.json ], refresh_interval: 5s } ]
EOF
        done
        echo "  - { job_name: node, static_configs: [ targets: ['127.0.0.1:9100'] ] }"
    } >"$run/prometheus.yml"
    find_targets
    in_dc1 receiver python3 "$here/receiver.py" 9099
    in_dc1 node prometheus-node-exporter --collector.disable-defaults --collector.textfile --collector.textfile.directory="$run/textfiles" \
        --web.listen-address=127.0.0.1:9100
    in_dc1 alertmanager prometheus-alertmanager --config.file="$run/alertmanager.yml" --storage.path="$run/alertmanager" \
        --web.listen-address=127.0.0.1:9093 --cluster.listen-address=
    in_dc1 prometheus prometheus --config.file="$run/prometheus.yml" --storage.tsdb.path="$run/prometheus" --web.listen-address=127.0.0.1:9090
}

# After each start of a silo, because it takes another port.
find_targets() {
    local dc silo port targets
    for dc in dc1 dc2 dc3; do
        targets=
        for silo in "$dc-a" "$dc-b"; do
            port=$(sed -n 's/^the console is at .*:\([0-9]*\).*/\1/p' "$MULTIDC_LOCAL/$silo/silo.log" | tail -n 1)
            targets+="${targets:+, }{ \"targets\": [\"10.77.${dc#dc}.1:$port\"], \"labels\": { \"location\": \"$dc\", \"instance\": \"$silo\" } }"
        done

        echo "[$targets]" >"$run/$dc.json.new"
        mv "$run/$dc.json.new" "$run/$dc.json"
    done
}

start_silo() {
    rm -f "$run/$1.stopped"
    "$local_sh" -q start "$1"
    find_targets
}

stop_silo() {
    touch "$run/$1.stopped"
    "$local_sh" -q stop "$1" || true # it may have ended itself
}

kill_datacenter() {
    touch "$run/$1-a.stopped" "$run/$1-b.stopped"
    "$local_sh" -q kill-dc "$1"
}

start_datacenter() {
    rm -f "$run/$1-a.stopped" "$run/$1-b.stopped"
    "$local_sh" -q start-dc "$1"
    find_targets
}

# As a supervisor does. On a busy machine, a cluster may declare a silo dead that has just started, and then the silo ends itself.
start_what_ended() {
    local silo
    for silo in $("$local_sh" status | grep -o 'dc[123]-[ab]  *stopped' | cut -d' ' -f1); do
        [ ! -e "$run/$silo.stopped" ] || continue
        say "   $silo has ended itself, and is started again"
        "$local_sh" -q start "$silo" --no-wait || true
    done

    find_targets
}

# load SECONDS [OPTION...]
load() { "$local_sh" -q multidc dc1 bench put --warm-up 1 --seconds "$@" >"$run/load.log"; }

ask() { "$local_sh" exec dc1 promtool query instant http://127.0.0.1:9090 "$1"; }

# until_true WHAT CONDITION...
until_true() {
    local what=$1 began=$SECONDS
    shift
    until "$@"; do
        [ $((SECONDS - began)) -lt $patience ] || {
            { tail -n 20 "$messages"; ask 'ALERTS'; } >&2 || true
            die $broken "not within $patience s: $what"
        }
        start_what_ended
        sleep 1
    done
    say "   $what, after $((SECONDS - began)) s"
}

nothing_fires() { local firing; firing=$(ask 'ALERTS{alertstate="firing"}') && [ -z "$firing" ]; }

was_delivered() { tail -n "+$((mark + 1))" "$messages" | grep -E "^[0-9]+ $1 $2 ${3:-.*}\$" >/dev/null; }

# fired ALERT [DATACENTER], cleared ALERT [DATACENTER]: waits until the receiver has been told so.
fired() { until_true "$* has fired and was delivered" was_delivered firing "$@"; }
cleared() { until_true "$* has cleared, and that was delivered" was_delivered resolved "$@"; }

old_backup() {
    mkdir "$run/backups"
    "$here/backup-age.sh" "$run/backups" "$run/textfiles"
    fired MultiDcBackupTooOld
    "$local_sh" -q multidc dc1 backup create "$run/backups" --config "$MULTIDC_LOCAL/dc1-a/appsettings.json" --identity "$MULTIDC_IDENTITY"
    "$here/backup-age.sh" "$run/backups" "$run/textfiles"
    cleared MultiDcBackupTooOld
}

# Every query must return a number. "NaN" is none.
dashboards() {
    load 10
    local panel query count=0 empty=0
    while IFS=$'\t' read -r panel query; do
        query=${query//\$__rate_interval/1m}
        query=${query//\$system/.*}
        count=$((count + 1))
        ask "$query" | grep '=> [-+0-9]' >/dev/null || {
            empty=$((empty + 1))
            say "   the panel '$panel' is empty: $query"
        }
    done < <(jq -r '.panels[] | .title as $panel | .targets[] | "\($panel)\t\(.expr)"' "$here"/dashboards/{silos,system}.json)
    [ $empty -eq 0 ] || die $broken "$empty of $count queries of the dashboards return nothing"
    say "   all $count queries of the dashboards return data"
}

old_certificate() {
    "$MULTIDC" certs silo dc2 --days 10 --folder "$MULTIDC_LOCAL/certs" >/dev/null
    fired MultiDcCertificateEnds
    "$MULTIDC" certs silo dc2 --folder "$MULTIDC_LOCAL/certs" >/dev/null
    cleared MultiDcCertificateEnds
}

# A silo of dc2 that has replicas.
choose_silo() { "$local_sh" multidc dc1 status | awk '$1 == "default/0@dc2" { print $NF }'; }

stopped_silo() {
    local silo
    silo=$(choose_silo)
    stop_silo "$silo"
    fired MultiDcSiloDown dc2
    fired MultiDcLossNotSurvivable dc1
    start_silo "$silo"
    cleared MultiDcSiloDown dc2
    cleared MultiDcLossNotSurvivable dc1
}

# fill_disk LEFT: until so many MiB are left.
fill_disk() { fallocate -l "$(($(df --output=avail -BM "$run/disk" | tr -dc 0-9) - $1))M" "$run/disk/filler-$1"; }

# The silo gets a small disk of its own.
full_disk() {
    local silo
    silo=$(choose_silo)
    stop_silo "$silo"
    mkdir -p "$run/disk"
    mount -t tmpfs -o size=2g tmpfs "$run/disk"
    mv "$MULTIDC_LOCAL/$silo/store" "$run/disk/store"
    ln -s "$run/disk/store" "$MULTIDC_LOCAL/$silo/store"
    start_silo "$silo"
    fill_disk 170
    fired MultiDcDiskNearlyFull
    fill_disk 30
    fired MultiDcStoreUnusable
    rm "$run/disk"/filler-*
    cleared MultiDcStoreUnusable
    cleared MultiDcDiskNearlyFull
}

# Each flush takes 0.4 s longer.
slow_disk() {
    gcc -shared -fPIC -x c -o "$run/slow.so" - <<'EOF'
#include <sys/syscall.h>
#include <unistd.h>
int fsync(int file) { usleep(400000); return syscall(SYS_fsync, file); }
int fdatasync(int file) { usleep(400000); return syscall(SYS_fdatasync, file); }
EOF
    local silo
    silo=$(choose_silo)
    stop_silo "$silo"
    export LD_PRELOAD=$run/slow.so # for all silos that are started now
    start_silo "$silo"
    load 90 &
    fired MultiDcSlowFlushes
    wait $!
    unset LD_PRELOAD
    stop_silo "$silo"
    start_silo "$silo"
    cleared MultiDcSlowFlushes
}

empty_store() {
    stop_silo "$1"
    "$local_sh" -q wipe "$1"
    start_silo "$1"
}

rolled_back_store() {
    local silo store
    silo=$(choose_silo)
    store=$(realpath "$MULTIDC_LOCAL/$silo/store")
    stop_silo "$silo"
    cp -a "$store" "$store.copy"
    start_silo "$silo"
    load 5
    touch "$run/$silo.stopped"
    "$local_sh" -q kill "$silo" || true # it may have ended itself
    rm -rf "$store"
    mv "$store.copy" "$store"
    start_silo "$silo"
    fired MultiDcStoreRolledBack
    empty_store "$silo"
    cleared MultiDcStoreRolledBack
}

limit_refills() { "$local_sh" -q multidc dc1 balance off --rate "$1" >/dev/null; }

# Each of the 4 shards gets 15,000 log entries, which are too large to be kept. So a new replica needs a copy, and at the least rate that
# takes minutes.
lost_disk() {
    load 1 --keys 60000 --value-bytes 1000
    limit_refills 66kB
    empty_store "$(choose_silo)"
    fired MultiDcReplicasBehind dc2
    limit_refills 0
    cleared MultiDcReplicasBehind dc2
}

lost_membership() {
    "$local_sh" -q kill-redis dc2
    "$local_sh" -q wipe-redis dc2
    "$local_sh" -q start-redis dc2
    fired MultiDcMembershipLost
    cleared MultiDcMembershipLost
}

fires() { ask "ALERTS{alertstate=\"firing\", alertname=\"$1\"}" | grep . >/dev/null; }

# What follows from it fires too, but is not delivered.
lost_datacenter() {
    kill_datacenter dc3
    fired MultiDcDatacenterUnreachable dc3
    until_true "MultiDcSiloDown fires" fires MultiDcSiloDown
    until_true "MultiDcLossNotSurvivable fires" fires MultiDcLossNotSurvivable
    sleep 15 # Alertmanager would deliver them within 3 s.
    local others
    others=$(tail -n "+$((mark + 1))" "$messages" | grep -v MultiDcDatacenterUnreachable) || true
    [ -z "$others" ] || die $broken "one lost datacenter was several messages: $others"
    say "   it was one message"
    start_datacenter dc3
    cleared MultiDcDatacenterUnreachable dc3
}

lost_majority() {
    kill_datacenter dc2
    kill_datacenter dc3
    fired MultiDcShardUnavailable
    start_datacenter dc2
    start_datacenter dc3
    cleared MultiDcShardUnavailable
}

lost_system() {
    local dc
    for dc in dc1 dc2 dc3; do kill_datacenter $dc; done
    fired MultiDcSystemDown
    for dc in dc1 dc2 dc3; do start_datacenter $dc; done
    cleared MultiDcSystemDown
}

# Clients limit how many requests they send, but not how large these are. So large values are more than the leaders can hold.
overload() {
    load 15 --clients 200 --keys 20 --value-bytes 1000000
    fired MultiDcOverloaded
    cleared MultiDcOverloaded
}

elections() {
    "$MULTIDC" drill flapping --seconds 150 --workers 1 --script "$local_sh" >"$run/flapping.log" || die $broken "$(tail -n 20 "$run/flapping.log")"
    fired MultiDcManyElections
    cleared MultiDcManyElections
}
