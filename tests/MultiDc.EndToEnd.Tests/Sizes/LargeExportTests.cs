using System.Diagnostics;
using System.Globalization;
using MultiDc.Client;
using MultiDc.Grains;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Sizes;

/// <summary>Exports that are larger than the command's memory, while money moves between accounts at both ends of the range.</summary>
public sealed class LargeExportTests(ITestOutputHelper output)
{
    private const int Writers = 4;

    private static readonly string[] Accounts = [.. Enumerable.Range(0, 20).Select(static at => $"{(at % 2 == 0 ? 'a' : 'z')}/{at}")];

    [Theory]
    [Trait("Tier", "long")]
    [InlineData(1_000_000)]
    [InlineData(10_000_000)]
    public async Task An_export_has_all_keys_and_the_right_total_with_a_heap_of_256_MiB(int count)
    {
        await using var system = new SizedSystem(output, ["dc1"], shards: 8);
        using var folder = new TemporaryFolder();
        await system.FoundAsync("MultiDc:DefaultTimeout=00:01:00");
        await system.RunAsync("keyspace", "alter", SizedSystem.Keyspace, "--transactions", "on");
        await system.LoadAsync(new("row/", count, 100));
        await Task.WhenAll(Accounts.Select(account => system.Client.Keyspace(SizedSystem.Keyspace).PutAsync(account, "100")));
        using var stop = new CancellationTokenSource();
        var writing = Task.WhenAll(Enumerable.Range(0, Writers).Select(seed => TransferAsync(system.Client, new(seed), stop.Token)));

        system.CommandEnvironment["DOTNET_GCHeapHardLimit"] = "0x10000000";
        var begunAt = Stopwatch.GetTimestamp();
        await system.RunIntoAsync(folder.File("export.jsonl"), "export", "--format", "jsonl");
        var elapsed = Stopwatch.GetElapsedTime(begunAt);
        await stop.CancelAsync();
        var transfers = (await writing).Sum();
        system.Tell($"{count} keys are exported in {elapsed.TotalSeconds:0.0} s, during {transfers} transfers");

        var (rows, total) = (0, 0L);
        foreach (var line in File.ReadLines(folder.File("export.jsonl")))
        {
            if (line.Contains("\"row/", StringComparison.Ordinal))
            {
                rows++;
                continue;
            }

            total += long.Parse(System.Text.Json.Nodes.JsonNode.Parse(line)!["value"]!.ToString(), CultureInfo.InvariantCulture);
        }

        Assert.InRange(transfers, 100, int.MaxValue);
        Assert.Equal((count, 100L * Accounts.Length), (rows, total));
    }

    private static async Task<int> TransferAsync(IMultiDcClient client, Random random, CancellationToken stop)
    {
        var transfers = 0;
        while (!stop.IsCancellationRequested)
        {
            var amount = random.Next(1, 1_000_000);
            var pair = random.GetItems(Accounts, 2);
            var batch = BatchOperation.Of([], [Do.Add(pair[0], -amount), Do.Add(pair[1], amount)]);
            transfers += await client.WriteAsync(SizedSystem.Keyspace, batch, null, CancellationToken.None) is Applied ? 1 : 0;
            await Task.Delay(10, CancellationToken.None);
        }

        return transfers;
    }
}
