using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>
/// Erases what the store still has of dropped keyspaces: when the silo learns that a keyspace was dropped, and after a start.
/// </summary>
internal sealed partial class DropSweeper(RingView view, DroppedReplicas drops, ILogger<DropSweeper> logger) : IBackgroundJob
{
    private RingVersion swept;
    private bool mustRetry;

    public TimeSpan? NextPause(Periods periods) => mustRetry ? periods.DropSweepRetry : periods.LocalCheck;

    public async Task RunAsync(CancellationToken stoppingToken)
    {
        var lastDrop = view.Ring.LastDrop;
        if (lastDrop != swept || mustRetry)
        {
            mustRetry = true;
            if (await drops.SweepAsync(stoppingToken))
            {
                (swept, mustRetry) = (lastDrop, false);
            }
        }
    }

    [LoggerMessage(1127, LogLevel.Warning, "Cannot search the store for replicas of dropped keyspaces")]
    public partial void LogFailure(Exception exception);
}
