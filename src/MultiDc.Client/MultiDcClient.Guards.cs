using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>Writes with a lock's guard. <see cref="GuardedWrite"/> decides what is sent.</summary>
internal sealed partial class MultiDcClient
{
    private async Task<WriteResult> WriteUnderLockAsync(
        KeyspaceDescriptor keyspace, WriteOperation operation, Deadline deadline, CancellationToken cancellationToken)
    {
        if (operation is ForgetGuardOperation)
        {
            return await SendAsync(operation with { Guard = operation.Guard! with { Lock = null } }).ConfigureAwait(false);
        }

        if (GuardedWrite.DescribeProblem(keyspace.Name, operation) is { } problem)
        {
            return new Rejected(RejectionReason.InvalidArgument, problem);
        }

        var write = new GuardedWrite(keyspace, operation);
        do
        {
            var result = await SendAsync(write.First).ConfigureAwait(false);
            if (result is not AppliedBatch { Succeeded: false } failed)
            {
                return result is AppliedBatch applied ? write.ResultOfSuccess(applied) : result;
            }

            if (await FindLossAsync(keyspace, write, failed, deadline, cancellationToken).ConfigureAwait(false) is { } loss)
            {
                return loss;
            }

            if (!write.PostponesElse)
            {
                return write.ResultOfUnmet(failed);
            }

            if (await TryElseAsync(keyspace, write, deadline, cancellationToken).ConfigureAwait(false) is { } otherwise)
            {
                return otherwise;
            }
        }
        while (deadline.Remaining > TimeSpan.Zero);

        return new Rejected(RejectionReason.Overloaded, "others kept changing the keys of the batch's conditions until its timeout");

        Task<WriteResult> SendAsync(WriteOperation sent) => WriteAsync(keyspace, sent, deadline, cancellationToken);
    }

    // Null if the lock was held when the batch failed. A lost lock never comes back, so a later read can prove that.
    private async Task<Rejected?> FindLossAsync(
        KeyspaceDescriptor keyspace, GuardedWrite write, AppliedBatch failed, Deadline deadline, CancellationToken cancellationToken)
    {
        if (write.Conditions.IsEmpty)
        {
            return write.ResultOfLoss(failed);
        }

        if (write.ReadsLock)
        {
            return write.Holding.IsShownBy(failed.Results[^1].Entry) ? null : write.ResultOfLoss(failed);
        }

        var read = await ReadAsync(keyspace, write.Holding.KeyBytes, ReadLevel.Linearizable, deadline, cancellationToken)
            .ConfigureAwait(false);
        if (read is ReadRejected rejected)
        {
            return new(rejected.Reason, rejected.Detail) { RetryAfter = rejected.RetryAfter };
        }

        return write.Holding.IsShownBy(((ReadServed)read).Entry) ? null : write.ResultOfLoss(failed);
    }

    // Null if nothing has happened, because the keys or the lock have changed since the first batch.
    private async Task<WriteResult?> TryElseAsync(
        KeyspaceDescriptor keyspace, GuardedWrite write, Deadline deadline, CancellationToken cancellationToken)
    {
        var reads = await Task.WhenAll(write.Conditions.Select(condition =>
            ReadAsync(keyspace, condition.Key, ReadLevel.Linearizable, deadline, cancellationToken))).ConfigureAwait(false);
        if (reads.OfType<ReadRejected>().FirstOrDefault() is { } rejected)
        {
            return new Rejected(rejected.Reason, rejected.Detail) { RetryAfter = rejected.RetryAfter };
        }

        if (write.Otherwise(reads.Select(static read => ((ReadServed)read).Entry)) is not { } otherwise)
        {
            return null;
        }

        return await WriteAsync(keyspace, otherwise, deadline, cancellationToken).ConfigureAwait(false) switch
        {
            AppliedBatch { Succeeded: true } applied => applied with { Succeeded = false },
            AppliedBatch => null,
            var result => result,
        };
    }
}
