using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.GlobalGrains.Guard;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// Keeps a stopping silo's lease and links until the calls that pass through it have ended. Orleans waits only for the silo's own grains.
/// A call that another silo awaits has its own timeout, within the host's. The others get a few seconds, because nobody else waits for
/// one-way calls, which include the votes of transactions.
/// </summary>
internal sealed partial class LastCalls(
    LocalSilo silo, CallRouter router, ClusterDelivery delivery, RelayListener listener, ILogger<LastCalls> logger)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(20);

    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        var beganAt = silo.Time.GetTimestamp();
        listener.RefuseDetours();
        while ((listener.HasAwaitedCalls || router.HasOpenCalls || delivery.HasOpenCalls) && !cancellationToken.IsCancellationRequested)
        {
            if (!listener.HasAwaitedCalls && silo.Time.GetElapsedTime(beganAt) >= Patience)
            {
                LogAbandoned(logger, Patience.TotalSeconds);
                return;
            }

            await Task.Delay(PollPause, silo.Time, CancellationToken.None).ConfigureAwait(false);
        }
    }

    [LoggerMessage(6367, LogLevel.Warning, "This silo is stopping with relayed calls still open after {Seconds} s. They may fail")]
    private static partial void LogAbandoned(ILogger logger, double seconds);
}
