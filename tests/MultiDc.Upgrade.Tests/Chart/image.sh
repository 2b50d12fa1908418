#!/usr/bin/env bash
# Builds infra/deploy/Containerfile with buildah, as root. The base image is made of this machine's .NET runtime, and has no shell.
#   image.sh STORAGE PROGRAM_FOLDER    prints the folder of the image's files, and then its configuration as JSON
set -euo pipefail
cd "$(dirname "$0")/../../.."
export missing=69
# shellcheck source=infra/functions.sh
source infra/functions.sh
# shellcheck source=/dev/null
source infra/local/packages.sh

readonly storage=$1 program=$2
command -v buildah >/dev/null || install_packages buildah >&2
buildah=(buildah --root "$storage/root" --runroot "$storage/run" --storage-driver vfs)

build_base() {
    local dotnet container root ssl
    dotnet=$(dirname "$(readlink -f "$(command -v dotnet)")")
    container=$("${buildah[@]}" from scratch)
    root=$("${buildah[@]}" mount "$container")
    mkdir -p "$root"/{etc,usr/bin,usr/share/dotnet}
    cp -a "$dotnet"/{dotnet,host,shared} "$root/usr/share/dotnet"
    ln -s /usr/share/dotnet/dotnet "$root/usr/bin/dotnet"
    echo 'app:x:1654:1654::/home/app:/bin/false' >"$root/etc/passwd"
    echo 'hosts: files' >"$root/etc/nsswitch.conf"
    ssl=$(ldconfig -p | awk '$1 == "libssl.so.3" && !found++ { print $NF }')
    { echo "$ssl" && ldd "$ssl" "$dotnet/dotnet" "$dotnet"/shared/Microsoft.NETCore.App/*/libcoreclr.so | grep -oP '/\S+(?= \(0x)'; } |
        sort -u | xargs cp --dereference --parents --target-directory "$root"
    "${buildah[@]}" config --env PATH=/usr/bin "$container"
    "${buildah[@]}" commit --quiet --rm "$container" localhost/runtime >&2
}

[ -d "$storage" ] || build_base
"${buildah[@]}" build --quiet --pull-never --isolation chroot --file "$PWD/infra/deploy/Containerfile" \
    --build-arg RUNTIME=localhost/runtime --tag localhost/multidc "$program" >&2
"${buildah[@]}" mount "$("${buildah[@]}" from --pull-never localhost/multidc)"
"${buildah[@]}" inspect --type image localhost/multidc
