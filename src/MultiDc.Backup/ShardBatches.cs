using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>
/// Writes independent operations, several at a time and those of a shard together, because that is much faster than one after the other.
/// Every operation must be safe to repeat.
/// </summary>
internal sealed class ShardBatches(
    IMultiDcClient client, KeyspaceDescriptor keyspace, TimeSpan timeout, CancellationToken cancellationToken) : IAsyncDisposable
{
    private const int MostAtOnce = 16;
    private const int MostBytes = 256 * 1024;

    // In all batches that are not full yet.
    private const long MostWaitingBytes = 64 * 1024 * 1024;

    // A write without an answer is repeated this often.
    private const int MostAttempts = 5;

    private readonly Dictionary<int, (List<WriteOperation> Operations, long Bytes)> waiting = [];
    private readonly SemaphoreSlim free = new(MostAtOnce);
    private Exception? failure;
    private long waitingBytes;

    /// <summary>Adds an operation. It is written when enough others of its shard are there, or with <see cref="CompleteAsync"/>.</summary>
    /// <param name="operation">The put or deletion.</param>
    /// <param name="present">The key as it was read. Null if it was absent.</param>
    /// <exception cref="BackupException">An earlier operation failed.</exception>
    public async ValueTask AddAsync(WriteOperation operation, KeyValueEntry? present)
    {
        // A time to live needs more than one operation. Registers have no batches.
        if (operation is ExpiringPutOperation || keyspace.HasRegisters)
        {
            await BeginAsync(operation is ExpiringPutOperation ? operation : IfUnchanged(operation, present)).ConfigureAwait(false);
            return;
        }

        var shard = keyspace.ShardOf(operation.Key.Span).Number;
        var (operations, bytes) = waiting.TryGetValue(shard, out var found) ? found : ([], 0);
        operations.Add(operation);
        waiting[shard] = (operations, bytes + OperationLimits.BytesOf(operation));
        waitingBytes += OperationLimits.BytesOf(operation);
        if (operations.Count == BatchOperation.MaxOperations || waiting[shard].Bytes >= MostBytes)
        {
            waitingBytes -= waiting[shard].Bytes;
            waiting.Remove(shard);
            await BeginAsync(BatchOperation.Of(null, operations)).ConfigureAwait(false);
        }
        else if (waitingBytes > MostWaitingBytes)
        {
            await BeginAllAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Returns when everything is written.</summary>
    /// <exception cref="BackupException">An operation failed.</exception>
    public async Task CompleteAsync()
    {
        await BeginAllAsync().ConfigureAwait(false);
        await WaitForAllAsync().ConfigureAwait(false);
        ThrowIfFailed();
    }

    public async ValueTask DisposeAsync()
    {
        await WaitForAllAsync().ConfigureAwait(false);
        free.Dispose();
    }

    private async Task BeginAllAsync()
    {
        foreach (var (operations, _) in waiting.Values)
        {
            await BeginAsync(BatchOperation.Of(null, operations)).ConfigureAwait(false);
        }

        waiting.Clear();
        waitingBytes = 0;
    }

    private async Task BeginAsync(WriteOperation operation)
    {
        ThrowIfFailed();
        await free.WaitAsync(cancellationToken).ConfigureAwait(false);
        _ = WriteAsync(operation);
    }

    // Never throws.
    private async Task WriteAsync(WriteOperation operation)
    {
        try
        {
            var (attempts, conflicts) = (0, 0);
            while (true)
            {
                var result = await client.WriteAsync(keyspace.Name, operation, timeout, cancellationToken).ConfigureAwait(false);
                if (result is AppliedBatch { Succeeded: false, Results: [var found] } && operation is BatchOperation { Then: [var step] })
                {
                    // An earlier attempt or an application has written the register.
                    if (++conflicts < MultiDcKeyspace.MaxUpdateAttempts)
                    {
                        operation = IfUnchanged(step, found.Entry);
                        continue;
                    }

                    result = new Rejected(RejectionReason.PreconditionFailed, "others keep writing a key. Stop them during the restore");
                }

                if (result is Applied)
                {
                    return;
                }

                if (++attempts == MostAttempts || !MayHelpToRepeat(result))
                {
                    failure ??= BackupProblem.Of(keyspace.Name, result);
                    return;
                }

                await Task.Delay((result as Rejected)?.RetryAfter ?? TimeSpan.Zero, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException exception)
        {
            failure ??= exception;
        }
        catch (Exception exception)
        {
            failure ??= new BackupException(BackupError.Unexpected, exception.Message, exception);
        }
        finally
        {
            free.Release();
        }
    }

    // An attempt without an answer can arrive after the restore has ended. Only its condition keeps it from undoing newer writes.
    private static BatchOperation IfUnchanged(WriteOperation step, KeyValueEntry? present) => BatchOperation.Of(
        [Compare.ModifyRevision(step.Key, CompareRelation.Equal, present?.ModifyRevision ?? default)],
        [step],
        [new GetOperation(step.Key)]);

    private static bool MayHelpToRepeat(WriteResult result) => result is Unknown
        || (result is Rejected rejected && Outcomes.IsUnavailable(rejected.Reason));

    private void ThrowIfFailed()
    {
        if (failure is { } problem)
        {
            throw problem;
        }
    }

    private async Task WaitForAllAsync()
    {
        for (var i = 0; i < MostAtOnce; i++)
        {
            await free.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        }

        free.Release(MostAtOnce);
    }
}
