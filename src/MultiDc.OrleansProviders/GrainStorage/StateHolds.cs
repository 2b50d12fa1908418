using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>
/// Keeps other clusters from a transactional state while this one uses it. Each load and write renews a key with a time to live. Orleans
/// writes for transactions that only read, too. That time decides only who is refused: see <see cref="TransactionFence"/> for safety.
/// </summary>
internal sealed partial class StateHolds(
    IServiceProvider services, ProviderConnection connection, StateStore store, TimeProvider time, ILogger logger)
{
    public static readonly TimeSpan Length = TimeSpan.FromSeconds(15);

    public TimeProvider Time => time;

    private ILocalSiloDetails Silo => field ??= services.GetRequiredService<ILocalSiloDetails>();

    private byte[] Own => field ??= StoredValue.OfJson(new Holder(Silo.ClusterId, Silo.SiloAddress.ToParsableString(), Silo.DnsHostName));

    public WriteOperation Renew(string key) => Do.PutBytes(ApplicationKeys.HolderOf(key), Own, Length);

    /// <summary>Takes the hold and rewrites the state's key. So no write of an earlier load can land any more.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="read">The state as it was just read.</param>
    /// <param name="empty">Makes the content for an absent state. Its first commit may be on the way, too.</param>
    /// <param name="fence">Further conditions of the write.</param>
    /// <param name="isOwner">True for the owner of a global grain. It need not wait for the hold of a former one.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<(StateETag ETag, ReadOnlyMemory<byte> Content)> TakeAsync(
        string key, StoredState? read, Func<ReadOnlyMemory<byte>> empty, Compare[] fence, bool isOwner, CancellationToken cancellationToken)
    {
        for (var attempt = 0; attempt < StateStore.MaxReadAttempts; attempt++)
        {
            // A new holder also changes the state's key, so the condition on that key covers this read.
            await (isOwner ? Task.CompletedTask : RefuseIfHeldAsync(key, cancellationToken));
            if (read is null)
            {
                var content = empty();
                if (await store.ChangeAsync(new(key, default, content) { If = fence, Then = [Renew(key)] }, cancellationToken) is { } etag)
                {
                    return (etag, content);
                }
            }
            else if (await store.RewriteAsync(key, read, fence, Renew(key), cancellationToken) is { } rewritten)
            {
                return (rewritten, read.Content);
            }

            read = await store.ReadAsync(key, cancellationToken);
        }

        throw StateStore.KeepsChanging(key);
    }

    public async Task<ulong?> ReadRevisionAsync(string key) => (await connection.Keyspace.GetEntryAsync(key))?.ModifyRevision.Value;

    public async Task ReleaseAsync(string key, StateETag etag, CancellationToken cancellationToken)
    {
        try
        {
            await connection.Keyspace.BatchAsync([etag.IsOf(key)], [Do.Delete(ApplicationKeys.HolderOf(key))], cancellationToken);
        }
        catch (Exception exception) when (exception is MultiDcException or OperationCanceledException)
        {
            LogNotReleased(logger, key, exception.Message);
        }
    }

    private async Task RefuseIfHeldAsync(string key, CancellationToken cancellationToken)
    {
        if (await connection.Keyspace.GetEntryAsync(ApplicationKeys.HolderOf(key), cancellationToken) is { } entry
            && StoredValue.JsonOf<Holder>(entry) is var holder && !await IsOfThisClusterAsync(holder, cancellationToken))
        {
            throw new MultiDcRejectedException(
                RejectionReason.PreconditionFailed,
                $"The transactional state '{key}' is in use in another cluster, by silo {holder.Silo} with ClusterId '{holder.Cluster}'. "
                + "Orleans' transactions do not cross clusters. Send all calls for the grains of a transaction to one cluster, also reads. "
                + $"The state is free {Length.TotalSeconds} s after its last use there.");
        }
    }

    // Two clusters may have one ClusterId, so the membership decides. A development silo forgets its membership when it restarts.
    private async Task<bool> IsOfThisClusterAsync(Holder holder, CancellationToken cancellationToken)
    {
        if (holder.Cluster != Silo.ClusterId)
        {
            return false;
        }

        var address = SiloAddress.FromParsableString(holder.Silo);
        var membership = services.GetRequiredService<IClusterMembershipService>();
        if (membership.CurrentSnapshot.Members.ContainsKey(address)
            || (holder.Host == Silo.DnsHostName && address.IsPredecessorOf(Silo.SiloAddress)))
        {
            return true;
        }

        await membership.Refresh(default, cancellationToken);
        return membership.CurrentSnapshot.Members.ContainsKey(address);
    }

    [LoggerMessage(6333, LogLevel.Debug, "The hold on the transactional state {Key} was not released, and will expire: {Reason}")]
    private static partial void LogNotReleased(ILogger logger, string key, string reason);

    private sealed record Holder(string Cluster, string Silo, string Host);
}
