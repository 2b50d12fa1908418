#!/usr/bin/env bash
# Packs what is built: where a page tells its reader to make the packages, Walk/Newcomer.cs takes these. Installs what drives the browser.
set -euo pipefail
here=$(dirname "$0")

# CI has built as "dotnet pack" does, so there the README's own command compiles nothing again.
options=(--no-build)
[ "${CI:-}" != true ] || options=()
"$here/../../infra/pack.sh" "${TEST_RESULTS:?tests/run.sh sets it}/packages" "${options[@]}"

# Without npm, the tests of the console say why they are skipped.
if command -v npm >/dev/null; then "$here/Console/install.sh"; fi
