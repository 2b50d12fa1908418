using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Following;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Shared;
using Orleans.Configuration;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>Wires a silo as <c>UseMultiDcGlobalGrains</c> does, with models in the place of Orleans, the sockets and the store.</summary>
internal static class SiloServices
{
    private static readonly GlobalGrainMetrics GrainMetrics = new(new Meters());
    private static readonly ProviderMetrics ProviderMetrics = new(new Meters());

    public static IServiceProvider Build(GrainWorld world, ModelSilo silo)
    {
        var runtime = new ModelRuntime(world, silo);
        var links = new ModelLinks(world, silo);
        var place = new OwnershipOptions { Application = GrainWorld.Application };
        var options = new MultiDcGlobalGrainOptions
        {
            Time = silo.Clock,
            AvoidUnreachableSilos = world.Plan.MonitorsLinks(silo.Cluster.Number),
            TidyPeriod = TimeSpan.FromSeconds(8),
            Random = new(world.Random.Next(int.MaxValue)),
            NewId = () => new(world.Random.Next(int.MaxValue), 0, 0, BitConverter.GetBytes((long)world.NextNumber())),
            Home = world.Plan.Homes == Homes.None ? null : grain => HomeOf(world, silo, grain),
        };
        return new ServiceCollection()
            .AddSingleton(world).AddSingleton(silo).AddSingleton(typeof(ILogger<>), typeof(SiloLogger<>))
            .AddSingleton<TimeProvider>(silo.Clock).AddSingleton<IMultiDcClient>(silo.Store)
            .AddSingleton<IClusterMembershipService>(silo.Cluster).AddSingleton<IClusterManifestProvider>(runtime)
            .AddSingleton<ILocalSiloDetails>(runtime).AddSingleton<ISiloStatusOracle>(runtime)
            .AddSingleton<IClusterDelivery>(runtime).AddSingleton<IGlobalGrainRules>(runtime)
            .AddSingleton<IRelayLinks>(links).AddSingleton<IRelayListener>(links).AddSingleton<IReadCodec, ModelCodec>()
            .AddSingleton<INeighbors, ModelNeighbors>()
            .AddSingleton<MigrationProbe>(new MigrationProbe(static activation => ((ModelActivation)activation).IsMigrating))
            .AddSingleton<IGrainMemory, ModelMemory>().AddSingleton(new IdleTimeoutProbe(static _ => Timeout.InfiniteTimeSpan))
            .AddSingleton(new CacheScopeProbe(static (_, _) => CacheScope.AllCallers))

            // All that follows is the product's.
            .AddSingleton(place).AddSingleton(Options.Create(options)).AddSingleton(GrainMetrics).AddSingleton(ProviderMetrics)
            .AddSingleton(Options.Create(new SiloMessagingOptions { ResponseTimeout = world.Plan.CallTimeout }))
            .AddSingleton(Options.Create(new GrainCollectionOptions())).AddSingleton(Options.Create(new HostOptions()))
            .AddSingleton<DeactivationLimits>()
            .AddSingleton(new MultiDcStorageOptions { Application = GrainWorld.Application })
            .AddSingleton(new MultiDcLocks(silo.Store, silo.Clock, world.Random.NextFraction).WithoutGuards())
            .AddSingleton(provider => new ProviderConnection(provider, place))
            .AddSingleton(_ => new ApplicationRecords(silo.Get<ProviderConnection>().Keyspace, GrainWorld.Keys) { Time = silo.Clock })
            .AddSingleton<ProviderQueues>().AddSingleton<GlobalTypes>().AddSingleton<StateFence>()
            .AddSingleton<ApplicationWatch>().AddSingleton<SiloUpkeep>().AddSingleton<SiloWarnings>().AddSingleton<LinkMonitor>()
            .AddSingleton<LocalSilo>().AddSingleton<GlobalActivations>().AddSingleton<OwnerHints>().AddSingleton<Claims>()
            .AddSingleton<ActivationGuard>().AddSingleton<CallRouter>().AddSingleton<CallReceiver>()
            .AddSingleton<ReadCache>().AddSingleton<ReadPermits>().AddSingleton<GrainMover>().AddSingleton<SiloEviction>()
            .BuildServiceProvider();
    }

    // The first grain never has a home.
    private static string? HomeOf(GrainWorld world, ModelSilo silo, GrainId grain)
    {
        var number = Array.IndexOf(GrainWorld.Grains, grain);
        var shift = world.Plan.Homes == Homes.Disputed ? silo.Cluster.Number : 0;
        return number <= 0 ? null : world.Clusters[(number + shift) % world.Clusters.Length].Name;
    }

    internal sealed class Meters : IMeterFactory
    {
        public Meter Create(MeterOptions options) => new(options);

        public void Dispose()
        {
        }
    }

    private sealed class SiloLogger<T>(GrainWorld world, ModelSilo silo) : ILogger<T>
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => world.Log.IsHeard;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            world.Log.Tell($"LOG {silo} {formatter(state, exception)}");
    }
}
