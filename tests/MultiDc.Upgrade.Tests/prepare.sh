#!/usr/bin/env bash
# Builds earlier releases from the repository's history, and today's MultiDc.Upgrade.Client against their libraries.
# They are kept in ~/.cache/multidc, which may be deleted at any time. A change of the client does not build a release again.
#   prepare.sh          builds all
#   prepare.sh 0.2.0    builds that one, and prints the folder with silo/ and client/
set -euo pipefail
cd "$(dirname "$0")/../.."
readonly here=tests/MultiDc.Upgrade.Tests client=tests/MultiDc.Upgrade.Client cache=${XDG_CACHE_HOME:-$HOME/.cache}/multidc
readonly version=${1:-}

case $version in
    0.1.0) commit=76d3855 ;;
    0.2.0) commit=23f2010 ;;
    0.3.0) commit=9d6daada ;;
    "")
        # Without the history, the tests are skipped and say so.
        git cat-file -e '76d3855^{commit}' || exit 0
        for one in 0.1.0 0.2.0 0.3.0; do bash $here/prepare.sh $one; done
        exit
        ;;
    *) echo "prepare.sh: there is no release '$version'; there are 0.1.0, 0.2.0 and 0.3.0" >&2 && exit 64 ;;
esac

build() {
    cp global.json "$work"
    dotnet build "$@" --configuration Release --verbosity quiet --nologo -clp:NoSummary -nodeReuse:false \
        -p:RunAnalyzers=false -p:GenerateDocumentationFile=false -p:RestoreLockedMode=false -p:TreatWarningsAsErrors=false >&2
}

build_release() {
    git archive "$commit" | tar -x -C "$work"
    mkdir "$work/tests/Libraries"
    cp $here/Projects/Libraries.xml "$work/tests/Libraries/Libraries.csproj"
    build "$work/tests/Libraries"
    mv "$work/src/MultiDc.Host/bin/Release/net10.0" "$work/built/silo"
    mv "$work/tests/Libraries/bin/Release/net10.0" "$work/built/libraries"
    tests/scripts/precompile.sh "$work/built/silo" >&2
}

build_client() {
    cp $client/*.cs "$work"
    cp $here/Projects/Client.xml "$work/MultiDc.Upgrade.Client.csproj"
    build "$work" -p:Libraries="$release/libraries" -p:DefineConstants="RELEASE_${version//./_}"
    mv "$work/bin/Release/net10.0" "$work/built/client"
    tests/scripts/precompile.sh "$work/built/client" >&2
    ln -s ../silo "$work/built/silo"
}

begin() {
    mkdir -p "$cache"
    work=$(mktemp -d "$cache/release-$version-building-XXXXXX")
    trap 'rm -rf "$work"' EXIT
    mkdir "$work/built"
}

# The folder is whole or absent, also after Ctrl-C or beside another run.
keep_as() {
    [ -d "$1" ] || mv "$work/built" "$1"
    rm -rf "$work"
}

release=$cache/release-$version-$commit
folder=$release/with-client-$(cat $client/*.cs $here/Projects/Client.xml | git hash-object --stdin | cut -c 1-7)
[ -d "$release" ] || { begin; build_release; keep_as "$release"; }
[ -d "$folder" ] || { begin; build_client; keep_as "$folder"; }
echo "$folder"
