using System.Text;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Ring;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Tools;
using Orleans.Serialization;

namespace MultiDc.Server.Tests.Ring;

public sealed class AddedDatacentersRingTests
{
    private const string Golden = """{"format":5,"version":2,"members":[],"keyspaces":[],"datacenters":["""
        + """{"name":"north","gateways":["n1:30000"]},"""
        + """{"name":"west","gateways":["w1:30000","w2:30000"],"orleansClusterId":"c","orleansServiceId":"s"}]}""";

    private static readonly DatacenterId East = new("east");
    private static readonly DatacenterId West = new("west");
    private static readonly RingDatacenter AddedWest = new(West, ["w1:30000", "w2:30000"], "c", "s");
    private static readonly RingSnapshot Ring =
        RingSnapshot.Empty.WithDatacenter(AddedWest).WithDatacenter(new(new("north"), ["n1:30000"]));

    [Fact]
    public void A_datacenter_is_added_once_and_never_changed()
    {
        Assert.Equal(["north", "west"], Ring.AddedDatacenters.Select(static added => added.Name.Value));
        Assert.Equal(2UL, Ring.Version.Value);
        Assert.Same(Ring, Ring.WithDatacenter(AddedWest with { Gateways = ["w1:30000", "w2:30000"] }));
        RingDatacenter[] others =
        [
            AddedWest with { Gateways = ["w1:30000"] },
            AddedWest with { OrleansClusterId = null },
            AddedWest with { OrleansServiceId = null },
        ];
        foreach (var other in others)
        {
            Assert.Contains(
                "with gateways w1:30000, w2:30000, Orleans cluster 'c'",
                Assert.Throws<ArgumentException>(() => Ring.WithDatacenter(other)).Message);
        }
    }

    [Fact]
    public void A_datacenter_is_removed_with_its_silos_but_not_with_replicas()
    {
        var used = Ring.WithMembersOf(West, [new("s", West, 1)]).WithMembersOf(East, [new("s", East, 1)])
            .WithKeyspace(new("k", 1, [East, West]));
        Assert.Contains("has replicas of keyspace 'k'", Assert.Throws<ArgumentException>(() => used.WithoutDatacenter(West)).Message);

        // They are there until all shards have changed.
        var leaving = used.WithReplicas("k", new Dictionary<DatacenterId, int> { [West] = 0 });
        Assert.Throws<ArgumentException>(() => leaving.WithoutDatacenter(West));
        var left = leaving.WithChanged(leaving.Keyspaces[0]);
        var removed = left.WithoutDatacenter(West);
        Assert.Equal(left.Version.Value + 1, removed.Version.Value);
        Assert.Equal("north", Assert.Single(removed.AddedDatacenters).Name.Value);
        Assert.Equal(East, Assert.Single(removed.Members).Datacenter);
        Assert.Throws<KeyNotFoundException>(() => removed.WithoutDatacenter(West));
    }

    [Fact]
    public void A_datacenter_of_the_first_configuration_leaves_with_its_silos_too()
    {
        var used = Ring.WithMembersOf(East, [new("s", East, 1)]).WithKeyspace(new("k", 1, [East]));
        var ringElsewhere = used with { RingShard = new(ShardId.Ring.Keyspace, 1, [West]) };
        Assert.Contains(
            "has replicas of keyspace 'k'", Assert.Throws<ArgumentException>(() => ringElsewhere.WithoutDatacenter(East)).Message);

        // As long as the ring does not say where its own shard is, that has a replica in each datacenter of the configuration.
        var unused = Ring.WithMembersOf(East, [new("s", East, 1)]);
        Assert.Contains("alter --all", Assert.Throws<ArgumentException>(() => unused.WithoutDatacenter(East)).Message);

        var removed = (unused with { RingShard = new(ShardId.Ring.Keyspace, 1, [West]) }).WithoutDatacenter(East);
        Assert.Empty(removed.Members);
        Assert.Equal(Ring.AddedDatacenters, removed.AddedDatacenters);
        Assert.Throws<KeyNotFoundException>(() => removed.WithoutDatacenter(East));
    }

    [Fact]
    [Trait("Check", "true")]
    public void The_ring_is_in_format_5_while_it_has_added_datacenters()
    {
        Assert.Equal(StoredRings.InCurrentFormat(Golden), Encoding.UTF8.GetString(RingSnapshotJson.Serialize(Ring)));
        Assert.Equal(Ring, RingSnapshotJson.Deserialize(Encoding.UTF8.GetBytes(Golden)));
        Assert.NotEqual(Ring, Ring with { AddedDatacenters = [] });
    }

    [Theory]
    [InlineData("\"format\":5", "\"format\":4")]
    [InlineData("\"name\":\"north\"", "\"name\":\"west\"")]
    [InlineData("\"name\":\"north\"", "\"name\":\"zoo\"")]
    [InlineData("\"name\":\"north\"", "\"name\":\"North\"")]
    [InlineData("\"name\":\"north\",", "")]
    [InlineData("[\"n1:30000\"]", "[]")]
    [InlineData("[\"n1:30000\"]", "[null]")]
    [InlineData("[\"n1:30000\"]", "null")]
    [InlineData("\"c\"", "\"\"")]
    [InlineData("\"s\"", "\"\"")]
    public void What_no_version_writes_is_not_read(string text, string other)
    {
        Assert.Contains(text, Golden);
        Assert.Throws<FormatException>(() => RingSnapshotJson.Deserialize(Encoding.UTF8.GetBytes(Golden.Replace(text, other))));
    }

    [Fact]
    public void An_empty_list_is_never_written_and_not_read() => Assert.Throws<FormatException>(() => RingSnapshotJson.Deserialize(
        """{"format":5,"version":2,"members":[],"keyspaces":[],"datacenters":[]}"""u8));

    [Fact]
    public void It_crosses_silos_and_one_without_the_list_has_none()
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer<RingSnapshot>>();
        Assert.Equal(Ring, serializer.Deserialize(serializer.SerializeToArray(Ring)));
        Assert.Empty((Ring with { AddedDatacenters = default }).AddedDatacenters);
    }
}
