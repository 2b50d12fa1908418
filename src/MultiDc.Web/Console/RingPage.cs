using MultiDc.Server.Diagnostics;

namespace MultiDc.Web.Console;

/// <summary>The shards of a keyspace in their order. Neighbours share an arc if there are many.</summary>
internal sealed record RingPage(string Keyspace, int Shards, IReadOnlyList<RingArc> Arcs)
{
    /// <summary>The most arcs.</summary>
    public const int MaxArcs = 256;

    /// <summary>Null if there is no such keyspace.</summary>
    public static RingPage? Of(SystemPicture picture, string name)
    {
        if (!picture.Ring.TryGetKeyspace(name, out var keyspace))
        {
            return null;
        }

        var (group, ofArc) = (keyspace.Group, ((keyspace.ShardCount - 1) / MaxArcs) + 1);
        return new(name, keyspace.ShardCount, [.. picture.Shards.Where(one => one.Id.Keyspace == group).Chunk(ofArc).Select(RingArc.Of)]);
    }
}

/// <summary>Shards that follow each other.</summary>
/// <param name="First">The number of the first.</param>
/// <param name="Count">How many.</param>
/// <param name="Leader">The datacenter that leads most of them.</param>
/// <param name="State">The state of the worst.</param>
/// <param name="Behind">The greatest lag of a replica.</param>
/// <param name="Bytes">Their keys and values. Null unless all are counted.</param>
/// <param name="WritesPerSecond">The log entries that they commit each second.</param>
internal sealed record RingArc(int First, int Count, string? Leader, ServiceState State, ulong Behind, long? Bytes, double WritesPerSecond)
{
    public static RingArc Of(ShardPicture[] shards) => new(
        shards[0].Id.Number, shards.Length, CountLeaders(shards).OrderByDescending(static one => one.Value).FirstOrDefault().Key,
        shards.Max(static shard => shard.Condition.State),
        shards.SelectMany(static shard => shard.Replicas.Select(shard.LagOf)).DefaultIfEmpty().Max(),
        shards.All(static shard => shard.Condition.Bytes is not null) ? shards.Sum(static shard => shard.Condition.Bytes) : null,
        Math.Round(shards.Sum(static shard => shard.Condition.WritesPerSecond), 2));

    public static IEnumerable<KeyValuePair<string, int>> CountLeaders(ShardPicture[] shards) =>
        shards.Select(static shard => shard.Leader?.Datacenter.Value).OfType<string>().CountBy(static datacenter => datacenter);
}
