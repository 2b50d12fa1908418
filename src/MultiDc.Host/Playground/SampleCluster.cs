using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.CommandLine;
using MultiDc.OrleansProviders.Applications;
using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.Server.Hosting;
using MultiDc.Trials.Launching;
using Orleans.Configuration;

namespace MultiDc.Host.Playground;

/// <summary>
/// One datacenter's cluster of the sample application. Its only silo runs in the datacenter's process, so the two die and return together.
/// </summary>
/// <param name="folder">The datacenter's folder, which has the configuration of its clients.</param>
/// <param name="surroundings">Gets the log, and is told when this silo has started, because that shrinks the thread pool.</param>
internal sealed class SampleCluster(string folder, Surroundings surroundings)
{
    // A user's application with the same name would join these clusters.
    public static readonly ApplicationLayout Layout = ApplicationLayout.Of("playground-sample", null, null);

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RestartPause = TimeSpan.FromSeconds(5);

    /// <summary>Orleans would otherwise deploy the sample grains to every silo of this program.</summary>
    public static void ExcludeFrom(ISiloBuilder silo) => silo.Services.PostConfigure<GrainTypeOptions>(static types =>
    {
        types.Classes.ExceptWith([typeof(SampleGrain), typeof(SampleOrderGrain)]);
        types.Interfaces.ExceptWith([typeof(ISampleGrain), typeof(ISampleOrderGrain)]);
    });

    /// <summary>Runs the cluster in the background. Its failures are logged, and never stop the datacenter.</summary>
    /// <remarks>Building a host takes about a second, for which it must not occupy a thread of the pool.</remarks>
    public void Start(CancellationToken stop) =>
        Task.Factory.StartNew(() => KeepRunningAsync(stop), stop, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap().Ignore();

    private static string ClusterOf(string? datacenter) => $"{Layout.Name}-{datacenter}";

    private async Task KeepRunningAsync(CancellationToken stop)
    {
        while (true)
        {
            try
            {
                await RunAsync(stop);
            }
            catch (Exception exception) when (!stop.IsCancellationRequested)
            {
                await surroundings.Error.WriteLineAsync($"multidc: the sample application has failed, and restarts: {exception.Message}");
            }

            await Task.Delay(RestartPause, surroundings.Time, stop);
        }
    }

    private async Task RunAsync(CancellationToken stop)
    {
        using var timer = new PeriodicTimer(Period, surroundings.Time);
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddJsonFile(Path.Combine(folder, "client.json"));
        builder.Configuration["MultiDc:Application"] = Layout.Name;
        var cluster = ClusterOf(builder.Configuration["MultiDc:Datacenter"]);
        builder.AddMultiDcClient();
        builder.UseOrleans(silo => Configure(silo, cluster));
        var host = builder.Build();
        await using var disposing = (IAsyncDisposable)host;

        // The playground creates this keyspace last, when all datacenters have started.
        var client = host.Services.GetRequiredService<IMultiDcClient>();
        while ((await client.GetRingAsync(stop))?.TryGetKeyspace(Layout.MembershipKeyspace, out _) != true)
        {
            await timer.WaitForNextTickAsync(stop);
        }

        // The killed predecessor had another port, so Orleans would wait for it instead of replacing it.
        await host.Services.GetRequiredService<IMembershipTable>().DeleteMembershipTableEntriesAsync(cluster, stop);
        await FailedSilo.StartOrDisposeAsync(host, stop);
        surroundings.HasStarted();
        var grains = host.Services.GetRequiredService<IGrainFactory>();
        var hasOrders = false;
        while (await timer.WaitForNextTickAsync(stop))
        {
            try
            {
                await grains.GetGrain<ISampleGrain>("visits").IncrementAsync();
                if (!hasOrders)
                {
                    await grains.GetGrain<ISampleOrderGrain>(41).PlaceAsync("Ada", 7.80m);
                    await grains.GetGrain<ISampleOrderGrain>(42).PlaceAsync("Grace", 46.50m);
                    hasOrders = true;
                }
            }
            catch (Exception exception)
            {
                await surroundings.Error.WriteLineAsync($"multidc: a call to a sample grain has failed: {exception.Message}");
            }
        }
    }

    private static void Configure(ISiloBuilder silo, string cluster)
    {
        silo.Configure<ClusterOptions>(options =>
        {
            options.ClusterId = cluster;
            options.ServiceId = Layout.Name;
        });
        silo.ConfigureEndpoints(IPAddress.Loopback, LoopbackPorts.Find(1)[0], gatewayPort: 0);
        silo.UseMultiDcClustering(static options => options.Keyspace = Layout.MembershipKeyspace);
        silo.AddMultiDcGrainStorageAsDefault(static options => options.Keyspace = Layout.Keyspace);
        silo.AddMultiDcGrainIndex(SampleOrderGrain.ByCustomer);
        silo.UseMultiDcGlobalGrains(static options =>
        {
            // The other classes in this program do not belong to the sample.
            options.AllApplicationGrains = false;
            options.Home = static _ => ClusterOf(PlaygroundPorts.Datacenters[0]);
        });

        // Orleans finds the grains of MultiDc's own silo in this program too, but they need that silo's services.
        silo.Services.PostConfigure<GrainTypeOptions>(
            static types => types.Classes.RemoveWhere(static type => type.Assembly == typeof(MultiDcOptions).Assembly));
    }
}
