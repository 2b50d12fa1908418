using MultiDc.Backup.Chains;
using MultiDc.Client;
using MultiDc.EndToEnd.Tests.Sizes;
using MultiDc.Host.Tests.Buckets;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Backups;

/// <summary>More data than the writer or the command has memory. One silo is enough for that: one writes all backups anyway.</summary>
public sealed class LargeBackupTests(ITestOutputHelper output)
{
    private const long GiB = 1024 * 1024 * 1024;

    [BucketTheory]
    [Trait("Tier", "long")]
    [InlineData(10_000_000)]
    public async Task Keys_are_backed_up_within_1_GiB_and_restored_with_a_heap_of_384_MiB(int count)
    {
        await using var system = new SizedSystem(output, ["dc1"], shards: 8, $"MULTIDC_MultiDc__MemoryLimitBytes={GiB}");
        var (rows, silo) = (new Rows("row/", count, 100), system.Silos[0]);
        system.CommandEnvironment["DOTNET_GCHeapHardLimit"] = "0x18000000";

        // The folder gets all keys as changes, unless its watch falls behind. The servers get them from a scan.
        foreach (var kind in new[] { "folder", "azure", "s3" })
        {
            await using var server = new BucketServer(kind);
            await server.StartAsync();
            using var bucket = server.Open(server.AddressOf("shop"));
            system.Settings = server.Settings;
            await (kind == "folder" ? system.FoundAsync("MultiDc:DefaultTimeout=00:01:00") : system.EndAsync(silo, "TERM"));
            await (kind == "folder" ? system.LoadAsync(rows) : system.StartAsync(silo));
            var loadedAt = DateTimeOffset.UtcNow;
            Assert.IsType<Applied>(await system.Client.PutAsync(SizedSystem.Keyspace, "kind", kind));
            var chains = await Poll.UntilAsync(
                "a point", () => bucket.ListLogsAsync(SizedSystem.Keyspace, default),
                all => all is [.., { Points: [.., var last] }] && last.At > loadedAt, static all => $"{all.Length} chains",
                TimeSpan.FromMinutes(20));
            system.Tell($"{kind} has all keys, after {chains.Length} chains");

            // The last restore writes all keys. Those before compare them.
            if (kind == "s3")
            {
                Assert.IsType<Applied>(await system.Client.DropKeyspaceAsync(SizedSystem.Keyspace));
            }

            var told = await system.RunAsync(["backup", "restore", server.AddressOf("shop"), "--overwrite", .. server.Options]);
            system.Tell($"{told.Trim()}; peak resident: {system.PeakResidentBytes >> 20} MiB");
            Assert.Matches(kind == "s3" ? $": ({count}|{count + 1}) keys written" : $" ({count}|{count + 1}) were the same", told);
        }

        await rows.RequireAllAsync(system.Client);
        Assert.InRange(system.PeakResidentBytes, 1, GiB);
    }
}
