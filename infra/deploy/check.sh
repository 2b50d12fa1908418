#!/usr/bin/env bash
# Tries the files for Kubernetes against a real API server: see usage below.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

readonly wrong_usage=64

usage() {
    cat <<'END'
usage: check.sh [FIRST_PORT]

Starts etcd, an API server and a controller manager of Kubernetes on three ports of 127.0.0.1 (default: from 26440), and applies the files
of this folder. Then it tries rollouts and evictions. No container runs: this script says which pods are ready. It never uses your own
kubeconfig, and takes about a minute.

On first use, it installs these programs from conda-forge into ~/.cache/multidc. For that it needs micromamba.

exit codes: 0 done; 64 wrong usage; 69 a program is missing; 70 a check failed.
END
}

# shellcheck source=infra/functions.sh
source "$here/../functions.sh"
# shellcheck source=infra/deploy/control-plane.sh
source "$here/control-plane.sh"

# check WHAT CONDITION...: after a failure, the other checks go on.
check() {
    local what=$1
    shift
    if "$@"; then echo "ok      $what"; else echo "FAILED  $what" && failed=$((failed + 1)); fi
}

has() { [ "$(kubectl get "$1" --output "jsonpath=$2")" = "$3" ]; }

# What a silo in a state answers to the pods' readiness probe. The tests of the silo hold it to this.
answer() {
    case $probe:$1 in
        *:well | /health/safe:drained | /health/ready:needed) echo True ;;
        *) echo False ;;
    esac
}

# As a kubelet does.
report() {
    kubectl patch pod "$1" --subresource status --type merge \
        --patch "{\"status\": {\"phase\": \"Running\", \"conditions\": [{\"type\": \"Ready\", \"status\": \"$(answer "$2")\"}]}}" >/dev/null
}

# silos STATE...: one for each silo. "needed": a silo of another datacenter is down.
silos() {
    local state number=0 ready=0
    kubectl scale statefulset multidc --replicas $# >/dev/null
    for state in "$@"; do
        until_true "multidc-$number exists" report "multidc-$number" "$state"
        number=$((number + 1))
        [ "$(answer "$state")" = False ] || ready=$((ready + 1))
    done
    until_true "the budget counts $ready of $#" has pdb/multidc '{.status.currentHealthy} {.status.expectedPods}' "$ready $#"
}

eviction() {
    kubectl create --raw "/api/v1/namespaces/east/pods/$1/eviction?dryRun=All" --filename - 2>&1 \
        <<<"{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$1\"}}" || true
}
is_evictable() { [[ $(eviction "$1") == *Success* ]]; }
is_protected() { [[ $(eviction "$1") == *"disruption budget"* ]]; }

uid_of() { kubectl get pods "$@" --output 'jsonpath={..metadata.uid}'; }
change_image() { kubectl set image statefulset/multidc "silo=multidc:$RANDOM" >/dev/null; }

# A rollout of a new image does not finish, and leaves these pods alone.
rollout_spares() {
    local before code=0
    before=$(uid_of "$@")
    change_image
    "$here/rollout.sh" --timeout 6 >"$run/rollout.log" 2>&1 || code=$?
    [ $code -eq 75 ] && [ "$(uid_of "$@")" = "$before" ]
}

# rollout_finishes STATE...: each new pod starts, and gets its state. Never may two pods be starting.
rollout_finishes() {
    local states=("$@") rollout starting most=0
    change_image
    "$here/rollout.sh" --timeout 60 >"$run/rollout.log" 2>&1 &
    rollout=$!
    while kill -0 $rollout 2>/dev/null; do
        sleep 3 # longer than a round of rollout.sh, which so gets the chance to take a second pod
        mapfile -t starting < <(kubectl get pods --selector app=multidc --field-selector status.phase=Pending --output name)
        most=$((${#starting[@]} > most ? ${#starting[@]} : most))
        [ ${#starting[@]} -eq 0 ] || report "${starting[0]#pod/}" "${states[${starting[0]##*-}]}"
    done
    wait $rollout && [ $most -eq 1 ] && until_true "all pods are new" has statefulset/multidc '{.status.updatedReplicas}' $#
}

is_accepted() {
    kubectl create namespace "$1" >/dev/null && kubectl label namespace "$1" pod-security.kubernetes.io/{enforce,warn}=restricted >/dev/null &&
        kubectl apply --namespace "$1" --kustomize "$here/$1" --validate=strict --warnings-as-errors >/dev/null
}

case ${1:-} in
    help | --help | -h) usage && exit ;;
    *[!0-9]*) die $wrong_usage "'$1' is no port; \"check.sh help\" shows the usage" ;;
esac
port=${1:-26440} failed=0
require_programs
run=$(mktemp -d)
trap clean EXIT
trap 'exit 130' INT TERM HUP
start_kubernetes "$port" $((port + 1)) $((port + 2))

for datacenter in east west north; do check "$datacenter is accepted, with the strictest rules for pods" is_accepted $datacenter; done
probe=$(kubectl get statefulset multidc --output 'jsonpath={..readinessProbe.httpGet.path}')

silos well
check "Redis gets a pod and a disk" has pod/multidc-redis-0 '{..claimName}' data-multidc-redis-0
check "the only silo can be evicted while all is well" is_evictable multidc-0
silos needed
check "the only silo cannot be evicted while another datacenter is down" is_protected multidc-0
check "a rollout spares it then" rollout_spares multidc-0

silos needed needed needed
check "none of three can be evicted while another datacenter is down" is_protected multidc-1
silos down well well
check "a second silo cannot be evicted while one is down" is_protected multidc-2
check "the one that is down can" is_evictable multidc-0
check "a rollout takes no second silo down while one is down" rollout_spares multidc-1 multidc-2

silos well well drained
check "a drained silo does not block evictions" is_evictable multidc-0
check "a rollout replaces one silo after the other, also a drained one" rollout_finishes well well drained

[ $failed -eq 0 ] || die $broken "$failed checks failed"
