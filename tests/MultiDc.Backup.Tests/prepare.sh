#!/usr/bin/env bash
# Installs the stand-ins for S3 and Azure. If that fails (exit code 69), their tests are skipped and say why.
set -euo pipefail
[ "${TEST_PART:-recovery}" = recovery ] || exit 0
"$(dirname "$0")/../../infra/buckets/install.sh" || [ $? -eq 69 ]
