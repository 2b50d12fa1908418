using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.Shared;
using Orleans.Configuration;
using Orleans.Messaging;

namespace MultiDc.OrleansProviders.Clustering;

/// <summary>Tells an Orleans client the gateways of the active silos. It writes nothing, so the right to read is enough.</summary>
internal sealed partial class MultiDcGatewayListProvider(
    ClusterStore store, IOptions<GatewayOptions> options, ILogger<MultiDcGatewayListProvider> logger) : IGatewayListProvider
{
    private volatile bool hasSeenTable;

    public TimeSpan MaxStaleness => options.Value.GatewayListRefreshPeriod;

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProvider() => InitializeGatewayListProviderAsync(default);

    public Task<IList<Uri>> GetGateways() => GetGatewaysAsync(default);

    public Task InitializeGatewayListProviderAsync(CancellationToken cancellationToken) =>
        store.InitializeAsync(createTable: false, cancellationToken);

    public async Task<IList<Uri>> GetGatewaysAsync(CancellationToken cancellationToken)
    {
        if (await store.GetTableAsync(cancellationToken).ConfigureAwait(false) is not { } entry)
        {
            LogNoTable(logger, store.TableKey, store.Keyspace.Name);

            // After an exception the client keeps the gateways that it has.
            return hasSeenTable ? throw new OrleansException($"The membership table '{store.TableKey}' is gone from MultiDc.") : [];
        }

        hasSeenTable = true;
        return
        [
            .. from member in StoredValue.JsonOf<StoredTable>(entry).Members
               where member is { Status: SiloStatus.Active, ProxyPort: not 0 }
               select SiloAddress.New(member.Silo.Endpoint.Address, member.ProxyPort, member.Silo.Generation).ToGatewayUri(),
        ];
    }

    [LoggerMessage(
        6301, LogLevel.Warning,
        "No membership table {Key} in keyspace {Keyspace}. Start a silo, or give this client the silos' Application and ClusterId")]
    private static partial void LogNoTable(ILogger logger, string key, string keyspace);
}
