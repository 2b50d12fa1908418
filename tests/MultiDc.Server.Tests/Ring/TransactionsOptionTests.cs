using System.Text;
using Microsoft.Extensions.Options;
using MultiDc.Ring;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Tools;

namespace MultiDc.Server.Tests.Ring;

/// <summary>The ring stores that a keyspace has transactions, and nothing makes it forget that.</summary>
public sealed class TransactionsOptionTests
{
    private const string Golden =
        """{"format":9,"version":2,"members":[],"keyspaces":[{"name":"bank","shardCount":4,"datacenters":["a"],"transactions":true}]}""";

    private static readonly KeyspaceChange TurnOn = new() { TurnsTransactionsOn = true };
    private static readonly KeyspaceDescriptor Bank = new("bank", 4, [new("a")]);
    private static readonly RingSnapshot Off = RingSnapshot.Empty.WithKeyspace(Bank);
    private static readonly RingSnapshot On = Off.WithChange("bank", TurnOn);

    [Fact]
    [Trait("Check", "true")]
    public void The_ring_is_in_format_9_only_while_a_keyspace_has_transactions()
    {
        Assert.Equal(StoredRings.InCurrentFormat(Golden), TextOf(On));
        Assert.Equal(On, RingSnapshotJson.Deserialize(Encoding.UTF8.GetBytes(Golden)));
    }

    [Theory]
    [InlineData("\"format\":9", "\"format\":8")]
    [InlineData("\"format\":9", "\"format\":11")]
    [InlineData("\"shardCount\":4", "\"shardCount\":1,\"acceptorGeneration\":1")]
    public void What_no_version_writes_is_not_read(string text, string other) =>
        Assert.Throws<FormatException>(() => RingSnapshotJson.Deserialize(Encoding.UTF8.GetBytes(Golden.Replace(text, other))));

    [Fact]
    public void Other_changes_leave_them_on()
    {
        var dropped = RingSnapshotJson.Deserialize(RingSnapshotJson.Serialize(On.WithDropped("bank", null, DateTimeOffset.UnixEpoch)));
        var growing = On.WithReplicas("bank", new Dictionary<DatacenterId, int> { [new("b")] = 1 });
        RingSnapshot[] rings =
        [
            On.WithChange("bank", new() { MaxValueBytes = 10 }), dropped.WithRestored(dropped.FindDropped("bank", null)),
            growing, growing.WithChanged(growing.Keyspaces[0]),
        ];
        Assert.All(rings, static ring => Assert.True(Assert.Single(ring.Keyspaces).HasTransactions));
        Assert.Same(On, On.WithChange("bank", TurnOn));
    }

    [Fact]
    public void A_second_creation_turns_them_neither_on_nor_off()
    {
        var limited = On.WithChange("bank", new() { MaxValueBytes = 10 });
        Assert.Same(limited, limited.WithKeyspace(Bank with { MaxValueBytes = 10 }));
        Assert.Same(On, On.WithKeyspace(TurnOn.ApplyTo(Bank)));
        var refusal = Assert.Throws<ArgumentException>(static () => Off.WithKeyspace(TurnOn.ApplyTo(Bank)));
        Assert.Contains("exists without transactions", refusal.Message);
    }

    [Fact]
    public void Registers_refuse_them()
    {
        var ring = RingSnapshot.Empty.WithKeyspace(KeyspaceDescriptor.OfRegisters("flags", [new("a")]));
        Assert.Contains("have no transactions", Assert.Throws<ArgumentException>(() => ring.WithChange("flags", TurnOn)).Message);
    }

    [Fact]
    public void A_ring_that_was_stored_without_the_option_gives_way_to_the_whole_one()
    {
        var passedOn = On with { Keyspaces = [Bank] };
        var view = new RingView(Options.Create(new MultiDcOptions()));
        view.Learn(passedOn);
        view.Learn(On);
        view.Learn(passedOn);
        Assert.Same(On, view.Ring);

        var stored = On with { KnowsDropped = false };
        Assert.Same(stored, RingMender.FindNewest([passedOn, stored, passedOn]));
    }

    private static string TextOf(RingSnapshot ring) => Encoding.UTF8.GetString(RingSnapshotJson.Serialize(ring));
}
