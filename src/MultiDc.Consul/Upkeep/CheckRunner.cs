using MultiDc.Consul.Following;
using MultiDc.Consul.Services;

namespace MultiDc.Consul.Upkeep;

/// <summary>
/// Runs the HTTP and TCP checks of the services of its own datacenter. Nobody is elected: the gateway that has written a check's last
/// result goes on, and another one takes over when the next result is overdue.
/// </summary>
internal sealed partial class CheckRunner(
    Store store, Mirror mirror, Prober prober, string datacenter, ConsulMetrics metrics, TimeProvider time, ILogger logger)
{
    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(250);

    // Each takes a socket. Further ones wait, the longest overdue first.
    private const int MaxRunning = 512;

    // A service that hangs must not keep the others from being checked.
    private const int MaxRunningOfService = MaxRunning / 4;

    private readonly string self = Guid.NewGuid().ToString("N")[..12];
    private readonly long origin = time.GetTimestamp();
    private Dictionary<(string Key, string CheckId), Schedule> schedules = [];
    private int running;

    private sealed class Schedule
    {
        public TimeSpan DueAt { get; set; }

        public CheckResult? Seen { get; set; }

        public Task Run { get; set; } = Task.CompletedTask;

        public (CheckStatus Status, int Times) Streak { get; set; }
    }

    /// <summary>Starts the checks that are due. Call it once in a <see cref="Period"/>.</summary>
    public void StartDue(CancellationToken cancellationToken)
    {
        var (now, known) = (time.GetElapsedTime(origin), schedules);
        var due = new List<(CheckState Check, Schedule Schedule)>();
        var ofServices = new Dictionary<string, int>();
        schedules = [];
        foreach (var check in mirror.Registry.All().Where(one => one.Registration.Datacenter == datacenter)
            .SelectMany(static one => one.Checks()).Where(static one => one.Definition.Probe is not null))
        {
            var name = (check.Owner.Key, check.Definition.Id);
            var schedule = schedules[name] = known.GetValueOrDefault(name) ?? new();
            if (!ReferenceEquals(schedule.Seen, check.Result) && check.Result is { Checker.Length: > 0 } result && result.Checker != self)
            {
                schedule.DueAt = now + check.Definition.Interval + check.Definition.Timeout + Period;
            }

            schedule.Seen = check.Result;
            if (!schedule.Run.IsCompleted)
            {
                Count(ofServices, check);
            }
            else if (schedule.DueAt <= now)
            {
                due.Add((check, schedule));
            }
        }

        foreach (var (check, schedule) in due.OrderBy(static one => one.Schedule.DueAt)
            .Where(one => Count(ofServices, one.Check) <= MaxRunningOfService).Take(MaxRunning - Volatile.Read(ref running)))
        {
            Interlocked.Increment(ref running);
            schedule.DueAt = now + check.Definition.Interval - (Period / 2);
            schedule.Run = RunAsync(check, schedule, cancellationToken);
        }
    }

    private static int Count(Dictionary<string, int> ofServices, CheckState check) =>
        ofServices[check.Owner.Registration.Name] = ofServices.GetValueOrDefault(check.Owner.Registration.Name) + 1;

    private async Task RunAsync(CheckState check, Schedule schedule, CancellationToken cancellationToken)
    {
        var (owner, definition) = (check.Owner, check.Definition);
        try
        {
            var (status, output) = await prober.RunAsync(definition, cancellationToken);
            metrics.CountCheck(CheckResult.NameOf(status));
            schedule.Streak = (status, schedule.Streak.Status == status ? Math.Min(schedule.Streak.Times, int.MaxValue - 1) + 1 : 1);
            var result = (status == check.Status ? status : definition.Probe!.StatusAfter(status, schedule.Streak.Times)) is { } next
                ? CheckResult.Of(next, output, self) : CheckResult.Of(check.Status, check.Output, self);
            await store.CommitAsync([owner.Unchanged], [result.Put(owner.Key, definition.Id, definition.Lifetime)]);
        }
        catch (Exception exception)
        {
            LogNotWritten(logger, definition.Id, exception.Message);
        }
        finally
        {
            Interlocked.Decrement(ref running);
        }
    }

    [LoggerMessage(7102, LogLevel.Debug, "The result of check {Check} was not written: {Reason}")]
    private static partial void LogNotWritten(ILogger logger, string check, string reason);
}
