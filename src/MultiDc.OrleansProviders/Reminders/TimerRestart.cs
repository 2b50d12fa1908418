using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.OrleansInternals;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>
/// Orleans' reminder timers wait for a time of the wall clock, so setting the clock back by a year would stop them for a year. Orleans
/// restarts a timer when a refresh brings another ETag. It only compares those ETags, and never passes them to a grain or to the table.
/// </summary>
internal sealed partial class TimerRestart(IServiceProvider services, TimeProvider time)
{
    private static readonly TimeSpan Tolerance = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(1);

    private DateTimeOffset lastTime = time.GetUtcNow();
    private long lastTimestamp = time.GetTimestamp();
    private int steps;
    private long readAt;
    private Task? refreshing;

    /// <summary>Gives the rows other ETags after each step, if the reminder service is reading them.</summary>
    public async Task<ReminderTableData> MarkAsync(Task<ReminderTableData> reading)
    {
        if (services.GetRequiredService<IGrainContextAccessor>().GrainContext is not (IReminderService and GrainService service)
            || services.GetRequiredService<IReminderTable>() is not MultiDcReminderTable)
        {
            return await reading;
        }

        readAt = time.GetTimestamp();
        refreshing ??= RefreshWhenOverdueAsync(service);
        var rows = await reading;
        var now = time.GetUtcNow();
        if ((time.GetElapsedTime(lastTimestamp) - (now - lastTime)).Duration() > Tolerance)
        {
            steps++;
        }

        lastTime = now;
        lastTimestamp = time.GetTimestamp();
        return steps == 0 ? rows : new(rows.Reminders.Select(Mark));
    }

    // The next refresh returns the same row, and Orleans keeps it to compare the ETags.
    private ReminderEntry Mark(ReminderEntry row) => new()
    {
        GrainId = row.GrainId,
        ReminderName = row.ReminderName,
        StartAt = row.StartAt,
        Period = row.Period,
        ETag = $"{row.ETag}/{steps}",
    };

    // Orleans' own refresh sleeps for the length of a step back, even if the step is undone. This runs on the service's scheduler.
    private async Task RefreshWhenOverdueAsync(GrainService service)
    {
        var period = services.GetRequiredService<IOptions<ReminderOptions>>().Value.RefreshReminderListPeriod;
        var stopping = services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        var logger = services.GetRequiredService<ILogger<TimerRestart>>();
        var before = time.GetUtcNow();
        var hasSteppedBack = false;
        var watch = services.GetService<ApplicationWatch>();
        var followedHolds = 0;
        while (!stopping.IsCancellationRequested)
        {
            await Task.Delay(CheckPeriod, time, stopping);
            hasSteppedBack |= time.GetUtcNow() < before;
            before = time.GetUtcNow();

            // A restore may have brought reminders back, whose timers should not wait for the next refresh.
            var endedHolds = watch?.EndedHolds ?? 0;
            var isOverdue = hasSteppedBack && time.GetElapsedTime(readAt) >= period + CheckPeriod;
            if (!isOverdue && endedHolds == followedHolds)
            {
                continue;
            }

            try
            {
                var range = OrleansReminders.RangeOf(service);
                await service.OnRangeChange(range, range, increased: false);
                followedHolds = endedHolds;
            }
            catch (Exception exception) when (!stopping.IsCancellationRequested)
            {
                LogNotRefreshed(logger, exception);
            }
        }
    }

    [LoggerMessage(6490, LogLevel.Warning, "Cannot reload the reminders after a restore or a step of the clock. It will be retried")]
    private static partial void LogNotRefreshed(ILogger logger, Exception exception);
}
