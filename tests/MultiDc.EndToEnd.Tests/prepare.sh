#!/usr/bin/env bash
# Packs what is built: where a page tells its reader to make the packages, Walk/Newcomer.cs takes these. Installs what drives the browser.
set -euo pipefail
here=$(dirname "$0")

"$here/../../infra/pack.sh" "${TEST_RESULTS:?tests/run.sh sets it}/packages" --no-build

# Without npm, the tests of the console say why they are skipped.
if command -v npm >/dev/null; then "$here/Console/install.sh"; fi
