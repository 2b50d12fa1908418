using System.Reflection;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.OrleansProviders.Reminders;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Runtime.Placement;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class ShutdownTests(World world) : StoppingSiloTests(world)
{
    [Fact]
    public Task A_silo_keeps_its_reminders_running_while_it_hands_over_its_grains() => WithMoonAsync(async () =>
    {
        var purse = Purse("us", "moon");
        await purse.WakeAsync();
        var write = Delay("moon", $"app/state/{{purse/moon%2F{Key}}}");
        var added = purse.AddAsync(1);
        var arrive = await write;
        var remindersEnd = Service<OpenTicks>("moon").Stopping;
        await BeginStopAsync();
        var haveEnded = remindersEnd.IsCancellationRequested;
        await Task.WhenAll(arrive(), added);
        Assert.False(haveEnded);
    });

    [Fact]
    public Task A_silo_sends_its_one_way_calls_before_it_stops() => WithMoonAsync(async () =>
    {
        await Tally("us").GetAsync();
        World.Unreachable = "us";
        await Tally("moon").AddOneWayAsync();
        await BeginStopAsync();
        World.Unreachable = null;
        await Stopped!;
        Assert.Equal(1, await Tally("us").GetAsync());
    });

    [Fact]
    public Task A_silo_outlives_the_calls_that_it_has_forwarded() => WithMoonAsync(async () =>
    {
        await World.StartAsync("moon2", configure: static silo =>
            MakePatient(silo).Configure<SiloMessagingOptions>(static options => options.ResponseTimeout = Patience));
        try
        {
            await World.SettleAsync();
            await World.UntilAsync(() => Service<IClusterManifestProvider>("moon").Current.Silos.Count == 2);

            // The directory entry must stay, or Orleans would deactivate the successor too.
            var survivor = World["moon2"].Address;
            var key = Enumerable.Range(0, int.MaxValue).Select(number => $"{Key}-{number}")
                .First(one => survivor.Equals(OrleansRuntime.FindDirectorySilo(World.ServicesOf("moon"), GrainId.Create("tally", one))));
            await Tally("moon", key).AddWhenDeactivatedAsync();
            await Tally("moon2", key).GetAsync();

            // The call waits behind the grain's last write, and is then forwarded.
            var write = Delay("moon", $"app/state/{{tally/{key}}}");
            await BeginStopAsync();
            var arrive = await write;
            RequestContext.Set(IPlacementDirector.PlacementHintKey, survivor);
            var call = Tally("moon2", key).WaitAsync(default);
            RequestContext.Clear();
            await Task.Delay(HarmTime / 2);
            await arrive();
            await World.UntilAsync(() => World.Notes[key, "waits"] == 1);
            await Task.WhenAny(call, Task.Delay(2 * HarmTime));
            World.Notes.GateOf(key).SetResult();
            await Task.WhenAll(call, Stopped!);
        }
        finally
        {
            await World.StopAsync("moon2");
        }
    });

    [Fact]
    public async Task A_call_does_not_wait_for_a_stopping_silo_that_placement_keeps_choosing()
    {
        var stopping = Service<LocalSilo>("eu2");
        stopping.Change(static state => state with { IsStopping = true });
        try
        {
            RequestContext.Set(IPlacementDirector.PlacementHintKey, World["eu2"].Address);
            Assert.Equal("eu", (await Tally("eu").DescribeAsync()).Silo);
        }
        finally
        {
            stopping.Change(static state => state with { IsStopping = false });
        }
    }

    [Fact]
    public async Task Calls_avoid_the_cached_address_of_a_silo_that_already_rejects_them()
    {
        // This is a third silo of eu. Of the other two, only the one that holds the grain's directory entry clears its cache.
        await World.StartAsync("eu22", configure: silo =>
            MakePatient(silo).Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(new LastStage(World.Notes, Key)));
        await World.SettleAsync();
        var address = World["eu22"].Address;
        string[] callers = ["eu", "eu2"];
        await UntilAllSeeAsync(SiloStatus.Active);
        await Tally("eu22").GetAsync();
        await Task.WhenAll(callers.Select(caller => Tally(caller).AddAsync()));
        var stopping = World.StopAsync("eu22");
        try
        {
            await UntilNotedAsync("rejects calls");
            await UntilAllSeeAsync(SiloStatus.ShuttingDown);
            await Task.WhenAll(callers.Select(caller => Tally(caller).AddAsync()));
            Assert.Equal(4, await Tally("eu").GetAsync());
        }
        finally
        {
            World.Notes.GateOf(Key).SetResult();
            await stopping;
        }

        Task UntilAllSeeAsync(SiloStatus status) => World.UntilAsync(
            () => callers.All(caller => Service<IClusterMembershipService>(caller).CurrentSnapshot.GetSiloStatus(address) == status));
    }

    [Fact]
    public Task A_client_whose_last_gateway_has_stopped_waits_for_the_next() => WithMoonAsync(async () =>
    {
        var gateways = new Gateways { Port = World["moon"].GatewayPort };
        using var client = await World.ConnectAsync(builder => builder.UseMultiDcGlobalGrains()
            .Configure<ClusterOptions>(static options => options.ClusterId = "moon")
            .Configure<ClientMessagingOptions>(static options => options.ResponseTimeout = TimeSpan.FromMinutes(30))
            .AddClusterConnectionLostHandler((_, _) => World.Notes.Add(Key, "disconnected"))
            .Services.AddSingleton<IGatewayListProvider>(gateways));
        var tally = client.Services.GetRequiredService<IGrainFactory>().GetGrain<ITallyGrain>(Key);
        await tally.AddAsync();
        await World.StopAsync("moon");
        await UntilNotedAsync("disconnected");
        var added = tally.AddAsync();
        await World.StartAsync("moon");
        await Task.WhenAny(added, Task.Delay(HarmTime));
        gateways.Port = World["moon"].GatewayPort;
        Assert.Equal(2, await added);
        await client.StopAsync();
    });

    [Fact]
    public async Task A_client_does_not_retry_a_method_that_has_thrown_a_rejection()
    {
        var nested = (Exception)Activator.CreateInstance(
            typeof(OrleansMessageRejectionException), BindingFlags.Instance | BindingFlags.NonPublic, null, ["Silo stopping"], null)!;
        await Assert.ThrowsAsync<OrleansMessageRejectionException>(() => Tally("client").ThrowAsync(nested));
        Assert.Equal(1, World.Notes[Key, "throws"]);
    }

    private sealed class LastStage(Notes notes, string key) : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle lifecycle) =>
            lifecycle.Subscribe(nameof(LastStage), ServiceLifecycleStage.RuntimeServices - 1, static _ => Task.CompletedTask, _ =>
            {
                notes.Add(key, "rejects calls");
                return notes.GateOf(key).Task;
            });
    }

    private sealed class Gateways : IGatewayListProvider
    {
        public int Port { get; set; }

        public TimeSpan MaxStaleness => TimeSpan.FromMinutes(1);

        public bool IsUpdatable => true;

        public Task InitializeGatewayListProvider() => Task.CompletedTask;

        public Task<IList<Uri>> GetGateways() => Task.FromResult<IList<Uri>>([new($"gwy.tcp://127.0.0.1:{Port}/0")]);
    }
}
