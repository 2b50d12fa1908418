using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.Tests.SharedState;
using MultiDc.OrleansProviders.Tests.Silos;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>One cluster of three silos. Orleans' own probes never give up, so only the lease can lead to an eviction.</summary>
[Trait("Tier", "cluster")]
public sealed class EvictionTests : IAsyncLifetime
{
    private const int Evicting = 6373;

    // Probes are at least 250 ms apart. These outlast the two lease times for which a new lease evicts nobody, and the probing after that.
    private const int EnoughProbes = 32;

    private readonly InMemoryMultiDc store = new();
    private readonly List<(AppHost Host, ClientFaults Store)> silos = [];

    private AppHost First => silos[0].Host;

    private AppHost Last => silos[^1].Host;

    public async Task InitializeAsync()
    {
        for (var number = 0; number < 3; number++)
        {
            var faults = new ClientFaults();
            silos.Add((await AppHost.StartAsync(builder => Configure(builder, faults)), faults));
        }

        await UntilAllHaveLeasesAsync();
    }

    public async Task DisposeAsync()
    {
        await Task.WhenAll(silos.Select(static silo => silo.Host.DisposeAsync().AsTask()));
        store.Dispose();
    }

    [Fact, Trait("Orleans", "internals")]
    public async Task A_silo_without_the_store_is_evicted_only_when_it_also_falls_silent_and_clients_then_leave_its_gateway()
    {
        using var client = await ConnectAsync();
        var grains = client.Services.GetRequiredService<IGrainFactory>();
        await UntilAllGrainsAnswerAsync(grains);

        silos[^1].Store.IsUnavailable = true;
        await UntilAsync(() => First.Services.GetRequiredService<LocalSilo>().View.Silos.Count == 2);
        await UntilProbedAsync(Last);
        Assert.Equal(SiloStatus.Active, StatusOf(Last));

        Last.Cut();
        await UntilAsync(() => StatusOf(Last) == SiloStatus.Dead);
        Assert.Contains(silos, static silo => silo.Host.Log.Has(Evicting));
        await UntilAllGrainsAnswerAsync(grains);
        Assert.All(silos.SkipLast(1), silo => Assert.Equal(SiloStatus.Active, StatusOf(silo.Host)));
        await client.StopAsync();
    }

    [Fact, Trait("Group", "outages")]
    public async Task No_silo_is_evicted_when_the_whole_store_stops_for_twelve_seconds()
    {
        silos.ForEach(static silo => silo.Store.IsUnavailable = true);
        await Task.Delay(TimeSpan.FromSeconds(12));

        // The first silo is back long before the others.
        silos[0].Store.IsUnavailable = false;
        await UntilAsync(() => First.Services.GetRequiredService<LocalSilo>().Lease is not null);
        await UntilProbedAsync(Last);
        silos.ForEach(static silo => silo.Store.IsUnavailable = false);
        Assert.DoesNotContain(silos, static silo => silo.Host.Log.Has(Evicting));

        await UntilAllHaveLeasesAsync();
        await UntilAllGrainsAnswerAsync(Last.Grains);
        Assert.All(silos, silo => Assert.Equal(SiloStatus.Active, StatusOf(silo.Host)));
    }

    private void Configure(HostApplicationBuilder builder, ClientFaults faults) => builder.UseOrleans(silo =>
    {
        builder.Configuration.AddCommandLine(["MultiDc:Application=app"]);
        silo.Services.AddSingleton<IMultiDcClient>(store.CreateClient(faults)).AddSingleton(new Notes());
        World.KeepClasses(silo, typeof(TallyGrain));
        silo.Configure<ClusterMembershipOptions>(static options => options.NumMissedProbesLimit = 10_000)
            .UseMultiDcClustering().AddMultiDcGrainStorageAsDefault().UseMultiDcReminderService()
            .UseMultiDcGlobalGrains(static options => options.LeaseTime = TimeSpan.FromSeconds(3));
        silo.Services.AddSingleton<INeighbors>(
            static services => new CountedNeighbors(new(services, Options.Create(new ClusterMembershipOptions()))));
    });

    private async Task<IHost> ConnectAsync()
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddCommandLine(["MultiDc:Application=app"]);
        builder.Services.AddSingleton<IMultiDcClient>(store.CreateClient(new()));
        builder.UseOrleansClient(static client => client.UseMultiDcClustering().UseMultiDcGlobalGrains()
            .Configure<GatewayOptions>(static options => options.GatewayListRefreshPeriod = TimeSpan.FromHours(1)));
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private SiloStatus StatusOf(AppHost silo) =>
        First.Services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.GetSiloStatus(silo.Address);

    private Task UntilAllHaveLeasesAsync() =>
        UntilAsync(() => silos.TrueForAll(static silo => silo.Host.Services.GetRequiredService<LocalSilo>().View.Addresses.Count == 3));

    private Task UntilProbedAsync(AppHost silo)
    {
        var neighbors = (CountedNeighbors)First.Services.GetRequiredService<INeighbors>();
        var goal = neighbors.ProbesOf(silo.Address) + EnoughProbes;
        return UntilAsync(() => neighbors.ProbesOf(silo.Address) >= goal || StatusOf(silo) != SiloStatus.Active);
    }

    // There are enough grains to use every gateway of a client.
    private async Task UntilAllGrainsAnswerAsync(IGrainFactory grains)
    {
        for (var attempt = 1; await Record.ExceptionAsync(CallAllAsync) is { } failure; attempt++)
        {
            Assert.True(attempt < 20, $"{failure}\n{DescribeLogs()}");
            await Task.Delay(TimeSpan.FromSeconds(1));
        }

        Task CallAllAsync() => Task.WhenAll(Enumerable.Range(0, 64).Select(key => grains.GetGrain<ITallyGrain>($"{key}").DescribeAsync()))
            .WaitAsync(TimeSpan.FromSeconds(5));
    }

    private Task UntilAsync(Func<bool> isSo) => Given.UntilAsync(isSo, DescribeLogs);

    private string DescribeLogs() => string.Join('\n', silos.Select(static silo => silo.Host.Log.Warnings()));

    private sealed class CountedNeighbors(Neighbors inner) : INeighbors
    {
        private readonly ConcurrentDictionary<SiloAddress, int> probes = new();

        public bool AllowsEviction => inner.AllowsEviction;

        public int ProbesOf(SiloAddress silo) => probes.GetValueOrDefault(silo);

        public void Probe(SiloAddress silo)
        {
            probes.AddOrUpdate(silo, 1, static (_, count) => count + 1);
            inner.Probe(silo);
        }

        public TimeSpan? SinceLastMessageOf(SiloAddress silo) => inner.SinceLastMessageOf(silo);
    }
}
