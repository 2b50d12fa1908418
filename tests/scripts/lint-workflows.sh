#!/usr/bin/env bash
# Checks the GitHub workflows with actionlint, which it installs from conda-forge into ~/.cache/multidc on first use.
#   lint-workflows.sh [FILE]...    by default, all files in .github/workflows. Paths are relative to the repository.
# Exit codes: 0 no findings; 1 findings; 69 actionlint could not be installed.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=infra/functions.sh
source infra/functions.sh

readonly missing=69 version=1.7.12
readonly folder=${XDG_CACHE_HOME:-$HOME/.cache}/multidc/actionlint-$version

# The link is created last, so an interrupted installation does not count.
install_actionlint() {
    command -v micromamba >/dev/null || die $missing "actionlint is missing, and so is micromamba, which installs it from conda-forge"
    say "installing actionlint $version from conda-forge"
    rm -rf "$folder/prefix"
    micromamba create --yes --quiet --prefix "$folder/prefix" --override-channels -c conda-forge "actionlint=$version" >&2 9>&- ||
        die $missing "actionlint $version could not be installed from conda-forge"
    ln -sfn prefix/bin/actionlint "$folder/actionlint"
}

mkdir -p "$folder" || die $missing "actionlint cannot be installed into $folder"
{
    flock 9
    [ -x "$folder/actionlint" ] || install_actionlint
} 9>"$folder/lock"

[ $# -gt 0 ] || set -- .github/workflows/*.y*ml
exec "$folder/actionlint" "$@"
