using Microsoft.Extensions.Hosting;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>
/// Erases what the store still has of dropped keyspaces: when the silo learns that a keyspace was dropped, and after a start.
/// </summary>
internal sealed partial class DropSweeper(RingView policies, DroppedReplicas drops, TimeProvider time, ILogger<DropSweeper> logger) : BackgroundService
{
    private static readonly TimeSpan RetryPeriod = TimeSpan.FromSeconds(5);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var changed = new SemaphoreSlim(0, 1);
        using var watching = policies.WhenAnyDropped(() =>
        {
            try
            {
                changed.Release();
            }
            catch (SemaphoreFullException)
            {
                // The loop will run anyway.
            }
        });
        if (policies.Ring.LastDrop.Value == 0)
        {
            await changed.WaitAsync(stoppingToken);
        }

        while (true)
        {
            var isDone = false;
            try
            {
                isDone = await drops.SweepAsync(stoppingToken);
            }
            catch (Exception exception) when (!stoppingToken.IsCancellationRequested)
            {
                LogNotSwept(logger, exception);
            }

            await (isDone ? changed.WaitAsync(stoppingToken) : Task.Delay(RetryPeriod, time, stoppingToken));
        }
    }

    [LoggerMessage(1127, LogLevel.Warning, "Cannot search the store for replicas of dropped keyspaces")]
    private static partial void LogNotSwept(ILogger logger, Exception exception);
}
