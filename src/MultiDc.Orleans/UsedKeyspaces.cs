using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.Ports;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansApplications;

/// <summary>The keyspaces that this process's providers really use, after the application has applied its own settings.</summary>
/// <param name="Client">The client of some providers. The others may have their own, for the same system or another one.</param>
/// <param name="Own">The options of the providers with this client.</param>
/// <param name="All">The options of all providers of the application.</param>
internal sealed record UsedKeyspaces(
    IMultiDcClient Client, IReadOnlyList<MultiDcProviderOptions> Own, IReadOnlyList<MultiDcProviderOptions> All)
{
    public IReadOnlyList<string> Names => [.. Own.Select(static one => one.Keyspace).Distinct().Order(StringComparer.Ordinal)];

    /// <summary>Null if this client does no clustering.</summary>
    public MultiDcClusteringOptions? Clustering => Own.OfType<MultiDcClusteringOptions>().FirstOrDefault();

    public bool HasState => Own.Any(IsOfState);

    /// <summary>The keyspaces of state, reminders, streams and global grains, with any client.</summary>
    public IReadOnlyList<string> State => [.. All.Where(IsOfState).Select(static one => one.Keyspace).Distinct()];

    /// <summary>Null if this client keeps no reminders.</summary>
    public string? Reminders => Own.OfType<MultiDcReminderTableOptions>().FirstOrDefault()?.Keyspace;

    /// <summary>The keyspaces of state, streams and global grains, with any client.</summary>
    public IReadOnlyList<string> Grains =>
        [.. All.Where(IsOfState).Except(All.OfType<MultiDcReminderTableOptions>()).Select(static one => one.Keyspace).Distinct()];

    /// <summary>One for each client. Providers with another application name are left out.</summary>
    public static IEnumerable<UsedKeyspaces> Of(IServiceProvider services, string application)
    {
        var doesClustering = new ApplicationPlace(services).DoesClustering;
        MultiDcProviderOptions[] all =
        [
            .. services.GetServices<IConfigurationValidator>().OfType<ProviderValidator>().Select(static one => one.Options)
                .Where(options => doesClustering || options is not MultiDcClusteringOptions)
                .Where(options => new ProviderConnection(services, options).Application == application),
        ];
        return all.GroupBy(options => new ProviderConnection(services, options).Client)
            .Select(providers => new UsedKeyspaces(providers.Key, [.. providers], all));
    }

    /// <summary>The kinds of data that a provider with this client stores, but that no provider looks for in this keyspace.</summary>
    public IEnumerable<(string Kind, string Prefix)> KindsOutside(string keyspace, ApplicationKeys keys)
    {
        if (IsElsewhere<MultiDcStorageOptions>())
        {
            yield return ("grain state", keys.AllStates);
        }

        if (IsElsewhere<MultiDcReminderTableOptions>())
        {
            yield return ("reminders", keys.AllReminders);
        }

        if (IsElsewhere<OwnershipOptions>())
        {
            yield return ("streams", keys.AllStreams);
        }

        bool IsElsewhere<TOptions>()
            where TOptions : MultiDcProviderOptions =>
            Own.OfType<TOptions>().Any() && All.OfType<TOptions>().All(one => one.Keyspace != keyspace);
    }

    private static bool IsOfState(MultiDcProviderOptions options) =>
        options is not (MultiDcClusteringOptions or MultiDcGrainDirectoryOptions);
}
