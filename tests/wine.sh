#!/usr/bin/env bash
# Tries multidc with the Windows runtime of .NET, under Wine: paths and text that are not ASCII, and a relative data folder.
#   tests/wine.sh [FOLDER]
# It publishes for win-x64, with that runtime from NuGet, unless FOLDER has a published multidc.exe. It needs Debian's wine and wine64, and
# the ports 22111 and 22112 of 127.0.0.1. All that it makes is in a temporary folder.
set -euo pipefail
export LC_ALL=C.UTF-8 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

# Debian's command "wine" complains at each call if the 32-bit half is missing.
wine=/usr/lib/wine/wine64 wineserver=/usr/lib/wine/wineserver64
if [ ! -x $wine ]; then
    echo "tests/wine.sh: Wine is missing: apt-get install --no-install-recommends wine wine64" >&2
    exit 69
fi

work=$(mktemp -d)
export WINEPREFIX=$work/wine WINEDEBUG=-all WINESERVER=$wineserver

# Otherwise the runtime fails under Wine 8 when it frees generated code.
export DOTNET_EnableWriteXorExecute=0

# Kills all processes of this Wine prefix.
kill_all() { if [ -d "$WINEPREFIX" ] && $wineserver --kill; then $wineserver --wait; fi; }
trap 'kill_all; rm -rf "$work"' EXIT

fail() {
    echo "FAILED: $*" >&2
    tail -n 20 "$work"/*.log >&2
    exit 1
}

program=$(realpath "${1:-$work/multidc}")
if [ $# -eq 0 ]; then
    echo "publishing for win-x64"
    dotnet publish "$(dirname "$0")/../src/MultiDc.Host" --runtime win-x64 --self-contained --output "$program" --verbosity quiet \
        -p:RunAnalyzers=false -p:PublishReadyToRun=false
fi

multidc() { $wine "$program/multidc.exe" "$@"; }
ask() { multidc "$@" --gateway dc1=127.0.0.1:22112 --timeout 120; }

start_silo() {
    multidc run --set Silo:SiloPort=22111 --set Silo:GatewayPort=22112 --set "MultiDc:DataFolder=$1" </dev/null >"$work/silo.log" 2>&1 &
    local silo=$! deadline=$((SECONDS + 300))
    until grep -qs 'serves on gateway' "$work/silo.log"; do
        if ! kill -0 $silo 2>/dev/null || [ $SECONDS -gt $deadline ]; then fail "no silo serves with the data folder $1"; fi
        sleep 1
    done
}

expect_text() {
    local text
    text=$(ask get "$1" | tr -d '\r') || fail "get $1"
    [ "$text" = 'é中' ] || fail "get $1 has printed '$text'"
}

# Without the overrides, Wine offers to download Mono and Gecko.
WINEDLLOVERRIDES='mscoree,mshtml=' $wine wineboot --init >"$work/wineboot.log" 2>&1 || fail "wineboot"
mkdir -p "$WINEPREFIX/drive_c/m"
cd "$WINEPREFIX/drive_c/m"

start_silo 'José\中'
echo "ok: a silo serves with a relative data folder"

printf 'é中' | ask put 'clé' - >/dev/null || fail "put from a pipe"
expect_text 'clé'
echo "ok: é中 comes through pipes unchanged"

ask backup create 'C:\m\José\sauvé' >"$work/backup.log" 2>&1 || fail "backup create"
multidc backup verify 'C:\m\José\sauvé' >>"$work/backup.log" 2>&1 || fail "backup verify"
echo "ok: backup create and verify"

kill_all
rm "$work/silo.log"
multidc store verify 'C:\m\José\中' >"$work/store.log" 2>&1 || fail "store verify"
multidc store salvage 'C:\m\José\中' --out 'C:\m\José\é.salvage' >>"$work/store.log" 2>&1 || fail "store salvage"
printf '%s\n' 'ok: store verify and salvage in C:\m\José\中'

start_silo 'C:\m\José\中'
expect_text 'clé'
echo "ok: the silo opens that folder again, and has the key"
