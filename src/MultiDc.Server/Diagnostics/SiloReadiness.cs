using Microsoft.Extensions.Hosting;
using MultiDc.Client.Health;
using MultiDc.Routing.Links;
using MultiDc.Server.Control.Balancing;
using MultiDc.Server.Replicas;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Diagnostics;

/// <summary>
/// Finds out whether this silo can serve its shards. It says no as soon as the silo is told to stop or operators drain it, which is before
/// it refuses anything. After a start, it says yes when all replicas in the silo's store run again, or when that takes too long: then the
/// others can be used all the same. They may still be catching up. It says no while a replica is broken.
/// </summary>
internal sealed class SiloReadiness(
    IReplicaStore store, ISiloCondition condition, ReplicaRecords records, LocalReplicas locals, DatacenterSiloChooser chooser,
    RingView policies, SystemShards shards, IDatacenterLinks links, ILocalSiloDetails silo, IHostApplicationLifetime lifetime,
    BrokenReplicas broken, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan SettingsPeriod = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan SettingsPatience = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan LongestStart = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan StorePatience = TimeSpan.FromSeconds(1);

    // A replica that has run once is not looked for again. When all have, nothing is: new keyspaces, elections and moves are no reason to
    // take the silo out of service.
    private readonly HashSet<string> settled = [];
    private readonly long createdAt = time.GetTimestamp();
    private bool hasStarted;
    private Task<int>? counting;
    private readonly SemaphoreSlim looking = new(1);
    private volatile bool isLeaving;
    private long settingsReadAt;

    /// <summary>Why the silo cannot serve its shards now, or soon cannot any more. Null if it can.</summary>
    public Task<string?> FindObstacleAsync(CancellationToken cancellationToken) =>
        FindObstacleAsync(ignoresDrain: false, cancellationToken);

    /// <summary>The same. With <paramref name="ignoresDrain"/>, a silo that operators drain counts like any other.</summary>
    public async Task<string?> FindObstacleAsync(bool ignoresDrain, CancellationToken cancellationToken)
    {
        if (lifetime.ApplicationStopping.IsCancellationRequested)
        {
            return "the silo stops";
        }

        if (!lifetime.ApplicationStarted.IsCancellationRequested)
        {
            return "the silo starts";
        }

        if (condition.Problem is { } trouble)
        {
            return trouble.Problem;
        }

        if (broken.Describe(replica => !policies.HasDropped(replica.Shard.Keyspace)) is { } down)
        {
            return down;
        }

        if (policies.Ring.Version == default)
        {
            return "the silo does not know the keyspaces yet";
        }

        await looking.WaitAsync(cancellationToken);
        try
        {
            await ReadSettingsAsync(cancellationToken);
            return isLeaving && !ignoresDrain ? "operators drain the silo"
                : hasStarted ? null : await DescribeMissingAsync(cancellationToken);
        }
        finally
        {
            looking.Release();
        }
    }

    public void Dispose() => looking.Dispose();

    // If the ring does not answer, the last answer counts.
    private async Task ReadSettingsAsync(CancellationToken cancellationToken)
    {
        if (settingsReadAt != 0 && time.GetElapsedTime(settingsReadAt) < SettingsPeriod)
        {
            return;
        }

        settingsReadAt = time.GetTimestamp();
        try
        {
            var stored = await shards.GetRecords(SettingsPatience).GetAsync(BalanceSettings.KeyOf(links.Local))
                .WaitAsync(SettingsPatience, time, cancellationToken);
            isLeaving = stored is { } bytes && BalanceSettings.Deserialize(bytes.Span).Leaving.Contains(silo.Name);
        }
        catch (Exception exception) when (exception is RingUnavailableException or TimeoutException or FormatException)
        {
            // The next question tries it again.
        }
    }

    // The store can hang as long as its disk does. Then the question ends all the same, and the next one asks for the same count.
    private async Task<string?> DescribeMissingAsync(CancellationToken cancellationToken)
    {
        if (time.GetElapsedTime(createdAt) > LongestStart)
        {
            hasStarted = true;
            return null;
        }

        counting ??= Task.Run(CountMissingAsync, CancellationToken.None);
        try
        {
            var missing = await counting.WaitAsync(StorePatience, time, cancellationToken);
            hasStarted = missing == 0;
            return hasStarted ? null : $"{missing} {(missing == 1 ? "replica does" : "replicas do")} not run yet";
        }
        catch (TimeoutException)
        {
            return "the silo's store does not answer yet";
        }
        finally
        {
            counting = counting.IsCompleted ? null : counting;
        }
    }

    private async Task<int> CountMissingAsync()
    {
        var missing = 0;
        foreach (var name in await store.ListReplicasAsync())
        {
            if (settled.Contains(name.Value))
            {
                continue;
            }

            if (!ReplicaAddress.TryParse(name.Value, out var replica) || locals.Contains(replica) || await IsGoneAsync(replica))
            {
                settled.Add(name.Value);
            }
            else
            {
                missing++;
            }
        }

        return missing;
    }

    // Silos that share a store have the replicas of all.
    private async Task<bool> IsGoneAsync(ReplicaAddress replica) =>
        policies.HasDropped(replica.Shard.Keyspace) || await records.IsDroppedAsync(replica) || await records.IsErasedAsync(replica)
        || await records.GetReplacedByAsync(replica) is not null || await chooser.IsElsewhereAsync(replica.ToString(), silo.SiloAddress);
}
