using System.Collections.Concurrent;
using MultiDc.Client;
using MultiDc.OrleansProviders;
using MultiDc.Testing.Cluster;

namespace MultiDc.SignalR.Tests;

/// <summary>What the backplane costs, what it refuses, and how it stops.</summary>
[Collection(nameof(SharedSystem))]
[Trait("Tier", "cluster")]
public sealed class BackplaneTests(SharedSystem system)
{
    private readonly ConcurrentQueue<(string Cluster, Batch Batch)> pushes = new();

    [Fact]
    public async Task Messages_arrive_in_order_cross_to_each_cluster_once_and_cost_the_store_nothing()
    {
        var requests = new ConcurrentQueue<string>();
        var application = await system.Cluster.StartApplicationAsync("cost", silo =>
        {
            var client = (IMultiDcClient)silo.Services.Last(one => one.ServiceType == typeof(IMultiDcClient)).ImplementationInstance!;
            silo.Services.AddSingleton(RecordedClient.Around(client, requests)).AddSignalR().AddMultiDc();
            RecordPushes(silo.Configure<MultiDcGlobalGrainOptions>(static options => options.LeaseTime = TimeSpan.FromMinutes(1)));
        });
        var grain = application.GrainsIn("dc1").GetGrain<INotifierGrain>("news");
        await grain.TellAsync("nobody", "The grain is active, and has its claim.");
        await Poll.UntilAsync(
            "all clusters have the first message", () => Task.FromResult(ClustersOf("nobody").Distinct().Count()),
            static count => count == 3, static count => $"{count}", Listener.Patience);
        Assert.Contains(requests, static request => request.Contains("cost/owners/"));
        requests.Clear();

        await using var first = await WebServer.StartAsync(application.ServicesIn("dc1"));
        await using var second = await WebServer.StartAsync(application.ServicesIn("dc2"));
        await using var third = await WebServer.StartAsync(application.ServicesIn("dc3"));
        var listeners = new List<Listener>();
        foreach (var server in new[] { first, second, second, second, third, third, third })
        {
            listeners.Add(await server.ConnectAsync());
            await first.Hub.Groups.AddToGroupAsync(listeners[^1].Id, "news");
            await first.Hub.Groups.AddToGroupAsync(listeners[^1].Id, "burst");
        }

        string[] texts = [.. Enumerable.Range(0, 1000).Select(static number => $"{number}")];
        foreach (var text in texts[..50])
        {
            await grain.TellAsync("news", text);
        }

        await Task.WhenAll(texts[50..].Select(text => first.Hub.Clients.Group("burst").SendAsync("text", text)));
        await Task.WhenAll(listeners.Select(listener => listener.WaitForAsync(texts[^1])));

        Assert.All(listeners, listener => Assert.Equal(texts, listener.Texts));
        Assert.Equal(
            [("dc1", 50), ("dc2", 50), ("dc3", 50)],
            ClustersOf("news").CountBy(static cluster => cluster).Select(static count => (count.Key, count.Value)).Order());

        // An idle silo renews its lease, and reads and writes the records of the silos.
        Assert.All(requests, static request => Assert.Contains("{cost}", request));
    }

    [Fact]
    public async Task Bad_input_is_refused_at_the_call_and_a_stopping_silo_says_goodbye()
    {
        await using var other = await WebServer.StartAsync("limits", system.Cluster.SettingsFor("dc1"), RecordPushes);
        var listener = await other.ConnectAsync("news");
        await using (var server = await WebServer.StartAsync("limits", system.Cluster.SettingsFor("dc2"), silo: static _ => { }))
        {
            var near = await server.ConnectAsync("news");
            var (clients, longest, large) = (server.Hub.Clients, new string('g', 1024), new string('x', 600_000));
            await RefuseAsync("1025 characters", () => server.Hub.Groups.AddToGroupAsync(near.Id, $"{longest}g"));
            await RefuseAsync("1025 characters", () => clients.Groups("news", $"{longest}g").SendAsync("text", "refused"));
            await RefuseAsync("1025 characters", () => clients.User($"{longest}g").SendAsync("text", "refused"));
            await RefuseAsync("limit is 1048576", () => clients.Group("news").SendAsync("text", large));

            await server.Hub.Groups.AddToGroupAsync(listener.Id, longest);
            await clients.Groups(longest).SendAsync("text", large[..500_000]);
            await clients.All.SendAsync("text", "end");
            await Task.WhenAll(near.WaitForAsync("end"), listener.WaitForAsync("end"));
            Assert.Equal(["end"], near.Texts);
            Assert.Equal([500_000, 3], listener.Texts.Select(static text => text.Length));
        }

        await Poll.UntilAsync(
            "the last batch arrives", () => Task.FromResult(pushes.Any(static push => push.Batch.IsLast)), static seen => seen,
            static _ => "none", Listener.Patience);

        static async Task RefuseAsync(string reason, Func<Task> call) =>
            Assert.Contains(reason, (await Assert.ThrowsAsync<ArgumentException>(call)).Message);
    }

    [Fact]
    [Trait("Group", "outages")]
    public async Task A_web_tier_continues_when_the_silo_of_its_router_is_replaced()
    {
        await using var sender = await WebServer.StartAsync("rolling", system.Cluster.SettingsFor("dc1"), silo: static _ => { });
        var former = await WebServer.StartAsync("rolling", system.Cluster.SettingsFor("dc2"), silo: static _ => { });
        await using var web = await WebServer.StartAsync("rolling", system.Cluster.SettingsFor("dc2"), silo: null);
        var (before, ticker) = (await web.ConnectAsync("news"), new Ticker("dc1", sender.Services, "news"));
        await before.WaitForAsync(ticker.Coming);

        await using var next = await WebServer.StartAsync("rolling", system.Cluster.SettingsFor("dc2"), silo: static _ => { });
        await former.DisposeAsync();
        await await Task.WhenAny(before.WaitForAsync(ticker.Coming), before.Reconnected);
        await await Task.WhenAny(before.WaitForAsync(await ticker.StopAsync()), before.Reconnected);
        ticker.AssertUnbroken(before.Texts);

        var (here, there) = (await web.ConnectAsync(), await sender.ConnectAsync());
        await sender.Hub.Clients.Client(here.Id).SendAsync("text", "forth");
        await web.Hub.Clients.Client(there.Id).SendAsync("text", "back");
        await Task.WhenAll(here.WaitForAsync("forth"), there.WaitForAsync("back"));
    }

    private IEnumerable<string> ClustersOf(string group) =>
        from push in pushes from message in push.Batch.Messages where message.Names.Contains(@group) select push.Cluster;

    private void RecordPushes(ISiloBuilder silo) => silo.AddIncomingGrainCallFilter(async call =>
    {
        // After a stall, one batch can overtake another, and is then refused and sent again.
        await call.Invoke();
        if (call is { MethodName: "PushAsync", Result: true } && call.Request.GetArgument(0) is Batch batch)
        {
            pushes.Enqueue((call.TargetContext.ActivationServices.GetRequiredService<ILocalSiloDetails>().ClusterId, batch));
        }
    });
}
