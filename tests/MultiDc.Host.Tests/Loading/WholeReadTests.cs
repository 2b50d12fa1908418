using System.Globalization;
using System.Text.Json.Nodes;
using MultiDc.Client;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Snapshots;
using Xunit.Abstractions;

namespace MultiDc.Host.Tests.Loading;

/// <summary>Scans, counts and exports while replicas are lost and the keyspace is split.</summary>
[Trait("Tier", "cluster")]
[Trait("Group", "faults")]
public sealed class WholeReadTests(ITestOutputHelper output)
{
    private const int Stages = 10;
    private const int ReadsOfEachKind = 2;

    private static readonly string[] Datacenters = ["dc1", "dc2", "dc3"];

    [Fact]
    public async Task A_thousand_scans_and_exports_have_the_right_total_under_kills_and_a_split()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 4, Transactions = true });
        await cluster.WaitUntilAllRunAsync();
        await using var bank = await SnapshotBank.OpenAsync(cluster.ClientIn("dc1").Keyspace("default"), "account/");
        bank.StartWriters();

        // Each stage has a fault of its own, so that the faults accompany all reads, however fast these are.
        for (var stage = 0; stage < Stages; stage++)
        {
            var fault = stage == Stages / 2 ? SplitAsync(cluster) : KillLeaderAsync(cluster, $"account/{stage}");
            var reads = 0;
            for (; reads < 1000 / Stages || !fault.IsCompleted; reads += 2 * ReadsOfEachKind * Datacenters.Length)
            {
                await Task.WhenAll(Datacenters.Select(cluster.ClientIn).SelectMany(client =>
                    new[] { CheckExportsAsync(client), bank.CheckScansAsync(client, ReadsOfEachKind) }));
            }

            await fault;
            output.WriteLine($"stage {stage} had {reads} scans and exports");
        }
    }

    private static async Task CheckExportsAsync(IMultiDcClient client)
    {
        for (var i = 0; i < ReadsOfEachKind; i++)
        {
            var isCsv = i % 2 == 0;
            using var file = new MemoryStream();
            await Exports.RunAsync(client, file, "account/", "--format", isCsv ? "csv" : "jsonl");
            file.Position = 0;
            using var reader = new StreamReader(file);
            var lines = (await reader.ReadToEndAsync()).ReplaceLineEndings("\n").TrimEnd().Split('\n');

            // A spreadsheet must not take a negative number for a formula, so an apostrophe may precede it.
            var values = isCsv
                ? lines[1..].Select(static line => line.Split(',')[1].Trim('"', '\''))
                : lines.Select(static line => (string)JsonNode.Parse(line)!["value"]!);
            long[] balances = [.. values.Select(static value => long.Parse(value, CultureInfo.InvariantCulture))];
            Assert.Equal((SnapshotBank.Keys, SnapshotBank.Total), (balances.Length, balances.Sum()));
        }
    }

    private static async Task SplitAsync(MultiDcTestCluster cluster)
    {
        await cluster.WaitAsync(
            "the split begins", () => cluster.Client.SplitKeyspaceAsync("default", new() { ShardCount = 8 }),
            static report => report.Failure is null, static report => $"{report.Failure}");
        await cluster.Client.WaitForSplitAsync("default");
        Assert.Equal(8, (await cluster.Client.ListKeyspacesAsync())!.Single(static one => one.Name == "default").ShardCount);
    }

    private static async Task KillLeaderAsync(MultiDcTestCluster cluster, string key)
    {
        var lost = await cluster.FindLeaderAsync("default", key);
        await cluster.KillAsync(lost);
        await cluster.SettledAsync(() => cluster.Client.PutAsync("default", "other", "1"));
        await cluster.RestartAsync(lost);
        await cluster.WaitUntilAllRunAsync();
    }
}
