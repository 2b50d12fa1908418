using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansStreams.Hosting;
using MultiDc.Ring;

namespace MultiDc.OrleansStreams.Tests.Clusters;

[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class RestoreWarningTests(World world)
{
    [Fact]
    public async Task A_silo_checks_once_for_all_providers_and_a_development_silo_stays_quiet()
    {
        await Assert.Single(world["eu"].GetServices<ILifecycleParticipant<ISiloLifecycle>>().OfType<RestoreWarning>()).Check;

        Assert.Empty(world.Log.Of(6720));
    }

    [Theory]
    [InlineData(2, false, 3, 1)]
    [InlineData(2, true, 3, 0)]
    [InlineData(1, false, 3, 0)]
    [InlineData(2, false, 1, 0)]
    public async Task A_silo_warns_of_several_shards_without_transactions(int shards, bool transactions, int silos, int warnings)
    {
        using var store = new InMemoryMultiDc(shardCount: shards, transactions: transactions);
        using var log = new LogLines();
        await using var services = new ServiceCollection()
            .AddKeyedSingleton<IMultiDcClient>("production", new ClientOfSilos(store.Client, silos)).BuildServiceProvider();
        using var warning = new RestoreWarning(
            services, new OwnershipOptions { ServiceKey = "production" }, world["eu"].GetRequiredService<ILocalSiloDetails>(),
            TimeProvider.System, log.For<RestoreWarning>());
        var lifecycle = new SiloLifecycleSubject(log.For<SiloLifecycleSubject>());
        warning.Participate(lifecycle);

        await lifecycle.OnStart();
        await warning.Check;

        Assert.Empty(log.Of(6721));
        Assert.Equal(warnings, log.Of(6720).Length);
    }

    private sealed class ClientOfSilos(IMultiDcClient inner, int silos) : DelegatingMultiDcClient(inner)
    {
        public override async Task<RingSnapshot?> GetRingAsync(CancellationToken cancellationToken = default)
        {
            var ring = (await Inner.GetRingAsync(cancellationToken))!;
            return ring with { Members = [.. ring.Members.Take(silos)] };
        }

        protected override IMultiDcClient Wrap(IMultiDcClient inner) => new ClientOfSilos(inner, silos);
    }
}
