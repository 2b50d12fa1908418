#!/usr/bin/env bash
# Runs the control plane of Kubernetes with a scheduler, until standard input ends.
#   control-plane.sh FOLDER API_PORT ETCD_PORT PEER_PORT [OPTION OF THE API SERVER...]
set -euo pipefail
cd "$(dirname "$0")/../../.."
# shellcheck source=infra/functions.sh
source infra/functions.sh
# shellcheck source=infra/deploy/control-plane.sh
source infra/deploy/control-plane.sh

run=$1
mkdir "$run"
require_programs
trap clean EXIT
start_kubernetes "${@:2}"
launch kube-scheduler --kubeconfig "$KUBECONFIG" --secure-port 0 --leader-elect=false
echo "the tools are in $tools/bin"
cat
