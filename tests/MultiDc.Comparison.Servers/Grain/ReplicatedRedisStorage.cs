using Microsoft.Extensions.DependencyInjection;
using Orleans.Persistence;
using Orleans.Providers;
using Orleans.Storage;
using StackExchange.Redis;

namespace MultiDc.Comparison.Servers.Grain;

/// <summary>Orleans' Redis provider, except that a write waits until the primary and one replica have flushed it.</summary>
internal sealed class ReplicatedRedisStorage(IGrainStorage inner, IDatabase database) : IGrainStorage
{
    private const string InnerName = "redis";

    private readonly RedisReplication replication = new(database);

    public static ISiloBuilder AddAsDefault(ISiloBuilder silo, string connection)
    {
        // WAITAOF covers only the writes of its own connection.
        silo.Services.AddSingleton<IConnectionMultiplexer>(_ => ConnectionMultiplexer.Connect(connection));
        silo.Services.AddOptions<RedisStorageOptions>(InnerName).Configure<IConnectionMultiplexer>(
            static (storage, shared) => storage.CreateMultiplexer = _ => Task.FromResult((shared, true)));
        silo.AddRedisGrainStorage(InnerName, storage => storage.ConfigurationOptions = ConfigurationOptions.Parse(connection));
        silo.Services.AddSingleton<IGrainStorage>(static services => new ReplicatedRedisStorage(
            services.GetRequiredKeyedService<IGrainStorage>(InnerName),
            services.GetRequiredService<IConnectionMultiplexer>().GetDatabase()));
        silo.Services.AddKeyedSingleton(
            ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, static (services, _) => services.GetRequiredService<IGrainStorage>());
        return silo;
    }

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        inner.ReadStateAsync(stateName, grainId, grainState);

    public async Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        await inner.WriteStateAsync(stateName, grainId, grainState).ConfigureAwait(false);
        await replication.WaitAsync().ConfigureAwait(false);
    }

    public async Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        await inner.ClearStateAsync(stateName, grainId, grainState).ConfigureAwait(false);
        await replication.WaitAsync().ConfigureAwait(false);
    }
}
