namespace MultiDc.OrleansProviders.Tests.GlobalGrains.Messaging;

/// <summary>
/// Only the caller's messaging options count, whichever silos its call passes. Each test runs on all routes at once. A grain that is not
/// global shows what Orleans itself does.
/// </summary>
[Trait("Tier", "cluster")]
public sealed class MessagingTests(MessagingWorld fixture) : IClassFixture<MessagingWorld>
{
    private const string NotGlobal = "not global";

    // Gives a cancellation that must not happen the time to arrive. Orleans looks for timeouts once a second.
    private static readonly TimeSpan HarmTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Haste = TimeSpan.FromSeconds(3);
    private static readonly string[] Owners = [NotGlobal, "us", "us2"];

    private Notes Notes => fixture.World.Notes;

    [Fact]
    public Task A_caller_gets_the_outcome_of_a_cancelled_method_if_it_waits_for_acknowledgement() => OnAllRoutesAsync(
        async (grain, key, hasOptions) =>
        {
            using var cancelling = new CancellationTokenSource();
            var call = grain.RunAsync(cancelling.Token);
            await UntilNotedAsync(key, "began");
            await cancelling.CancelAsync();
            await UntilNotedAsync(key, "cancelled");
            if (hasOptions)
            {
                Notes.GateOf(key).SetResult();
                Assert.Equal("stored", await call);
            }
            else
            {
                Assert.Equal(cancelling.Token, (await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call)).CancellationToken);
            }
        });

    [Fact]
    public Task A_timeout_cancels_the_method_only_if_the_caller_asks_for_that() => OnAllRoutesAsync(async (grain, key, hasOptions) =>
    {
        using var unused = new CancellationTokenSource();
        await Assert.ThrowsAsync<TimeoutException>(() => grain.RunInHasteAsync(unused.Token));
        await (hasOptions ? UntilNotedAsync(key, "cancelled") : Task.Delay(HarmTime));
        Assert.Equal((1, hasOptions ? 1 : 0), (Notes[key, "began"], Notes[key, "cancelled"]));
    });

    [Fact]
    public Task Neither_its_token_nor_its_timeout_ends_a_one_way_call() => OnAllRoutesAsync(async (grain, key, _) =>
    {
        using var cancelling = new CancellationTokenSource();
        await grain.RunOneWayAsync(cancelling.Token);
        await grain.RunOneWayAsync(default);
        await cancelling.CancelAsync();
        await Task.Delay(Haste + HarmTime);
        Assert.Equal(0, Notes[key, "cancelled"]);
        Notes.GateOf(key).SetResult();
        await UntilNotedAsync(key, "ended", times: 2);
        Assert.DoesNotContain(fixture.LogOf(6357), line => line.Contains(key));
    });

    [Fact]
    public Task A_token_that_has_fired_prevents_the_call() => OnAllRoutesAsync(async (grain, key, _) =>
    {
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => grain.RunAsync(new(canceled: true)));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => grain.RunOneWayAsync(new(canceled: true)));
        await grain.WakeAsync();
        Assert.Equal(0, Notes[key, "began"]);
    });

    private Task UntilNotedAsync(string key, string what, int times = 1) => fixture.World.UntilAsync(() => Notes[key, what] >= times);

    private async Task OnAllRoutesAsync(Func<IErrandGrain, string, bool, Task> test)
    {
        var routes = await Task.WhenAll(MessagingWorld.Callers.SelectMany(caller => Owners.Select(owner => PrepareAsync(caller, owner))));
        var failures = await Task.WhenAll(routes.Select(async route =>
        {
            var key = route.Grain.GetPrimaryKeyString();
            var failure = await Record.ExceptionAsync(() => test(route.Grain, key, MessagingWorld.HasOptions(route.Caller)));
            Notes.GateOf(key).TrySetResult();
            return failure is null ? null : $"From {route.Caller} to {route.Owner}: {failure.Message.Split('\n')[0]}";
        }));
        Assert.True(failures.All(static failure => failure is null), string.Join('\n', failures.OfType<string>()));
    }

    // The first call places the grain, and the second opens the links.
    private async Task<(string Caller, string Owner, IErrandGrain Grain)> PrepareAsync(string caller, string owner)
    {
        var id = GrainId.Create(owner == NotGlobal ? "errand.local" : "errand", $"free/{Guid.NewGuid():N}");
        await fixture.GrainsOf(owner == NotGlobal ? caller : owner).GetGrain<IErrandGrain>(id).WakeAsync();
        var grain = fixture.GrainsOf(caller).GetGrain<IErrandGrain>(id);
        await grain.WakeAsync();
        return (caller, owner, grain);
    }
}
