#!/usr/bin/env bash
# Checks and builds a copy of the console's page. BundleTests compares the result with the committed bundle.
#   prepare.sh [FOLDER]    makes FOLDER/Bundle. The default is the folder of the tests' results
set -euo pipefail
results=$(cd "${1:-${TEST_RESULTS:?name a folder}}" && pwd)

if ! command -v npm >/dev/null || ! printf '%s\n' v26 "$(node --version)" | sort -C -V; then
    echo "npm or Node.js 26 is missing, so the test of the bundle will be skipped"
    exit 0
fi

copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
tar -c -f - -C "$(dirname "$0")/../../src/MultiDc.Web/Console/Page" --exclude Bundle --exclude node_modules . | tar -x -f - -C "$copy"
cd "$copy"
npm ci --include=dev --no-audit --no-fund --prefer-offline
npm run check
npm run build
rm -rf "$results/Bundle"
mv Bundle "$results"
