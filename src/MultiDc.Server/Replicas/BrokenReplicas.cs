using System.Collections.Concurrent;

namespace MultiDc.Server.Replicas;

/// <summary>The replicas of this silo that have stopped over a fault, and do not start again by themselves.</summary>
internal sealed class BrokenReplicas
{
    private readonly ConcurrentDictionary<ReplicaAddress, bool> all = [];
    private volatile bool lackedMemory;

    /// <summary>True if one has stopped because the process had no memory left. A new process mends that.</summary>
    public bool LackedMemory => lackedMemory;

    public void Add(ReplicaAddress replica, bool isOutOfMemory)
    {
        if (isOutOfMemory)
        {
            lackedMemory = true;
        }

        all[replica] = true;
    }

    /// <summary>The activation of the replica has ended. The next one opens the store again.</summary>
    public void Remove(ReplicaAddress replica) => all.TryRemove(replica, out _);

    /// <summary>Names them. Null if there is none.</summary>
    /// <param name="isNeeded">False for a replica that nobody misses.</param>
    public string? Describe(Func<ReplicaAddress, bool> isNeeded) =>
        all.Where(one => isNeeded(one.Key)).Select(static one => one.Key.ToString()).Order(StringComparer.Ordinal).ToArray() switch
        {
            [] => null,
            [var one] => $"replica {one} is broken and stays down",
            var several => $"{several.Length} replicas are broken and stay down, such as {several[0]}",
        };
}
