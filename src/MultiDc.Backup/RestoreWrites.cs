using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.Backup;

/// <summary>Turns the entries of a backup into writes, for every kind of restore.</summary>
internal static class RestoreWrites
{
    /// <summary>The time until an entry's original expiry, or null if it never expires.</summary>
    public static TimeSpan? TimeLeft(KeyspaceBackup backup, BackupEntry entry, DateTimeOffset now)
    {
        if (LeaseOfShard.Of(entry, backup.Settings) is not { } lease)
        {
            return null;
        }

        return backup.Leases.TryGetValue(lease, out var end) ? end - now : TimeSpan.Zero;
    }

    public static WriteOperation PutOf(BackupEntry entry, TimeSpan? left)
    {
        // Without copies, a key that waits for others of its shard would keep its whole part in memory.
        var (key, value) = (entry.Key.ToArray(), entry.Value!.Value.ToArray());
        return left is { } life
            ? new ExpiringPutOperation(key, value, new(life < TimeToLive.MaxLength ? life : TimeToLive.MaxLength))
            : new PutOperation(key, value);
    }

    /// <summary>Waits for all writes, and throws if the writer has stopped.</summary>
    public static async Task CompleteAsync(BulkWriter writes, string name, CancellationToken cancellationToken)
    {
        try
        {
            await writes.CompleteAsync().ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is not (OperationCanceledException or BackupException))
        {
            throw new BackupException(BackupError.Unexpected, exception.Message, exception);
        }

        cancellationToken.ThrowIfCancellationRequested();
        if (writes.Failure is var (_, result))
        {
            throw BackupProblem.Of(name, result);
        }
    }

    /// <summary>True if the key has what the operation would write.</summary>
    public static bool IsResultOf(WriteOperation operation, KeyValueEntry entry) => operation switch
    {
        ExpiringPutOperation put => !entry.Lease.IsNone && entry.Value.Span.SequenceEqual(put.Value.Span),
        PutOperation put => entry.Lease.IsNone && entry.Value.Span.SequenceEqual(put.Value.Span),
        _ => false,
    };
}
