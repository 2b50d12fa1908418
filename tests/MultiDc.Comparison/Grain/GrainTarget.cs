using System.Net;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Comparison.Postgres;
using MultiDc.Comparison.Processes;
using MultiDc.Comparison.Servers.Grain;
using MultiDc.Trials.Bench;
using Orleans.Configuration;
using Orleans.Runtime;

namespace MultiDc.Comparison.Grain;

/// <summary>An Orleans grain for each key, through one Orleans client that all logical clients share.</summary>
internal sealed class GrainTarget : IBenchTarget, IAsyncDisposable
{
    private readonly IHost host;
    private readonly IClusterClient client;
    private readonly PostgresServer? database;
    private readonly TimeSpan timeout;

    private GrainTarget(IHost host, PostgresServer? database, TimeSpan timeout)
    {
        (this.host, this.database, this.timeout) = (host, database, timeout);
        client = host.Services.GetRequiredService<IClusterClient>();
    }

    public string Name => "grain";

    /// <summary>The processes of a store other than PostgreSQL, on this machine.</summary>
    public IReadOnlyList<int> StoreProcesses { get; set; } = [];

    /// <summary>The store's servers if it is Redis. They also report their flushes. This target disposes of them.</summary>
    public IReadOnlyList<RedisServer> RedisServers { get; set; } = [];

    /// <summary>A connection to the store if it is MultiDc, whose silos also report their flushes. This target disposes of it.</summary>
    public IMultiDcConnection? MultiDcStore { get; set; }

    /// <summary>True if each get activates its grain, which reads the store.</summary>
    public bool GetsActivate { get; set; }

    /// <summary>Connects.</summary>
    /// <param name="gateways">Those of all silos.</param>
    /// <param name="database">Where the silos keep the grains' state. Null: in another store.</param>
    /// <param name="timeout">When an operation is given up.</param>
    /// <param name="cancellationToken">The user gave up.</param>
    public static async Task<GrainTarget> ConnectAsync(IReadOnlyList<IPEndPoint> gateways, PostgresServer? database, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (database is not null)
        {
            await database.RequireDurableAsync(synchronousStandbys: 0, cancellationToken).ConfigureAwait(false);
        }

        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleansClient(orleans =>
        {
            orleans.Configure<ClusterOptions>(static cluster => (cluster.ClusterId, cluster.ServiceId) = (GrainSilo.Cluster, GrainSilo.Cluster));
            orleans.UseStaticClustering([.. gateways]);
            orleans.Configure<ClientMessagingOptions>(messaging => messaging.ResponseTimeout = timeout);
        });
        var host = builder.Build();
        await host.StartAsync(cancellationToken).ConfigureAwait(false);
        return new(host, database, timeout);
    }

    public async ValueTask<OperationOutcome> PutAsync(int number, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken)
    {
        await GrainOf(key).PutAsync(value.ToArray()).WaitAsync(timeout, cancellationToken).ConfigureAwait(false);
        return OperationOutcome.Done;
    }

    public async ValueTask<OperationOutcome> GetAsync(int number, ReadOnlyMemory<byte> key, CancellationToken cancellationToken) =>
        await (GetsActivate ? GrainOf(key).GetAndLeaveAsync() : GrainOf(key).GetAsync())
            .WaitAsync(timeout, cancellationToken).ConfigureAwait(false) is null ? OperationOutcome.Absent : OperationOutcome.Done;

    public ValueTask<OperationOutcome> ScanAsync(int number, ReadOnlyMemory<byte> after, int limit, CancellationToken cancellationToken) =>
        throw new NotSupportedException("grains are in no order");

    public async ValueTask<OperationOutcome> PingAsync(int number, CancellationToken cancellationToken)
    {
        await client.GetGrain<IEntryGrain>($"ping-{number}").PingAsync().WaitAsync(timeout, cancellationToken).ConfigureAwait(false);
        return OperationOutcome.Done;
    }

    public async Task<IReadOnlyList<ServerUsage>> GetUsageAsync(CancellationToken cancellationToken)
    {
        var silos = await client.GetGrain<IManagementGrain>(0)
            .SendControlCommandToProvider<SiloUseTeller>(SiloUseTeller.Name, command: 0, arg: null, cancellationToken)
            .ConfigureAwait(false);
        var store = await GetStoreUsageAsync(cancellationToken).ConfigureAwait(false);
        return
        [
            // Silos flush nothing themselves, and the database has no managed heap.
            .. silos.Cast<SiloUse>().Select(static silo => new ServerUsage($"silo {silo.ProcessId}", silo.ProcessorTime, silo.AllocatedBytes, DiskBytes: null, Flushes: 0)),
            .. store,
        ];
    }

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync().ConfigureAwait(false);
        host.Dispose();
        if (database is not null)
        {
            await database.DisposeAsync().ConfigureAwait(false);
        }

        if (MultiDcStore is not null)
        {
            await MultiDcStore.DisposeAsync().ConfigureAwait(false);
        }

        foreach (var server in RedisServers)
        {
            await server.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task<IReadOnlyList<ServerUsage>> GetStoreUsageAsync(CancellationToken cancellationToken)
    {
        if (database is not null)
        {
            return [await database.GetUsageAsync(cancellationToken).ConfigureAwait(false) with { AllocatedBytes = 0 }];
        }

        if (MultiDcStore is { } store)
        {
            return await new MultiDcTarget(store, store.Links, "default", timeout).GetUsageAsync(cancellationToken).ConfigureAwait(false);
        }

        if (RedisServers.Count > 0)
        {
            return await Task.WhenAll(RedisServers.Select(static server => server.GetUsageAsync())).ConfigureAwait(false);
        }

        return [.. StoreProcesses.Select(static id =>
            new ServerUsage($"store {id}", ServerProcess.ReadProcessorTime(id), null, null, null))];
    }

    private IEntryGrain GrainOf(ReadOnlyMemory<byte> key) => client.GetGrain<IEntryGrain>(Encoding.ASCII.GetString(key.Span));
}
