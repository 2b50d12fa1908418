using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansStreams.Storage;

/// <summary>A silo's access to the keyspace of streams.</summary>
internal sealed class StreamKeyspace(IServiceProvider services, MultiDcProviderOptions place, ProviderMetrics metrics, TimeProvider time)
{
    private const int ScansAtOnce = 128;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly ProviderConnection connection = new(services, place);

    // The queue of the other providers is made for a few scans of all shards. A stream's scans are many, short and in one shard.
    private readonly CallQueue scans = new(ScansAtOnce, ProviderQueues.MaxWaitingCalls, Patience, time, metrics);

    public StreamKeys Keys => field ??= new(connection.Keys);

    public ApplicationKeys ApplicationKeys => connection.Keys;

    /// <summary>For writes and single keys.</summary>
    public MultiDcKeyspace Queued => connection.Keyspace;

    public IMultiDcClient Client => field ??= connection.Client;

    public string Name => place.Keyspace;

    public IAsyncEnumerable<KeyValueEntry> ScanAsync(KeyInterval keys, CancellationToken cancellationToken = default) =>
        Client.ScanPagedAsync(Name, keys, false, scans.CallTimeout, cancellationToken);

    /// <summary>The local replica answers if it has the given write. Without one, the scan is linearizable.</summary>
    public IAsyncEnumerable<KeyValueEntry> ScanSinceAsync(KeyInterval keys, string written, ulong revision) =>
        revision == 0 ? ScanAsync(keys) : Client.ScanSinceAsync(Name, keys, written, new(revision), scans.CallTimeout);

    public IAsyncEnumerable<KeyValueEntry> ScanKeysAsync(KeyInterval keys, CancellationToken cancellationToken = default) =>
        Client.ScanWithoutValuesAsync(Name, keys, cancellationToken);

    /// <summary>Runs a short scan when it is its turn.</summary>
    public Task<T> InTurnAsync<T>(Func<Task<T>> scan) => scans.RunAsync(
        CallKind.Read, 1, scan, static _ => false,
        static detail => throw new MultiDcRejectedException(RejectionReason.Overloaded, detail), CancellationToken.None);
}
