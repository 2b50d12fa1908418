using System.Text;
using System.Text.Unicode;
using MultiDc.Access;
using MultiDc.Client.Hosting;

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
    public Task ScanAsync(string prefix, Func<string, KeyValueEntry, Task> take, CancellationToken cancellationToken) => ScanAsync(
        prefix, hasValues: true, entry => TextOf(entry.Key) is { } key ? take(key, entry) : Task.CompletedTask, cancellationToken);

    /// <summary>The same, also for keys that are no text.</summary>
    public async Task ScanAsync(string prefix, bool hasValues, Func<KeyValueEntry, Task> take, CancellationToken cancellationToken)
    {
        using var turn = await TakeTurnAsync(scans);
        try
        {
            // Callers count their memory as entries arrive, and complete the pages with the mirror's changes.
            var keys = KeyInterval.OfPrefix(prefix);
            await foreach (var entry in hasValues ? client.ScanPagedAsync(keyspace, keys, false, timeout, cancellationToken)
                : client.ScanWithoutValuesAsync(keyspace, keys, cancellationToken))
            {
                await take(entry);
            }
        }
        catch (MultiDcUnavailableException exception)
        {
            throw RefusedException.Of(exception.Reason, exception.Message);
        }
    }

    /// <summary>The first key with a prefix. Null if there is none.</summary>
    /// <exception cref="MultiDcUnavailableException">The read was not served.</exception>
    public async Task<string?> FindFirstKeyAsync(string prefix, CancellationToken cancellationToken) =>
        await client.ScanPageAsync(keyspace, StoredKeys.Bytes(prefix), 1, null, timeout, cancellationToken).ConfigureAwait(false) switch
        {
            { Rejection: { } rejected } => throw new MultiDcUnavailableException(rejected.Reason, rejected.Detail),
            var page => page.Entries is [var first, ..] ? Encoding.UTF8.GetString(first.Key.Span) : null,
        };

    /// <summary>The rights of the client itself.</summary>
    /// <exception cref="MultiDcUnavailableException">No silo tells them.</exception>
    public async Task<Rights> FindOwnRightsAsync()
    {
        if (client.Links is not { } links)
        {
            return Rights.OfAnybody;
        }

        var problem = "none is connected";
        foreach (var datacenter in links.Datacenters.OrderBy(one => one != links.Local))
        {
            try
            {
                if (links.TryGetLink(datacenter, out var link) && link.IsUp
                    && link.TryGetGrain<IAccessGrain>(datacenter.Value, out var silo))
                {
                    var report = await silo.DescribeCallerAsync().WaitAsync(timeout).ConfigureAwait(false);
                    return report.Mode == AccessMode.Enforce ? Rights.Of(report, keyspace) : Rights.OfAnybody;
                }
            }
            catch (Exception exception) when (exception is not ObjectDisposedException)
            {
                problem = exception.Message;
            }
        }

        throw new MultiDcUnavailableException(RejectionReason.Unavailable, $"no silo reported what this client may read: {problem}");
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
