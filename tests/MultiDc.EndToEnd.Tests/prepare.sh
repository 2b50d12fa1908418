#!/usr/bin/env bash
# Makes the packages. Where a page tells its reader to make them, Walk/Newcomer.cs takes these.
set -euo pipefail

# As "tests/run.sh --all" builds, or everything would be compiled again.
export ContinuousIntegrationBuild=true
"$(dirname "$0")/../../infra/pack.sh" "${TEST_RESULTS:?tests/run.sh sets it}/packages"
