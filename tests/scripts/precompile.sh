#!/usr/bin/env bash
# Replaces the libraries in folders of built programs by their ReadyToRun images.
# Tests start hundreds of processes that live for seconds, and each would compile the same code again. The next build undoes it.
#   precompile.sh FOLDER...
# An image depends only on its own library. So images are kept by the library's hash in ~/.cache/multidc, which may be deleted.
set -euo pipefail
[ "$(uname)" = Linux ] || { echo "nothing is precompiled, because this is not Linux"; exit 0; }

compiler=$(dotnet msbuild "$(dirname "$0")/crossgen" -restore -t:FindCompiler -getProperty:CompilerFolder)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/multidc/ready-to-run-$(basename "$(dirname "$compiler")")
mkdir -p "$cache"
find "$cache" -type f -mtime +7 -delete

references=()
for framework in Microsoft.NETCore.App Microsoft.AspNetCore.App; do
    references+=(--reference "$(dotnet --list-runtimes | sed -n "s|^$framework \(11\.[^ ]*\) \[\(.*\)\]|\2/\1|p" | tail -n 1)/*.dll")
done

# What every silo and client runs. The code of tests runs once, and so gains nothing.
wanted='MultiDc\.|multidc|Orleans\.|Microsoft\.Extensions\.|System\.(CommandLine|Diagnostics|IO)|RocksDb|Npgsql|StackExchange|RESPite'

# These also get the generic code of other libraries, such as that of each "async". Then a silo compiles half as many methods.
# .NET checks such code against its library before it uses it.
core='Orleans\.(Core|Core\.Abstractions|Runtime|Serialization)|MultiDc\.(Client|Raft|Storage|Server)'

find -H "$@" -maxdepth 1 -regextype egrep -regex ".*/($wanted)[^/]*\.dll" ! -name '*.Tests.dll' ! -name MultiDc.Testing.dll \
    -exec sha1sum {} + | while read -r hash library; do
    # The header of a library names the processor i386. That of an image names the real one.
    [ "$(od -An -tx2 -j 132 -N 2 "$library")" = ' 014c' ] || continue
    image=$cache/$hash.dll options=()
    if [[ ${library##*/} =~ ^($core)\.dll$ ]]; then
        image=$cache/$hash-generics.dll options=(--opt-cross-module '*' --non-local-generics-module '*')
    fi

    if [ ! -f "$image" ]; then
        work=$(mktemp -d "$cache/building-XXXXXX")
        "$compiler/crossgen2" "$library" --out "$work/${library##*/}" --optimize --reference "${library%/*}/*.dll" "${references[@]}" \
            "${options[@]}"
        mv "$work/${library##*/}" "$image"
        rmdir "$work"
    fi

    cp --remove-destination "$image" "$library"
done
