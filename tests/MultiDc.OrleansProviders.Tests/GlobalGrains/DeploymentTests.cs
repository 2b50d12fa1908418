using System.Collections.Immutable;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using Orleans.Metadata;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>Adds the clusters east and west to the world, with a grain type that is named after the test's key.</summary>
[Trait("Tier", "cluster"), Collection(nameof(World))]
public sealed class DeploymentTests(World world) : WorldTests(world), IAsyncLifetime
{
    private readonly List<string> running = [];

    async Task IAsyncLifetime.DisposeAsync()
    {
        await Task.WhenAll(running.Select(World.StopAsync));
        await World.Keyspace.DeleteAsync("app/global/{app}/settings");
        await World.Orders.OpenAsync("eu", default);
    }

    [Fact]
    public async Task A_project_whose_name_begins_with_Orleans_has_global_grains()
    {
        await StartBothAsync(ShopGrains.Define("Orleans.Shop.Grains", Key));
        Assert.Equal("1 2 3 4 5 6", await CountByTurnsAsync());
        Assert.Contains(Key, Assert.Single(World["east"].Log.Of(6361)));
        Assert.False(World["east"].Log.Has(6362));
    }

    [Fact]
    public async Task A_silo_without_outgoing_filters_creates_observers_and_one_without_global_classes_warns()
    {
        await StartAsync("east", static silo =>
        {
            World.KeepClasses(silo);
            foreach (var filter in silo.Services.Where(static one => one.ServiceType == typeof(IOutgoingGrainCallFilter)).ToArray())
            {
                silo.Services.Remove(filter);
            }
        });
        var observer = new Observer();
        Assert.Equal("here", await World["east"].Grains.CreateObjectReference<ITallyObserver>(observer).AskAsync());
        GC.KeepAlive(observer);
        Assert.Empty(World["east"].Log.Of(6361));
        Assert.True(World["east"].Log.Has(6362));
    }

    [Fact]
    public async Task A_silo_that_has_only_streams_is_not_warned_that_no_class_is_global()
    {
        await StartAsync("east", static silo =>
        {
            World.KeepClasses(silo);
            silo.Configure<MultiDcGlobalGrainOptions>(static options => options.StreamProviders.Add("events"));
        });

        Assert.Empty(World["east"].Log.Of(6361));
        Assert.False(World["east"].Log.Has(6362));
    }

    [Fact]
    public async Task The_silos_make_a_class_global_once_all_of_them_agree()
    {
        var type = ShopGrains.Define("Shop", Key);
        await StartAsync("west", silo => DeployAsClusterGrain(silo, type));
        Assert.Equal(1, await Visits("west").CountAsync());

        // While west has a copy, east's activation gets no claim.
        await World.StartAsync("east", configure: silo => silo.Deploy(type));
        running.Add("east");
        Assert.Equal(1, await Visits("east").CountAsync());
        Assert.Null(await World.Orders.LocateAsync(Visits("east").GetGrainId(), default));
        Assert.Equal([Key], (await World.Orders.ReadAsync(default)).Settings.OffUntilAgreed);

        var disagreement = $"'{Key}' is global in a silo of cluster 'east', but not in a silo of 'west'";
        Assert.Contains(disagreement, await WarningsAsync());
        var refusal = await Assert.ThrowsAsync<MultiDcRejectedException>(() => World.Orders.TurnOnAsync(["east", "west"], default));
        Assert.Contains(disagreement, refusal.Message);

        await StartAsync("west", silo => silo.Deploy(type));
        await World.UntilAsync(() => running.TrueForAll(silo => Service<LocalSilo>(silo).View.Settings is { Off: [], Next: null }));
        Assert.Equal("1 2 3 4 5 6", await CountByTurnsAsync());
        Assert.DoesNotContain(disagreement, await WarningsAsync());
    }

    [Fact]
    public async Task What_an_operator_has_turned_off_stays_off_until_the_operator_turns_it_on()
    {
        var type = ShopGrains.Define("Shop", Key);
        await StartAsync("east", silo => silo.Deploy(type));
        await World.Orders.TurnOffAsync([], default);
        await StartAsync("west", silo => DeployAsClusterGrain(silo, type));
        Assert.DoesNotContain(Key, await WarningsAsync());
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => World.Orders.TurnOnAsync(["east", "west"], default));
        await StartAsync("west", silo => silo.Deploy(type));
        Assert.Equal("1 1 2 2 3 3", await CountByTurnsAsync());
        await World.Orders.TurnOnAsync(["east", "west"], default);
        Assert.Equal("1 2 3 4 5 6", await CountByTurnsAsync());
    }

    [Fact]
    public async Task A_class_can_stop_being_global()
    {
        var type = ShopGrains.Define("Shop", Key);
        await StartAsync("east", silo => silo.Deploy(type));
        await World.Orders.TurnOffAsync([Key], default);
        await StartAsync("east", silo => DeployAsClusterGrain(silo, type));
        await World.Orders.TurnOnAsync(["east"], default);
        Assert.Empty((await World.Orders.ReadAsync(default)).Settings.Off);
    }

    [Fact]
    public async Task A_client_that_still_takes_a_class_for_global_can_call_it()
    {
        var manifests = new OutdatedManifests(GrainType.Create("near"));
        using var client = await World.ConnectAsync(
            builder => builder.UseMultiDcGlobalGrains().Services.AddSingleton(new GlobalTypes(manifests)));
        Assert.Equal("eu", await client.Services.GetRequiredService<IGrainFactory>().GetGrain<INearGrain>(Key).ClusterAsync());
        await client.StopAsync();
    }

    [Fact]
    public async Task An_unknown_type_cannot_be_turned_off()
    {
        await UntilAllHaveReportedAsync();
        var refusal = await Assert.ThrowsAsync<MultiDcRejectedException>(() => World.Orders.TurnOffAsync(["TallyGrain"], default));
        Assert.Matches("no silo has the grain type 'TallyGrain'.*tally", refusal.Message);
    }

    [Fact]
    public async Task A_grain_runs_elsewhere_until_its_class_is_deployed_to_its_home()
    {
        var type = ShopGrains.Define("Shop", Key);
        await StartAsync("west", static _ => { });
        await StartAsync("east", silo => silo.Deploy(type));
        Assert.Equal("east", await Visits("east", "west/1").SiloAsync());
        Assert.Equal("east", await Visits("west", "west/2").SiloAsync());
        await StartAsync("west2", silo => silo.Deploy(type));
        await World.UntilAsync(async () => await Visits("east", "west/1").SiloAsync() == "west2");
    }

    [Fact]
    public async Task A_grain_moves_to_a_compatible_version_even_from_its_busy_home()
    {
        var type = ShopGrains.Define("Shop", Key);
        await StartAsync("west", silo => DeployVersion(silo, type, 1));
        await StartAsync("east", silo => DeployVersion(silo, type, 2));
        foreach (var key in new[] { "1", "west/1" })
        {
            Assert.Equal("west", await Visits("west", key).SiloAsync());
            var newer = Visits("east", key).SiloAsync();
            while (!newer.IsCompleted)
            {
                await Visits("west", key).CountAsync();
            }

            Assert.Equal("east", await newer);
        }

        Assert.Equal("east", await Visits("west", "1").SiloAsync());

        // Once its own cluster has the version, Orleans moves it there.
        Assert.Equal("west", await Visits("west", "west/2").SiloAsync());
        await StartAsync("west2", silo => DeployVersion(silo, type, 2));
        Assert.Equal("west2", await Visits("east", "west/2").SiloAsync());
    }

    private static void DeployAsClusterGrain(ISiloBuilder silo, Type type) =>
        silo.Deploy(type).UseMultiDcGlobalGrains(options => options.ClusterGrains.Add(type));

    private static void DeployVersion(ISiloBuilder silo, Type type, int version) =>
        silo.Deploy(type).Services.AddSingleton<IGrainInterfacePropertiesProvider>(new InterfaceVersion(version));

    private IVisitGrain Visits(string silo, string key = "1") => World[silo].Grains.GetGrain<IVisitGrain>(GrainId.Create(Key, key));

    private async Task<string> WarningsAsync() => string.Join('\n', DeployedClasses.FindAllWarnings(await World.Orders.ReadAsync(default)));

    private async Task<string> CountByTurnsAsync()
    {
        var counts = new List<int>();
        for (var turn = 0; turn < 6; turn++)
        {
            counts.Add(await Visits(turn % 2 == 0 ? "east" : "west").CountAsync());
        }

        return string.Join(' ', counts);
    }

    private async Task StartBothAsync(Type type)
    {
        await StartAsync("east", silo => silo.Deploy(type));
        await StartAsync("west", silo => silo.Deploy(type));
    }

    // It replaces a running silo of that name.
    private async Task StartAsync(string name, Action<ISiloBuilder> configure)
    {
        if (running.Remove(name))
        {
            await World.StopAsync(name);
        }

        await UntilAllHaveReportedAsync();
        await World.StartAsync(name, configure: configure);
        running.Add(name);
        await UntilAllHaveReportedAsync();
    }

    private async Task UntilAllHaveReportedAsync()
    {
        await World.SettleAsync();
        await World.UntilAsync(() => running.Append("eu").Select(silo => Service<LocalSilo>(silo).View)
            .All(static view => view.Silos.Keys.All(view.Statuses.ContainsKey)));
    }

    private sealed class InterfaceVersion(int version) : IGrainInterfacePropertiesProvider
    {
        public void Populate(Type interfaceType, GrainInterfaceType grainInterfaceType, Dictionary<string, string> properties)
        {
            if (interfaceType == typeof(IVisitGrain))
            {
                properties[WellKnownGrainInterfaceProperties.Version] = $"{version}";
            }
        }
    }

    private sealed class OutdatedManifests(GrainType global) : IClusterManifestProvider
    {
        public ClusterManifest Current { get; } = new(default, ImmutableDictionary<SiloAddress, GrainManifest>.Empty);

        public IAsyncEnumerable<ClusterManifest> Updates => throw new NotSupportedException();

        public GrainManifest LocalGrainManifest { get; } = new(
            ImmutableDictionary<GrainType, GrainProperties>.Empty.Add(
                global, new(ImmutableDictionary.Create<string, string>(StringComparer.Ordinal).Add("multidc.global", "1"))),
            ImmutableDictionary<GrainInterfaceType, GrainInterfaceProperties>.Empty);
    }

    private sealed class Observer : ITallyObserver
    {
        public Task<string> AskAsync() => Task.FromResult("here");

        public void Tell() => throw new NotSupportedException();
    }
}
