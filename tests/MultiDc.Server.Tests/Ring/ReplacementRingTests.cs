using System.Text;
using MultiDc.Ring;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Tools;

namespace MultiDc.Server.Tests.Ring;

/// <summary>What the ring remembers of replaced datacenters.</summary>
public sealed class ReplacementRingTests
{
    private static readonly DatacenterId A = new("a"), B = new("b"), C = new("c"), D = new("d"), E = new("e");
    private static readonly RingSnapshot Replaced = RingSnapshot.Empty.WithReplacement(C, D);

    [Fact]
    [Trait("Check", "true")]
    public void The_record_is_an_optional_field_that_does_not_raise_the_format()
    {
        const string Golden = """{"format":1,"version":1,"members":[],"keyspaces":[],"replaced":[{"name":"c","successor":"d"}]}""";

        Assert.Equal(StoredRings.InCurrentFormat(Golden), Encoding.UTF8.GetString(RingSnapshotJson.Serialize(Replaced)));
        Assert.Equal(Replaced, RingSnapshotJson.Deserialize(Encoding.UTF8.GetBytes(Golden)));
        Assert.Throws<FormatException>(static () => RingSnapshotJson.Deserialize(Encoding.UTF8.GetBytes(Golden.Replace("successor", "x"))));
    }

    [Fact]
    public void A_copy_that_was_stored_without_them_gives_way_to_the_complete_one()
    {
        var passedOn = Replaced with { ReplacedDatacenters = default };

        Assert.True(Replaced.Replaces(passedOn));
        Assert.False(passedOn.Replaces(Replaced));
    }

    [Fact]
    public void A_second_replacement_continues_or_reverses_the_first()
    {
        Assert.Equal([new(C, E), new ReplacedDatacenter(D, E)], Replaced.WithReplacement(D, E).ReplacedDatacenters.ToArray());
        Assert.Equal([new ReplacedDatacenter(D, C)], Replaced.WithReplacement(D, C).ReplacedDatacenters.ToArray());
        Assert.Same(Replaced, Replaced.WithReplacement(C, D));
    }

    [Fact]
    public void Removing_the_datacenter_clears_its_record() =>
        Assert.Empty(Replaced.WithDatacenter(new(C, ["c:30000"])).WithoutDatacenter(C).ReplacedDatacenters);

    [Fact]
    public void A_successor_cannot_be_removed_while_new_keyspaces_would_go_there() => Assert.Contains(
        "'d' has replaced 'c'",
        Assert.Throws<ArgumentException>(static () => Replaced.WithDatacenter(new(D, ["d:30000"])).WithoutDatacenter(D)).Message);

    [Fact]
    public void The_replicas_and_leaders_of_a_backup_move_to_the_successor()
    {
        var saved = new KeyspaceDescriptor("orders", 1, [A, B, C]) { Replicas = [2, 1, 2], PreferredLeaders = [C, A] };
        var elsewhere = saved with { Datacenters = [A, B, E], PreferredLeaders = default };

        Assert.Equal(saved with { Datacenters = [A, B, D], PreferredLeaders = [D, A] }, Replaced.MoveToSuccessors(saved));
        Assert.Same(elsewhere, Replaced.MoveToSuccessors(elsewhere));
        Assert.Equal(new("both", 1, [A, B, D]), Replaced.MoveToSuccessors(new("both", 1, [A, B, C, D])));
        Assert.Equal(new("witnessed", 1, [A, B, D]), Replaced.MoveToSuccessors(new("witnessed", 1, [A, B, C], [C])));
    }
}
