using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders.Clustering;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Routing.Links;
using MultiDc.Routing.Tls;
using Orleans.Messaging;

namespace MultiDc.OrleansProviders.Ports;

/// <summary>
/// Finds the provider that decides who belongs to the application: the clustering, which silos and clients configure alike, or else the
/// global grains. In a silo, these default to the default grain storage.
/// </summary>
internal sealed class ApplicationPlace(IServiceProvider services)
{
    public bool IsSilo => services.GetService<ILocalSiloDetails>() is not null;

    /// <summary>False also if a later registration has replaced MultiDc's clustering.</summary>
    public bool DoesClustering => services.GetService<IMembershipTable>() is { } table
        ? table is MultiDcMembershipTable
        : services.GetService<IGatewayListProvider>() is MultiDcGatewayListProvider;

    public bool HasGlobalGrains => services.GetService<ClusterDelivery>() is not null;

    public ApplicationAccess Access => new(new ProviderConnection(services, Provider).Application ?? "default", Provider.Keyspace);

    private MultiDcProviderOptions Provider => field ??= FindProvider();

    /// <summary>The provider's connections to MultiDc. Null if it has no certificate.</summary>
    public IDatacenterLinks? FindSecuredLinks()
    {
        var connection = new ProviderConnection(services, Provider);

        // An Orleans client with only global grains connects to MultiDc for no other reason, so look at its settings first.
        if (!IsSilo && !DoesClustering && !MayHaveCertificate(connection))
        {
            return null;
        }

        return connection.Client.Links is { Security.Files: not null } links ? links : null;
    }

    private bool MayHaveCertificate(ProviderConnection connection) =>
        Provider is not { ServiceKey: null, ConnectionName: null, ConnectionString: null }
        || services.GetService<ClientSettings>() is not null
        || (connection.IsConfigured && services.GetRequiredService<HostClients>().ReadConfiguration().Tls.IsOn);

    private MultiDcProviderOptions FindProvider()
    {
        if (DoesClustering)
        {
            return services.OptionsOf<MultiDcClusteringOptions>(Options.DefaultName);
        }

        if (!IsSilo)
        {
            return services.OptionsOf<MultiDcGlobalGrainOptions>(Options.DefaultName);
        }

        var ownership = new OwnershipOptions();
        ownership.Fill(services);
        return ownership;
    }
}
