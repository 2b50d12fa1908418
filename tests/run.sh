#!/usr/bin/env bash
# Builds and runs the tests. tests/README.md explains the tiers.
#   tests/run.sh              the quick tier. Needs only the .NET SDK, and installs nothing
#   tests/run.sh --all        what CI runs: also the slow tiers, analyzers and ShellCheck. As root on Debian it installs what tests need
#   tests/run.sh Raft Server  the quick and slow tiers of MultiDc.Raft.Tests and MultiDc.Server.Tests
#   tests/run.sh --long       only the long tier, which CI cannot hold. Names of projects may follow. It installs as --all does
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=tests/scripts/steps.sh
source tests/scripts/steps.sh

case ${1:-} in
    "") mode=quick ;;
    --all) mode=all && shift ;;
    --long) mode=long && shift ;;
    *) mode=named ;;
esac
[ $mode != all ] || [ $# -eq 0 ] || die 64 "--all takes no names"
names=${*:-$(all_projects)}
for name in $names; do
    [ -d "tests/MultiDc.$name.Tests" ] || die 64 "there is no project '$name'. Give nothing, --all, --long, or some of: $(all_projects | xargs)"
done
jobs=$(jobs_of $mode "$names" | awk '!seen[$0]++')
[ -n "$jobs" ] || die 64 "there are no long tests in: $names"
names=$(awk '{ sub(/\.[a-z]+$/, "") } !seen[$0]++' <<<"$jobs")
command -v dotnet >/dev/null || die 69 "dotnet is not on the PATH: install the .NET SDK that global.json names"

export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
unset MULTIDC_CONFIG MULTIDC_CONNECTION # no test may reach the caller's own system
# Tests start hundreds of silos that live for seconds. Profiling their code, collecting garbage beside them, mapping compiled code twice
# and spinning in idle threads only take processor time from the tests beside them. Long tests keep the defaults that users have.
if [ $mode != long ]; then
    export DOTNET_gcConcurrent=0 DOTNET_EnableWriteXorExecute=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
    # shellcheck source=infra/local/runtime.sh
    source infra/local/runtime.sh
fi

export TEST_RESULTS=$PWD/tests/TestResults
rm -rf "$TEST_RESULTS"
mkdir "$TEST_RESULTS"

# Some machines turn the compiler's server off. Then each project starts a compiler, and loads its analyzers and generators anew.
export UseSharedCompilation=true

# No compiler runs beside a test: first build, and make what tests would build themselves.
if [ $mode = all ]; then
    tests/scripts/install.sh &
    # CI maps the source paths in the output. No test may depend on them.
    build MultiDc.sln -p:ContinuousIntegrationBuild=true
    wait
    lint_scripts
else
    [ $mode != long ] || tests/scripts/install.sh
    build "$(solution_of "$names")" -p:RunAnalyzers=false
fi
[ $mode = quick ] || in_lanes prepare "$names" || die 1 "no test was run, because a preparation failed"
[ $mode = quick ] || precompile "$names"
dotnet build-server shutdown --vbcscompiler >/dev/null || echo "the compiler's server did not stop"

only() { grep -E "^($1)\." <<<"$jobs" || true; }
without() { grep -vE "^($1)\." <<<"$jobs" || true; }

# These take all processors, so tests that wait for elections must not run beside them.
computing='KnownBugs|Linearizability'
# These start many processes. Side by side on two processors, their clients do not even connect in time. So they share a lane.
crowded='EndToEnd|Upgrade'
code=0
if [ $mode = long ]; then
    TEST_LANES=1 in_lanes run_jobs "$jobs" || code=1
else
    # A job in the background ignores Ctrl-C, so it gets a process group that this script can end.
    set -m
    TEST_LANES=1 in_lanes run_when_idle "$(only "$patient")" &
    background=$!
    set +m
    trap 'kill -- "-$background"' EXIT
    in_lanes run_jobs "$(only "$computing")" || code=1
    in_lanes run_tuned_jobs "$(only "$crowded" | xargs | grep .; without "$computing|$patient|$crowded")" || code=1
    wait $background || code=1
    trap - EXIT
    [ $mode = quick ] || print_etcd_figures "$names" || code=1
fi

for job in $jobs; do
    [ -f "$TEST_RESULTS/$job.trx" ] || { echo "$job has no results"; code=1; }
done
report || code=1
echo "$([ $code -eq 0 ] && echo passed || echo FAILED) after $((SECONDS / 60)) min $((SECONDS % 60)) s. Logs are in tests/TestResults"
exit $code
