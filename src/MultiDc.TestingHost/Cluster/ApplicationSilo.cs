using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders.Deadlines.Runtime;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.TestingHost.InMemory;
using Orleans.Configuration;

namespace MultiDc.TestingHost.Cluster;

/// <summary>One cluster of a <see cref="TestApplication"/>. It reaches MultiDc through its datacenter's client, so cuts apply.</summary>
internal sealed class ApplicationSilo(
    MultiDcTestCluster cluster, string application, string datacenter, DeadlineClock deadlines, Action<ISiloBuilder>? configure)
{
    private IHost? host;
    private ClientFaults power = new();

    public string Datacenter => datacenter;

    public bool IsUp => host is not null;

    public string Keyspace { get; private set; } = "default";

    public IServiceProvider Services => host?.Services ?? throw new InvalidOperationException($"{datacenter} is down");

    public async Task StartAsync()
    {
        if (host is not null)
        {
            return;
        }

        var faults = power = new();
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration["MultiDc:Application"] = application;
        cluster.Log.AddTo(builder.Logging, $"{application}-{datacenter}");
        builder.Services.AddSingleton<IMultiDcClient>(new FaultyClient((MultiDcClient)cluster.ClientIn(datacenter), faults));
        builder.UseOrleans(silo =>
        {
            silo.UseLocalhostClustering(cluster.AllocatePorts(1).Silo, 0, null, application, datacenter)
                .Configure<GrainDirectoryOptions>(static directory => directory.CacheSize = 8_000)
                .AddMultiDcGrainStorageAsDefault()
                .UseMultiDcGlobalGrains(options =>
                {
                    options.Reaches = other => !faults.IsUnavailable && !cluster.Network.IsCut(new(datacenter), new(other));
                    options.CheckCachedReads = true;
                });
            silo.Services.AddSingleton(deadlines);
            configure?.Invoke(silo);
        });
        var starting = host = builder.Build();
        try
        {
            await Task.Run(() => starting.StartAsync());
        }
        catch
        {
            host = null;
            await FailedSilo.DisposeAsync(starting);
            throw;
        }

        Keyspace = Services.GetRequiredService<OwnershipOptions>().Keyspace;
    }

    public Task WaitForLeaseAsync() => cluster.WaitAsync(
        $"{application} has a lease in {datacenter}", () => Task.FromResult(Services.GetRequiredService<LocalSilo>()),
        static silo => silo.Lease is not null, static silo => silo.State.DescribeLackOfLease());

    public Task RefreshAsync() => Services.GetRequiredService<ApplicationWatch>().RefreshAsync(CancellationToken.None);

    /// <summary>It loses MultiDc and its links before the first await. So it releases nothing, and its lease runs out.</summary>
    public async Task KillAsync()
    {
        if (Interlocked.Exchange(ref host, null) is not { } killed)
        {
            return;
        }

        power.IsUnavailable = true;
        try
        {
            killed.Services.GetRequiredService<RelayListener>().Dispose();
            killed.Services.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value.MaxJoinAttemptTime = TimeSpan.FromTicks(1);
            await killed.StopAsync(new CancellationToken(canceled: true));
        }
        catch (Exception exception)
        {
            cluster.Log.Add($"{application}-{datacenter} after its crash: {exception.Message}");
        }

        await ((IAsyncDisposable)killed).DisposeAsync();
    }
}
