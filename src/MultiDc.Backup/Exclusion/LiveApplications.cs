using System.Text;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Ring;

namespace MultiDc.Backup.Exclusion;

/// <summary>Finds the Orleans applications that may have grains in a live keyspace. They can be newer than the backup.</summary>
internal static class LiveApplications
{
    // After so many keys with one first part, it is cheaper to look only where grains would be.
    private const int MaxKeysOfPrefix = 5000;

    private static readonly string[] Areas = ["state", "reminders", "streams"];

    /// <exception cref="BackupException">The keyspace does not answer.</exception>
    public static async Task<HashSet<string>> FindAsync(SystemWork work, KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        RestorePass.Show(keyspace.Name, RestorePass.Look);
        HashSet<string> found = [];
        var from = ReadOnlyMemory<byte>.Empty;
        var retries = new Retries(work.Progress);
        while (!keyspace.HasRegisters && await retries.RunAsync(ScanAsync, cancellationToken).ConfigureAwait(false))
        {
            retries.Reset();
        }

        return found;

        ValueTask<bool> HasGrainsAsync(string name) => Areas.ToAsyncEnumerable()
            .SelectMany(area =>
                work.Client.ScanWithoutValuesAsync(keyspace.Name, KeyInterval.OfPrefix($"{name}/{area}/"), cancellationToken))
            .AnyAsync(static entry => entry.Key.Span.Contains((byte)'{'), cancellationToken);

        // True if it has stopped to skip a prefix.
        async Task<bool> ScanAsync()
        {
            var (prefix, count) = ("", 0);
            try
            {
                var keys = work.Client.ScanWithoutValuesAsync(keyspace.Name, KeyInterval.Between(from, null), cancellationToken);
                await foreach (var entry in keys.ConfigureAwait(false))
                {
                    from = entry.Key;
                    if (Encoding.UTF8.GetString(entry.Key.Span).Split('/', 3) is not [var first, var area, var rest] || !IsName(first))
                    {
                        continue;
                    }

                    count = first == prefix ? count + 1 : 1;
                    prefix = first;
                    if ((Areas.Contains(area) && rest.Contains('{'))
                        || (count == MaxKeysOfPrefix && await HasGrainsAsync(first).ConfigureAwait(false)))
                    {
                        found.Add(first);
                    }

                    if (count == MaxKeysOfPrefix)
                    {
                        from = KeyInterval.OfPrefix($"{first}/").Before!.Value;
                        return true;
                    }
                }

                return false;
            }
            catch (MultiDcUnavailableException exception)
            {
                throw BackupProblem.Of(keyspace.Name, exception.Reason, exception.Message);
            }
        }
    }

    /// <summary>True if an application can have this name.</summary>
    public static bool IsName(string name) => name.Length is > 0 and <= Names.MaxLength
        && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_');
}
