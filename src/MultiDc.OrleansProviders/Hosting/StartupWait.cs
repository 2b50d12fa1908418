using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.OrleansProviders.SecondClusters;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Hosting;

/// <summary>Holds the start of the host until MultiDc answers, and then runs the silo's startup tasks.</summary>
internal sealed partial class StartupWait(IServiceProvider services, DeferringLifecycle lifecycle, ILogger<StartupWait> logger)
    : IHostedService
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LogPeriod = TimeSpan.FromSeconds(30);

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        // A host may start its services at the same time.
        await lifecycle.Started.WaitAsync(cancellationToken).ConfigureAwait(false);
        var providers = services.GetServices<IConfigurationValidator>().OfType<ProviderValidator>().Select(static one => one.Options);
        foreach (var options in providers.DefaultIfEmpty(new MultiDcStorageOptions()))
        {
            await WaitAsync(options, cancellationToken).ConfigureAwait(false);
        }

        await (services.GetService<ClusterAdmission>()?.CheckAsync(cancellationToken) ?? Task.CompletedTask).ConfigureAwait(false);
        await lifecycle.RunTasksAsync(cancellationToken).ConfigureAwait(false);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // The application's own TimeProvider may be a fake one that stands still.
    private async Task WaitAsync(MultiDcProviderOptions options, CancellationToken cancellationToken)
    {
        var (connection, time) = (new ProviderConnection(services, options), TimeProvider.System);
        long? loggedAt = null;
        while (true)
        {
            try
            {
                _ = await connection.Keyspace.ScanPagedAsync(connection.Keys.Unused, cancellationToken).AnyAsync(cancellationToken)
                    .ConfigureAwait(false);
                return;
            }
            catch (MultiDcRejectedException refusal) when (!refusal.IsTransient)
            {
                // Waiting does not help, and a task may be what creates the keyspace.
                LogRefused(logger, options.Keyspace, refusal.Message);
                return;
            }
            catch (MultiDcException away)
            {
                if (loggedAt is not { } at || time.GetElapsedTime(at) >= LogPeriod)
                {
                    loggedAt = time.GetTimestamp();
                    LogWaiting(logger, options.Keyspace, away.Message);
                }
            }

            await Task.Delay(RetryPause, time, cancellationToken).ConfigureAwait(false);
        }
    }

    [LoggerMessage(6341, LogLevel.Warning, "The start waits until MultiDc serves keyspace {Keyspace}: {Reason}")]
    private static partial void LogWaiting(ILogger logger, string keyspace, string reason);

    [LoggerMessage(6342, LogLevel.Warning, "Startup continues, although MultiDc refuses keyspace {Keyspace}: {Reason}")]
    private static partial void LogRefused(ILogger logger, string keyspace, string reason);
}
