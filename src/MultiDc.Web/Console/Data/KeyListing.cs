using MultiDc.Ring;

namespace MultiDc.Web.Console.Data;

/// <summary>Lists a page of keys and folders.</summary>
internal static class KeyListing
{
    public const int MaxRows = 100;
    private const int DefaultRows = 50;

    // A large folder costs another scan of all shards. After so many requests to shards, or so much time, the page ends early.
    private const int MaxShardRequests = 2048;
    private static readonly TimeSpan LongestSearch = TimeSpan.FromSeconds(1);

    public static async Task<KeyPage> ListAsync(DataReader reader, DataRequest request, CancellationToken cancellationToken)
    {
        var keyspace = reader.OpenToList(request.Keyspace);
        var (rows, hasMore) = await FindRowsAsync(reader, keyspace, request, cancellationToken);
        var keys = rows.Where(static row => !row.IsFolder).Select(static row => row.Key).ToArray();
        var entries = new Queue<ShownEntry?>(await reader.ShowEachAsync<ShownEntry>(
            keyspace, keys, static entry => new(ShownEntry.Of(entry, ShownEntry.PreviewBytes)), cancellationToken));
        return new(
            [
                .. from row in rows
                   let entry = row.IsFolder ? null : entries.Dequeue()
                   where row.IsFolder || entry is not null
                   select new KeyRow(ShownBytes.Of(row.Key), entry),
            ],
            hasMore ? rows[^1].Key : null,
            reader.IsLocal);
    }

    private static async Task<(List<(byte[] Key, bool IsFolder)> Rows, bool HasMore)> FindRowsAsync(
        DataReader reader, KeyspaceDescriptor keyspace, DataRequest request, CancellationToken cancellationToken)
    {
        var (prefix, limit) = (GivenBytes.ToKey(request.Prefix), request.Limit ?? DefaultRows);
        if (limit is < 1 or > MaxRows)
        {
            throw DataProblemException.Invalid($"a page has 1 to {MaxRows} rows");
        }

        var (rows, startedAt) = (new List<(byte[] Key, bool IsFolder)>(), reader.Time.GetTimestamp());
        for (var requests = 0; ; requests += keyspace.ShardCount)
        {
            if (rows.Count > 0 && (requests >= MaxShardRequests || reader.Time.GetElapsedTime(startedAt) >= LongestSearch))
            {
                return (rows, true);
            }

            var last = rows is [.., var row] ? row.Key : request.After;
            var after = last is not null && FolderOf(last) is { } passed ? KeyPrefixes.LastOf(passed) : last;
            var found = await reader.ListAsync(keyspace, prefix, after, limit + 1, cancellationToken);
            foreach (var entry in found)
            {
                var folder = FolderOf(entry.Key.Span);
                if (folder is not null && rows is [.., var before] && before.Key.AsSpan().SequenceEqual(folder))
                {
                    continue;
                }

                if (rows.Count == limit)
                {
                    return (rows, true);
                }

                rows.Add((folder ?? entry.Key.ToArray(), folder is not null));
            }

            if (found.Count <= limit)
            {
                return (rows, false);
            }
        }

        byte[]? FolderOf(ReadOnlySpan<byte> key) => request.Folders ? KeyPrefixes.FolderOf(key, prefix) : null;
    }
}
