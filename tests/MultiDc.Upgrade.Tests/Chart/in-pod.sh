#!/usr/bin/env bash
# Runs a command with a service account where a pod has it. Run it in a mount namespace of its own.
#   in-pod.sh ACCOUNT_FOLDER COMMAND...
set -euo pipefail
mount --types tmpfs none /var/run
mkdir -p /var/run/secrets/kubernetes.io
ln -s "$1" /var/run/secrets/kubernetes.io/serviceaccount
exec "${@:2}"
