using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Routing.Shards;

/// <summary>
/// One call to a replica. Writes and linearizable reads of single keys travel with others. For all other requests, use the grain, and stop
/// waiting when the connection is lost.
/// </summary>
/// <param name="Grain">The current reference to the replica.</param>
/// <param name="Batchers">Send this process's requests to the replica in batches.</param>
/// <param name="Timeout">How long the replica may take.</param>
/// <param name="Link">The connection for bundles. Null if the request must go through <paramref name="Grain"/>.</param>
/// <param name="Lost">Cancelled when the connection is lost. The replica may have received the request.</param>
internal readonly record struct ReplicaCall(
    IReplicaGrain Grain, ReplicaBatchers Batchers, TimeSpan Timeout, IDatacenterLink? Link, CancellationToken Lost)
{
    /// <summary>A write of this size gets a call of its own, so that small writes do not wait for it.</summary>
    public const int LargeWriteBytes = 16 * 1024;

    private BundleWay? Way => Link is null ? null : Batchers.FindWay(Link);

    /// <summary>True if the request may wait at the replica, so that it must not share a call.</summary>
    public bool IsAlone { get; init; }

    /// <inheritdoc cref="ReadRequest.AllowsFollower"/>
    public bool AllowsFollower { get; init; }

    /// <summary>Writes, together with others.</summary>
    public Task<WriteResult> WriteAsync(WriteRequest request) =>
        IsAlone || RestorePass.IsShown || OperationLimits.BytesOf(request.Operation) >= LargeWriteBytes
        ? Batchers.WriteAloneAsync(Grain, request).WaitAsync(Lost)
        : Way?.Writes.AskAsync(this, request) ?? Batchers.Writes.AskAsync(Grain, request, Timeout, Lost);

    /// <summary>Reads one key linearizably, together with others.</summary>
    public Task<ReadResult> ReadAsync(ReadRequest request) => IsAlone || RestorePass.IsShown
        ? Batchers.ReadAloneAsync(Grain, request).WaitAsync(Lost)
        : Way?.Reads.AskAsync(this, request) ?? Batchers.Reads.AskAsync(Grain, request, Timeout, Lost);
}
