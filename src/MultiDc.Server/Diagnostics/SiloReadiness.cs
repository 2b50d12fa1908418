using Microsoft.Extensions.Hosting;
using MultiDc.Client.Health;
using MultiDc.Routing.Links;
using MultiDc.Server.Control.Balancing;
using MultiDc.Server.Replicas;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Diagnostics;

/// <summary>
/// Finds out whether this silo can serve its shards. It says no as soon as the silo is told to stop or operators drain it, which is before
/// it refuses anything. After a start, it says yes when all replicas in the silo's store run again, or when that takes too long: then the
/// others can be used all the same. They may still be catching up. It says no while a replica is broken.
/// </summary>
internal sealed class SiloReadiness(
    ISiloCondition condition, ReplicaStartup startup, RingView policies, SystemShards shards, IDatacenterLinks links,
    ILocalSiloDetails silo, IHostApplicationLifetime lifetime, BrokenReplicas broken, SiloKeyCheck keys, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan SettingsPeriod = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan SettingsPatience = TimeSpan.FromMilliseconds(500);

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

        if (keys.IsLockedOut)
        {
            return "the other datacenters have a different MultiDc:SiloKey";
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
            return isLeaving && !ignoresDrain ? "operators drain the silo" : await startup.DescribeMissingAsync(cancellationToken);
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
}
