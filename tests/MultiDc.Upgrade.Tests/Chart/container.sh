#!/usr/bin/env bash
# Becomes the process of a container. Run it in a mount namespace of its own.
#   container.sh ROOT ro|rw USER WORKING_FOLDER [--mount SOURCE TARGET ro|rw]... [--env NAME=VALUE]... COMMAND...
set -euo pipefail
root=$1 access=$2 user=$3 folder=$4 variables=()
shift 4

mount --bind "$root" "$root"
mkdir -p "$root"/{proc,dev,sys}
for special in proc dev sys; do mount --rbind "/$special" "$root/$special"; done
while [ "$1" = --mount ]; do
    if [ -d "$2" ]; then mkdir -p "$root$3"; else touch "$root$3"; fi
    mount --bind -o "$4" "$2" "$root$3"
    shift 4
done
while [ "$1" = --env ]; do
    variables+=("$2")
    shift 2
done
mount -o "remount,bind,$access" "$root"
exec env -i "${variables[@]}" "$(command -v unshare)" --root "$root" --wd "$folder" --setuid "$user" --setgid "$user" -- "$@"
