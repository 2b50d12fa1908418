using MultiDc.Server.Control.Balancing;

namespace MultiDc.Server.Diagnostics;

/// <summary>
/// What the balancer has said lately. It reads the ring's shard, which can take long just when something has failed. So nobody waits for
/// it: who asks gets the last answer, and the next one is fetched meanwhile.
/// </summary>
internal sealed partial class BalanceMemory(Balancer balancer, TimeProvider time, ILogger<BalanceMemory> logger)
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    private volatile MovesUnderWay? latest;
    private long askedAt;
    private int isAsking;

    /// <summary>The last answer. Null if there is none yet, or if the balancer could not tell.</summary>
    public MovesUnderWay? Latest
    {
        get
        {
            var before = Volatile.Read(ref askedAt);
            if ((before == 0 || time.GetElapsedTime(before) >= Period) && Interlocked.Exchange(ref isAsking, 1) == 0)
            {
                _ = Task.Run(AskAsync);
            }

            return latest;
        }
    }

    private async Task AskAsync()
    {
        try
        {
            latest = await balancer.FindMovesAsync(latest);
        }
        catch (Exception exception)
        {
            latest = null;
            LogNotTold(logger, exception.Message);
        }
        finally
        {
            Volatile.Write(ref askedAt, time.GetTimestamp());
            Volatile.Write(ref isAsking, 0);
        }
    }

    [LoggerMessage(1251, LogLevel.Debug, "Cannot find out what moves: {Reason}")]
    private static partial void LogNotTold(ILogger logger, string reason);
}
