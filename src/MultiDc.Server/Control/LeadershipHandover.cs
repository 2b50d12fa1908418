using Microsoft.Extensions.Hosting;
using MultiDc.Server.Replicas.Suspicion;
using MultiDc.Server.Replicas.Transport;

namespace MultiDc.Server.Control;

/// <summary>
/// When a silo stops gracefully, its replicas first hand over their leaderships (dissertation §3.10), so that nobody waits for an
/// election. This service is registered after the silo, so it stops before it, while the silo's connections still work.
/// </summary>
internal sealed partial class LeadershipHandover(
    LocalReplicas locals, HealthMonitor health, TimeProvider time, ILogger<LeadershipHandover> logger) : IHostedService
{
    // A follower that has caught up takes over within two round trips. If there is none, the silo stops without a handover.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        // The replicas run for a while longer, and a successor could otherwise hand the leadership straight back.
        health.NoteStopping();
        try
        {
            // Give up even if a pump does not run: a disk that hangs must not keep the silo from stopping.
            await locals.HandOverLeadershipAsync().WaitAsync(Patience, time, cancellationToken);
        }
        catch (Exception exception) when (exception is TimeoutException or OperationCanceledException)
        {
            LogNotHandedOver(logger, Patience.TotalMilliseconds);
        }
    }

    [LoggerMessage(1023, LogLevel.Information, "Some leaderships of this silo could not be handed over within {Milliseconds} ms")]
    private static partial void LogNotHandedOver(ILogger logger, double milliseconds);
}
