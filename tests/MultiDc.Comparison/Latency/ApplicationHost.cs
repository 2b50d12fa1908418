using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using MultiDc.AspNetCore;
using MultiDc.Comparison.Servers.Grain;
using Orleans.Configuration;

namespace MultiDc.Comparison.Latency;

/// <summary>One datacenter's silos with global grains. Each silo is a cluster of its own.</summary>
internal static class ApplicationHost
{
    public const string StreamProvider = "events";

    /// <summary>An application that runs only in this datacenter, with global grains, streams and sessions.</summary>
    public static IHost Build(string datacenter, IPEndPoint address, string connection, string keyspace)
    {
        Type[] classes = [typeof(EntryGrain), typeof(FirstEventGrain), typeof(AccountGrain)];
        var builder = CreateBuilder($"latency-{datacenter}", connection, classes);
        builder.Services.AddSingleton(new ConcurrentDictionary<string, TaskCompletionSource>());
        builder.Services.AddMultiDcCache(cache => cache.Keyspace = keyspace);
        builder.UseOrleans(silo => FormCluster(silo, datacenter, address, keyspace)
            .AddMultiDcStreams(StreamProvider)
            .UseTransactions()
            .UseMultiDcGlobalGrains(static global => global.AllApplicationGrains = true));
        return builder.Build();
    }

    /// <summary>A cluster of the application that all datacenters share for reads. The other clusters must reach its address.</summary>
    public static IHost BuildShared(string datacenter, IPEndPoint address, string connection, string keyspace)
    {
        var builder = CreateBuilder("latency-reads", connection, [typeof(CachedReadGrain), typeof(LocalReadGrain)]);
        builder.UseOrleans(silo => FormCluster(silo, datacenter, address, keyspace).UseMultiDcGlobalGrains(static global =>
        {
            global.AllApplicationGrains = true;
            global.ClusterGrains.Add(typeof(LocalReadGrain));
            global.Home = static grain => $"{grain.Key}".Split('/')[0];
        }));
        return builder.Build();
    }

    /// <summary>A host that has only the given classes of the benchmarks' grains.</summary>
    public static HostApplicationBuilder CreateBuilder(string application, string connection, Type[] classes)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddCommandLine([$"MultiDc:Application={application}", $"ConnectionStrings:multidc={connection}"]);
        builder.Logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning);
        builder.Services.Configure<ConsoleLoggerOptions>(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.PostConfigure<GrainTypeOptions>(
            types => types.Classes.RemoveWhere(type => IsOfBenchmark(type) && !classes.Contains(type)));
        return builder;
    }

    private static ISiloBuilder FormCluster(ISiloBuilder silo, string datacenter, IPEndPoint address, string keyspace) => silo
        .Configure<ClusterOptions>(cluster => cluster.ClusterId = datacenter)
        .UseDevelopmentClustering(address)
        .ConfigureEndpoints(address.Address, address.Port, gatewayPort: 0, listenOnAnyHostAddress: false)
        .AddMultiDcGrainStorageAsDefault(storage => storage.Keyspace = keyspace);

    private static bool IsOfBenchmark(Type type) =>
        type.Assembly.GetName().Name is "MultiDc.Comparison" or "MultiDc.Comparison.Servers" or "multidc";
}
