using MultiDc.TestingHost;
using MultiDcApp._1.Web;
using Xunit;

namespace MultiDcApp._1.Tests;

public sealed class FailoverTests
{
    private const string Application = "application-name";

    [Fact]
    public async Task The_cart_survives_the_loss_of_its_datacenter()
    {
        // Three datacenters run inside this process, each with MultiDc and a cluster of the application.
        await using var cluster = await MultiDcTestCluster.StartAsync();
        var application = await cluster.StartApplicationAsync(Application, silo => silo.UseMultiDcApplication(Application));
        var throughDc1 = application.GrainsIn("dc1").GetGrain<ICartGrain>("ann");
        var throughDc2 = application.GrainsIn("dc2").GetGrain<ICartGrain>("ann");

        // The grain is activated where it is first called, and both datacenters reach that one activation.
        await throughDc1.AddAsync("tea");
        Assert.Equal("dc1", (await throughDc2.AddAsync("milk")).Cluster);

        await cluster.KillAsync("dc1");

        var cart = await RetryAsync(() => throughDc2.AddAsync("bread"));
        Assert.Equal(["tea", "milk", "bread"], cart.Items);
        Assert.NotEqual("dc1", cart.Cluster);
    }

    // A call that is sent just as its datacenter fails can throw.
    private static async Task<CartView> RetryAsync(Func<Task<CartView>> call)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await call();
            }
            catch (Exception exception) when (exception is OrleansException or TimeoutException && attempt < 5)
            {
                await Task.Delay(TimeSpan.FromSeconds(1));
            }
        }
    }
}
