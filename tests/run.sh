#!/usr/bin/env bash
# Builds and runs the tests. tests/README.md explains the tiers.
#   tests/run.sh              the quick tier. Needs only the .NET SDK, and installs nothing
#   tests/run.sh --all        all tiers, analyzers and ShellCheck, as CI does. As root on Debian it installs the programs that tests need
#   tests/run.sh Raft Server  all tiers of the projects MultiDc.Raft.Tests and MultiDc.Server.Tests
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=tests/scripts/steps.sh
source tests/scripts/steps.sh

case ${1:-} in
    "") mode=quick names=$(projects_with_quick_tests) ;;
    --all) mode=all names=$(all_projects) ;;
    *) mode=named names=$(printf '%s\n' "$@") ;;
esac
[ $mode != all ] || [ $# -eq 1 ] || die 64 "--all takes no names"
for name in $names; do
    [ -d "tests/MultiDc.$name.Tests" ] || die 64 "there is no project '$name'. Give nothing, --all, or some of: $(all_projects | xargs)"
done
command -v dotnet >/dev/null || die 69 "dotnet is not on the PATH: install the .NET SDK that global.json names"

export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
unset MULTIDC_CONFIG MULTIDC_CONNECTION # no test may reach the caller's own system
# Tests start hundreds of silos that live for seconds. Profiling their code, collecting garbage beside them, mapping compiled code twice
# and spinning in idle threads only take processor time from the tests beside them.
export DOTNET_TieredPGO=0 DOTNET_gcConcurrent=0 DOTNET_EnableWriteXorExecute=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0

export TEST_RESULTS=$PWD/tests/TestResults
rm -rf "$TEST_RESULTS"
mkdir "$TEST_RESULTS"

# No compiler runs beside a test: first build, and make what tests would build themselves.
if [ $mode = all ]; then
    tests/scripts/install.sh &
    # CI maps the source paths in the output. No test may depend on them.
    build MultiDc.sln -p:ContinuousIntegrationBuild=true
    wait
    lint_scripts
else
    build "$(solution_of "$names")" -p:RunAnalyzers=false
fi
[ $mode = quick ] || in_lanes prepare "$names" || die 1 "no test was run, because a preparation failed"

only() { grep -xE "$1" <<<"$names" || true; }
without() { grep -vxE "$1" <<<"$names" || true; }

# These take all processors, so tests that wait for elections must not run beside them.
computing='Simulation|KnownBugs|Raft|Linearizability'
code=0
in_lanes run_quick "$(only "$computing")" || code=1
[ $mode = quick ] || in_lanes run_slow "$(only "$computing")" || code=1
in_lanes run_quick "$(without "$computing")" || code=1

# Upgrade and EndToEnd both start many processes. Side by side on two processors, their clients do not even connect in time.
for group in "$(only 'Server|EndToEnd')" "$(only Upgrade)" "$(without "$computing|Server|EndToEnd|Upgrade")"; do
    [ $mode = quick ] || in_lanes run_slow "$group" || code=1
done

for name in $names; do
    [ $mode = quick ] || [ "$(count_tests "$name")" -gt 0 ] || { echo "$name ran no test"; code=1; }
done
[ $mode = quick ] || print_etcd_figures "$names" || code=1
report || code=1
echo "$([ $code -eq 0 ] && echo passed || echo FAILED) after $((SECONDS / 60)) min $((SECONDS % 60)) s. Logs are in tests/TestResults"
exit $code
