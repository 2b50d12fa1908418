/* Silos that cache the results of [CachedRead] methods. README.md explains the abstractions. */

/* ---- The bounds of each scenario, followed by their defaults ---- */

#if defined(CACHE_READERS) /* Two readers whose clocks drift independently. */
#define READERS 2

#elif defined(CACHE_MESSAGES) /* Requests are delayed and overtake each other, and the clock has more steps. */
#define REQUESTS 2
#define SLOW_REQUESTS 1
#define PERMIT 3

#elif defined(CACHE_GRAINS) /* Two grains share a permit, and two revocations are open. */
#define GRAINS 2
#define REVOCATIONS 2

#elif defined(CACHE_SUCCESSOR) /* The successor grants permits too, while the first owner keeps a grain. */
#define GRAINS 2
#define OWNERS 2

#elif defined(CACHE_STOP) /* The reader stops, and returns its permit. */
#define READERS_STOP 1
#endif

#ifndef READERS
#define READERS 1
#endif
#ifndef GRAINS
#define GRAINS 1
#endif
#ifndef OWNERS /* The silos that serve reads. If there is one, the successor only writes. */
#define OWNERS 1
#endif
#ifndef REQUESTS /* Reads and renewals that each reader has under way. */
#define REQUESTS 1
#endif
#ifndef REVOCATIONS /* Open revocations for each reader. */
#define REVOCATIONS 1
#endif
#ifndef SLOW_REQUESTS /* Whether a request arrives in a separate step. */
#define SLOW_REQUESTS 0
#endif
#ifndef READERS_STOP
#define READERS_STOP 0
#endif
#ifndef PERMIT /* The longest grant, in ticks of the owner's clock. */
#define PERMIT 2
#endif

mtype = {
    None, PermitOutlastsLease, CountsFromReply, NoMargin, WriteDoesNotWait, ReleaseDoesNotWait, ListedDuringWrite, OvertakenReplyIsKept,
    RenewalBypasses, GrantBypasses, EpochStays, OldAcknowledgement, IgnoresOpenRevocation, ExtendsAtReply, KeyOmitsLease,
    DeactivationDoesNotWait, HitAfterReturn
};
#ifndef MISTAKE
#define MISTAKE None
#endif
#define Planted(mistake) (MISTAKE == mistake)
#define MARGIN (Planted(NoMargin) -> 0 : 1)

/* ---- State. Times are ticks that remain, and unused fields are zero, so that equivalent states are equal. ---- */

#define First 0
#define Successor 1

/* The phases of a request. */
#define Unused 0
#define Sent 1
#define Running 2 /* The method runs, or the renewal waits. */
#define Replied 3

typedef Request {
    unsigned phase : 2;
    unsigned left : 2; /* Of the grant, by the reader's clock. Until the owner decides, of the longest grant. */
    unsigned awaits : 2; /* The revocations for which a renewal waits. */
    bit isRead; bit grain; bit owner; bit isVoid; bit isStale; bit isOvertaken
};
typedef Revocation { unsigned deadline : 2; bit isOpen; bit grain; bit owner; bit isVoid; bit isDelivered };
typedef Entry { bit exists; bit owner; bit isVoid; bit isStale };

/* An epoch is either an owner's current one or void. The reader cannot see which: isVoid only tells epochs apart. */
typedef Reader {
    Request request[REQUESTS];
    Entry entry[GRAINS];
    byte validFor[2 * OWNERS];
    byte steadyFor; /* Ticks before the clock can miss another. */

    /* What the owners keep for this reader. */
    Revocation revocation[REVOCATIONS];
    byte expiresIn[OWNERS];
    byte listings; /* A set of activations. */
    bit hasOldAcknowledgement;

    bit hasStopped
};

Reader reader[READERS];
byte leaseLeft = PERMIT; /* The safe time of the first owner's lease. The successor's does not end. */
byte holder[GRAINS];
byte changing, ended; /* Sets of activations. */

hidden byte r, k, g, found, granted, hitIsCurrent, seen[16];

#define Bit(n) (1 << (n))
#define Has(set, n) (((set) & Bit(n)) != 0)
#define Max(a, b) ((a) > (b) -> (a) : (b))
#define Less(a, b) ((a) > (b) -> (a) - (b) : 0)
#define When(condition, action) if :: (condition) -> action :: else fi
#define Reach(n, condition, text) When(!seen[n] && (condition), seen[n] = true; printf(text))

#define Activation(o, n) (GRAINS * (o) + (n))
#define Key(x) (2 * (Planted(KeyOmitsLease) -> 0 : x.owner) + x.isVoid)
#define MayHit(n) (!reader[n].hasStopped || Planted(HitAfterReturn))
#define IsUsable(n, e) (MayHit(n) && reader[n].entry[e].exists && reader[n].validFor[Key(reader[n].entry[e])] > 0)
#define IsOpen(n, i, o) (reader[n].revocation[i].isOpen && reader[n].revocation[i].owner == (o))
#define OpenTo(n, o) (IsOpen(n, 0, o) | IsOpen(n, REVOCATIONS - 1, o) << (REVOCATIONS - 1))
#define IsOpenFor(n, i, o, e) (IsOpen(n, i, o) && reader[n].revocation[i].grain == (e))
#define Awaits(n, o, e) (IsOpenFor(n, 0, o, e) || IsOpenFor(n, REVOCATIONS - 1, o, e))
#define IsRevoked(o, e) (!Awaits(0, o, e) && !Awaits(READERS - 1, o, e))
#define HasRoom(n, a) (!Has(reader[n].listings, a) || !reader[n].revocation[0].isOpen || !reader[n].revocation[REVOCATIONS - 1].isOpen)
#define CanRevoke(a) (HasRoom(0, a) && HasRoom(READERS - 1, a))

#define me reader[self]
#define mine me.request[slot]
#define ours me.revocation[slot]
#define each reader[r].request[k]

inline Forget(x) {
    x.phase = Unused; x.left = 0; x.awaits = 0; x.isRead = 0; x.grain = 0; x.owner = 0; x.isVoid = 0; x.isStale = 0; x.isOvertaken = 0
}

/* ---- Reads and renewals ---- */

inline Extend() {
    granted = (mine.owner == First && !Planted(PermitOutlastsLease) -> leaseLeft : PERMIT);
    Reach(0, granted > MARGIN && granted < PERMIT, "reached short-grant\n");
    me.expiresIn[mine.owner] = Max(me.expiresIn[mine.owner], granted);
    mine.left = Less(mine.left, PERMIT - granted)
}

inline Arrive() {
    mine.phase = Running;
    g = Activation(mine.owner, mine.grain);
    if
    :: !mine.isRead && mine.isVoid -> Forget(mine)
    :: !mine.isRead && !mine.isVoid ->
        When(!Planted(ExtendsAtReply), Extend());
        mine.awaits = (Planted(RenewalBypasses) -> 0 : OpenTo(self, mine.owner));
        Reach(1, mine.awaits, "reached renewal-waits\n")
    :: mine.isRead && !Has(ended, g) && (!Has(changing, g) || Planted(ListedDuringWrite)) ->
        me.listings = me.listings | Bit(g);
        mine.isStale = (holder[mine.grain] != mine.owner)
    :: else -> Forget(mine)
    fi
}

inline Send(read, to, about) {
    mine.phase = Sent; mine.isRead = read; mine.owner = to; mine.grain = about;
    mine.left = PERMIT - MARGIN;
    When(!SLOW_REQUESTS, Arrive())
}

inline Reply() {
    mine.phase = Replied;
    if
    :: mine.isRead && OpenTo(self, mine.owner) && !Planted(GrantBypasses) -> mine.left = 0; Reach(2, true, "reached empty-grant\n")
    :: else -> When(mine.isRead || Planted(ExtendsAtReply), Extend())
    fi
}

/* Even an overtaken reply extends the permit. */
inline TakeReply() {
    Reach(3, mine.isOvertaken, "reached overtaken-reply\n");
    Reach(4, mine.isVoid, "reached reply-of-void-permit\n");
    Reach(5, !mine.isRead && mine.left > me.validFor[Key(mine)] && me.entry[0].exists, "reached renewal\n");
    me.validFor[Key(mine)] = Max(me.validFor[Key(mine)], mine.left);
    if
    :: mine.isRead && !mine.isOvertaken ->
        me.entry[mine.grain].exists = true;
        me.entry[mine.grain].owner = mine.owner;
        me.entry[mine.grain].isVoid = mine.isVoid;
        me.entry[mine.grain].isStale = mine.isStale
    :: else
    fi;
    Forget(mine)
}

proctype Requests(byte self; byte slot) {
end:
    do
    :: d_step { mine.phase == Unused -> Send(true, First, 0); skip }
    :: d_step { mine.phase == Unused -> Send(false, First, 0); skip }
#if GRAINS > 1
    :: d_step { mine.phase == Unused -> Send(true, First, 1); skip }
#endif
#if OWNERS > 1
    :: d_step { mine.phase == Unused && holder[0] == Successor -> Send(true, Successor, 0); skip }
    :: d_step { mine.phase == Unused && holder[0] == Successor -> Send(false, Successor, 0); skip }
#endif
    :: d_step { mine.phase == Sent -> Arrive(); skip }
    :: d_step { mine.phase == Running && !mine.awaits -> Reply(); skip }
    :: d_step { mine.phase == Replied -> TakeReply() }
    :: d_step { mine.phase != Unused -> Forget(mine) } /* A message is lost, or the reader gives up. */
    od
}

/* ---- Revocations ---- */

inline Revoke(by, about) {
    for (r : 0 .. READERS - 1) {
        for (k : 0 .. REQUESTS - 1) { When(each.phase == Running && each.isRead && each.owner == by && each.grain == about, Forget(each)) }
        if
        :: Has(reader[r].listings, Activation(by, about)) ->
            reader[r].listings = reader[r].listings & ~Bit(Activation(by, about));
            k = reader[r].revocation[0].isOpen;
            Reach(6, k, "reached two-revocations\n");
            reader[r].revocation[k].isOpen = true;
            reader[r].revocation[k].owner = by;
            reader[r].revocation[k].grain = about;
            reader[r].revocation[k].deadline = reader[r].expiresIn[by]
        :: else
        fi
    }
    Reach(7, READERS > 1 && Awaits(0, by, about) && Awaits(READERS - 1, by, about), "reached both-readers-revoked\n")
}

inline Deliver() {
    ours.isDelivered = true;
    g = ours.grain;
    me.entry[g].exists = false; me.entry[g].owner = 0; me.entry[g].isVoid = 0; me.entry[g].isStale = 0;
    r = self;
    for (k : 0 .. REQUESTS - 1) { When(each.isRead && each.grain == g && !Planted(OvertakenReplyIsKept), each.isOvertaken = true) }
    skip
}

inline Close() {
    r = self;
    for (k : 0 .. REQUESTS - 1) { each.awaits = each.awaits & ~Bit(slot) }
    ours.isOpen = false; ours.owner = 0; ours.grain = 0; ours.deadline = 0; ours.isVoid = 0; ours.isDelivered = 0
}

/* The permit's other revocations can end at any time from now on. */
inline Void() {
    r = self;
    me.expiresIn[ours.owner] = 0;
    for (g : 0 .. GRAINS - 1) { me.listings = me.listings & ~Bit(Activation(ours.owner, g)) }
    for (k : 0 .. REQUESTS - 1) { When(each.phase == Running && each.owner == ours.owner, Forget(each)) }
    for (k : 0 .. REVOCATIONS - 1) { When(IsOpen(self, k, ours.owner), me.revocation[k].isVoid = true; me.revocation[k].deadline = 0) }
    When(!Planted(EpochStays), RaiseEpoch())
}

/* All that named the current epoch now names a void one. A read that has not arrived names none. */
inline RaiseEpoch() {
    for (k : 0 .. REQUESTS - 1) {
        When(each.owner == ours.owner && (each.phase == Replied || each.phase == Sent && !each.isRead), each.isVoid = true)
    }
    for (g : 0 .. GRAINS - 1) { When(me.entry[g].exists && me.entry[g].owner == ours.owner, me.entry[g].isVoid = true) }
    k = 2 * ours.owner;
    me.validFor[k + 1] = Max(me.validFor[k + 1], me.validFor[k]);
    me.validFor[k] = 0
}

proctype Revocations(byte self; byte slot) {
end:
    do
    :: d_step { ours.isOpen && !ours.isDelivered -> Deliver() }
    :: d_step { ours.isDelivered -> Close() }
    :: d_step { ours.isOpen && me.hasOldAcknowledgement -> me.hasOldAcknowledgement = false; Close() }
    :: d_step {
        ours.isOpen && ours.deadline == 0 ->
        When(Planted(OldAcknowledgement) && ours.isDelivered, me.hasOldAcknowledgement = true);
        When(!ours.isVoid, Void());
        Close() }
#if READERS_STOP
    :: d_step { !me.hasStopped -> me.hasStopped = true }

    /* The permit has been returned. That ends each of its revocations, now or when it begins. */
    :: d_step { ours.isOpen && me.hasStopped -> Reach(15, ours.deadline > 0, "reached returned-permit\n"); Close() }
#endif
    od
}

/* ---- Changing calls and changes of owner ---- */

inline ChangeMemory() {
    for (r : 0 .. READERS - 1) {
        When(reader[r].entry[grain].exists, reader[r].entry[grain].isStale = true);
        for (k : 0 .. REQUESTS - 1) { When(each.isRead && each.grain == grain && each.phase >= Running, each.isStale = true) }
    }
    skip
}

/* The successor writes at once. After the end of a lease, the first owner's activation still answers. */
inline TakeOver() { holder[grain] = Successor; ChangeMemory() }

#define this Activation(owner, grain)
#define IsMovable (owner == First && holder[grain] == First)

proctype Calls(byte owner; byte grain) {
end:
    do
    :: d_step {
        holder[grain] == owner && !Has(changing | ended, this) && CanRevoke(this) ->
        When(Planted(IgnoresOpenRevocation) && !Has(reader[0].listings | reader[READERS - 1].listings, this), ChangeMemory());
        changing = changing | Bit(this); Revoke(owner, grain); skip }
    :: d_step { Has(changing, this) && holder[grain] == owner && (IsRevoked(owner, grain) || Planted(WriteDoesNotWait)) -> ChangeMemory() }
    :: d_step { Has(changing, this) -> changing = changing & ~Bit(this) } /* It ends, or is canceled while it waits. */

    :: d_step {
        IsMovable && !Has(ended, this) && CanRevoke(this) ->
        ended = ended | Bit(this); changing = changing & ~Bit(this); Revoke(owner, grain); skip }
    :: d_step { /* OnDeactivateAsync */
        IsMovable && Has(ended, this) && (IsRevoked(owner, grain) || Planted(DeactivationDoesNotWait)) -> ChangeMemory() }
    :: d_step {
        IsMovable && Has(ended, this) && (IsRevoked(owner, grain) || Planted(ReleaseDoesNotWait)) ->
        Reach(8, leaseLeft > 0 && reader[0].validFor[0] > 0, "reached release-within-permit\n"); TakeOver() }
    :: d_step {
        IsMovable && leaseLeft == 0 ->
        Reach(9, !Has(ended, this) && reader[0].entry[grain].exists, "reached expiry-with-entry\n"); TakeOver() }
    od
}

/* ---- Time, and the property ---- */

/* A reader's clock can miss one tick in PERMIT. While it measures nothing, earlier misses do not matter. */
inline Tick(missing) {
    leaseLeft = Less(leaseLeft, 1);
    for (r : 0 .. READERS - 1) {
        found = 0;
        granted = !Has(missing, r);
        for (k : 0 .. OWNERS - 1) { reader[r].expiresIn[k] = Less(reader[r].expiresIn[k], 1) }
        for (k : 0 .. REVOCATIONS - 1) { reader[r].revocation[k].deadline = Less(reader[r].revocation[k].deadline, 1) }
        for (k : 0 .. 2 * OWNERS - 1) {
            reader[r].validFor[k] = Less(reader[r].validFor[k], granted);
            found = found | reader[r].validFor[k]
        }
        for (k : 0 .. REQUESTS - 1) {
            When(!Planted(CountsFromReply), each.left = Less(each.left, granted));
            found = found | each.left
        }
        reader[r].steadyFor = (Has(missing, r) -> PERMIT - 1 : Less(reader[r].steadyFor, 1));
        When(!found, reader[r].steadyFor = 0)
    }
    skip
}

/* Every hit that is possible in this state. The variable gives its name to the failed assertion. */
inline Hit() {
    for (r : 0 .. READERS - 1) {
        for (g : 0 .. GRAINS - 1) {
            if
            :: IsUsable(r, g) ->
                hitIsCurrent = !reader[r].entry[g].isStale;
                assert(hitIsCurrent);
                Reach(10, reader[r].steadyFor, "reached hit-by-slow-clock\n");
                Reach(11, r > 0 && IsUsable(0, g), "reached both-readers-hit\n");
                Reach(12, Awaits(r, First, g), "reached hit-while-write-waits\n");
                Reach(13, reader[r].entry[g].owner == Successor, "reached hit-from-successor\n");
                Reach(14, g > 0 && reader[r].entry[0].isVoid && reader[r].entry[0].isStale, "reached hit-in-next-epoch\n")
            :: else
            fi
        }
    }
    skip
}

init {
    byte a, b;
    atomic {
        for (a : 0 .. READERS - 1) {
            for (b : 0 .. REQUESTS - 1) { run Requests(a, b) }
            for (b : 0 .. REVOCATIONS - 1) { run Revocations(a, b) }
        }
        for (a : 0 .. GRAINS - 1) { run Calls(First, a) }
        When(OWNERS > 1, run Calls(Successor, 0))
    }
end:
    do
    :: d_step { Hit() }
    :: d_step { Tick(0) }
    :: d_step { !reader[0].steadyFor -> Tick(1) }
#if READERS > 1
    :: d_step { !reader[1].steadyFor -> Tick(2) }
    :: d_step { !reader[0].steadyFor && !reader[1].steadyFor -> Tick(3) }
#endif
    :: d_step { leaseLeft > 0 && leaseLeft < PERMIT -> leaseLeft = PERMIT }
    od
}
