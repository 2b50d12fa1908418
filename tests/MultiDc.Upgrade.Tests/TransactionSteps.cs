using System.Text;
using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Upgrade.Tests;

/// <summary>Batches over several shards during and after an upgrade from a release that has none.</summary>
internal static class TransactionSteps
{
    // One in each of the four shards.
    private static readonly string[] Keys =
    [
        .. Enumerable.Range(0, 100).Select(static number => $"spread/{number}")
            .DistinctBy(static key => HashRange.ShardOf(HashRange.HashOf(Encoding.UTF8.GetBytes(key)), 4)),
    ];

    /// <summary>The silo of dc1 must be of an earlier release, and the others of today's.</summary>
    public static async Task RequireRefusalAsync(ThreeDatacenters system)
    {
        // The earlier silo would overlook the option. So the client must refuse by itself.
        var ended = await Task.WhenAll(
            system.RunAsync(Release.Today, "dc1", "keyspace", "alter", "default", "--transactions", "on"),
            system.RunAsync(Release.Today, "dc2", "keyspace", "create", "bank", "--transactions", "on"));
        const string Reason = "of datacenter dc1 runs an earlier release, which has no transactions";
        Assert.All(ended, static one => Assert.True(one.ExitCode == 3 && one.All.Contains(Reason), one.ToString()));
    }

    /// <summary>All silos must be of today's release. So they are afterwards.</summary>
    public static async Task UseAndGoBackAsync(ThreeDatacenters system)
    {
        var earlier = await Release.EarlierAsync("0.2.0");
        var client = await system.ClientAsync("dc2");
        await Until.AppliedAsync(() => client.AlterKeyspaceAsync("default", new KeyspaceChange { TurnsTransactionsOn = true }));
        await PutAllAsync(client, "one");
        await Task.WhenAll(
            UntilAsync(system, earlier, "dc3", ["put", "spread/earlier", "x"], "applied"), RequireInReplicasOfDc1Async(system, "one"));

        await system.ReplaceAsync("dc1", earlier);
        await PutAllAsync(client, "two");
        await system.HearAsync("dc1", "A later version wrote it: upgrade this silo");
        for (var shard = 0; shard < Keys.Length; shard++)
        {
            await system.HearAsync("dc1", $"Replica default/{shard}@dc1 is broken and stays down");
        }

        await UntilAsync(system, earlier, "dc1", ["get", Keys[0], "--json"], "\"value\":\"two\"");

        await system.ReplaceAsync("dc1", Release.Today);
        await RequireInReplicasOfDc1Async(system, "two");
    }

    private static Task PutAllAsync(IMultiDcClient client, string value) =>
        Until.AppliedAsync(() => client.BatchAsync("default", [], Keys.Select(key => Do.Put(key, value)), []));

    private static async Task RequireInReplicasOfDc1Async(ThreeDatacenters system, string value)
    {
        var client = await system.ClientAsync("dc1");
        await Task.WhenAll(Keys.Select(key => Until.SeenAsync(
            () => client.GetAsync("default", key, ReadLevel.Local),
            read => read is ReadServed { Datacenter.Value: "dc1" } served && served.Entry?.ValueText() == value)));
    }

    private static Task UntilAsync(ThreeDatacenters system, Release release, string datacenter, string[] command, string text) =>
        Until.SeenAsync(() => system.RunAsync(release, datacenter, command), ended => ended.ExitCode == 0 && ended.All.Contains(text));
}
