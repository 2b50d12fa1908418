# shellcheck shell=bash disable=SC2034,SC2154 # it shares variables with compare.sh
# Where the leaders are. Their places change the figures.

has_keyspace() { is_multidc "$1" || [ "$1" = grain-multidc ]; }

# Prints auto, spread or together.
leaders_of() {
    case $1 in
        *+together*) echo together ;;
        *+spread*) echo spread ;;
        *) echo "$leaders" ;;
    esac
}

keep_leaders_spread() {
    if has_keyspace "$1" && [ "$(leaders_of "$1")" = spread ]; then
        alter_keyspace "$1" --leaders spread
    fi
}

# Elections may give all shards to the silo that was up first. Today's program moves the leaders of all releases.
place_leaders() {
    local system places
    for system in "${systems[@]}"; do
        has_keyspace "$system" || continue
        case $(leaders_of "$system") in auto) continue ;; spread) places=dc1,dc2,dc3 ;; together) places=dc1 ;; esac
        "$local_sh" multidc dc1 bench ping --config "$(config_of "$system")" --keyspace "$(keyspace_of "$system")" \
            --place-leaders "$places" --clients 1 --warm-up 0 --seconds 0.5 --timeout 60 >>"$results/progress.log" 2>&1 ||
            die "$broken" "the leaders of $system have not moved to $places; see $results/progress.log"
    done
}

# Prints how many shards each datacenter leads, as the replicas in dc1 see it: "dc1=3 dc2=3 dc3=2".
count_leaders() {
    { ask_multidc "$1" status --json --timeout 60 2>>"$results/progress.log" || true; } |
        awk -v replica="\"replica\":\"$(keyspace_of "$1")/[^\"]*dc1" '
        $0 ~ replica { for (n = 1; n <= 3; n++) count[n] += $0 ~ "\"leader\":\"dc" n "\"" }
        END { printf "dc1=%d dc2=%d dc3=%d\n", count[1], count[2], count[3] }'
}

# Clients write without a pause, to all keyspaces at once, until MultiDc has moved the leaders to dc1. They write from where the turns will:
# from dc1, or from everywhere, and then dc1 is the middle.
gather_leaders() {
    local system origin pid began=$SECONDS origins=(dc1)
    local -A writers=()
    [ "$network" != everywhere ] || origins=(dc1 dc2 dc3)
    for system in "${systems[@]}"; do
        if is_multidc "$system" && [ "$(leaders_of "$system")" = auto ]; then
            for origin in "${origins[@]}"; do
                "$local_sh" multidc "$origin" bench put --keyspace "$(keyspace_of "$system")" --no-load --keys "$(keys_of "$system")" \
                    --value-bytes "$value_bytes" --clients 16 --warm-up 0 --seconds $((gather_seconds + 30)) \
                    --config "$(client_dc=$origin config_of "$system")" >>"$results/progress.log" 2>&1 &
                writers[$system]+=" $!"
            done
        fi
    done

    for system in "${!writers[@]}"; do
        until [[ $(count_leaders "$system") = "dc1=$(shards_of "$system") "* ]]; do
            if [ $((SECONDS - began)) -ge "$gather_seconds" ]; then
                say "$network $system: the leaders have NOT gathered in dc1 in $gather_seconds s; the run goes on"
                break
            fi

            sleep 5
        done

        for pid in ${writers[$system]}; do
            kill "$pid" 2>/dev/null || true
            wait "$pid" || true
        done

        say "$network $system: waited $((SECONDS - began)) s for the leaders"
    done
}

# report_leaders WHEN
report_leaders() {
    local system line
    for system in "${systems[@]}"; do
        has_keyspace "$system" || continue
        line="$network $system leaders $1: $(count_leaders "$system")"
        say "$line"
        echo "$line" >>"$results/leaders.txt"
    done
}

peer_leads_in_dc1() { case $1 in etcd | kahuna) "$1_leads_in_dc1" ;; esac; }
