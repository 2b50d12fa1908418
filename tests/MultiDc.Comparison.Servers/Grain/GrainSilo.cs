using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using Orleans.Configuration;
using Orleans.Providers;
using StackExchange.Redis;

namespace MultiDc.Comparison.Servers.Grain;

/// <summary>A silo as an Orleans application has it: defaults, and one provider of grain storage.</summary>
internal static class GrainSilo
{
    /// <summary>The cluster's name, and its service's.</summary>
    public const string Cluster = "comparison";

    public static IHost Build(
        IPEndPoint silo, int gatewayPort, IPEndPoint primary, string connectionString, Store store = Store.Postgres,
        string keyspace = "default")
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning);
        builder.Services.Configure<ConsoleLoggerOptions>(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.UseOrleans(orleans =>
        {
            orleans.Configure<ClusterOptions>(static cluster => (cluster.ClusterId, cluster.ServiceId) = (Cluster, Cluster));

            // The first silo's memory: memberships take no part in an operation.
            orleans.UseDevelopmentClustering(primary);
            orleans.ConfigureEndpoints(silo.Address, silo.Port, gatewayPort, listenOnAnyHostAddress: false);
            AddStorage(orleans, store, connectionString, keyspace);
            orleans.Services.AddKeyedSingleton<IControllable, SiloUseTeller>(SiloUseTeller.Name);
        });
        return builder.Build();
    }

    private static ISiloBuilder AddStorage(ISiloBuilder silo, Store store, string connection, string keyspace) => store switch
    {
        Store.Redis => silo.AddRedisGrainStorageAsDefault(storage => storage.ConfigurationOptions = ConfigurationOptions.Parse(connection)),
        Store.ReplicatedRedis => ReplicatedRedisStorage.AddAsDefault(silo, connection),
        Store.MultiDc => silo.AddMultiDcGrainStorageAsDefault(storage =>
        {
            storage.Application = Cluster;
            storage.ConnectionString = connection;
            storage.Keyspace = keyspace;
        }),
        _ => silo.AddAdoNetGrainStorageAsDefault(storage => (storage.Invariant, storage.ConnectionString) = ("Npgsql", connection)),
    };
}

/// <summary>Where the grains keep their state.</summary>
internal enum Store
{
    Postgres,
    Redis,
    ReplicatedRedis,
    MultiDc,
}
