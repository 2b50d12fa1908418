using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Simulation.Deadlines;

/// <summary>Adds shards, a ring and lagging replicas to the model of the store.</summary>
internal sealed class ShardedConnection(DeadlineWorld world, DeadlineSilo silo, IMultiDcClient inner) : DelegatingMultiDcClient(inner)
{
    // A shard may return fewer entries than were asked for.
    private const int PageSize = 5;

    public override Task<RingSnapshot?> GetRingAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult<RingSnapshot?>(RingSnapshot.Empty with { Keyspaces = [world.Keyspace] });

    public override Task<WriteResult> WriteAsync(
        string keyspace, WriteOperation operation, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        world.Work++;
        return Inner.WriteAsync(keyspace, operation, timeout, cancellationToken);
    }

    public override async Task<ShardPage> ScanShardAsync(
        ShardPageRequest request, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        var level = request.MayBeStale ? ReadLevel.AtLeast("any", default) : ReadLevel.Linearizable;
        if (await Inner.GetAsync(request.Keyspace.Name, "any"u8.ToArray(), level, timeout, cancellationToken) is ReadRejected rejected)
        {
            return ShardPage.Of(rejected);
        }

        if (request.Keyspace.ShardCount != world.Keyspace.ShardCount)
        {
            world.Note("ScanOfRetiredShard");
            return ShardPage.Of(new(RejectionReason.UnknownKeyspace, "the shard was split"));
        }

        var time = request.MayBeStale ? world.StuckReplicas.GetValueOrDefault(silo.Cluster, world.Now - world.ReplicaLag) : world.Now;
        var found = world.Marks.Values.Where(mark => mark.WrittenAt <= time && time < mark.DeletedAt).Select(static mark => mark.Entry)
            .Where(entry => request.Keys.Contains(entry.Key.Span) && world.Keyspace.ShardOf(entry.Key.Span).Number == request.Shard)
            .Where(entry => entry.Key.Span.SequenceCompareTo(request.LastKey) > 0).ToList();
        var count = Math.Min(request.Limit, PageSize);
        world.Work += found.Count + (request.MayBeStale ? 0 : 1);
        return new([.. found.Take(count)], found.Count > count, world.Store.Revision, []);
    }

    protected override IMultiDcClient Wrap(IMultiDcClient inner) => new ShardedConnection(world, silo, inner);
}
