#!/usr/bin/env bash
# Builds MultiDc and runs its demo; every option goes to "multidc demo" (see infra/demo.sh --help, which needs no build).
set -euo pipefail
here=$(cd "$(dirname "$0")/.." && pwd)

for argument in "$@"; do
    case "$argument" in
        --help | -h | '-?')
            cat "$here/infra/demo-help.txt"
            exit
            ;;
    esac
done

if ! command -v dotnet >/dev/null; then
    echo "infra/demo.sh: the .NET SDK $(sed -n 's/.*"version": "\(.*\)".*/\1/p' "$here/global.json") is needed, and dotnet is not on the PATH" >&2
    exit 69
fi

echo "building"
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
(cd "$here" && dotnet build src/MultiDc.Host --configuration Release --verbosity quiet --nologo -clp:NoSummary -p:RestoreLockedMode=true)
# Silos that live for a minute never see the gain of profiling their code, and start later for it.
export DOTNET_TieredPGO="${DOTNET_TieredPGO:-0}"
exec "$here/src/MultiDc.Host/bin/Release/net11.0/multidc" demo "$@"
