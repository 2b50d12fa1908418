using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;
using MultiDc.Ring;

namespace MultiDc.Backup.Scheduling;

/// <summary>Tells the log, the metrics and the silo how the backups are.</summary>
internal sealed partial class BackupMonitor(BackupPlan plan, TimeProvider time, ILogger logger) : IChainObserver
{
    // Long enough that somebody sees the finding, although the silo has already started a good chain.
    private static readonly TimeSpan DamageMemory = TimeSpan.FromDays(1);

    // Longer than the longest usual pause between two claims.
    private static readonly TimeSpan OtherSystemMemory = TimeSpan.FromHours(1);

    private readonly Lock gate = new();
    private readonly Dictionary<object, string> problems = [];
    private readonly Dictionary<string, KeyspaceHealth> groups = [];
    private readonly RecentFindings damage = new(DamageMemory, time);
    private readonly RecentFindings otherSystems = new(OtherSystemMemory, time);

    /// <summary>Null unless this silo writes.</summary>
    public ChainWork? Work { get; set; }

    public BackupStatus Status
    {
        get
        {
            var work = Work;
            var keyspaces = work?.View.Keyspaces ?? [];
            lock (gate)
            {
                foreach (var gone in groups.Keys.Except(keyspaces.Select(static one => one.Group)).ToList())
                {
                    groups.Remove(gone);
                }

                var problem = problems.Values.FirstOrDefault() ?? plan.Warning;
                return new($"{plan.Address}", work is not null, problem, [.. keyspaces.Select(one => HealthOf(one).Describe(one, plan))])
                {
                    KeyIds = [.. plan.Codec.KeyIds.DefaultIfEmpty("none")],
                    Damage = [.. damage.List().Select(static one => new BackupDamageReport(one.Subject, one.Detail))],
                    OtherSystems = [.. otherSystems.List().Select(static one => one.Subject)],
                    FuturePoint = groups.Values.Max(static one => one.FuturePoint),
                };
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
        meter.CreateObservableGauge(
            "multidc.backup.verified_age", () => Measure(static one => one.VerifiedAge), "s",
            "The age of the last restore point that was read back in full, by keyspace. Without one, how long the writer has tried.");
        meter.CreateObservableGauge(
            "multidc.backup.verified_age_limit", () => Measure(static one => one.VerifiedLimit.GetValueOrDefault()), "s",
            "The age of the last verified restore point above which a fault is indicated, by keyspace.");
        meter.CreateObservableGauge(
            "multidc.backup.damaged", MeasureDamage, null, "1 for 24 hours after this silo has found a damaged backup, by keyspace.");
        meter.CreateObservableGauge("multidc.backup.spooled", () => Work?.Spool.Bytes ?? 0, "By",
            "Changes waiting to be uploaded to the bucket.");
    }

    public void OnStored(KeyspaceDescriptor keyspace, DateTimeOffset upTo)
    {
        lock (gate)
        {
            HealthOf(keyspace).NoteStored(upTo);
        }
    }

    public void OnVerified(KeyspaceDescriptor keyspace, DateTimeOffset point, DateTimeOffset latest)
    {
        lock (gate)
        {
            HealthOf(keyspace).NoteVerified(point, latest);
        }
    }

    public void OnDamage(KeyspaceDescriptor keyspace, string detail)
    {
        LogDamage(logger, keyspace.Name, detail);
        lock (gate)
        {
            damage.Note(keyspace.Name, detail);
            HealthOf(keyspace).NoteDamage();
        }
    }

    public void OnOtherSystem(string system)
    {
        lock (gate)
        {
            if (otherSystems.Note(system, ""))
            {
                LogOtherSystem(logger, system, plan.Address);
            }
        }
    }

    public void OnNewSystemId(string former, string system)
    {
        LogNewSystemId(logger, former, system);
        lock (gate)
        {
            groups.Clear();
        }
    }

    public void OnUnknownAddress() => LogUnknownAddress(logger, plan.Address);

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

    private static KeyValuePair<string, object?> TagOf(string keyspace) => new("keyspace", keyspace);

    private KeyspaceHealth HealthOf(KeyspaceDescriptor keyspace)
    {
        if (!groups.TryGetValue(keyspace.Group, out var health))
        {
            groups[keyspace.Group] = health = new(time);
        }

        return health;
    }

    private IEnumerable<Measurement<double>> Measure(Func<BackupAge, TimeSpan> value) =>
        Status.Keyspaces.Select(one => new Measurement<double>(value(one).TotalSeconds, TagOf(one.Keyspace)));

    private IEnumerable<Measurement<int>> MeasureDamage()
    {
        var status = Status;
        var damaged = status.Damage.Select(static one => one.Keyspace).ToHashSet();
        return damaged.Union(status.Keyspaces.Select(static one => one.Keyspace))
            .Select(keyspace => new Measurement<int>(damaged.Contains(keyspace) ? 1 : 0, TagOf(keyspace)));
    }

    [LoggerMessage(7266, LogLevel.Error, "The backup of keyspace {Keyspace} is damaged: {Detail}. A new full backup replaces it")]
    private static partial void LogDamage(ILogger logger, string keyspace, string detail);

    [LoggerMessage(7267, LogLevel.Warning, "Another system, {System}, also writes backups to {Address}. Give each system its own address")]
    private static partial void LogOtherSystem(ILogger logger, string system, BackupAddress address);

    [LoggerMessage(
        7268, LogLevel.Warning,
        "The backups of system {Former} were continued from another copy of these disks, or the disks were rolled back. "
            + "This system's backups continue as system {System}")]
    private static partial void LogNewSystemId(ILogger logger, string former, string system);

    [LoggerMessage(
        7269, LogLevel.Warning,
        "This system has written backups before, but not to {Address}. If you have not changed MultiDc:Backup:To, the earlier backups "
            + "were deleted or their share is not mounted")]
    private static partial void LogUnknownAddress(ILogger logger, BackupAddress address);

    [LoggerMessage(7264, LogLevel.Warning, "Backups: {Problem}. The silo tries again")]
    private static partial void LogProblem(ILogger logger, string problem);

    [LoggerMessage(7265, LogLevel.Information, "Backups: nothing is being tried again any more")]
    private static partial void LogMended(ILogger logger);
}
