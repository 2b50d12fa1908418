using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using MultiDc.Backup.Chains;
using MultiDc.Ring;

namespace MultiDc.Backup.Scheduling;

/// <summary>Tells the log, the metrics and the silo how the backups are.</summary>
internal sealed partial class BackupMonitor(BackupPlan plan, TimeProvider time, ILogger logger) : IChainObserver
{
    private readonly Lock gate = new();
    private readonly Dictionary<object, string> problems = [];
    private readonly Dictionary<string, (bool HasPoint, DateTimeOffset Since)> groups = [];

    /// <summary>Null unless this silo writes.</summary>
    public ChainWork? Work { get; set; }

    public BackupStatus Status
    {
        get
        {
            var (work, now) = (Work, time.GetUtcNow());
            var keyspaces = work?.View.Keyspaces ?? [];
            lock (gate)
            {
                foreach (var gone in groups.Keys.Except(keyspaces.Select(static one => one.Group)).ToList())
                {
                    groups.Remove(gone);
                }

                var problem = problems.Values.FirstOrDefault() ?? plan.Warning;
                return new($"{plan.Address}", work is not null, problem, [.. keyspaces.Select(one =>
                {
                    // A time from a clock that was ahead would keep the age at zero, and the alert silent.
                    var (hasPoint, since) = groups.GetValueOrDefault(one.Group, (false, now));
                    since = since > now ? now : since;
                    groups[one.Group] = (hasPoint, since);
                    return new BackupAge(one.Name, hasPoint, now - since, plan.MaxAgeOf(one));
                })]);
            }
        }
    }

    public void Publish(Meter meter)
    {
        meter.CreateObservableGauge(
            "multidc.backup.writer", () => Work is null ? 0 : 1, null, "1 on the silo that writes backups, 0 on standby silos.");
        meter.CreateObservableGauge(
            "multidc.backup.point_age", () => Measure(static one => one.Age), "s",
            "Backup lag, by keyspace: all older writes are backed up. Without a restore point, how long the writer has tried.");
        meter.CreateObservableGauge(
            "multidc.backup.point_age_limit", () => Measure(static one => one.Limit), "s",
            "The backup lag above which a fault is indicated, by keyspace.");
        meter.CreateObservableGauge("multidc.backup.spooled", () => Work?.Spool.Bytes ?? 0, "By",
            "Changes waiting to be uploaded to the bucket.");
    }

    public void OnStored(KeyspaceDescriptor keyspace, DateTimeOffset upTo)
    {
        lock (gate)
        {
            var (hasPoint, known) = groups.GetValueOrDefault(keyspace.Group);
            if (!hasPoint || known < upTo || known > time.GetUtcNow())
            {
                groups[keyspace.Group] = (true, upTo);
            }
        }
    }

    public void OnProblem(object task, string? problem)
    {
        lock (gate)
        {
            if (problem is null)
            {
                if (problems.Remove(task) && problems.Count == 0)
                {
                    LogMended(logger);
                }

                return;
            }

            // All keyspaces meet the same bucket.
            if (!problems.ContainsKey(task) && !problems.ContainsValue(problem))
            {
                LogProblem(logger, problem);
            }

            problems[task] = problem;
        }
    }

    private IEnumerable<Measurement<double>> Measure(Func<BackupAge, TimeSpan> value) => Status.Keyspaces
        .Select(one => new Measurement<double>(value(one).TotalSeconds, new KeyValuePair<string, object?>("keyspace", one.Keyspace)));

    [LoggerMessage(7264, LogLevel.Warning, "Backups: {Problem}. The silo tries again")]
    private static partial void LogProblem(ILogger logger, string problem);

    [LoggerMessage(7265, LogLevel.Information, "Backups: nothing is being tried again any more")]
    private static partial void LogMended(ILogger logger);
}
