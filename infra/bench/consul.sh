#!/usr/bin/env bash
# MultiDc beside the real Consul, by turns, under the same HTTP load: see infra/bench/README.md, or "consul.sh --help".
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
folder=$(realpath -m "${MULTIDC_LOCAL:-$here/.run}")

# As local.sh has them.
readonly wrong_usage=64 missing=69 broken=70 interrupted=130
readonly keys=10000 value_bytes=256

# shellcheck source=infra/functions.sh
source "$here/../functions.sh"

usage() {
    cat <<'END'
usage: consul.sh [OPTION...]       measures puts, gets, DNS and watchers of three Consul servers and three MultiDc datacenters, by turns

  --systems "multidc consul"       default: both
  --dns-only                       only queries of DNS for a service with three instances
  --rounds N                       turns of each system; default: 3
  --seconds N                      of each turn of puts or gets; default: 3
  --warm-up N                      seconds of puts to MultiDc before the first turn, and half as many of gets; default: 15
  --connections N                  default: 64
  --set SECTION:KEY=VALUE          a setting of MultiDc's silos, such as MultiDc:LeaderLeases=true; repeatable
  --no-build                       use what is built

It installs what is missing: Debian's wrk, dnsperf, curl and python3, and what infra/local/local.sh and infra/consul/tools.sh install.
Each turn is printed on standard error. Nothing else should run on the machine.

exit codes: 0 measured; 64 wrong option; 69 a program or package is missing; 70 something did not start, or a request failed;
            130 interrupted
END
}

systems=(multidc consul) rounds=3 seconds=3 warm_up=15 connections=64 workloads=(put get get-consistent dns) silo_options=()
while [ $# -gt 0 ]; do
    case $1 in
        --help | -h) usage && exit 0 ;;
        --dns-only) workloads=(dns) && shift && continue ;;
        --no-build) silo_options+=("$1") && shift && continue ;;
        --rounds | --seconds | --warm-up | --connections)
            [[ ${2:-} =~ ^[1-9][0-9]{0,2}$ ]] || die $wrong_usage "$1 needs a whole number from 1 to 999"
            name=${1#--}
            printf -v "${name/-/_}" %s "$2"
            ;;
        --systems)
            [[ ${2:-} =~ ^(multidc|consul|multidc\ consul|consul\ multidc)$ ]] || die $wrong_usage "--systems needs multidc, consul or both"
            read -ra systems <<<"$2"
            ;;
        --set)
            [[ ${2:-} == ?*=* ]] || die $wrong_usage "--set needs a setting of the form Section:Key=Value"
            silo_options+=("$1" "$2")
            ;;
        *) die $wrong_usage "'$1' is no option; \"consul.sh --help\" lists them" ;;
    esac
    shift 2
done

# shellcheck source=/dev/null
source "$here/../local/packages.sh"
# shellcheck source=infra/bench/consul/systems.sh
source "$here/consul/systems.sh"
# shellcheck source=infra/bench/consul/turns.sh
source "$here/consul/turns.sh"

wanted=()
for program in wrk dnsperf curl python3; do command -v $program >/dev/null || wanted+=("$program"); done
[ ${#wanted[@]} -eq 0 ] || install_packages "${wanted[@]}"

[ ! -e "$folder" ] || die $wrong_usage "$folder exists: end the trial that uses it, or name another folder in MULTIDC_LOCAL"
trap 'exit $interrupted' INT TERM HUP
trap 'take_down $?' EXIT
mkdir -p "$folder/turns"

for system in "${systems[@]}"; do "start_$system"; done
for system in "${systems[@]}"; do
    prepare_dns
    is_dns_only || prepare
done

order=("${systems[@]}")
for round in $(seq "$rounds"); do
    for workload in "${workloads[@]}"; do
        for system in "${order[@]}"; do load_turn "$workload"; done
    done

    for system in "${order[@]}"; do is_dns_only || watch_turn; done
    order=("${order[@]:1}" "${order[0]}")
done

print_tables
