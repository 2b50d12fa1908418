# shellcheck shell=bash disable=SC2154 # it shares variables with local.sh
# What "up --gray", "--etcd" and "--uneven" add: faulty disks, blocked connections, an etcd to compare with, and an uneven network.

# Clients and silos connect to the same ports, so the firewall recognizes clients by their group.
readonly client_group=65534

build_faulty_disk() { gcc -O2 -Wall -o "$run/faulty-disk" "$here/faulty-disk.c" || die "$broken" "the build of faulty-disk.c failed"; }

# These extend the prefix of "inside". The drill writes the file DC.disk, which faulty-disk.c describes.
use_disk() { [ "$gray" -eq 0 ] || prefix+=("$run/faulty-disk" "$run/$1.disk"); }
use_client_group() { [ "$gray" -eq 0 ] || prefix+=(setpriv --regid "$client_group" --keep-groups --); }

# With follower commits, dc3 then confirms a write about 150 ms before the leader in dc1 learns from either follower that it is committed.
choose_uneven_network() {
    # shellcheck disable=SC2034 # up.sh reads it
    gray=1 uneven=1
    take_option --round-trip dc1:dc2=12
    take_option --round-trip dc1:dc3=12
    take_option --set MultiDc:PreferredLeaderDatacenters:0=dc1
}

delay_answers_of_dc3() { ask_wan set --link dc3:dc1 --delay-ms 160 >/dev/null; }

make_uneven() {
    delay_answers_of_dc3
    echo "150 0 0" >"$run/dc2.disk"
}

change_blocks() {
    local dc=${1:-} other silo ports=
    require_datacenter block "$dc"
    no_more_than 2 block "$@"
    [ "$gray" -eq 1 ] || die "$wrong_state" "block: start the datacenters with \"up --gray\""
    case ${2:-} in
        incoming)
            inside "$dc"
            ports=$("${prefix[@]}" ss -Hltn | awk '{ sub(/.*:/, "", $4); print $4 }' | sort -u | paste -sd,)
            [ -n "$ports" ] || die "$wrong_state" "block: nothing listens in $dc"
            drop_packets "$dc" "$dc" input "iifname wan0 tcp dport { $ports }"
            ;;
        clients)
            for silo in $(silos_of "$dc"); do ports+=${ports:+,}$(gateway_port "$silo"); done
            for other in "${datacenters[@]}"; do
                drop_packets "$other" "$dc" output "oifname wan0 meta skgid $client_group tcp dport { $ports }"
            done
            ;;
        none)
            for other in "${datacenters[@]}"; do
                inside "$other"
                "${prefix[@]}" nft "add table ip block-$dc; delete table ip block-$dc"
            done
            ;;
        *) die "$wrong_usage" "block needs incoming, clients or none after the datacenter" ;;
    esac
    say "blocked connections to $dc: $2"
}

# drop_packets IN-DATACENTER BLOCKED-DATACENTER HOOK MATCH
drop_packets() {
    inside "$1"
    "${prefix[@]}" nft "add table ip block-$2; add chain ip block-$2 $3 { type filter hook $3 priority 0; };" \
        "add rule ip block-$2 $3 $4 drop"
}

# The WAN limits the rate to each address separately, so with its own addresses etcd does not compete with MultiDc for a narrow link.
etcd_address() { echo "10.77.$(number_of "$1").2"; }
etcd_url() { echo "http://$(etcd_address "$1"):2379"; }

add_etcd_address() {
    local dc=$1 other
    ip -n "$(namespace_of "$dc")" address add "$(etcd_address "$dc")/32" dev wan0
    for other in "${datacenters[@]}"; do
        [ "$other" = "$dc" ] || ip -n "$(namespace_of "$dc")" route add "$(etcd_address "$other")" dev wan0 src "$(etcd_address "$dc")"
    done
}

# Default settings, except for pre-vote and a quota that bulk writers do not reach.
launch_etcd() {
    local dc=$1 other peer members=
    for other in "${datacenters[@]}"; do members+="${members:+,}$other=http://$(etcd_address "$other"):2380"; done
    peer=http://$(etcd_address "$dc"):2380
    inside "$dc"
    use_disk "$dc"
    launch "$dc-etcd" "$run/$dc-etcd.log" "${prefix[@]}" etcd --name "$dc" --data-dir "$run/$dc-etcd" --pre-vote \
        --listen-client-urls "$(etcd_url "$dc")" --advertise-client-urls "$(etcd_url "$dc")" \
        --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" --initial-cluster "$members" \
        --quota-backend-bytes 8589934592 --logger zap --log-level warn
}
