namespace MultiDc.Server.Pump;

/// <summary>
/// Tells the group that a replica lives while its pump is held up: by a long apply, by the store, or by other pumps on its thread. It runs
/// on the thread of the ticks, and stops when the pump or its write makes no progress. So a disk that hangs still silences the replica.
/// <para>
/// A keepalive only restarts a timer. A leader's is a heartbeat of round 0 without a commit index. A follower's is a
/// <see cref="WakeRequest"/>. Neither confirms a read, a lease or an entry. Both name a term in which the pump has spoken already, so that
/// term is durable.
/// </para>
/// </summary>
/// <param name="setup">What the pump works with.</param>
/// <param name="load">The load of the silo.</param>
/// <param name="node">Only read on the pump's own turns.</param>
/// <param name="wake">Shows whether the pump waits for a thread.</param>
/// <param name="countRowsRead">Shows whether a long round makes progress.</param>
internal sealed class PumpKeepalive(ReplicaPumpSetup setup, SiloLoad load, RaftNode node, WakeSignal wake, Func<int> countRowsRead)
{
    // In election timeouts: how long a busy store may take for one step, and how much longer a strained silo waits for others.
    private const int BusyTimeouts = 8;
    private const int GraceTimeouts = 3;

    private readonly int lateTicks = 2 * setup.Node.HeartbeatTicks;
    private readonly int timeoutTicks = setup.Node.ElectionTimeoutTicks;
    private (Term Term, ReplicaId Leader, GroupConfiguration? Configuration) preparedFor;
    private volatile RaftMessage[] keepalives = [];
    private volatile Task write = Task.CompletedTask;
    private volatile bool isInRound;
    private volatile bool hasDropped;
    private int rowsRead;

    // The ticks raise these, and the pump resets them.
    private long silentTicks;
    private long unheardTicks;
    private long roundTicks;
    private long stepTicks;
    private long writeTicks;

    /// <summary>True if the store is busy, and the current write does not count as stuck yet.</summary>
    public bool ExcusesWrite => Volatile.Read(ref writeTicks) < BusyTimeouts * timeoutTicks && load.IsBusy;

    public void BeginRound() => isInRound = true;

    public void EndRound()
    {
        ForgetIfOutdated();
        Volatile.Write(ref roundTicks, 0);
        Volatile.Write(ref stepTicks, 0);
        isInRound = false;
    }

    public void NoteWrite(Task begun, IReadOnlyList<LogEntry> entries)
    {
        Volatile.Write(ref writeTicks, 0);
        write = begun;
        load.NoteWritten(entries.Sum(SiloLoad.WeighBytes));
    }

    public void NoteSent(IReadOnlyList<RaftMessage> messages)
    {
        Volatile.Write(ref silentTicks, 0);
        ForgetIfOutdated();
        if (keepalives.Length == 0 && !node.Leader.IsNone && messages.Any(ProvesTerm))
        {
            preparedFor = (node.Term, node.Leader, node.Configuration);
            keepalives = node.Role == RaftRole.Leader
                ? [.. node.Configuration.Members.Where(to => to != node.Id).Select(HeartbeatTo)]
                : [new WakeRequest(node.Id, node.Leader, node.Term)];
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
        var stuck = Math.Max(writing, Count(ref stepTicks, isWorking && rows == rowsRead));
        rowsRead = rows;
        if (Math.Max(writing, Count(ref roundTicks, isWorking)) > 1)
        {
            load.NoteDelay();
        }

        var (silent, unheard) = (Interlocked.Increment(ref silentTicks), Interlocked.Increment(ref unheardTicks));
        if (keepalives is not [var first, ..] messages)
        {
            return true;
        }

        var isDue = hasDropped || (silent >= lateTicks && (isWorking || isWriting || first is HeartbeatRequest));
        if (isDue && (stuck < timeoutTicks / 2 || (stuck < BusyTimeouts * timeoutTicks && load.IsBusy)))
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
