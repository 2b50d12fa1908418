using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Comparison.Etcd;
using MultiDc.Comparison.Servers.Grain;
using MultiDc.Raft;
using MultiDc.Trials.Bench;
using Orleans.Streams;

namespace MultiDc.Comparison.Latency;

/// <summary>Runs an operation on the key with this number, and returns its latency. Throws if the operation fails.</summary>
internal delegate Task<TimeSpan> TimedOperation(int key);

/// <summary>The operations of one datacenter's load generator, and the connections and silos that they need.</summary>
internal sealed class LatencyOperations(string datacenter, IPAddress wanAddress, string connection, Uri etcdLeader, TimeProvider time)
    : IAsyncDisposable
{
    public const int Keys = 128;

    // Each datacenter has its own network namespace.
    private const int FirstSiloPort = 11700;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan JoinPatience = TimeSpan.FromMinutes(3);

    private readonly BenchData data = new(Keys, valueBytes: 256, seed: 1);
    private readonly List<IHost> silos = [];
    private readonly Dictionary<string, IServiceProvider> applications = [];
    private readonly Dictionary<string, IGrainFactory> sharedApplications = [];
    private IMultiDcConnection? client;
    private MultiDcLocks? locks;
    private EtcdTarget? etcd;

    /// <summary>Also writes the keys or activates the grains, so that no turn pays for that.</summary>
    public async Task<TimedOperation> PrepareAsync(string system, string keyspace, string workload, CancellationToken stop)
    {
        if (system == "etcd")
        {
            etcd ??= await EtcdTarget.ConnectAsync([new(etcdLeader, null)], leaderOnly: false, connections: 1, Timeout, stop);
            return await PrepareKeysAsync(etcd, workload, stop);
        }

        client ??= await MultiDcConnection.ConnectAsync(connection, stop);
        locks ??= new(client, time, Random.Shared.NextDouble);
        return workload switch
        {
            "grain" => await PrepareGrainsAsync(keyspace, stop),
            "lock" => key => AcquireAsync(locks, keyspace, key, stop),
            "activation" => PrepareActivations(await StartApplicationAsync(keyspace, stop)),
            "session" => await PrepareSessionsAsync(await StartApplicationAsync(keyspace, stop), stop),
            "event" => PrepareFirstEvents(await StartApplicationAsync(keyspace, stop), stop),
            "cached" => await PrepareCachedReadsAsync(await JoinSharedApplicationAsync(keyspace, stop), stop),
            "local" => await PrepareLocalReadsAsync(await JoinSharedApplicationAsync(keyspace, stop)),
            "transaction" => Timed(key => IncrementAsync(client.Keyspace(keyspace), $"counter/{datacenter}-{key}", stop)),
            "transfer" => Timed(key => TransferAsync(client.Keyspace(keyspace), $"account/{datacenter}-{key}", stop)),
            "orleans-cold" => PrepareColdTransactions(await StartApplicationAsync(keyspace, stop)),
            "orleans-warm" => await PrepareWarmTransactionsAsync(await StartApplicationAsync(keyspace, stop)),
            _ => await PrepareKeysAsync(new MultiDcTarget(client, null, keyspace, Timeout), workload, stop),
        };
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var silo in silos)
        {
            await silo.StopAsync();
            await ((IAsyncDisposable)silo).DisposeAsync();
        }

        locks?.Dispose();
        if (client is not null)
        {
            await client.DisposeAsync();
        }

        if (etcd is not null)
        {
            await etcd.DisposeAsync();
        }
    }

    private static async Task RequireAsync(ValueTask<OperationOutcome> operation)
    {
        if ((await operation).Failure is { } failure)
        {
            throw new InvalidOperationException(failure);
        }
    }

    private static Task IncrementAsync(MultiDcKeyspace keyspace, string key, CancellationToken stop) =>
        keyspace.TransactAsync(async transaction => transaction.Put(key, $"{await transaction.GetNumberAsync(key) + 1}"), stop);

    private static Task TransferAsync(MultiDcKeyspace keyspace, string pair, CancellationToken stop) => keyspace.TransactAsync(
        async transaction =>
        {
            transaction.Put($"{pair}/from", $"{await transaction.GetNumberAsync($"{pair}/from") - 1}");
            transaction.Put($"{pair}/to", $"{await transaction.GetNumberAsync($"{pair}/to") + 1}");
        },
        stop);

    private static Task TransferAsync(IServiceProvider application, string pair)
    {
        var grains = application.GetRequiredService<IGrainFactory>();
        return application.GetRequiredService<ITransactionClient>().RunTransaction(TransactionOption.Create, () => Task.WhenAll(
            grains.GetGrain<IAccountGrain>($"{pair}-from").AddAsync(-1), grains.GetGrain<IAccountGrain>($"{pair}-to").AddAsync(1)));
    }

    private TimedOperation PrepareColdTransactions(IServiceProvider application) =>
        Timed(_ => TransferAsync(application, $"{Guid.NewGuid()}"));

    private async Task<TimedOperation> PrepareWarmTransactionsAsync(IServiceProvider application)
    {
        foreach (var keys in Enumerable.Range(0, Keys).Chunk(16))
        {
            await Task.WhenAll(keys.Select(key => TransferAsync(application, $"{key}")));
        }

        return Timed(key => TransferAsync(application, $"{key}"));
    }

    private async Task<TimedOperation> PrepareKeysAsync(IBenchTarget target, string workload, CancellationToken stop)
    {
        await Task.WhenAll(Enumerable.Range(0, Keys).Select(PutAsync));
        return Timed(workload == "get" ? GetAsync : PutAsync);

        Task PutAsync(int key) => RequireAsync(target.PutAsync(0, data.Key(key), NextValue(), stop));

        Task GetAsync(int key) => RequireAsync(target.GetAsync(0, data.Key(key), stop));
    }

    // The silo is a cluster of its own in this process, so only the write of the state crosses the WAN.
    private async Task<TimedOperation> PrepareGrainsAsync(string keyspace, CancellationToken stop)
    {
        var address = new IPEndPoint(IPAddress.Loopback, FirstSiloPort + silos.Count);
        var silo = GrainSilo.Build(address, gatewayPort: 0, address, connection, Store.MultiDc, keyspace);
        await silo.StartAsync(stop);
        silos.Add(silo);
        var grains = silo.Services.GetRequiredService<IGrainFactory>();

        // A few at a time, because a new silo on a busy machine would exceed Orleans' timeout.
        foreach (var keys in Enumerable.Range(0, Keys).Chunk(16))
        {
            await Task.WhenAll(keys.Select(WriteAsync));
        }

        return Timed(WriteAsync);

        Task WriteAsync(int key) => grains.GetGrain<IEntryGrain>($"{datacenter}-{key}").PutAsync(NextValue().ToArray());
    }

    private async Task<IServiceProvider> StartApplicationAsync(string keyspace, CancellationToken stop)
    {
        if (!applications.TryGetValue(keyspace, out var services))
        {
            var host = ApplicationHost.Build(datacenter, new(IPAddress.Loopback, FirstSiloPort + silos.Count), connection, keyspace);
            await host.StartAsync(stop);
            silos.Add(host);
            services = applications[keyspace] = host.Services;
        }

        return services;
    }

    private async Task<IGrainFactory> JoinSharedApplicationAsync(string keyspace, CancellationToken stop)
    {
        if (!sharedApplications.TryGetValue(keyspace, out var grains))
        {
            var host = ApplicationHost.BuildShared(datacenter, new(wanAddress, FirstSiloPort + silos.Count), connection, keyspace);
            await host.StartAsync(stop);
            silos.Add(host);
            grains = sharedApplications[keyspace] = host.Services.GetRequiredService<IGrainFactory>();
        }

        return grains;
    }

    // The grain lives in the nearest other datacenter, so a miss costs the one round trip that the cache should save.
    private async Task<TimedOperation> PrepareCachedReadsAsync(IGrainFactory grains, CancellationToken stop)
    {
        var home = datacenter == "dc1" ? "dc2" : "dc1";
        var startedAt = time.GetTimestamp();
        while (time.GetElapsedTime(startedAt) < JoinPatience)
        {
            // A grain is activated elsewhere until its home's silo has started.
            var grain = grains.GetGrain<ICachedReadGrain>($"{home}/{Guid.NewGuid()}");
            if (await grain.GetClusterAsync() == home)
            {
                return TimedRead(grain.GetClusterAsync, home);
            }

            await Task.Delay(TimeSpan.FromSeconds(1), time, stop);
        }

        throw new TimeoutException($"the cluster {home} has not joined the application");
    }

    private async Task<TimedOperation> PrepareLocalReadsAsync(IGrainFactory grains)
    {
        var grain = grains.GetGrain<ILocalReadGrain>(datacenter);
        await grain.GetClusterAsync();
        return TimedRead(grain.GetClusterAsync, datacenter);
    }

    private TimedOperation TimedRead(Func<Task<string>> getCluster, string expected) => Timed(async _ =>
    {
        if (await getCluster() != expected)
        {
            throw new InvalidOperationException($"the grain has left {expected}");
        }
    });

    private TimedOperation PrepareActivations(IServiceProvider application)
    {
        var grains = application.GetRequiredService<IGrainFactory>();
        return Timed(_ => grains.GetGrain<IEntryGrain>($"{Guid.NewGuid()}").GetAsync());
    }

    // ASP.NET Core's middleware makes these two calls for a request that reads its session.
    private async Task<TimedOperation> PrepareSessionsAsync(IServiceProvider application, CancellationToken stop)
    {
        var cache = application.GetRequiredService<IDistributedCache>();
        var expiration = new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromMinutes(20) };
        await Task.WhenAll(Enumerable.Range(0, Keys).Select(key => cache.SetAsync($"{key}", NextValue().ToArray(), expiration, stop)));
        return Timed(async key =>
        {
            _ = await cache.GetAsync($"{key}", stop) ?? throw new InvalidOperationException("the session has expired");
            await cache.RefreshAsync($"{key}", stop);
        });
    }

    private TimedOperation PrepareFirstEvents(IServiceProvider application, CancellationToken stop)
    {
        var streams = application.GetRequiredService<IClusterClient>().GetStreamProvider(ApplicationHost.StreamProvider);
        var awaited = application.GetRequiredService<ConcurrentDictionary<string, TaskCompletionSource>>();
        return Timed(async _ =>
        {
            var key = $"{Guid.NewGuid()}";
            var handled = awaited[key] = new(TaskCreationOptions.RunContinuationsAsynchronously);
            await streams.GetStream<string>(FirstEventGrain.Namespace, key).OnNextAsync(key);
            await handled.Task.WaitAsync(Timeout, time, stop);
        });
    }

    // The release is not part of the latency.
    private async Task<TimeSpan> AcquireAsync(MultiDcLocks from, string keyspace, int key, CancellationToken stop)
    {
        var startedAt = time.GetTimestamp();
        await using var held = await from.TryAcquireAsync(keyspace, $"{datacenter}-{key}", Timeout, TimeSpan.Zero, null, stop)
            ?? throw new InvalidOperationException("the lock is still held");
        return time.GetElapsedTime(startedAt);
    }

    private ReadOnlyMemory<byte> NextValue() => data.Value(new SeededRandomSource((ulong)Random.Shared.NextInt64()));

    private TimedOperation Timed(Func<int, Task> operation) => async key =>
    {
        var startedAt = time.GetTimestamp();
        await operation(key);
        return time.GetElapsedTime(startedAt);
    };
}
