using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.Deadlines.Core;
using MultiDc.OrleansProviders.GlobalGrains;

namespace MultiDc.OrleansProviders.Deadlines.Runtime;

/// <summary>
/// Calls grains when their deadlines are due. The activation decides whether a deadline runs, so several silos may have a timer for it.
/// </summary>
internal sealed partial class DeadlineTimers(
    IDeadlineSilo silo, DeadlineStore store, DeadlineClock clock, DeadlineMetrics metrics, ILogger logger, DeadlineCapacity capacity)
{
    private static readonly TimeSpan WarningPeriod = TimeSpan.FromSeconds(10);

    private readonly Lock gate = new();
    private long? warnedAt;

    public IDeadlineSilo Silo => silo;

    public DeadlineStore Store => store;

    public DeadlineClock Clock => clock;

    /// <summary>The deadlines within the <see cref="DeadlineRules.Horizon"/>.</summary>
    public DeadlineQueue Current => field ?? Interlocked.CompareExchange(ref field, NewQueue(capacity.Current), null) ?? field;

    /// <summary>The older ones. They have their own queue, so that they delay no deadline that can still be punctual.</summary>
    public DeadlineQueue Backlog => field ?? Interlocked.CompareExchange(ref field, NewQueue(capacity.Backlog), null) ?? field;

    /// <summary>A grain of this silo has set a deadline, or may have. The next scan could be too late for it.</summary>
    public void OnSet(StoredDeadline deadline)
    {
        if (deadline.At < clock.Now + DeadlineRules.Horizon && !Current.TryAdd(deadline, markRevision: 0))
        {
            metrics.Deferred.Add(1);
        }
    }

    public void ReportUnreadable(OrleansException exception)
    {
        metrics.Failures.Add(1);
        var level = ChooseLevel();
        LogUnreadable(logger, level, exception.Message);
    }

    [LoggerMessage(EventId = 6472, Message = "A deadline is skipped until it can be read. {Reason}")]
    private static partial void LogUnreadable(ILogger logger, LogLevel level, string reason);

    [LoggerMessage(EventId = 6470, Message = "Deadline '{Name}' of {Grain} has failed {Seconds} s after its time, and will be retried")]
    private static partial void LogFailed(ILogger logger, LogLevel level, Exception exception, string name, string grain, long seconds);

    private DeadlineQueue NewQueue(int size) => new(new(size, capacity.Slots), clock, metrics, TryRunAsync);

    private async Task<AttemptResult> TryRunAsync(Appointment appointment)
    {
        var deadline = appointment.Deadline;
        try
        {
            return await RunAsync(deadline, appointment.MarkRevision).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            metrics.Failures.Add(1);
            var level = ChooseLevel();
            LogFailed(logger, level, exception, deadline.Name, deadline.Grain, (clock.Now - deadline.At) / TimeSpan.MillisecondsPerSecond);
            return AttemptResult.Failed;
        }
    }

    private async Task<AttemptResult> RunAsync(StoredDeadline deadline, ulong markRevision)
    {
        // A restore may have written the mark, but not yet the key.
        var (view, grain) = (silo.View, deadline.GrainId);
        if (view.IsHeld(grain))
        {
            return AttemptResult.NotReady;
        }

        if (markRevision > 0 && await store.DiscardIfObsoleteAsync(deadline, markRevision).ConfigureAwait(false))
        {
            return AttemptResult.Settled;
        }

        // Orleans would log several errors for each attempt to place the grain.
        var type = GlobalTypes.NameOf(grain.Type);
        if (view.HasAllReports && !view.Silos.Values.Any(one => view.ClassesOf(one)?.Deadlines?.Contains(type) == true))
        {
            throw new InvalidOperationException($"No running silo has a grain type '{type}' that implements IDeadlineHandler.");
        }

        return await silo.CallAsync(deadline).ConfigureAwait(false) ? AttemptResult.Settled : AttemptResult.NotReady;
    }

    // Very many deadlines can fail for the same reason.
    private LogLevel ChooseLevel()
    {
        lock (gate)
        {
            if (warnedAt is { } last && clock.Time.GetElapsedTime(last) < WarningPeriod)
            {
                return LogLevel.Debug;
            }

            warnedAt = clock.Time.GetTimestamp();
            return LogLevel.Warning;
        }
    }
}

/// <summary>The bounds of a silo's two queues.</summary>
/// <param name="Current">See <see cref="DeadlineTimers.Current"/>.</param>
/// <param name="Backlog">See <see cref="DeadlineTimers.Backlog"/>.</param>
/// <param name="Slots">How many calls each queue begins at once.</param>
internal sealed record DeadlineCapacity(int Current = 100_000, int Backlog = 10_000, int Slots = 256);
