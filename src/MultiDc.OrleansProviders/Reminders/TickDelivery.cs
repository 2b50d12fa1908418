using Microsoft.Extensions.Logging;
using MultiDc.Client;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>
/// Claims a tick and sends it, and retries while it certainly has not run. The claim is kept meanwhile, because the other clusters have
/// seen it and will not look again soon. All awaits stay on the reminder service's scheduler, from which the call must be sent.
/// </summary>
internal sealed partial class TickDelivery(TickClaims claims, OpenTicks open, TimeProvider time, ILogger<TickDelivery> logger)
{
    /// <summary>
    /// How long after its due time a tick is retried under one claim. It is enough for Orleans to declare a crashed silo dead. Then the
    /// claim is freed, and <see cref="MissedTicks"/> tries again at each refresh.
    /// </summary>
    public static readonly TimeSpan RetryTime = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(4);

    /// <summary>Does nothing if another silo has the tick. Throws the exception of the last attempt.</summary>
    public async Task FireAsync(GrainId grain, string name, TickStatus tick, SiloAddress self, Func<Task> send)
    {
        if (!open.TryOpen(grain, name, tick))
        {
            return;
        }

        try
        {
            var startedAt = time.GetTimestamp();
            if (await claims.TryClaimAsync(grain, name, tick, self, open.Stopping))
            {
                await DeliverAsync(new(grain, name, tick, self, startedAt), send);
            }
        }
        finally
        {
            open.Close(grain, name, tick);
        }
    }

    [LoggerMessage(6376, LogLevel.Warning, "The claim of a failed tick of reminder '{Name}' of {Grain} is out of reach: {Reason}")]
    private static partial void LogClaimUnreachable(ILogger logger, string name, GrainId grain, string reason);

    private async Task DeliverAsync(Claim claim, Func<Task> send)
    {
        var backoff = new Backoff(FirstPause, MaxPause);
        while (true)
        {
            try
            {
                await send();
                return;
            }
            catch (Exception exception)
            {
                if (!await PrepareRetryAsync(claim, exception, backoff.Next()))
                {
                    throw;
                }
            }
        }
    }

    private async Task<bool> PrepareRetryAsync(Claim claim, Exception exception, TimeSpan pause)
    {
        // A slow handler is still running here, so the reminder must not move to another cluster.
        if (exception is TimeoutException)
        {
            return false;
        }

        var failure = TickFailure.MayHaveRun;
        if (!open.HasArrived(claim.Grain, claim.Name, claim.Tick) && TickRefusals.IsRefusal(exception, claim.Grain))
        {
            if (await WaitForRetryAsync(claim, pause))
            {
                return true;
            }

            failure = open.Stopping.IsCancellationRequested ? TickFailure.Interrupted : TickFailure.Undeliverable;
        }

        try
        {
            await claims.ReportAsync(claim.Grain, claim.Name, claim.Tick, claim.Silo, failure);
        }
        catch (MultiDcException unreachable)
        {
            LogClaimUnreachable(logger, claim.Name, claim.Grain, unreachable.Message);
        }

        return false;
    }

    private async Task<bool> WaitForRetryAsync(Claim claim, TimeSpan pause)
    {
        while (HasTimeFor(claim, pause))
        {
            await Task.Delay(pause, time, open.Stopping)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            try
            {
                return !open.Stopping.IsCancellationRequested && await claims.HoldsAsync(claim.Grain, claim.Name, claim.Tick, claim.Silo);
            }
            catch (MultiDcException unreachable)
            {
                LogClaimUnreachable(logger, claim.Name, claim.Grain, unreachable.Message);
                pause = MaxPause;
            }
        }

        return false;
    }

    // Orleans skips the next tick if this one is still open then. So the attempt gets as much time as the pause before it.
    private bool HasTimeFor(Claim claim, TimeSpan pause)
    {
        var delay = claim.Tick.CurrentTickTime - TickClaims.DueTimeOf(claim.Tick) + time.GetElapsedTime(claim.StartedAt) + (2 * pause);
        return delay < claim.Tick.Period && delay < RetryTime;
    }

    private sealed record Claim(GrainId Grain, string Name, TickStatus Tick, SiloAddress Silo, long StartedAt);
}
