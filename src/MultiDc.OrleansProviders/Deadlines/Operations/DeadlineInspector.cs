using System.Runtime.CompilerServices;
using MultiDc.Client;
using MultiDc.OrleansProviders.Deadlines.Core;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Deadlines.Operations;

/// <summary>Lists and cancels deadlines for operators. It activates no grain, and needs no running silo of the application.</summary>
internal sealed class DeadlineInspector(MultiDcKeyspace store, ApplicationKeys application)
{
    private const int ReadsAtOnce = 64;

    private readonly MultiDcKeyspace keyspace = store.WithReadLevel(ReadLevel.Linearizable);
    private readonly DeadlineKeys keys = new(application);

    /// <summary>The deadlines of one grain, or of all, sorted by grain and name.</summary>
    public IAsyncEnumerable<StoredDeadline> ListAsync(GrainId? grain, CancellationToken stop) => keyspace
        .ScanPagedAsync(grain is { } one ? keys.Key(one, "") : application.AllDeadlines, stop).Select(StoredValue.JsonOf<StoredDeadline>);

    /// <summary>The deadlines that are due before a time, the oldest first. It does not read later ones.</summary>
    public async IAsyncEnumerable<StoredDeadline> ListBeforeAsync(long time, [EnumeratorCancellation] CancellationToken stop)
    {
        var marks = keyspace.ScanPagedAsync(keys.Marks(0, time), stop).Select(StoredValue.JsonOf<StoredDeadline>);
        await foreach (var some in marks.Chunk(ReadsAtOnce).ConfigureAwait(false))
        {
            var entries = await Task.WhenAll(some.Select(one => keyspace.GetEntryAsync(keys.Key(one), stop))).ConfigureAwait(false);
            foreach (var (marked, entry) in some.Zip(entries))
            {
                if (entry is not null && StoredValue.JsonOf<StoredDeadline>(entry) == marked)
                {
                    yield return marked;
                }
            }
        }
    }

    /// <summary>Removes a deadline without changing the grain's state. Returns what it has removed, or null if there is none.</summary>
    public async Task<StoredDeadline?> CancelAsync(GrainId grain, string name, CancellationToken stop)
    {
        var key = keys.Key(grain, name);
        while (await keyspace.GetEntryAsync(key, stop).ConfigureAwait(false) is { } entry)
        {
            var deadline = StoredValue.JsonOf<StoredDeadline>(entry);
            var result = await keyspace.BatchAsync(
                [Conditions.Unchanged(key, entry)], [Do.Delete(key), Do.Delete(keys.Mark(deadline))], stop).ConfigureAwait(false);
            if (result.Succeeded)
            {
                return deadline;
            }
        }

        return null;
    }
}
