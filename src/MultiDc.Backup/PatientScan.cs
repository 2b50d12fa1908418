using System.Runtime.CompilerServices;
using MultiDc.Client;

namespace MultiDc.Backup;

/// <summary>Reads the keys of a keyspace, however long that takes. After a failure it goes on behind the last key.</summary>
internal static class PatientScan
{
    // Without a leader, a shard has a new one after about two seconds.
    private const int MostFailures = 5;

    /// <summary>Returns the entries after one key and up to another, in key order. Null: from the first key, or up to the last.</summary>
    /// <param name="client">The system.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="after">The key before the first one.</param>
    /// <param name="upTo">The last key.</param>
    /// <param name="timeout">How long a page may take.</param>
    /// <param name="cancellationToken">Cancels the scan.</param>
    /// <exception cref="BackupException">A shard did not answer again and again, or refused.</exception>
    public static async IAsyncEnumerable<KeyValueEntry> RunAsync(
        IMultiDcClient client, string keyspace, byte[]? after, byte[]? upTo, TimeSpan timeout,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (var failures = 0; ;)
        {
            await using var found = client.ScanRangeAsync(keyspace, BackupPart.Between(after, upTo), false, timeout, cancellationToken)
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
                    if (!Outcomes.IsUnavailable(exception.Reason) || ++failures > MostFailures)
                    {
                        throw BackupProblem.Of(keyspace, exception.Reason, exception.Message);
                    }

                    break;
                }

                (after, failures) = (found.Current.Key.ToArray(), 0);
                yield return found.Current;
            }
        }
    }
}
