using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Time.Testing;

namespace MultiDc.Consul.Tests.Support;

/// <summary>A gateway over MultiDc in memory. Both follow one fake clock.</summary>
internal sealed record MemoryGateway(FakeTimeProvider Time, InMemoryMultiDc Store, Gateway Gateway) : IAsyncDisposable
{
    public Api Api => Gateway.Api;

    /// <summary>Returns when the keyspace exists.</summary>
    public static async Task<MemoryGateway> StartAsync(Action<MultiDcConsulOptions>? configure = null, Action<ListenOptions>? listen = null)
    {
        var time = new FakeTimeProvider(new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));
        var store = new InMemoryMultiDc(time, shardCount: 1);
        var gateway = await Gateway.StartAsync(store.Client, time, configure, listen);
        await Wait.UntilAsync("the keyspace exists", () => store.Client.ListKeyspacesAsync(), static all => all?.Count > 1);
        return new(time, store, gateway);
    }

    /// <summary>Moves the clock by a step before each look, for background work that starts its timers when it gets to it.</summary>
    public Task<T> AdvanceUntilAsync<T>(string what, TimeSpan step, Func<Task<T>> look, Func<T, bool> good) => Wait.UntilAsync(
        what,
        () =>
        {
            Time.Advance(step);
            return look();
        },
        good);

    /// <summary>Waits until the gateway has seen all writes. Until then, old changes can wake new queries, which read again.</summary>
    public async Task WaitForMirrorAsync(Api caller)
    {
        // The first write may arrive with a reload, which then wakes all queries. The second one arrives after that.
        for (var i = 0; i < 2; i++)
        {
            await Store.Client.WriteAsync("consul", Basics.StoredKeys.RaiseVersion);
            Assert.Equal(200, (await caller.GetAsync("/v1/session/list?consistent")).Status);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Gateway.DisposeAsync();
        Store.Dispose();
    }
}
