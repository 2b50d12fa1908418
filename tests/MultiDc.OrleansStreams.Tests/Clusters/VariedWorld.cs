namespace MultiDc.OrleansStreams.Tests.Clusters;

/// <summary>A world with providers for other options. Its tests may also add silos and give orders, if they undo that.</summary>
public sealed class VariedWorld : World
{
    public override void ConfigureSilo(ISiloBuilder silo)
    {
        base.ConfigureSilo(silo);
        silo.AddMultiDcStreams("strict", static options =>
        {
            options.MaxBacklogBytes = 10_000;
            options.Retention = options.PoisonTimeout = options.AbsenceTimeout = TimeSpan.Zero;

            // Otherwise the periodic scan would hide a missing wake-up.
            options.ScanPeriod = TimeSpan.FromHours(1);
        });
        silo.AddMultiDcStreams("measured", static options =>
        {
            options.ParkPoisonEvents = true;
            options.PoisonTimeout = TimeSpan.Zero;
        });
        silo.AddMultiDcStreams("expiring", static options => options.ClientTimeout = TimeSpan.FromMilliseconds(200));
        foreach (var index in IndexedWriter.Indexes)
        {
            silo.AddMultiDcGrainIndex(index);
        }
    }

    // The client renews its subscriptions less often than the silos require.
    public override void ConfigureClient(IClientBuilder client) => client.AddMultiDcStreams("expiring").Services
        .Configure<MultiDcStreamOptions>("expiring", static options => options.ClientTimeout = TimeSpan.FromSeconds(8));
}

[CollectionDefinition(nameof(VariedWorld))]
public sealed class SharingVariedWorld : ICollectionFixture<VariedWorld>;
