using System.Text;
using System.Text.Unicode;

namespace MultiDc.Consul.Basics;

/// <summary>The keyspace, with keys as text. Whatever MultiDc does not serve becomes a <see cref="RefusedException"/>.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle holds nothing.")]
internal sealed class Store(IMultiDcClient client, string keyspace, TimeSpan timeout)
{
    // After a restart, thousands of clients ask at once. MultiDc's client lets only 512 calls wait, and would refuse the rest. So they take
    // turns here, where the connections bound them. Writes have turns of their own, so that sessions are renewed meanwhile.
    private readonly SemaphoreSlim gets = new(192);
    private readonly SemaphoreSlim scans = new(96);
    private readonly SemaphoreSlim writes = new(192);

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

    public async Task<ReadServed> GetAsync(string key, ReadLevel level)
    {
        // In a datacenter that is cut off, fresh reads hold their turns until they fail. Local ones must pass them.
        using var turn = level.IsLocal ? default : await TakeTurnAsync(gets);
        return await client.GetAsync(keyspace, StoredKeys.Bytes(key), level, timeout) switch
        {
            ReadServed served => served,
            var other => throw RefusedException.Of(((ReadRejected)other).Reason, ((ReadRejected)other).Detail),
        };
    }

    /// <summary>Hands over all entries with a prefix, one by one in the order of their bytes.</summary>
    public Task ScanAsync(string prefix, Action<string, KeyValueEntry> take, CancellationToken cancellationToken) => ScanAsync(
        prefix,
        (key, entry) =>
        {
            take(key, entry);
            return Task.CompletedTask;
        },
        cancellationToken);

    /// <inheritdoc cref="ScanAsync(string, Action{string, KeyValueEntry}, CancellationToken)"/>
    public async Task ScanAsync(string prefix, Func<string, KeyValueEntry, Task> take, CancellationToken cancellationToken)
    {
        using var turn = await TakeTurnAsync(scans);
        try
        {
            await foreach (var entry in client.ScanAsync(keyspace, StoredKeys.Bytes(prefix), timeout, cancellationToken))
            {
                await (TextOf(entry.Key) is { } key ? take(key, entry) : Task.CompletedTask);
            }
        }
        catch (MultiDcUnavailableException exception)
        {
            throw RefusedException.Of(exception.Reason, exception.Message);
        }
    }

    public async Task<AppliedBatch> CommitAsync(
        IEnumerable<Compare> conditions, IEnumerable<WriteOperation> then, IEnumerable<WriteOperation>? otherwise = null)
    {
        using var turn = await TakeTurnAsync(writes);
        return await client.WriteAsync(keyspace, BatchOperation.Of(conditions, then, otherwise), timeout) switch
        {
            AppliedBatch applied => applied,
            Rejected rejected => throw RefusedException.Of(rejected.Reason, rejected.Detail),
            var other => throw RefusedException.Failed($"No cluster leader: the write may have happened. {((Unknown)other).Detail}"),
        };
    }

    private async ValueTask<Turn> TakeTurnAsync(SemaphoreSlim turns) => await turns.WaitAsync(timeout) ? new(turns)
        : throw RefusedException.Of(RejectionReason.Unavailable, "too many earlier requests still wait for MultiDc");

    private readonly record struct Turn(SemaphoreSlim? Turns) : IDisposable
    {
        public void Dispose() => Turns?.Release();
    }
}
