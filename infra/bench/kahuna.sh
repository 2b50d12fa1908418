# shellcheck shell=bash disable=SC2034,SC2154 # it shares variables with compare.sh
# Three nodes of Kahuna, one in each datacenter, with their data beside the silos' stores: on the same disk.

kahuna=$root/tests/MultiDc.Comparison.Kahuna/bin/Release/net11.0/MultiDc.Comparison.Kahuna

require_kahuna() {
    [ "$build" -eq 0 ] || build_project tests/MultiDc.Comparison.Kahuna
    [ -x "$kahuna" ] || die "$missing" "$kahuna is not built: leave out --no-build"
}

kahuna_address() { echo "$(address_in "$1"):1${1}810"; }

start_kahuna() {
    say "starting Kahuna in each datacenter"
    local n
    for n in 3 2 1; do
        start_server kahuna $n "$MULTIDC_LOCAL/kahuna-dc$n.log" env DOTNET_EnableDiagnostics=0 "$kahuna" "$MULTIDC_LOCAL/kahuna-dc$n" \
            "$(kahuna_address $n)" "$(kahuna_address 1)" "$(kahuna_address 2)" "$(kahuna_address 3)"
    done

    wait_for_server 90 "$started_pid" "$MULTIDC_LOCAL/kahuna-dc1.log" kahuna_leads_in_dc1
}

kahuna_leads_in_dc1() { [ "$(grep '^leads ' "$MULTIDC_LOCAL/kahuna-dc1.log" | tail -n 1)" = "leads all" ]; }

bench_kahuna() {
    local pid options=()
    for pid in ${server_pids[kahuna]}; do options+=(--server-pid "$pid"); done
    "$local_sh" exec "$client_dc" "$comparison" kahuna "$@" --endpoint "$(kahuna_address 1)" --connections "$connections" "${options[@]}"
}
