using MultiDc.Backup.Chains;
using MultiDc.Backup.Tests.Buckets;
using MultiDc.Client;
using MultiDc.EndToEnd.Tests.Sizes;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Backups;

/// <summary>More data than the writer or the command has memory. One silo is enough for that: one writes all backups anyway.</summary>
public sealed class LargeBackupTests(ITestOutputHelper output)
{
    private const long GiB = 1024 * 1024 * 1024;

    [BucketTheory]
    [Trait("Tier", "long")]
    [InlineData(10_000_000, "s3", "copy")]
    [InlineData(10_000_000, "folder azure", SizedSystem.Keyspace)]
    public async Task Keys_are_backed_up_within_1_GiB_and_restored_with_a_heap_of_384_MiB(int count, string kinds, string into)
    {
        await using var system = new SizedSystem(output, ["dc1"], shards: 8, $"MULTIDC_MultiDc__MemoryLimitBytes={GiB}");
        var (rows, silo) = (new Rows("row/", count, 100), system.Silos[0]);
        system.CommandEnvironment["DOTNET_GCHeapHardLimit"] = "0x18000000";

        // The first store gets all keys as changes, unless its watch falls behind. The next gets them from a scan.
        foreach (var (at, kind) in kinds.Split(' ').Index())
        {
            await using var server = new BucketServer(kind);
            await server.StartAsync();
            using var bucket = server.Open(server.AddressOf("shop"));
            system.Settings = server.Settings;
            await (at == 0 ? system.FoundAsync("MultiDc:DefaultTimeout=00:01:00") : system.EndAsync(silo, "TERM"));
            await (at == 0 ? system.LoadAsync(rows) : system.StartAsync(silo));
            var loadedAt = DateTimeOffset.UtcNow;
            Assert.IsType<Applied>(await system.Client.PutAsync(SizedSystem.Keyspace, "kind", kind));
            var chains = await Poll.UntilAsync(
                "a point", () => bucket.ListLogsAsync(SizedSystem.Keyspace, default),
                all => all is [.., { Points: [.., var last] }] && last.At > loadedAt, static all => $"{all.Length} chains",
                TimeSpan.FromMinutes(20));
            system.Tell($"{kind} has all keys, after {chains.Length} chains");

            // A restore under another name writes all keys. One in place compares them.
            var told = await system.RunAsync(
                ["backup", "restore", server.AddressOf("shop"), into == "copy" ? "--as=copy" : "--overwrite", .. server.Options]);
            system.Tell($"{told.Trim()}; peak resident: {system.PeakResidentBytes >> 20} MiB");
            Assert.Matches(into == "copy" ? $": ({count}|{count + 1}) keys written" : $" ({count}|{count + 1}) were the same", told);
        }

        await rows.RequireAllAsync(system.Client, into);
        Assert.InRange(system.PeakResidentBytes, 1, GiB);
    }
}
