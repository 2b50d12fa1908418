#!/usr/bin/env bash
# Checks the alerts, or fires them for real: see usage below, and infra/README.md.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

# As infra/local/local.sh has them.
readonly wrong_usage=64 missing=69 broken=70 not_permitted=77

usage() {
    cat <<'EOF'
usage: check.sh            tests the alert rules and checks all configuration files, in seconds
       check.sh install    only installs what this needs: Debian's prometheus and prometheus-alertmanager
       check.sh drill      starts three datacenters (infra/local), Prometheus and Alertmanager, runs every query of the dashboards,
                           breaks things, and waits until each alert has fired, was delivered, and has cleared. 25 minutes, as root
             --no-build    uses what is built
             STEP...       only these: old_backup, dashboards, ...

exit codes: 0 done; 64 wrong usage; 69 a package is missing; 70 a check failed; 77 no network namespaces here, which "drill" needs.
EOF
}

# shellcheck source=infra/functions.sh
source "$here/../functions.sh"
say() { printf '%s\n' "$*"; }

# That of infra/local: packages are installed without their services being started.
# shellcheck source-path=SCRIPTDIR
source "$here/../local/packages.sh"

# require PROGRAM=PACKAGE...
require() {
    local each wanted=()
    for each in "$@"; do command -v "${each%=*}" >/dev/null || wanted+=("${each#*=}"); done
    [ ${#wanted[@]} -eq 0 ] || install_packages "${wanted[@]}"
}

readonly programs=(promtool=prometheus amtool=prometheus-alertmanager)

check_files() {
    cd "$here"
    local each
    for each in "promtool check config prometheus.yml" "promtool test rules alerts.test.yml" "amtool check-config alertmanager.yml"; do
        $each || die $broken "$each: see above"
    done
}

case ${1:-} in
    "")
        require "${programs[@]}"
        check_files
        ;;
    install) require "${programs[@]}" ;;
    drill)
        shift
        require "${programs[@]}" prometheus-node-exporter=prometheus-node-exporter jq=jq python3=python3
        # shellcheck source-path=SCRIPTDIR
        source "$here/drill.sh"
        drill "$@"
        ;;
    help | --help | -h) usage ;;
    *) die $wrong_usage "there is no '$1'; \"check.sh help\" shows the usage" ;;
esac
