namespace MultiDc.Raft;

/// <summary>
/// The linearizable reads that a follower has accepted. A read waits for the next request to the leader, then for the read index, and then
/// until that index is committed here. Several requests can be in progress.
/// </summary>
internal sealed class FollowerReads(IRandomSource random, int timeoutTicks)
{
    private readonly List<ReadRequestId> waiting = [];
    private readonly Queue<Request> underWay = [];

    // The start is random, because the answer to a request from before a restart may still arrive.
    private ulong lastNumber = ((ulong)random.Next(0, int.MaxValue) << 31) + (ulong)random.Next(0, int.MaxValue);
    private long ticks;
    private Term term;
    private ReplicaId leader;

    public int Count { get; private set; }

    public void Add(ReadRequestId read)
    {
        waiting.Add(read);
        Count++;
    }

    /// <summary>Returns the number of a new request for the reads that wait for one. Null if there are none.</summary>
    public ulong? BeginRequest()
    {
        if (waiting.Count == 0)
        {
            return null;
        }

        underWay.Enqueue(new(++lastNumber, ticks, [.. waiting]));
        waiting.Clear();
        return lastNumber;
    }

    public void Take(ReadIndexResponse response, List<ReadRequestId> lost)
    {
        if (!underWay.TryPeek(out var first) || response.Number < first.Number || response.Number > lastNumber)
        {
            return;
        }

        if (response.Index == LogIndex.Zero)
        {
            Lose(lost);
            return;
        }

        foreach (var request in underWay)
        {
            if (request.Number > response.Number)
            {
                break;
            }

            request.Index ??= response.Index;
        }
    }

    public void Release(LogIndex commit, List<ReadState> confirmed)
    {
        while (underWay.TryPeek(out var first) && first.Index is { } index && index <= commit)
        {
            underWay.Dequeue();
            Count -= first.Reads.Length;
            foreach (var read in first.Reads)
            {
                confirmed.Add(new(read, index));
            }
        }
    }

    /// <summary>Gives up all reads if the leadership has changed since they came.</summary>
    public void Follow(Term currentTerm, ReplicaId currentLeader, List<ReadRequestId> lost)
    {
        if (currentTerm != term || currentLeader != leader)
        {
            term = currentTerm;
            leader = currentLeader;
            Lose(lost);
        }
    }

    public void Tick(List<ReadRequestId> lost)
    {
        ticks++;
        if (underWay.TryPeek(out var first) && ticks - first.SentAt >= timeoutTicks)
        {
            Lose(lost);
        }
    }

    private void Lose(List<ReadRequestId> lost)
    {
        lost.AddRange(underWay.SelectMany(static request => request.Reads).Concat(waiting));
        underWay.Clear();
        waiting.Clear();
        Count = 0;
    }

    private sealed record Request(ulong Number, long SentAt, ReadRequestId[] Reads)
    {
        public LogIndex? Index { get; set; }
    }
}
