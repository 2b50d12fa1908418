using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>
/// Every cluster of an application has a timer for every reminder. Only the silo that claims a due time, by a conditional write, fires it.
/// The cluster that fired last goes first. If clusters took turns, the grain would be active in all of them, and its writes would conflict.
/// </summary>
/// <param name="connection">The reminder table's.</param>
/// <param name="takeoverDelay">How long the other clusters wait.</param>
/// <param name="clusterId">This cluster.</param>
/// <param name="isMember">Tells whether this cluster's membership table has a silo.</param>
/// <param name="time">The clock.</param>
/// <param name="metrics">Counts takeovers.</param>
/// <param name="logger">Is told of wrong clocks.</param>
internal sealed partial class TickClaims(
    ProviderConnection connection, TimeSpan takeoverDelay, string clusterId, Func<SiloAddress, bool> isMember, TimeProvider time,
    ProviderMetrics metrics, ILogger logger)
{
    private static readonly TimeSpan MaxPatience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxClockDifference = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    /// <summary>True if this silo must fire the tick. False if another has, or if the reminder was changed or removed.</summary>
    /// <param name="grain">The reminder's grain.</param>
    /// <param name="name">The reminder's name.</param>
    /// <param name="tick">The tick.</param>
    /// <param name="self">This silo.</param>
    /// <param name="stopping">Ends only pauses. A host that drains its requests still has a running silo, which must fire.</param>
    /// <exception cref="MultiDcException">MultiDc refuses, or has not answered for a minute or the reminder's period.</exception>
    public async Task<bool> TryClaimAsync(GrainId grain, string name, TickStatus tick, SiloAddress self, CancellationToken stopping)
    {
        var (rowKey, tickKey) = (connection.Keys.Reminder(grain, name), connection.Keys.LastTick(grain, name));
        var claim = new LastTick(DueTimeOf(tick), self, clusterId);
        var startedAt = time.GetTimestamp();
        var (hasWaited, mayHaveClaimed) = (false, false);
        while (true)
        {
            TimeSpan pause;
            try
            {
                var read = await Task.WhenAll(GetAsync(rowKey), GetAsync(tickKey)).ConfigureAwait(false);
                var last = read[1] is { } entry ? StoredValue.JsonOf<LastTick>(entry) : null;
                var isAhead = last?.Due - tick.CurrentTickTime > MaxClockDifference;
                if (read[0] is not { } row || !IsOfSchedule(tick, StoredReminder.Read(row)) || (last?.Due >= claim.Due && !isAhead))
                {
                    return mayHaveClaimed && last == claim;
                }

                // An unknown silo with our ClusterId was one of ours, or is of a cluster that has the same id. So our turn is in between.
                var isStranger = last?.Silo is { } owner && !isMember(owner);
                var isTakeover = isStranger && last!.Cluster != clusterId;
                if (isStranger && !hasWaited)
                {
                    (hasWaited, pause) = (true, Min(takeoverDelay, tick.Period / 2) / (isTakeover ? 1 : 2));
                }
                else
                {
                    var result = await connection.Keyspace.BatchAsync(
                        [Conditions.Unchanged(rowKey, row), Conditions.Unchanged(tickKey, read[1])],
                        [Do.PutBytes(tickKey, StoredValue.OfJson(claim))], CancellationToken.None).ConfigureAwait(false);
                    if (result.Succeeded)
                    {
                        if (isAhead)
                        {
                            LogAhead(logger, rowKey, last!.Silo, last.Due, tick.CurrentTickTime);
                        }

                        metrics.Takeovers.Add(isTakeover ? 1 : 0);
                        return true;
                    }

                    // Read who was quicker. It may be this silo's own write that had no answer, or a claim of the tick before.
                    continue;
                }
            }
            catch (MultiDcException exception) when (exception is not MultiDcRejectedException { IsTransient: false }
                && time.GetElapsedTime(startedAt) < PatienceAfter(exception, tick))
            {
                mayHaveClaimed |= exception is MultiDcOutcomeUnknownException;
                pause = RetryPause;
            }

            await Task.Delay(pause, time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (stopping.IsCancellationRequested)
            {
                return false;
            }
        }
    }

    [LoggerMessage(
        6303, LogLevel.Warning,
        "Reminder {Key} fires although silo {Silo} has claimed it for {Due:O}, because it is only {Now:O} here. Correct the wrong clock")]
    private static partial void LogAhead(ILogger logger, string key, SiloAddress? silo, DateTime? due, DateTime now);

    // A long queue of ticks is no outage: it gets shorter.
    private static TimeSpan PatienceAfter(MultiDcException failure, TickStatus tick) =>
        failure is MultiDcRejectedException { Reason: RejectionReason.Overloaded } ? tick.Period : Min(MaxPatience, tick.Period);

    // Orleans tells when its timer fired, which is at the due time or later.
    private static DateTime DueTimeOf(TickStatus tick)
    {
        var periods = Math.Max(0, (tick.CurrentTickTime - tick.FirstTickTime).Ticks / tick.Period.Ticks);
        return StoredValue.Utc(tick.FirstTickTime).AddTicks(periods * tick.Period.Ticks);
    }

    private static bool IsOfSchedule(TickStatus tick, ReminderEntry row) => row.StartAt == tick.FirstTickTime && row.Period == tick.Period;

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private Task<KeyValueEntry?> GetAsync(string key) => connection.Keyspace.GetEntryAsync(key, CancellationToken.None);
}
