#!/usr/bin/env bash
# Builds the previous release from the repository's history, and today's MultiDc.Upgrade.Client against its libraries. Prints the folder
# with silo/, client/ and bank/. It is in ~/.cache/multidc, which may be deleted at any time.
#   prepare.sh          for tests/run.sh: builds only if TEST_PART is empty, "long" or "compatibility"
#   prepare.sh VERSION  always builds. VERSION is the last one in releases.txt, or "previous"
set -euo pipefail
cd "$(dirname "$0")/../.."
readonly here=tests/MultiDc.Upgrade.Tests client=tests/MultiDc.Upgrade.Client cache=${XDG_CACHE_HOME:-$HOME/.cache}/multidc

read -r version commit < <(tail -n 1 $here/releases.txt)

if [ $# -eq 0 ]; then
    case ${TEST_PART:-} in "" | long | compatibility) ;; *) exit 0 ;; esac
    # Without the history, the tests are skipped and say so.
    git cat-file -e "$commit^{commit}" || exit 0
elif [ "$1" != previous ] && [ "$1" != "$version" ]; then
    echo "prepare.sh: only the previous release can be built, which is $version and not '$1'" >&2
    exit 64
fi

# A release is built once and only run, so it needs no checks, symbols or reference assemblies. It runs on today's runtime.
build() {
    cp global.json "$work"
    DOTNET_GCgen0size=0x10000000 dotnet build "$@" --configuration Release --verbosity quiet --nologo -clp:NoSummary -nodeReuse:false \
        -p:RunAnalyzers=false -p:GenerateDocumentationFile=false -p:RestoreLockedMode=false -p:TreatWarningsAsErrors=false \
        -p:NuGetAudit=false -p:DebugType=none -p:ProduceReferenceAssembly=false -p:UseSharedCompilation=true \
        -p:RollForward=Major >&2
}

build_release() {
    git archive "$commit" | tar -x -C "$work"
    local bank=$work/tests/MultiDc.Bank
    [ -d "$bank" ] || bank=$work/src/samples/MultiDc.Bank # as in release 0.6.0
    mkdir "$work/tests/Libraries"
    cp $here/Projects/Libraries.xml "$work/tests/Libraries/Libraries.csproj"
    build "$work/tests/Libraries"
    mv "$work"/src/MultiDc.Host/bin/Release/net* "$work/built/silo"
    mv "$work"/tests/Libraries/bin/Release/net* "$work/built/libraries"
    mv "$bank"/bin/Release/net* "$work/built/bank"
    tests/scripts/precompile.sh "$work/built/silo" "$work/built/bank" >&2
}

build_client() {
    cp $client/*.cs "$work"
    cp $here/Projects/Client.xml "$work/MultiDc.Upgrade.Client.csproj"
    build "$work" -p:Libraries="$release/libraries"
    mv "$work/bin/Release/net11.0" "$work/built/client"
    tests/scripts/precompile.sh "$work/built/client" >&2
    ln -s ../silo "$work/built/silo"
    ln -s ../bank "$work/built/bank"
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

release=$cache/release-$version-${commit:0:8}
folder=$release/with-client-$(cat $client/*.cs $here/Projects/Client.xml | git hash-object --stdin | cut -c 1-7)
[ -d "$release" ] || { begin; build_release; keep_as "$release"; }
[ -d "$folder" ] || { begin; build_client; keep_as "$folder"; }
echo "$folder"
