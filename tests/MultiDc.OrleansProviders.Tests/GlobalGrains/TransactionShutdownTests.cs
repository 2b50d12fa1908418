using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.OrleansProviders.Tests.SharedState;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class TransactionShutdownTests(World world) : StoppingSiloTests(world)
{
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
        Assert.False(Stopped!.IsCompleted, "The silo has not waited for the transaction.");
        var late = fromMoon.AddAsync(10);
        gate.SetResult();
        await Task.WhenAll(open, late, Stopped).WaitAsync(Patience);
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
        await Task.WhenAll(arrive(), added, Stopped!);
        Assert.Equal(1001, await purse.GetAsync());
    });

    [Fact]
    public Task An_open_transaction_commits_before_the_silo_with_its_directory_entry_leaves() =>
        WithPurseInSurvivorAsync(static silo => MakePatient(silo), async purse =>
        {
            var open = Service<ITransactionClient>("moon2").RunTransaction(TransactionOption.Create, async () =>
            {
                await purse.AddAsync(1);
                World.Notes.Add(Key, "has locked");
                await World.Notes.GateOf(Key).Task;
            });
            await UntilNotedAsync("has locked");
            await BeginStopAsync();
            World.Notes.GateOf(Key).SetResult();
            await Task.WhenAll(open, Stopped!);
        });

    [Fact]
    public Task A_commit_that_outlasts_the_silo_with_its_directory_entry_does_not_hold_its_grain() => WithPurseInSurvivorAsync(
        static silo => silo.Configure<TransactionalStateOptions>(static options => options.PrepareTimeout = Patience)
            .Configure<SiloMessagingOptions>(static options => options.ResponseTimeout = Patience),
        async purse =>
        {
            await Purse("asia", "asia").WakeAsync();
            var prepare = Delay("asia", $"app/state/{{purse/asia%2F{Key}}}");
            var open = Service<ITransactionClient>("moon2").RunTransaction(TransactionOption.Create, async () =>
            {
                await purse.AddAsync(1);
                await Purse("moon2", "asia").AddAsync(-1);
            });
            var arrive = await prepare;
            await UntilNotedAsync("commits");
            await BeginStopAsync();
            var failure = await Assert.ThrowsAnyAsync<Orleans.Transactions.OrleansTransactionException>(() => open);
            await arrive();
            Assert.IsType<GlobalGrainOutcomeUnknownException>(failure.InnerException);
        });

    // The purse is in moon2, and its directory entry is in moon.
    private Task WithPurseInSurvivorAsync(Action<ISiloBuilder> configure, Func<IPurseGrain, Task> test) => WithMoonAsync(async () =>
    {
        await World.StartAsync("moon2", configure: configure);
        try
        {
            await World.SettleAsync();
            await World.UntilAsync(() => Service<IClusterManifestProvider>("moon").Current.Silos.Count == 2);
            var key = Enumerable.Range(0, int.MaxValue).Select(number => $"{number}/{Key}").First(one =>
                World["moon"].Address.Equals(OrleansRuntime.FindDirectorySilo(World.ServicesOf("moon2"), GrainId.Create("purse", one))));
            await test(Service<IGrainFactory>("moon2").GetGrain<IPurseGrain>(key));
        }
        finally
        {
            await (Stopped ?? Task.CompletedTask);
            await World.StopAsync("moon2");
        }
    });
}
