# shellcheck shell=bash disable=SC2154 # the caller sets "run" to a temporary folder
# Runs the control plane of Kubernetes on 127.0.0.1, for check.sh and the chart's tests. It never uses your own kubeconfig.

readonly missing=69 broken=70 patience=180
readonly kubernetes_version=1.34.3 helm_version=4.2.0
readonly tools=${XDG_CACHE_HOME:-$HOME/.cache}/multidc/kubernetes-$kubernetes_version-helm-$helm_version
started=()

require_programs() {
    command -v openssl >/dev/null || die $missing "openssl is missing"
    PATH=$tools/bin:$PATH
    [ ! -f "$tools/installed" ] || return 0
    command -v micromamba >/dev/null || die $missing "micromamba is missing, which installs Kubernetes and Helm from conda-forge"
    say "installing Kubernetes, Helm and etcd from conda-forge"
    rm -rf "$tools"
    micromamba create --yes --quiet --prefix "$tools" --override-channels --channel conda-forge \
        kubernetes-{server,client}=$kubernetes_version kubernetes-helm=$helm_version etcd >&2 || die $missing "they could not be installed"
    touch "$tools/installed"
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

# start_kubernetes API_PORT ETCD_PORT PEER_PORT [OPTION OF THE API SERVER...]
start_kubernetes() {
    local port=$1 etcd=http://127.0.0.1:$2 peer=http://127.0.0.1:$3 token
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
    launch kube-apiserver "${@:4}" --etcd-servers "$etcd" --bind-address 127.0.0.1 --advertise-address 127.0.0.1 --secure-port "$port" \
        --endpoint-reconciler-type none --cert-dir "$run/certs" --token-auth-file "$run/tokens" --authorization-mode RBAC \
        --service-cluster-ip-range 198.18.1.0/24 --disable-admission-plugins ServiceAccount,TaintNodesByCondition \
        --service-account-issuer check --service-account-key-file "$run/accounts.key" --service-account-signing-key-file "$run/accounts.key"
    until_true "the API server is ready" test -s "$run/certs/apiserver.crt"
    until_true "the API server is ready" kubectl get --raw /readyz
    launch kube-controller-manager --kubeconfig "$KUBECONFIG" --secure-port 0 --leader-elect=false \
        --controllers statefulset,disruption,persistentvolume-binder,pvc-protection,job,garbagecollector,clusterrole-aggregation
}
