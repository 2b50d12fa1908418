using Microsoft.Extensions.DependencyInjection;
using MultiDc.Backup;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Tests.Buckets;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Ring;
using MultiDc.Testing.Cluster;
using Orleans.Storage;

namespace MultiDc.Host.Tests.Backups;

/// <summary>Follows the manual's recipes for undoing a delete and an overwrite, with a real silo that enforces permissions.</summary>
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
        await UndoOverwriteAsync(cluster, server);
        await UndoLargeStateAsync(cluster);
        await RollBackGrainAsync(cluster, server);
        await UndoRegisterAsync(cluster);
    }

    private static async Task FollowRecipeAsync(MultiDcTestCluster cluster, BucketServer server)
    {
        var keys = cluster.Client.Keyspace("default");
        var clerk = await cluster.AddUserAsync("clerk", "default", "order/");
        await using var services = new ServiceCollection().AddLogging().AddMultiDcClient(cluster.SettingsFor("dc1", clerk))
            .BuildServiceProvider();
        var asClerk = services.GetRequiredService<IMultiDcClient>();
        await asClerk.Keyspace("default").WithTimeout(TimeSpan.FromMinutes(1))
            .PutAsync("order/1", "open", new TimeToLive(TimeSpan.FromHours(1)));
        await keys.PutAsync("order/2", "open");
        await keys.PutAsync("secret", "1");
        var before = await WaitForRestorePointAsync(cluster, server);
        await keys.DeleteAsync("order/1");
        await keys.DeleteAsync("secret");
        await keys.PutAsync("order/2", "paid");

        var commands = ReadCommands("Undo a delete", server, before)
            .Select(static words => words.SkipWhile(static word => !word.StartsWith("--", StringComparison.Ordinal)).ToArray()).ToArray();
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
    }

    private static async Task UndoOverwriteAsync(MultiDcTestCluster cluster, BucketServer server)
    {
        var keys = cluster.Client.Keyspace("default");
        string[] earlier = ["=1+1", "'=1+1", "a,\"b\"\r\nc\n", " größer ", "007", ""];
        await Task.WhenAll(earlier.Select((value, i) => keys.PutAsync($"order/text/{i}", value)));
        byte[] image = [0xFF, 0xD8, 0, (byte)'\n'];
        await keys.PutAsync("order/image", image);
        await keys.PutAsync("customer/1", "earlier");
        var before = await WaitForRestorePointAsync(cluster, server);
        await Task.WhenAll(earlier.Select((_, i) => keys.PutAsync($"order/text/{i}", "damaged")));
        await keys.PutAsync("order/image", "damaged");
        await keys.PutAsync("order/new", "later");
        await keys.PutAsync("customer/1", "later");

        using var run = new BackupRun(cluster.Client) { Links = cluster.Client.Links };
        foreach (var words in ReadCommands("Undo an overwrite", server, before))
        {
            // Without a terminal, nobody can confirm the name.
            await run.FollowAsync(words.Contains("drop") ? [.. words, "--yes"] : words, words.Contains("export") ? 65 : 0);
        }

        Assert.Equal(image, (await keys.GetEntryAsync("order/image"))!.Value.ToArray());
        Assert.Equal(earlier, await Task.WhenAll(earlier.Select((_, i) => keys.GetStringAsync($"order/text/{i}"))));
        Assert.Equal(("later", "later"), (await keys.GetStringAsync("order/new"), await keys.GetStringAsync("customer/1")));
        await WaitUntilCopyIsDroppedAsync(cluster);
    }

    private static async Task WaitUntilCopyIsDroppedAsync(MultiDcTestCluster cluster) => await cluster.WaitAsync(
        "the copy is dropped", () => cluster.Client.GetAsync("before", "order/text/0"),
        static result => result is ReadRejected { Reason: RejectionReason.UnknownKeyspace }, static result => $"{result}");

    /// <summary>Returns a time whose restore point includes everything that has been written so far.</summary>
    private static async Task<DateTimeOffset> WaitForRestorePointAsync(MultiDcTestCluster cluster, BucketServer server)
    {
        var written = DateTimeOffset.UtcNow;
        using var bucket = server.Open(server.AddressOf("shop"));
        await Poll.UntilAsync("a restore point", HasPointAsync, static found => found, static _ => "none", TimeSpan.FromMinutes(2));
        return DateTimeOffset.UtcNow;

        async Task<bool> HasPointAsync()
        {
            // Only a keyspace that changes gets frequent restore points.
            await cluster.Client.Keyspace("default").PutAsync("change", "1");
            return Directory.Exists(Path.Combine(new Uri(server.AddressOf("shop")).LocalPath, "chains"))
                && (await bucket.ListLogsAsync("default", default)).Sum(chain => chain.Points.Count(point => point.At > written)) > 1;
        }
    }

    /// <summary>Returns the words of each command in a section of the page.</summary>
    private static IEnumerable<string[]> ReadCommands(string heading, BucketServer server, DateTimeOffset before) =>
        Markdown.Blocks(Repository.Read("docs/operate/backup.md").Split($"\n## {heading}\n")[1].Split("\n## ")[0], "sh")
            .SelectMany(static block => block.Replace("\\\n", "", StringComparison.Ordinal).Split(["\n", " && "], StringSplitOptions.None))
            .Where(static line => line.StartsWith("multidc ", StringComparison.Ordinal))

            // The application of this test keeps its state in 'default'.
            .Select(static line => line.Replace("--keyspace shop", "--keyspace default", StringComparison.Ordinal))
            .Select(line => line.Replace("\"14:05 UTC\"", $"{before:O}", StringComparison.Ordinal)
                .Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(word => word switch
                {
                    "s3://backups/shop" => server.AddressOf("shop"),
                    "/etc/multidc/backup.key" => server.KeyFile,
                    _ => word.Trim('\''),
                })
                .ToArray());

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

    private static async Task RollBackGrainAsync(MultiDcTestCluster cluster, BucketServer server)
    {
        var storage = cluster.Silos[0].Services.GetRequiredKeyedService<IGrainStorage>("states");

        // The parts of this state begin and end inside characters, so they are not valid UTF-8.
        var earlier = new string('日', 800_000);
        await WriteAsync("ada", earlier);
        await WriteAsync("adam", "earlier");
        var before = await WaitForRestorePointAsync(cluster, server);
        await WriteAsync("ada", new string('月', 800_000));
        await WriteAsync("adam", "later");

        using var run = new BackupRun(cluster.Client) { Links = cluster.Client.Links };
        foreach (var words in ReadCommands("Roll back a grain", server, before))
        {
            await run.FollowAsync(words.Contains("delete") || words.Contains("drop") ? [.. words, "--yes"] : words, 0);
        }

        Assert.Equal(earlier, Assert.Single((await ReadAsync("ada")).State!));
        Assert.Equal("later", Assert.Single((await ReadAsync("adam")).State!));
        await WaitUntilCopyIsDroppedAsync(cluster);

        async Task<GrainState<List<string>>> ReadAsync(string key)
        {
            var state = new GrainState<List<string>>([]);
            await storage.ReadStateAsync("cart", GrainId.Create("cart", key), state);
            return state;
        }

        async Task WriteAsync(string key, string item)
        {
            var state = await ReadAsync(key);
            state.State = [item];
            await storage.WriteStateAsync("cart", GrainId.Create("cart", key), state);
        }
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
