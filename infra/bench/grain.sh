# Three silos of one Orleans cluster, one in each datacenter. Their grains keep their state in one PostgreSQL ("grain") or one Redis
# ("grain-redis"), both in dc1, or in the three silos of MultiDc ("grain-multidc").

grain_database_port=11532
grain_redis_port=11579
declare -A grain_ports=([grain]=610 [grain-redis]=620 [grain-multidc]=630)

require_grain() { require_postgres; }
require_grain_redis() { command -v redis-server >/dev/null || install_packages redis-server redis-tools; }
require_grain_multidc() { :; }

grain_connection() { postgres_connection "$(address_in 1)" $grain_database_port; }

# start_grain_silos SYSTEM STORE CONNECTION-STRING: in that string, {dc} stands for the silo's datacenter.
start_grain_silos() {
    local port=${grain_ports[$1]} n log
    say "starting an Orleans cluster of three silos with grain storage in $2"
    for n in 1 2 3; do
        log=$MULTIDC_LOCAL/$1-dc$n.log
        start_server "$1" "$n" "$log" env DOTNET_EnableDiagnostics=0 "$servers" grain-silo --silo "$(address_in "$n"):1$n$port" \
            --gateway-port "2$n$port" --primary "$(address_in 1):11$port" --store "$2" --connection "${3//\{dc\}/dc$n}"
        wait_for_server 60 "$started_pid" "$log" grep -q '^serves$' "$log"
    done
}

# bench_grain_silos SYSTEM WORKLOAD OPTION...
bench_grain_silos() {
    local n gateways=()
    for n in 1 2 3; do gateways+=(--gateway "$(address_in "$n"):2$n${grain_ports[$1]}"); done
    "$local_sh" exec dc1 "$comparison" grain "${@:2}" "${gateways[@]}"
}

start_grain() {
    local folder=$MULTIDC_LOCAL/grain-postgres
    make_postgres "$folder" "$(address_in 1)" $grain_database_port
    start_postgres_server grain 1 "$folder"
    grain_database_pid=$started_pid
    ask_postgres "$(address_in 1)" $grain_database_port postgres -c "CREATE DATABASE comparison" >/dev/null
    ask_postgres "$(address_in 1)" $grain_database_port comparison --single-transaction -f "$root/infra/postgres/02-orleans.sql" >/dev/null
    start_grain_silos grain Postgres "$(grain_connection);Maximum Pool Size=$silo_connections;Max Auto Prepare=10"
}

bench_grain() { bench_grain_silos grain "$@" --postgres "$(grain_connection)" --store-pid "$grain_database_pid"; }

# It flushes each write before it answers, as the others do.
start_grain_redis() {
    local folder=$MULTIDC_LOCAL/grain-redis
    mkdir -p "$folder"
    start_server grain-redis 1 "$folder/redis.log" redis-server --bind "$(address_in 1)" --port $grain_redis_port --dir "$folder" \
        --appendonly yes --appendfsync always --save "" --protected-mode no
    grain_redis_pid=$started_pid
    wait_for_server 60 "$started_pid" "$folder/redis.log" grep -q 'Ready to accept connections' "$folder/redis.log"
    start_grain_silos grain-redis Redis "$(address_in 1):$grain_redis_port"
}

bench_grain_redis() { bench_grain_silos grain-redis "$@" --store-pid "$grain_redis_pid"; }

# Gateways and ClusterId are those of infra/local.
start_grain_multidc() {
    local gateways
    gateways=dc1=$(address_in 1):21001,dc2=$(address_in 2):22001,dc3=$(address_in 3):23001
    start_grain_silos grain-multidc MultiDc "Gateways=$gateways;Datacenter={dc};ClusterId=multidc-local"
}

bench_grain_multidc() {
    local file pids=()
    for file in "$MULTIDC_LOCAL"/dc?-a.pid; do pids+=(--store-pid "$(cut -d' ' -f1 "$file")"); done
    bench_grain_silos grain-multidc "$@" "${pids[@]}"
}
