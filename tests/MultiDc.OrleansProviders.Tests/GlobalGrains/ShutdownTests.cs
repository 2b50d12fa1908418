using Microsoft.Extensions.Hosting;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.OrleansProviders.Tests.SharedState;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Runtime.Messaging;
using Orleans.Runtime.Placement;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>What is under way when a silo stops gracefully. The clock of the silo "moon" stands still, so its waits never expire.</summary>
[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class ShutdownTests(World world) : WorldTests(world)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    // Gives a silo that does not wait the time to do harm.
    private static readonly TimeSpan HarmTime = TimeSpan.FromSeconds(2);

    private Task? stopped;

    [Fact]
    public Task An_open_transaction_commits_before_its_grain_leaves_and_a_new_one_follows_the_grain() => WithMoonAsync(async () =>
    {
        var purse = Purse("us", "moon");
        var fromMoon = Purse("moon", "moon");
        var gate = World.Notes.GateOf(Key);
        var open = Service<ITransactionClient>("us").RunTransaction(TransactionOption.Create, async () =>
        {
            await Purse("us", "us").AddAsync(-3);
            await purse.AddAsync(1);
            World.Notes.Add(Key, "has locked");
            await gate.Task;
            await purse.AddAsync(2);
        });
        await UntilNotedAsync("has locked");
        await BeginStopAsync();
        var late = fromMoon.AddAsync(10);
        gate.SetResult();
        await Task.WhenAll(open, late, stopped!).WaitAsync(Patience);
        Assert.Equal(1013, await purse.GetAsync());
    });

    [Fact]
    public Task A_transaction_that_a_grain_has_begun_commits_before_the_grain_leaves() => WithMoonAsync(async () =>
    {
        var purse = Purse("us", "moon");
        await purse.WakeAsync();
        var write = Delay("moon", $"app/state/{{purse/moon%2F{Key}}}");
        var added = purse.AddAsync(1);
        var arrive = await write;
        await BeginStopAsync();
        await Task.WhenAll(arrive(), added, stopped!);
        Assert.Equal(1001, await purse.GetAsync());
    });

    [Fact]
    public Task A_silo_sends_its_one_way_calls_before_it_stops() => WithMoonAsync(async () =>
    {
        await Tally("us").GetAsync();
        World.Unreachable = "us";
        await Tally("moon").AddOneWayAsync();
        await BeginStopAsync();
        World.Unreachable = null;
        await stopped!;
        Assert.Equal(1, await Tally("us").GetAsync());
    });

    [Fact]
    public Task A_silo_answers_the_calls_that_it_has_passed_on_before_it_stops() => WithMoonAsync(async () =>
    {
        var observer = new SlowObserver(World.Notes, Key);
        var told = Tally("us").TellAsync(Service<IGrainFactory>("moon").CreateObjectReference<ITallyObserver>(observer));
        await UntilNotedAsync("asked");
        await BeginStopAsync();
        World.Notes.GateOf(Key).SetResult();
        Assert.Equal(Key, await told);
        GC.KeepAlive(observer);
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
    public Task An_open_transaction_commits_before_the_silo_with_its_directory_entry_leaves() => WithMoonAsync(async () =>
    {
        await World.StartAsync("moon2", configure: static silo => MakePatient(silo));
        try
        {
            await World.SettleAsync();
            await World.UntilAsync(() => Service<IClusterManifestProvider>("moon").Current.Silos.Count == 2);
            var key = Enumerable.Range(0, int.MaxValue).Select(number => $"{Key}-{number}").First(one =>
                World["moon"].Address.Equals(OrleansRuntime.FindDirectorySilo(World.ServicesOf("moon2"), GrainId.Create("purse", one))));
            var purse = Service<IGrainFactory>("moon2").GetGrain<IPurseGrain>(key);
            var open = Service<ITransactionClient>("moon2").RunTransaction(TransactionOption.Create, async () =>
            {
                await purse.AddAsync(1);
                World.Notes.Add(Key, "has locked");
                await World.Notes.GateOf(Key).Task;
            });
            await UntilNotedAsync("has locked");
            await BeginStopAsync();
            World.Notes.GateOf(Key).SetResult();
            await Task.WhenAll(open, stopped!);
        }
        finally
        {
            await World.StopAsync("moon2");
        }
    });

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
    public async Task A_client_does_not_retry_a_method_that_has_thrown_a_connection_failure()
    {
        await Assert.ThrowsAsync<ConnectionFailedException>(() => Tally("client").ThrowAsync(new ConnectionFailedException("nested")));
        Assert.Equal(1, World.Notes[Key, "throws"]);
    }

    private static ISiloBuilder MakePatient(ISiloBuilder silo) => silo
        .Configure<MultiDcGlobalGrainOptions>(static options => options.Time = new StoppedClock())
        .Configure<HostOptions>(static options => options.ShutdownTimeout = Patience);

    private async Task WithMoonAsync(Func<Task> test)
    {
        await World.StartAsync("moon", configure: static silo => MakePatient(silo));
        try
        {
            await World.SettleAsync();
            await test();
        }
        finally
        {
            await (stopped ?? World.StopAsync("moon"));
        }
    }

    private async Task BeginStopAsync()
    {
        var silo = Service<LocalSilo>("moon");
        stopped = World.StopAsync("moon");
        await World.UntilAsync(() => silo.State.IsStopping);
        await Task.WhenAny(stopped, Task.Delay(HarmTime));
    }

    // Its timers still fire.
    private sealed class StoppedClock : TimeProvider
    {
        public override long GetTimestamp() => 0;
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

    private sealed class SlowObserver(Notes notes, string key) : ITallyObserver
    {
        public async Task<string> AskAsync()
        {
            notes.Add(key, "asked");
            await notes.GateOf(key).Task;
            return key;
        }

        public void Tell()
        {
        }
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
