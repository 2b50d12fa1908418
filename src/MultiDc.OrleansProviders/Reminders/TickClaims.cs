using System.Text;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Grains;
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
    public static readonly TimeSpan MaxClockDifference = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan MaxPatience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    /// <summary>What this silo has learned from the claims that it has read and written.</summary>
    public TickLedger Ledger { get; } = new(time);

    /// <summary>True if this silo must fire the tick. False if another has, or if the reminder was changed or removed.</summary>
    /// <param name="grain">The reminder's grain.</param>
    /// <param name="name">The reminder's name.</param>
    /// <param name="tick">The tick.</param>
    /// <param name="self">This silo.</param>
    /// <param name="stopping">Ends only pauses, which would delay the shutdown of the silo.</param>
    /// <exception cref="MultiDcException">MultiDc refuses, or has not answered for a minute or the reminder's period.</exception>
    public async Task<bool> TryClaimAsync(GrainId grain, string name, TickStatus tick, SiloAddress self, CancellationToken stopping)
    {
        var (rowKey, tickKey) = (connection.Keys.Reminder(grain, name), connection.Keys.LastTick(grain, name));
        var due = DueTimeOf(tick);
        var claim = new LastTick(due, self, clusterId);
        var startedAt = time.GetTimestamp();
        var (hasWaited, mayHaveClaimed) = (false, false);

        // An earlier attempt may have left this silo's claim behind. Writing it again also stops a release that is still on its way.
        var mayReclaim = Ledger.IsUnsent(grain, name, due);
        while (true)
        {
            TimeSpan pause;
            try
            {
                var read = await Task.WhenAll(GetAsync(rowKey), GetAsync(tickKey)).ConfigureAwait(false);
                var last = read[1] is { } entry ? StoredValue.JsonOf<LastTick>(entry) : null;
                var now = tick.CurrentTickTime + time.GetElapsedTime(startedAt);
                var isAhead = last?.Due - now > MaxClockDifference;
                if (mayHaveClaimed && !mayReclaim && IsClaimOf(last, tick, self))
                {
                    return Take();
                }

                if (read[0] is not { } row || !IsOfSchedule(tick, StoredReminder.Read(row)))
                {
                    return false;
                }

                if (last?.Due >= due && !isAhead && !(mayReclaim && IsClaimOf(last, tick, self)))
                {
                    Ledger.NoteClaimed(grain, name, due, read[1]!.ModifyRevision);
                    return false;
                }

                // An unknown silo with our ClusterId was one of ours, or is of a cluster that has the same id. So our turn is in between.
                var isStranger = last?.Silo is { } owner && !isMember(owner);
                var isTakeover = isStranger && last!.Cluster != clusterId;
                var yields = last?.Yielding is { } failing && isMember(failing);
                if ((isStranger || yields) && !hasWaited)
                {
                    hasWaited = true;
                    pause = Min(takeoverDelay, TimeUntilNextTick(tick, now) / 2) / (isTakeover || yields ? 1 : 2);
                }
                else
                {
                    var followsOwnFailure = last?.Silo is not null && !isStranger && last.Failed == last.Due;
                    claim = claim with { Failed = followsOwnFailure ? last!.Failed : null };
                    Ledger.NoteUnsent(grain, name, due);
                    var result = await connection.Keyspace.BatchAsync(
                        [Conditions.Unchanged(rowKey, row), Conditions.Unchanged(tickKey, read[1])],
                        [Do.PutBytes(tickKey, StoredValue.OfJson(claim))], CancellationToken.None).ConfigureAwait(false);
                    if (result.Succeeded)
                    {
                        if (isAhead)
                        {
                            LogAhead(logger, rowKey, last!.Silo, last.Due, now);
                        }

                        metrics.Takeovers.Add(isTakeover || (last?.Yielding is not null && !yields) ? 1 : 0);
                        return Take();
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
                return mayHaveClaimed && !mayReclaim && await HoldsAsync(grain, name, tick, self).ConfigureAwait(false) && Take();
            }
        }

        bool Take()
        {
            Ledger.NoteSettled(grain, name, due);
            return true;
        }
    }

    /// <summary>False if the reminder was changed or removed since this silo's claim, or if a later tick was claimed.</summary>
    public async Task<bool> HoldsAsync(GrainId grain, string name, TickStatus tick, SiloAddress self) =>
        IsClaimOf(await ReadLastAsync(grain, name).ConfigureAwait(false), tick, self);

    /// <summary>True if the tick certainly has not run, and is worth a claim.</summary>
    /// <param name="grain">The reminder's grain.</param>
    /// <param name="name">The reminder's name.</param>
    /// <param name="tick">The reminder's latest tick.</param>
    /// <param name="horizon">The time since which claims are complete.</param>
    public async Task<bool> IsMissedAsync(GrainId grain, string name, TickStatus tick, DateTime horizon)
    {
        var due = DueTimeOf(tick);
        if (Ledger.IsUnsent(grain, name, due))
        {
            return true;
        }

        var entry = await GetAsync(connection.Keys.LastTick(grain, name)).ConfigureAwait(false);
        var last = entry is null ? null : StoredValue.JsonOf<LastTick>(entry);
        if (last is null or { Due: null, Silo: null, Since: null })
        {
            await BeginHistoryAsync(grain, name, entry, tick.CurrentTickTime).ConfigureAwait(false);
        }
        else if (last.Due >= due)
        {
            Ledger.NoteClaimed(grain, name, due, entry!.ModifyRevision);
            return false;
        }
        else if (due >= horizon && (last.Since is null || due >= last.Since))
        {
            return true;
        }

        Ledger.NoteSettled(grain, name, due);
        return false;
    }

    /// <summary>Records how this silo's tick has failed. The silo must not send that tick again without a new claim.</summary>
    public async Task ReportAsync(GrainId grain, string name, TickStatus tick, SiloAddress self, TickFailure failure)
    {
        if (failure != TickFailure.MayHaveRun)
        {
            Ledger.NoteUnsent(grain, name, DueTimeOf(tick));
        }

        var key = connection.Keys.LastTick(grain, name);
        var entry = await GetAsync(key).ConfigureAwait(false);
        var last = entry is null ? null : StoredValue.JsonOf<LastTick>(entry);
        if (last is null || !IsClaimOf(last, tick, self))
        {
            return;
        }

        // Any earlier time frees this tick, and this one frees no other.
        var released = DueTimeOf(tick).AddTicks(-1);
        var next = failure switch
        {
            TickFailure.Interrupted => last with { Due = released },
            TickFailure.Undeliverable => new LastTick(released, null) { Yielding = self },

            // One exception is no reason to activate the grain in a second cluster.
            _ when last.Failed is null => last with { Failed = last.Due },
            _ => new LastTick(last.Due, null) { Yielding = self },
        };
        await connection.Keyspace.BatchAsync(
            [Conditions.Unchanged(key, entry)], [Do.PutBytes(key, StoredValue.OfJson(next))], CancellationToken.None).ConfigureAwait(false);
    }

    [LoggerMessage(
        6303, LogLevel.Warning,
        "Reminder {Key} fires although silo {Silo} has claimed it for {Due:O}, because it is only {Now:O} here. Correct the wrong clock")]
    private static partial void LogAhead(ILogger logger, string key, SiloAddress? silo, DateTime? due, DateTime now);

    // A long queue of ticks is no outage: it gets shorter.
    private static TimeSpan PatienceAfter(MultiDcException failure, TickStatus tick) =>
        failure is MultiDcRejectedException { Reason: RejectionReason.Overloaded } ? tick.Period : Min(MaxPatience, tick.Period);

    // Orleans tells when its timer fired, which is at the due time or later.
    public static DateTime DueTimeOf(TickStatus tick)
    {
        var periods = Math.Max(0, (tick.CurrentTickTime - tick.FirstTickTime).Ticks / tick.Period.Ticks);
        return StoredValue.Utc(tick.FirstTickTime).AddTicks(periods * tick.Period.Ticks);
    }

    private static TimeSpan TimeUntilNextTick(TickStatus tick, DateTime now) =>
        tick.Period - TimeSpan.FromTicks(Math.Clamp((now - DueTimeOf(tick)).Ticks, 0, tick.Period.Ticks));

    private static bool IsOfSchedule(TickStatus tick, ReminderEntry row) => row.StartAt == tick.FirstTickTime && row.Period == tick.Period;

    private static bool IsClaimOf(LastTick? last, TickStatus tick, SiloAddress self) =>
        last is not null && last.Due == DueTimeOf(tick) && self.Equals(last.Silo);

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    // The reminder was restored without its claim, or stored by a host that claims no ticks. Only its later ticks can be judged.
    private async Task BeginHistoryAsync(GrainId grain, string name, KeyValueEntry? read, DateTime now)
    {
        var key = connection.Keys.LastTick(grain, name);
        var row = Encoding.UTF8.GetBytes(connection.Keys.Reminder(grain, name));
        var exists = Compare.ModifyRevision(row, CompareRelation.Greater, default);
        var first = new LastTick(null, null) { Since = now };
        await connection.Keyspace.BatchAsync(
            [exists, Conditions.Unchanged(key, read)], [Do.PutBytes(key, StoredValue.OfJson(first))], CancellationToken.None)
            .ConfigureAwait(false);
    }

    private async Task<LastTick?> ReadLastAsync(GrainId grain, string name) =>
        await GetAsync(connection.Keys.LastTick(grain, name)).ConfigureAwait(false) is { } last ? StoredValue.JsonOf<LastTick>(last) : null;

    private Task<KeyValueEntry?> GetAsync(string key) => connection.Keyspace.GetEntryAsync(key, CancellationToken.None);
}
