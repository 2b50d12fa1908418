#!/usr/bin/env bash
# Checks the protocol models exhaustively with SPIN, which it installs from Debian if it is missing. See README.md.
#   check.sh [SCENARIO]...    by default, all scenarios
# Exit codes: 0 all checks passed; 1 a check failed; 64 unknown scenario; 69 SPIN or gcc could not be installed.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=infra/functions.sh
source infra/functions.sh
# shellcheck source=/dev/null
source infra/local/packages.sh

export missing=69 # install_packages uses it.
readonly chosen=("$@")
for each in "$@"; do
    grep -qF "defined($each)" tests/models/*.pml || die 64 "no model has a scenario $each"
done

if ! command -v spin >/dev/null || ! command -v gcc >/dev/null || [ ! -e /usr/include/stdio.h ]; then
    install_packages spin gcc libc6-dev
fi

work=$(mktemp -d)
cp tests/models/*.pml "$work"
cd "$work"

fail() {
    cat output >&2
    die 1 "$*. The verifier and any counterexample are in $work"
}

is_chosen() { [ ${#chosen[@]} -eq 0 ] || is_one_of "$1" "${chosen[@]}"; }

states() { awk '/states, stored/ { print $1 }' output; }

# search SCENARIO MISTAKE OPTIMIZATION [SPIN_OPTION]...: searches $model, to at most $depth steps.
search() {
    rm -f pan pan.* ./*.trail
    spin "-D$1" "-DMISTAKE=$2" "${@:4}" -a "$model" >output 2>&1 || fail "$1: SPIN rejects the model"
    gcc "$3" -w -DSAFETY -DNOREDUCE -DNOFAIR -DNOCOMP -DPRINTF -DMEMLIM=2048 -o pan pan.c >output 2>&1 || fail "$1: gcc failed"
    ./pan -n -b "-m$depth" -w22 >output 2>&1 || fail "$1: the verifier failed"
}

# verify SCENARIO SITUATION...: the protocol is correct in every state, and each situation occurs.
verify() {
    is_chosen "$1" || return 0
    search "$1" None -O1
    ! grep -q 'assertion violated' output || fail "$1: a property is violated"
    if grep -qE 'not completed|too small|MEMLIM|out of memory' output || ! grep -q '^Full statespace search' output; then
        fail "$1: the search was not exhaustive"
    fi

    grep -q 'errors: 0$' output || fail "$1: the verifier reports an error"
    local situation
    for situation in "${@:2}"; do
        grep -qx "reached $situation" output || fail "$1: $situation is never reached"
    done
    echo "$1: correct in all $(states) states"
}

# refute SCENARIO MISTAKE PROPERTY: the mistake violates this property.
refute() {
    is_chosen "$1" || return 0
    local options=()
    [ "$3" != entryIsKept ] || options=(-DWITHOUT_READS)
    search "$1" "$2" -O0 "${options[@]}"
    grep -q "assertion violated $3" output || fail "$1: $2 does not violate $3"
    echo "$1: $2 violates $3, found after $(states) states"
}

model=followers.pml
depth=100000

verify STEADY follower-first offer-outlives-leader leader-loses-entry read-needs-offer leader-read immediate-read
refute STEADY RoundAtCommit readIsFresh
refute STEADY AnswerAtCommit readIsFresh
refute STEADY ReadJoinsQuestion readIsFresh
refute STEADY NumberRepeats readIsFresh
refute STEADY ServeBeforeCommit readIsFresh

verify ELECTION truncation offer-after-election offer-in-last-term read-at-deposed-leader leader-read immediate-read
refute ELECTION OfferBeforeFlush entryIsKept
refute ELECTION AnswerBeforeFlush entryIsKept
refute ELECTION NoTermCheck entryIsKept

verify TWO_ELECTIONS truncation offer-after-election offer-in-last-term read-needs-offer read-at-deposed-leader

verify THREE_ELECTIONS truncation offer-after-election offer-in-last-term
refute THREE_ELECTIONS OfferOfEarlierTerm entryIsKept

verify LEARNER change-complete offer-during-change read-needs-offer read-at-deposed-leader
refute LEARNER OfferToLearner entryIsKept
refute LEARNER AnswerToLearner readIsFresh

verify GROWTH change-complete offer-during-change read-needs-offer read-at-deposed-leader
refute GROWTH OfferToAnyVoter entryIsKept
refute GROWTH AnswerToAnyVoter readIsFresh

verify REPLACEMENT change-complete offer-during-change offer-after-change read-needs-offer read-at-deposed-leader
verify REMOVAL change-complete offer-during-change offer-after-change read-needs-offer read-at-deposed-leader

model=cached-reads.pml
depth=1000000
readonly always=(renewal renewal-waits empty-grant overtaken-reply reply-of-void-permit hit-by-slow-clock hit-while-write-waits
    release-within-permit expiry-with-entry)

verify CACHE_READERS "${always[@]}" both-readers-hit both-readers-revoked
refute CACHE_READERS PermitOutlastsLease hitIsCurrent
refute CACHE_READERS CountsFromReply hitIsCurrent
refute CACHE_READERS NoMargin hitIsCurrent
refute CACHE_READERS WriteDoesNotWait hitIsCurrent
refute CACHE_READERS IgnoresOpenRevocation hitIsCurrent
refute CACHE_READERS ReleaseDoesNotWait hitIsCurrent
refute CACHE_READERS ListedDuringWrite hitIsCurrent
refute CACHE_READERS OvertakenReplyIsKept hitIsCurrent
refute CACHE_READERS RenewalBypasses hitIsCurrent
refute CACHE_READERS EpochStays hitIsCurrent
refute CACHE_READERS OldAcknowledgement hitIsCurrent

verify CACHE_MESSAGES "${always[@]}" short-grant

verify CACHE_GRAINS "${always[@]}" two-revocations hit-in-next-epoch
refute CACHE_GRAINS GrantBypasses hitIsCurrent
refute CACHE_GRAINS ExtendsAtReply hitIsCurrent

verify CACHE_SUCCESSOR "${always[@]}" hit-from-successor
refute CACHE_SUCCESSOR KeyOmitsLease hitIsCurrent

verify CACHE_STOP "${always[@]}" returned-permit
refute CACHE_STOP DeactivationDoesNotWait hitIsCurrent
refute CACHE_STOP HitAfterReturn hitIsCurrent

rm -rf "$work"
