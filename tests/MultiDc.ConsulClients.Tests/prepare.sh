#!/usr/bin/env bash
# Installs Consul's real clients. If one cannot be installed (exit code 69), its tests are skipped and say why.
set -euo pipefail
"$(dirname "$0")/../../infra/consul/tools.sh" || [ $? -eq 69 ]
