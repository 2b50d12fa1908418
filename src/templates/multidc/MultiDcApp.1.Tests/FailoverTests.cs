using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders;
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
        var application = await cluster.StartApplicationAsync(
            Application, silo => silo.UseMultiDcApplication(Application).AddMultiDcGrainIndex(CartQueries.BySize));
        var throughDc1 = application.GrainsIn("dc1").GetGrain<ICartGrain>("ann");
        var throughDc2 = application.GrainsIn("dc2").GetGrain<ICartGrain>("ann");

        // The grain is activated where it is first called, and both datacenters reach that one activation.
        await throughDc1.AddAsync("tea");
        Assert.Equal("dc1", (await throughDc2.AddAsync("milk")).Cluster);

        await application.GrainsIn("dc1").GetGrain<ICartGrain>("bob").AddAsync("jam");
        await cluster.KillAsync("dc1");

        var cart = await RetryAsync(() => throughDc2.AddAsync("bread"));
        Assert.Equal(["tea", "milk", "bread"], cart.Items);
        Assert.NotEqual("dc1", cart.Cluster);

        // A query reads the stored states, so it also finds the cart whose grain was lost with dc1.
        var queries = application.ServicesIn("dc3").GetRequiredService<IGrainQueries>();
        await queries.WaitForIndexAsync(CartQueries.BySize).WaitAsync(TimeSpan.FromMinutes(2));
        var largest = await CartQueries.FindLargestAsync(queries, CancellationToken.None);
        Assert.Equal(["ann", "bob"], largest.Select(found => found.User));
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
