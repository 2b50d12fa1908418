using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;
using MultiDc.Server.Hosting;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Tools;

namespace MultiDc.Server.Tests.Ring;

/// <summary>Each way in which a keyspace enters the ring: a refusal changes nothing, and what exists is never refused.</summary>
public sealed class KeyspaceCreationTests : ISiloTopology, IDisposable
{
    private static readonly KeyspaceDescriptor Old = new("old", 1, [new("east"), new("north"), new("west")]);

    private readonly TestLog log = new();
    private readonly ILoggerFactory loggers;
    private readonly KeyspaceOrders orders;
    private RingSnapshot ring = Old.Datacenters.Aggregate(
        RingSnapshot.Empty.WithKeyspace(Old),
        static (ring, at) => ring.WithMembersOf(at, [new("s", at, 1) { Protocol = SiloProtocol.Current }]));

    private string? down;

    public KeyspaceCreationTests()
    {
        loggers = LoggerFactory.Create(logging => log.AddTo(logging, "east"));
        var options = Options.Create(new MultiDcOptions { Keyspaces = { new() { Name = "configured", ShardCount = 1 } } });
        var links = new FakeLinks(Old.Datacenters[0], [.. Old.Datacenters]) { LinkTo = to => new Link(to, to.Value != down) };
        orders = new(
            links, new(links, TestGate.Open, null!), null!, this, options, new FakeTimeProvider(), loggers.CreateLogger<KeyspaceOrders>());
    }

    long ISiloTopology.View => 1;

    public void Dispose() => loggers.Dispose();

    [Fact]
    public async Task While_a_datacenter_is_down_keyspaces_begin_with_all_their_replicas()
    {
        down = "north";
        Assert.IsType<Applied>(await orders.CreateAsync(new("new", 1, []), ChangeAsync));
        Assert.IsType<Applied>(await orders.CreateAsync(KeyspaceDescriptor.OfRegisters("flags"), ChangeAsync));
        await orders.ResetAsync("old", new(5), ChangeWithoutAnswerAsync);
        ring = orders.WithConfigured(ring);

        Assert.Equal(["configured", "flags", "new", "old"], ring.Keyspaces.Select(static keyspace => keyspace.Name));
        Assert.All(ring.Keyspaces, static keyspace => Assert.Equal(Old.Places.ToArray(), keyspace.Places.ToArray()));
        Assert.True(ring.Keyspaces[^1].FirstIndex > 5);
    }

    [Fact]
    public async Task After_a_replacement_no_new_keyspace_counts_on_the_replaced_datacenter()
    {
        DatacenterId north = new("north"), south = new("south");
        ring = ring.WithDatacenter(new(south, ["south:30000"])).WithReplacement(north, south)
            .WithReplicas("old", new Dictionary<DatacenterId, int> { [north] = 0, [south] = 1 });
        var moving = ring;
        var refusal = Assert.IsType<Rejected>(await orders.CreateAsync(Old with { Name = "named" }, ChangeAsync));
        Assert.EndsWith("north was replaced by south. Name the other datacenters, as in --replicas east=1,south=1,west=1", refusal.Detail);
        Assert.IsType<Applied>(await orders.CreateAsync(new("old", 1, []), ChangeAsync));
        Assert.Same(moving, ring);

        ring = ring.WithChanged(ring.Keyspaces[0]);
        Assert.IsType<Applied>(await orders.CreateAsync(new("old", 1, []), ChangeAsync));
        Assert.IsType<Applied>(await orders.CreateAsync(new("new", 1, []) { Survives = SurvivalGoal.Datacenter }, ChangeAsync));
        Assert.IsType<Applied>(await orders.CreateAsync(KeyspaceDescriptor.OfRegisters("flags"), ChangeAsync));
        ring = orders.WithConfigured(ring);

        Assert.Equal(4, ring.Keyspaces.Length);
        Assert.All(ring.Keyspaces, static keyspace => Assert.Equal("east south west", string.Join(' ', keyspace.Places)));
    }

    [Fact]
    public async Task While_a_datacenter_is_down_and_the_ring_lists_no_silos_no_keyspace_begins_that_needs_it()
    {
        var before = ring = ring with { Members = [] };
        down = "north";
        var refusal = Assert.IsType<Rejected>(await orders.CreateAsync(Old with { Name = "new" }, ChangeAsync));
        Assert.Equal(RejectionReason.Unavailable, refusal.Reason);
        Assert.Contains("no answer from north: a new shard needs 3 of its 3 replicas", refusal.Detail);
        Assert.Contains("no answer from north", Assert.IsType<Rejected>(await orders.ResetAsync("old", new(5), ChangeAsync)).Detail);
        Assert.IsType<Applied>(await orders.CreateAsync(Old, ChangeAsync));
        Assert.Same(before, ring);
        Assert.Same(before, orders.WithConfigured(orders.WithConfigured(ring)));
        Assert.Contains("keyspace 'configured' is not created", Assert.Single(log.Lines));

        Assert.IsType<Applied>(await orders.CreateAsync(new("elsewhere", 1, [new("east"), new("west")]), ChangeAsync));
        Assert.True(orders.WithConfigured(RingSnapshot.Empty).TryGetKeyspace("configured", out _));
        down = null;
        Assert.True(orders.WithConfigured(ring).TryGetKeyspace("configured", out _));
    }

    [Fact]
    public async Task A_purpose_is_recorded_and_does_not_change_silently()
    {
        var declared = Old with { Name = "declared", Purpose = KeyspacePurpose.Membership };
        Assert.IsType<Applied>(await orders.CreateAsync(declared, ChangeAsync));
        Assert.IsType<Applied>(await orders.CreateAsync(declared with { Purpose = null }, ChangeAsync));
        var other = await orders.CreateAsync(declared with { Purpose = KeyspacePurpose.Consul }, ChangeAsync);
        Assert.Contains("exists with the purpose 'membership'", Assert.IsType<Rejected>(other).Detail);
        Assert.Equal([KeyspacePurpose.Membership, null], ring.Keyspaces.Select(static keyspace => keyspace.Purpose));
    }

    [Fact]
    public void A_purpose_is_an_optional_field_that_does_not_raise_the_format()
    {
        const string Golden = """{"format":1,"version":1,"members":[],"keyspaces":[{"name":"a","shardCount":1,"datacenters":["east"],"""
            + "\"purpose\":\"membership\"}]}";
        RingSnapshot stored = new(new(1), [], [new("a", 1, [new("east")]) { Purpose = KeyspacePurpose.Membership }]);

        Assert.Equal(StoredRings.InCurrentFormat(Golden), System.Text.Encoding.UTF8.GetString(RingSnapshotJson.Serialize(stored)));
        Assert.Equal(KeyspacePurpose.Membership, RingSnapshotJson.Deserialize(RingSnapshotJson.Serialize(stored)).Keyspaces[0].Purpose);
    }

    [Fact]
    public async Task A_system_past_a_limit_gets_no_more_keyspaces_and_keeps_those_that_it_has()
    {
        ring = Enumerable.Range(0, 5)
            .Aggregate(ring, static (ring, at) => ring.WithKeyspace(Old with { Name = $"k{at}", ShardCount = 4096 }));
        var before = ring;
        var refusal = Assert.IsType<Rejected>(await orders.CreateAsync(Old with { Name = "new" }, ChangeAsync));
        Assert.Equal(RejectionReason.LimitReached, refusal.Reason);
        Assert.Same(before, orders.WithConfigured(ring));
        Assert.IsType<Applied>(await orders.CreateAsync(Old, ChangeAsync));
        Assert.IsType<Applied>(await KeyspaceOrders.AlterAsync("old", new() { MaxValueBytes = 10 }, ChangeAsync));
        ring = ring.WithDropped("old", null, DateTimeOffset.UnixEpoch);
        Assert.Null((await orders.RestoreAsync("old", null, ChangeAsync)).Failure);
    }

    [Fact]
    public async Task New_keyspaces_of_Raft_shards_have_transactions_unless_these_are_declined()
    {
        KeyspaceDescriptor[] wanted =
        [
            new("new", 2, []), new("declined", 2, []) { HasTransactions = false }, KeyspaceDescriptor.OfRegisters("flags"), Old,
        ];
        foreach (var keyspace in wanted.Concat(wanted))
        {
            Assert.IsType<Applied>(await orders.CreateAsync(keyspace, ChangeAsync));
        }

        ring = orders.WithConfigured(ring);
        await orders.ResetAsync("declined", new(ring.Keyspaces.Max(static one => one.FirstIndex)), ChangeWithoutAnswerAsync);
        Assert.Equal(["configured", "new"], ring.Keyspaces.Where(static one => one.HasTransactions).Select(static one => one.Name));
    }

    [Fact]
    public async Task Transactions_outlast_a_reset()
    {
        var turnOn = new KeyspaceChange { TurnsTransactionsOn = true };
        Assert.IsType<Applied>(await KeyspaceOrders.AlterAsync("old", turnOn, ChangeAsync));

        await orders.ResetAsync("old", new(5), ChangeWithoutAnswerAsync);
        Assert.True(Assert.Single(ring.Keyspaces) is { FirstIndex: > 5, HasTransactions: true });
    }

    IReadOnlyList<SiloPlace> ISiloTopology.SilosOf(DatacenterId datacenter) => [];

    string ISiloTopology.Describe() => "";

    private Task<WriteResult> ChangeAsync(Func<RingSnapshot, RingSnapshot> change)
    {
        ring = change(ring);
        return Task.FromResult<WriteResult>(new Applied(new(1)));
    }

    // After an answer, a reset would go on to end the former replicas.
    private Task<WriteResult> ChangeWithoutAnswerAsync(Func<RingSnapshot, RingSnapshot> change)
    {
        ring = change(ring);
        return Task.FromResult<WriteResult>(new Unknown("late"));
    }

    private sealed record Link(DatacenterId Datacenter, bool IsUp) : IDatacenterLink
    {
        public IReadOnlyList<string> Gateways => ["gateway:30000"];

        public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
            where TGrain : class, IGrainWithStringKey => throw new NotSupportedException();
    }
}
