#!/usr/bin/env bash
# Installs the real Consul from conda-forge, which the conformance table runs against too.
set -euo pipefail
[ "${TEST_PART:-integrations}" = integrations ] || exit 0

# Exit code 69: it cannot be installed here. Its tests are then skipped, and say so.
"$(dirname "$0")/../../infra/consul/tools.sh" consul || [ $? = 69 ]
