namespace MultiDc.Server.Pump;

/// <summary>
/// Tells the group that a replica lives while its pump is held up: by a long apply, by the store, or by other pumps on its thread. It runs
/// on the thread of the ticks, and stops if the pump is stuck on a degraded silo, where it cannot hand over. As a last resort, it also
/// stops after eight election timeouts without progress.
/// <para>
/// A keepalive only restarts a timer. A leader's is a heartbeat of round 0 without a commit index. A follower's is a
/// <see cref="WakeRequest"/>. Neither confirms a read, a lease or an entry. Both name a term that is already durable.
/// </para>
/// </summary>
/// <param name="setup">What the pump works with.</param>
/// <param name="load">The load of the silo.</param>
/// <param name="node">Only read on the pump's own turns.</param>
/// <param name="wake">Shows whether the pump waits for a thread.</param>
/// <param name="countRowsRead">Shows whether a long round makes progress.</param>
internal sealed class PumpKeepalive(ReplicaPumpSetup setup, SiloLoad load, RaftNode node, WakeSignal wake, Func<int> countRowsRead)
{
    // In election timeouts: how long one write or step may take, and how much longer a strained silo waits for others.
    private const int StuckTimeouts = 8;
    private const int GraceTimeouts = 3;

    private readonly int lateTicks = 2 * setup.Node.HeartbeatTicks;
    private readonly int timeoutTicks = setup.Node.ElectionTimeoutTicks;
    private (Term Term, ReplicaId Leader, GroupConfiguration? Configuration) preparedFor;
    private volatile RaftMessage[] keepalives = [];
    private volatile Task write = Task.CompletedTask;
    private volatile bool isInRound;
    private volatile bool hasDropped;
    private int rowsRead;
    private bool hasAnnouncedDegradation;
    private volatile bool isBlocked;

    // The ticks raise these, and the pump resets them.
    private long silentTicks;
    private long unheardTicks;
    private long roundTicks;
    private long stepTicks;
    private long writeTicks;

    /// <summary>True if the current write does not count as stuck yet.</summary>
    public bool ExcusesWrite => Volatile.Read(ref writeTicks) < StuckTimeouts * timeoutTicks;

    /// <summary>True if the current write has outlasted a tick.</summary>
    public bool IsWriteSlow => Volatile.Read(ref writeTicks) > 0 && !write.IsCompleted;

    public void BeginRound() => isInRound = true;

    public void EndRound()
    {
        ForgetIfOutdated();
        Volatile.Write(ref roundTicks, 0);
        Volatile.Write(ref stepTicks, 0);
        isInRound = false;
        ReportBlocked(false);
    }

    public void NoteWrite(Task begun, ReadyWrite what)
    {
        Volatile.Write(ref writeTicks, 0);
        write = begun;
        load.NoteWritten(what.Entries.Sum(SiloLoad.WeighBytes));
        if (what.Snapshot is null)
        {
            load.Timer.Watch(begun);
        }

        // The term is durable. A follower's first response in it may have to wait for this write.
        if (what.MayRunInBackground)
        {
            ForgetIfOutdated();
            Prepare();
        }
    }

    public void NoteSent(IReadOnlyList<RaftMessage> messages)
    {
        Volatile.Write(ref silentTicks, 0);
        ForgetIfOutdated();
        if (keepalives.Length == 0 && messages.Any(ProvesTerm))
        {
            Prepare();
        }
    }

    public void NoteHeard(RaftMessage message)
    {
        if (node.Role == RaftRole.Leader || message.From == node.Leader)
        {
            Volatile.Write(ref unheardTicks, 0);
        }
    }

    /// <summary>
    /// Appends and their answers serve as heartbeats. So if one is dropped, both sides get a keepalive. Any thread may call this.
    /// </summary>
    /// <returns>What the node gets instead.</returns>
    public RaftMessage ReplaceDropped(RaftMessage append)
    {
        hasDropped = true;
        return new HeartbeatRequest(append.From, append.To, append.Term, LogIndex.Zero, Round: 0);
    }

    /// <summary>Called on the thread of the ticks.</summary>
    /// <returns>False if the node shall not get this tick, so that it waits longer for the others. Late ticks are always safe.</returns>
    public bool Tick()
    {
        var (isWorking, isWriting, rows) = (isInRound || wake.IsCompleted, !write.IsCompleted, countRowsRead());
        var writing = Count(ref writeTicks, isWriting);
        var stepping = Count(ref stepTicks, isWorking && rows == rowsRead);
        rowsRead = rows;
        if (Math.Max(writing, Count(ref roundTicks, isWorking)) > 1)
        {
            load.NoteDelay();
        }

        var (silent, unheard) = (Interlocked.Increment(ref silentTicks), Interlocked.Increment(ref unheardTicks));

        // Only leaders count, because a follower may take minutes to install a snapshot.
        ReportBlocked(stepping > 1 && isInRound && !isWriting && keepalives is [HeartbeatRequest, ..]);
        if (keepalives is not [var first, ..] messages)
        {
            return true;
        }

        var isDue = hasDropped || (silent >= lateTicks && (isWorking || isWriting || first is HeartbeatRequest));
        var cannotHandOver = first is HeartbeatRequest && stepping >= timeoutTicks / 2 && setup.Suspicions is { IsDegraded: true };
        if (cannotHandOver)
        {
            // The last frame tells the followers why, so that they do not wait for a whole election timeout.
            isDue = !hasAnnouncedDegradation;
        }

        hasAnnouncedDegradation = cannotHandOver;
        if (isDue && Math.Max(writing, stepping) < StuckTimeouts * timeoutTicks)
        {
            hasDropped = false;
            Volatile.Write(ref silentTicks, 0);
            setup.Metrics.Keepalives.Add(1);
            setup.Transport.Send(setup.Sender, messages);
        }

        return unheard <= lateTicks || unheard > lateTicks + (GraceTimeouts * timeoutTicks) || !load.IsStrained;
    }

    private static long Count(ref long ticks, bool goesOn)
    {
        if (goesOn)
        {
            return Interlocked.Increment(ref ticks);
        }

        Volatile.Write(ref ticks, 0);
        return 0;
    }

    private void ReportBlocked(bool isNow)
    {
        if (isNow)
        {
            load.Timer.NoteBlocked(this);
            isBlocked = true;
        }

        // The round may have ended meanwhile, and with it the ticks.
        if (isBlocked && !(isNow && isInRound))
        {
            isBlocked = false;
            load.Timer.NoteUnblocked(this);
        }
    }

    private void Prepare()
    {
        if (keepalives.Length == 0 && !node.Leader.IsNone)
        {
            preparedFor = (node.Term, node.Leader, node.Configuration);
            keepalives = node.Role == RaftRole.Leader
                ? [.. node.Configuration.Members.Where(to => to != node.Id).Select(HeartbeatTo)]
                : [new WakeRequest(node.Id, node.Leader, node.Term)];
        }
    }

    private HeartbeatRequest HeartbeatTo(ReplicaId to) => new(node.Id, to, node.Term, LogIndex.Zero, Round: 0);

    private bool ProvesTerm(RaftMessage message) =>
        message is AppendRequest or HeartbeatRequest or AppendAccepted or HeartbeatResponse && message.Term == node.Term;

    private void ForgetIfOutdated()
    {
        var (term, leader, configuration) = preparedFor;
        if (term != node.Term || leader != node.Leader || !ReferenceEquals(configuration, node.Configuration))
        {
            keepalives = [];
        }
    }
}
