# shellcheck shell=bash
# The steps of tests/run.sh. A project's name is what stands between "MultiDc." and ".Tests". Lists have one name in each line.

die() {
    echo "tests/run.sh: $2" >&2
    exit "$1"
}

# The longest come first, so that the lanes end together.
all_projects() {
    printf '%s\n' Server EndToEnd Upgrade Simulation Host Storage tests/MultiDc.*.Tests/*.csproj | sed 's|^tests/MultiDc\.||; s|\.Tests/.*||' | awk '!seen[$0]++'
}

# A project that gives a slow tier to its whole assembly is not even built.
projects_with_quick_tests() {
    local name
    for name in $(all_projects); do
        grep -qsE 'AssemblyTrait\("Tier", "(cluster|system)"\)' "tests/MultiDc.$name.Tests/TestAssembly.cs" || echo "$name"
    done
}

# solution_of NAMES: writes a solution filter, and prints its path.
solution_of() {
    local projects
    projects=$(awk '{ printf "%s\"tests/MultiDc.%s.Tests/MultiDc.%s.Tests.csproj\"", (NR > 1 ? ", " : ""), $0, $0 }' <<<"$1")
    echo "{ \"solution\": { \"path\": \"../../MultiDc.sln\", \"projects\": [ $projects ] } }" >"$TEST_RESULTS/tests.slnf"
    echo "$TEST_RESULTS/tests.slnf"
}

build() {
    local began=$SECONDS
    echo "building, which takes some minutes the first time"
    dotnet build "$@" --configuration Release --verbosity quiet --nologo -clp:NoSummary -p:RestoreLockedMode=true
    echo "built in $((SECONDS - began)) s"
}

# Scripts of release 0.2.0 are older than this check.
lint_scripts() {
    local scripts
    if command -v shellcheck >/dev/null && scripts=$(git diff --name-only --diff-filter=A 23f2010 -- '*.sh' 2>/dev/null); then
        xargs shellcheck --external-sources tests/run.sh <<<"$scripts"
    else
        echo "skipped: without shellcheck and the repository's history, the scripts are not checked"
    fi
}

# in_lanes STEP NAMES: does a step for each project, two at a time. Fails at the end if one of them has failed.
in_lanes() {
    # shellcheck disable=SC2016 # the inner shell expands it
    [ -z "$2" ] || xargs -n 1 -P "${TEST_LANES:-2}" bash -c 'source tests/scripts/steps.sh; "$0" "$1" || exit 1' "$1" <<<"$2"
}

# A project's prepare.sh builds what its slow tests need besides the solution.
prepare() {
    local script=tests/MultiDc.$1.Tests/prepare.sh log=$TEST_RESULTS/$1.prepare.log
    [ -f "$script" ] || return 0
    bash "$script" >"$log" 2>&1 || { echo "$script failed:"; cat "$log"; return 1; }
    echo "prepared $1 in $SECONDS s"
}

# Quick tests compute, so more threads than processors would only starve the few silos among them.
run_quick() { run_tests "$1" quick 'Tier!=cluster&Tier!=system' xUnit.MaxParallelThreads=1x; }

run_slow() { run_tests "$1" slow 'Tier=cluster|Tier=system'; }

# run_tests NAME PART FILTER [SETTING]. A test that hangs is named and fails.
run_tests() {
    local job=$1.$2 outcome=passed count
    dotnet test "tests/MultiDc.$1.Tests/bin/Release/net10.0/MultiDc.$1.Tests.dll" --filter "$3" --results-directory "$TEST_RESULTS" \
        --logger "console;verbosity=minimal" --logger "trx;LogFileName=$job.trx" --blame-hang-timeout 20min --blame-hang-dump-type none \
        ${4:+-- "$4"} >"$TEST_RESULTS/$job.log" 2>&1 || outcome=FAILED
    [ $outcome = passed ] || mv "$TEST_RESULTS/$job.log" "$TEST_RESULTS/$job.failed.log"
    count=$(count_tests "$1" "$2")
    [ "$outcome $count" = "passed 0" ] || printf '%-20s %-5s %5d tests %5d s  %s\n' "$1" "$2" "$count" $SECONDS $outcome
    [ $outcome = passed ]
}

# count_tests NAME [PART]
count_tests() {
    local part
    for part in ${2:-quick slow}; do cat "$TEST_RESULTS/$1.$part.trx" 2>/dev/null || true; done | grep -c '<UnitTestResult ' || true
}

# print_etcd_figures NAMES: how far our Raft agrees with the cases of etcd's library.
print_etcd_figures() { ! grep -qx Raft <<<"$1" || dotnet tests/MultiDc.Raft.Tests/bin/Release/net10.0/MultiDc.Raft.Tests.dll; }

# Failures come last, because who reads a long log reads its end.
report() {
    local log
    for log in "$TEST_RESULTS"/*.failed.log; do
        [ ! -f "$log" ] || { echo "== ${log##*/}"; cat "$log"; }
    done
    awk -f tests/scripts/report.awk "$TEST_RESULTS"/*.trx
}
