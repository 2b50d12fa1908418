using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// A leader lease that any thread may read under, without waiting for the pump (dissertation §6.4.1). A reader gets the published lease,
/// reads the state, and gets the lease again. If it is the same, the state was fresh in between:
/// <list type="number">
/// <item>While a lease is published, everything committed is applied. The pump revokes the lease before it sends anything that may end it,
/// or that tells others of a later commit. So the state contains everything that others may have seen.</item>
/// <item>If both looks find the same publication, this replica has led all the time in between. At the first look, this replica had applied
/// every acknowledged write. No other leader could have been elected before the second look, which also reads the clock. Nothing was
/// applied or installed in between, because that revokes the lease. So the reader has seen the state of one revision.</item>
/// <item>A newer opening of the store may break the promises of this one. So the reader confirms the epoch between the two looks, as
/// the pump does on its turn.</item>
/// </list>
/// </summary>
/// <param name="node">The node.</param>
/// <param name="storage">Its store.</param>
/// <param name="now">Reads the clock.</param>
/// <param name="isUsed">False if no lease is ever published.</param>
internal sealed class PublishedLease(RaftNode node, IReplicaStorage storage, Func<MonotonicTime> now, bool isUsed)
{
    private volatile Publication? current;
    private volatile bool wasRead;

    public sealed record Publication(Term Term, MonotonicTime Until);

    /// <summary>Publishes the node's lease if it holds one, and revokes the published lease otherwise. On the pump's turn.</summary>
    public void Publish()
    {
        if (!isUsed)
        {
            return;
        }

        var until = storage.State.Applied >= node.Commit ? node.LeaseUntil : default;
        if (until == default)
        {
            current = null;
        }
        else if (current is not { } published || published.Until != until || published.Term != node.Term)
        {
            current = new(node.Term, until);
        }
    }

    public void Revoke() => current = null;

    /// <summary>The lease that holds now. Null if there is none.</summary>
    public Publication? Find() => current is { } published && now() < published.Until ? published : null;

    /// <summary>True if the lease has held all the time since <see cref="Find"/> returned it.</summary>
    public bool HasHeldSince(Publication before)
    {
        // No processor may look at the lease before it has read the state.
        Interlocked.MemoryBarrier();
        if (!ReferenceEquals(Find(), before))
        {
            return false;
        }

        if (!wasRead)
        {
            wasRead = true;
        }

        return true;
    }

    /// <summary>
    /// Reads under a published lease do not reach the node. This wakes it for them, or the group would fall silent and lose the lease. On
    /// the pump's turn.
    /// </summary>
    public void WakeForReaders()
    {
        if (wasRead)
        {
            wasRead = false;
            node.Wake();
        }
    }
}
