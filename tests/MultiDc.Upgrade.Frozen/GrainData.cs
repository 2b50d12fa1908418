using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.OrleansProviders;
using Orleans.Configuration;

namespace MultiDc.Upgrade.Frozen;

/// <summary>What an application with global grains stores. Its silo starts on first use, and takes over the claims of the last.</summary>
internal sealed class GrainData(IMultiDcClient client, HostApplicationBuilder builder, bool isStoring)
{
    private const int MaxBacklogBytes = 10_000;
    private const string AllParcels = "1 2 3 4 5 6 7; 1 2 3 4 5 6 7";

    private static readonly GrainIndex<OrderGrain, Order, string> ByCustomer = new("by-customer", static order => order.Customer);

    private IHost? host;

    public DataKind[] Kinds =>
    [
        new("global-grain", StoreOrderAsync, ReadOrderAsync),
        new("ticks", StoreTicksAsync, ReadTicksAsync),
        new("index", StoreIndexedAsync, ReadIndexedAsync),
        new("stream", StoreParcelsAsync, ReadParcelsAsync),
        new("deadline", StoreDeadlineAsync, ReadDeadlineAsync),
    ];

    public bool IsStoring => isStoring;

    /// <summary>The last tick that each grain has received in this process.</summary>
    public ConcurrentDictionary<string, string> Ticks { get; } = new();

    private static int FindFreePort()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }

    private async Task<IClusterClient> StartAsync()
    {
        if (host is null)
        {
            builder.Configuration["MultiDc:Application"] = "post";
            builder.Services.AddSingleton(this).AddSingleton(client);
            host = builder.UseOrleans(Configure).Build();
            await host.StartAsync();
        }

        return host.Services.GetRequiredService<IClusterClient>();
    }

    private static void Configure(ISiloBuilder silo)
    {
        Action<MultiDcProviderOptions> inShop = static options => options.Keyspace = Keyspaces.Shop;

        // A new cluster does not wait for the silo that crashed.
        silo.Configure<ClusterOptions>(static ids => ids.ClusterId = $"post-{Guid.NewGuid():n}")
            .Configure<ReminderOptions>(static options => options.MinimumReminderPeriod = OrderGrain.ReminderPeriod)
            .ConfigureEndpoints(IPAddress.Loopback, FindFreePort(), gatewayPort: 0)
            .UseMultiDcClustering(inShop)
            .AddMultiDcGrainStorageAsDefault(inShop)
            .UseMultiDcReminderService(inShop)
            .UseMultiDcGlobalGrains(static options => (options.Keyspace, options.AllApplicationGrains) = (Keyspaces.Shop, true));
        silo.AddMultiDcStreams(Parcel.Provider, static options =>
        {
            options.Keyspace = Keyspaces.Shop;
            options.MaxBacklogBytes = MaxBacklogBytes;
            options.ParkPoisonEvents = false;
            options.WaitForAbsentSubscribers = true;
        });
        silo.AddMultiDcGrainIndex(ByCustomer);
    }

    private async Task<string> StoreOrderAsync(string name)
    {
        var order = new Order("ada", -12);
        await (await StartAsync()).GetGrain<IOrderGrain>(name).SetAsync(order);
        return $"{order}";
    }

    private async Task<string> ReadOrderAsync(string name) => $"{await (await StartAsync()).GetGrain<IOrderGrain>(name).GetAsync()}";

    private async Task<string> StoreTicksAsync(string name)
    {
        await (await StartAsync()).GetGrain<IOrderGrain>(name).RemindAsync();
        await ReadTicksAsync(name);
        return $"tick every {OrderGrain.ReminderPeriod}";
    }

    private async Task<string> ReadTicksAsync(string name)
    {
        await StartAsync();
        await Expect.EventuallyAsync("a tick", () => Task.FromResult(Ticks.ContainsKey(name)), static hasTicked => hasTicked);
        return Ticks[name];
    }

    private async Task<string> StoreDeadlineAsync(string name)
    {
        await (await StartAsync()).GetGrain<IHoldGrain>(name).HoldAsync();
        return "expire at 2020-01-01 00:00:00Z";
    }

    // Reading the state does not run the deadline, so the silo must find it in the store.
    private async Task<string> ReadDeadlineAsync(string name) => await Expect.EventuallyAsync(
        "a deadline", (await StartAsync()).GetGrain<IHoldGrain>(name).ListAsync, static handled => handled != "");

    private async Task<string> StoreIndexedAsync(string name)
    {
        var grains = await StartAsync();
        await grains.ServiceProvider.GetRequiredService<IGrainQueries>().WaitForIndexAsync(ByCustomer);
        await grains.GetGrain<IOrderGrain>($"{name}-1").SetAsync(new(name, 1));
        await grains.GetGrain<IOrderGrain>($"{name}-2").SetAsync(new(name, 2));
        await grains.GetGrain<IOrderGrain>($"{name}-3").SetAsync(new(name, 3));
        await grains.GetGrain<IOrderGrain>($"{name}-2").SetAsync(new("bob", 2));
        return $"{name}-1 {name}-3";
    }

    // It does not call WaitForIndexAsync. If this release needs its own copy of the index, the query waits for that build.
    private async Task<string> ReadIndexedAsync(string name)
    {
        var queries = (await StartAsync()).ServiceProvider.GetRequiredService<IGrainQueries>();
        return string.Join(' ', await queries.FindAsync(ByCustomer, name).Select(static order => $"{order.Id.Key}").Order().ToListAsync());
    }

    /// <summary>Parcel 1 is delivered. Parcels 2 to 4 are not, and fill the stream, so that 5 to 7 stay in the sender's outbox.</summary>
    private async Task<string> StoreParcelsAsync(string name)
    {
        var grains = await StartAsync();
        var (sender, stream) = (grains.GetGrain<ISenderGrain>(name), Parcel.StreamOf(grains.GetStreamProvider(Parcel.Provider), name));
        await grains.GetGrain<IExplicitSubscriber>(name).SubscribeAsync();
        await sender.SendAsync(1);
        await WaitForParcelsAsync(name, "1; 1");
        await stream.OnNextAsync(new Parcel(2, []));
        await stream.OnNextAsync(new Parcel(3, []));
        await stream.OnNextAsync(new Parcel(4, new byte[MaxBacklogBytes]));
        await sender.SendAsync(5);
        await sender.SendAsync(6);
        await sender.SendAsync(7);
        await Expect.EventuallyAsync("three entries in the outbox", CountOutboxAsync, static count => count == 3);
        return AllParcels;

        async Task<int> CountOutboxAsync() => await client.ScanAsync(Keyspaces.Shop, "post/streams/outbox/")
            .CountAsync(entry => entry.KeyText().Contains(name, StringComparison.Ordinal));
    }

    // Nothing calls the stream or the sender, so the silo must find the work in the store.
    private Task<string> ReadParcelsAsync(string name) => WaitForParcelsAsync(name, AllParcels);

    private async Task<string> WaitForParcelsAsync(string name, string expected)
    {
        var grains = await StartAsync();
        var (first, second) = (grains.GetGrain<IImplicitSubscriber>(name), grains.GetGrain<IExplicitSubscriber>(name));
        return await Expect.EventuallyAsync(
            $"the parcels {expected}", async () => $"{await first.ListAsync()}; {await second.ListAsync()}", found => found == expected);
    }
}
