using System.Text;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Tools;

namespace MultiDc.Registers.Tests;

/// <summary>Keyspaces of registers in the ring: what is refused, and which acceptors may be erased.</summary>
public sealed class RingTests
{
    private const string Golden =
        """{"format":8,"version":2,"members":[],"keyspaces":[{"name":"flags","shardCount":1,"datacenters":["a","b","c"],"acceptor"""
        + """Generation":1,"nextAcceptors":{"generation":2,"datacenters":["a","b","d"]}}]}""";

    private static readonly DatacenterId A = new("a"), B = new("b"), C = new("c"), D = new("d");
    private static readonly KeyspaceDescriptor Flags = KeyspaceDescriptor.OfRegisters("flags", [A, B, C]);
    private static readonly RingSnapshot Created = RingSnapshot.Empty.WithKeyspace(Flags with { AcceptorGeneration = 77 });
    private static readonly RingSnapshot Begun = Created.WithRebuildBegun("flags", [D, B, A]);

    [Fact]
    public void The_ring_sets_the_generation_and_lists_the_acceptors_in_place_of_the_keyspace()
    {
        Assert.Equal(
            ["multidc.acceptor.1~1 a", "multidc.acceptor.2~1 b", "multidc.acceptor.3~1 c"],
            Created.AllGroups.Select(static one => $"{one.Group} {one.Datacenters.Single()}"));
        Assert.False(Created.TryGetGroup("flags", out _));
        Assert.False(Flags.HasNoPolicy);
        Assert.Same(Begun, Begun.WithKeyspace(Flags));
        var plain = Flags with { HasRegisters = false };
        Assert.Contains("it has registers", Assert.Throws<ArgumentException>(() => Created.WithKeyspace(plain)).Message);
    }

    [Fact]
    public void What_registers_do_not_have_is_refused_with_the_reason()
    {
        Assert.Null((Flags with { Survives = SurvivalGoal.Datacenter, MaxValueBytes = 10 }).DescribeProblem());
        Assert.Contains("no shards", (Flags with { ShardCount = 2 }).DescribeProblem());
        Assert.Contains("no ranges", (Flags with { Partitioning = Partitioning.Range }).DescribeProblem());
        Assert.Contains("not several replicas", (Flags with { Replicas = [2, 1, 1] }).DescribeProblem());
        Assert.Contains("in a witness (c)", (Flags with { Witnesses = [C] }).DescribeProblem());
        Assert.Contains("no leaders", RefusalOf(() => Created.WithChange("flags", new() { PreferredLeaders = [A] })));
        Assert.Contains("linearizable", RefusalOf(() => Created.WithChange("flags", new() { ReadDefault = new(ReadLevelKind.Local) })));
        Assert.Contains("size", RefusalOf(() => Created.WithChange("flags", new() { MaxShardBytes = 9 })));
        Assert.Contains("rebuild", RefusalOf(() => Created.WithReplicas("flags", new Dictionary<DatacenterId, int> { [A] = 2 })));
    }

    [Fact]
    public void A_datacenter_with_present_or_next_acceptors_stays()
    {
        var ring = Begun.WithMembersOf(C, [new("c/1", C, 1)]).WithMembersOf(D, [new("d/1", D, 1)]);
        Assert.Contains("'multidc keyspace rebuild flags --datacenters a,b'", RefusalOf(() => ring.WithoutDatacenter(C)));
        Assert.Contains("rebuild flags", RefusalOf(() => ring.WithoutDatacenter(D)));
        Assert.Contains("--datacenters a,b,d'", RefusalOf(() => Created.WithNoAcceptorsIn(C, D)));
    }

    [Fact]
    public void Drop_restore_and_erase_take_the_acceptors_along()
    {
        var dropped = Begun.WithDropped("flags", null, DateTimeOffset.UnixEpoch);
        var drop = dropped.FindDropped("flags", null);
        Assert.Equal("kept kept kept", StatesOf(dropped, 1, 2));
        Assert.Equal("present present present", StatesOf(dropped.WithRestored(drop), 1, 2));
        Assert.Equal("erased erased erased", StatesOf(dropped.WithErased(drop), 1, 2));
        Assert.Equal("kept kept present", StatesOf(dropped.WithKeyspace(Flags), 1, 4));
    }

    [Fact]
    public void A_rebuild_erases_the_sets_that_it_replaces_and_no_other()
    {
        var again = Begun.WithRebuildBegun("flags");
        Assert.Equal("present present unknown", StatesOf(Created, 1, 2));
        Assert.Equal("present present present", StatesOf(Begun, 1, 2));
        Assert.Equal("present present erased present", StatesOf(again, 1, 2, 3));
        Assert.Contains("another rebuild", RefusalOf(() => again.WithRebuildFinished("flags", 2)));

        var finished = Begun.WithRebuildFinished("flags", 2);
        Assert.Equal("present erased present unknown", StatesOf(finished, 1, 2, 4));
        Assert.Equal(Flags with { Datacenters = [A, B, D], AcceptorGeneration = 2 }, finished.Keyspaces.Single());
        Assert.Same(finished, finished.WithRebuildFinished("flags", 2));
    }

    [Fact]
    [Trait("Check", "true")]
    public void Registers_are_stored_and_format_8_is_read()
    {
        Assert.Equal(StoredRings.InCurrentFormat(Golden), TextOf(Begun));
        Assert.Equal(Begun, RingSnapshotJson.Deserialize(Encoding.UTF8.GetBytes(Golden)));
    }

    [Theory]
    [InlineData("\"format\":8", "\"format\":7")]
    [InlineData("\"acceptorGeneration\":1", "\"acceptorGeneration\":0")]
    [InlineData("\"acceptorGeneration\":1,", "")]
    [InlineData("\"generation\":2", "\"generation\":1")]
    [InlineData("[\"a\",\"b\",\"d\"]", "[]")]
    public void What_no_version_writes_is_not_read(string text, string other) =>
        Assert.Throws<FormatException>(() => RingSnapshotJson.Deserialize(Encoding.UTF8.GetBytes(Golden.Replace(text, other))));

    // Of the keyspace's own group, and then of the first acceptor of each generation.
    private static string StatesOf(RingSnapshot ring, params int[] generations) => string.Join(
        ' ', generations.Select(static generation => $"multidc.acceptor.1~{generation}").Prepend("flags").Select(name =>
            ring.HasErased(name) ? "erased"
            : ring.HasDropped(name) ? (ring.IsKept(name) ? "kept" : "dropped")
            : ring.TryGetGroup(name, out _) || ring.HasRegistersAs(name) ? "present" : "unknown"));

    private static string RefusalOf(Func<RingSnapshot> change) => Assert.Throws<ArgumentException>(change).Message;

    private static string TextOf(RingSnapshot ring) => Encoding.UTF8.GetString(RingSnapshotJson.Serialize(ring));
}
