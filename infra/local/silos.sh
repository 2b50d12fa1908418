# The silos: "multidc run", each in a folder of its own with its configuration, log and store.

readonly silo_patience_seconds=180

write_configuration() {
    local silo=$1 dc keep=
    dc=$(datacenter_of "$silo")
    mkdir -p "$(silo_folder "$silo")"
    case $store in
        rocksdb) keep='"Store": "Embedded"' ;;
        postgres) keep="\"Store\": \"Postgres\", \"Postgres\": \"Host=$(address_of "$dc");Port=$(postgres_port "$dc");Username=multidc;Database=multidc;SSL Mode=Disable\"" ;;
    esac
    # The file has the silo key.
    (umask 077 && touch "$(silo_folder "$silo")/appsettings.json")
    cat >"$(silo_folder "$silo")/appsettings.json" <<EOF
{
  "MultiDc": {
    "ClusterId": "multidc-local",
    "SiloKey": "$(<"$run/silo-key")",
    "Datacenter": "$dc",
    "DataFolder": "$(silo_folder "$silo")/store",$(tls_settings "$dc")$(access_settings)$(insecure_setting "$dc")
    "Datacenters": [
$(gateways_of_all)
    ],
    "Keyspaces": [{ "Name": "default", "ShardCount": $shards }]
  },
  "Silo": {
    "Name": "$silo",
    "Address": "$(address_of "$dc")",
    "SiloPort": $(silo_port "$silo"),
    "GatewayPort": $(gateway_port "$silo"),
    "Clustering": "Redis",
    "Redis": "$(address_of "$dc"):$(redis_port "$dc")",
    $keep
  },
  "Logging": { "LogLevel": { "MultiDc": "Information" } }
}
EOF
}

create_certificates() { [ -d "$run/certs" ] || "$multidc" certs init "${datacenters[@]}" --folder "$run/certs" >/dev/null; }

# Of a process with this certificate. Nothing without TLS.
tls_settings() {
    [ "$tls" != off ] || return 0
    printf '\n    "Tls": { "Mode": "%s", "CaFile": "%s", "CertificateFile": "%s" },' "$tls" "$run/certs/ca.pem" "$run/certs/$1.pem"
}

# The user "admin" has the certificate certs/admin.pem, which the commands, the drills and the shops use.
access_settings() {
    [ "$access" = off ] || printf '\n    "Access": { "Mode": "%s", "Administrators": ["admin"] },' "$access"
}

# Only a system on loopback addresses without TLS, or a fully secured one, does without it. Release 0.6.0 refuses the setting.
insecure_setting() {
    [ "$access" != enforce ] || return 0
    [[ $mode = namespaces || $tls != off ]] || return 0
    [ ! -f "$run/$1.program" ] || [[ $("$(<"$run/$1.program")" run --help) = *--insecure* ]] || return 0
    printf '\n    "Insecure": true,'
}

# As "multidc init" does it. A silo that is wiped later has no marker.
allow_bootstrap() { (umask 077 && mkdir -p "$(silo_folder "$1")/store" && touch "$(silo_folder "$1")/store/BOOTSTRAP"); }

change_tls() {
    local wanted=${1:-}
    is_one_of "$wanted" off accept dial require || die $wrong_usage "tls needs a mode: off, accept, dial or require"
    no_more_than 1 tls "$@"
    [ "$access" = off ] || [ "$wanted" = require ] || die $wrong_state "rights need TLS; first: local.sh access off"
    create_certificates
    tls=$wanted
    restart_silos
}

change_access() {
    local wanted=${1:-}
    is_one_of "$wanted" off report enforce || die $wrong_usage "access needs a mode: off, report or enforce"
    no_more_than 1 access "$@"
    [ "$wanted" = off ] || [ "$tls" = require ] || die $wrong_state "rights need TLS; first: local.sh tls accept, then dial, then require"
    access=$wanted
    restart_silos
}

# With their present settings. As an operator does it: a silo at a time, and the next one when all replicas run again.
restart_silos() {
    local silo
    for silo in $(all_silos); do
        require_running "$silo"
        stop_silo "$silo"
        write_configuration "$silo"
        start_silo "$silo"
        wait_for $silo_patience_seconds "$silo" "$(silo_folder "$silo")/silo.log" "seen all replicas run" system_ready
    done

    write_settings up
}

clock_file() { echo "$run/$1.clock"; }
clock_offset_of() { printf '%d' "$(<"$(clock_file "$1")")"; }

# The rename keeps silos from reading a half-written file.
write_clock() {
    printf '%+d\n' "$2" >"$(clock_file "$1").new"
    mv "$(clock_file "$1").new" "$(clock_file "$1")"
}

# Extends the prefix of "inside", so that a program gets the wall clock of a datacenter.
use_clock() {
    local library
    library=$(find_faketime) || die $missing "Debian's libfaketime is missing"
    prefix+=(
        env -u FAKETIME "LD_PRELOAD=$library${LD_PRELOAD:+:$LD_PRELOAD}" "FAKETIME_TIMESTAMP_FILE=$(clock_file "$1")"
        FAKETIME_CACHE_DURATION=0 # caches the offset until the next full second
        FAKETIME_DONT_FAKE_MONOTONIC=1 NO_FAKE_STAT=1
        FAKETIME_FORCE_MONOTONIC_FIX=0 # otherwise the timed waits of .NET return at once, and its threads spin
    )
}

change_clock() {
    local dc=${1:-} seconds=${2:-}
    require_datacenter clock "$dc"
    no_more_than 2 clock "$@"
    [[ $seconds =~ ^[+-]?(0|[1-9][0-9]{0,8})$ ]] || die $wrong_usage "clock: '$seconds' is not an offset in seconds, such as 3600 or -3600"
    [ "$clocks" -eq 1 ] || die $wrong_state "clock: the silos use this machine's clock; start them with \"up --clocks\""
    write_clock "$dc" "$seconds"
    sleep 1 # until no silo has the old offset in its cache
    say "the clock of $dc has an offset of $seconds s"
}

# As JSON, one datacenter a line.
gateways_of_all() {
    local dc silo addresses role lines=()
    for dc in "${datacenters[@]}"; do
        addresses=
        for silo in $(silos_of "$dc"); do addresses+="${addresses:+, }\"$(address_of "$dc"):$(gateway_port "$silo")\""; done
        role=
        ! is_witness "$dc" || role=', "Witness": true'
        lines+=("      { \"Name\": \"$dc\", \"Gateways\": [$addresses]$role }")
    done

    printf '%s,\n%s,\n%s\n' "${lines[@]}"
}

# The log goes on over restarts; what is waited for must come after this start.
launch_silo() {
    local silo=$1 folder
    folder=$(silo_folder "$silo")
    [ -s "$folder/appsettings.json" ] || die $wrong_state "$silo has no configuration: \"up --wan-only\" starts no silos"
    wc -c 2>/dev/null <"$folder/silo.log" >"$folder/log-start" || echo 0 >"$folder/log-start"
    local arguments=() setting program=$multidc chosen
    chosen=$run/$(datacenter_of "$silo").program
    [ ! -f "$chosen" ] || program=$(<"$chosen")
    for setting in "${settings[@]}"; do arguments+=(--set "$setting"); done
    inside "$(datacenter_of "$silo")"
    use_disk "$(datacenter_of "$silo")"
    [ "$clocks" -eq 0 ] || use_clock "$(datacenter_of "$silo")"
    launch "$silo" "$folder/silo.log" "${prefix[@]}" "$program" run --config "$folder/appsettings.json" "${arguments[@]}"
}

silo_serves() {
    local folder
    folder=$(silo_folder "$1")
    # With -q, grep would stop reading at the match, and the pipeline would fail if the log is long.
    tail -c "+$(($(<"$folder/log-start") + 1))" "$folder/silo.log" | grep "^silo $1 .* serves on gateway" >/dev/null
}

wait_for_silo() { wait_for $silo_patience_seconds "$1" "$(silo_folder "$1")/silo.log" "served" silo_serves "$1"; }

start_silo() {
    local silo=$1 option=${2:-}
    no_more_than 2 start "$@"
    case $option in "" | --no-wait) ;; *) die $wrong_usage "start: '$option' is no option; there is --no-wait" ;; esac
    [ -z "$(pid_of "$silo")" ] || die $wrong_state "$silo runs already (it is $(state_of "$silo"))"
    launch_silo "$silo"
    if [ "$option" = --no-wait ]; then
        say "$silo starts; its log is $(silo_folder "$silo")/silo.log"
    else
        wait_for_silo "$silo"
        say "$silo serves"
    fi
}

require_running() { [ -n "$(pid_of "$1")" ] || die $wrong_state "$1 does not run; local.sh start $1"; }

kill_silo() {
    require_running "$1"
    kill_process "$1"
    say "$1 killed"
}

stop_silo() {
    require_running "$1"
    local pid
    pid=$(pid_of "$1")
    [ "$(state_of "$1")" != paused ] || die $wrong_state "$1 is paused: local.sh resume $1"
    kill -TERM "$pid"
    while [ -n "$(pid_of "$1")" ]; do sleep 0.1; done
    rm -f "$(pid_file "$1")"
    say "$1 stopped"
}

pause_silo() {
    require_running "$1"
    kill -STOP "$(pid_of "$1")"
    say "$1 paused"
}

resume_silo() {
    require_running "$1"
    kill -CONT "$(pid_of "$1")"
    say "$1 resumed"
}

wipe_silo() {
    [ "$store" = rocksdb ] || die $wrong_state "the silos of a datacenter share a database here: there is no folder to wipe"
    [ -z "$(pid_of "$1")" ] || die $wrong_state "$1 runs (it is $(state_of "$1"))"
    rm -rf "$(silo_folder "$1")/store"
    say "$1 wiped"
}

# Every replica runs and knows its leader: asked from one silo, answered by all.
cluster_ready() {
    local replicas
    inside "${datacenters[0]}"
    replicas=$("${prefix[@]}" "$multidc" status --json --timeout 30 --config "$(silo_folder "${datacenters[0]}-a")/appsettings.json" 2>/dev/null |
        grep '"type":"replica"') || return 1
    [ "$(wc -l <<<"$replicas")" -ge $((${#datacenters[@]} * shards)) ] &&
        ! grep -v '"state":"running"' <<<"$replicas" >/dev/null && ! grep '"leader":null' <<<"$replicas" >/dev/null
}

started_again=()

# A silo that its cluster has declared dead while it started, as may happen on a busy machine, ends itself. Once, it is started again, as a supervisor would.
start_what_ended() {
    local silo
    for silo in $(first_silos); do
        [ -z "$(pid_of "$silo")" ] || continue
        if is_one_of "$silo" "${started_again[@]}"; then
            wait_for 0 "$silo" "$(silo_folder "$silo")/silo.log" "seen all replicas run, again" false
        fi

        say "$silo has ended itself and is started again; its log is $(silo_folder "$silo")/silo.log"
        started_again+=("$silo")
        launch_silo "$silo"
    done
}

system_ready() { cluster_ready || { start_what_ended && false; }; }
