using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Pump;

/// <summary>
/// The proposals that are not decided yet. A proposal is decided when the entry at its index is applied. If that is another entry, the
/// proposal never happens. The loss of the leadership decides nothing.
/// </summary>
internal sealed class PendingProposals
{
    private readonly Dictionary<ulong, ProposeRequest> byIndex = [];

    public int Count => byIndex.Count;

    public void Add(ProposeRequest request)
    {
        var id = request.ProposedAs!.Value;

        // A request of an earlier term may still wait here for the same index, because the log has lost its entry. Other logs may still
        // have it, so its outcome is unknown.
        if (byIndex.Remove(id.Index.Value, out var before))
        {
            before.Complete(new(new Unknown("the leader lost its leadership before the write was committed")));
        }

        byIndex.Add(id.Index.Value, request);
    }

    public void Settle(LogEntry applied, ApplyResult result)
    {
        if (byIndex.Remove(applied.Index.Value, out var request))
        {
            request.Complete(request.ProposedAs == applied.Id
                ? result
                : new(new Rejected(RejectionReason.NotLeader, "another leader has overwritten the write in the log")));
        }
    }

    /// <summary>The replica applies nothing more, so the outcome of its proposals stays unknown.</summary>
    public void ForgetAll()
    {
        foreach (var (_, request) in InOrder())
        {
            request.Complete(new(new Unknown("the replica was removed from its group and cannot see whether the write is committed")));
        }

        byIndex.Clear();
    }

    /// <summary>A snapshot has replaced the entries up to this index, so the outcome of their proposals is unknown.</summary>
    public void ForgetUpTo(LogIndex index)
    {
        foreach (var (at, request) in InOrder().Where(one => one.Key <= index.Value))
        {
            byIndex.Remove(at);
            request.Complete(new(new Unknown("the replica was rebuilt from a snapshot and cannot see whether the write was committed")));
        }
    }

    public void AbandonAll(PumpStop stop)
    {
        foreach (var (_, request) in InOrder())
        {
            request.Abandon(stop);
        }

        byIndex.Clear();
    }

    private KeyValuePair<ulong, ProposeRequest>[] InOrder() => [.. byIndex.OrderBy(static one => one.Key)];
}
