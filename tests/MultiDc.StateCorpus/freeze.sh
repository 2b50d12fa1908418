#!/usr/bin/env bash
# freeze.sh VERSION [FOLDER]: saves what this tree writes and reads back as FOLDER/VERSION.json.gz. The tree must have that version.
set -euo pipefail
here=$(dirname "$0")
dotnet run --project "$here" --configuration Release -- freeze --version "${1:?usage: freeze.sh VERSION [FOLDER]}" \
    --frozen "$(realpath -m "${2:-$here/Frozen}")"
