# Three silos of one Orleans cluster, one in each datacenter. Their grains keep their state in one PostgreSQL ("grain") or one Redis
# ("grain-redis"), both in dc1, in Redis with two replicas ("grain-waitaof"), or in the three silos of MultiDc ("grain-multidc").

grain_database_port=11532
grain_redis_port=11579
declare -A grain_ports=([grain]=610 [grain-redis]=620 [grain-multidc]=630 [grain-waitaof]=640)

require_grain() { require_postgres; }
require_grain_redis() { command -v redis-server >/dev/null || install_packages redis-server redis-tools; }
require_grain_multidc() { :; }

# WAITAOF needs Redis 7.2, and Debian 12 has 7.0.
require_grain_waitaof() {
    local version=8.8.0 folder
    waitaof_redis=redis-server
    [[ ! $(redis-server --version 2>/dev/null) =~ \ v=(7\.[2-9]|[89]\.|[1-9][0-9]) ]] || return 0
    folder=${XDG_CACHE_HOME:-$HOME/.cache}/multidc/redis-$version
    waitaof_redis=$folder/bin/redis-server
    [ ! -x "$waitaof_redis" ] || return 0
    command -v micromamba >/dev/null || die $missing "WAITAOF needs Redis 7.2 or later on the PATH, or micromamba to install it"
    say "installing Redis $version from conda-forge"
    micromamba create --yes --quiet --prefix "$folder" --override-channels -c conda-forge "redis-server=$version" >&2 ||
        die $missing "Redis $version could not be installed from conda-forge"
}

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

# start_redis_server SYSTEM DATACENTER-NUMBER PORT PROGRAM OPTION...: it flushes each write before it answers, as the others do.
start_redis_server() {
    local folder=$MULTIDC_LOCAL/$1-store$2
    mkdir -p "$folder"
    start_server "$1" "$2" "$folder/redis.log" "${@:4}" --bind "$(address_in "$2")" --port "$3" --dir "$folder" \
        --appendonly yes --appendfsync always --save "" --protected-mode no
    wait_for_server 60 "$started_pid" "$folder/redis.log" grep -q 'Ready to accept connections' "$folder/redis.log"
}

start_grain_redis() {
    start_redis_server grain-redis 1 $grain_redis_port redis-server
    grain_redis_pid=$started_pid
    start_grain_silos grain-redis Redis "$(address_in 1):$grain_redis_port"
}

bench_grain_redis() { bench_grain_silos grain-redis "$@" --store-pid "$grain_redis_pid" --redis "$(address_in 1):$grain_redis_port"; }

start_grain_waitaof() {
    start_replicated_redis
    start_grain_silos grain-waitaof ReplicatedRedis "$(replicated_redis)"
}

replicated_redis() { echo "$(address_in 1):11679"; }

start_replicated_redis() {
    local n role=(--repl-diskless-sync-delay 0)
    waitaof_servers=()
    for n in 1 2 3; do
        start_redis_server grain-waitaof $n "1${n}679" "$waitaof_redis" "${role[@]}"
        waitaof_servers+=(--store-pid "$started_pid" --redis "$(address_in $n):1${n}679")
        role=(--replicaof "$(address_in 1)" 11679)
    done

    wait_for_server 60 "$started_pid" "$MULTIDC_LOCAL/grain-waitaof-store1/redis.log" both_redis_replicas_flush
}

both_redis_replicas_flush() {
    [ "$(printf 'SET ready 1\nWAITAOF 1 2 1000\n' | "$local_sh" exec dc1 redis-cli -h "$(address_in 1)" -p 11679 | tail -n 1)" = 2 ]
}

bench_grain_waitaof() { bench_grain_silos grain-waitaof "$@" "${waitaof_servers[@]}"; }

start_grain_multidc() { start_grain_silos grain-multidc MultiDc "$(multidc_connection '{dc}')"; }

bench_grain_multidc() {
    local file pids=()
    for file in "$MULTIDC_LOCAL"/dc?-a.pid; do pids+=(--store-pid "$(cut -d' ' -f1 "$file")"); done
    bench_grain_silos grain-multidc "$@" "${pids[@]}" --multidc "$(multidc_connection dc1);Timeout=60"
}
