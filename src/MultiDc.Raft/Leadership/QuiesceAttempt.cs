namespace MultiDc.Raft;

/// <summary>How long a group has been idle, and which members have not agreed yet to stop their timers.</summary>
internal sealed class QuiesceAttempt
{
    private readonly SortedSet<ReplicaId> unanswered = [];
    private int postponedTicks;
    private long ticksSinceUse;

    /// <summary>The number of ticks since something happened.</summary>
    public int IdleTicks { get; private set; }

    /// <summary>The number of the request to the members; zero while none is made.</summary>
    public ulong Round { get; private set; }

    /// <summary>The members that have not answered.</summary>
    public SortedSet<ReplicaId> Unanswered => unanswered;

    /// <summary>One unit of time has passed.</summary>
    public void Tick(bool isIdle)
    {
        IdleTicks = isIdle && postponedTicks == 0 ? IdleTicks + 1 : 0;
        postponedTicks = Math.Max(0, postponedTicks - 1);
        ticksSinceUse++;
    }

    /// <summary>Something other than a read is wanted of the group.</summary>
    public void NoteUse() => ticksSinceUse = 0;

    /// <summary>If the group is idle now, and had nothing but reads for this many ticks, they all count as idle.</summary>
    public void DisregardReads(int ticks)
    {
        if (IdleTicks > 0 && ticksSinceUse >= ticks)
        {
            IdleTicks = Math.Max(IdleTicks, ticks);
        }
    }

    /// <summary>The next ticks do not count as idle.</summary>
    public void Postpone(int ticks) => postponedTicks = ticks;

    /// <summary>The members are asked from now on.</summary>
    public void Ask(ulong round, IEnumerable<ReplicaId> members)
    {
        Round = round;
        unanswered.Clear();
        unanswered.UnionWith(members);
    }

    /// <summary>A member agrees.</summary>
    /// <returns>False if this is no news, or the answer to an earlier request.</returns>
    public bool Answered(ReplicaId from, ulong round) => Round != 0 && round == Round && unanswered.Remove(from);

    /// <summary>The members are asked no longer.</summary>
    public void StopAsking() => Round = 0;

    /// <summary>Something happened, so the idle time begins anew.</summary>
    public void StartAnew() => (IdleTicks, Round) = (0, 0);
}
