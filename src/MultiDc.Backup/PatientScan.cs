using System.Runtime.CompilerServices;
using MultiDc.Client;

namespace MultiDc.Backup;

/// <summary>Reads the keys of a keyspace, however long that takes. After a failure it goes on behind the last key.</summary>
internal static class PatientScan
{
    /// <summary>Returns the entries after one key and up to another, in key order. Null: from the first key, or up to the last.</summary>
    /// <param name="work">The system.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="after">The key before the first one.</param>
    /// <param name="upTo">The last key.</param>
    /// <param name="cancellationToken">Cancels the scan.</param>
    /// <param name="atLeast">No page may be older. Null: all are linearizable.</param>
    /// <exception cref="BackupException">A shard did not answer again and again, or refused.</exception>
    public static IAsyncEnumerable<KeyValueEntry> RunAsync(
        SystemWork work, string keyspace, byte[]? after, byte[]? upTo, CancellationToken cancellationToken, WatchToken? atLeast = null) =>
        RunAsync(work, keyspace, BackupPart.Between(after, upTo), cancellationToken, atLeast);

    /// <summary>Returns the entries of an interval, in key order.</summary>
    public static async IAsyncEnumerable<KeyValueEntry> RunAsync(
        SystemWork work, string keyspace, KeyInterval range, [EnumeratorCancellation] CancellationToken cancellationToken,
        WatchToken? atLeast = null)
    {
        byte[]? after = null;
        for (var retries = new Retries(work.Progress); ;)
        {
            var keys = after is null ? range : KeyInterval.Between((byte[])[.. after, 0], range.Before);
            await using var found = (atLeast is null
                    ? work.Client.ScanPagedAsync(keyspace, keys, false, work.Timeout, cancellationToken)
                    : work.Client.ScanAtLeastAsync(keyspace, keys, atLeast, work.Timeout, cancellationToken))
                .GetAsyncEnumerator(cancellationToken);
            while (true)
            {
                try
                {
                    if (!await found.MoveNextAsync().ConfigureAwait(false))
                    {
                        yield break;
                    }
                }
                catch (MultiDcUnavailableException exception)
                {
                    await retries.WaitOrThrowAsync(BackupProblem.Of(keyspace, exception.Reason, exception.Message), cancellationToken)
                        .ConfigureAwait(false);
                    break;
                }

                after = found.Current.Key.ToArray();
                retries.Reset();
                yield return found.Current;
            }
        }
    }
}
