#!/usr/bin/env bash
# Builds and runs the tests. tests/README.md explains the tiers and groups.
#   tests/run.sh               the quick tier, with fixed seeds. Needs only the .NET SDK, and installs nothing
#   tests/run.sh Raft Server   the quick and slow tiers of MultiDc.Raft.Tests and MultiDc.Server.Tests
# The following take their seeds from the commit hash. As root on Debian, they install what the tests need:
#   tests/run.sh --ci          the gate, then the groups in rotating order. No group starts after 55 minutes
#   tests/run.sh --gate        the linters, and all quick and slow tests that are in no group
#   tests/run.sh --group NAME  one group. More names may follow
#   tests/run.sh --all         the gate and all groups
#   tests/run.sh --long        only the long tier. Names of projects may follow
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=tests/scripts/steps.sh
source tests/scripts/steps.sh
# shellcheck source=tests/scripts/cleanup.sh
source tests/scripts/cleanup.sh

case ${1:-} in
    "") mode=quick ;;
    --ci | --gate | --group | --all | --long) mode=${1#--} && shift ;;
    -h | --help) sed -n '2,/^set /s/^# //p' tests/run.sh && exit ;;
    -*) die 64 "there is no option '$1'. See tests/run.sh --help" ;;
    *) mode=named ;;
esac

# A source archive has no commit hash.
commit=$(git rev-parse --verify --quiet HEAD 2>/dev/null) || commit=1
projects=$(all_projects)
parts=()
case $mode in
    ci | all | gate)
        [ $# -eq 0 ] || die 64 "--$mode takes no names"
        parts=(gate)
        [ "$mode" = gate ] || mapfile -t -O 1 parts < <(groups_of "$commit")
        ;;
    group)
        [ $# -gt 0 ] || die 64 "--group needs a name. The groups are: $(all_groups | xargs)"
        for name; do
            is_group "$name" || die 64 "there is no group '$name'. The groups are: $(all_groups | xargs)"
        done
        parts=("$@")
        ;;
    *)
        for name; do
            [ -d "tests/MultiDc.$name.Tests" ] || die 64 "there is no project '$name'. The projects are: $(xargs <<<"$projects")"
        done
        projects=${*:-$projects}
        parts=("$mode")
        ;;
esac

selected=$(for part in "${parts[@]}"; do jobs_of "$part" "$projects"; done | projects_of_jobs)
[ -n "$selected" ] || die 64 "there are no ${parts[*]} tests in: $(xargs <<<"$projects")"
command -v dotnet >/dev/null || die 69 "dotnet is not on the PATH: install the .NET SDK that global.json names"

is_one_of "$mode" quick named || export MULTIDC_FIRST_SEED=${MULTIDC_FIRST_SEED:-$(first_seed_of "$commit")}
[[ ${MULTIDC_FIRST_SEED:-0} =~ ^[0-9]{1,19}$ ]] || die 64 "MULTIDC_FIRST_SEED must be a whole number of at most 19 digits"
summary=("seeds: fixed")
[ -z "${MULTIDC_FIRST_SEED:-}" ] || summary=("seeds: MULTIDC_FIRST_SEED=$MULTIDC_FIRST_SEED")
echo "${summary[0]}"

export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
unset MULTIDC_CONFIG MULTIDC_CONNECTION # no test may reach the caller's own system
# Tests start hundreds of silos that live for seconds. Profiling their code, collecting garbage beside them, mapping compiled code twice
# and spinning in idle threads only take processor time from the tests beside them. Long tests keep the defaults that users have.
if [ "$mode" != long ]; then
    export DOTNET_gcConcurrent=0 DOTNET_EnableWriteXorExecute=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
    # shellcheck source=infra/local/runtime.sh
    source infra/local/runtime.sh
fi

# Some machines turn the compiler's server off. Then each project starts a compiler, and loads its analyzers and generators anew.
export UseSharedCompilation=true

export TEST_RESULTS=$PWD/tests/TestResults
clear_results
clean_up_on_exit

if [ "${parts[0]}" = gate ]; then
    tests/scripts/install.sh &
    installation=$!
    # CI maps the source paths in the output. No test may depend on them.
    build MultiDc.sln -p:ContinuousIntegrationBuild=true
    wait $installation
    lint_scripts
    lint_workflows
else
    is_one_of "$mode" quick named || tests/scripts/install.sh
    build "$(solution_of "$selected")" -p:RunAnalyzers=false
fi
summary+=("build: $(duration $SECONDS)")

# run_part PART: the gate, a group, or one of the modes quick, named and long.
run_part() {
    local jobs
    jobs=$(jobs_of "$1" "$projects")
    export TEST_PART=$1
    if is_one_of "$1" quick named long; then TEST_PART=; fi

    # No compiler runs beside a test, so first make what the tests would build themselves.
    [ "$1" = quick ] || prepare_projects "$(projects_of_jobs <<<"$jobs")" || return 1
    dotnet build-server shutdown --vbcscompiler >/dev/null || echo "the compiler's server did not stop"
    if [ "$1" = long ]; then
        TEST_LANES=1 in_lanes run_jobs "$jobs"
    else
        run_side_by_side "$jobs"
    fi
}

code=0
if is_one_of "$mode" quick named long; then
    run_part "$mode" || code=1
else
    run_parts "$mode" "${parts[@]}" || code=1
fi

report || code=1
printf '%s\n' "${summary[@]}" | tee "$TEST_RESULTS/summary.txt"
if [ $code -eq 0 ]; then
    echo "passed after $(duration $SECONDS). Logs are in tests/TestResults"
else
    keep_failure
    echo "FAILED after $(duration $SECONDS). Logs are in tests/TestResults/last-failure until another run fails"
fi
exit $code
