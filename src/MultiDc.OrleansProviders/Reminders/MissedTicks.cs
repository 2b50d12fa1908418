using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using Orleans.Reminders;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>
/// When a silo joins or leaves, a reminder has no timer until its new silo has read the table, and Orleans skips a tick that is due
/// meanwhile. This class fires that tick. It runs on the reminder service's scheduler, so <see cref="TickFilter"/> claims its calls too.
/// </summary>
internal sealed partial class MissedTicks(IServiceProvider services, OpenTicks open, ILogger<MissedTicks> logger)
{
    // A silo has between one and 30 ranges. Each is checked in about this many round trips, within the following limits.
    private const int RoundTrips = 50;
    private const int MinChecksAtOnce = 8;
    private const int MaxChecksAtOnce = 1024;

    // One membership change causes many reads.
    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(5);

    private MembershipVersion? version;
    private long changedAt;

    private TickClaims Claims => field ??= services.GetRequiredService<TickClaims>();

    // The clock of Orleans' reminder timers.
    private TimeProvider Time =>
        field ??= services.GetKeyedService<TimeProvider>(ReminderTimeProviderNames.Reminders) ?? TimeProvider.System;

    private bool IsInReminderService => services.GetRequiredService<IGrainContextAccessor>().GrainContext is IReminderService;

    /// <summary>Passes the rows of a range on. After a membership change, it checks their latest ticks in the background.</summary>
    public async Task<ReminderTableData> ObserveAsync(Task<ReminderTableData> reading)
    {
        if (!IsInReminderService || services.GetRequiredService<IReminderTable>() is not MultiDcReminderTable || !FollowsChange())
        {
            return await reading;
        }

        try
        {
            var rows = await reading;
            CheckAsync([.. rows.Reminders], changedAt).Ignore();
            return rows;
        }
        catch (Exception)
        {
            // The timers will start only with a later read.
            version = null;
            throw;
        }
    }

    [LoggerMessage(6377, LogLevel.Warning, "Could not check for reminder ticks that were missed while a silo joined or left")]
    private static partial void LogCheckFailed(ILogger logger, Exception exception);

    [LoggerMessage(6378, LogLevel.Error, "Could not deliver a missed tick of reminder '{Name}' to {Grain}")]
    private static partial void LogTickFailed(ILogger logger, string name, GrainId grain, Exception exception);

    private bool FollowsChange()
    {
        var current = services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Version;
        if (version != current)
        {
            version = current;
            changedAt = Time.GetTimestamp();
        }

        return Time.GetElapsedTime(changedAt) < SettlingTime;
    }

    private async Task CheckAsync(ReminderEntry[] rows, long change)
    {
        // Orleans must start its timers first, because they cover only the time from then on.
        await Task.Yield();
        try
        {
            var checksAtOnce = Math.Clamp(rows.Length / RoundTrips, MinChecksAtOnce, MaxChecksAtOnce);
            foreach (var chunk in rows.Where(static row => row.Period > TimeSpan.Zero).Chunk(checksAtOnce))
            {
                // After a further change, all ranges are read and checked again.
                if (change != changedAt)
                {
                    return;
                }

                var now = Time.GetUtcNow().UtcDateTime;
                var started = chunk.Where(row => row.StartAt <= now);
                await Task.WhenAll(started.Select(row => CheckAsync(row, new(row.StartAt, row.Period, now))));
            }
        }
        catch (Exception exception)
        {
            // Checking again with the next read would sustain an overload.
            if (exception is not MultiDcRejectedException { Reason: RejectionReason.Overloaded })
            {
                version = null;
            }

            LogCheckFailed(logger, exception);
        }
    }

    private async Task CheckAsync(ReminderEntry row, TickStatus tick)
    {
        if (CanFire(tick) && await Claims.IsMissedAsync(row.GrainId, row.ReminderName, tick) && CanFire(tick))
        {
            FireAsync(row, tick).Ignore();
        }
    }

    // Outside the reminder service, the call would need no claim.
    private bool CanFire(TickStatus tick) =>
        Time.GetUtcNow().UtcDateTime - TickClaims.DueTimeOf(tick) < TickDelivery.MaxDelay
        && !open.Stopping.IsCancellationRequested && IsInReminderService;

    private async Task FireAsync(ReminderEntry row, TickStatus tick)
    {
        try
        {
            var grain = services.GetRequiredService<IGrainFactory>().GetGrain<IRemindable>(row.GrainId);
            await grain.ReceiveReminder(row.ReminderName, tick, CancellationToken.None);
        }
        catch (Exception exception)
        {
            LogTickFailed(logger, row.ReminderName, row.GrainId, exception);
        }
    }
}
