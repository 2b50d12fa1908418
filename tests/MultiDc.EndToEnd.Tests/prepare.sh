#!/usr/bin/env bash
# Packs what is built: where a page tells its reader to make the packages, Walk/Newcomer.cs takes these. Installs what drives the browser.
set -euo pipefail
here=$(dirname "$0")
packages=${TEST_RESULTS:?tests/run.sh sets it}/packages

# In CI, the gate runs the tutorial's own command. It compiles nothing again, provided that the assemblies do not get the commit hash.
options=(--no-build)
if [ "${CI:-}" = true ] && [ "${TEST_PART:-}" = gate ]; then options=(-p:EmbedCommit=false); fi
[ -d "$packages" ] || "$here/../../infra/pack.sh" "$packages" "${options[@]}"

# Without npm, the tests of the console say why they are skipped.
if [ "${TEST_PART:-integrations}" = integrations ] && command -v npm >/dev/null; then "$here/Console/install.sh"; fi

# SiteTests needs docfx.
if [ "${TEST_PART:-integrations}" = integrations ]; then dotnet tool restore --tool-manifest "$here/../../infra/site/dotnet-tools.json"; fi
