#!/usr/bin/env bash
# Runs the same gray failures on MultiDc and etcd: see infra/bench/README.md, or "gray.sh --help".
# shellcheck disable=SC2034,SC1091 # it shares variables with the parts of compare.sh
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
local_sh=$root/infra/local/local.sh
built=bin/Release/net11.0
export MULTIDC_LOCAL=${MULTIDC_LOCAL:-$here/.run}
readonly wrong_usage=64 missing=69 broken=70 not_permitted=77 interrupted=130

source "$here/../functions.sh"
source "$here/servers.sh"
source "$here/debian.sh"
source "$here/etcd.sh"

build=1 systems=--etcd
up_options=(--silos 1 --round-trip dc1:dc2=30 --round-trip dc1:dc3=40 --round-trip dc2:dc3=70)
drill_options=()

usage() {
    cat <<'END'
usage: gray.sh [OPTION...]     as root: starts MultiDc and etcd, runs "multidc drill gray" on both, and stops them

  --without-etcd               measure only MultiDc
  --silo-program FILE          the silos run this multidc, such as that of the previous release
  --set, --silos, --store, --round-trip
                               as for "local.sh up"; default: one silo in each datacenter, and round trips of 30, 40 and 70 ms
  --no-build                   use what is built

All other options go to the drill; see "multidc drill gray --help". For example:

  gray.sh --fault slow-disk:ms=600 --fault starved:for=100,every=300 --seconds 20 --json

The logs stay in infra/bench/.run, or in the folder that MULTIDC_LOCAL names, until the next run.

exit codes: 0 all conditions hold; 2 or 64 wrong option; 5 the drill could not continue; 6 a condition does not hold;
            69 a program or package is missing; 70 something did not start; 77 no WAN is permitted here; 130 interrupted
END
}

take_options() {
    while [ $# -gt 0 ]; do
        case $1 in
            --help | -h) usage && exit 0 ;;
            --no-build) build=0 ;;
            --without-etcd) systems=--gray ;;
            --silo-program | --set | --silos | --store | --round-trip) [ $# -ge 2 ] || die $wrong_usage "$1 needs a value" ;;&
            --silo-program) up_options+=(--program "dc1=$2" --program "dc2=$2" --program "dc3=$2") && shift ;;
            --set | --silos | --store | --round-trip) up_options+=("$1" "$2") && shift ;;
            *) drill_options+=("$1") ;;
        esac
        shift
    done
}

main() {
    local project
    take_options "$@"
    "$local_sh" check >/dev/null || exit $not_permitted
    [ $systems != --etcd ] || require_etcd
    if [ $build -eq 1 ]; then
        say "building"
        for project in src/MultiDc.Host infra/wan tests/MultiDc.Bank; do build_project $project; done

        # The silos restart after each fault, and would otherwise compile their code during the next one.
        "$root/tests/scripts/precompile.sh" "$root/src/MultiDc.Host/$built" "$root/tests/MultiDc.Bank/$built" >&2
    fi

    say "starting the datacenters"
    trap 'exit $interrupted' INT TERM HUP
    "$local_sh" -q up --no-build "$systems" "${up_options[@]}" >&2
    trap '"$local_sh" -q down --keep' EXIT
    "$root/src/MultiDc.Host/$built/multidc" drill gray --script "$local_sh" "${drill_options[@]}"
}

main "$@"
