using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Server.Control;
using MultiDc.Storage;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>Searches the bytes of real data folders for what was deleted a day ago.</summary>
[Trait("Tier", "cluster")]
public sealed class DeletedDataTests
{
    // They repeat nothing, so compression leaves them as they are.
    private const string DeletedKey = "zQ7xKp2Wm9Lc4Rv8";
    private const string DeletedValue = "Hn3Bt6Yd1Gs5Fj0E";
    private const string ReplacedValue = "Tb5Nr8Cy2Jh6Dw1P";
    private const string KeptValue = "uA8oI2eM7wX4qZ9k";

    [Fact]
    public async Task A_quiet_shard_keeps_nothing_of_it_although_its_silo_restarts()
    {
        using var folder = new TemporaryFolder();
        await using var cluster = await StartAsync(folder);
        var (keys, clock) = (cluster.Client.Keyspace("default"), new FakeTimeProvider());
        await keys.PutAsync(DeletedKey, DeletedValue);
        await keys.PutAsync("replaced", ReplacedValue);
        await PassHoursAsync(cluster, clock, 1);
        await keys.DeleteAsync(DeletedKey);
        await keys.PutAsync("replaced", KeptValue);

        await PassHoursAsync(cluster, clock, 8);
        Assert.NotEmpty(FolderSearch.FilesWith(folder.File("dc2"), DeletedValue));
        await cluster.KillAsync("dc2");
        await cluster.RestartAsync("dc2");
        await PassHoursAsync(cluster, clock, 15);

        await FolderSearch.RequireGoneAsync(folder.Path, DeletedKey, DeletedValue, ReplacedValue);
        Assert.NotEmpty(FolderSearch.FilesWith(folder.File("dc2"), KeptValue));
        Assert.Equal(KeptValue, await keys.GetStringAsync("replaced"));
        Assert.Equal(2, cluster.Silos[0].Services.GetServices<IBackgroundJob>().Count(static job => job is LogPurge or StorePurge));
    }

    [Fact]
    public async Task The_result_of_a_batch_that_has_read_it_ends_and_the_client_can_still_write()
    {
        using var folder = new TemporaryFolder();
        await using var cluster = await StartAsync(folder);
        var (keys, clock) = (cluster.Client.Keyspace("default"), new FakeTimeProvider());
        await keys.PutAsync(DeletedKey, DeletedValue);
        await keys.BatchAsync(conditions: [], then: [Do.Get(DeletedKey), Do.Delete(DeletedKey)]);

        await PassHoursAsync(cluster, clock, 48);

        await FolderSearch.RequireGoneAsync(folder.Path, DeletedKey, DeletedValue);
        await keys.PutAsync("next", KeptValue);
        Assert.Equal(KeptValue, await keys.GetStringAsync("next"));
    }

    private static Task<MultiDcTestCluster> StartAsync(TemporaryFolder folder) => MultiDcTestCluster.StartAsync(new()
    {
        ShardCount = 1,
        Witnesses = ["dc3"],
        Stores = TestStores.PerDatacenter,
        OpenStore = async datacenter =>
            await RocksDbReplicaStore.OpenAsync(new() { Folder = folder.File(datacenter), ClusterId = "multidc" }),
    });

    // Each run has new jobs, as after a restart.
    private static async Task PassHoursAsync(MultiDcTestCluster cluster, FakeTimeProvider clock, int hours)
    {
        await cluster.WaitUntilAllRunAsync();
        for (var hour = 0; hour < hours; hour++)
        {
            await cluster.WaitForReplicasAsync(
                "all have applied everything",
                static all => all.GroupBy(static one => one.Replica.Split('@')[0])
                    .All(static shard => shard.DistinctBy(static one => one.AppliedIndex).Count() == 1));
            clock.Advance(TimeSpan.FromHours(1));
            foreach (var services in cluster.Silos.Select(static silo => silo.Services))
            {
                await ActivatorUtilities.CreateInstance<LogPurge>(services, clock).RunAsync(default);
                await ActivatorUtilities.CreateInstance<StorePurge>(services, clock).RunAsync(default);
            }
        }
    }
}
