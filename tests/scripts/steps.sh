# shellcheck shell=bash
# The steps of tests/run.sh. A project's name is what stands between "MultiDc." and ".Tests". Lists have one name in each line.

# shellcheck source=infra/functions.sh
source infra/functions.sh
# shellcheck source=tests/scripts/schedule.sh
source tests/scripts/schedule.sh
# shellcheck source=tests/scripts/failures.sh
source tests/scripts/failures.sh

# The longest come first, so that the lanes end together.
all_projects() {
    printf '%s\n' EndToEnd Upgrade Server Simulation KnownBugs Host Storage.Postgres Storage ConsulClients Consul Registers \
        tests/MultiDc.*.Tests/*.csproj | sed 's|^tests/MultiDc\.||; s|\.Tests/.*||' | awk '!seen[$0]++'
}

# These only compute, and have no time limits. They get the processor time that the others leave.
patient='Simulation|Raft'
# These take all processors, so tests that wait for elections must not run beside them.
computing='KnownBugs|Linearizability'
# These start many processes. Side by side on two processors, their clients do not even connect in time. So they share a lane.
crowded='EndToEnd|Upgrade'

require_dotnet() { command -v dotnet >/dev/null || die 69 "dotnet is not on the PATH: install the .NET SDK that global.json names"; }

set_up_environment() {
    export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
    export DOTNET_CLI_UI_LANGUAGE=en # these scripts read the messages of the test runner
    unset MULTIDC_CONFIG MULTIDC_CONNECTION # no test may reach the caller's own system
    unset TEST_PART TEST_RECORD # the tests of these scripts inherit them
    # Some machines turn the compiler's server off. Then each project starts a compiler, and loads its analyzers and generators anew.
    export UseSharedCompilation=true
}

# Tests start hundreds of silos that live for seconds. Profiling their code, collecting garbage beside them, mapping compiled code twice
# and spinning in idle threads only take processor time from the tests beside them. Long tests keep the defaults that users have.
tune_runtime() {
    export DOTNET_gcConcurrent=0 DOTNET_EnableWriteXorExecute=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
    # shellcheck source=infra/local/runtime.sh
    source infra/local/runtime.sh
}

is_ci() { [ "${CI:-}" = true ]; }

is_group() { grep -qxF -- "$1" tests/scripts/groups.txt; }

is_all_slow() { grep -qsE 'AssemblyTrait\("Tier", "(cluster|system)"\)' "tests/MultiDc.$1.Tests/TestAssembly.cs"; }

is_all_in_a_group() { grep -qsF 'AssemblyTrait("Group",' "tests/MultiDc.$1.Tests/TestAssembly.cs"; }

# has_trait NAME TRAIT VALUES
has_trait() { grep -rqE --include='*.cs' --exclude-dir={bin,obj,node_modules} "Trait\(\"$2\", \"($3)\"\)" "tests/MultiDc.$1.Tests"; }

# jobs_of PART NAMES. A job, such as Server.slow or EndToEnd.load, is one process of tests.
jobs_of() {
    local name
    [ "$1" != failed ] || { failed_jobs && return; }
    for name in $2; do
        case $1 in
            quick) is_all_slow "$name" || echo "$name.quick" ;;
            long) ! has_trait "$name" Tier long || echo "$name.long" ;;
            checks) ! has_trait "$name" Check true || echo "$name.checks" ;;
            orleans) ! has_trait "$name" Orleans internals || echo "$name.orleans" ;;
            named) quick_and_slow_jobs "$name" ;;
            gate) is_all_in_a_group "$name" || quick_and_slow_jobs "$name" ;;
            *) ! has_trait "$name" Group "$1" || echo "$name.$1" ;;
        esac
    done | awk '!seen[$0]++'
}

# Quick tests compute, so they get no process with tests that wait.
quick_and_slow_jobs() {
    if [[ $1 =~ ^($patient|$computing)$ ]] || is_all_slow "$1" || ! has_trait "$1" Tier 'cluster|system'; then
        echo "$1.all"
    else
        printf '%s\n' "$1.slow" "$1.quick"
    fi
}

projects_of_jobs() { awk '{ sub(/\.[a-z]+$/, "") } !seen[$0]++'; }

# solution_of NAMES: writes a solution filter, and prints its path.
solution_of() {
    local projects file=tests/TestResults/tests.slnf
    mkdir -p "${file%/*}"
    projects=$(awk '{ printf "%s\"tests/MultiDc.%s.Tests/MultiDc.%s.Tests.csproj\"", (NR > 1 ? ", " : ""), $0, $0 }' <<<"$1")
    echo "{ \"solution\": { \"path\": \"../../MultiDc.sln\", \"projects\": [ $projects ] } }" >"$file"
    echo "$file"
}

build() {
    local began=$SECONDS
    echo "building, which takes some minutes the first time"
    # The compiler allocates much, and gains from seldom collections.
    DOTNET_GCgen0size=0x10000000 dotnet build "$@" --configuration Release --verbosity quiet --nologo -clp:NoSummary -p:RestoreLockedMode=true
    echo "built in $((SECONDS - began)) s"
}

# Only the scripts that were added after this commit are checked.
lint_scripts() {
    local scripts
    if command -v shellcheck >/dev/null && scripts=$(git diff --name-only --diff-filter=A 23f2010 -- '*.sh' 2>/dev/null); then
        xargs shellcheck --external-sources tests/run.sh <<<"$scripts"
    else
        echo "skipped: without shellcheck and the repository's history, the scripts are not checked"
        ! is_ci || die 1 "CI may not skip that"
    fi
}

lint_workflows() {
    local code=0
    tests/scripts/lint-workflows.sh || code=$?
    [ $code -eq 69 ] || return $code
    echo "skipped: without actionlint, the workflows are not checked"
    ! is_ci || die 1 "CI may not skip that"
}

# in_lanes STEP LINES: does a step for each line, two at a time. Fails at the end if one of them has failed.
in_lanes() {
    # shellcheck disable=SC2016 # the inner shell expands it
    [ -z "$2" ] || xargs -L 1 -P "${TEST_LANES:-2}" bash -c 'source tests/scripts/steps.sh; "$0" "$@" || exit 1' "$1" <<<"$2"
}

# matching_jobs JOBS: those with a test that TEST_FILTER selects. The others need no preparation, which can take minutes.
matching_jobs() {
    if [ -n "${TEST_FILTER:-}" ]; then in_lanes print_if_matching "$1"; else echo "$1"; fi
}

print_if_matching() {
    local tests
    # The runner can succeed although it could not parse the filter or load the tests.
    if ! tests=$(dotnet test "$(assembly_of "$1")" --list-tests --filter "$(filter_of "$1")" 2>&1) ||
        grep -qE '^[^ ].*(exception occurred|Exception discovering)' <<<"$tests"; then
        say "the tests of $1 could not be selected:"$'\n'"$(grep -v '^    ' <<<"$tests")"
        return 1
    fi
    if grep -q '^    ' <<<"$tests"; then echo "$1"; fi
}

# prepare_and_run JOBS, which belong to one part.
prepare_and_run() {
    local slow
    if [[ $1 == *.checks ]]; then
        in_lanes run_jobs "$1"
        return
    fi

    # No compiler runs beside a test, so first make what the tests would build themselves.
    slow=$(sed '/\.quick$/d' <<<"$1" | projects_of_jobs)
    [ -z "$slow" ] || prepare_projects "$slow" || return 1
    dotnet build-server shutdown --vbcscompiler >/dev/null || echo "the compiler's server did not stop"
    if [[ $1 == *.long ]]; then
        TEST_LANES=1 in_lanes run_jobs "$1"
    else
        run_side_by_side "$1"
    fi
}

# prepare_projects NAMES
prepare_projects() {
    in_lanes prepare "$1" || { echo "these tests did not run, because a preparation failed"; return 1; }
    precompile "$1"
}

# A project's prepare.sh builds what its slow tests need besides the solution. TEST_PART is "gate", a group, or empty for all tests.
prepare() {
    local script=tests/MultiDc.$1.Tests/prepare.sh log=$TEST_RESULTS/$1.prepare.log
    [ -f "$script" ] || return 0
    bash "$script" >"$log" 2>&1 || { echo "$script failed:"; cat "$log"; return 1; }
    echo "prepared $1 in $SECONDS s"
}

# precompile NAMES: their tests, and the programs that tests start.
precompile() {
    local began=$SECONDS name folder folders=() log=$TEST_RESULTS/precompile.log
    for name in $1; do folders+=("tests/MultiDc.$name.Tests/bin/Release/net11.0"); done
    for folder in {src/MultiDc.Host,src/samples/*,infra/wan}/bin/Release/net11.0 \
        tests/MultiDc.{Bank,Upgrade.Client,Upgrade.Frozen,EndToEnd.Application}/bin/Release/net11.0; do
        [ ! -d "$folder" ] || folders+=("$folder")
    done
    tests/scripts/precompile.sh "${folders[@]}" >"$log" 2>&1 || { cat "$log"; return 1; }
    echo "precompiled in $((SECONDS - began)) s"
}

# run_side_by_side JOBS
run_side_by_side() {
    local jobs=$1 background code=0
    only() { grep -E "^($1)\." <<<"$jobs" || true; }
    without() { grep -vE "^($1)\." <<<"$jobs" || true; }

    TEST_LANES=1 in_lanes run_when_idle "$(only "$patient")" &
    background=$!
    in_lanes run_jobs "$(only "$computing")" || code=1
    in_lanes run_tuned_jobs "$(only "$crowded" | xargs | grep .; without "$computing|$patient|$crowded")" || code=1
    wait $background || code=1
    [ -n "${TEST_FILTER:-}" ] || print_etcd_figures "$jobs" || code=1
    return $code
}

# run_jobs JOB...: one after the other.
run_jobs() {
    local job code=0
    for job; do run_job "$job" || code=1; done
    return $code
}

# run_tuned_jobs JOB...
# .NET counts a method's calls before it optimizes it. That takes a quarter of the time of a precompiled silo under a light load.
# Its variables are hexadecimal.
run_tuned_jobs() {
    case $1 in
        # Their processes end before the optimized code has paid for that. So they never count.
        EndToEnd.* | Upgrade.* | ConsulClients.* | Host.slow) export DOTNET_TC_CallCountingDelayMs=1000000 ;;
        # By default .NET does not count while new methods keep appearing, and in tests they always do.
        Server.slow | Server.faults) export DOTNET_TC_CallCountingDelayMs=0 DOTNET_TC_CallCountThreshold=800 ;;
        *) export DOTNET_TC_CallCountingDelayMs=0 DOTNET_TC_CallCountThreshold=4000 ;;
    esac
    run_jobs "$@"
}

# run_when_idle JOB: with the least priority, so one test may take as long as all other jobs.
run_when_idle() {
    export DOTNET_TC_CallCountingDelayMs=0
    # All tiers together run the same code for so long that profiling it pays.
    [[ $1 != *.all ]] || export DOTNET_TieredPGO=1
    # shellcheck disable=SC2016 # the inner shell expands it
    nice -n 19 bash -c 'source tests/scripts/steps.sh; run_job "$0" 60min' "$1"
}

assembly_of() { echo "tests/MultiDc.${1%.*}.Tests/bin/Release/net11.0/MultiDc.${1%.*}.Tests.dll"; }

# filter_of JOB
filter_of() {
    local filter
    case ${1##*.} in
        quick) filter='Tier!=cluster&Tier!=system&Tier!=long' ;;
        slow) filter='(Tier=cluster|Tier=system)&Tier!=long' ;;
        all) filter='Tier!=long' ;;
        long) filter='Tier=long' ;;
        checks) filter='Check=true&Tier!=long' ;;
        orleans) filter='Orleans=internals&Tier!=long' ;;
        *) filter="Group=${1##*.}&Tier!=long" ;;
    esac
    [ "${TEST_PART:-}" != gate ] || filter+='&Check!=true'$(all_groups | xargs printf '&Group!=%s')
    [ -z "${TEST_FILTER:-}" ] || filter+="&($TEST_FILTER)"
    echo "$filter"
}

# run_job JOB [HANG]
# A test that hangs is named and fails. The processor time lacks processes that leave their parent, such as those of local.sh.
run_job() {
    local output=$TEST_RESULTS/${TEST_RECORD:-$1} outcome=passed hang=${2:-20min} settings=() count
    local times TIMEFORMAT='%0R %0U %0S' wall user system
    case ${1##*.} in
        # More threads than processors would only starve the few silos among the quick tests.
        quick | checks | orleans) settings=(-- xUnit.MaxParallelThreads=1x) ;;
        long) hang=4h ;;
    esac
    trap 'exit 130' INT # a job that Ctrl-C ends has not failed
    times=$({ time dotnet test "$(assembly_of "$1")" --filter "$(filter_of "$1")" \
        --results-directory "$TEST_RESULTS" --logger "console;verbosity=minimal" --logger "trx;LogFileName=${output##*/}.trx" \
        --blame-hang-timeout "$hang" --blame-hang-dump-type none "${settings[@]}" >"$output.log" 2>&1; } 2>&1) || outcome=FAILED
    count=$(grep -sc '<UnitTestResult ' "$output.trx") || outcome='FAILED: it ran no test'
    read -r wall user system <<<"${times##*$'\n'}"
    printf '%-28s %5d tests %5d s, processor %4d s  %s\n' "$1" "${count:-0}" "$wall" $((user + system)) "$outcome"
    echo "$1 ${count:-0} $wall $((user + system))" >>"$TEST_RESULTS/times.txt"
    if [ "$outcome" = passed ]; then
        forget_failure "$1"
        return
    fi

    remember_failure "$1" "$output.trx"
    mv "$output.log" "$output.failed.log"
    cat "$output.failed.log"
    return 1
}

# print_etcd_figures JOBS: how far our Raft agrees with the cases of etcd's library.
print_etcd_figures() { ! grep -qxF Raft.all <<<"$1" || dotnet tests/MultiDc.Raft.Tests/bin/Release/net11.0/MultiDc.Raft.Tests.dll; }

# The logs of a failed run outlive later runs, because a rare failure may not happen again.
clear_results() {
    mkdir -p "$TEST_RESULTS"
    find "$TEST_RESULTS" -mindepth 1 -maxdepth 1 ! -name last-failure ! -name failed -exec rm -rf {} +
}

keep_failure() {
    rm -rf "$TEST_RESULTS/last-failure"
    mkdir "$TEST_RESULTS/last-failure"
    find "$TEST_RESULTS" -maxdepth 1 -type f -exec cp {} "$TEST_RESULTS/last-failure" \;
}

# The longest job comes first. Jobs run side by side, so their elapsed times add up to more than that of the run.
print_job_times() {
    printf '%-32s %6s %11s %13s\n' job tests 'elapsed (s)' 'processor (s)'
    sort -k 3,3nr "$TEST_RESULTS/times.txt" | awk '{ printf "%-32s %6d %11d %13d\n", $1, $2, $3, $4 }'
}

# CI may keep only the end of the output, so there the logs of failed jobs are printed again.
report() {
    local log
    for log in "$TEST_RESULTS"/*.failed.log; do
        [ -f "$log" ] || continue
        echo "log of a failed job: ${log##*/}"
        if is_ci; then cat "$log"; fi
    done
    compgen -G "$TEST_RESULTS/*.trx" >/dev/null || { echo "no test has run"; return 1; }
    print_job_times
    awk -v allowedSkips="$(! is_ci || echo tests/scripts/allowed-skips.txt)" -f tests/scripts/report.awk "$TEST_RESULTS"/*.trx
}
