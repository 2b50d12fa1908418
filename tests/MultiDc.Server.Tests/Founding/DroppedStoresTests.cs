using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Tests.Founding;

/// <summary>Which stores dropped keyspaces need to be restored.</summary>
public sealed class DroppedStoresTests
{
    private const int Shards = 100;
    private static readonly DatacenterId[] Datacenters = [new("dc1"), new("dc2"), new("dc3")];
    private static readonly Guid[] Stores = [.. Enumerable.Range(1, 4).Select(static number => new Guid(number, 0, 0, new byte[8]))];

    private readonly Records records = new();
    private RingSnapshot ring = RingSnapshot.Empty.WithKeyspace(new("orders", Shards, [.. Datacenters]))
        .WithDropped("orders", null, DateTimeOffset.UnixEpoch);

    public DroppedStoresTests()
    {
        foreach (var shard in Enumerable.Range(0, Shards))
        {
            foreach (var (datacenter, store) in Datacenters.Zip(Stores))
            {
                records.All[$"home/orders/{shard}@{datacenter}"] = new ReplicaHome(store, 0).Serialize();
            }
        }
    }

    [Fact]
    public async Task One_of_three_may_go_but_not_a_second_one()
    {
        Assert.Null(await FindNeedAsync(Stores[0]));
        records.All[$"retired/{Stores[2]}"] = Guid.Empty.ToByteArray();
        Assert.Contains("the dropped keyspace 'orders' needs to be restored", await FindNeedAsync(Stores[0]));
        Assert.Null(await FindNeedAsync(Stores[3]));

        ring = ring.WithErased(ring.FindDropped("orders", null));
        Assert.Null(await FindNeedAsync(Stores[0]));
    }

    [Fact]
    public async Task A_seat_that_never_had_a_store_holds_nothing()
    {
        records.All.Remove("home/orders/7@dc2");
        Assert.NotNull(await FindNeedAsync(Stores[0]));
    }

    [Fact]
    public async Task The_ring_is_asked_only_a_few_times()
    {
        Assert.Null(await FindNeedAsync(Stores[0]));
        Assert.InRange(records.Requests, 1, 20);
    }

    private async Task<string?> FindNeedAsync(Guid lost)
    {
        var register = new ReplicaHomes(records);
        return await new DroppedStores(register).FindNeedAsync(lost, await register.ListAsync(Datacenters[0], ring), ring);
    }

    private sealed class Records : IRingRecords
    {
        public Dictionary<string, byte[]> All { get; } = [];

        public int Requests { get; private set; }

        public Task<ReadOnlyMemory<byte>?> GetAsync(string key)
        {
            Requests++;
            return Task.FromResult(All.TryGetValue(key, out var value) ? (ReadOnlyMemory<byte>?)value : null);
        }

        public Task<IReadOnlyDictionary<string, ReadOnlyMemory<byte>>> ListAsync(string prefix)
        {
            Requests++;
            return Task.FromResult<IReadOnlyDictionary<string, ReadOnlyMemory<byte>>>(
                All.Where(record => record.Key.StartsWith(prefix, StringComparison.Ordinal))
                    .ToDictionary(static record => record.Key, static record => (ReadOnlyMemory<byte>)record.Value));
        }

        public Task<bool> TryReplaceAsync(
            string key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value,
            IReadOnlyCollection<KeyValuePair<string, ReadOnlyMemory<byte>?>>? unchanged) => throw new NotSupportedException();
    }
}
