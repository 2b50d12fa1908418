using MultiDc.Consul.Following;
using MultiDc.Consul.Services;

namespace MultiDc.Consul.Upkeep;

/// <summary>
/// Removes instances that have been critical for their <c>DeregisterCriticalServiceAfter</c>. Every gateway does it for all datacenters, so
/// the instances of a lost one go too. Each counts by its own clock from when it first saw the status: late, never early.
/// </summary>
internal sealed partial class Reaper(Store store, Mirror mirror, TimeProvider time, ILogger logger)
{
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    private Dictionary<(string Key, ulong StatusIndex), long> criticalSince = [];

    public async Task RunOnceAsync()
    {
        if (FindOverdue().Length > 0)
        {
            // This process may have been cut off for all that time. Its own write shows that the mirror has everything before it.
            await mirror.ReachAsync((await store.CommitAsync([], [StoredKeys.RaiseVersion])).Revision.Value);
            foreach (var check in FindOverdue().DistinctBy(static check => check.Owner.Key))
            {
                var (owner, key) = (check.Owner, StoredKeys.Bytes(StoredKeys.OfResult(check.Owner.Key, check.Definition.Id)));
                var isStillCritical = check.Result is null ? Compare.Absent(key) : Compare.ValueEquals(key, StoredJson.Write(check.Result));
                if ((await store.CommitAsync(
                    [owner.Unchanged, isStillCritical], owner.Deletions().Append(StoredKeys.RaiseVersion))).Succeeded)
                {
                    LogRemoved(logger, owner.Key, check.Definition.DeregisterAfter);
                }
            }
        }

        // The maintenance of an application's instance that has expired.
        foreach (var (key, checkId) in mirror.Registry.Orphans())
        {
            await store.CommitAsync([Compare.Absent(StoredKeys.Bytes(key))], [StoredKeys.Delete(StoredKeys.OfResult(key, checkId))]);
        }
    }

    private CheckState[] FindOverdue()
    {
        CheckState[] checks =
            [.. mirror.Registry.All().Where(static one => !one.Registration.IsNode).SelectMany(static one => one.Checks())];

        // If most checks of a datacenter fail at once, the fault is probably in the network of its gateways.
        var doubted = checks.Where(static check => check is { Definition.Probe: not null, Result: not null })
            .GroupBy(static check => check.Owner.Registration.Datacenter)
            .Where(static all => all.Count(static check => check.Status == CheckStatus.Critical) is var failed and > 2
                && 2 * failed > all.Count())
            .Select(static all => all.Key).ToHashSet();
        CheckState[] critical =
        [
            .. checks.Where(check => check is { Status: CheckStatus.Critical, Definition.DeregisterAfter.Ticks: > 0 }
                && !(check.Definition.Probe is not null && doubted.Contains(check.Owner.Registration.Datacenter))),
        ];
        var now = time.GetTimestamp();
        criticalSince = critical.Select(NameOf).Distinct()
            .ToDictionary(static name => name, name => criticalSince.GetValueOrDefault(name, now));
        return [.. critical.Where(check => time.GetElapsedTime(criticalSince[NameOf(check)], now) >= check.Definition.DeregisterAfter)];
    }

    private static (string, ulong) NameOf(CheckState check) => (check.Owner.Key, check.Owner.StatusIndex);

    [LoggerMessage(7103, LogLevel.Information, "Instance {Instance} is deregistered, because it was critical for {Time}")]
    private static partial void LogRemoved(ILogger logger, string instance, TimeSpan time);
}
