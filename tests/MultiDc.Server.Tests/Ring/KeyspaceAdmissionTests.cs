using MultiDc.Ring;
using MultiDc.Server.Control;

namespace MultiDc.Server.Tests.Ring;

public sealed class KeyspaceAdmissionTests
{
    private static readonly DatacenterId East = new("east");

    [Fact]
    public void Keyspaces_and_shards_are_taken_up_to_their_limits()
    {
        Assert.Null(KeyspaceAdmission.FindExcess(RingOf(999, 1), New(1)));
        Assert.EndsWith("the system has 1000 keyspaces; at most 1000 are allowed", Excess(RingOf(1000, 1), New(1)));
        Assert.Null(KeyspaceAdmission.FindExcess(RingOf(3, 4096), New(4096)));
        Assert.EndsWith("has 16384 shards, and would have 16385; at most 16384 are allowed", Excess(RingOf(4, 4096), New(1)));
    }

    [Fact]
    public void Split_points_cannot_fill_the_ring()
    {
        var splits = Enumerable.Range(1, 64).Select(static at => (ReadOnlyMemory<byte>)Enumerable.Repeat((byte)at, 1024).ToArray());
        var wide = KeyspaceDescriptor.OfRanges("new", splits, [East]);
        var ring = RingSnapshot.Empty;
        while (KeyspaceAdmission.FindExcess(ring, wide) is null)
        {
            ring = ring.WithKeyspace(wide with { Name = $"k{ring.Keyspaces.Length}" });
        }

        Assert.EndsWith("at most 524288 are allowed", Excess(ring, wide));
        Assert.InRange(RingSnapshotJson.Serialize(ring).Length, 400_000, KeyspaceAdmission.MaxRingBytes);
    }

    private static KeyspaceDescriptor New(int shards) => new("new", shards, [East]);

    private static RingSnapshot RingOf(int keyspaces, int shards) =>
        new(new(1), [], [.. Enumerable.Range(0, keyspaces).Select(number => New(shards) with { Name = $"k{number}" })]);

    private static string Excess(RingSnapshot ring, KeyspaceDescriptor keyspace)
    {
        var refusal = KeyspaceAdmission.FindExcess(ring, keyspace);
        Assert.Equal(RejectionReason.LimitReached, refusal?.Reason);
        return refusal!.Detail;
    }
}
