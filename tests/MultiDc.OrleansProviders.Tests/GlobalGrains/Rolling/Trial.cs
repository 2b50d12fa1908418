using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using MultiDc.Client.Locks;
using MultiDc.OrleansProviders.Tests.SharedState;
using MultiDc.OrleansProviders.Tests.Silos;
using Orleans.Configuration;
using StackExchange.Redis;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains.Rolling;

internal sealed record TrialResult(
    int Calls, int FailedCalls, int Transactions, int FailedTransactions, TimeSpan LongestHold, long Ticks, long LostTicks);

/// <summary>
/// Replaces each silo of two clusters under load, with Orleans' default messaging settings. Without global grains, the clusters are two
/// separate applications with their reminders in Redis. Membership and grain state are always in MultiDc in memory. A silo keeps its
/// gateway's port, as it does on its own machine.
/// </summary>
internal sealed class Trial(bool isGlobal, int redisPort, Action<string> log) : IAsyncDisposable
{
    private static readonly string[] Clusters = ["eu", "us"];
    private static readonly string[] Silos = ["eu1", "us1", "eu2", "us2"];
    private static readonly TimeSpan StepPause = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan WriteLatency = TimeSpan.FromMilliseconds(20);

    private readonly string application = $"app{Guid.NewGuid():N}";
    private readonly InMemoryMultiDc store = new();
    private readonly Executions executions = new();
    private readonly Load load = new(log);
    private readonly Dictionary<string, AppHost> silos = [];
    private readonly Dictionary<string, IHost> clients = [];
    private readonly Dictionary<string, (CancellationTokenSource Stop, Task Running)> callers = [];
    private readonly Dictionary<string, int> gatewayPorts = Silos.ToDictionary(static name => name, static _ => AppHost.FreePort());

    /// <summary>The order in which the silos are replaced.</summary>
    public string[] Order { get; init; } = Silos;

    private IEnumerable<IRollingGrain> Counters => Clusters.SelectMany(cluster => Enumerable.Range(0, Load.CountersPerCluster)
        .Select(number => ServicesOf(cluster).GetRequiredService<IGrainFactory>().GetGrain<IRollingGrain>($"{cluster}-{number}")));

    public async Task<TrialResult> RunAsync()
    {
        await StartAsync();
        var firstTicks = await NextTicksAsync();
        foreach (var name in Order)
        {
            await StopLoadAsync(name);
            log($"{name} stops");
            await silos[name].StopAsync();
            await silos[name].DisposeAsync();
            log($"{name} has stopped");
            silos[name] = await StartSiloAsync(name);
            StartLoad(name);
            await Task.Delay(StepPause);
        }

        await Task.WhenAll(callers.Keys.Select(StopLoadAsync));
        var lastTicks = await NextTicksAsync();
        await CheckSafetyAsync();
        var due = lastTicks.Sum(last => last.Value - firstTicks[last.Key]);
        var fired = executions.Ticks.Distinct().Count(tick => tick.Number > firstTicks[tick.Grain] && tick.Number <= lastTicks[tick.Grain]);
        return new(
            load.Calls.Count, load.Calls.Count(static isGood => !isGood), load.Transactions.Count,
            load.Transactions.Count(static isGood => !isGood), load.Holds.Max(), due, due - fired);
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(callers.Keys.Select(StopLoadAsync));
        foreach (var client in clients.Values)
        {
            await client.StopAsync();
            client.Dispose();
        }

        await Task.WhenAll(silos.Values.Select(static silo => silo.DisposeAsync().AsTask()));
        store.Dispose();
    }

    private static string ClusterOf(string caller) => caller[..2];

    // A client has the name of its cluster.
    private IServiceProvider ServicesOf(string caller) => silos.GetValueOrDefault(caller)?.Services ?? clients[caller].Services;

    private async Task StartAsync()
    {
        foreach (var name in Silos)
        {
            silos[name] = await StartSiloAsync(name);
        }

        foreach (var cluster in Clusters)
        {
            clients[cluster] = BuildClient(cluster);
            await clients[cluster].StartAsync();
        }

        await Task.WhenAll(Counters.Select(static counter => counter.RemindAsync()));
        foreach (var caller in Silos.Concat(Clusters))
        {
            // A purse is placed at its first caller. Transfers must span silos and, if they can, clusters.
            var other = Silos.First(silo => silo != caller && (ClusterOf(silo) != ClusterOf(caller)) == isGlobal);
            await Load.PurseOf(ServicesOf(other), caller, 1).GetAsync();
            StartLoad(caller);
        }
    }

    private void StartLoad(string caller)
    {
        var stop = new CancellationTokenSource();
        var services = ServicesOf(caller);
        callers[caller] = (stop, Task.Run(() => load.RunAsync(caller, services, isGlobal ? Clusters : [ClusterOf(caller)], stop.Token)));
    }

    private Task StopLoadAsync(string caller) => Task.WhenAll(callers[caller].Stop.CancelAsync(), callers[caller].Running);

    /// <summary>Waits until each reminder has ticked again, and returns the numbers of those ticks.</summary>
    private async Task<Dictionary<string, long>> NextTicksAsync()
    {
        var fresh = executions.Ticks.Skip(executions.Ticks.Count).DistinctBy(static tick => tick.Grain);
        await Given.UntilAsync(() => fresh.Count() == Clusters.Length * Load.CountersPerCluster, () => $"{fresh.Count()} reminders tick");
        return fresh.ToDictionary();
    }

    private async Task CheckSafetyAsync()
    {
        Assert.Distinct(executions.Calls);
        var stored = await Task.WhenAll(Counters.Select(static counter => counter.GetAsync()));
        Assert.InRange(stored.Sum(), load.Calls.Count(static isGood => isGood), executions.Calls.Count);
        foreach (var caller in callers.Keys)
        {
            var services = ServicesOf(caller);
            Assert.Equal(2000, await Load.PurseOf(services, caller, 0).GetAsync() + await Load.PurseOf(services, caller, 1).GetAsync());
        }
    }

    private Task<AppHost> StartSiloAsync(string name) => AppHost.StartAsync(builder => builder.UseOrleans(silo =>
    {
        Configure(builder, ClusterOf(name));
        World.KeepClasses(silo, typeof(RollingGrain), typeof(PurseGrain));
        silo.UseMultiDcClustering().AddMultiDcGrainStorageAsDefault().UseTransactions();
        silo.Services.PostConfigure<EndpointOptions>(options => options.GatewayPort = gatewayPorts[name]);
        silo.Services.PostConfigure<ReminderOptions>(
            static options => options.RefreshReminderListPeriod = new ReminderOptions().RefreshReminderListPeriod);
        if (isGlobal)
        {
            // A busy machine must not end a lease.
            silo.UseMultiDcReminderService().UseMultiDcGlobalGrains(static options =>
            {
                options.AllApplicationGrains = true;
                options.LeaseTime = TimeSpan.FromMinutes(1);
            });
        }
        else
        {
            var redis = ConfigurationOptions.Parse($"127.0.0.1:{redisPort},connectTimeout=60000,syncTimeout=60000");
            silo.UseRedisReminderService(options => options.ConfigurationOptions = redis);
        }
    }));

    private IHost BuildClient(string cluster)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleansClient(client =>
        {
            Configure(builder, cluster);
            client.UseMultiDcClustering().UseTransactions();
            if (isGlobal)
            {
                client.UseMultiDcGlobalGrains();
            }
        });
        return builder.Build();
    }

    private void Configure(HostApplicationBuilder builder, string cluster)
    {
        var name = isGlobal ? application : application + cluster;
        var client = store.CreateClient(new ClientFaults
        {
            OnWrite = static (_, _) => WriteFault.Custom(static async send =>
            {
                await Task.Delay(WriteLatency);
                return await send();
            }),
        });
        builder.Configuration.AddCommandLine([$"MultiDc:Application={name}"]);
        builder.Services.AddSingleton(client).AddSingleton(executions)
            .AddSingleton(_ => new MultiDcLocks(client, TimeProvider.System, Random.Shared.NextDouble))
            .Configure<ClusterOptions>(options =>
            {
                options.ClusterId = cluster;
                options.ServiceId = name;
            });
    }
}
