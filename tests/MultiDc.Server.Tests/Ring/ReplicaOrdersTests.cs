using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Control;
using MultiDc.Server.Replicas.Replacements;

namespace MultiDc.Server.Tests.Ring;

/// <summary>Orders for other replicas while the ring changes. Both keyspaces change already, so no leader is asked.</summary>
public sealed class ReplicaOrdersTests
{
    private static readonly DatacenterId East = new("east");
    private static readonly DatacenterId South = new("south");
    private static readonly DatacenterId West = new("west");
    private static readonly DatacenterId North = new("north");

    private readonly FakeTimeProvider time = new();
    private readonly FakeLinks links = new(East, [East, South, West, North]) { FoundingDatacenters = [East, South] };
    private readonly ReplicaOrders orders;
    private RingSnapshot ring;
    private int changes;
    private Action meanwhile = static () => { };

    public ReplicaOrdersTests()
    {
        orders = new(
            links, new(null!, links, TestGate.Open, time, NullLogger<ReplicaSetChanger>.Instance), new(links, TestGate.Open, null!), null!,
            null!, time);
        ring = new[] { West, North }.Aggregate(
            RingSnapshot.Empty, static (ring, added) => ring.WithDatacenter(new(added, [$"{added}:30000"])));
        ring = links.Datacenters.Aggregate(
            ring, static (ring, at) => ring.WithMembersOf(at, [new($"{at}/silo-1", at, 1) { Protocol = 1 }]));
        ring = (ring.WithKeyspace(new("k", 1, [East, South])) with { RingShard = new(ShardId.Ring.Keyspace, 1, [East, South]) })
            .WithReplicas("k", Replicas(West, 1)).WithReplicas(ShardId.Ring.Keyspace, Replicas(West, 1));
    }

    [Theory]
    [InlineData("k")]
    [InlineData(null)]
    public async Task A_datacenter_that_is_removed_at_the_same_moment_gets_no_replicas(string? keyspace)
    {
        meanwhile = () => ring = ring.WithoutDatacenter(North);
        Assert.Equal(
            "there is no datacenter 'north' any more", await RefusalAsync(orders.AlterAsync(keyspace, Replicas(North, 1), ChangeAsync)));
        Assert.Equal([East, South, West], KeyspaceK.Changed.Datacenters.AsEnumerable());
    }

    [Fact]
    public async Task A_keyspace_can_leave_a_datacenter_without_a_connection()
    {
        links.Datacenters = [East, South, North];
        Assert.Equal(new(null, true), await orders.AlterAsync("k", Replicas(West, 0), ChangeAsync));
        Assert.Equal([East, South], KeyspaceK.Changed.Datacenters.AsEnumerable());
        Assert.StartsWith("there is no datacenter 'west'", await RefusalAsync(orders.AlterAsync("k", Replicas(West, 1), ChangeAsync)));
        Assert.StartsWith("there is no datacenter 'wset'",
            await RefusalAsync(orders.AlterAsync("k", Replicas(new("wset"), 0), ChangeAsync)));
    }

    [Fact]
    public async Task A_datacenter_that_has_replicas_already_takes_no_other_one_s_place()
    {
        Assert.StartsWith(
            "keyspace 'k' has replicas in both 'south' and 'west'", await RefusalAsync(orders.ReplaceAsync(South, West, ChangeAsync)));
        Assert.Equal(new(null, true), await orders.ReplaceAsync(South, North, ChangeAsync));
        Assert.Equal([East, North, West], KeyspaceK.Changed.Datacenters.AsEnumerable());
        Assert.Equal(new(null, false), await orders.ReplaceAsync(South, North, ChangeAsync));
    }

    [Fact]
    public async Task A_datacenter_with_data_of_a_dropped_keyspace_is_not_replaced()
    {
        const string Why = "datacenter 'south' has data of the dropped keyspace 'old'. Restore or erase it first";
        var dropped = ring.WithKeyspace(new("old", 1, [South])).WithDropped("old", null, DateTimeOffset.UnixEpoch);
        var erased = dropped.WithErased(dropped.FindDropped("old", null));
        ring = dropped;
        Assert.StartsWith(Why, await RefusalAsync(orders.ReplaceAsync(South, North, ChangeAsync)));
        Assert.Same(dropped, ring);

        // It may be dropped after the first look.
        ring = erased;
        meanwhile = () => ring = dropped;
        Assert.StartsWith(Why, await RefusalAsync(orders.ReplaceAsync(South, North, ChangeAsync)));
        Assert.Same(dropped, ring);

        ring = erased;
        Assert.Equal(new(null, true), await orders.ReplaceAsync(South, North, ChangeAsync));
    }

    [Fact]
    public async Task Nothing_is_written_when_the_caller_no_longer_waits()
    {
        meanwhile = () => time.Advance(TimeSpan.FromSeconds(8));
        var before = ring;
        Assert.StartsWith("the silos took longer than 7 s", await RefusalAsync(orders.AlterAsync(null, Replicas(North, 1), ChangeAsync)));
        Assert.Same(before, ring);
        Assert.Equal(1, changes);
    }

    private KeyspaceDescriptor KeyspaceK => ring.TryGetKeyspace("k", out var found) ? found : throw new KeyNotFoundException();

    private static Dictionary<DatacenterId, int> Replicas(DatacenterId datacenter, int count) => new() { [datacenter] = count };

    private static async Task<string> RefusalAsync(Task<OperatorReply> asked) => Assert.IsType<Rejected>((await asked).Failure).Detail;

    private Task<WriteResult> ChangeAsync(Func<RingSnapshot, RingSnapshot> change)
    {
        ring = change(ring);
        changes++;
        meanwhile();
        meanwhile = static () => { };
        return Task.FromResult<WriteResult>(new Applied(new(1)));
    }
}
