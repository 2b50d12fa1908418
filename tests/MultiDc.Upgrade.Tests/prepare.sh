#!/usr/bin/env bash
# Builds earlier releases from the repository's history, and today's MultiDc.Upgrade.Client against their libraries.
# They are kept in ~/.cache/multidc, which may be deleted at any time. A change of the client does not build a release again.
#   prepare.sh          builds the previous release if TEST_PART is empty, "long" or "compatibility"
#   prepare.sh VERSION  builds that release, or "previous", and prints the folder with silo/, client/ and bank/
set -euo pipefail
cd "$(dirname "$0")/../.."
readonly here=tests/MultiDc.Upgrade.Tests client=tests/MultiDc.Upgrade.Client cache=${XDG_CACHE_HOME:-$HOME/.cache}/multidc

versions() { awk '/^[0-9]/ { print $1 }' $here/releases.txt; }

commit_of() { awk -v version="$1" '/^[0-9]/ && $1 == version { print $2 }' $here/releases.txt; }

version=${1:-previous}
[ "$version" != previous ] || version=$(versions | tail -n 1)
if [ $# -eq 0 ]; then
    case ${TEST_PART:-} in "" | long | compatibility) ;; *) exit 0 ;; esac
    # Without the history, the tests are skipped and say so.
    git cat-file -e "$(commit_of "$version")^{commit}" || exit 0
fi

commit=$(commit_of "$version")
[ -n "$commit" ] || { echo "prepare.sh: there is no release '$version'; the releases are $(versions | xargs)" >&2 && exit 64; }

# A release is built once and only run, so it needs no checks, symbols or reference assemblies.
build() {
    cp global.json "$work"
    DOTNET_GCgen0size=0x10000000 dotnet build "$@" --configuration Release --verbosity quiet --nologo -clp:NoSummary -nodeReuse:false \
        -p:RunAnalyzers=false -p:GenerateDocumentationFile=false -p:RestoreLockedMode=false -p:TreatWarningsAsErrors=false \
        -p:NuGetAudit=false -p:DebugType=none -p:ProduceReferenceAssembly=false -p:UseSharedCompilation=true >&2
}

build_release() {
    git archive "$commit" | tar -x -C "$work"
    local bank=$work/tests/MultiDc.Bank
    [ -d "$bank" ] || bank=$work/src/samples/MultiDc.Bank # as in release 0.6.0
    mkdir "$work/tests/Libraries"
    cp $here/Projects/Libraries.xml "$work/tests/Libraries/Libraries.csproj"
    build "$work/tests/Libraries"
    mv "$work/src/MultiDc.Host/bin/Release/net10.0" "$work/built/silo"
    mv "$work/tests/Libraries/bin/Release/net10.0" "$work/built/libraries"
    local programs=("$work/built/silo")
    if [ -d "$bank" ]; then
        mv "$bank/bin/Release/net10.0" "$work/built/bank"
        programs+=("$work/built/bank")
    fi
    tests/scripts/precompile.sh "${programs[@]}" >&2
}

build_client() {
    cp $client/*.cs "$work"
    cp $here/Projects/Client.xml "$work/MultiDc.Upgrade.Client.csproj"
    build "$work" -p:Libraries="$release/libraries" -p:DefineConstants="RELEASE_${version//./_}"
    mv "$work/bin/Release/net10.0" "$work/built/client"
    tests/scripts/precompile.sh "$work/built/client" >&2
    ln -s ../silo "$work/built/silo"
    [ ! -d "$release/bank" ] || ln -s ../bank "$work/built/bank"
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
