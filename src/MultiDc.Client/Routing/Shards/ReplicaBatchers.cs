using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Routing.Shards;

/// <summary>
/// Sends this process's requests to one replica. Writes and reads of single keys travel together, because there may be many at the same
/// time. If possible they travel in bundles, with those to other shards.
/// </summary>
internal sealed class ReplicaBatchers(ReplicaAddress replica, BundleWay way, WriteKind writes, ReadKind reads, TimeProvider time)
{
    private static readonly TimeSpan TimeApart = TimeSpan.FromSeconds(1);

    private readonly Abstention apart = new(time);

    /// <summary>The key of the replica's grain.</summary>
    public string Key { get; } = replica.ToString();

    /// <summary>Writes that go to this replica alone.</summary>
    public CallBatcher<WriteRequest, WriteResult> Writes { get; } = new(writes.AskOneAsync, writes.AskManyAsync, writes.BytesOf, time);

    /// <summary>Linearizable reads that go to this replica alone.</summary>
    public CallBatcher<ReadRequest, ReadResult> Reads { get; } = new(reads.AskOneAsync, reads.AskManyAsync, reads.BytesOf, time);

    public Task<WriteResult> WriteAloneAsync(IReplicaGrain grain, WriteRequest request) => writes.AskOneAsync(grain, request);

    public Task<ReadResult> ReadAloneAsync(IReplicaGrain grain, ReadRequest request) => reads.AskAndWaitAsync(grain, request);

    /// <summary>The way that the next request shares with other shards. Null if it must go to this replica alone.</summary>
    public BundleWay? FindWay(IDatacenterLink link) => way.IsOpen(link) && !apart.IsOn ? way : null;

    /// <summary>Keeps the replica's requests out of bundles for a while, because they would delay the others, or be sent twice.</summary>
    public void StayApart() => apart.Begin(TimeApart);

    /// <summary>Ends that early.</summary>
    public void Rejoin() => apart.End();
}
