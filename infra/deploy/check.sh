#!/usr/bin/env bash
# Tries the files for Kubernetes against a real API server: see usage below.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

readonly wrong_usage=64 missing=69 broken=70 patience=180

usage() {
    cat <<'END'
usage: check.sh [FIRST_PORT]

Starts etcd, an API server and a controller manager of Kubernetes on three ports of 127.0.0.1 (default: from 26440), and applies the files
of this folder. Then it tries rollouts and evictions. No container runs: this script says which pods are ready. It never uses your own
kubeconfig, and takes about a minute.

If they are not on the PATH, it installs kubernetes-server, kubernetes-client and etcd from conda-forge into infra/deploy/.tools. For that
it needs micromamba.

exit codes: 0 done; 64 wrong usage; 69 a program is missing; 70 a check failed.
END
}

# shellcheck source=infra/functions.sh
source "$here/../functions.sh"

require_programs() {
    PATH=$here/.tools/bin:$PATH
    command -v openssl >/dev/null || die $missing "openssl is missing"
    ! hash kube-apiserver kube-controller-manager kubectl etcd 2>/dev/null || return 0
    command -v micromamba >/dev/null || die $missing "kube-apiserver, kube-controller-manager, kubectl or etcd is missing, and so is micromamba"
    echo "installing kubernetes-server, kubernetes-client and etcd from conda-forge"
    micromamba create --yes --quiet --prefix "$here/.tools" --override-channels --channel conda-forge kubernetes-server kubernetes-client etcd ||
        die $missing "they could not be installed"
}

# The last one first: an API server does not end without its etcd.
clean() {
    local each
    for each in "${started[@]}"; do
        kill "$each" 2>/dev/null || true
        wait "$each" 2>/dev/null || true
    done
    rm -rf "$run"
}

launch() {
    "$@" >"$run/$1.log" 2>&1 &
    started=($! "${started[@]}")
}

# until_true WHAT CONDITION...
until_true() {
    local what=$1 began=$SECONDS
    shift
    until "$@" >/dev/null 2>&1; do
        [ $((SECONDS - began)) -lt $patience ] || { tail -n 5 "$run"/*.log >&2; die $broken "not within $patience s: $what"; }
        sleep 1
    done
}

start_kubernetes() {
    local etcd=http://127.0.0.1:$((port + 1)) peer=http://127.0.0.1:$((port + 2)) token
    token=$(openssl rand -hex 16)
    echo "$token,admin,admin,system:masters" >"$run/tokens"
    openssl genrsa -out "$run/accounts.key" 2048 2>/dev/null
    export KUBECONFIG=$run/kubeconfig KUBECACHEDIR=$run/cache
    cat >"$KUBECONFIG" <<END
apiVersion: v1
kind: Config
clusters: [ { name: check, cluster: { server: "https://127.0.0.1:$port", certificate-authority: "$run/certs/apiserver.crt" } } ]
users: [ { name: admin, user: { token: "$token" } } ]
contexts: [ { name: check, context: { cluster: check, user: admin, namespace: east } } ]
current-context: check
END
    launch etcd --data-dir "$run/etcd" --unsafe-no-fsync --listen-client-urls "$etcd" --advertise-client-urls "$etcd" \
        --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" --initial-cluster "default=$peer"
    launch kube-apiserver --etcd-servers "$etcd" --bind-address 127.0.0.1 --advertise-address 127.0.0.1 --secure-port "$port" \
        --endpoint-reconciler-type none --cert-dir "$run/certs" --token-auth-file "$run/tokens" --authorization-mode RBAC \
        --service-cluster-ip-range 10.96.0.0/24 --disable-admission-plugins ServiceAccount --service-account-issuer check \
        --service-account-key-file "$run/accounts.key" --service-account-signing-key-file "$run/accounts.key"
    until_true "the API server is ready" test -s "$run/certs/apiserver.crt"
    until_true "the API server is ready" kubectl get --raw /readyz
    launch kube-controller-manager --kubeconfig "$KUBECONFIG" --secure-port 0 --leader-elect=false --controllers statefulset,disruption
}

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
port=${1:-26440} started=() failed=0
require_programs
run=$(mktemp -d)
trap clean EXIT
trap 'exit 130' INT TERM HUP
start_kubernetes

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
