using System.Text;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Access;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Tests.Trust;

/// <summary>What is taken for a request of a silo of release 0.1.0, which shows no credential.</summary>
public sealed class EarlierRequestsTests
{
    private static readonly DatacenterId Ber = new("ber");
    private static readonly DatacenterId Fra = new("fra");
    private static readonly RingSnapshot Before = RingSnapshot.Empty
        .WithMembersOf(Ber, [new("s1", Ber, 1) { Protocol = 1 }]).WithMembersOf(Fra, [new("s1", Fra, 1)])
            .WithKeyspace(new("orders", 4, [Ber, Fra])).WithKeyspace(new("carts", 4, [Ber, Fra]));

    /// <summary>Everything that a ring grain makes of a ring.</summary>
    public static TheoryData<string, RingSnapshot> Successors => new()
    {
        { "members", Before.WithMembersOf(Fra, [new("s1", Fra, 2), new("s2", Fra, 1)]) },
        { "no member left", Before.WithMembersOf(Fra, []) },
        { "members and configured keyspaces",
            Before.WithMembersOf(Fra, [new("s2", Fra, 1)]).WithKeyspace(new("a", 1, [Ber])).WithKeyspace(new("b", 1, [Ber])) },
        { "a change", Before.WithChange("orders", new() { MaxValueBytes = 10 }) },
        { "a drop", Before.WithoutKeyspace("orders", null) },
        { "a keyspace, the protocols lost",
            new RingSnapshot(Before.Version, [.. Before.Members.Select(static m => m with { Protocol = 0 })], Before.Keyspaces)
            .WithKeyspace(new("a", 1, [Ber])) },
    };

    /// <summary>What none makes.</summary>
    public static TheoryData<string, RingSnapshot> Others => new()
    {
        { "nothing", RingSnapshot.Empty },
        { "the same", Before },
        { "an earlier one", RingSnapshot.Empty.WithKeyspace(new("a", 1, [Ber])) },
        { "a version that leaves no room", Before.WithMembersOf(Fra, []) with { Version = new(ulong.MaxValue) } },
        { "a version too many", Before.WithMembersOf(Fra, []) with { Version = new(Before.Version.Value + 2) } },
        { "a keyspace missing, and no drop",
            Before with { Version = new(Before.Version.Value + 1), Keyspaces = Before.Keyspaces.RemoveAt(0) } },
        { "all keyspaces dropped", Before.WithoutKeyspace("orders", null).WithoutKeyspace("carts", null) },
        { "other shards", Before with {
            Version = new(Before.Version.Value + 1), Keyspaces = [Before.Keyspaces[0], Before.Keyspaces[1] with { ShardCount = 5 }] } },
        { "a system keyspace", Before.WithKeyspace(new("multidc.more", 1, [Ber])) },
        { "an added datacenter", Before.WithMembersOf(Fra, []) with { AddedDatacenters = [new(new("par"), ["p1:30000"])] } },
        { "a dropped keyspace that is kept",
            Before.WithMembersOf(Fra, []) with { LastDrop = new(1), DroppedKeyspaces = [new(Before.Keyspaces[0], new(1), default, 1)] } },
        { "two datacenters at once", Before.WithMembersOf(Fra, []).WithMembersOf(Ber, []) },
    };

    [Theory]
    [MemberData(nameof(Successors))]
    public void A_ring_that_follows_is_taken(string what, RingSnapshot after) => Assert.True(Has("ring", Ring(Before), Ring(after)), what);

    [Theory]
    [MemberData(nameof(Others))]
    public void A_ring_that_does_not_follow_is_not(string what, RingSnapshot after) =>
        Assert.False(Has("ring", Ring(Before), Ring(after)), what);

    [Fact]
    public void The_first_ring_is_taken_and_nothing_in_the_place_of_rubbish_nor_rubbish()
    {
        Assert.True(Has("ring", null, Ring(RingSnapshot.Empty.WithMembersOf(Ber, [new("s1", Ber, 1)]))));
        Assert.False(Has("ring", "rubbish"u8.ToArray(), Ring(Before)));
        Assert.False(Has("ring", Ring(Before), "rubbish"u8.ToArray()));
        Assert.False(Has("ring", null, "{}"u8.ToArray()));
    }

    [Fact]
    public void Records_of_homes_and_stores_are_taken_as_the_register_writes_them()
    {
        var (one, other) = (Guid.NewGuid(), Guid.NewGuid());
        var (first, second) = (new ReplicaHome(one, 0).Serialize(), new ReplicaHome(other, 1).Serialize());
        Assert.True(Has("home/orders/1@ber", null, first));
        Assert.True(Has("home/orders/1@ber", first, second));
        Assert.True(Has("home/orders/1@ber#2", null, first));
        Assert.False(Has("home/orders/1@ber", null, second));
        Assert.False(Has("home/orders/1@ber", first, new ReplicaHome(other, 0).Serialize()));
        Assert.False(Has("home/orders/1@ber", first, new ReplicaHome(other, 2).Serialize()));
        Assert.False(Has("home/orders", null, first));
        Assert.True(Has($"owner/{one}", null, "ber/s1"u8.ToArray()));
        Assert.True(Has("silo/ber/s1", first, other.ToByteArray()));
        Assert.True(Has($"retired/{one}", null, other.ToByteArray()));
        Assert.False(Has($"retired/{one}", first, other.ToByteArray()));
        Assert.False(Has("anything", null, first));

        // With the homes of a shard's other replicas as a condition.
        var key = "home/orders/1@ber"u8.ToArray();
        var apart = Compare.Absent("home/orders/1@ber#2"u8.ToArray());
        Assert.True(Has(BatchOperation.Of([Compare.Absent(key), apart], [new PutOperation(key, first)])));
        Assert.True(Has(BatchOperation.Of([Compare.ValueEquals(key, first), apart], [new PutOperation(key, second)])));
        Assert.False(Has(BatchOperation.Of([apart], [new PutOperation(key, first)])));
        Assert.False(Has(BatchOperation.Of(
            [Compare.Absent(key)], [new PutOperation(key, first), new DeleteOperation("ring"u8.ToArray())])));
        Assert.False(Has(BatchOperation.Of(
            [Compare.Absent(key)], [new PutOperation(key, first)], [new DeleteOperation("ring"u8.ToArray())])));
    }

    [Fact]
    public void Nothing_else_is_written_and_only_single_keys_are_read()
    {
        var key = "ring"u8.ToArray();
        Assert.False(Has(new PutOperation(key, Ring(Before))));
        Assert.False(Has(new DeleteOperation(key)));
        Assert.False(Has(new AppendOperation(key, key)));
        Assert.True(EarlierRequests.Has(nameof(IReplicaGrain.ReadAsync), null));
        Assert.True(EarlierRequests.Has(nameof(IReplicaGrain.OpenSessionAsync), null));
        foreach (var method in typeof(IReplicaGrain).GetMethods()
            .Select(static method => method.Name).Except(["ReadAsync", "ReadManyAsync", "OpenSessionAsync"]))
        {
            Assert.False(EarlierRequests.Has(method, null), method);
        }
    }

    private static byte[] Ring(RingSnapshot ring) => RingSnapshotJson.Serialize(ring);

    private static bool Has(string key, byte[]? before, byte[] after) =>
        Has(new CompareAndSetOperation(Encoding.UTF8.GetBytes(key), before is null ? (ReadOnlyMemory<byte>?)null : before, after));

    private static bool Has(WriteOperation operation)
    {
        var write = new WriteRequest(new(1), new(1), operation, TimeSpan.FromSeconds(1));
        var taken = EarlierRequests.Has(nameof(IReplicaGrain.WriteAsync), write);
        Assert.Equal(taken, EarlierRequests.Has(nameof(IReplicaGrain.WriteManyAsync), new WriteManyRequest([write])));
        return taken;
    }
}
