using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Silos;

[Trait("Tier", "cluster")]
public sealed class StretchedClusterTests : ProviderTests, IAsyncLifetime
{
    private readonly List<(AppHost Host, ClientFaults Faults)> silos = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(silos.Select(static silo => silo.Host.DisposeAsync().AsTask()));

    [Fact]
    public async Task A_cluster_of_three_silos_loses_one_and_goes_on()
    {
        var (lost, second, third) = (await StartAsync(), await StartAsync(), await StartAsync());
        var key = "";
        await UntilAsync(
            async () => lost.Address.Equals(await second.Grain(key = $"{Guid.NewGuid()}").GetSiloAsync()), second.Log.Warnings);
        await second.Grain(key).SetAsync("acknowledged");
        await second.Grain(key).RemindAsync(TimeSpan.FromMilliseconds(500));
        await UntilAsync(() => !lost.Received.Ticks.IsEmpty, lost.Log.Warnings);

        // The silo says no farewell: it reaches neither the table nor the others.
        silos[0].Faults.IsUnavailable = true;
        lost.Cut();

        await UntilAsync(() => IsDead(second, lost.Address) && IsDead(third, lost.Address), second.Log.Warnings);
        var row = await third.Services.GetRequiredService<IMembershipTable>().ReadRowAsync(lost.Address);
        Assert.Contains(row.Members.Single().Item1.SuspectTimes!, vote => !vote.Item1.Equals(lost.Address));
        await UntilAsync(() => second.Received.Ticks.Count + third.Received.Ticks.Count >= 2, second.Log.Warnings);
        Assert.Equal("acknowledged", await third.Grain(key).GetAsync());
        await third.Grain("new").SetAsync("tea");
        Assert.Equal("tea", await second.Grain("new").GetAsync());
        Assert.Distinct(silos.SelectMany(static silo => silo.Host.Received.Ticks));
    }

    private static bool IsDead(AppHost observer, SiloAddress silo) =>
        observer.Services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.GetSiloStatus(silo) == SiloStatus.Dead;

    private async Task<AppHost> StartAsync()
    {
        var faults = new ClientFaults();
        var host = await AppHost.StartAsync(builder =>
        {
            builder.Services.AddSingleton(Store.CreateClient(faults));
            Page.Connect(builder);
            builder.UseOrleans(static silo => silo.Configure<ClusterMembershipOptions>(static options =>
            {
                (options.ProbeTimeout, options.MaxProbeTimeout) = (TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2));
                (options.NumMissedProbesLimit, options.TableRefreshTimeout) = (2, TimeSpan.FromSeconds(2));
            }));
        });
        silos.Add((host, faults));
        return host;
    }
}
