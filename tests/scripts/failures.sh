# shellcheck shell=bash
# Remembers failed tests for tests/run.sh --failed. Each failed job leaves a record in the folder $TEST_FAILURES as soon as it ends, so
# the record also survives Ctrl-C. Its four lines are the job, TEST_PART, MULTIDC_FIRST_SEED and a filter for the failed tests.

# record_of JOB. A run with another seed or filter has another record, because it does not show that the failure is fixed.
record_of() { echo "${TEST_RECORD:-$1-$(cksum <<<"${TEST_PART:-} ${MULTIDC_FIRST_SEED:-} ${TEST_FILTER:-}" | cut -d ' ' -f 1)}"; }

# remember_failure JOB TRX. If the results do not name all that failed, everything that the job had selected runs again.
remember_failure() {
    local filter=
    [ ! -f "$2" ] || filter=$(awk -f tests/scripts/failed-tests.awk "$2")
    mkdir -p "$TEST_FAILURES"
    printf '%s\n' "$1" "${TEST_PART:-}" "${MULTIDC_FIRST_SEED:-}" "${filter:-${TEST_FILTER:-}}" >"$TEST_FAILURES/$(record_of "$1")"
}

forget_failure() { rm -f "$TEST_FAILURES/$(record_of "$1")"; }

# A record can be left from a branch that has other projects.
failure_records() {
    local record name
    for record in "$TEST_FAILURES"/*; do
        [ -f "$record" ] || continue
        name=${record##*/}
        if compgen -G "tests/MultiDc.${name%.*}.Tests/*.csproj" >/dev/null; then echo "$name"; fi
    done
}

failed_jobs() { failure_records | sed 's/-[0-9]*$//'; }

rerun_failures() {
    local record code=0
    for record in $(failure_records); do (rerun "$record") || code=1; done
    return $code
}

# rerun RECORD changes the environment, so call it in a subshell.
rerun() {
    local job matching
    export TEST_RECORD=$1 TEST_PART MULTIDC_FIRST_SEED TEST_FILTER
    { read -r job && read -r TEST_PART && read -r MULTIDC_FIRST_SEED && read -r TEST_FILTER; } <"$TEST_FAILURES/$1"
    [ -n "$MULTIDC_FIRST_SEED" ] || unset MULTIDC_FIRST_SEED
    echo "== $job, $(describe_seeds)"

    matching=$(matching_jobs "$job") || return 1
    if [ -z "$matching" ]; then
        echo "these tests have been renamed, moved or deleted, so --failed will not try them again: $TEST_FILTER"
        forget_failure "$job"
        return 1
    fi

    [[ $job == *.long ]] || tune_runtime
    prepare_and_run "$job"
}
