using MultiDc.Access;
using MultiDc.Backup.Tests.Buckets;
using MultiDc.Client;
using MultiDc.Host.Tests.Commands;

namespace MultiDc.Host.Tests.Backups;

/// <summary><c>multidc backup restore --only-rights</c></summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class OnlyRightsTests
{
    [Fact]
    public async Task Roles_are_restored_even_if_a_keyspace_has_no_backups()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { Datacenters = ["dc1"], ShardCount = 1, UseTls = true });
        Assert.IsType<Applied>(await cluster.Client.CreateKeyspaceAsync("shop", 1));
        await cluster.AddUserAsync("reader", "shop", "report/", AccessRight.Read);
        var bench = new ChainBench();
        bench.UseKeys();
        await using (var writer = bench.Start(cluster.Client))
        {
            await ChainBench.UntilAsync("two keyspaces", () => writer.Status.Keyspaces is [{ HasPoint: true }, { HasPoint: true }]);
        }

        using var run = new BackupRun(cluster.Client);
        bench.CopyTo(run.Path);
        Directory.Delete(Path.Combine(run.Path, "chains", "default"), recursive: true);
        await AccessAsync("revoke", "reader");
        Assert.DoesNotContain("reader", await AccessAsync("list"));

        var (exitCode, _, error) = await run.RunAsync("restore");
        Assert.Matches("keyspace 'default' has no restore point.* --only-rights", error);
        Assert.Equal(7, exitCode);

        Assert.Contains("1 role of users restored", await run.DoAsync("restore", "--only-rights"));
        Assert.Matches("reader.*report/", await AccessAsync("list"));

        async Task<string> AccessAsync(params string[] arguments)
        {
            var commands = new CommandRun(new()) { OtherClient = cluster.Client, Links = cluster.Client.Links };
            var ended = await commands.RunAsync(["access", .. arguments]);
            Assert.True(ended.ExitCode == 0, ended.Error);
            return ended.Out;
        }
    }
}
