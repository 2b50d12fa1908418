#!/usr/bin/env bash
# Shows whether a new system starts and stays stable under a CPU limit: see usage below.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

readonly wrong_usage=64 broken=70 not_permitted=77 start_seconds=300 load_seconds=60

usage() {
    cat <<'END'
usage: cpu-limit.sh PROGRAM MILLICORES [FIRST_PORT]

Starts three silos of PROGRAM, a published multidc, with TLS and permissions, each in a control group with that CPU limit. It probes them
as Kubernetes would, waits up to five minutes until they are safe, and then sends 20 puts per second for a minute. Run it as root. It uses
nine ports of 127.0.0.1, by default from 27000.

exit codes: 0 measured; 64 wrong usage; 70 a silo exited; 77 control groups cannot be created.
END
}

# shellcheck source=infra/functions.sh
source "$here/../functions.sh"

create_group() {
    mkdir "$1" || die $not_permitted "cannot create the control group $1"
    if [ -f "$1/cpu.max" ]; then
        echo "$((millicores * 100)) 100000" >"$1/cpu.max"
    else
        echo $((millicores * 100)) >"$1/cpu.cfs_quota_us"
    fi
}

start_silo() {
    create_group "$group-$1"
    (
        echo $BASHPID >"$group-$1/cgroup.procs"
        exec "$program" run --config shared.json --web "127.0.0.1:$((port + 6 + $1))" --set "MultiDc:Datacenter=dc$1" \
            --set "MultiDc:DataFolder=dc$1" --set "MultiDc:Tls:CertificateFile=certs/dc$1.pem" --set Silo:Clustering=Single \
            --set "Silo:GatewayPort=$((port + $1))" --set "Silo:SiloPort=$((port + 3 + $1))"
    ) >"dc$1.log" 2>&1 &
    silos+=($!)
    while sleep 5; do
        curl --silent --insecure --noproxy '*' --max-time 10 "https://127.0.0.1:$((port + 6 + $1))/health/safe" || echo "no answer"
    done >>"dc$1.probes" &
}

multidc() { "$program" "$@" --config shared.json 2>&1 || echo "multidc $1 exited with code $?"; }

count_events() { cat dc?.log | grep -cF "[$1]" || true; }

report() { echo "$SECONDS s: $(count_events 3004) reports of a datacenter that is down, and $(count_events 3036) of CPU starvation"; }

clean() {
    { jobs -pr | xargs -r kill -KILL && wait; } 2>/dev/null
    rmdir "$group"-?
    rm -rf "$run"
}

[ "${1:-}" != --help ] || { usage && exit; }
[[ -x ${1:-} && ${2:-} =~ ^[1-9][0-9]+$ && ${3:-1} =~ ^[1-9][0-9]*$ ]] || { usage >&2 && exit $wrong_usage; }
program=$(realpath "$1") millicores=$2 port=${3:-27000} group=/sys/fs/cgroup/cpu/multidc-$$
[ -d /sys/fs/cgroup/cpu ] || group=/sys/fs/cgroup/multidc-$$
run=$(mktemp -d)
trap clean EXIT
cd "$run"
"$program" certs init dc0 dc1 dc2 >/dev/null
cat >shared.json <<END
{ "MultiDc": {
  "SiloKey": "$(openssl rand -hex 32)",
  "Datacenters": [ $(for n in 0 1 2; do echo "{ \"Name\": \"dc$n\", \"Gateways\": [ \"127.0.0.1:$((port + n))\" ] },"; done) ],
  "Keyspaces": [ { "Name": "default", "ShardCount": 8 } ],
  "Tls": { "CaFile": "certs/ca.pem", "CertificateFile": "certs/admin.pem" },
  "Access": { "Mode": "Enforce", "Administrators": [ "admin" ] } } }
END

SECONDS=0 silos=()
for n in 0 1 2; do start_silo $n; done
until [ "$(tail -qn 1 dc?.probes | grep -cx safe)" -eq 3 ] || [ $SECONDS -ge $start_seconds ]; do
    for silo in "${silos[@]}"; do kill -0 "$silo" || die $broken "a silo has exited: $(tail -n 3 dc?.log)"; done
    sleep 1
done
echo "last probes: $(tail -qn 1 dc?.probes | paste -sd ';')"
report
truncate --size 0 dc?.probes
multidc bench put --rate 20 --keys 100 --no-load --warm-up 0 --seconds $load_seconds
echo "$(cat dc?.probes | grep -cx safe) of $(cat dc?.probes | wc -l) probes under load were safe"
report
multidc doctor
