using System.Collections.Immutable;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Grains;
using MultiDc.Server.Access.Gateway;
using MultiDc.Server.Basics;
using MultiDc.Server.OrleansInternals;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.StateMachine;
using Orleans.Serialization;
using Orleans.Serialization.Session;

namespace MultiDc.Server.Tests.OrleansInternals;

/// <summary>The messages with the most fields that MultiDc sends pass the scan, even with a value that looks like a type name.</summary>
[Collection(nameof(PlainOrleans))]
[Trait("Tier", "quick")]
[Trait("Orleans", "internals")]
public sealed class MessageScanTests(PlainOrleans orleans)
{
    // No flags, a number, and empty ids and addresses.
    private static readonly byte[] Head = [.. new byte[12], 1, 1, 1, 1, 1, 1];
    private static readonly byte[] Brackets = [.. Enumerable.Repeat((byte)'[', 1000)];

    private static readonly ReplicaFrame Frame = new(new("default", 1), new("dc1"), Guid.NewGuid(), 1, Guid.NewGuid(), new byte[1])
    {
        Member = 1, ToOrdinal = 1, AnswersProbes = true, NeededFrom = 1, UrgentOffset = 1, Unserved = 1, WatchedLengths = 1,
        WatchedHashes = 1, Fitness = (Fitness)1, IsWriting = true,
    };

    [Fact]
    public void The_largest_bundle_of_batches_passes() => PassesAsBundle(static () =>
    {
        var batch = BatchOperation.Of(Many(BatchOperation.MaxCompares, static () => Compare.Exists(new byte[1])), Puts(), Puts());
        var indexes = Many(TrackedIndex.MaxOfBatch, static () => new TrackedIndex("i/", "{s", "}"));
        return batch with { Guard = new("guard", 1), Maintains = indexes };

        static PutOperation[] Puts() =>
            Many(BatchOperation.MaxOperations, static () => new PutOperation(new byte[1], new byte[1]) { Lease = new(1) });
    });

    [Fact]
    public void The_largest_bundle_of_renewals_passes() => PassesAsBundle(
        static () => new KeepAliveOperation(new byte[1], [.. Many(LeaseLimits.MaxLeasesOfCall, static () => new LeaseId(1))]));

    [Fact]
    public void The_largest_parcel_passes()
    {
        var options = new OutboxOptions();
        ImmutableArray<ReplicaFrame> frames = [.. Many(options.MaxWaitingFrames, static () => Frame), Frame with { Messages = Brackets }];

        Assert.Null(Scan(new RaftParcel(frames)));
    }

    [Fact]
    public void The_largest_snapshot_chunk_passes()
    {
        // Keys differ, so at most 256 have fewer than two bytes, and no row is empty.
        var options = new ReplicaPumpOptions();
        var rows = Many((options.SnapshotChunkBytes / 2) + 256, static () => new SnapshotRow(new byte[2], default));
        var revisions = Many(RecentChanges.BytesWithSnapshot / default(Change).ToldBytes, static () => new WatchedRevision(
            new(1), new List<WatchEvent> { new(new byte[1], new(new byte[1], new byte[1], new(1), new(1), 1, new(1)), new(1)) }));

        var chunk = new SnapshotChunk(Frame with { Messages = Brackets }, 1, true, rows.ToList());

        Assert.Null(Scan(chunk with { Changes = new(new(1), [.. revisions]) }));
    }

    [Fact]
    public void References_are_numbered_as_Orleans_does()
    {
        var operation = new DeleteOperation(new byte[GatewayLimits.MaxBodyBytes / 10]);
        WriteManyRequest Writes(int count) => new(Many(count, () => new WriteRequest(default, default, operation, default)));

        Assert.Null(Scan(Writes(10)));
        Assert.Contains("repeats", Scan(Writes(11)), StringComparison.Ordinal);
    }

    private static T[] Many<T>(int count, Func<T> create) => [.. Enumerable.Range(0, count).Select(_ => create())];

    // A bundle has at most as many requests as parts.
    private void PassesAsBundle(Func<WriteOperation> create)
    {
        var bundle = new Bundle(Many(Bundle.MaxParts, () => new BundlePart("default/0@dc1", [new(default, default, create(), default)
        {
            Ticket = Brackets, SessionProof = new byte[32], TraceParent = "trace", HasPriority = true, Origin = 1, AwaitedIn = "dc1",
        }], null)));

        Assert.Null(RequestLimits.DescribeProblem(bundle));
        Assert.Null(Scan(bundle));
    }

    private string? Scan(object body) => MessageScan.FindProblem(
        new(Head), new(orleans.Services.GetRequiredService<Serializer>().SerializeToArray(body)), GatewayLimits.MaxBodyBytes,
        orleans.Services.GetRequiredService<SerializerSessionPool>());
}
