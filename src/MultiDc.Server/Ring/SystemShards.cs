using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Ring;

/// <summary>Hands a step of a transaction to a leader on this silo, without a message. Null: it needs one.</summary>
internal delegate Task<WriteResult>? LocalStep(string replica, Grains.WriteRequest request);

/// <summary>
/// Sends this silo's requests to the system's own shards, each with the silos' credential, see <c>SystemShardGate</c>.
/// </summary>
internal sealed class SystemShards(
    IDatacenterLinks links, RingView policies, SiloAuthenticator gate, TimeProvider time, ILogger<ShardRouter> logger,
    LocalStep? local = null) : IDisposable
{
    /// <summary>The router for these requests.</summary>
    public ShardRouter Router { get; } = new(links, new(), time, Random.Shared.NextDouble, logger)
    {
        Through = replica => new SignedReplica(replica, gate.Own),
        WriteHere = local is null ? null : local.Invoke,
    };

    /// <summary>
    /// The places where the ring's shard may have a leader. The configuration is the first contact. The ring itself knows more, if its
    /// replicas were changed.
    /// </summary>
    public IReadOnlyList<ReplicaPlace> RingPlaces =>
        policies.Ring.RingShard is { } own ? [.. own.FullPlaces.Union(links.RingPlaces)] : links.RingPlaces;

    /// <summary>The records in the ring's shard.</summary>
    /// <param name="patience">The time limit of each request.</param>
    public RingRecords GetRecords(TimeSpan patience) => new(Router, () => RingPlaces, patience);

    /// <summary>A reader of one record in the ring's shard, for a periodic job.</summary>
    /// <param name="key">The record's key.</param>
    /// <param name="patience">The time limit of each request.</param>
    public PolledRecord Poll(byte[] key, TimeSpan patience) =>
        new(key, (asked, cancellationToken) => Router.ReadAsync(ShardId.Ring, RingPlaces, asked, patience, cancellationToken));

    /// <summary>The register of homes.</summary>
    /// <param name="patience">The time limit of each request.</param>
    public ReplicaHomes GetRegister(TimeSpan patience) => new(GetRecords(patience));

    public void Dispose() => Router.Dispose();
}
