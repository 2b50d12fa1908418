namespace MultiDc.OrleansStreams.Tests.Manual;

[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class StreamsPageTests(World world)
{
    [Fact]
    public async Task The_revenue_counts_each_order_once_when_the_outcome_of_its_write_is_unknown()
    {
        world.OnNextWrite("app/state/{revenue/ada}", WriteFault.RequestLost);

        await StreamsPage.PublishAsync(world["client"].GetRequiredService<IClusterClient>());
        await world.Grain<ICheckoutGrain>("client", "ada").OrderAsync(1000);

        var revenue = world.Grain<IRevenueGrain>("eu", "ada");
        await world.UntilAsync(async () => await revenue.GetTotalAsync() >= 1000);
        Assert.Equal(1042, await revenue.GetTotalAsync());
    }
}
