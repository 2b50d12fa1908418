using Medallion.Threading;
using Microsoft.Extensions.Hosting;
using MultiDc.Client.Locks;
using MultiDc.Medallion;

namespace MultiDc.AspNetCore.Tests;

/// <summary>The code of docs/develop/aspnetcore.md.</summary>
internal static class PageExamples
{
    public static void AddAll(IHostApplicationBuilder builder)
    {
        #region all
        builder.AddMultiDcConfiguration();                                   // settings that reload
        builder.Services.AddMultiDcCache();                                  // for sessions and HybridCache
        builder.Services.AddDataProtection().PersistKeysToMultiDc();         // for cookies and antiforgery tokens
        builder.Services.AddMultiDcLockProvider();                           // IDistributedLockProvider
        builder.Services.AddMultiDcSingletonService<Mailer>("{mail}");       // runs in one process of all datacenters
        #endregion
    }

    public static async Task ChangeSettingsAsync(IMultiDcClient client)
    {
        #region settings
        await client.Keyspace("default").BatchAsync(
        [
            Do.Put("shop/{config}/Mail:Host", "smtp.example.org"),
            Do.Delete("shop/{config}/Mail:Port"),
        ]);
        #endregion
    }

    public static async Task<WriteResult> PayAsync(IDistributedLockProvider locks)
    {
        #region lock
        await using var handle = await locks.AcquireLockAsync("{order-42}", TimeSpan.FromSeconds(30));
        var held = handle.GetMultiDcLock();                                  // held.Token is the fencing token
        var result = await held.PutAsync("shop/lock/{order-42}/state", "paid");   // rejected if the lock was lost
        #endregion
        return result;
    }

    #region singleton
    public sealed class Mailer(IHeldLock held) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            using var timer = new PeriodicTimer(TimeSpan.FromMinutes(1));
            do
            {
                // Rejected if another process runs the service by now.
                await held.PutAsync("shop/singleton/{mail}/last-run", $"{DateTime.UtcNow:O}", cancellationToken: stoppingToken);
            }
            while (await timer.WaitForNextTickAsync(stoppingToken));
        }
    }
    #endregion
}
