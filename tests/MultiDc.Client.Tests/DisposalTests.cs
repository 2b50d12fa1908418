using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Hosting;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using MultiDc.Testing.Time;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

/// <summary>Whoever waits for a client that has ended is told so soon.</summary>
public sealed class DisposalTests
{
    private static readonly RingSnapshot TheRing = RingSnapshot.Empty.WithKeyspace(new("orders", 1, [A, B, C]));

    // An attempt that is under way ends by its own time, which is less than that.
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(1.2);

    public static TheoryData<string> Waits => [.. All.Keys];

    private static Dictionary<string, Func<IMultiDcClient, MultiDcLocks, Task>> All => new()
    {
        ["read"] = static (client, _) => client.GetAsync("orders", "k", Timeout.InfiniteTimeSpan),
        ["stale read"] = static (client, _) => client.GetAsync("orders", "k", ReadLevel.Local, Timeout.InfiniteTimeSpan),
        ["session"] = static (client, _) => client.InSession(new()).GetAsync("orders", "k", Timeout.InfiniteTimeSpan),
        ["write"] = static (client, _) => client.PutAsync("orders", "k", "v", Timeout.InfiniteTimeSpan),
        ["scan"] = static async (client, _) =>
            await client.ScanAsync("orders", "", Timeout.InfiniteTimeSpan).GetAsyncEnumerator().MoveNextAsync(),
        ["watch"] = static async (client, _) =>
            await client.WatchKeyAsync("orders", "k", WatchStart.After(new Revision(1))).GetAsyncEnumerator().MoveNextAsync(),
        ["keyspace"] = static (client, _) => client.CreateKeyspaceAsync("more", 1),
        ["lock"] = static (_, locks) => locks.AcquireAsync("orders", "name", TimeSpan.FromSeconds(10)),
        ["semaphore"] = static (_, locks) => locks.AcquireSemaphoreAsync("orders", "name", 2, TimeSpan.FromSeconds(10)),
        ["campaign"] = static (_, locks) => locks.Election("orders", "name", TimeSpan.FromSeconds(10)).CampaignAsync("me"),
        ["observer"] = static async (_, locks) =>
            await locks.Election("orders", "name", TimeSpan.FromSeconds(10)).ObserveAsync().GetAsyncEnumerator().MoveNextAsync(),
    };

    [Theory]
    [MemberData(nameof(Waits))]
    public async Task What_waits_ends_when_the_client_is_disposed_of(string what)
    {
        DrivenTime.Begin();
        var time = new FakeTimeProvider();
        var world = new FakeDatacenters
        {
            Ring = static _ => Task.FromResult<RingSnapshot?>(TheRing),
            Open = static _ => Never<OpenSessionReply>(),
            Read = static (_, _) => Never<ReadResult>(),
            ReadStale = static (_, _) => Never<ReadResult>(),
            ReadAtLeast = static (_, _) => Never<ReadResult>(),
            Scan = static (_, _, _) => Never<ScanReply>(),
            DefineKeyspace = static (_, _) => Never<WriteResult>(),
        };
        var router = new ShardRouter(world, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        using var client = new MultiDcClient(
            world, new(world, time, NullLogger<RingCache>.Instance) { Ended = router.Ended }, router, new(), time, static () => 0.5);
        using var locks = new MultiDcLocks(client, time, static () => 0.5);
        var waiting = All[what](client, locks);
        Assert.False(waiting.IsCompleted);
        client.Dispose();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => time.DriveAsync(() => DoneAsync(waiting), Soon));

        // And at once from now on.
        await Assert.ThrowsAsync<ObjectDisposedException>(() => All[what](client, locks));
    }

    [Fact]
    public async Task Who_waits_for_a_lock_is_told_when_the_locks_are_disposed_of_and_the_client_is_not()
    {
        DrivenTime.Begin();
        var time = new FakeTimeProvider();
        var world = new FakeDatacenters {
            Ring = static _ => Task.FromResult<RingSnapshot?>(TheRing), Read = static (_, _) => Never<ReadResult>() };
        using var router = new ShardRouter(world, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        using var client = new MultiDcClient(
            world, new(world, time, NullLogger<RingCache>.Instance), router, new(), time, static () => 0.5);
        var locks = new MultiDcLocks(client, time, static () => 0.5);
        var waiting = locks.AcquireAsync("orders", "name", TimeSpan.FromSeconds(10));
        locks.Dispose();
        Assert.Contains(nameof(MultiDcLocks),
            (await Assert.ThrowsAsync<ObjectDisposedException>(() => time.DriveAsync(() => DoneAsync(waiting), Soon))).ObjectName);
    }

    [Fact]
    public async Task What_waits_ends_when_the_host_that_made_the_client_has_stopped()
    {
        // The port is this test's, and nobody listens there.
        using var silent = new System.Net.Sockets.Socket(System.Net.Sockets.SocketType.Stream, System.Net.Sockets.ProtocolType.Tcp);
        silent.Bind(new System.Net.IPEndPoint(System.Net.IPAddress.Loopback, 0));
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["MultiDc:Datacenter"] = "a",
            ["MultiDc:Datacenters:0:Name"] = "a",
            ["MultiDc:Datacenters:0:Gateways:0"] = silent.LocalEndPoint!.ToString(),
        });
        builder.Services.AddMultiDcClient(builder.Configuration);
        var host = builder.Build();
        await host.StartAsync();
        var read = host.Services.GetRequiredService<IMultiDcClient>().GetAsync("orders", "k", Timeout.InfiniteTimeSpan);
        await host.StopAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => read.WaitAsync(TimeSpan.FromMinutes(1)));
        await ((IAsyncDisposable)host).DisposeAsync();
    }

    private static async Task<bool> DoneAsync(Task task)
    {
        await task;
        return true;
    }
}
