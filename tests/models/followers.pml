/* Raft in which followers acknowledge writes and serve reads. README.md explains the abstractions. */
#include "state.pml"

mtype = {
    None, OfferBeforeFlush, AnswerBeforeFlush, NoTermCheck, OfferOfEarlierTerm, OfferToLearner, OfferToAnyVoter,
    AnswerToLearner, AnswerToAnyVoter, RoundAtCommit, AnswerAtCommit, ReadJoinsQuestion, NumberRepeats, ServeBeforeCommit
};
#ifndef MISTAKE
#define MISTAKE None
#endif
#ifdef WITHOUT_READS
#undef READERS
#define READERS 0
#endif
#define Planted(mistake) (MISTAKE == mistake)

/* As seen by the replica that takes a step. */
#define me replica[self]
#define ours sent[me.term]
#define IsTermCommitted (TermAt(me.log, ours.committed) == me.term)
#define IsConfigurationCommitted (Configuration(me.log >> 4 * ours.committed) == 0)
#define IsSettled (IsTermCommitted && IsConfigurationCommitted && !IsJoint(Configuration(me.log)))
#define IsVoter(n) Has(Voters(Configuration(me.log)), n)
#define IsQuorumWith(n) IsQuorum(1 << self | 1 << n, Configuration(me.log))
#define Rank(n) (8 * TermAt(replica[n].log, replica[n].last) + replica[n].last)

/* The properties. The variables give their names to the failed assertions. */
hidden byte entryIsKept, readIsFresh;
#define CheckKept(condition) entryIsKept = (condition); assert(entryIsKept)
#define CheckFresh(condition) readIsFresh = (condition); assert(readIsFresh)

/* Commits, applies and acknowledges. Leaders of later terms may exist already, and must have the entries. */
inline Commit(upTo) {
    CheckKept(Agree(me.log, history, Min(upTo, historyLength)));
    for (k : me.term + 1 .. newestTerm) { CheckKept(Agree(me.log, sent[k].entries, upTo)) }
    if :: upTo > historyLength -> history = Prefix(me.log, upTo); historyLength = upTo :: else fi;
    me.commit = (DETAILED -> Max(me.commit, upTo) : 0)
}

/* ---- Raft ---- */

inline EndRead() {
    query.phase = 0; query.reader = 0; query.askedIn = 0; query.mustSee = 0; query.readIndex = 0; query.confirmedBy = 0
}

inline Flush(n, upTo) {
    replica[n].durable = upTo;
    replica[n].disk = Prefix(replica[n].log, replica[n].durable);
    for (m : 0 .. REPLICAS - 1) {
        if
        :: replica[m].leads && replica[m].term == replica[n].term && TermAt(replica[n].log, replica[n].durable) == replica[n].term ->
            sent[replica[n].term].accepted[n] = replica[n].durable
        :: else
        fi
    }
}

inline FlushIfQuick() { if :: !Has(SLOW_DISKS, self) -> Flush(self, me.last) :: else fi }

inline StepDown(n) {
    if
    :: replica[n].leads ->
        replica[n].leads = false;
        sent[replica[n].term].highestOffer = 0;
        for (m : 0 .. REPLICAS - 1) { sent[replica[n].term].accepted[m] = 0 }
        if :: query.phase != Answered && query.askedIn == replica[n].term -> EndRead() :: else fi
    :: else
    fi
}

/* Forgets the offers that the replica will ignore from now on, so that equivalent states are equal. */
inline EnterTerm(n, newer) {
    StepDown(n);
    replica[n].term = newer;
    for (m : 1 .. newer - 1) { sent[m].offered[n] = 0 }
}

/* The entry is sent at once, before the leader's flush. */
inline Propose(kind) {
    me.log = me.log | (me.term + kind) << 4 * me.last;
    me.last++;
    ours.entries = me.log;
    ours.length = me.last;
    FlushIfQuick()
}

/* Takes the first entry that is missing or in conflict. */
inline Append() {
    k = 1;
    do :: Agree(me.log, ours.entries, k) -> k++ :: else -> break od;
    CheckKept(k > me.commit);
    Reach(0, "reached truncation\n", k <= me.durable);
    me.log = Prefix(ours.entries, k);
    me.last = k;
    me.durable = Min(me.durable, k - 1);
    FlushIfQuick()
}

/* Committed entries are offered to everybody at once. */
inline CommitAsLeader(upTo) {
    holders = 0;
    for (k : 0 .. REPLICAS - 1) { holders = holders | (ours.accepted[k] >= upTo) << k }
    if
    :: TermAt(me.log, upTo) == me.term && IsQuorum(holders, Configuration(me.log)) ->
        Commit(upTo);
        ours.committed = upTo;
        for (k : 0 .. REPLICAS - 1) { SendOffer(k, upTo) }
        Reach(1, "reached change-complete\n", CHANGES > 0 && Configuration(Prefix(me.log, upTo)) == CHANGES)
    :: else
    fi
}

/* A vote is flushed together with the voter's log. */
inline Elect(voters) {
    holders = 0;
    for (k : 0 .. REPLICAS - 1) { holders = holders | (Rank(k) > Rank(self)) << k }
    if
    :: Has(voters, self) && (voters & holders) == 0 && IsQuorum(voters, Configuration(me.log)) ->
        CheckKept(Agree(me.log, history, historyLength));
        newestTerm++;
        for (k : 0 .. REPLICAS - 1) {
            if :: Has(voters, k) -> EnterTerm(k, newestTerm); Flush(k, replica[k].last) :: else fi
        }
        me.leads = true;
        Propose(0)
    :: else
    fi
}

#define HasVolatileState (me.leads || me.log != me.disk || me.commit > 0 || query.phase && query.reader == self)

inline CrashAndRestart() {
    Reach(2, "reached leader-loses-entry\n", me.leads && me.durable < me.last);
    StepDown(self);
    me.log = me.disk;
    me.last = 0;
    do :: (me.log >> 4 * me.last) != 0 -> me.last++ :: else -> break od;
    me.durable = me.last;
    me.commit = 0;
    if
    :: query.phase && query.reader == self ->
        if :: Planted(NumberRepeats) && !query.confirmedBy -> query.mustSee = historyLength :: else -> EndRead() fi
    :: else
    fi
}

/* ---- Offers ---- */

/* One misled follower is enough for a counterexample, and keeps the search short. */
#define PlantedAtB(mistake, n) (Planted(mistake) && Has(B, n))
#define MayOfferTo(n) (IsQuorumWith(n) || PlantedAtB(OfferToAnyVoter, n) || Planted(OfferToLearner) && !IsVoter(n))
#define Offerable (Planted(OfferBeforeFlush) -> me.last : me.durable)
#define Answerable Min(ours.offered[self], (Planted(AnswerBeforeFlush) -> me.last : me.durable))

inline SendOffer(to, offer) {
    ours.highestOffer = Max(ours.highestOffer, offer);
    if :: to != self && replica[to].term <= me.term -> ours.offered[to] = Max(ours.offered[to], offer) :: else fi
}

inline Offer(follower, upTo) {
    if
    :: follower != self && TermAt(me.log, upTo) == me.term && IsSettled && MayOfferTo(follower) -> SendOffer(follower, upTo)
    :: follower != self && TermAt(me.log, upTo) < me.term && PlantedAtB(OfferOfEarlierTerm, follower) -> SendOffer(follower, upTo)
    :: else
    fi
}

inline TakeOffer(upTo) {
    if
    :: TermAt(me.log, upTo) == me.term || Planted(NoTermCheck) || Planted(OfferOfEarlierTerm) && Agree(me.log, ours.entries, upTo) ->
        Reach(3, "reached follower-first\n", upTo > historyLength);
        Reach(4, "reached offer-outlives-leader\n", upTo > historyLength && ours.highestOffer == 0);
        Reach(5, "reached offer-after-election\n", upTo > historyLength && me.term < newestTerm);
        Reach(6, "reached offer-in-last-term\n", upTo > historyLength && me.term == TERMS);
        Reach(7, "reached offer-during-change\n", upTo > historyLength && Configuration(ours.entries >> 4 * upTo) > 0);
        Reach(8, "reached offer-after-change\n", upTo > historyLength && Configuration(Prefix(me.log, upTo)) > 0);
        Commit(upTo)
    :: else
    fi
}

/* ---- Reads ---- */

#define IsAsked (query.phase == Asked && me.leads && query.askedIn == me.term && IsTermCommitted)
#define MayAnswerAtOnce(n) (IsQuorumWith(n) || Planted((IsVoter(n) -> AnswerToAnyVoter : AnswerToLearner)))

inline BeginRead() { query.phase = Asked; query.reader = self; query.askedIn = me.term; query.mustSee = historyLength }

inline ChooseReadIndex(next, ignoresOffers) {
    query.phase = next;
    query.readIndex = (ignoresOffers -> ours.committed : Max(ours.committed, ours.highestOffer));
    Reach(9, "reached read-needs-offer\n", ours.committed < query.mustSee && query.mustSee <= query.readIndex);
    Reach(10, "reached read-at-deposed-leader\n", query.readIndex < query.mustSee);
    /* A read with such an index cannot be stale, whatever happens next. */
    if :: !DETAILED && query.readIndex >= query.mustSee -> EndRead() :: else fi
}

inline Serve() {
    Reach(11, "reached leader-read\n", query.mustSee > 0 && me.leads);
    Reach(12, "reached immediate-read\n", query.mustSee > 0 && !me.leads && !query.confirmedBy);
    CheckFresh((DETAILED -> me.commit : query.readIndex) >= query.mustSee);
    /* The state machine may lag behind the commit index, so the read index itself must suffice. */
    CheckFresh(!Planted(None) || query.readIndex >= query.mustSee);
    EndRead()
}

/* ---- All steps, in any order ---- */

#define Choose(choice, lowest, highest) choice = lowest; do :: break :: choice < highest -> choice++ od

proctype Node(byte self) {
    byte i, peer;
end: /* A run may stop when it has reached its bounds. */
    do
    :: d_step { me.leads && writes < WRITES -> writes++; Propose(0); skip }
    :: d_step {
        me.leads && me.term <= LAST_CHANGE_TERM && Configuration(me.log) < CHANGES && IsTermCommitted && IsConfigurationCommitted ->
        Propose(CHANGE); skip }
    :: d_step { !Agree(me.log, ours.entries, ours.length) -> Append(); skip }
    :: d_step { me.durable < me.last -> Flush(self, me.durable + 1); skip }
    :: atomic {
        me.leads && ours.committed < me.durable -> Choose(i, ours.committed + 1, me.durable); skip;
        d_step { CommitAsLeader(i); i = 0 } }
    :: d_step {
        DETAILED && me.commit < ours.committed && Agree(me.log, ours.entries, me.commit + 1) -> Commit(me.commit + 1) }

    :: atomic {
        me.leads && ours.committed < Offerable -> Choose(i, ours.committed + 1, Offerable); Choose(peer, 0, REPLICAS - 1); skip;
        d_step { Offer(peer, i); i = 0; peer = 0 } }
    :: atomic { me.commit < Answerable -> Choose(i, me.commit + 1, Answerable); skip; d_step { TakeOffer(i); i = 0 } }

    :: d_step { !query.phase && Has(READERS, self) && (DETAILED || ours.committed < historyLength) -> BeginRead() }
    :: d_step { Planted(ReadJoinsQuestion) && query.phase && query.reader == self && !query.confirmedBy -> query.mustSee = historyLength }
    :: d_step {
        IsAsked && query.reader != self && IsSettled && MayAnswerAtOnce(query.reader) ->
        ChooseReadIndex(Answered, Planted(AnswerAtCommit)) }
    :: d_step { IsAsked -> query.confirmedBy = 1 << self; ChooseReadIndex(InRound, Planted(RoundAtCommit)) }
    :: d_step {
        query.phase == InRound && query.askedIn == me.term && !Has(query.confirmedBy, self) ->
        query.confirmedBy = query.confirmedBy | 1 << self }
    :: d_step {
        query.phase == InRound && query.askedIn == me.term && me.leads && IsQuorum(query.confirmedBy, Configuration(me.log)) ->
        query.phase = Answered; query.confirmedBy = ALL }
    :: d_step {
        query.phase == Answered && query.reader == self && (!DETAILED || me.commit >= query.readIndex || Planted(ServeBeforeCommit)) ->
        Serve() }

    :: atomic { newestTerm < TERMS && Has(CANDIDATES, self) -> Choose(i, 1, ALL); skip; d_step { Elect(i); i = 0 } }
    :: d_step { me.term < newestTerm -> k = me.term + 1; EnterTerm(self, k); skip }
    :: d_step { HasVolatileState -> CrashAndRestart() }
    od
}

init {
    byte node;
    atomic {
        d_step {
            for (k : 0 .. ALL) {
                IsQuorum(k, 0) = IsMajority(k, VOTERS_0);
                IsQuorum(k, 1) = IsMajority(k, VOTERS_1) && (!JOINT || IsMajority(k, VOTERS_0));
                IsQuorum(k, 2) = IsMajority(k, VOTERS_2)
            }
            for (k : 0 .. REPLICAS - 1) { replica[k].term = 1 }
            replica[0].leads = true
        }
        for (node : 0 .. REPLICAS - 1) { run Node(node) }
    }
}
