using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.Routing;
using Orleans.Reminders;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>
/// Fires a reminder's latest tick if it certainly has not run, however late. Orleans skips a tick that is due while no timer waits for it,
/// and never repeats one that has failed. It runs on the reminder service's scheduler, so <see cref="TickFilter"/> claims its calls too.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle.")]
internal sealed partial class MissedTicks(IServiceProvider services, OpenTicks open, TickHorizon horizon, ILogger<MissedTicks> logger)
{
    // A silo has between one and 30 ranges. Each is checked in about this many round trips, within the following limits.
    private const int RoundTrips = 50;
    private const int MinChecksAtOnce = 8;
    private const int MaxChecksAtOnce = 1024;

    // After an outage, every reminder may have a missed tick. The others wait in the table.
    private const int MaxTicksAtOnce = 16_384;

    // A first tick that is due this soon after its registration may be over before Orleans has started its timer.
    private static readonly TimeSpan TimerStartTime = TimeSpan.FromSeconds(1);

    // A hosted service may never finish starting.
    private static readonly TimeSpan StartupPatience = TimeSpan.FromMinutes(1);

    private readonly SemaphoreSlim slots = new(MaxTicksAtOnce);
    private MembershipVersion? membership;
    private long? sweptAt;
    private Task<DateTime>? readingHorizon;
    private bool isHorizonStale;

    private TickClaims Claims => field ??= services.GetRequiredService<TickClaims>();

    private RemindableClasses Classes => field ??= services.GetRequiredService<RemindableClasses>();

    // The clock of Orleans' reminder timers.
    private TimeProvider Time =>
        field ??= services.GetKeyedService<TimeProvider>(ReminderTimeProviderNames.Reminders) ?? TimeProvider.System;

    private DateTime Now => Time.GetUtcNow().UtcDateTime;

    private TimeSpan RefreshPeriod => services.GetRequiredService<IOptions<ReminderOptions>>().Value.RefreshReminderListPeriod;

    // A handler that needs the result of a startup task would throw, and its tick would not be repeated.
    private Task Startup =>
        field ??= Task.Delay(StartupPatience, Time, services.GetRequiredService<IHostApplicationLifetime>().ApplicationStarted);

    // Outside the reminder service, a call would need no claim.
    private bool IsInReminderService => services.GetRequiredService<IGrainContextAccessor>().GrainContext is IReminderService
        && services.GetRequiredService<IReminderTable>() is MultiDcReminderTable;

    /// <summary>Passes the rows of a range on, and checks their latest ticks in the background.</summary>
    public async Task<ReminderTableData> ObserveRefreshAsync(Task<ReminderTableData> reading)
    {
        var rows = await reading;
        if (IsInReminderService)
        {
            FollowRefresh();
            ReminderEntry[] periodic = [.. rows.Reminders.Where(static row => row.Period > TimeSpan.Zero)];
            if (periodic.Length > 0)
            {
                BeginCheck(() => CheckRangeAsync(periodic));
            }
        }

        return rows;
    }

    /// <summary>Passes the result of a registration on, and checks a first tick that is due already.</summary>
    public async Task<string?> ObserveRegistrationAsync(ReminderEntry row, Task<string?> writing)
    {
        if (!IsInReminderService || row.Period <= TimeSpan.Zero)
        {
            return await writing;
        }

        // The application's first reminder needs a horizon before its silo can fail.
        if (readingHorizon is null or { IsFaulted: true })
        {
            BeginCheck(() => ReadHorizonAsync(row.StartAt < Now ? row.StartAt : Now));
        }

        var etag = await writing;
        Claims.Ledger.Forget(row.GrainId, row.ReminderName);
        if (row.StartAt - Now < TimerStartTime)
        {
            BeginCheck(() => CheckFirstTickAsync(row));
        }

        return etag;
    }

    [LoggerMessage(6377, LogLevel.Warning, "Could not check for missed reminder ticks. The next refresh will try again")]
    private static partial void LogCheckFailed(ILogger logger, Exception exception);

    [LoggerMessage(6378, LogLevel.Error, "Could not deliver a missed tick of reminder '{Name}' to {Grain}")]
    private static partial void LogTickFailed(ILogger logger, string name, GrainId grain, Exception exception);

    // Each range of a refresh comes here.
    private void FollowRefresh()
    {
        var current = services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Version;
        if (membership != current)
        {
            membership = current;
            Claims.Ledger.NoteMembershipChange();
        }

        sweptAt ??= Time.GetTimestamp();
        if (Time.GetElapsedTime(sweptAt.Value) >= RefreshPeriod)
        {
            sweptAt = Time.GetTimestamp();
            Claims.Ledger.Sweep();
            isHorizonStale = true;
        }
    }

    // A tick must not inherit the request context of the call that registered its reminder.
    private void BeginCheck(Func<Task> check) => Background.Begin(async () =>
    {
        // Orleans must start its timers first, because they cover only the time from then on.
        await Task.Yield();
        try
        {
            await check();
        }
        catch (Exception exception) when (!open.Stopping.IsCancellationRequested)
        {
            LogCheckFailed(logger, exception);
        }
    }).Ignore();

    private Task<DateTime> ReadHorizonAsync(DateTime now)
    {
        if (readingHorizon is null or { IsFaulted: true } || (isHorizonStale && readingHorizon.IsCompleted))
        {
            isHorizonStale = false;
            readingHorizon = horizon.ReadAsync(now);
        }

        return readingHorizon;
    }

    // It ends with its first failure, because further reads would sustain an overload.
    private async Task CheckRangeAsync(ReminderEntry[] rows)
    {
        var beganAt = Time.GetTimestamp();
        var beganIn = membership;
        var since = await ReadHorizonAsync(Now);
        await Startup.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        var checksAtOnce = Math.Clamp(rows.Length / RoundTrips, MinChecksAtOnce, MaxChecksAtOnce);
        foreach (var chunk in rows.Where(row => FindDoubtfulTick(row) is not null).Chunk(checksAtOnce))
        {
            await Task.WhenAll(chunk.Select(row => CheckAsync(row, since)));

            // A newer read of the table continues with the remaining rows.
            if (membership != beganIn || Time.GetElapsedTime(beganAt) >= 2 * RefreshPeriod)
            {
                return;
            }
        }
    }

    private async Task CheckFirstTickAsync(ReminderEntry row)
    {
        // Timers count whole milliseconds, and must not end early.
        if (row.StartAt - Now is { Ticks: > 0 } left)
        {
            await Task.Delay(left + TimeSpan.FromMilliseconds(20), Time, open.Stopping);
        }

        // The handler of an earlier tick may have registered the reminder again.
        await open.WaitForAsync(row.GrainId, row.ReminderName);
        await CheckAsync(row, since: row.StartAt);
    }

    // As with Orleans' timers, a tick does not begin while another of the same reminder is running.
    private TickStatus? FindDoubtfulTick(ReminderEntry row)
    {
        var tick = new TickStatus(row.StartAt, row.Period, Now);
        var isDoubtful = row.StartAt <= tick.CurrentTickTime
            && Claims.Ledger.NeedsCheck(row.GrainId, row.ReminderName, TickClaims.DueTimeOf(tick))
            && !open.HasAny(row.GrainId, row.ReminderName)
            && Classes.Contains(row.GrainId.Type);
        return isDoubtful ? tick : null;
    }

    private async Task CheckAsync(ReminderEntry row, DateTime since)
    {
        await slots.WaitAsync(open.Stopping);
        var firing = Task.CompletedTask;
        try
        {
            if (FindDoubtfulTick(row) is { } tick && await Claims.IsMissedAsync(row.GrainId, row.ReminderName, tick, since))
            {
                firing = FireAsync(row, tick);
            }
        }
        catch (OrleansException unreadable) when (unreadable is not MultiDcException)
        {
            // One damaged claim must not hide the ticks of all later rows.
            LogCheckFailed(logger, unreadable);
        }
        finally
        {
            ReleaseAfterAsync(firing).Ignore();
        }
    }

    private async Task FireAsync(ReminderEntry row, TickStatus tick)
    {
        if (open.Stopping.IsCancellationRequested || !IsInReminderService)
        {
            return;
        }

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

    private async Task ReleaseAfterAsync(Task firing)
    {
        await firing;
        slots.Release();
    }
}
