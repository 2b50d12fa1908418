using MultiDc.OrleansProviders;
using MultiDc.SignalR.Routing;
using Orleans.Core.Internal;

namespace MultiDc.SignalR.Tests;

/// <summary>Real clients in three datacenters, under kills and partitions.</summary>
[Trait("Tier", "cluster")]
[Trait("Group", "outages")]
public sealed class OutageTests : IAsyncLifetime
{
    private readonly List<WebServer> servers = [];
    private MultiDcTestCluster cluster = null!;
    private TestApplication application = null!;

    public async Task InitializeAsync()
    {
        cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 1 });
        application = await cluster.StartApplicationAsync("live", static silo => silo
            .Configure<MultiDcGlobalGrainOptions>(static options => options.LeaseTime = TimeSpan.FromSeconds(12))
            .Services.AddSignalR().AddMultiDc());
        foreach (var datacenter in cluster.Options.Datacenters)
        {
            servers.Add(await WebServer.StartAsync(application.ServicesIn(datacenter)));
        }
    }

    public async Task DisposeAsync()
    {
        await Task.WhenAll(servers.Select(static server => server.DisposeAsync().AsTask()));
        await cluster.DisposeAsync();
    }

    [Fact]
    public async Task The_loss_of_a_datacenter_or_of_the_majority_closes_no_connection_elsewhere()
    {
        Listener[] survivors = [await servers[0].ConnectAsync("news"), await servers[1].ConnectAsync("news")];
        var (staying, lost) = (Tick("dc1"), Tick("dc3"));
        await WaitForAsync(lost.Coming, survivors);

        await cluster.KillAsync("dc3");
        var end = await Record.ExceptionAsync(() => lost.Running.WaitAsync(Listener.Patience));
        Assert.True(end is IOException or InvalidOperationException);

        // By then, the servers have noticed the silence and have told each other.
        await Task.Delay((2 * Limits.Patience) + Limits.HeartbeatPeriod);
        await cluster.Silos.Single(static silo => silo.Datacenter.Value == "dc2").CrashAsync();
        await Task.Delay(Limits.Patience);
        await WaitForAsync(await staying.StopAsync(), survivors);

        Assert.All(survivors, listener =>
        {
            Assert.True(listener.IsUninterrupted);
            staying.AssertUnbroken(listener.Texts);
            lost.AssertUnbroken(listener.Texts);
        });
    }

    [Fact]
    public async Task A_broken_link_loses_nothing_and_neither_does_a_new_router_silently()
    {
        var listener = await servers[1].ConnectAsync("news");
        var ticker = Tick("dc1");
        await listener.WaitForAsync(ticker.Coming);

        cluster.Cut("dc1", "dc2");
        await listener.WaitForAsync(ticker.Coming);
        cluster.Heal();
        Assert.True(listener.IsUninterrupted);

        await application.GrainsIn("dc2").GetGrain<IRouterGrain>(0).AsReference<IGrainManagementExtension>().DeactivateOnIdle();
        await await Task.WhenAny(listener.WaitForAsync(ticker.Coming), listener.Reconnected);
        await await Task.WhenAny(listener.WaitForAsync(await ticker.StopAsync()), listener.Reconnected);
        ticker.AssertUnbroken(listener.Texts);
    }

    [Fact]
    public async Task After_a_long_partition_only_the_connections_that_missed_a_message_are_closed()
    {
        var (outside, inside) = (await servers[1].ConnectAsync("news"), await servers[2].ConnectAsync("news"));
        Listener bystander;
        do
        {
            bystander = await servers[2].ConnectAsync("sports");
        }
        while (SlotOf(MessageKind.Connections, bystander.Id) == SlotOf(MessageKind.Groups, "news"));

        var ticker = Tick("dc1");
        await WaitForAsync(ticker.Coming, outside, inside);

        cluster.Isolate("dc3");
        await Task.Delay(Limits.Patience + Limits.SendTimeout);
        cluster.Heal();

        await inside.Reconnected.WaitAsync(Listener.Patience);
        await outside.WaitForAsync(await ticker.StopAsync());
        await servers[0].Hub.Clients.Group("sports").SendAsync("text", "goal");
        await bystander.WaitForAsync("goal");
        ticker.AssertUnbroken(inside.Texts);
        ticker.AssertUnbroken(outside.Texts);
        Assert.True(outside.IsUninterrupted && bystander.IsUninterrupted);

        static int SlotOf(MessageKind kind, string name) => Slots.Of(kind, typeof(ChatHub).FullName!, name);
    }

    [Fact]
    public async Task A_message_that_dies_with_its_sender_during_a_partition_is_reported_by_another_server()
    {
        var (witness, inside) = (await servers[1].ConnectAsync("news"), await servers[2].ConnectAsync("news"));
        await servers[0].Hub.Clients.Group("news").SendAsync("text", "first");
        await WaitForAsync("first", witness, inside);

        cluster.Isolate("dc3");
        await servers[0].Hub.Clients.Group("news").SendAsync("text", "missed");
        await servers[0].Hub.Clients.Group("news").SendAsync("text", "which tells that the previous send has returned");
        await witness.WaitForAsync("which tells that the previous send has returned");
        await cluster.KillAsync("dc1");
        cluster.Heal();

        await inside.Reconnected.WaitAsync(Listener.Patience);
        Assert.Equal(["first"], inside.Texts);
        Assert.True(witness.IsUninterrupted);
    }

    private static Task WaitForAsync(string text, params Listener[] listeners) =>
        Task.WhenAll(listeners.Select(listener => listener.WaitForAsync(text)));

    private Ticker Tick(string datacenter) => new(datacenter, application.ServicesIn(datacenter), "news");
}
