using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Relay;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

[Trait("Tier", "cluster"), Collection(nameof(World))]
public sealed class OperationTests(World world) : WorldTests(world)
{
    [Fact]
    public async Task A_grain_leaves_a_drained_home_and_returns_and_no_call_fails()
    {
        var key = $"eu/{Key}";
        await UnderLoadAsync(key, ["eu", "eu2", "client", "us"], async () =>
        {
            for (var round = 0; round < 3; round++)
            {
                await World.UntilAsync(async () => await OwnerAsync(key) == "eu");
                await World.Orders.DrainAsync("eu", default);
                Assert.DoesNotContain("eu", (await Tally("client", key).DescribeAsync()).Silo);
                await World.Orders.OpenAsync("eu", default);
            }
        });
    }

    [Fact]
    public async Task A_grain_returns_home_if_a_silo_with_outdated_settings_has_placed_it_elsewhere()
    {
        var grain = Tally("eu", $"eu/{Key}");
        await grain.GoOnAsync();
        await grain.WaitAsync(default);
        await World.Orders.DrainAsync("eu", default);
        await World.Orders.OpenAsync("eu", default);

        // This is what a silo sends while it still takes the home for drained.
        var target = (GrainReference)grain;
        var call = new RelayedCall { Target = target.GrainId, Interface = target.InterfaceType, Request = World.LastWait! };
        var attempt = await Service<CallReceiver>("us").ReceiveAsync(FrameKind.Call, call.Begin(TimeSpan.FromMinutes(1), default));
        Assert.True(attempt.Response is { Exception: null }, attempt.Refusal);

        await World.UntilAsync(async () => (await grain.DescribeAsync()).Silo.StartsWith("eu", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_cluster_that_stops_hands_its_grains_over_with_their_last_writes()
    {
        var key = $"moon/{Key}";
        await UnderLoadAsync(key, ["us", "client"], async () =>
        {
            await World.StartAsync("moon");
            await Tally("moon").AddWhenDeactivatedAsync();
            await World.UntilAsync(async () => await OwnerAsync(key) == "moon");
            await World.StopAsync("moon");
        });
        Assert.Equal(1, await Tally("us").GetAsync());
    }

    [Fact]
    public async Task A_grain_whose_commit_waits_for_another_message_still_leaves_a_drained_cluster()
    {
        // The purse in us manages the transfer, and waits for the other's prepare.
        await Purse("asia", "asia").WakeAsync();
        var (prepare, transfer) = (Delay("asia", $"app/state/{{purse/asia%2F{Key}}}"), TransferAsync("eu", "asia", "us", 100));
        var arrive = await prepare;
        await UntilNotedAsync("commits");
        await World.Orders.DrainAsync("us", default).WaitAsync(TimeSpan.FromMinutes(1));
        await arrive();
        var failure = await Assert.ThrowsAnyAsync<Orleans.Transactions.OrleansTransactionException>(() => transfer);
        Assert.IsType<GlobalGrainOutcomeUnknownException>(failure.InnerException);
        await World.Orders.OpenAsync("us", default);
        await World.UntilAsync(async () => await Record.ExceptionAsync(Purse("eu", "asia").GetAsync) is null);
        Assert.Equal((1000, 1000), (await Purse("eu", "asia").GetAsync(), await Purse("eu", "us").GetAsync()));
    }

    [Fact]
    public async Task A_call_that_never_returns_does_not_block_its_grain_after_the_lease()
    {
        var call = Tally("us").WaitAsync(default);
        await UntilNotedAsync("waits");
        World.Pause("us");
        await Assert.ThrowsAsync<GlobalGrainOutcomeUnknownException>(() => call);
        Assert.Equal(1, await Tally("us").AddAsync());
    }

    [Fact, Trait("Tier", "long")]
    public async Task A_grain_writes_nothing_after_a_drain_has_given_up_its_call()
    {
        await Tally("us").AddWhenDeactivatedAsync();
        var call = Record.ExceptionAsync(() => Tally("us").WaitAsync(default));
        await UntilNotedAsync("waits");
        await World.Orders.DrainAsync("us", default);
        await World.Orders.OpenAsync("us", default);
        Assert.NotNull(await call);
        Assert.Equal(0, await Tally("asia").GetAsync());
    }

    [Fact]
    public async Task Clusters_that_take_each_other_for_the_home_still_serve() =>
        Assert.Equal("asia", (await Tally("us", $"abroad/{Key}").DescribeAsync()).Silo);

    [Fact]
    public async Task A_switch_ends_the_other_modes_activations_and_waits_for_all_silos()
    {
        await UnderLoadAsync($"asia/{Key}", ["client", "eu2"], async () =>
        {
            await World.Orders.TurnOffAsync(["tally"], default);
            Assert.Equal((0, 1, 0), (await Tally("eu").GetAsync(), await Tally("asia").AddAsync(), await Tally("eu").GetAsync()));
            await World.StartAsync("us2", hasLine: false, static silo => World.KeepClasses(silo, typeof(TallyGrain)));
            await World.UntilAsync(
                () => Service<IClusterMembershipService>("us").CurrentSnapshot.GetSiloStatus(World["us2"].Address) == SiloStatus.Active);
            var objection = await Assert.ThrowsAsync<MultiDcRejectedException>(() => World.Orders.TurnOnAsync(["us"], default));
            Assert.Contains($"silo {World["us2"].Address} of cluster 'us' has no lease", objection.Message);
            await World.StopAsync("us2");
            await Service<IClusterMembershipService>("us").Refresh();
            await World.Orders.TurnOnAsync(["eu", "us", "asia"], default);
        });
        Assert.Equal((1, 2, 2), (await Tally("eu").GetAsync(), await Tally("asia").AddAsync(), await Tally("eu").GetAsync()));
    }

    [Fact]
    public async Task Activations_without_a_claim_end_when_the_settings_are_deleted()
    {
        await World.Orders.TurnOffAsync([], default);
        Assert.Equal((0, 1), (await Tally("eu").GetAsync(), await Tally("asia").AddAsync()));
        await World.Keyspace.DeleteAsync("app/global/{app}/settings");
        await World.UntilAsync(async () => await Tally("eu").GetAsync() == 1);
        await World.Orders.OpenAsync("eu", default);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_switch_keeps_the_last_writes_of_grains_that_call_others_first(bool turnsOn)
    {
        string[] homes = ["eu", "us", "asia", "eu", "us"];
        var chains = Enumerable.Range(0, 10).Select(chain => homes.Select((home, at) => $"{home}/{Key}-{chain}-{at}").ToArray()).ToArray();
        if (turnsOn)
        {
            await World.Orders.TurnOffAsync([], default);
        }

        await Task.WhenAll(chains.Select(keys => Tally("eu", keys[0]).CallAndAddWhenDeactivatedAsync(keys[1..])));
        await World.Orders.TurnOffAsync([], default);
        await World.Orders.TurnOnAsync(["eu"], default);

        var stored = await Task.WhenAll(chains.SelectMany(static keys => keys).Select(key => Tally("us", key).GetAsync()));
        Assert.Equal(50, stored.Count(static value => value == 1));
    }

    [Fact]
    public async Task A_switch_keeps_the_last_write_of_a_grain_that_calls_from_the_thread_pool()
    {
        await Tally("us").CallFromThreadPoolAndAddWhenDeactivatedAsync(Tally("us", $"asia/{Key}"));
        await World.Orders.TurnOffAsync(["tally"], default);
        await World.Orders.TurnOnAsync(["us"], default);
        Assert.Equal(1, await Tally("us").GetAsync());
    }

    [Fact]
    public async Task A_switch_lets_a_running_method_call_another_grain()
    {
        var call = Tally("us").AddToLaterAsync(Tally("us", $"asia/{Key}"), 2000);
        await UntilNotedAsync("waits");
        var switching = World.Orders.TurnOffAsync(["tally"], default);
        await World.UntilAsync(() => Service<LocalSilo>("us").View.Settings.Next is not null);
        World.Notes.GateOf(Key).SetResult();
        await switching;
        await World.Orders.TurnOnAsync(["us"], default);
        Assert.Equal(1, await call);
    }

    [Fact]
    public async Task A_switch_does_not_fail_the_calls_that_are_queued_at_a_grain()
    {
        await Tally("us").GetAsync();
        var calls = Enumerable.Range(0, 4).Select(_ => Tally("us").AddToLaterAsync(Tally("us", $"us/{Key}"), 300)).ToArray();
        await UntilNotedAsync("waits");
        var switching = World.Orders.TurnOffAsync(["tally"], default);
        await World.UntilAsync(() => Service<GlobalActivations>("us").Find(GrainId.Create("tally", Key)) is not { TakesCalls: true });
        World.Notes.GateOf(Key).SetResult();
        await switching;
        await World.Orders.TurnOnAsync(["us"], default);
        Assert.Equal([1, 2, 3, 4], (await Task.WhenAll(calls)).Order());
    }

    [Fact]
    public async Task A_migration_that_stays_on_its_silo_releases_the_claim()
    {
        await Tally("us").AddAsync();
        await Tally("us").MigrateAsync(World["us"].Address);
        await World.UntilAsync(async () => await OwnerAsync() is null);
        Assert.Equal(2, await Tally("asia").AddAsync());
    }

    [Fact]
    public async Task A_grain_keeps_its_memory_when_it_migrates_within_a_cluster_that_is_not_its_home()
    {
        // A silo sends such grains home after each change, so an attempt can be spoiled.
        var attempts = 0;
        await World.UntilAsync(async () =>
        {
            Assert.InRange(++attempts, 1, 10);
            var grain = Tally("eu", $"us/{Key}-{attempts}");
            var target = (GrainReference)grain;
            await Tally("eu").GoOnAsync();
            await Tally("eu").WaitAsync(default);
            World.Notes.GateOf(grain.GetPrimaryKeyString()).SetResult();
            var call = new RelayedCall { Target = target.GrainId, Interface = target.InterfaceType, Request = World.LastWait! };
            await Service<CallReceiver>("eu").ReceiveAsync(FrameKind.Call, call.Begin(TimeSpan.FromMinutes(1), default));

            var before = await grain.DescribeAsync();
            await grain.MigrateAsync(World["eu2"].Address);
            return await grain.DescribeAsync() == ("eu2", before.Memory);
        });
    }

    // Each call must succeed, and count once.
    private async Task UnderLoadAsync(string key, string[] callers, Func<Task> operate)
    {
        await Tally(callers[0], key).GetAsync();
        var (calls, operation) = (0, operate());
        await Task.WhenAll([operation, .. callers.Select(async caller =>
        {
            while (!operation.IsCompleted)
            {
                await Tally(caller, key).AddAsync();
                Interlocked.Increment(ref calls);
                await Task.Delay(10);
            }
        })]);
        Assert.Equal(calls, await Tally(callers[0], key).GetAsync());
    }
}
