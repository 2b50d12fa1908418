#!/usr/bin/env bash
# Builds and runs the tests. tests/README.md explains the tiers and groups.
#   tests/run.sh               the quick tier, with fixed seeds. Needs only the .NET SDK, and installs nothing
#   tests/run.sh Raft Server   the quick and slow tiers of MultiDc.Raft.Tests and MultiDc.Server.Tests
#   tests/run.sh --checks      only the cheap checks, such as golden files, layers and links. Names of projects may follow
#   tests/run.sh --failed      the tests that failed in earlier runs, with the seeds of those runs
#   tests/run.sh --filter EXPRESSION
#                              the quick and slow tests that match a filter of "dotnet test", such as LeaseTests.
#                              It can be combined with names of projects, --checks, --group and --long
# The following take their seeds from the commit hash. As root on Debian, they install what the tests need:
#   tests/run.sh --ci          the gate, then the groups in rotating order. No group starts after 33 minutes
#   tests/run.sh --gate        the linters, the checks, and then all quick and slow tests that are in no group
#   tests/run.sh --group NAME  one group. More names may follow
#   tests/run.sh --all         the gate and all groups
#   tests/run.sh --long        only the long tier. Names of projects may follow
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=tests/scripts/steps.sh
source tests/scripts/steps.sh
# shellcheck source=tests/scripts/cleanup.sh
source tests/scripts/cleanup.sh

export TEST_RESULTS=$PWD/tests/TestResults TEST_FAILURES=$PWD/tests/TestResults/failed TEST_FILTER=
mode=
names=()
while [ $# -gt 0 ]; do
    case $1 in
        --ci | --gate | --group | --all | --long | --checks | --failed)
            [ -z "$mode" ] || die 64 "$1 cannot be combined with --$mode"
            mode=${1#--}
            ;;
        --filter)
            [[ ${2:-} == *[![:space:]]* && $2 != -* ]] || die 64 "--filter needs an expression, such as LeaseTests"
            [ -z "$TEST_FILTER" ] || die 64 "--filter can be given only once. Combine expressions with | or &"
            TEST_FILTER=${2//$'\n'/ }
            shift
            ;;
        -h | --help) sed -n '2,/^set /s/^# //p' tests/run.sh && exit ;;
        -*) die 64 "there is no option '$1'. See tests/run.sh --help" ;;
        *) names+=("$1") ;;
    esac
    shift
done
set -- "${names[@]}"
if [ $# -gt 0 ] || [ -n "$TEST_FILTER" ]; then mode=${mode:-named}; fi
mode=${mode:-quick}
if [ -n "$TEST_FILTER" ] && is_one_of "$mode" ci gate all failed; then die 64 "--filter cannot be combined with --$mode"; fi

# A source archive has no commit hash.
commit=$(git rev-parse --verify --quiet HEAD 2>/dev/null) || commit=1
projects=$(all_projects)
parts=()
case $mode in
    ci | all | gate)
        [ $# -eq 0 ] || die 64 "--$mode takes no names"
        parts=(checks gate)
        [ "$mode" = gate ] || mapfile -t -O 2 parts < <(groups_of "$commit")
        ;;
    failed)
        [ $# -eq 0 ] || die 64 "--failed takes no names"
        [ -n "$(failed_jobs)" ] || { echo "there are no failed tests to run again" && exit; }
        parts=(failed)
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
require_dotnet

is_one_of "$mode" quick named checks failed || export MULTIDC_FIRST_SEED=${MULTIDC_FIRST_SEED:-$(first_seed_of "$commit")}
[[ ${MULTIDC_FIRST_SEED:-0} =~ ^[0-9]{1,19}$ ]] || die 64 "MULTIDC_FIRST_SEED must be a whole number of at most 19 digits"
summary=("$(describe_seeds)")
[ "$mode" != failed ] || summary=("seeds: those of the failed runs")
echo "${summary[0]}"

set_up_environment
is_one_of "$mode" long failed || tune_runtime
clear_results
clean_up_on_exit

if is_one_of gate "${parts[@]}"; then
    tests/scripts/install.sh &
    installation=$!
    build MultiDc.sln
    wait $installation
    lint_scripts
    lint_workflows
else
    if is_one_of "$mode" group long; then tests/scripts/install.sh; fi
    build "$(solution_of "$selected")" -p:RunAnalyzers=false
fi
summary+=("build: $(duration $SECONDS)")

# run_part PART: the checks, the gate, a group, or one of the modes quick, named and long.
run_part() {
    local jobs
    export TEST_PART=$1
    if is_one_of "$1" quick named long; then TEST_PART=; fi
    jobs=$(matching_jobs "$(jobs_of "$1" "$projects")") || return 1
    [ -z "$jobs" ] || prepare_and_run "$jobs"
}

code=0
case $mode in
    quick | named | long) run_part "$mode" || code=1 ;;
    failed) rerun_failures || code=1 ;;
    *) run_parts "$mode" "${parts[@]}" || code=1 ;;
esac

# A mistyped filter must not replace the logs of the last failure.
if [ -n "$TEST_FILTER" ] && ! compgen -G "$TEST_RESULTS/*.log" >/dev/null; then
    [ $code -eq 0 ] || exit $code
    die 64 "no test matches the filter '$TEST_FILTER'. Tests of the long tier also need --long"
fi

report || code=1
printf '%s\n' "${summary[@]}" | tee "$TEST_RESULTS/summary.txt"
if [ $code -eq 0 ]; then
    echo "passed after $(duration $SECONDS). Logs are in tests/TestResults"
else
    keep_failure
    [ -z "$(failed_jobs)" ] || echo "to run only the failed tests again: tests/run.sh --failed"
    echo "FAILED after $(duration $SECONDS). Logs are in tests/TestResults/last-failure until another run fails"
fi
exit $code
