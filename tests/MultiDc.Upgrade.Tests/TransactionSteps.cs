using System.Text;
using MultiDc.Ring;
using MultiDc.Testing.Cluster;

namespace MultiDc.Upgrade.Tests;

/// <summary>Batches over several shards during and after an upgrade, through the command lines of two releases.</summary>
internal static class TransactionSteps
{
    private static readonly string[] TurnOn = ["keyspace", "alter", "default", "--transactions", "on"];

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
            system.RunAsync(Release.Today, "dc1", TurnOn),
            system.RunAsync(Release.Today, "dc2", "keyspace", "create", "bank", "--transactions", "on"));
        const string Reason = "of datacenter dc1 is of an earlier release, which has no transactions";
        Assert.All(ended, static one => Assert.True(one.ExitCode == 3 && one.Said.Contains(Reason), $"it ended with {one}"));
    }

    /// <summary>All silos must be of today's release. So they are afterwards.</summary>
    public static async Task UseAndGoBackAsync(ThreeDatacenters system)
    {
        var last = await Release.EarlierAsync(Release.Last);

        // The ring may learn late that the last silo was replaced.
        await UntilAsync(system, Release.Today, "dc2", TurnOn, "applied");
        await PutAllAsync(system, "one");
        await Task.WhenAll(
            UntilAsync(system, last, "dc3", ["put", "spread/earlier", "x"], "applied"), RequireInReplicasOfDc1Async(system, "one"));

        await system.ReplaceAsync("dc1", last);
        await PutAllAsync(system, "two");
        await system.HearAsync("dc1", "A later version wrote it: upgrade this silo");
        for (var shard = 0; shard < Keys.Length; shard++)
        {
            await system.HearAsync("dc1", $"Replica default/{shard}@dc1 is broken and stays down");
        }

        await UntilAsync(system, last, "dc1", ["get", Keys[0], "--json"], "\"value\":\"two\"");

        await system.ReplaceAsync("dc1", Release.Today);
        await RequireInReplicasOfDc1Async(system, "two");
    }

    private static Task PutAllAsync(ThreeDatacenters system, string value) => UntilAsync(
        system, Release.Today, "dc2", ["batch", .. Keys.SelectMany(key => new[] { "--then", $"put {key} {value}" })], "then\tapplied");

    private static Task RequireInReplicasOfDc1Async(ThreeDatacenters system, string value) => Task.WhenAll(Keys.Select(key => UntilAsync(
        system, Release.Today, "dc1", ["get", key, "--level", "local", "--json"], $"\"value\":\"{value}\"", "\"datacenter\":\"dc1\"")));

    private static async Task UntilAsync(
        ThreeDatacenters system, Release release, string datacenter, string[] command, params string[] texts) => await Poll.UntilAsync(
        $"'{string.Join(' ', command)}' says {string.Join(" and ", texts)}", () => system.RunAsync(release, datacenter, command),
        ended => ended.ExitCode == 0 && texts.All(ended.Said.Contains), static ended => ended.Said, TimeSpan.FromMinutes(3));
}
