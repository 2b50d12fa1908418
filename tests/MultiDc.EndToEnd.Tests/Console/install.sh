#!/usr/bin/env bash
# Copies the browser's scripts to a folder outside the clone, installs their packages there, and prints the folder.
set -euo pipefail
folder=${TMPDIR:-/tmp}/multidc-browser-$(id -un)
mkdir -p "$folder"
cd "$(dirname "$0")"
cp ./*.mjs package.json package-lock.json .npmrc ../../../src/templates/multidc/*.Web/wwwroot/cart.js "$folder"
cd "$folder"

if ! cmp -s package-lock.json node_modules/.installed; then
    npm ci --ignore-scripts --no-audit --no-fund --prefer-offline >&2
    cp package-lock.json node_modules/.installed
fi

pwd
