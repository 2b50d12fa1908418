#!/usr/bin/env bash
# Builds the documentation site, with search and the API reference, in artifacts/site. Any warning fails the build.
#   infra/site/build.sh              compiles the packages, and then builds the site
#   infra/site/build.sh --no-build   uses the assemblies of the last Release build
#   infra/site/build.sh --serve      also serves the site at http://localhost:8080 until you press Ctrl-C
set -euo pipefail
cd "$(dirname "$0")"
# shellcheck source=infra/functions.sh
source ../functions.sh

compile=true
serve=false
for option; do
    case $option in
        --no-build) compile=false ;;
        --serve) serve=true ;;
        -h | --help) sed -n '2,/^set /s/^# //p' build.sh && exit ;;
        *) die 64 "there is no option '$option'. See infra/site/build.sh --help" ;;
    esac
done

command -v dotnet >/dev/null || die 69 "dotnet is not on the PATH: install the .NET SDK that global.json names"
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
if $compile; then
    dotnet build ../packages.slnf --configuration Release --verbosity quiet -p:RunAnalyzers=false
fi

# docfx would leave out a missing assembly without a warning.
grep -o 'MultiDc[^"]*\.dll' docfx.json | while read -r assembly; do
    [ -f "../../src/$assembly" ] || die 66 "src/$assembly has not been built. Run this script without --no-build"
done

# docfx cannot resolve links into a parent folder of its configuration, such as infra, so it works with a copy elsewhere.
work=../../artifacts/site-work
rm -rf ../../artifacts/site $work
mkdir -p $work
cp -R docfx.json api-filter.yml index.md toc.yml template $work

dotnet tool restore # docfx has the MIT licence
dotnet docfx metadata $work/docfx.json --warningsAsErrors --logLevel warning
dotnet docfx build $work/docfx.json --warningsAsErrors --logLevel warning
say "The site is in artifacts/site."

if $serve; then
    exec dotnet docfx serve ../../artifacts/site
fi
