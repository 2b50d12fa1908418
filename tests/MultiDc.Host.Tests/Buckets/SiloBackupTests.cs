using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Access;
using MultiDc.Backup;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Backup.Tests.Buckets;
using MultiDc.Client;
using MultiDc.Host.Tests.Backups;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Buckets;

/// <summary>Silos of an application back up by themselves, with rights enforced, while transactions never rest.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class SiloBackupTests
{
    [Fact]
    public async Task Points_have_whole_transfers_registers_and_rights()
    {
        await using var server = new BucketServer("folder");
        await server.StartAsync();
        using var bucket = server.Open(server.AddressOf("shop"));
        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            ShardCount = 4, UseTls = true, Transactions = true,
            ConfigureSilo = static silo => silo.Services.AddMultiDcBackups(),
            ConfigureSiloOptions = options =>
            {
                (options.Backup.To, options.Backup.PointEvery) = (server.AddressOf("shop"), "200ms");
                options.Backup.KeyFiles.Add(server.KeyFile);
            },
        });
        await cluster.AddUserAsync("reader", "default", "account/", AccessRight.Read);
        Assert.IsType<Applied>(await cluster.Client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("flags")));
        await ChainBench.UntilAsync("first points", () => FindWriter() is not null);
        using var stop = new CancellationTokenSource();
        var moving = Task.WhenAll(Enumerable.Range(0, 8).Select(seed => TransferAsync(cluster.Client, new(seed), stop.Token)));
        var survivor = cluster.Client;
        try
        {
            var points = (await UntilPointsAsync(10)).Points.Length;
            var writer = FindWriter()?.Datacenter.ToString() ?? "dc3";
            survivor = cluster.ClientIn(writer == "dc1" ? "dc2" : "dc1");
            await cluster.KillAsync(writer);
            await UntilPointsAsync(points + 15);
        }
        finally
        {
            await stop.CancelAsync();
            await moving;
        }

        var chain = await UntilPointsAsync(0);
        foreach (var segment in chain.Points)
        {
            var (_, point, keys) = await ChainBench.FetchAsync(bucket, new(chain, segment));
            Assert.Equal(
                0, keys.Where(static one => one.Key[0] == 'a').Sum(static one => long.Parse(one.Value, CultureInfo.InvariantCulture)));
            Assert.True(segment != chain.Points[^1] || point.Roles?.Any(static role => role.User == "reader") == true, "no roles");
            Assert.True(point.IsOneMoment, $"{segment} is not one instant");
        }

        using var run = new BackupRun(survivor) { Address = server.AddressOf("shop") };
        Assert.Contains("flags: that point is complete", await run.DoAsync("verify", server.Options), StringComparison.Ordinal);
        await RequireOwnSystemAsync(run, server);

        TestSilo? FindWriter() => cluster.Silos.FirstOrDefault(static silo =>
            silo.Services.GetRequiredService<IBackupReporter>().Status?.Keyspaces is [{ HasPoint: true }, { HasPoint: true }]);

        async Task<ListedChain> UntilPointsAsync(int count) => Assert.Single(await Testing.Cluster.Poll.UntilAsync(
            $"{count} points", () => bucket.ListLogsAsync("default", default), all => all.Sum(static one => one.Points.Length) >= count,
            static all => $"{all.Sum(static one => one.Points.Length)}", TimeSpan.FromMinutes(2)));
    }

    // Another system shares the address, and is the only one that has the keyspace.
    private static async Task RequireOwnSystemAsync(BackupRun run, BucketServer server)
    {
        var staging = new BusySystem(TimeProvider.System);
        await staging.CreateKeyspaceAsync("orders", 1);
        using var other = new BackupRun(staging) { Address = run.Address };
        await other.DoAsync("create", server.Options);
        var refused = await run.RunAsync("restore", ["--keyspace", "orders", .. server.Options]);
        Assert.True(refused.Error.Contains("a system other than the target", StringComparison.Ordinal), refused.Error);
        Assert.Contains("(the target of this restore)", (await run.RunAsync("restore", server.Options)).Error, StringComparison.Ordinal);
    }

    // The third key is only compared, so its shard has a part without changes.
    private static async Task TransferAsync(IMultiDcClient client, Random random, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            var amount = random.Next(1_000_000);
            await client.BatchAsync(
                "default", [Grains.Compare.Absent(new[] { (byte)random.Next(50) })],
                [Do.Add($"account/{random.Next(50)}", amount), Do.Add($"account/{50 + random.Next(50)}", -amount)], [],
                cancellationToken: CancellationToken.None);
        }
    }
}
