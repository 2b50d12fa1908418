using MultiDc.Grains;
using MultiDc.Storage;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// A lease that was granted or renewed, or has ended (null). The clocks outside the state machine need this, because the state machine
/// itself knows no time.
/// </summary>
internal readonly record struct LeaseChange(LeaseId Lease, LeaseRecord? Record);

/// <summary>Grants, renews and ends leases, with the keys bound to them. It reads no clock.</summary>
internal sealed partial class KeyValueStateMachine
{
    private const long MaxBytesReadAhead = 4 * 1024 * 1024;

    private readonly List<LeaseChange> leaseChanges = [];
    private readonly Dictionary<string, int> leasesOfOwner = new(StringComparer.Ordinal);
    private bool leasesLoaded;
    private int leaseCount;

    /// <summary>True if there are changes of leases that were not taken yet.</summary>
    public bool HasRenewedLeases => leaseChanges.Exists(static change => change.Record is not null);

    /// <summary>
    /// Takes the changes of leases since the last call, in order. Also tells whether the leases were loaded again, so that earlier
    /// knowledge is outdated.
    /// </summary>
    public (bool IsReset, IReadOnlyList<LeaseChange> Changes) TakeLeaseChanges()
    {
        if (leaseChanges.Count == 0 && !leasesLoaded)
        {
            return (false, []);
        }

        LeaseChange[] taken = [.. leaseChanges];
        var isReset = leasesLoaded;
        leaseChanges.Clear();
        leasesLoaded = false;
        return (isReset, taken);
    }

    private async ValueTask LoadLeasesAsync(IReplicaStateView view)
    {
        leaseChanges.Clear();
        await foreach (var row in view.ScanAsync(StateRows.FirstLease, StateRows.AfterLeases))
        {
            leaseChanges.Add(new(StateRows.LeaseOfRow(row.Key.Span), StateRows.DecodeLease(row.Value.Span)));
        }

        leaseCount = 0;
        leasesOfOwner.Clear();
        leaseChanges.ForEach(loaded => CountLease(loaded.Record?.Owner, 1));
        leasesLoaded = true;
    }

    private static LeaseRecord RecordOf(GrantLeaseOperation grant, LogIndex index) =>
        new((ulong)grant.Ttl.TotalMilliseconds, index, 0, grant.Owner?.Name);

    private Verdict Grant(LogIndex index, GrantLeaseOperation grant)
    {
        if (RefusalOf(grant) is { } full)
        {
            return full;
        }

        CountLease(grant.Owner?.Name, 1);
        Renew(new(index.Value), RecordOf(grant, index));
        return SessionOutcome.Applied;
    }

    private SessionOutcome? RefusalOf(GrantLeaseOperation grant)
    {
        // A limited user gets at most half of what the others leave. So the next user always finds room.
        var free = LeaseLimits.MaxLeasesOfShard - leaseCount;
        if (free <= (grant.Owner is { IsLimited: true } owner ? leasesOfOwner.GetValueOrDefault(owner.Name) : 0))
        {
            return Meet(SessionOutcome.LimitReached, free <= 0 ? LimitTexts.Leases : LimitTexts.LeasesOfUser);
        }

        return null;
    }

    private void CountLease(string? owner, int change)
    {
        leaseCount += change;
        if (owner is not null && (leasesOfOwner[owner] = leasesOfOwner.GetValueOrDefault(owner) + change) == 0)
        {
            leasesOfOwner.Remove(owner);
        }
    }

    private async ValueTask<Verdict> KeepAliveAsync(LogIndex index, KeepAliveOperation keep)
    {
        var lost = new List<LeaseId>();
        foreach (var lease in keep.Leases)
        {
            if (await LeaseAsync(lease) is { IsOverdue: false } record && !await IsPartedAsync(lease))
            {
                Renew(lease, record with { RenewedAt = index });
            }
            else
            {
                lost.Add(lease);
            }
        }

        var answer = WriteAnswer.OfLost(lost);
        return new(SessionOutcome.Applied, answer, answer.Encode());
    }

    private ValueTask<bool> ExpireAsync(LeaseId lease, LogIndex renewedAt) => EndAsync(lease, record => record.RenewedAt == renewedAt);

    /// <summary>Ends a lease and deletes its keys. False if the lease does not exist.</summary>
    private async ValueTask<bool> EndAsync(LeaseId lease, Func<LeaseRecord, bool> isSuch)
    {
        if (await LeaseAsync(lease) is not { } record || !isSuch(record))
        {
            return false;
        }

        var bound = await RowsOfLeaseAsync(lease);
        if (FindHolders(bound).Length > 0)
        {
            // Only an expiry comes here. The leader proposes it again.
            Renew(lease, record with { TtlMilliseconds = 0 });
            return false;
        }

        await DeleteBoundKeysAsync(bound);
        changed[StateRows.LeaseKey(lease)] = null;
        leaseChanges.Add(new(lease, null));
        CountLease(record.Owner, -1);
        return true;
    }

    private ValueTask<ReadOnlyMemory<byte>[]> RowsOfLeaseAsync(LeaseId lease) =>
        RowsOfBoundKeysAsync(StateRows.BoundKey(lease, default), StateRows.AfterBoundKeys(lease), LeaseLimits.MaxKeysOfLease);

    private async ValueTask DeleteBoundKeysAsync(ReadOnlyMemory<byte>[] bound)
    {
        if (state.ReadsFromDisk)
        {
            // For a lease, and for a follower that is behind. The store's threads overtake the loop below.
            var entries = bound.Select(static row => StateRows.EntryKey(StateRows.BoundKeyOfRow(row).Key.Span));
            _ = state.ReadAheadAsync(entries.Where(entry => Expiring.Find(entry) is null), MaxBytesReadAhead);
        }

        foreach (var row in bound)
        {
            var key = StateRows.BoundKeyOfRow(row).Key;
            var entry = StateRows.EntryKey(key.Span);
            var known = changed.ContainsKey(entry) ? null : Expiring.Find(entry);
            NoteWritten(key, known ?? await HeadAsync(entry), null, default, hasExpired: true);
            changed[row] = null;
            changed[entry] = null;
        }
    }

    private void Renew(LeaseId lease, LeaseRecord record)
    {
        changed[StateRows.LeaseKey(lease)] = StateRows.Encode(record);
        leaseChanges.Add(new(lease, record));
    }

    /// <summary>Moves a key from one lease, or none, to another, or none.</summary>
    private async ValueTask<SessionOutcome> BindAsync(
        ReadOnlyMemory<byte> key, LeaseId from, LeaseId to, Dictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?> changes)
    {
        if (from == to)
        {
            return SessionOutcome.Applied;
        }

        if (!to.IsNone && !TryBindToDeadline(key, to, changes))
        {
            if (await LeaseAsync(to) is not { } next || await IsPartedAsync(to))
            {
                return SessionOutcome.LeaseNotFound;
            }

            if (next.Keys >= LeaseLimits.MaxKeysOfLease)
            {
                return Meet(SessionOutcome.LimitReached, LimitTexts.KeysOfLease);
            }

            changes[StateRows.BoundKey(to, key.Span)] = StateRows.Bound;
            changes[StateRows.LeaseKey(to)] = StateRows.Encode(next with { Keys = next.Keys + 1 });
        }

        if (KeyExpiry.IsDeadline(from))
        {
            changes[StateRows.BoundKey(from, key.Span)] = null;
        }
        else if (!from.IsNone)
        {
            Invariant.Require(await LeaseAsync(from) is { Keys: > 0 }, "a key is bound to a lease that counts it");
            var last = (await LeaseAsync(from))!.Value;
            changes[StateRows.BoundKey(from, key.Span)] = null;
            changes[StateRows.LeaseKey(from)] = StateRows.Encode(last with { Keys = last.Keys - 1 });
        }

        return SessionOutcome.Applied;
    }

    private async ValueTask<LeaseRecord?> LeaseAsync(LeaseId lease) =>
        await CurrentAsync(StateRows.LeaseKey(lease)) is { } row ? StateRows.DecodeLease(row.Span) : null;

    /// <summary>The first rows from one key up to another. They do not depend on which entries are applied together.</summary>
    private async ValueTask<ReadOnlyMemory<byte>[]> RowsOfBoundKeysAsync(
        ReadOnlyMemory<byte> first, ReadOnlyMemory<byte> after, int max, Predicate<ReadOnlyMemory<byte>>? skips = null)
    {
        var rows = new List<ReadOnlyMemory<byte>>();
        using var view = state.OpenView();
        await foreach (var row in view.ScanFirstAsync(first, after, isBackwards: false, max))
        {
            if (!changed.ContainsKey(row.Key) && skips?.Invoke(row.Key) != true)
            {
                rows.Add(row.Key);
            }

            if (rows.Count == max)
            {
                break;
            }
        }

        // The store does not contain the changes of the current batch of entries yet.
        foreach (var (row, value) in changed)
        {
            if (value is not null && row.Span.SequenceCompareTo(first.Span) >= 0 && row.Span.SequenceCompareTo(after.Span) < 0
                && skips?.Invoke(row) != true)
            {
                rows.Add(row);
            }
        }

        // In the order of the keys, so that watchers get the same order from all replicas.
        rows.Sort(static (one, other) => one.Span.SequenceCompareTo(other.Span));
        return [.. rows.Take(max)];
    }
}
