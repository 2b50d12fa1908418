# shellcheck shell=bash disable=SC2154 # it shares variables with the script that includes it
# Three members of etcd, one in each datacenter of infra/local, with their data beside the silos' stores: on the same disk.

readonly least_etcd=3.5.30

is_recent_etcd() { has_version $least_etcd etcd --version && has_version $least_etcd etcdctl version; }

require_etcd() {
    require_newer is_recent_etcd "etcd and etcdctl $least_etcd or later" etcd-server etcd-client
    say "comparing with etcd $(etcd_version)"
}

etcd_version() { etcd --version | sed -n 's/^etcd Version: //p'; }

etcd_client_url() { echo "http://$(address_in "$1"):1${1}379"; }
etcd_peer_url() { echo "http://$(address_in "$1"):1${1}380"; }
etcd_clients() { echo "$(etcd_client_url 1),$(etcd_client_url 2),$(etcd_client_url 3)"; }

# Defaults but for the size: without compaction everything that was ever put stays, and 2 GB, the default, could end a long run.
start_etcd() {
    say "starting etcd in each datacenter"
    local n cluster
    cluster="dc1=$(etcd_peer_url 1),dc2=$(etcd_peer_url 2),dc3=$(etcd_peer_url 3)"
    for n in 1 2 3; do
        start_server etcd $n "$MULTIDC_LOCAL/etcd-dc$n.log" etcd --name "dc$n" --data-dir "$MULTIDC_LOCAL/etcd-dc$n" \
            --listen-client-urls "$(etcd_client_url $n)" --advertise-client-urls "$(etcd_client_url $n)" \
            --listen-peer-urls "$(etcd_peer_url $n)" --initial-advertise-peer-urls "$(etcd_peer_url $n)" \
            --initial-cluster "$cluster" --initial-cluster-state new --quota-backend-bytes 8589934592 \
            --logger zap --log-level warn
    done

    wait_for_server 60 "$started_pid" "$MULTIDC_LOCAL/etcd-dc3.log" etcd_is_healthy
    move_etcd_leader
}

etcd_is_healthy() { ask_etcd endpoint health >/dev/null 2>&1; }

ask_etcd() { "$local_sh" exec dc1 etcdctl --endpoints "$(etcd_clients)" "$@"; }

# Reads "endpoint status". The columns "is leader" and "is learner" are neighbors, but their place depends on the release.
pick_etcd_leader() { awk -F', ' '/, true, false, / { print $1 }'; }

etcd_leads_in_dc1() { [ "$(ask_etcd endpoint status | pick_etcd_leader)" = "$(etcd_client_url 1)" ]; }

# The load comes from dc1, or from everywhere. Then dc1 is the most central datacenter.
move_etcd_leader() {
    local status leader first
    status=$(ask_etcd endpoint status)
    leader=$(pick_etcd_leader <<<"$status")
    first=$(awk -F', ' -v url="$(etcd_client_url 1)" '$1 == url { print $2 }' <<<"$status")
    [ "$leader" = "$(etcd_client_url 1)" ] || "$local_sh" exec dc1 etcdctl --endpoints "$leader" move-leader "$first" >/dev/null
}

bench_etcd() {
    local n options=() pids=()
    read -ra pids <<<"${server_pids[etcd]}"
    for n in 1 2 3; do options+=(--endpoint "$(etcd_client_url $n)" --server-pid "${pids[n - 1]}"); done
    "$local_sh" exec "$client_dc" "$comparison" etcd "$@" --leader-only --connections "$connections" "${options[@]}"
}
