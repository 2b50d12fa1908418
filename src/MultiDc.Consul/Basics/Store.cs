using System.Text;
using System.Text.Unicode;

namespace MultiDc.Consul.Basics;

/// <summary>The keyspace, with keys as text. Whatever MultiDc does not serve becomes a <see cref="RefusedException"/>.</summary>
internal sealed class Store(IMultiDcClient client, string keyspace, TimeSpan timeout)
{
    private const int EntryOverheadBytes = 256;

    public IMultiDcClient Client => client;

    public string Keyspace => keyspace;

    public TimeSpan Timeout => timeout;

    /// <summary>Where this process is. A client in memory has no links.</summary>
    public string Datacenter => client.Links?.Local.Value ?? "dc1";

    /// <summary>A key as text. Null if a native client has written one that is not UTF-8.</summary>
    public static string? TextOf(ReadOnlyMemory<byte> key) => Utf8.IsValid(key.Span) ? Encoding.UTF8.GetString(key.Span) : null;

    /// <summary>The condition that a key is as it was read.</summary>
    public static Compare Unchanged(string key, KeyValueEntry? read) =>
        Compare.ModifyRevision(StoredKeys.Bytes(key), CompareRelation.Equal, read?.ModifyRevision ?? default);

    public async Task<ReadServed> GetAsync(string key, ReadLevel level) =>
        await client.GetAsync(keyspace, StoredKeys.Bytes(key), level, timeout) switch
        {
            ReadServed served => served,
            var other => throw RefusedException.Of(((ReadRejected)other).Reason, ((ReadRejected)other).Detail),
        };

    /// <summary>All entries with a prefix, in the order of their bytes.</summary>
    /// <param name="prefix">The prefix.</param>
    /// <param name="memory">Pays for the entries. Null: the caller has another bound.</param>
    /// <param name="cancellationToken">Cancels the scan.</param>
    public async Task<List<(string Key, KeyValueEntry Entry)>> ScanAsync(
        string prefix, MemoryShare? memory, CancellationToken cancellationToken)
    {
        var found = new List<(string, KeyValueEntry)>();
        try
        {
            await foreach (var entry in client.ScanAsync(keyspace, StoredKeys.Bytes(prefix), timeout, cancellationToken))
            {
                memory?.Take(entry.Key.Length + entry.Value.Length + EntryOverheadBytes);
                if (TextOf(entry.Key) is { } key)
                {
                    found.Add((key, entry));
                }
            }
        }
        catch (MultiDcUnavailableException exception)
        {
            throw RefusedException.Of(exception.Reason, exception.Message);
        }

        return found;
    }

    public async Task<AppliedBatch> CommitAsync(
        IEnumerable<Compare> conditions, IEnumerable<WriteOperation> then, IEnumerable<WriteOperation>? otherwise = null) =>
        await client.WriteAsync(keyspace, BatchOperation.Of(conditions, then, otherwise), timeout) switch
        {
            AppliedBatch applied => applied,
            Rejected rejected => throw RefusedException.Of(rejected.Reason, rejected.Detail),
            var other => throw RefusedException.Failed($"No cluster leader: the write may have happened. {((Unknown)other).Detail}"),
        };
}
