using MultiDc.Grains;

namespace MultiDc.Server.Basics;

/// <summary>
/// Calls a replica, and sends the credential with every request. The credential is in Orleans' request context.
/// </summary>
/// <param name="inner">The replica.</param>
/// <param name="credential">The credential.</param>
internal sealed class SignedReplica(IReplicaGrain inner, SiloCredential credential) : IReplicaGrain
{
    /// <summary>The name of the credential's bytes in the request context.</summary>
    public const string ContextKey = Routing.Links.OwnContextGrain.SiloKey;

    /// <summary>
    /// Receives the errors of the scans in the caller's asynchronous flow. The router reports only its last attempt, which is usually a
    /// follower that names the leader.
    /// </summary>
    public static readonly AsyncLocal<Action<string>?> OnScanError = new();

    public Task<OpenSessionReply> OpenSessionAsync(OpenSessionRequest request) => ShowAsync(() => inner.OpenSessionAsync(request));

    public Task<WriteResult> WriteAsync(WriteRequest request) => ShowAsync(() => inner.WriteAsync(request));

    public Task<WriteManyReply> WriteManyAsync(WriteManyRequest request) => ShowAsync(() => inner.WriteManyAsync(request));

    public Task<ReadResult> ReadAsync(Grains.ReadRequest request) => ShowAsync(() => inner.ReadAsync(request));

    public Task<ReadManyReply> ReadManyAsync(ReadManyRequest request) => ShowAsync(() => inner.ReadManyAsync(request));

    public Task<ReadResult> ReadStaleAsync(StaleReadRequest request) => ShowAsync(() => inner.ReadStaleAsync(request));

    public Task<ReadResult> ReadAtLeastAsync(ReadAtLeastRequest request) => ShowAsync(() => inner.ReadAtLeastAsync(request));

    public Task<ReadResult> ReadByFollowerAsync(Grains.ReadRequest request) => ShowAsync(() => inner.ReadByFollowerAsync(request));

    public async Task<ScanReply> ScanAsync(ScanRequest request)
    {
        try
        {
            var reply = await ShowAsync(() => inner.ScanAsync(request));
            if (reply.Rejection is { Reason: not (RejectionReason.NotLeader or RejectionReason.NotReady) } rejection)
            {
                OnScanError.Value?.Invoke(rejection.Detail);
            }

            return reply;
        }
        catch (Exception exception)
        {
            OnScanError.Value?.Invoke($"{exception.GetType().Name}: {exception.Message}");
            throw;
        }
    }

    public Task<LeaseReply> ReadLeaseAsync(LeaseReadRequest request) => ShowAsync(() => inner.ReadLeaseAsync(request));

    public Task<WatchReply> WatchAsync(WatchRequest request) => ShowAsync(() => inner.WatchAsync(request));

    public Task<ReplicaStatus> GetStatusAsync() => ShowAsync(inner.GetStatusAsync);

    public Task<bool> TransferLeadershipAsync(DatacenterId to) => ShowAsync(() => inner.TransferLeadershipAsync(to));

    // The context of an asynchronous method ends with it, so the caller's other calls do not carry the credential.
    private async Task<T> ShowAsync<T>(Func<Task<T>> ask)
    {
        RequestContext.Set(ContextKey, credential.Proof.ToArray());
        return await ask();
    }
}
