using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Shared;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.Clustering;

/// <summary>The way to one cluster's table, for silos and clients.</summary>
internal sealed partial class ClusterStore(
    IServiceProvider services, IOptions<MultiDcClusteringOptions> options, IOptions<ClusterOptions> cluster, ILogger<ClusterStore> logger)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly ProviderConnection connection = new(services, options.Value) { Queue = QueueKind.Priority };

    public string ClusterId => cluster.Value.ClusterId;

    public string? Datacenter => connection.Datacenter;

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
                    await CreateAsync(time.GetUtcNow().UtcDateTime, cancellationToken).ConfigureAwait(false);
                }

                return;
            }
            catch (MultiDcRejectedException denial) when (createTable && denial.Reason == RejectionReason.AccessDenied)
            {
                throw RequireWritePermission(denial);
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

    /// <summary>The table, or null, and the heartbeats by their keys. It reads the table last.</summary>
    public async Task<(KeyValueEntry? Table, Dictionary<string, DateTime> Heartbeats)> ScanAsync(CancellationToken cancellationToken)
    {
        var entries = await Keyspace.ScanPagedAsync(Prefix, cancellationToken)
            .ToDictionaryAsync(StoredValue.KeyOf, cancellationToken: cancellationToken).ConfigureAwait(false);
        entries.Remove(TableKey, out var table);
        return (table, entries.ToDictionary(static entry => entry.Key, static entry => StoredValue.JsonOf<DateTime>(entry.Value)));
    }

    // A silo's first call is a read, so the denial recommends a permission with which its next call would fail.
    private MultiDcRejectedException RequireWritePermission(MultiDcRejectedException denial)
    {
        var cause = denial.Message.Split("An administrator can allow it")[0].TrimEnd(' ', '.');
        return new(
            denial.Reason,
            $"{cause}. A silo reads and writes its membership table. An administrator can allow it: "
            + $"multidc access grant USER write {options.Value.Keyspace} --prefix {connection.Application ?? "default"}/");
    }

    // Silos that have lost their table go on with their heartbeats. A new table would found a second cluster beside them.
    private async Task CreateAsync(DateTime now, CancellationToken cancellationToken)
    {
        var membership = services.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value;
        var silence = membership.IAmAliveTablePublishTimeout * membership.NumMissedTableIAmAliveLimit;
        var (table, heartbeats) = await ScanAsync(cancellationToken).ConfigureAwait(false);
        if (table is null && heartbeats.FirstOrDefault(heartbeat => (now - heartbeat.Value).Duration() < silence).Key is { } fresh)
        {
            throw new OrleansException(
                $"The membership table '{TableKey}' is gone, but a silo of the cluster still runs: '{fresh}' is fresh. Stop all silos of "
                + $"the cluster, wait {silence.TotalSeconds:0} s, then start them again.");
        }

        await TryReplaceAsync(null, new(0, []), cancellationToken).ConfigureAwait(false);
    }

    [LoggerMessage(6300, LogLevel.Warning, "Waiting for MultiDc, which has the membership table of cluster {ClusterId}: {Reason}")]
    private static partial void LogWaiting(ILogger logger, string clusterId, string reason);
}
