using MultiDc.OrleansProviders.Tests.SharedState;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>Gives each test a key of its own, and a world in which all silos know each other.</summary>
public abstract class WorldTests(World world) : IAsyncLifetime
{
    protected World World => world;

    protected string Key { get; } = $"k{Guid.NewGuid():N}";

    protected string ClaimKey => $"app/owners/{{tally/{Key}}}";

    protected string StateKey => $"app/state/{{tally/{Key}}}/tally";

    public Task InitializeAsync() => world.SettleAsync();

    public Task DisposeAsync() => Task.FromResult(world.Unreachable = null);

    protected T Service<T>(string caller)
        where T : notnull => world.ServicesOf(caller).GetRequiredService<T>();

    protected ITallyGrain Tally(string caller, string? key = null) => Service<IGrainFactory>(caller).GetGrain<ITallyGrain>(key ?? Key);

    protected IPurseGrain Purse(string caller, string home) => Service<IGrainFactory>(caller).GetGrain<IPurseGrain>($"{home}/{Key}");

    protected Task TransferAsync(string caller, string from, string to, int amount) =>
        Service<ITransactionClient>(caller).RunTransaction(TransactionOption.Create, async () =>
        {
            await Purse(caller, to).AddAsync(amount);
            await Purse(caller, from).AddAsync(-amount);
        });

    protected Task UntilNotedAsync(string what, int times = 1) => world.UntilAsync(() => world.Notes[Key, what] >= times);

    protected async Task<string?> OwnerAsync(string? key = null) =>
        (await world.Orders.LocateAsync(GrainId.Create("tally", key ?? Key), default))?.Cluster;

    protected async Task SleepAsync(string caller)
    {
        await Tally(caller).SleepAsync();
        await world.UntilAsync(async () => await OwnerAsync() is null);
    }

    /// <summary>Keeps the silo's next write of a key on its way. The result lets it arrive.</summary>
    protected Task<Func<Task>> Delay(string silo, string key, bool answersUnknown = false)
    {
        var held = new TaskCompletionSource<Func<Task>>(TaskCreationOptions.RunContinuationsAsynchronously);
        world.OnNextWrite(silo, key, WriteFault.Custom(send =>
        {
            var answer = new TaskCompletionSource<WriteResult>(TaskCreationOptions.RunContinuationsAsynchronously);
            held.SetResult(async () => answer.SetResult(await send()));
            return answersUnknown ? Task.FromResult<WriteResult>(new Unknown("no answer")) : answer.Task;
        }));
        return held.Task.WaitAsync(TimeSpan.FromMinutes(1));
    }
}
