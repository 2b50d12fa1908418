#!/usr/bin/env bash
# Installs the Debian packages that the slow tests need, if they are missing. Does nothing unless it runs as root on Debian.
set -euo pipefail
cd "$(dirname "$0")/../.."
[ "$(id -u)" -eq 0 ] && command -v apt-get >/dev/null || exit 0

# What install_packages expects of its caller. It starts none of the packages' services.
export missing=69
# shellcheck source=infra/functions.sh
source infra/functions.sh
# shellcheck source=/dev/null
source infra/local/packages.sh

wanted=()
find_postgres || wanted+=(postgresql)
find_faketime >/dev/null || wanted+=(libfaketime)
for each in gcc=gcc shellcheck=shellcheck redis-server=redis-server redis-cli=redis-tools ip=iproute2 nft=nftables \
    promtool=prometheus amtool=prometheus-alertmanager chromium=chromium \
    curl=curl jq=jq patroni=patroni dig=bind9-dnsutils haproxy=haproxy nginx=nginx dnsmasq=dnsmasq-base; do
    command -v "${each%=*}" >/dev/null || wanted+=("${each#*=}")
done
/usr/bin/python3 -c 'import consul' 2>/dev/null || wanted+=(python3-consul)
[ -e /usr/include/dlfcn.h ] || wanted+=(libc6-dev)
[ ${#wanted[@]} -eq 0 ] || install_packages "${wanted[@]}"
