using Microsoft.AspNetCore.SignalR.Client;
using MultiDc.Testing;

namespace MultiDc.SignalR.Tests;

/// <summary>One script for our backplane and for Microsoft's, with two servers and real clients of both hub protocols.</summary>
[Collection(nameof(SharedSystem))]
[Trait("Tier", "cluster")]
public sealed class ConformanceTests(SharedSystem system)
{
    [Fact]
    public async Task Between_a_silo_and_a_client_of_another_datacenter()
    {
        await using var silo = await WebServer.StartAsync("chat", system.Cluster.SettingsFor("dc1"), silo: static _ => { });
        await using var gateway = await WebServer.StartAsync("chat", system.Cluster.SettingsFor("dc2"), silo: static _ => { });
        await using var client = await WebServer.StartAsync("chat", system.Cluster.SettingsFor("dc2"), silo: null);
        await RunAsync(silo, client);
    }

    [Fact]
    public async Task With_the_Redis_backplane()
    {
        Assert.True(TestProcess.IsOnPath("redis-server"), "This test needs redis-server on the PATH.");
        var port = TestPorts.Next();
        await using var redis = new TestProcess("redis-server", "--bind", "127.0.0.1", "--port", $"{port}", "--save", "").Start();
        await redis.WaitForLineAsync("Ready to accept connections");
        var connection = $"127.0.0.1:{port},asyncTimeout=60000,connectTimeout=60000";
        await using var one = await WebServer.StartAsync((_, signalR) => signalR.AddStackExchangeRedis(connection));
        await using var other = await WebServer.StartAsync((_, signalR) => signalR.AddStackExchangeRedis(connection));
        await RunAsync(one, other);
    }

    private static async Task RunAsync(WebServer one, WebServer other)
    {
        var absent = one.Hub.Clients.Client("absent").InvokeAsync<int>("double", 1, CancellationToken.None);
        await CheckRecipientsAsync(one, other, "forth");
        await CheckRecipientsAsync(other, one, "back");
        foreach (var (caller, server, isBinary) in new[] { (one, one, false), (one, other, false), (other, one, true) })
        {
            await CheckResultsAsync(caller, server, isBinary);
        }

        Assert.Contains("'absent' does not exist", (await Assert.ThrowsAsync<IOException>(() => absent)).Message);
    }

    private static async Task CheckRecipientsAsync(WebServer near, WebServer far, string run)
    {
        var (red, blue, ann, bob) = ($"red-{run}", $"blue-{run}", $"ann-{run}", $"bob-{run}");
        var nearAnn = await near.ConnectAsync(red, ann);
        var nearBob = await near.ConnectAsync(blue, bob, isBinary: true);
        var farAnn = await far.ConnectAsync(red, ann, isBinary: true);
        var farGuest = await far.ConnectAsync(blue);
        var otherHub = await far.ConnectAsync(red, ann, hub: "other");
        Listener[] all = [nearAnn, nearBob, farAnn, farGuest];
        var expected = all.ToDictionary(static listener => listener, static _ => new List<string>());
        var (clients, groups) = (near.Hub.Clients, near.Hub.Groups);

        await SendAsync("all", clients.All, all);
        await SendAsync("all except", clients.AllExcept(nearAnn.Id, farGuest.Id), nearBob, farAnn);
        await SendAsync("near connection", clients.Client(nearBob.Id), nearBob);
        await SendAsync("far connection", clients.Client(farAnn.Id), farAnn);
        await SendAsync("connections", clients.Clients(nearAnn.Id, farGuest.Id, "absent"), nearAnn, farGuest);
        await SendAsync("user", clients.User(ann), nearAnn, farAnn);
        await SendAsync("users", clients.Users(ann, bob, "nobody"), nearAnn, nearBob, farAnn);
        await SendAsync("empty group", clients.Group("nobody"));
        await SendAsync("group in upper case", clients.Group(red.ToUpperInvariant()));
        await SendAsync("group", clients.Group(red), nearAnn, farAnn);
        await SendAsync("group except", clients.GroupExcept(red, farAnn.Id), nearAnn);
        await nearAnn.Connection.InvokeAsync(nameof(ChatHub.TellOthers), red, "others");
        await ExpectAsync("others", farAnn);

        await groups.AddToGroupAsync(farGuest.Id, red);
        await groups.AddToGroupAsync(farGuest.Id, red);
        await SendAsync("joined", clients.Group(red), nearAnn, farAnn, farGuest);
        await SendAsync("two groups", clients.Groups(red, blue), [.. all, farGuest]);
        await groups.RemoveFromGroupAsync(farAnn.Id, red);
        await groups.RemoveFromGroupAsync(nearAnn.Id, red);
        await groups.RemoveFromGroupAsync(nearBob.Id, red);
        await SendAsync("left", clients.Group(red), farGuest);
        await SendAsync("end", clients.All, all);

        // Redis keeps the order only within one group, user or connection.
        Assert.All(all, listener => Assert.Equal(expected[listener].Order(), listener.Texts.Order()));
        Assert.Empty(otherHub.Texts);

        async Task SendAsync(string text, IClientProxy target, params Listener[] recipients)
        {
            await target.SendAsync("text", text);
            await ExpectAsync(text, recipients);
        }

        Task ExpectAsync(string text, params Listener[] recipients)
        {
            Array.ForEach(recipients, listener => expected[listener].Add(text));
            return Task.WhenAll(recipients.Select(listener => listener.WaitForAsync(text)));
        }
    }

    private static async Task CheckResultsAsync(WebServer caller, WebServer server, bool isBinary)
    {
        var listener = await server.ConnectAsync(isBinary: isBinary);
        var (hanging, released) = (new SemaphoreSlim(0), new TaskCompletionSource<int>());
        listener.Connection.On<int, int>("double", static number => 2 * number);
        listener.Connection.On<string?>("nothing", static () => (string?)null);
        listener.Connection.On<string>("word", static () => "word");
        listener.Connection.On<int>("fail", new Func<int>(static () => throw new InvalidOperationException("out of stock")));
        listener.Connection.On<int>("hang", () =>
        {
            hanging.Release();
            return released.Task;
        });
        var client = caller.Hub.Clients.Client(listener.Id);
        using var patience = new CancellationTokenSource(Listener.Patience);

        Assert.Equal(42, await client.InvokeAsync<int>("double", 21, patience.Token));
        Assert.Null(await client.InvokeAsync<string?>("nothing", patience.Token));
        var thrown = await Assert.ThrowsAsync<HubException>(() => client.InvokeAsync<int>("fail", patience.Token));
        Assert.Equal("out of stock", thrown.Message);
        Assert.Contains("Int32", (await Assert.ThrowsAsync<HubException>(() => client.InvokeAsync<int>("word", patience.Token))).Message);

        using var cancellation = new CancellationTokenSource();
        var cancelled = client.InvokeAsync<int>("hang", cancellation.Token);
        await hanging.WaitAsync(patience.Token);
        await cancellation.CancelAsync();
        Assert.Contains("canceled", (await Assert.ThrowsAsync<HubException>(() => cancelled)).Message);

        var cutOff = client.InvokeAsync<int>("hang", patience.Token);
        await hanging.WaitAsync(patience.Token);
        var stopped = listener.Connection.StopAsync();
        var failure = await Assert.ThrowsAnyAsync<Exception>(() => cutOff);
        released.SetResult(0);
        await stopped;
        Assert.IsType(caller == server ? typeof(IOException) : typeof(HubException), failure);
        Assert.Contains("disconnected", failure.Message);
    }
}
