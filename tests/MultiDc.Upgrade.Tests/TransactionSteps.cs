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

    /// <summary>All silos must be of today's release.</summary>
    public static async Task TurnOnAndUseAsync(ThreeDatacenters system)
    {
        // The ring may learn late that the last silo was replaced.
        await UntilAsync(system, Release.Today, "dc2", TurnOn, "applied");
        string[] putAll = ["batch", .. Keys.SelectMany(static key => new[] { "--then", $"put {key} one" })];
        await UntilAsync(system, Release.Today, "dc2", putAll, "then\tapplied");
        await UntilAsync(system, await Release.EarlierAsync(Release.Last), "dc3", ["put", "spread/earlier", "x"], "applied");
    }

    private static async Task UntilAsync(
        ThreeDatacenters system, Release release, string datacenter, string[] command, params string[] texts) => await Poll.UntilAsync(
        $"'{string.Join(' ', command)}' says {string.Join(" and ", texts)}", () => system.RunAsync(release, datacenter, command),
        ended => ended.ExitCode == 0 && texts.All(ended.Said.Contains), static ended => ended.Said, TimeSpan.FromMinutes(3));
}
