using System.Reflection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;
using MultiDc.Server.Hosting;
using MultiDc.Testing.Links;

namespace MultiDc.Server.Tests.Ring;

public sealed class ReleaseGateTests
{
    private static readonly Dictionary<string, ReleaseGate> Gates = typeof(ReleaseGate)
        .GetProperties(BindingFlags.Public | BindingFlags.Static)
        .ToDictionary(static gate => gate.Name, static gate => (ReleaseGate)gate.GetValue(null)!);

    /// <summary>These protocols are released, so their rows never change.</summary>
    [Theory]
    [InlineData(0, "")]
    [InlineData(1, "Growth")]
    [InlineData(2, "Growth KeptDrops")]
    [InlineData(3, "Bundles FirstIndex Growth History KeptDrops Owners QuietPorts Registers ShardClocks Transactions")]
    public void A_protocol_has_its_features(int protocol, string features) => Assert.Equal(
        features,
        string.Join(' ', Gates.Keys.Where(name => Gates[name].Admits(protocol) == true).Order(StringComparer.Ordinal)));

    [Fact]
    public void This_release_has_all_features() => Assert.All(Gates.Values, static gate => Assert.True(gate.Admits(SiloTopology.Protocol)));

    [Theory]
    [InlineData(null, null)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    [InlineData(4, true)]
    public void One_silo_is_judged_only_if_its_protocol_is_known(int? protocol, bool? expected) =>
        Assert.Equal(expected, ReleaseGate.Transactions.Admits(protocol));

    /// <summary>Each digit is the protocol of a silo.</summary>
    [Theory]
    [InlineData(null, false, null, true)]
    [InlineData("", false, null, true)]
    [InlineData("3", true, null, false)]
    [InlineData("343", true, null, false)]
    [InlineData("332", false, "s2", false)]
    [InlineData("302", false, "s1", false)]
    public void A_ring_says_yes_or_names_the_silo_or_does_not_know(string? protocols, bool isYes, string? earlier, bool isUnknown)
    {
        var ring = protocols is null ? null : RingSnapshot.Empty with
        {
            Members = [.. protocols.Select(static (digit, i) => new RingMember($"s{i}", new("east"), 1) { Protocol = digit - '0' })],
        };
        var answer = ReleaseGate.Transactions.Ask(ring);
        Assert.Equal((isYes, earlier, isUnknown), (answer.IsYes, answer.Earlier?.Silo, answer.IsUnknown));
    }

    [Fact]
    public async Task A_ring_without_silos_does_not_let_an_earlier_one_erase_a_dropped_keyspace()
    {
        var east = new DatacenterId("east");
        var ring = RingSnapshot.Empty.WithKeyspace(new("kept", 1, [east]));
        var orders = new KeyspaceOrders(
            new FakeLinks(east, [east]), null!, null!, new EarlierTopology(), Options.Create(new MultiDcOptions()), TimeProvider.System,
            NullLogger<KeyspaceOrders>.Instance);
        var result = await orders.DropAsync("kept", null, change =>
        {
            ring = change(ring);
            return Task.FromResult<WriteResult>(new Unknown("late"));
        });
        Assert.StartsWith("a silo of datacenter east runs an earlier release", Assert.IsType<Rejected>(result).Detail);
        Assert.Single(ring.Keyspaces);
    }

    [Fact]
    public async Task Beside_an_earlier_silo_follower_commits_can_be_turned_off_but_not_on()
    {
        var east = new DatacenterId("east");
        var ring = RingSnapshot.Empty.WithKeyspace(new("k", 1, [east]) { HasFollowerCommits = true })
            .WithMembersOf(east, [new("old", east, 1) { Protocol = 4 }]);
        var orders = new KeyspaceOrders(
            new FakeLinks(east, [east]), null!, null!, new EarlierTopology(), Options.Create(new MultiDcOptions()), TimeProvider.System,
            NullLogger<KeyspaceOrders>.Instance);
        Assert.IsType<Unknown>(await SetAsync(false));
        Assert.Contains("silo old of datacenter east runs an earlier release", Assert.IsType<Rejected>(await SetAsync(true)).Detail);
        Assert.False(ring.Keyspaces[0].HasFollowerCommits);

        Task<WriteResult> SetAsync(bool isOn) => orders.AlterAsync("k", new() { FollowerCommits = isOn }, change =>
        {
            ring = change(ring);
            return Task.FromResult<WriteResult>(new Unknown("late"));
        });
    }

    private sealed class EarlierTopology : ISiloTopology
    {
        public long View => 1;

        public IReadOnlyList<SiloPlace> SilosOf(DatacenterId datacenter) => [new(SiloAddress.Zero, "s", datacenter, 1) { Protocol = 0 }];

        public string Describe() => "";
    }
}
