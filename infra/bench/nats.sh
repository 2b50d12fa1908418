# shellcheck shell=bash disable=SC2154 # it shares variables with streams.sh
# Clusters of three NATS servers with JetStream, with their data beside the silos' stores.

declare -A nats_ports=([nats]=42 [nats-fsync]=44)

# Orleans' provider needs subject transforms, which came with 2.10. Debian 12 has 2.9.
is_recent_nats() { has_version 2.10.0 nats-server --version; }

require_nats() { require_newer is_recent_nats "nats-server 2.10 or later" nats-server; }

# nats_urls CLUSTER LAST-DIGIT: the ports for clients end in 2, and those between the servers in 3.
nats_urls() { printf "nats://127.0.0.1:1%s${nats_ports[$1]}$2\n" 1 2 3 | paste -sd,; }

# start_nats CLUSTER: by default NATS flushes every two minutes. The cluster nats-fsync flushes each write.
start_nats() {
    local n base sync=2m
    [ "$1" != nats-fsync ] || sync=always
    say "starting three servers of $(nats-server --version) with sync_interval $sync"
    for n in 1 2 3; do
        base=$MULTIDC_LOCAL/$1-dc$n
        cat >"$base.conf" <<END
server_name: dc$n
listen: "127.0.0.1:1$n${nats_ports[$1]}2"
jetstream { store_dir: "$base", sync_interval: "$sync" }
cluster { name: "$1", listen: "127.0.0.1:1$n${nats_ports[$1]}3", routes: [$(nats_urls "$1" 3)] }
END
        start_server "$1" $n "$base.log" nats-server --config "$base.conf"
    done

    wait_for_server 120 "$started_pid" "$base.log" nats_places_replicas "$1"
}

# A new cluster refuses streams until its leader knows all servers, and Orleans' provider does not retry.
nats_places_replicas() { ask_jetstream "$1" STREAM.CREATE.probe '{"name":"probe","num_replicas":3}' 2>/dev/null; }

# ask_jetstream CLUSTER OPERATION JSON: succeeds if the answer is no error.
ask_jetstream() (
    exec 3<>"/dev/tcp/127.0.0.1/11${nats_ports[$1]}2" || exit
    printf '%s\r\n' 'CONNECT {"verbose":false}' 'SUB answer 1' "PUB \$JS.API.$2 answer ${#3}" "$3" >&3
    while read -r -t 5 line <&3 && [[ $line != '{'* ]]; do :; done
    [[ $line = '{'* && $line != *'"error"'* ]]
)
