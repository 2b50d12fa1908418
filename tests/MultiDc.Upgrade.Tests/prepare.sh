#!/usr/bin/env bash
# Builds earlier releases from the repository's history: the silo, and today's MultiDc.Upgrade.Client against their client.
# They are kept in ~/.cache/multidc, which may be deleted at any time.
#   prepare.sh          builds all
#   prepare.sh 0.2.0    builds that one, and prints the folder with silo/ and client/
set -euo pipefail
cd "$(dirname "$0")/../.."
readonly client=tests/MultiDc.Upgrade.Client cache=${XDG_CACHE_HOME:-$HOME/.cache}/multidc

case ${1:-} in
    0.1.0) commit=76d3855 ;;
    0.2.0) commit=23f2010 ;;
    "")
        # Without the history, the tests are skipped and say so.
        git cat-file -e '76d3855^{commit}' || exit 0
        for version in 0.1.0 0.2.0; do bash tests/MultiDc.Upgrade.Tests/prepare.sh $version; done
        exit
        ;;
    *) echo "prepare.sh: there is no release '$1'; there are 0.1.0 and 0.2.0" >&2 && exit 64 ;;
esac

folder=$cache/release-$1-$commit-$(cat $client/*.cs $client/*.csproj | git hash-object --stdin | cut -c 1-7)
if [ ! -d "$folder" ]; then
    mkdir -p "$cache"
    work=$(mktemp -d "$cache/release-$1-building-XXXXXX")
    trap 'rm -rf "$work"' EXIT
    git archive "$commit" | tar -x -C "$work"
    rm -rf "${work:?}/$client"
    mkdir "$work/$client" "$work/built"
    cp $client/*.cs $client/*.csproj "$work/$client"
    cp global.json "$work"
    for project in src/MultiDc.Host=silo $client=client; do
        dotnet build "$work/${project%=*}" --configuration Release --verbosity quiet --nologo -clp:NoSummary -nodeReuse:false \
            -p:RunAnalyzers=false -p:GenerateDocumentationFile=false -p:RestoreLockedMode=false -p:TreatWarningsAsErrors=false >&2
        mv "$work/${project%=*}/bin/Release/net10.0" "$work/built/${project#*=}"
    done

    # The folder is whole or absent, also after Ctrl-C or beside another run.
    [ -d "$folder" ] || mv "$work/built" "$folder"
fi

echo "$folder"
