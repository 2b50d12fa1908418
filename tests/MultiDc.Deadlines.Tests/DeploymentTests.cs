using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Configuration;

namespace MultiDc.Deadlines.Tests;

[Trait("Tier", "cluster")]
public sealed class DeploymentTests : IAsyncLifetime
{
    private readonly World world = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => world.DisposeAsync();

    [Fact]
    public async Task A_deadline_waits_for_a_silo_with_its_class_and_silos_without_handlers_do_not_scan()
    {
        await Task.WhenAll(world.StartAsync("eu", Without(typeof(PlainGrain))), world.StartAsync("us"));
        await world.SettleAsync();
        var grain = new TestGrain(world);
        await grain.WriteAsync("set", Deadline.After("expire", TimeSpan.FromHours(1)));
        await world.StopAsync("us");
        await world.SettleAsync();

        await Assert.ThrowsAsync<TimeoutException>(() => TestDeadlines.AdvanceAsync([world["eu"]], TimeSpan.FromHours(2), TimeSpan.Zero));
        await world.UntilAsync(() => world.Log.Of(6470).Any(static line => line.Contains("No running silo has a grain type 'plain'")));
        await world.StopAsync("eu");

        world.Reads.Clear();
        await world.StartAsync("eu", Without(typeof(PlainGrain), typeof(InterleavedGrain), typeof(OrderGrain)));
        await world.SettleAsync();
        await new TestGrain(world, "deaf").WriteAsync("item");
        Assert.DoesNotContain(world.Reads, static key => key.StartsWith("app/due/", StringComparison.Ordinal));

        await world.StartAsync("us");
        await world.AdvanceAsync(TimeSpan.FromHours(2));
        Assert.Contains(world.Reads, static key => key.StartsWith("app/due/", StringComparison.Ordinal));
        await world.SettleAsync();
        Assert.Equal("set expire", await grain.ReadAsync());
    }

    [Fact]
    public async Task A_silo_does_not_start_if_a_class_with_a_handler_is_not_global()
    {
        var refusal = await Assert.ThrowsAnyAsync<Exception>(() => FailedSilo.StartOrDisposeAsync(world.Build(
            "eu", static silo => silo.UseMultiDcGlobalGrains(static options => options.ClusterGrains.Add(typeof(PlainGrain))))));

        Assert.Contains($"{typeof(PlainGrain)} handles deadlines, but is not global", refusal.Message);
    }

    private static Action<ISiloBuilder> Without(params Type[] classes) =>
        silo => silo.Services.PostConfigure<GrainTypeOptions>(options => options.Classes.ExceptWith(classes));
}
