#!/usr/bin/env bash
# Tests our assumptions about the internals of Orleans against another version of Orleans.
#   tests/orleans.sh 10.5.0    that version, which may be a prerelease
#   tests/orleans.sh latest    the newest stable version in your NuGet sources
# It builds a temporary copy of the working tree, so your lock files and build output do not change.
# Exit codes: 0 the tests passed; 1 the restore, the build or a test failed; 64 wrong usage; 69 dotnet is missing.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=tests/scripts/steps.sh
source tests/scripts/steps.sh
# shellcheck source=tests/scripts/cleanup.sh
source tests/scripts/cleanup.sh

if is_one_of "${1:-}" -h --help; then sed -n '2,/^set /s/^# //p' tests/orleans.sh && exit; fi
[[ $# -eq 1 && $1 =~ ^(latest|[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?)$ ]] || die 64 "name one version, such as 10.5.0, or 'latest'"
require_dotnet
jobs=$(jobs_of orleans "$(all_projects)")
[ -n "$jobs" ] || die 1 'no test has [Trait("Orleans", "internals")]'

latest_version() {
    mkdir "$work/latest"
    cat >"$work/latest/latest.csproj" <<'END'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><TargetFramework>net11.0</TargetFramework></PropertyGroup>
  <ItemGroup><PackageReference Include="Microsoft.Orleans.Core.Abstractions" Version="*" /></ItemGroup>
</Project>
END
    dotnet restore "$work/latest" --verbosity quiet >&2 || return 1
    sed -n '\|"Microsoft.Orleans.Core.Abstractions/| { s|.*/\(.*\)".*|\1|p; q; }' "$work/latest/obj/project.assets.json"
}

copy_sources() {
    mkdir "$work/source"
    tar -c -f - --exclude={bin,obj,node_modules,TestResults,.run,packages.lock.json} \
        .editorconfig ./*.{props,sln,json,md} docs infra src tests | tar -x -f - -C "$work/source"
}

work=$(mktemp -d -t multidc-orleans-XXXXXXXX)
trap 'rm -rf "$work"' EXIT
version=$1
[ "$version" != latest ] || version=$(latest_version)
echo "testing with Orleans $version"

# The failures are not for tests/run.sh --failed, which would rerun them with our own version.
export TEST_RESULTS=$PWD/tests/TestResults/orleans TEST_FAILURES=$work/failed TEST_FILTER=
clear_results
copy_sources
cd "$work/source"
set_up_environment
tune_runtime

# Another version may mark members as obsolete, or need later dependencies than we pin. Neither should keep the tests from running.
build "$(solution_of "$(projects_of_jobs <<<"$jobs")")" -p:OrleansVersions="[$version]" -p:RunAnalyzers=false \
    -p:RestorePackagesWithLockFile=false -p:CentralPackageTransitivePinningEnabled=false -p:TreatWarningsAsErrors=false -p:WarningsAsErrors=

code=0
(clean_up_on_exit && in_lanes run_jobs "$jobs") || code=1
report || code=1
[ $code -eq 0 ] || die 1 "FAILED with Orleans $version. Logs are in tests/TestResults/orleans"
echo "passed with Orleans $version after $(duration $SECONDS)"
