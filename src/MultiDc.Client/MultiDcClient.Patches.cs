using MultiDc.Client.Patching;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>Writes to one shard, which send only the change of a value if they can. Wrappers see only the whole value.</summary>
internal sealed partial class MultiDcClient
{
    private bool SilosReadPatches => ring.Known?.Members is { IsEmpty: false } silos && !silos.Any(PatchOperation.IsTooOld);

    private Task<WriteResult> WriteToShardAsync(
        ShardId shard, KeyspaceDescriptor descriptor, WriteOperation operation, Deadline deadline, CancellationToken cancellationToken)
    {
        if (operation is BatchOperation whole && PatchEncoder.FindBase(whole) is { } condition && SilosReadPatches
            && PatchEncoder.TryPatch(whole, condition) is { } patched)
        {
            return WritePatchedAsync(shard, descriptor, patched, whole, deadline, cancellationToken);
        }

        return RouteAsync(shard, descriptor, operation, deadline, cancellationToken);
    }

    private async Task<WriteResult> WritePatchedAsync(
        ShardId shard, KeyspaceDescriptor descriptor, BatchOperation patched, BatchOperation whole, Deadline deadline,
        CancellationToken cancellationToken)
    {
        // The patch did not fit, or the leader knows of a silo that is too old. After an unknown outcome, nothing may follow: if the patch
        // was applied, the whole value would fail its condition, and the caller would believe that nothing has changed.
        var result = await RouteAsync(shard, descriptor, patched, deadline, cancellationToken).ConfigureAwait(false);
        if (result is Rejected { Reason: RejectionReason.PreconditionFailed or RejectionReason.InvalidArgument })
        {
            return await RouteAsync(shard, descriptor, whole, deadline, cancellationToken).ConfigureAwait(false);
        }

        return result;
    }

    private Task<WriteResult> RouteAsync(
        ShardId shard, KeyspaceDescriptor descriptor, WriteOperation operation, Deadline deadline, CancellationToken cancellationToken) =>
        router.WriteAsync(
            shard, descriptor.FullPlaces, operation, deadline.Remaining, hasPriority, cancellationToken, descriptor.HasFollowerCommits);
}
