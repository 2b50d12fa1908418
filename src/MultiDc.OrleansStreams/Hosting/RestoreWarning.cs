using System.Net;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansStreams.Hosting;

/// <summary>Warns at a silo's start if backups cannot capture its streams and their consumers at the same moment.</summary>
internal sealed partial class RestoreWarning(
    IServiceProvider services, OwnershipOptions place, ILocalSiloDetails silo, TimeProvider time, ILogger<RestoreWarning> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource stopping = new();

    /// <summary>The silo does not wait for it.</summary>
    public Task Check { get; private set; } = Task.CompletedTask;

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(RestoreWarning), ServiceLifecycleStage.Active + 1, StartAsync, _ => stopping.CancelAsync());

    public void Dispose() => stopping.Cancel();

    [LoggerMessage(6720, LogLevel.Warning,
        "Streams use keyspace '{Keyspace}', which has {Shards} shards and no transactions. Backups capture these shards at different "
        + "moments, so consumers can skip events after a restore. To prevent that, use 'multidc keyspace alter' with '--transactions on'. "
        + "See 'Restore an application that uses streams' in docs/operate/backup.md")]
    private static partial void LogUnsafe(ILogger logger, string keyspace, int shards);

    [LoggerMessage(6721, LogLevel.Debug, "Could not check whether streams can be restored from backups of keyspace '{Keyspace}'")]
    private static partial void LogUnchecked(ILogger logger, Exception exception, string keyspace);

    private Task StartAsync(CancellationToken cancellationToken)
    {
        Check = Task.Run(() => CheckAsync(stopping.Token), CancellationToken.None);
        return Task.CompletedTask;
    }

    private async Task CheckAsync(CancellationToken stop)
    {
        var connection = new ProviderConnection(services, place);
        var isForDevelopment = !connection.IsConfigured && IPAddress.IsLoopback(silo.SiloAddress.Endpoint.Address);
        try
        {
            while (!isForDevelopment && !await TryCheckAsync(connection, stop))
            {
                await Task.Delay(RetryPause, time, stop);
            }
        }
        catch (Exception exception)
        {
            LogUnchecked(logger, exception, place.Keyspace);
        }
    }

    // Every client routes by the ring, so reading it needs no permission.
    private async Task<bool> TryCheckAsync(ProviderConnection connection, CancellationToken stop)
    {
        var ring = await connection.Client.GetRingAsync(stop);
        if (ring?.Keyspaces.FirstOrDefault(one => one.Name == place.Keyspace) is not { } keyspace)
        {
            return false;
        }

        // A system of one silo is for development too.
        if (ring.Members is not [_] && keyspace is { HasTransactions: false, ShardCount: > 1 })
        {
            LogUnsafe(logger, keyspace.Name, keyspace.ShardCount);
        }

        return true;
    }
}
