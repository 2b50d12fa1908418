using MultiDc.Client;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>
/// Every cluster of an application has a timer for every reminder. Only the silo that claims a due time, by a conditional write, fires it.
/// The cluster that fired last goes first. If clusters took turns, the grain would be active in all of them, and its writes would conflict.
/// </summary>
/// <param name="connection">The reminder table's.</param>
/// <param name="takeoverDelay">How long the other clusters wait.</param>
/// <param name="isOfOwnCluster">Tells whether a silo is, or was, a member of this cluster.</param>
/// <param name="time">The clock.</param>
/// <param name="metrics">Counts takeovers.</param>
internal sealed class TickClaims(
    ProviderConnection connection, TimeSpan takeoverDelay, Func<SiloAddress, bool> isOfOwnCluster, TimeProvider time,
    ProviderMetrics metrics)
{
    private static readonly TimeSpan MaxPatience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    /// <summary>True if this silo must fire the tick. False if another has, or if the reminder was changed or removed.</summary>
    /// <param name="grain">The reminder's grain.</param>
    /// <param name="name">The reminder's name.</param>
    /// <param name="tick">The tick.</param>
    /// <param name="self">This silo.</param>
    /// <param name="stopping">Ends the waiting. It does not cancel a claim under way, whose tick would be lost.</param>
    /// <exception cref="MultiDcException">MultiDc refuses, or has not answered for a minute or the reminder's period.</exception>
    public async Task<bool> TryClaimAsync(GrainId grain, string name, TickStatus tick, SiloAddress self, CancellationToken stopping)
    {
        var (rowKey, tickKey) = (connection.Keys.Reminder(grain, name), connection.Keys.LastTick(grain, name));
        var claim = new LastTick(DueTimeOf(tick), self);
        var startedAt = time.GetTimestamp();
        var (hasWaited, mayHaveClaimed) = (false, false);
        while (!stopping.IsCancellationRequested)
        {
            TimeSpan pause;
            try
            {
                var read = await Task.WhenAll(GetAsync(rowKey), GetAsync(tickKey)).ConfigureAwait(false);
                var last = read[1] is { } entry ? StoredValue.JsonOf<LastTick>(entry) : null;
                if (read[0] is not { } row || !IsOfSchedule(tick, StoredReminder.Read(row)) || last?.Due >= claim.Due)
                {
                    return mayHaveClaimed && last == claim;
                }

                var isTakeover = last?.Silo is { } owner && !isOfOwnCluster(owner);
                if (isTakeover && !hasWaited)
                {
                    (hasWaited, pause) = (true, Min(takeoverDelay, tick.Period / 2));
                }
                else
                {
                    var result = await connection.Keyspace.BatchAsync(
                        [Conditions.Unchanged(rowKey, row), Conditions.Unchanged(tickKey, read[1])],
                        [Do.PutBytes(tickKey, StoredValue.OfJson(claim))], CancellationToken.None).ConfigureAwait(false);
                    if (result.Succeeded)
                    {
                        metrics.Takeovers.Add(isTakeover ? 1 : 0);
                        return true;
                    }

                    // Read who was quicker. It may be this silo's own write that had no answer, or a claim of the tick before.
                    continue;
                }
            }
            catch (MultiDcException exception) when (exception is not MultiDcRejectedException { IsTransient: false }
                && time.GetElapsedTime(startedAt) < Min(MaxPatience, tick.Period))
            {
                mayHaveClaimed |= exception is MultiDcOutcomeUnknownException;
                pause = RetryPause;
            }

            await Task.Delay(pause, time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return false;
    }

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
