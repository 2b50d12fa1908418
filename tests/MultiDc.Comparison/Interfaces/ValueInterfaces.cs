using System.Diagnostics;
using System.Net.Http.Json;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.StackExchangeRedis;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.AspNetCore;
using MultiDc.Client;
using MultiDc.Comparison.Etcd;
using MultiDc.Comparison.Servers.Grain;
using StackExchange.Redis;

namespace MultiDc.Comparison.Interfaces;

/// <summary>The interfaces that put and get bytes.</summary>
internal static class ValueInterfaces
{
    // Unlike a sliding expiration, it makes no get write.
    private static readonly DistributedCacheEntryOptions Expiration = new() { AbsoluteExpirationRelativeToNow = TimeSpan.FromHours(1) };

    public static async Task<List<Load>> PrepareClientAsync(Stage stage) =>
        await ValueLoads.PrepareAsync("Client", Load.Callers, await ConnectAsync(stage), ConnectToEtcd(stage));

    public static async Task<List<Load>> PrepareCacheAsync(Stage stage)
    {
        var host = await stage.StartHostAsync(static builder => builder.Services.AddMultiDcCache());
        IConnectionMultiplexer redis = stage.Keep(await ConnectionMultiplexer.ConnectAsync(stage["redis"]));
        var options = new RedisCacheOptions { ConnectionMultiplexerFactory = () => Task.FromResult(redis) };
        var replication = new RedisReplication(redis.GetDatabase());
        return await ValueLoads.PrepareAsync(
            "Cache", Load.Callers, OfCache(Load.MultiDc, host.GetRequiredService<IDistributedCache>(), static () => Task.CompletedTask),
            OfCache("Redis", stage.KeepDisposable(new RedisCache(options)), replication.WaitAsync));
    }

    public static Task<List<Load>> PrepareConsulAsync(Stage stage) => ValueLoads.PrepareAsync(
        "Consul API", Load.Callers, OfConsulApi(stage, Load.MultiDc, stage["consul-api"]), OfConsulApi(stage, "Consul", stage["consul"]));

    public static Task<List<Load>> PrepareCommandLineAsync(Stage stage) => ValueLoads.PrepareAsync(
        "Command line", callers: 1, OfTool(stage["tool"], stage["multidc"]), OfEtcdctl(stage["etcd"]));

    private static async Task<ValueStore> ConnectAsync(Stage stage)
    {
        var keyspace = stage.Keep(await MultiDcConnection.ConnectAsync(stage["multidc"])).Keyspace("default");
        return new(Load.MultiDc, (key, value) => keyspace.PutAsync(key, value), async key => await keyspace.GetBytesAsync(key));
    }

    private static ValueStore ConnectToEtcd(Stage stage)
    {
        var etcd = stage.KeepDisposable(new EtcdClient(new(stage["etcd"])));
        return new("etcd", etcd.PutAsync, async key => (await etcd.GetAsync(key))?.Value.Memory ?? default);
    }

    private static ValueStore OfCache(string name, IDistributedCache cache, Func<Task> waitForReplica)
    {
        return new(name, SetAsync, async key => await cache.GetAsync(key));

        async Task SetAsync(string key, ReadOnlyMemory<byte> value)
        {
            await cache.SetAsync(key, value.ToArray(), Expiration);
            await waitForReplica();
        }
    }

    private static ValueStore OfConsulApi(Stage stage, string name, string address)
    {
        var http = stage.KeepDisposable(new HttpClient(new SocketsHttpHandler { UseProxy = false }));
        return new(name, PutAsync, async key => await http.GetByteArrayAsync($"{address}/v1/kv/{key}?raw&consistent"));

        async Task PutAsync(string key, ReadOnlyMemory<byte> value)
        {
            using var content = new ReadOnlyMemoryContent(value);
            using var response = await http.PutAsync($"{address}/v1/kv/{key}", content);
            Load.Require(await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<bool>(), "a put was refused");
        }
    }

    private static ValueStore OfTool(string tool, string connection)
    {
        return new(Load.MultiDc, (key, value) => RunAsync(Start("put", key, "-"), value), key => RunAsync(Start("get", key, "--raw")));

        ProcessStartInfo Start(params string[] arguments)
        {
            var start = new ProcessStartInfo(tool, arguments) { Environment = { ["MULTIDC_CONNECTION"] = connection } };

            // A user's shell does not have the benchmark's settings of the runtime.
            foreach (var setting in (string[])["DOTNET_GCgen0size", "DOTNET_TieredPGO", "DOTNET_TC_CallCountThreshold"])
            {
                start.Environment.Remove(setting);
            }

            return start;
        }
    }

    private static ValueStore OfEtcdctl(string endpoint)
    {
        // It ends a value with a line break.
        return new(
            "etcdctl", (key, value) => RunAsync(Start("put", key), value),
            async key => (await RunAsync(Start("get", key, "--print-value-only")))[..^1]);

        ProcessStartInfo Start(params string[] arguments) => new("etcdctl", ["--endpoints", endpoint, .. arguments]);
    }

    private static async Task<ReadOnlyMemory<byte>> RunAsync(ProcessStartInfo start, ReadOnlyMemory<byte> input = default)
    {
        start.RedirectStandardInput = start.RedirectStandardOutput = true;
        using var process = Process.Start(start)!;
        await process.StandardInput.BaseStream.WriteAsync(input);
        process.StandardInput.Close();
        using var output = new MemoryStream();
        await process.StandardOutput.BaseStream.CopyToAsync(output);
        await process.WaitForExitAsync();
        Load.Require(process.ExitCode == 0, $"{start.FileName} has exited with code {process.ExitCode}");
        return output.ToArray();
    }
}
