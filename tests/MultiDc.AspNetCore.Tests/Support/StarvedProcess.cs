using Medallion.Threading;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using MultiDc.Client.Hosting;
using MultiDc.Client.Locks;
using MultiDc.Medallion;

namespace MultiDc.AspNetCore.Tests.Support;

/// <summary>A web application that starves its thread pool. It answers each line of its input with one line.</summary>
internal static class StarvedProcess
{
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(12);

    public static void Run(string application, string[] settings)
    {
        var web = WebProcess.StartAsync(new ConfigurationBuilder().AddCommandLine(settings).Build(), application, static builder =>
        {
            builder.Services.AddMultiDcCache().AddMultiDcLockProvider(static o => o.TimeToLive = TimeToLive);
            builder.Services.AddDataProtection().PersistKeysToMultiDc();
        }).Result;
        Console.WriteLine(web.Url);
        while (Console.ReadLine() is { } line)
        {
            Console.WriteLine(line switch
            {
                "minimum" => Minimum(),
                "crowd" => Crowd(web.Get<IDistributedLockProvider>()),
                _ => Hold(web, line),
            });
        }
    }

    private static string Minimum()
    {
        ThreadPool.GetMinThreads(out var workers, out _);
        return $"{workers}";
    }

    private static string Crowd(IDistributedLockProvider locks)
    {
        Task[] all = [.. Enumerable.Range(0, 100).Select(i => Task.Run(() => locks.AcquireLock($"{i}", Eventually.Patience).Dispose()))];
        Task.WaitAny(Task.WhenAll(all));
        return $"{all.Count(static one => one.IsCompletedSuccessfully)} acquired";
    }

    private static string Outcome(Action call)
    {
        try
        {
            call();
            return "served";
        }
        catch (MultiDcException exception)
        {
            return exception.Message.Contains("thread pool") ? "blames the pool" : exception.Message;
        }
    }

    private static void FailLate() => MultiDcBlocking.Wait(Task.Factory.StartNew(
        static () =>
        {
            Thread.Sleep(TimeSpan.FromSeconds(8));
            throw new MultiDcRejectedException(RejectionReason.Unavailable, "the leader does not answer");
        },
        TaskCreationOptions.LongRunning));

    private static string Hold(WebProcess web, string load)
    {
        // Nothing can renew the locks of this other host. Each of its holders blocks the thread that tells it.
        var told = new CountdownEvent(5);
        var holders = new Holders(told, new(2));
        var cutOff = new MemoryFarm().StartAsync(host => host.Services.AddSingleton(holders).AddMultiDcLockProvider()
            .AddMultiDcSingletonService<Worker>("worker").AddMultiDcSingletonService<Plain>("plain")).Result;
        var others = new MultiDcLocks(cutOff.Get<IMultiDcClient>(), TimeProvider.System, Random.Shared.NextDouble);
        var handle = cutOff.Get<IDistributedLockProvider>().AcquireLock("a");
        handle.HandleLostToken.Register(holders.Tell);
        others.AcquireAsync("default", "b", TimeToLive).Result.Lost.Register(holders.Tell);
        others.Election("default", "c", TimeToLive).CampaignAsync("me").Result.Lost.Register(holders.Tell);
        holders.Started.Wait();

        var locks = web.Get<IDistributedLockProvider>();
        var (kept, deleted) = (locks.AcquireLock("kept"), locks.AcquireLock("deleted"));
        web.Get<IMultiDcClient>().Keyspace("default").DeleteAsync(MultiDcLocks.KeyOf(deleted.GetMultiDcLock().Name)).Wait();
        cutOff.Faults.IsUnavailable = true;
        Starve(load);

        var read = Task.Factory.StartNew(() => Outcome(() => web.Get<IDistributedCache>().Get("a")), TaskCreationOptions.LongRunning);
        var failing = Task.Factory.StartNew(() => Outcome(FailLate), TaskCreationOptions.LongRunning);
        var isLost = kept.HandleLostToken.WaitHandle.WaitOne(load == "capped" ? TimeToLive : 3 * TimeToLive);
        told.Wait(TimeToLive);
        var result = $"kept: {!isLost}, deleted is lost: {deleted.HandleLostToken.IsCancellationRequested}, "
            + $"not told: {told.CurrentCount}, read: {(read.Wait(TimeToLive) ? read.Result : "hangs")}";
        Assert.True(load != "capped" || failing.Result == "blames the pool", failing.Result);
        GC.KeepAlive(handle);

        // A handle that is collected releases its lock, which the test still looks for.
        _ = System.Runtime.InteropServices.GCHandle.Alloc(kept);
        return result;
    }

    private static void Starve(string load)
    {
        if (load == "parallel")
        {
            _ = Task.Run(static () => Parallel.ForEach(Enumerable.Range(0, 30_001), static _ => Thread.Sleep(500)));
            return;
        }

        // The silos share these processors. Ever more computing threads would bring them to a halt too.
        if (load is "capped" or "computing")
        {
            Assert.True(ThreadPool.SetMaxThreads((load == "capped" ? 1 : 4) * Environment.ProcessorCount, Environment.ProcessorCount));
        }

        Action work = load switch
        {
            "waiting" => static () => Task.Delay(Timeout.Infinite).Wait(),
            "computing" => static () => Thread.SpinWait(int.MaxValue),
            _ => static () => Thread.Sleep(Timeout.Infinite),
        };
        for (var i = 0; i < 5000; i++)
        {
            _ = Task.Run(work);
        }
    }

    private sealed record Holders(CountdownEvent Told, CountdownEvent Started)
    {
        public void Tell()
        {
            Told.Signal();
            Thread.Sleep(Timeout.Infinite);
        }
    }

    private sealed class Worker(Holders holders) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            stoppingToken.Register(holders.Tell);
            holders.Started.Signal();
            return Task.Delay(Timeout.Infinite, stoppingToken);
        }
    }

    private sealed class Plain(Holders holders) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.FromResult(holders.Started.Signal());

        public Task StopAsync(CancellationToken cancellationToken)
        {
            holders.Tell();
            return Task.CompletedTask;
        }
    }
}
