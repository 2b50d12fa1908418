# shellcheck shell=bash disable=SC2034,SC2154 # it shares variables with consul.sh and turns.sh
# The two systems of consul.sh. For each, "urls" has the addresses of its three nodes, and "pids" their processes.

declare -A urls=() pids=() dns_port_of_url=()
readonly patience_seconds=90

# As .NET has them: see infra/local/runtime.sh.
export DOTNET_TieredPGO=${DOTNET_TieredPGO:-1} DOTNET_TC_CallCountThreshold=${DOTNET_TC_CallCountThreshold:-1E}

local_sh() { MULTIDC_LOCAL=$folder/multidc "$here/../local/local.sh" "$@"; }

http() { curl --disable --silent --fail --noproxy '*' --max-time 10 "$@"; }

# wait_until WHAT CONDITION...
wait_until() {
    local what=$1 deadline=$((SECONDS + patience_seconds))
    shift
    until "$@"; do
        [ $SECONDS -lt $deadline ] || die "$broken" "waited $patience_seconds s in vain until $what"
        sleep 0.2
    done
}

takes_puts() { http --request PUT --data ready "$1/v1/kv/bench/ready" >/dev/null; }

# All silos get the same settings. So each takes a free port, and names it in its log.
start_multidc() {
    say "multidc: starting three datacenters"
    local_sh -q up --loopback --silos 1 --shards 1 --set MultiDc:PreferredLeaderDatacenters:0=dc1 \
        --set Dns:Address=127.0.0.1:0 --set Dns:MaxQueriesPerSecond=1000000 \
        --set ConsulApi:Address=127.0.0.1:0 --set ConsulApi:Keyspace=default "${silo_options[@]}" >&2 ||
        die "$broken" "MultiDc did not come up"
    local silo url
    for silo in dc1-a dc2-a dc3-a; do
        wait_until "$silo serves Consul's API" url_of_silo $silo >/dev/null
        url=$(url_of_silo $silo)
        wait_until "$silo takes puts" takes_puts "$url"
        wait_until "$silo serves DNS" dns_port_of_silo $silo >/dev/null
        dns_port_of_url[$url]=$(dns_port_of_silo $silo)
        urls[multidc]+=" $url"
        pids[multidc]+=" $(cut -d' ' -f1 "$folder/multidc/$silo.pid")"
    done

    wait_until "dc1 leads" dc1_leads
}

url_of_silo() { sed -n "s|.*Consul's API is at \(http://127.0.0.1:[0-9]*\).*|\1|p" "$folder/multidc/$1/silo.log" | tail -n 1 | grep .; }

dns_port_of_silo() { sed -n 's/.*DNS is at 127.0.0.1://p' "$folder/multidc/$1/silo.log" | tail -n 1 | grep .; }

dc1_leads() {
    [ "$(local_sh multidc dc1 status --json --timeout 30 | grep '"replica":"default/' | grep -c '"leader":"dc1"')" -eq 3 ]
}

# find_SYSTEM_leader: sets "leader" to the address of the node that leads.
find_multidc_leader() { read -r leader _ <<<"${urls[multidc]}"; }

free_ports() {
    python3 - "$1" <<'END'
import socket, sys
listeners = [socket.create_server(("127.0.0.1", 0)) for _ in range(int(sys.argv[1]))]
print(*(listener.getsockname()[1] for listener in listeners))
END
}

declare -A url_of_raft_address=()

start_consul() {
    export CHECKPOINT_DISABLE=1
    local program ports n url
    program=$("$here/../consul/tools.sh" consul)/bin/consul || die "$missing" "Consul could not be installed"
    say "consul: starting three servers of $("$program" version | sed -n 1p)"
    # Three for HTTP, three for Raft, three for gossip, three for DNS.
    read -ra ports < <(free_ports 12)
    for n in 0 1 2; do
        mkdir "$folder/consul-$n"
        cat >"$folder/consul-$n/config.json" <<END
{
  "node_name": "server-$n", "server": true, "bootstrap_expect": 3, "data_dir": "$folder/consul-$n/data",
  "bind_addr": "127.0.0.1", "client_addr": "127.0.0.1",
  "ports": { "http": ${ports[n]}, "server": ${ports[n + 3]}, "serf_lan": ${ports[n + 6]}, "serf_wan": -1,
    "dns": ${ports[n + 9]}, "grpc": -1 },
  "retry_join": ["127.0.0.1:${ports[6]}", "127.0.0.1:${ports[7]}", "127.0.0.1:${ports[8]}"], "retry_interval": "1s",
  "performance": { "raft_multiplier": 1 }, "limits": { "http_max_conns_per_client": 10000 },
  "disable_update_check": true, "log_level": "warn"
}
END
        "$program" agent -config-file "$folder/consul-$n/config.json" </dev/null >"$folder/consul-$n/server.log" 2>&1 &
        pids[consul]+=" $!"
        # Its end is no news.
        disown $!
        urls[consul]+=" http://127.0.0.1:${ports[n]}"
        dns_port_of_url[http://127.0.0.1:${ports[n]}]=${ports[n + 9]}
        url_of_raft_address[127.0.0.1:${ports[n + 3]}]=http://127.0.0.1:${ports[n]}
    done

    for url in ${urls[consul]}; do wait_until "Consul takes puts at $url" takes_puts "$url"; done
}

find_consul_leader() {
    local any address
    read -r any _ <<<"${urls[consul]}"
    address=$(http "$any/v1/status/leader" | tr -d '"') && [ -n "$address" ] || return 1
    leader=${url_of_raft_address[$address]}
}

# take_down EXIT-CODE
take_down() {
    local pid log
    trap '' INT TERM HUP
    if [ "$1" -eq "$broken" ]; then
        for log in "$folder"/consul-?/server.log "$folder"/multidc/dc?-a/silo.log; do
            [ ! -s "$log" ] || tail --verbose -n 8 "$log" >&2
        done
    fi

    for pid in ${pids[consul]:-}; do
        kill -KILL "$pid" 2>/dev/null || true
        while kill -0 "$pid" 2>/dev/null; do sleep 0.1; done
    done

    [ ! -e "$folder/multidc" ] || local_sh -q down >&2
    rm -rf "$folder"
}
