# shellcheck shell=bash
# Decides which seeds and groups a run uses. Both follow from the commit hash, so that a failed run can be repeated.

# CI should end within 45 minutes, and a group takes about eight.
readonly ci_start_limit_minutes=33

all_groups() { cat tests/scripts/groups.txt; }

# first_seed_of COMMIT. A run uses fewer than 10,000 consecutive seeds.
first_seed_of() { echo $((16#${1:0:10} * 10000)); }

describe_seeds() {
    if [ -n "${MULTIDC_FIRST_SEED:-}" ]; then echo "seeds: MULTIDC_FIRST_SEED=$MULTIDC_FIRST_SEED"; else echo "seeds: fixed"; fi
}

# groups_of COMMIT: all groups, rotated so that each one comes first for some commits.
groups_of() {
    local groups first
    mapfile -t groups < <(all_groups)
    first=$((16#${1:0:10} % ${#groups[@]}))
    printf '%s\n' "${groups[@]:first}" "${groups[@]:0:first}"
}

duration() { echo "$(($1 / 60)) min $(($1 % 60)) s"; }

# run_parts MODE PART...: calls run_part for each one, and adds a line about it to the array "summary".
# Only a failure of the checks stops the run.
run_parts() {
    local part began outcome command code=0
    for part in "${@:2}"; do
        command="tests/run.sh --group $part"
        if is_one_of "$part" checks gate; then
            command="tests/run.sh --$part"
        elif [ "$1" = ci ] && [ $SECONDS -ge $((ci_start_limit_minutes * 60)) ]; then
            summary+=("$part: left out, because no group starts after $ci_start_limit_minutes minutes. To run it: $command")
            continue
        fi

        echo "== $part"
        began=$SECONDS
        if run_part "$part"; then
            outcome="passed in $(duration $((SECONDS - began)))"
        else
            outcome="FAILED after $(duration $((SECONDS - began))). To run it again: $command"
            code=1
        fi
        summary+=("$part: $outcome")
        if [ "$part" = checks ] && [ $code -ne 0 ] && [ $# -gt 2 ]; then
            summary+=("left out, because the checks failed: ${*:3}")
            break
        fi
    done
    return $code
}
