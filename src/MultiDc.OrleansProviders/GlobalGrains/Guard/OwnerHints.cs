using System.Collections.Concurrent;
using MultiDc.OrleansProviders.GlobalGrains.Core;

namespace MultiDc.OrleansProviders.GlobalGrains.Guard;

/// <summary>
/// A cache of two generations. A wrong hint only costs a refusal. An unused hint goes before Orleans would deactivate its idle grain.
/// </summary>
internal sealed class OwnerHints
{
    public const int MaxOfGeneration = 250_000;

    public static readonly TimeSpan GenerationLength = TimeSpan.FromMinutes(5);

    private volatile ConcurrentDictionary<GrainId, OwnerHint> young = new();
    private volatile ConcurrentDictionary<GrainId, OwnerHint> old = new();
    private int added;

    public OwnerHint? Find(GrainId grain)
    {
        if (young.TryGetValue(grain, out var hint))
        {
            return hint;
        }

        if (!old.TryGetValue(grain, out hint))
        {
            return null;
        }

        Add(grain, hint);
        return hint;
    }

    public void Add(GrainId grain, OwnerHint hint)
    {
        young[grain] = hint;
        if (Interlocked.Increment(ref added) == MaxOfGeneration)
        {
            Age();
        }
    }

    public void Forget(GrainId grain)
    {
        old.TryRemove(grain, out _);
        young.TryRemove(grain, out _);
    }

    public void Age()
    {
        (old, young) = (young, new());
        Volatile.Write(ref added, 0);
    }
}
