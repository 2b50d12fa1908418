#!/usr/bin/env bash
# Installs the servers that stand in for S3 and Azure in tests, unless they are there. Then it prints their folder, which may be deleted.
#   SeaweedFS from conda-forge, with micromamba, as FOLDER/weed
#   Azurite from npm, in FOLDER/node_modules
# Exit code 69: one of them could not be installed.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=infra/functions.sh
source "$here/../functions.sh"

readonly seaweed=4.18
folder=${XDG_CACHE_HOME:-$HOME/.cache}/multidc/bucket-servers
mkdir -p "$folder"
cd "$folder"
exec 9>lock
flock 9

# The link and the copy come last, so an installation that was interrupted does not count.
if [ "$(readlink weed)" != "seaweedfs-$seaweed/bin/weed" ]; then
    command -v micromamba >/dev/null || die 69 "SeaweedFS is missing, and so is micromamba, which installs it from conda-forge"
    echo "installing SeaweedFS $seaweed from conda-forge" >&2
    rm -rf "seaweedfs-$seaweed"
    micromamba create --yes --quiet --prefix "$folder/seaweedfs-$seaweed" --override-channels -c conda-forge "seaweedfs=$seaweed" \
        >&2 9>&- || die 69 "SeaweedFS could not be installed from conda-forge"
    ln -sfn "seaweedfs-$seaweed/bin/weed" weed
fi

if ! cmp -s "$here/package-lock.json" installed.json; then
    command -v npm >/dev/null || die 69 "Azurite is missing, and so is npm: install Node.js 26"
    echo "installing Azurite from npm" >&2
    cp "$here/package.json" "$here/package-lock.json" .
    npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --prefer-offline --loglevel error >&2 9>&- ||
        die 69 "Azurite could not be installed from npm"
    cp package-lock.json installed.json
fi

echo "$folder"
