using MultiDc.Client;
using MultiDc.OrleansProviders.Deadlines.Core;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Deadlines.Runtime;

/// <summary>Reads and removes single deadlines.</summary>
/// <param name="keyspace">Its reads are linearizable.</param>
/// <param name="keys">The application's keys.</param>
internal sealed class DeadlineStore(MultiDcKeyspace keyspace, DeadlineKeys keys)
{
    public DeadlineKeys Keys => keys;

    public Task<KeyValueEntry?> ReadAsync(GrainId grain, string name) => keyspace.GetEntryAsync(keys.Key(grain, name));

    /// <summary>Removes a deadline whose handler has returned. False if the deadline or the grain's claim has changed.</summary>
    public async Task<bool> TryRemoveAsync(StoredDeadline deadline, ulong revision, ulong claim)
    {
        var key = keys.Key(deadline);
        var result = await keyspace.BatchAsync(
            [Conditions.Is(key, revision), Conditions.Is(keys.Claim(deadline.GrainId), claim)],
            [Do.Delete(key), Do.Delete(keys.Mark(deadline))]).ConfigureAwait(false);
        return result.Succeeded;
    }

    /// <summary>Deletes the mark of a deadline that was cancelled or replaced, without activating its grain.</summary>
    /// <returns>False if the deadline may be current.</returns>
    public async Task<bool> DiscardIfObsoleteAsync(StoredDeadline deadline, ulong markRevision)
    {
        var (key, mark) = (keys.Key(deadline), keys.Mark(deadline));

        // Any replica that has the mark has its key too, unless that was changed later.
        var entry = await keyspace.WithReadLevel(ReadLevel.AtLeast(mark, new(markRevision))).GetEntryAsync(key).ConfigureAwait(false);
        if (entry is not null && StoredValue.JsonOf<StoredDeadline>(entry).Id == deadline.Id)
        {
            return false;
        }

        // A restore can bring the deadline back.
        await keyspace.BatchAsync([Conditions.Unchanged(key, entry)], [Do.Delete(mark)]).ConfigureAwait(false);
        return true;
    }
}
