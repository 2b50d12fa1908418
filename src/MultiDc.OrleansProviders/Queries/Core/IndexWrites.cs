using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Queries.Core;

/// <summary>What a writer knows about the entry of the state that it replaces.</summary>
/// <param name="Entry">The entry that this state must have. Null if there is none, or if it is not known.</param>
/// <param name="IsStored">True if the entry was written with that state, or the state is absent. Otherwise there may be a mark.</param>
internal readonly record struct FormerEntry(string? Entry, bool IsStored);

/// <summary>Decides which steps keep an index correct.</summary>
internal static class IndexWrites
{
    /// <summary>The value of an entry, which is only the version of its format.</summary>
    private static readonly byte[] EntryValue = StoredValue.Of([]);

    public static WriteOperation Put(string key) => Do.PutBytes(key, EntryValue);

    /// <summary>The steps that join the write of a state. A later write that keeps the value needs none.</summary>
    /// <param name="keys">The keys of the index.</param>
    /// <param name="tag">The grain.</param>
    /// <param name="former">The entry before the write.</param>
    /// <param name="entry">The entry after the write, if any.</param>
    public static IEnumerable<WriteOperation> Plan(IndexKeys keys, string tag, FormerEntry former, string? entry)
    {
        if (former.Entry is not null && former.Entry != entry)
        {
            yield return Do.Delete(former.Entry);
        }

        if (entry is not null && (former.Entry != entry || !former.IsStored))
        {
            yield return Put(entry);
        }

        if (!former.IsStored)
        {
            yield return Do.Delete(keys.Mark(tag));
        }
    }
}
