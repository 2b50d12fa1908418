#!/usr/bin/env bash
# Builds the copy of the product with the planted bugs, so that TestBuildTests finds it ready.
set -euo pipefail
[ "${TEST_PART:-load}" = load ] || exit 0
dotnet "$(dirname "$0")/../MultiDc.KnownBugs/bin/Release/net11.0/MultiDc.KnownBugs.dll" build --without-tests
