using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.Shared;
using Orleans.Providers;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>
/// Where the records of global grains are. These options stand apart, because a storage's options need the silo's manifest, and that needs
/// <see cref="MultiDcGlobalGrainOptions"/>.
/// </summary>
internal sealed class OwnershipOptions : MultiDcProviderOptions
{
    public void Fill(IServiceProvider services)
    {
        var own = services.GetRequiredService<IOptions<MultiDcGlobalGrainOptions>>().Value;
        var storage = services.OptionsOf<MultiDcStorageOptions>(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME);
        MultiDcProviderOptions client = own is { ServiceKey: null, ConnectionName: null, ConnectionString: null } ? storage : own;
        (ServiceKey, ConnectionName, ConnectionString) = (client.ServiceKey, client.ConnectionName, client.ConnectionString);
        (Application, Keyspace) = (own.Application ?? storage.Application, own.Keyspace == Keyspace ? storage.Keyspace : own.Keyspace);
    }

    /// <summary>True if a grain's states in this storage are in the shard of its claim.</summary>
    public bool SharesKeysWith(MultiDcProviderOptions storage, IServiceProvider services) => Keyspace == storage.Keyspace
        && new ProviderConnection(services, this).Application == new ProviderConnection(services, storage).Application;

    internal override IEnumerable<string> OwnProblems(IServiceProvider services, string name) =>
        new GlobalGrainRules(services).FindProblems();
}
