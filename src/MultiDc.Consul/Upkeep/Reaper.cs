using MultiDc.Consul.Following;
using MultiDc.Consul.Services;

namespace MultiDc.Consul.Upkeep;

/// <summary>
/// Removes instances that have been critical for their <c>DeregisterCriticalServiceAfter</c>. Every gateway does it for all datacenters.
/// Each counts by its own clock from when it first saw the status: late, never early.
/// </summary>
internal sealed partial class Reaper(Store store, Mirror mirror, string? gateway, TimeProvider time, ILogger logger)
{
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    // An instance that nobody can hear or check may be healthy. After this time its datacenter is probably lost for good.
    private static readonly TimeSpan UnheardPatience = TimeSpan.FromHours(72);

    private Dictionary<(string Key, ulong StatusIndex), long> criticalSince = [];

    public async Task RunOnceAsync()
    {
        await StoreLastGatewaysAsync();
        if (FindOverdue().Length > 0)
        {
            // This process may have been cut off for all that time. Its own write shows that the mirror has everything before it.
            // If it fails, instances could not report either, so their time begins anew.
            (var counted, criticalSince) = (criticalSince, []);
            await mirror.ReachAsync((await store.CommitAsync([], [StoredKeys.RaiseVersion])).Revision.Value);
            criticalSince = counted;
            foreach (var check in FindOverdue().DistinctBy(static check => check.Owner.Key))
            {
                var (owner, key) = (check.Owner, StoredKeys.Bytes(StoredKeys.OfResult(check.Owner.Key, check.Definition.Id)));
                var isStillCritical = check.Result is null ? Compare.Absent(key) : Compare.ValueEquals(key, StoredJson.Write(check.Result));
                if ((await store.CommitAsync(
                    [owner.Unchanged, isStillCritical], owner.Deletions().Append(StoredKeys.RaiseVersion))).Succeeded)
                {
                    LogRemoved(logger, owner.Key, PatienceWith(check));
                }
            }
        }

        // The maintenance of an application's instance that has expired.
        foreach (var (key, checkId) in mirror.Registry.Orphans())
        {
            await store.CommitAsync([Compare.Absent(StoredKeys.Bytes(key))], [StoredKeys.Delete(StoredKeys.OfResult(key, checkId))]);
        }
    }

    // Who has heard the last report must outlive this process. It is written only after a silence, because each report may go to another.
    private async Task StoreLastGatewaysAsync()
    {
        foreach (var one in mirror.Registry.All().Where(static one => one.LastGateway is not null && one.Checks().Any(HasMoved)))
        {
            CheckDefinition[] checks =
                [.. one.Registration.Checks.Select(check => check.Gateway is null ? check : check with { Gateway = one.LastGateway })];
            if (StoredJson.Write(one.Registration with { Checks = checks }) is { Length: <= Registration.MaxBytes } bytes)
            {
                await store.CommitAsync([one.Unchanged], [new PutOperation(one.Stored.Key, bytes)]);
            }
        }

        static bool HasMoved(CheckState check) =>
            check is { Result: null, Definition.Gateway: { } stored } && stored != check.Owner.LastGateway;
    }

    private CheckState[] FindOverdue()
    {
        CheckState[] critical =
        [
            .. mirror.Registry.All().Where(static one => !one.Registration.IsNode).SelectMany(static one => one.Checks())
                .Where(static check => check is { Status: CheckStatus.Critical, Definition.DeregisterAfter.Ticks: > 0 }),
        ];
        var now = time.GetTimestamp();
        criticalSince = critical.Select(NameOf).Distinct()
            .ToDictionary(static name => name, name => criticalSince.GetValueOrDefault(name, now));
        return [.. critical.Where(check => time.GetElapsedTime(criticalSince[NameOf(check)], now) >= PatienceWith(check))];
    }

    // A missing result shows a failure only if the instance could have reported to this very gateway.
    private TimeSpan PatienceWith(CheckState check) => check.Result is not null || check.Definition.DeregisterAfter > UnheardPatience
        || (check.Definition.Kind == CheckKind.Ttl && check.Owner.Registration.Datacenter == store.Datacenter
            && (check.Owner.LastGateway ?? check.Definition.Gateway ?? gateway) == gateway)
            ? check.Definition.DeregisterAfter
            : UnheardPatience;

    private static (string, ulong) NameOf(CheckState check) => (check.Owner.Key, check.Owner.StatusIndex);

    [LoggerMessage(7103, LogLevel.Warning, "Instance {Instance} is deregistered, because it was critical for {Time}")]
    private static partial void LogRemoved(ILogger logger, string instance, TimeSpan time);
}
