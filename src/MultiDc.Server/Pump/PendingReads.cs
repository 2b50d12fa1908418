using MultiDc.Server.Basics;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// Linearizable reads in progress (dissertation §6.4). Some wait until the leader knows its commit index, some until a quorum has confirmed
/// the leadership, and some for the state machine.
/// </summary>
/// <param name="maxHeld">The greatest number of reads that wait for a new leader's first commit.</param>
/// <param name="retryAfter">The time after which a rejected caller should try again.</param>
/// <param name="metrics">Counts the reads that are refused because too many wait.</param>
internal sealed class PendingReads(int maxHeld, TimeSpan retryAfter, ReplicaMetrics metrics)
{
    private readonly List<LinearizableRead> beforeTermCommitted = [];
    private readonly Dictionary<ReadRequestId, LinearizableRead> unconfirmed = [];
    private readonly List<ConfirmedRead> confirmed = [];
    private ulong lastId;

    /// <summary>A read that may be served when the index is applied. Under a lease, the lease must still hold afterwards.</summary>
    private readonly record struct ConfirmedRead(LogIndex Index, LinearizableRead Read, bool UnderLease);

    /// <summary>Asks the node for a read index. Keeps the read, or rejects it.</summary>
    public void Begin(RaftNode node, LinearizableRead read, Func<ReplicaPlace?> leader)
    {
        var id = new ReadRequestId(++lastId);
        switch (read.AllowsFollower ? node.ReadIndexAtAnyVoter(id) : node.ReadIndex(id))
        {
            case ProposalRefusal.None:
                unconfirmed.Add(id, read);
                break;
            case ProposalRefusal.TermNotCommitted when beforeTermCommitted.Count >= maxHeld:
                RefuseOverloaded(read, $"{maxHeld} reads already wait for the new leader's first commit");
                break;
            case ProposalRefusal.TermNotCommitted:
                beforeTermCommitted.Add(read);
                break;
            case ProposalRefusal.Overloaded:
                RefuseOverloaded(read, "too many reads wait for the leader's quorum");
                break;
            default:
                read.Refuse(ReadRejected.By(RejectionReason.NotLeader, "this replica is not the leader", leader()));
                break;
        }
    }

    private void RefuseOverloaded(LinearizableRead read, string detail)
    {
        metrics.RequestsRefused.Add(1);
        read.Refuse(new(RejectionReason.Overloaded, detail) { RetryAfter = retryAfter });
    }

    /// <summary>Keeps a read that needs no round of its own, because this leader holds a lease (§6.4.1).</summary>
    public void BeginUnderLease(RaftNode node, LinearizableRead read) => confirmed.Add(new(node.Commit, read, UnderLease: true));

    /// <summary>
    /// Asks again for the reads that wait for the term's first commit. That may have happened by now, or the leadership may be lost.
    /// </summary>
    /// <returns>True if the node now has something to do for them.</returns>
    public bool Retry(RaftNode node, Func<ReplicaPlace?> leader)
    {
        if (beforeTermCommitted.Count == 0)
        {
            return false;
        }

        LinearizableRead[] held = [.. beforeTermCommitted];
        beforeTermCommitted.Clear();
        foreach (var read in held)
        {
            Begin(node, read, leader);
        }

        return beforeTermCommitted.Count < held.Length && unconfirmed.Count > 0;
    }

    /// <summary>Processes the node's decisions.</summary>
    public void Take(Ready ready, Func<ReplicaPlace?> leader)
    {
        foreach (var state in ready.ReadStates)
        {
            if (unconfirmed.Remove(state.Id, out var read))
            {
                confirmed.Add(new(state.Index, read, UnderLease: false));
            }
        }

        foreach (var id in ready.ReadsLost)
        {
            if (unconfirmed.Remove(id, out var read))
            {
                var why = read.AllowsFollower ? "no leader has confirmed the read" : "this replica is no longer the leader";
                read.Refuse(ReadRejected.By(RejectionReason.NotLeader, why, leader()));
            }
        }
    }

    /// <summary>
    /// Serves the reads whose index is confirmed and applied. First, after all these reads have arrived, the store must confirm that this
    /// opening is still the newest. The replica has counted itself in a quorum, and may do so only while no later opening exists. Leases
    /// are checked after the state was read and before the answer leaves, with a new reading of the clock. So the state was fresh, whatever
    /// has delayed this replica in between. If the lease no longer holds, the read asks a quorum.
    /// </summary>
    /// <returns>True if a read must ask a quorum now, so that the node has something to do.</returns>
    public async ValueTask<bool> ServeAsync(IReplicaStorage storage, RaftNode node, Func<MonotonicTime> now, Func<ReplicaPlace?> leader)
    {
        if (confirmed.Count == 0 || !IsAnyApplied(storage.State.Applied))
        {
            return false;
        }

        await storage.ConfirmEpochAsync();
        var again = false;
        for (var i = 0; i < confirmed.Count;)
        {
            var (index, read, underLease) = confirmed[i];
            if (index > storage.State.Applied)
            {
                i++;
                continue;
            }

            var answer = await read.ReadAsync(storage.State);
            confirmed[i] = confirmed[^1];
            confirmed.RemoveAt(confirmed.Count - 1);
            if (!underLease || node.LeaseHolds(now()))
            {
                answer();
            }
            else
            {
                Begin(node, read, leader);
                again = true;
            }
        }

        return again;
    }

    private bool IsAnyApplied(LogIndex applied)
    {
        foreach (var read in confirmed)
        {
            if (read.Index <= applied)
            {
                return true;
            }
        }

        return false;
    }

    public void AbandonAll(PumpStop stop)
    {
        foreach (var read in beforeTermCommitted.Concat(unconfirmed.Values).Concat(confirmed.Select(static c => c.Read)))
        {
            read.Abandon(stop);
        }

        beforeTermCommitted.Clear();
        unconfirmed.Clear();
        confirmed.Clear();
    }
}
