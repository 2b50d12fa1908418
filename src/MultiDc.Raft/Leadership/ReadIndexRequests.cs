namespace MultiDc.Raft;

/// <summary>
/// The linearizable reads that a leader has accepted and not confirmed (§6.4). A read first waits for the next round of heartbeats, and
/// then for a quorum's answers to that round or a later one.
/// </summary>
internal sealed class ReadIndexRequests(IRaftProbes? probes)
{
    private readonly List<ReadRequestId> waiting = [];
    private readonly Queue<Round> underWay = [];

    /// <summary>A round of heartbeats, the read index when it began, and the reads that came before.</summary>
    private readonly record struct Round(ulong Number, LogIndex Index, ReadRequestId[] Reads);

    /// <summary>How many there are.</summary>
    public int Count { get; private set; }

    /// <summary>Whether some need a new round.</summary>
    public bool NeedRound => waiting.Count > 0;

    /// <summary>The first round whose answers some wait for; null if there is none.</summary>
    public ulong? FirstRound => underWay.TryPeek(out var first) ? first.Number : null;

    /// <summary>A read came. It waits for the next round.</summary>
    public void Add(ReadRequestId read)
    {
        waiting.Add(read);
        Count++;
    }

    /// <summary>A round begins, for all that wait for one.</summary>
    public void BeginRound(ulong round, LogIndex index)
    {
        if (waiting.Count > 0)
        {
            underWay.Enqueue(new(round, index, [.. waiting]));
            waiting.Clear();
        }
    }

    /// <summary>A quorum has answered this round, and with it all before. Reads also wait until their index is committed.</summary>
    public void Confirm(ulong round, LogIndex commit, List<ReadState> confirmed)
    {
        while (underWay.TryPeek(out var first) && first.Number <= round && first.Index <= commit)
        {
            underWay.Dequeue();
            if (first.Number < round)
            {
                probes?.Hit(RaftProbe.ReadConfirmedByLaterRound);
            }

            Count -= first.Reads.Length;
            foreach (var read in first.Reads)
            {
                confirmed.Add(new(read, first.Index));
            }
        }
    }

    /// <summary>The leadership ends, and none of them can be confirmed any more.</summary>
    public void Lose(List<ReadRequestId> lost)
    {
        if (Count > 0)
        {
            probes?.Hit(RaftProbe.ReadLost);
        }

        foreach (var round in underWay)
        {
            lost.AddRange(round.Reads);
        }

        lost.AddRange(waiting);
        underWay.Clear();
        waiting.Clear();
        Count = 0;
    }

    public void Check()
    {
        var count = waiting.Count + underWay.Sum(static round => round.Reads.Length);
        Invariant.Require(Count == count, "reads are counted");
    }
}
