using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Client.Locks;

namespace MultiDc.Server.Tests.Examples;

/// <summary>What docs/develop/connecting.md and docs/develop/locks.md show, word for word: each region is one block.</summary>
internal static class ConnectingExamples
{
    public static void AddClients(IHostApplicationBuilder builder)
    {
        #region two systems
        builder.AddMultiDcClient("shop");           // ConnectionStrings:shop
        builder.AddKeyedMultiDcClient("archive");   // a second system
        #endregion
    }

    public static async Task<string> WithoutHostAsync(string connectionString)
    {
        #region without a host
        await using var client = await MultiDcConnection.ConnectAsync(connectionString);
        await client.Keyspace("default").PutAsync("greeting", "hello");
        await using var held = await client.Locks.AcquireAsync("import");
        #endregion
        return held.Name;
    }

    public static void AddLibrary(IHostApplicationBuilder builder)
    {
        #region library
        builder.Services.TryAddMultiDcClient();
        builder.Services.AddSingleton(provider => provider.GetMultiDcClient().Keyspace("default"));
        #endregion
    }

    public static async Task LockAsync(IMultiDcLocks locks, Action stop)
    {
        #region lock
        await using var held = await locks.AcquireAsync("order-42");
        await held.PutAsync("{order-42}/shipped", "yes");   // FencingTokenStale, if this process does not hold the lock any more
        held.Lost.Register(stop);                           // fires before another process can acquire it, unless this one is paused
        #endregion
    }

    public static async Task GuardAsync(IMultiDcClient client, IHeldLock held)
    {
        #region guard of a lock
        var fenced = client.Keyspace("default").WithGuard(held.Guard);
        await fenced.AddAsync("stock/tea", -1);   // throws with FencingTokenStale, if this process does not hold the lock any more
        #endregion
    }

    public static async Task<bool> TryLockAsync(IMultiDcLocks locks)
    {
        #region lock with options
        var patient = locks.With(new() { Keyspace = "default", TimeToLive = TimeSpan.FromMinutes(1) });
        await using var report = await patient.TryAcquireAsync("report", TimeSpan.FromSeconds(20));   // null, if it stays taken
        #endregion
        return report is not null;
    }
}

#region keyed service
internal sealed class Archiver(IMultiDcClient shop, [FromKeyedServices("archive")] IMultiDcClient archive)
{
    public async Task CopyAsync(string key) =>
        await archive.Keyspace("default").PutAsync(key, await shop.Keyspace("default").GetStringAsync(key) ?? "");
}
#endregion
