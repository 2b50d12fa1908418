using MultiDc.Grains;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Queries.Core;

namespace MultiDc.OrleansProviders.Queries.Runtime;

/// <summary>Adds the entries of a state's indexes to its writes. It lives as long as the activation, and runs on its scheduler.</summary>
/// <param name="indexes">All have the same state.</param>
/// <param name="tracked">The same indexes, as a batch names them.</param>
/// <param name="tag">The grain.</param>
internal sealed class IndexWriter(IndexDefinition[] indexes, TrackedIndex[] tracked, string tag)
{
    private StateETag knownETag;
    private FormerEntry[]? known;

    public IndexDefinition[] Indexes => indexes;

    /// <param name="etag">The ETag that was read.</param>
    /// <param name="state">Null if the state is absent.</param>
    public void OnRead(StateETag etag, object? state)
    {
        knownETag = etag;
        known = Array.ConvertAll(indexes, index => new FormerEntry(TryFindEntry(index, state), IsStored: false));
    }

    /// <summary>Writes a change with its entries. If a selector throws, nothing is written.</summary>
    public async Task<StateETag> WriteAsync(StateChange change, Func<StateChange, Task<StateETag>> write)
    {
        // Queries see the stored state. The grain's object may have members that are not stored, and may change during the write.
        var state = change.Clears ? null : indexes[0].States.Deserialize(change.Content);
        var again = state is not null && Array.Exists(indexes, static index => index.MayVary)
            ? indexes[0].States.Deserialize(change.Content)
            : state;
        var entries = Array.ConvertAll(indexes, index => EntryOf(index, state, change.Key));

        // The shard marks a state for which no entry can stand, and so makes queries report it.
        var isStable = Array.ConvertAll(indexes, index => ReferenceEquals(state, again) || index.AreAlike(state!, again!));
        var maintained = isStable.Contains(false) ? [.. tracked.Where((_, at) => isStable[at])] : tracked;
        List<WriteOperation> steps = [.. change.Then];
        for (var at = 0; at < indexes.Length; at++)
        {
            if (isStable[at])
            {
                steps.AddRange(IndexWrites.Plan(indexes[at].Keys, tag, FormerOf(at, change.ETag), entries[at]));
            }
        }

        var written = await write(change with { Then = [.. steps], Maintains = maintained.Length == 0 ? null : maintained });
        knownETag = written;
        known = [.. entries.Select((entry, at) => new FormerEntry(entry, IsStored: isStable[at]))];
        return written;
    }

    private string? EntryOf(IndexDefinition index, object? state, string key)
    {
        try
        {
            return index.EntryOf(state, tag);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw new OrleansException(
                $"The state '{key}' was not written, because it makes the selector of the index '{index.Name}' throw: {exception.Message}",
                exception);
        }
    }

    private FormerEntry FormerOf(int index, StateETag etag)
    {
        if (etag == default)
        {
            return new(null, IsStored: true);
        }

        return known is not null && knownETag == etag ? known[index] : default;
    }

    // The grain must be able to activate and correct such a state. Queries and the index's worker report the exception.
    private string? TryFindEntry(IndexDefinition index, object? state)
    {
        try
        {
            return index.EntryOf(state, tag);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return null;
        }
    }
}
