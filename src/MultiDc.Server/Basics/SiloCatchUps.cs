using System.Collections.Concurrent;
using MultiDc.Grains;

namespace MultiDc.Server.Basics;

/// <summary>The followers that are behind the leaders of a silo. Any thread may use it.</summary>
internal sealed class SiloCatchUps
{
    private readonly ConcurrentDictionary<object, ReplicaCatchUp[]> byLeader = [];
    private int limitedShards;

    public IEnumerable<ReplicaCatchUp> All => byLeader.SelectMany(static leader => leader.Value);

    /// <summary>The number of shards whose writes have a limit. They share the silo's budget for the log.</summary>
    public int LimitedShards => Volatile.Read(ref limitedShards);

    public void AddLimitedShards(int count) => Interlocked.Add(ref limitedShards, count);

    public void Publish(object leader, ReplicaCatchUp[]? followers)
    {
        if (followers is null)
        {
            byLeader.TryRemove(leader, out _);
        }
        else
        {
            byLeader[leader] = followers;
        }
    }
}
