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

/// <summary>One datacenter's application, with global grains, streams and sessions. Its silo is a cluster of its own.</summary>
internal static class ApplicationHost
{
    public const string StreamProvider = "events";

    private static readonly Type[] Classes = [typeof(EntryGrain), typeof(FirstEventGrain)];

    public static IHost Build(string datacenter, IPEndPoint address, string connection, string keyspace)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddCommandLine([$"MultiDc:Application=latency-{datacenter}", $"ConnectionStrings:multidc={connection}"]);
        builder.Logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning);
        builder.Services.Configure<ConsoleLoggerOptions>(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddSingleton(new ConcurrentDictionary<string, TaskCompletionSource>());
        builder.Services.AddMultiDcCache(cache => cache.Keyspace = keyspace);
        builder.Services.PostConfigure<GrainTypeOptions>(static types => types.Classes.RemoveWhere(IsOfAnotherBenchmark));
        builder.UseOrleans(silo => silo
            .Configure<ClusterOptions>(cluster => cluster.ClusterId = datacenter)
            .UseDevelopmentClustering(address)
            .ConfigureEndpoints(address.Address, address.Port, gatewayPort: 0, listenOnAnyHostAddress: false)
            .AddMultiDcGrainStorageAsDefault(storage => storage.Keyspace = keyspace)
            .AddMultiDcStreams(StreamProvider)
            .UseMultiDcGlobalGrains(static global => global.AllApplicationGrains = true));
        return builder.Build();
    }

    private static bool IsOfAnotherBenchmark(Type type) => !Classes.Contains(type)
        && type.Assembly.GetName().Name is ("MultiDc.Comparison" or "MultiDc.Comparison.Servers" or "MultiDc.Trials");
}
