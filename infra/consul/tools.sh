#!/usr/bin/env bash
# Installs Consul and its real clients, for tests: see usage below.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

readonly wrong_usage=64 missing=69
declare -rA versions=([consul]=1.7.3 [traefik]=3.7.1 [prometheus]=2.34.0 [opentofu]=1.11.5)

usage() {
    cat <<'END'
usage: tools.sh [consul] [traefik] [prometheus] [npm-consul] [opentofu]

Installs these tools, or the first four, unless they are there. Then it prints their folder: $MULTIDC_CONSUL_TOOLS, or by default
~/.cache/multidc/consul-tools. You may delete that folder at any time.

  consul, traefik, prometheus   from conda-forge, with micromamba, as FOLDER/bin/NAME. Debian's Prometheus lacks consul_sd_configs
  opentofu                      from conda-forge, as FOLDER/bin/tofu
  npm-consul                    npm's package consul, as FOLDER/npm/node_modules/consul

exit codes: 0 done; 64 wrong usage; 69 a tool could not be installed. The last line of the error output says why.
END
}

say() { echo "tools.sh: $*" >&2; }

# The link comes last, so an installation that was interrupted does not count.
install_program() {
    local name=${1/opentofu/tofu} package=$1=${versions[$1]} prefix=$1-${versions[$1]}
    if [ -x "$folder/bin/$name" ] && [ "$(readlink "$folder/bin/$name")" = "../$prefix/bin/$name" ]; then return 0; fi
    command -v micromamba >/dev/null || { say "$name is missing, and so is micromamba, which installs it from conda-forge"; return 1; }
    say "installing $package from conda-forge"
    rm -rf "${folder:?}/$prefix"
    micromamba create --yes --quiet --prefix "$folder/$prefix" --override-channels -c conda-forge "$package" >&2 9>&- ||
        { say "$package could not be installed from conda-forge"; return 1; }
    ln -sfn "../$prefix/bin/$name" "$folder/bin/$name"
}

install_npm_consul() {
    ! cmp -s "$here/package-lock.json" "$folder/npm/installed.json" || return 0
    command -v npm >/dev/null || { say "npm's package consul is missing, and so is npm: install Node.js 26"; return 1; }
    say "installing the package consul from npm"
    mkdir -p "$folder/npm"
    cp "$here/package.json" "$here/package-lock.json" "$folder/npm"
    (cd "$folder/npm" && npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --prefer-offline >&2 9>&-) ||
        { say "the package consul could not be installed from npm"; return 1; }
    cp "$here/package-lock.json" "$folder/npm/installed.json"
}

[ $# -gt 0 ] || set -- consul traefik prometheus npm-consul
for tool in "$@"; do
    case $tool in
        consul | traefik | prometheus | npm-consul | opentofu) ;;
        help | -h | --help) usage && exit ;;
        *) usage >&2 && exit $wrong_usage ;;
    esac
done

folder=${MULTIDC_CONSUL_TOOLS:-${XDG_CACHE_HOME:-$HOME/.cache}/multidc/consul-tools}
mkdir -p "$folder/bin"
folder=$(cd "$folder" && pwd)
exec 9>"$folder/lock"
flock 9

code=0
for tool in "$@"; do
    if [ "$tool" = npm-consul ]; then install_npm_consul; else install_program "$tool"; fi || code=$missing
done

echo "$folder"
exit $code
