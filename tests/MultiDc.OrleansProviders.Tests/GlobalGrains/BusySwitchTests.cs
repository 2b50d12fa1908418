using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class BusySwitchTests(World world) : StoppingSiloTests(world)
{
    [Fact]
    public Task A_running_method_can_still_be_called_back() => WithMoonAsync(async () =>
    {
        var call = Tally("moon").WaitAndCallBackThroughAsync(Tally("moon", $"asia/{Key}"));
        await UntilNotedAsync("waits");
        await Tally("moon").InterleaveAsync();
        var switching = World.Orders.TurnOffAsync(["tally"], default);
        await World.UntilAsync(() => Service<LocalSilo>("moon").State.Switch is not null);
        await Task.Delay(HarmTime);
        World.Notes.GateOf(Key).SetResult();
        await switching;
        await World.Orders.TurnOnAsync(["moon"], default);
        Assert.Equal(1, await call);
    });

    [Fact]
    public async Task A_method_that_was_cut_off_is_reported_until_the_next_switch()
    {
        var limit = TimeSpan.FromSeconds(5);
        await World.StartAsync("moon", configure: silo => silo
            .Configure<GrainCollectionOptions>(options => options.DeactivationTimeout = limit)
            .Configure<SiloMessagingOptions>(options => options.ResponseTimeout = limit));
        try
        {
            await World.SettleAsync();
            var call = Record.ExceptionAsync(() => Tally("us", $"moon/{Key}").WaitAsync(default));
            await World.UntilAsync(() => World.Notes[$"moon/{Key}", "waits"] == 1);
            await World.Orders.TurnOffAsync(["tally"], default);
            var afterFirstSwitch = await WarningsAsync();
            await World.Orders.TurnOnAsync(["us"], default);
            Assert.NotNull(await call);
            Assert.Contains("'tally' did not finish", afterFirstSwitch);
            Assert.DoesNotContain("did not finish", await WarningsAsync());
        }
        finally
        {
            await World.StopAsync("moon");
        }
    }

    private async Task<string> WarningsAsync() => string.Join('\n', DeployedClasses.FindAllWarnings(await World.Orders.ReadAsync(default)));
}
