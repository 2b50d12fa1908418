using System.Text;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Tools;

namespace MultiDc.Server.Tests.Ring;

public sealed class FirstNumbersTests
{
    private const ulong Clock = 86_400_000_000;
    private static readonly DateTimeOffset Now = new(2026, 1, 2, 0, 0, 0, TimeSpan.Zero);
    private static readonly KeyspaceDescriptor Orders = new("orders", 1, [new("dc1")]) { FirstIndex = Clock };

    [Fact]
    public void Numbers_begin_at_the_clock()
    {
        Assert.Equal(Clock, FirstNumbers.IndexAt(RingSnapshot.Empty, 0, Now));
        Assert.Equal(Clock, FirstNumbers.IndexAt(RingSnapshot.Empty, Clock - 1, Now));
        var ring = RingSnapshotJson.Serialize(FirstNumbers.RingAt(Now));
        Assert.Equal("""{"format":10,"version":86400000,"members":[],"keyspaces":[],"founding":86400000}""", Encoding.UTF8.GetString(ring));
        Assert.Equal(Clock / 1000, RingSnapshotJson.Deserialize(ring).Founding);
    }

    [Fact]
    public void A_clock_that_is_behind_does_not_take_numbers_back()
    {
        var dropped = RingSnapshot.Empty.WithKeyspace(Orders).WithoutKeyspace("orders", null);
        Assert.Equal(Clock + FirstNumbers.Gap, FirstNumbers.IndexAt(dropped, 0, Now.AddHours(-1)));
        Assert.Equal(Clock + FirstNumbers.Gap, FirstNumbers.IndexAt(RingSnapshot.Empty, Clock, Now));
        Assert.Equal(FirstNumbers.Gap, FirstNumbers.IndexAt(RingSnapshot.Empty, 0, DateTimeOffset.UnixEpoch));
    }

    [Fact]
    public void The_ring_keeps_first_indexes_in_format_7()
    {
        const string Created = """{"format":7,"version":1,"members":[],"keyspaces":"""
            + """[{"name":"orders","shardCount":1,"datacenters":["dc1"],"firstIndex":86400000000}]}""";
        const string Dropped = """{"format":7,"version":2,"members":[],"keyspaces":[],"lastDrop":2,"droppedFirstIndex":86400000000}""";
        var ring = RingSnapshot.Empty.WithKeyspace(Orders);
        Assert.Equal(StoredRings.InCurrentFormat(Created), Encoding.UTF8.GetString(RingSnapshotJson.Serialize(ring)));
        Assert.Equal(StoredRings.InCurrentFormat(Dropped),
            Encoding.UTF8.GetString(RingSnapshotJson.Serialize(ring.WithoutKeyspace("orders", null))));
        Assert.Equal(Clock, Read(Created).Keyspaces[0].FirstIndex);
        Assert.Equal(Clock, Read(Dropped).DroppedFirstIndex);
        Assert.Throws<FormatException>(() => Read(Created.Replace("\"format\":7", "\"format\":4", StringComparison.Ordinal)));
        Assert.Throws<FormatException>(() => Read(Dropped.Replace("\"format\":7", "\"format\":4", StringComparison.Ordinal)));

        static RingSnapshot Read(string text) => RingSnapshotJson.Deserialize(Encoding.UTF8.GetBytes(text));
    }

    [Fact]
    [Trait("Check", "true")]
    public void A_shard_descriptor_keeps_its_first_index_in_format_5()
    {
        const string Golden = """{"format":5,"firstHash":0,"lastHash":18446744073709551615,"datacenters":["dc1"],"firstIndex":7}""";
        var descriptor = new ShardDescriptor(HashRange.Full, [new("dc1")], []) { FirstIndex = 7 };
        Assert.Equal(Golden, Encoding.UTF8.GetString(descriptor.Serialize()));
        Assert.Equal(7UL, ShardDescriptor.Deserialize(Encoding.UTF8.GetBytes(Golden)).FirstIndex);
        var child = Encoding.UTF8.GetBytes(Golden.Replace("\"format\":5", "\"format\":6", StringComparison.Ordinal));
        Assert.Equal(child, (descriptor with { IsChild = true }).Serialize());
        Assert.True(ShardDescriptor.Deserialize(child).IsChild);
        Assert.Equal([2], ShardDescriptor.Deserialize((descriptor with { Replicas = [2] }).Serialize()).Replicas.ToArray());
        Assert.Throws<FormatException>(() => ShardDescriptor.Deserialize(
            Encoding.UTF8.GetBytes(Golden.Replace("\"format\":5", "\"format\":1", StringComparison.Ordinal))));
    }
}
