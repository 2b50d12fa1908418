using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using MultiDc.OrleansProviders.Tests.Silos;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.Tests.SharedState;

/// <summary>Three clusters of one application, over MultiDc in memory. eu has a second silo, and twin has the ClusterId of eu.</summary>
public sealed class Clusters : IAsyncLifetime
{
    private readonly Dictionary<string, AppHost> silos = [];
    private readonly ConcurrentDictionary<(string Cluster, string Grain), Func<WriteFault?>> faults = new();

    public Clusters() => Store = new(StoreTime);

    public FakeTimeProvider StoreTime { get; } = new();

    /// <summary>The clock of the storages. While it stands still, they notice nothing of a pause.</summary>
    public FakeTimeProvider SiloTime { get; } = new();

    public InMemoryMultiDc Store { get; }

    public MultiDcKeyspace Keyspace => Store.Client.Keyspace("default");

    /// <summary>Filters for the calls that grains receive, by the grain's key. They run before the storage's filter.</summary>
    public ConcurrentDictionary<string, Func<IIncomingGrainCallContext, Task>> Filters { get; } = new();

    internal AppHost this[string silo] => silos[silo];

    /// <summary>Gives faults to a cluster's writes for a grain. They count from 0.</summary>
    public void OnWrite(string cluster, string grain, Func<int, WriteFault?> fault)
    {
        var number = -1;
        faults[(cluster, grain)] = () => fault(Interlocked.Increment(ref number));
    }

    public async Task InitializeAsync()
    {
        silos["eu"] = await StartAsync("eu", "eu");
        silos["eu2"] = await StartAsync("eu", "eu");
        silos["us"] = await StartAsync("us", "us");
        silos["twin"] = await StartAsync("twin", "eu");
    }

    public async Task DisposeAsync()
    {
        await Task.WhenAll(silos.Values.Select(static silo => silo.DisposeAsync().AsTask()));
        Store.Dispose();
    }

    private Task<AppHost> StartAsync(string cluster, string clusterId) => AppHost.StartAsync(builder => builder.UseOrleans(silo =>
    {
        silo.Services.AddSingleton(Store.CreateClient(new()
        {
            OnWrite = (_, write) => faults
                .FirstOrDefault(one => one.Key.Cluster == cluster && Encoding.UTF8.GetString(write.Key.Span).Contains(one.Key.Grain))
                .Value?.Invoke(),
        }));
        silo.Configure<ClusterOptions>(options => options.ClusterId = clusterId).WithClusterGrains()
            .AddIncomingGrainCallFilter(call => Filters.TryGetValue($"{call.TargetId.Key}", out var filter) ? filter(call) : call.Invoke())
            .UseMultiDcClustering(options => options.Application = cluster)
            .AddMultiDcGrainStorageAsDefault(options => (options.Application, options.Time) = ("bank", SiloTime))
            .AddMultiDcGrainStorage("merging", static options => (options.Application, options.MergeJournals) = ("merging", true))
            .AddLogStorageBasedLogConsistencyProvider("LogStorage")
            .UseTransactions()
            .Configure<TransactionalStateOptions>(static options =>
            {
                options.RemoteTransactionPingFrequency = options.ConfirmationRetryDelay = TimeSpan.FromMilliseconds(300);
                options.LockTimeout = options.LockAcquireTimeout = options.PrepareTimeout = TimeSpan.FromMinutes(1);
            });
    }));
}

[CollectionDefinition(nameof(Clusters))]
public sealed class SharingClusters : ICollectionFixture<Clusters>;
