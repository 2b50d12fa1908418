using Microsoft.Extensions.DependencyInjection;
using MultiDc.Backup;
using MultiDc.Backup.Chains;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Host.Tests.Buckets;
using MultiDc.Ring;
using MultiDc.Testing.Cluster;
using Orleans.Storage;

namespace MultiDc.Host.Tests.Backups;

/// <summary>Follows the manual's recipe for undoing a delete, with a real silo that enforces permissions.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class UndoDeleteTests
{
    [Fact]
    public async Task The_recipe_works_for_a_user_with_one_prefix_for_registers_and_for_a_large_grain_state()
    {
        await using var server = new BucketServer("folder");
        await server.StartAsync();
        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            Datacenters = ["dc1"], ShardCount = 2, UseTls = true,
            ConfigureSilo = static silo => silo.AddMultiDcGrainStorage("states", static options => options.Application = "shop")
                .Services.AddMultiDcBackups(),
            ConfigureSiloOptions = options =>
            {
                (options.Backup.To, options.Backup.PointEvery) = (server.AddressOf("shop"), "200ms");
                options.Backup.KeyFiles.Add(server.KeyFile);
            },
        });
        await FollowRecipeAsync(cluster, server);
        await UndoLargeStateAsync(cluster);
        await UndoRegisterAsync(cluster);
    }

    private static async Task FollowRecipeAsync(MultiDcTestCluster cluster, BucketServer server)
    {
        var keys = cluster.Client.Keyspace("default");
        var clerk = await cluster.AddUserAsync("clerk", "default", "order/");
        await using var services = new ServiceCollection().AddLogging().AddMultiDcClient(cluster.SettingsFor("dc1", clerk))
            .BuildServiceProvider();
        var asClerk = services.GetRequiredService<IMultiDcClient>();
        await asClerk.Keyspace("default").WithTimeout(TimeSpan.FromMinutes(1)).PutAsync("order/1", "open", TimeSpan.FromHours(1));
        await keys.PutAsync("order/2", "open");
        await keys.PutAsync("secret", "1");
        var written = DateTimeOffset.UtcNow;
        using var bucket = server.Open(server.AddressOf("shop"));
        await Poll.UntilAsync("a restore point", HasPointAsync, static found => found, static _ => "none", TimeSpan.FromMinutes(2));
        var before = DateTimeOffset.UtcNow;
        await keys.DeleteAsync("order/1");
        await keys.DeleteAsync("secret");
        await keys.PutAsync("order/2", "paid");

        var commands = Markdown.Blocks(Repository.Read("docs/operate/backup.md"), "sh")
            .Where(static block => block.Contains("--missing-only", StringComparison.Ordinal)).Select(OptionsOf).ToArray();
        using var run = new BackupRun(asClerk) { Address = server.AddressOf("shop") };
        Assert.Contains("order/1\nkeyspace default: 1 missing key would be restored", await run.DoAsync("restore", commands[0]));
        Assert.Null(await keys.GetEntryAsync("order/1"));
        await run.DoAsync("restore", commands[1]);
        Assert.Equal(("open", "paid"), (await keys.GetStringAsync("order/1"), await keys.GetStringAsync("order/2")));
        Assert.False((await keys.GetEntryAsync("order/1"))!.Lease.IsNone);

        var denied = await run.RunAsync("restore", [.. commands[1].Select(static word => word == "order/" ? "secret" : word)]);
        Assert.Equal(3, denied.ExitCode);
        Assert.Contains("accessDenied", denied.Error);
        Assert.Null(await keys.GetEntryAsync("secret"));

        async Task<bool> HasPointAsync()
        {
            // Only a keyspace that changes gets frequent restore points.
            await keys.PutAsync("change", "1");
            return Directory.Exists(Path.Combine(new Uri(server.AddressOf("shop")).LocalPath, "chains"))
                && (await bucket.ListLogsAsync("default", default)).Sum(chain => chain.Points.Count(point => point.At > written)) > 1;
        }

        string[] OptionsOf(string block) =>
        [
            .. block.Split("multidc backup restore s3://backups/shop")[1]
                .Replace("\"14:05 UTC\"", $"{before:O}", StringComparison.Ordinal)
                .Split([' ', '\\', '\n'], StringSplitOptions.RemoveEmptyEntries)
                .Select(word => word == "/etc/multidc/backup.key" ? server.KeyFile : word),
        ];
    }

    private static async Task UndoLargeStateAsync(MultiDcTestCluster cluster)
    {
        var storage = cluster.Silos[0].Services.GetRequiredKeyedService<IGrainStorage>("states");
        var grain = GrainId.Create("cart", "ada");
        var large = new string('x', 2_500_000);
        var state = new GrainState<List<string>>([large]);
        await storage.WriteStateAsync("cart", grain, state);
        using var run = new BackupRun(cluster.Client);
        await run.DoAsync("create");
        await storage.ClearStateAsync("cart", grain, state);

        Assert.Contains("4 missing keys restored", await run.DoAsync("restore", "--missing-only", "--prefix", "shop/state/"));
        await storage.ReadStateAsync("cart", grain, state);
        Assert.Equal(large, Assert.Single(state.State!));
    }

    private static async Task UndoRegisterAsync(MultiDcTestCluster cluster)
    {
        Assert.IsType<Applied>(await cluster.Client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("flags")));
        var flags = cluster.Client.Keyspace("flags");
        await flags.PutAsync("flag/1", "old");
        await flags.PutAsync("flag/2", "old");
        using var run = new BackupRun(cluster.Client);
        await run.DoAsync("create");
        await flags.DeleteAsync("flag/1");
        await flags.PutAsync("flag/2", "new");

        await run.DoAsync("restore", "--missing-only", "--prefix", "flag/");
        Assert.Equal(("old", "new"), (await flags.GetStringAsync("flag/1"), await flags.GetStringAsync("flag/2")));
    }
}
