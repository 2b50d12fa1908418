using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders.Shared;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.Clustering;

/// <summary>The way to one cluster's table, for silos and clients.</summary>
internal sealed partial class ClusterStore(
    IServiceProvider services, IOptions<MultiDcClusteringOptions> options, IOptions<ClusterOptions> cluster, ILogger<ClusterStore> logger)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly ProviderConnection connection = new(services, options.Value);

    public string ClusterId => cluster.Value.ClusterId;

    public MultiDcKeyspace Keyspace => connection.Keyspace;

    public string Prefix => connection.Keys.Cluster(ClusterId);

    public string TableKey => connection.Keys.MembershipTable(ClusterId);

    public string HeartbeatKey(SiloAddress silo) => connection.Keys.Heartbeat(ClusterId, silo);

    public Task<KeyValueEntry?> GetTableAsync(CancellationToken cancellationToken) => Keyspace.GetEntryAsync(TableKey, cancellationToken);

    /// <summary>Waits until MultiDc answers, because Orleans does not repeat the initialization. Keeps a table that exists.</summary>
    public async Task InitializeAsync(bool createTable, CancellationToken cancellationToken)
    {
        var time = services.GetService<TimeProvider>() ?? TimeProvider.System;
        var startedAt = time.GetTimestamp();
        while (true)
        {
            try
            {
                if (await GetTableAsync(cancellationToken).ConfigureAwait(false) is null && createTable)
                {
                    await TryReplaceAsync(null, new(0, []), cancellationToken).ConfigureAwait(false);
                }

                return;
            }
            catch (MultiDcException exception) when (exception is not MultiDcRejectedException { IsTransient: false })
            {
                if (time.GetElapsedTime(startedAt) >= options.Value.InitializationTimeout)
                {
                    throw new OrleansException(
                        $"The membership table of cluster '{ClusterId}' is in MultiDc, which has not answered for "
                        + $"{options.Value.InitializationTimeout}. Start MultiDc first, check the address of its gateways, or raise "
                        + $"InitializationTimeout. {exception.Message}", exception);
                }

                LogWaiting(logger, ClusterId, exception.Message);
            }

            await Task.Delay(RetryPause, time, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>False if the table is no longer as it was read.</summary>
    public async Task<bool> TryReplaceAsync(KeyValueEntry? read, StoredTable table, CancellationToken cancellationToken) =>
        await Keyspace.TryPutAsync(TableKey, StoredValue.OfJson(table), read?.ModifyRevision, cancellationToken).ConfigureAwait(false)
            is not null;

    [LoggerMessage(6300, LogLevel.Warning, "Waiting for MultiDc, which has the membership table of cluster {ClusterId}: {Reason}")]
    private static partial void LogWaiting(ILogger logger, string clusterId, string reason);
}
