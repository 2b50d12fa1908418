using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;

namespace MultiDc.Server.Tests.Ring;

/// <summary>Which datacenters new shards and acceptors need. In every case, dc0 is down.</summary>
public sealed class AttendanceTests
{
    private static readonly DatacenterId[] Three = [new("dc0"), new("dc1"), new("dc2")];

    [Theory]
    [InlineData(false, 1)]
    [InlineData(false, 1, 1)]
    [InlineData(true, 1, 1, 1)]
    [InlineData(true, 2, 2, 1)]
    [InlineData(false, 2, 1, 1)]
    public void A_keyspace_needs_a_majority_of_its_replicas(bool isTaken, params int[] replicas) =>
        Assert.Equal(isTaken, Find(KeyspaceOf(replicas), RingOf(SiloProtocol.Current)) is null);

    [Theory]
    [InlineData(false, 1)]
    [InlineData(false, 1, 1)]
    [InlineData(false, 1, 1, 1)]
    [InlineData(true, 1, 1, 1, 1)]
    [InlineData(true, 1, 2, 2)]
    [InlineData(false, 2, 2, 1)]
    [InlineData(true, 2, 2, 2)]
    public void With_introductions_each_replica_needs_a_majority_of_the_others(bool isTaken, params int[] replicas) =>
        Assert.Equal(isTaken, Find(KeyspaceOf(replicas), RingSnapshot.Empty) is null);

    [Fact]
    public void A_refusal_names_the_absent_datacenter_and_why_it_is_needed()
    {
        const string Beginning = "there is no answer from dc0: a new shard needs 3 of its 3 replicas to begin while ";
        var keyspace = KeyspaceOf([1, 1, 1]);
        var today = RingOf(SiloProtocol.Current);
        var small = new KeyspaceDescriptor(ShardId.Ring.Keyspace, 1, [Three[1]]);
        var grown = today.WithDatacenter(new(Three[0], ["dc0:30000"])).WithDatacenter(new(Three[2], ["dc2:30000"]));
        var growing = small.WithReplicas(Three.ToDictionary(static datacenter => datacenter, static _ => 1));

        Assert.Equal(Beginning + "the ring lists no silos yet", Find(keyspace, RingSnapshot.Empty));
        Assert.Equal(Beginning + "the ring has fewer than 3 replicas", Find(keyspace, today with { RingShard = small }));
        Assert.Equal(Beginning + "the ring has fewer than 3 replicas", Find(keyspace, grown with { RingShard = growing }));
        Assert.Null(Find(keyspace, today with { RingShard = growing }));
        Assert.Null(Find(keyspace, RingOf(SiloProtocol.Minimum - 1)));
    }

    [Fact]
    public void Registers_need_a_majority_of_their_acceptors_also_with_introductions()
    {
        Assert.Null(Find(KeyspaceDescriptor.OfRegisters("flags", [.. Three]), RingSnapshot.Empty));
        Assert.Contains("2 of their 2 acceptors", Find(KeyspaceDescriptor.OfRegisters("flags", [.. Three[..2]]), RingSnapshot.Empty));
    }

    [Fact]
    public void A_witness_counts_towards_the_majority() =>
        Assert.Null(Find(KeyspaceOf([1, 1, 1]) with { Witnesses = [Three[2]] }, RingOf(SiloProtocol.Current)));

    [Fact]
    public void Only_an_automatic_split_waits_for_all_datacenters()
    {
        Assert.Null(FindForSplit(isAutomatic: false));
        Assert.EndsWith("no answer from dc0, and an automatic split waits for all datacenters", FindForSplit(isAutomatic: true)?.Detail);

        static Rejected? FindForSplit(bool isAutomatic) => SplitAdmission.FindAbsence(
            RingOf(SiloProtocol.Current), KeyspaceOf([1, 1, 1]), new FakeLinks(Three[1], Three), static one => one != Three[0],
            isAutomatic);
    }

    private static string? Find(KeyspaceDescriptor keyspace, RingSnapshot ring) =>
        Attendance.FindShortfall(keyspace, ring, new FakeLinks(Three[1], Three), static datacenter => datacenter != Three[0]);

    private static KeyspaceDescriptor KeyspaceOf(int[] replicas) =>
        new("new", 1, [.. replicas.Select(static (_, at) => new DatacenterId($"dc{at}"))]) { Replicas = [.. replicas] };

    private static RingSnapshot RingOf(int protocol) => new(new(1), [new("s", Three[0], 1) { Protocol = protocol }], []);
}
