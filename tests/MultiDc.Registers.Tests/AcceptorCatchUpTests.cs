using System.Text;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Server.Control;
using MultiDc.Server.Registers;
using MultiDc.Server.Ring;
using MultiDc.Testing.Cluster;

namespace MultiDc.Registers.Tests;

[Trait("Tier", "cluster")]
public sealed class AcceptorCatchUpTests
{
    // More than one page.
    private const int Keys = 300;

    [Fact]
    public async Task An_acceptor_that_has_missed_a_delete_loses_the_value()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            ShardCount = 1,
            ConfigureClient = static options => options.DefaultTimeout = TimeSpan.FromSeconds(25),
        });
        var flags = await cluster.CreateRegistersAsync("flags");
        await Parallel.ForAsync(0, Keys, async (i, token) => await flags.PutAsync($"kept/{i}", "kept", cancellationToken: token));

        // Without dc2, a write needs dc3.
        await cluster.KillAsync("dc2");
        await flags.PutAsync("user", "secret");
        await cluster.RestartAsync("dc2");
        await cluster.WaitForAcceptorsAsync("flags", "running", "running", "running");
        await cluster.KillAsync("dc3");
        await flags.DeleteAsync("user");
        await cluster.RestartAsync("dc3");
        await cluster.WaitForAcceptorsAsync("flags", "running", "running", "running");
        var services = cluster.Silo("dc3/silo-1").Services;
        Assert.Contains("secret", await ReadLastRowAsync(services), StringComparison.Ordinal);

        var job = services.GetServices<IBackgroundJob>().OfType<AcceptorCatchUp>().Single();
        await Poll.UntilAsync(
            "the acceptor has caught up", () => Record.ExceptionAsync(() => job.RunAsync(default)), static failure => failure is null,
            static failure => failure!.Message, TimeSpan.FromMinutes(2));

        Assert.DoesNotContain("secret", await ReadLastRowAsync(services), StringComparison.Ordinal);
        Assert.Null(await flags.GetStringAsync("user"));
        Assert.Equal("kept", await flags.GetStringAsync("kept/7"));
    }

    private static async Task<string> ReadLastRowAsync(IServiceProvider silo)
    {
        var acceptor = silo.GetRequiredService<RingView>().Ring.Keyspaces.Single(static one => one.Name == "flags").Acceptors[2];
        var page = await AcceptorPages.ReadAsync(silo.GetRequiredService<AcceptorLinks>(), acceptor, "l"u8.ToArray());
        return Encoding.Latin1.GetString(Assert.Single(page.Rows).Value.Span);
    }
}
