#!/usr/bin/env bash
# Makes the packages and puts them into a folder, which then is a source for NuGet:
#   infra/pack.sh ~/multidc-packages
# The last line does the same without bash, on any platform.
set -euo pipefail

if [ $# -lt 1 ] || [[ "$1" == -* ]]; then
    echo "usage: infra/pack.sh FOLDER [OPTION OF dotnet pack]..." >&2
    exit 64
fi

if ! command -v dotnet >/dev/null; then
    echo "infra/pack.sh: dotnet is not on the PATH" >&2
    exit 69
fi

mkdir -p "$1"
folder=$(cd "$1" && pwd)
cd "$(dirname "$0")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
exec dotnet pack infra/packages.slnf -c Release -o "$folder" "${@:2}"
