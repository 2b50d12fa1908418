using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

/// <summary>How a client turns transactions on, and which batches over several shards it refuses by itself.</summary>
public sealed class TransactionsOptionTests : IDisposable
{
    private static readonly KeyspaceChange TurnOn = new() { TurnsTransactionsOn = true };

    // Each letter has a shard.
    private static readonly KeyspaceDescriptor Bank = KeyspaceDescriptor.OfRanges(
        "bank", Enumerable.Range('b', 19).Select(static letter => (ReadOnlyMemory<byte>)new[] { (byte)letter }), [A, B, C]);

    private readonly FakeDatacenters world = new();
    private readonly ShardRouter router;
    private readonly IMultiDcClient client;
    private RingSnapshot ring = RingSnapshot.Empty.WithKeyspace(Bank);

    public TransactionsOptionTests()
    {
        var time = new FakeTimeProvider();
        world.Ring = _ => Task.FromResult<RingSnapshot?>(ring);
        world.AlterKeyspace = (_, name, change) => Adopt(ring.WithChange(name, change));
        world.DefineKeyspace = (_, keyspace) => Adopt(ring.WithKeyspace(keyspace));
        router = new(world, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        client = new MultiDcClient(world, new(world, time, NullLogger<RingCache>.Instance), router, new(), time, static () => 0.5);
    }

    public void Dispose() => router.Dispose();

    [Fact]
    public async Task They_are_turned_on_at_creation_or_later()
    {
        Assert.All(await TurnOnBothWaysAsync(), static result => Assert.IsType<Applied>(result));
        Assert.Equal([true, true], ring.Keyspaces.Select(static keyspace => keyspace.HasTransactions));
    }

    [Fact]
    public async Task A_ring_that_lacks_the_option_gives_way_to_the_whole_one()
    {
        var whole = ring.WithChange("bank", TurnOn);
        var passedOn = ring = whole with { Keyspaces = [Bank] };
        Assert.Contains("multidc keyspace alter bank --transactions on", RefusalOf(await PutAsync(2)));
        ring = whole;
        Assert.IsType<Applied>(await PutAsync(2));
        ring = passedOn;
        Assert.Same(whole, await client.GetRingAsync());
    }

    [Fact]
    public async Task Too_many_shards_and_an_else_branch_are_not_sent()
    {
        ring = ring.WithChange("bank", TurnOn);
        Assert.StartsWith("the keys are in 17 shards; at most 16 are allowed", RefusalOf(await PutAsync(17)));
        Assert.Contains("else branch", RefusalOf(await client.BatchAsync("bank", [When.Exists("a")], [Do.Delete("b")], [Do.Get("a")])));
        Assert.Empty(world.Writes);
        Assert.IsType<Applied>(await PutAsync(16));
    }

    private static string RefusalOf(WriteResult result)
    {
        var rejected = Assert.IsType<Rejected>(result);
        Assert.Equal(RejectionReason.InvalidArgument, rejected.Reason);
        return rejected.Detail;
    }

    private Task<WriteResult> PutAsync(int shards) =>
        client.BatchAsync("bank", null, Enumerable.Range('a', shards).Select(static letter => Do.Put($"{(char)letter}", "v")));

    private async Task<WriteResult[]> TurnOnBothWaysAsync() =>
        [await client.AlterKeyspaceAsync("bank", TurnOn), await client.CreateKeyspaceAsync(TurnOn.ApplyTo(new("new", 2, default)))];

    private Task<WriteResult> Adopt(RingSnapshot next)
    {
        ring = next;
        return Task.FromResult<WriteResult>(new Applied(new(1)));
    }
}
