using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using MultiDc.Grains;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Serving;

/// <summary>Counts the requests that this silo's replicas have answered, by keyspace and <see cref="RequestOrigin"/>.</summary>
internal sealed class OriginCounts
{
    /// <summary>Callers choose their origin. So further ones count as unknown, until the next <see cref="Take"/>.</summary>
    public const int MaxCounts = 16_384;

    private readonly ConcurrentDictionary<(string Group, uint Origin), StrongBox<long>> counts = new();

    public void Add(string group, uint origin, int requests)
    {
        if (!counts.TryGetValue((group, origin), out var count))
        {
            count = counts.GetOrAdd((group, counts.Count < MaxCounts ? origin : RequestOrigin.Unknown), static _ => new());
        }

        Interlocked.Add(ref count.Value, requests);
    }

    /// <summary>Returns the counts, and begins anew. Requests of that very moment may be missed.</summary>
    public OriginCount[] Take() =>
        [.. counts.Where(counts.TryRemove).Select(static one => new OriginCount(one.Key.Group, one.Key.Origin, one.Value.Value))];
}
