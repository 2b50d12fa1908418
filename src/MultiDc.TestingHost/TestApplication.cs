using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.OrleansProviders.Deadlines.Runtime;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.TestingHost.Cluster;

namespace MultiDc.TestingHost;

/// <summary>
/// An application with global grains. It has an Orleans cluster of one silo in each datacenter that is no witness, whose ClusterId is the
/// datacenter's name. The test cluster kills, restarts, cuts and disposes of these with their datacenters.
/// </summary>
public sealed class TestApplication
{
    private readonly Dictionary<string, ApplicationSilo> silos;
    private readonly Func<ApplicationOrders> orders;
    private readonly Func<IMultiDcClient> observer;

    internal TestApplication(MultiDcTestCluster cluster, string name, Action<ISiloBuilder>? configure, Func<IMultiDcClient> observer)
    {
        var deadlines = new DeadlineClock(TimeProvider.System);
        silos = cluster.Options.Datacenters.Except(cluster.Options.Witnesses).ToDictionary(
            static datacenter => datacenter, datacenter => new ApplicationSilo(cluster, name, datacenter, deadlines, configure));
        this.observer = observer;
        orders = () => new(observer().Keyspace(silos.Values.First().Keyspace), name);
    }

    internal IEnumerable<ApplicationSilo> Silos => silos.Values;

    /// <summary>The services of a datacenter's silo. A restart replaces them.</summary>
    /// <exception cref="InvalidOperationException">The datacenter is down.</exception>
    public IServiceProvider ServicesIn(string datacenter) => silos.TryGetValue(datacenter, out var silo) ? silo.Services
        : throw new ArgumentException($"it runs in {string.Join(", ", silos.Keys)}, not in '{datacenter}'", nameof(datacenter));

    /// <summary>Calls grains from a datacenter's cluster.</summary>
    public IGrainFactory GrainsIn(string datacenter) => ServicesIn(datacenter).GetRequiredService<IGrainFactory>();

    /// <summary>The datacenter that owns a global grain. Null if none does.</summary>
    public async Task<string?> LocateAsync(IAddressable grain) =>
        (await orders().LocateAsync(grain.GetGrainId(), CancellationToken.None))?.Cluster;

    /// <inheritdoc cref="TestStreams.WaitForDeliveryAsync"/>
    public Task WaitForStreamsAsync(bool ignoreAbsent = false, TimeSpan? timeout = null) =>
        TestStreams.WaitAsync(Silos.FirstOrDefault(static silo => silo.IsUp)?.Services, observer(), ignoreAbsent, timeout);

    /// <summary>
    /// Advances the clock of deadlines in all datacenters, and waits until all that are then due have run. Other clocks do not change.
    /// </summary>
    /// <param name="by">How far to advance. Zero only waits.</param>
    /// <param name="timeout">Default: 2 minutes.</param>
    /// <exception cref="TimeoutException">A deadline is still due, perhaps because its handler throws. The message names it.</exception>
    public Task AdvanceDeadlinesAsync(TimeSpan by, TimeSpan? timeout = null) => TestDeadlines.AdvanceAsync(
        [.. Silos.Where(static silo => silo.IsUp).Select(static silo => silo.Services)], observer(), by, timeout);

    /// <summary>Deactivates the global grains of a datacenter, and keeps new ones away until <see cref="OpenAsync"/>.</summary>
    public async Task DrainAsync(string datacenter)
    {
        using var patience = new CancellationTokenSource(MultiDcTestCluster.Patience);
        await orders().DrainAsync(datacenter, patience.Token);
    }

    /// <summary>Ends a drain.</summary>
    public async Task OpenAsync(string datacenter)
    {
        using var patience = new CancellationTokenSource(MultiDcTestCluster.Patience);
        await orders().OpenAsync(datacenter, patience.Token);
    }
}
