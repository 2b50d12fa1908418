using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.Applications;
using MultiDc.OrleansProviders.Clustering;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;
using Orleans.Configuration;

namespace MultiDc.OrleansApplications;

/// <summary>Finds data or running silos of the application that this process would overlook, because its defaults differ.</summary>
internal sealed partial class Misplacement(
    IServiceProvider services, ApplicationSettings settings, UsedKeyspaces used, ReadableKeys readable, RingSnapshot ring, ILogger logger)
{
    private const string Section = ApplicationLayout.Section;
    private const string FormerDefault = "default";
    private const string ToIgnore = $"To ignore it, set {Section}:StartEmpty to true.";

    private readonly string name = settings.Layout.Name;
    private readonly string clusterId = services.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId;

    private IEnumerable<string> Keyspaces => readable.KeyspacesOf(ring, name);

    /// <summary>Describes the first finding and its remedy. Null if there is none.</summary>
    /// <exception cref="MultiDcException">A keyspace does not answer.</exception>
    public async Task<string?> FindAsync(CancellationToken cancellationToken)
    {
        if (await FindRemindersAsync(cancellationToken).ConfigureAwait(false) is { } former)
        {
            return $"It has reminders in keyspace '{former}', which would no longer fire, because it would look in '{used.Reminders}'. To "
                + $"keep them, set {Section}:ReminderKeyspace to '{former}'. {ToIgnore}";
        }

        string[] onlyForReminders = [.. used.State.Except(used.Grains)];
        if (used.HasState
            && await readable.FindDataElsewhereAsync(ring, name, used.Grains, onlyForReminders, cancellationToken).ConfigureAwait(false)
                is { } other)
        {
            return $"Its data is in keyspace '{other}', so it would start with empty state in '{used.Grains[0]}'. To keep the data, set "
                + $"{Section}:Keyspace to '{other}'. {ToIgnore}";
        }

        return await FindPartAsync(cancellationToken).ConfigureAwait(false)
            ?? await FindClusterAsync(cancellationToken).ConfigureAwait(false);
    }

    // Returns the keyspace whose reminders would be left behind because ReminderKeyspace was added, changed or removed.
    private async Task<string?> FindRemindersAsync(CancellationToken cancellationToken)
    {
        if (used.Reminders is not { } own)
        {
            return null;
        }

        foreach (var keyspace in used.Grains.Except([own]))
        {
            if (await readable.HasRemindersAsync(ring, keyspace, name, cancellationToken).ConfigureAwait(false))
            {
                return keyspace;
            }
        }

        if (await readable.HasRemindersAsync(ring, own, name, cancellationToken).ConfigureAwait(false))
        {
            return null;
        }

        try
        {
            return await readable.FindReminderKeyspaceAsync(ring, name, used.State, cancellationToken).ConfigureAwait(false);
        }
        catch (MultiDcException failure)
        {
            // An application without reminders searches at every start, and must not depend on the keyspaces of others.
            LogNotSearched(logger, failure.Message);
            return null;
        }
    }

    // Providers that named no keyspace used "default", even if the others had their own.
    private async Task<string?> FindPartAsync(CancellationToken cancellationToken)
    {
        foreach (var (kind, prefix) in Keyspaces.Contains(FormerDefault) ? used.KindsOutside(FormerDefault, new(name)) : [])
        {
            if (await readable.HasKeysAsync(FormerDefault, prefix, cancellationToken).ConfigureAwait(false))
            {
                return $"It has {kind} in keyspace '{FormerDefault}', where it would no longer look. To keep that data, add its provider "
                    + $"with this keyspace before the call. {ToIgnore}";
            }
        }

        return null;
    }

    // A second membership table would split the cluster in two.
    private async Task<string?> FindClusterAsync(CancellationToken cancellationToken)
    {
        if (used.Clustering is not { } own)
        {
            return null;
        }

        // A cluster that has started here before must not depend on other keyspaces, which may be down during a failover.
        if (Keyspaces.Contains(own.Keyspace)
            && await OpenTable(own.Keyspace, clusterId).GetTableAsync(cancellationToken).ConfigureAwait(false) is not null)
        {
            return null;
        }

        foreach (var keyspace in Keyspaces)
        {
            if (await IsRunningAsync(keyspace, clusterId, cancellationToken).ConfigureAwait(false) && keyspace != own.Keyspace)
            {
                return $"Silos of its cluster are running with their membership in keyspace '{keyspace}', so they would not find this "
                    + $"process in '{own.Keyspace}'. Set {Section}:MembershipKeyspace to '{keyspace}', or stop those silos first.";
            }

            if (settings.HasDerivedClusterId
                && await IsRunningAsync(keyspace, ClusterOptions.DefaultClusterId, cancellationToken).ConfigureAwait(false))
            {
                return $"Its running silos have Orleans' default ClusterId, but this process would form the cluster '{clusterId}'. Set "
                    + $"Orleans:ClusterId to '{ClusterOptions.DefaultClusterId}' to join them, or to another name to run beside them.";
            }
        }

        return null;
    }

    private async Task<bool> IsRunningAsync(string keyspace, string cluster, CancellationToken cancellationToken)
    {
        var store = OpenTable(keyspace, cluster);
        if (await store.GetTableAsync(cancellationToken).ConfigureAwait(false) is null)
        {
            return false;
        }

        var (table, heartbeats) = await store.ScanAsync(cancellationToken).ConfigureAwait(false);
        var membership = services.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value;
        var silentSince = TimeProvider.System.GetUtcNow().UtcDateTime
            - (membership.IAmAliveTablePublishTimeout * membership.NumMissedTableIAmAliveLimit);
        return table is not null && StoredValue.JsonOf<StoredTable>(table).Members
            .Select(member => member.ToEntry(heartbeats.GetValueOrDefault(store.HeartbeatKey(member.Silo))))
            .Any(silo => silo.Status == SiloStatus.Active && silo.IAmAliveTime > silentSince);
    }

    private ClusterStore OpenTable(string keyspace, string cluster)
    {
        var own = used.Clustering!;
        var place = new MultiDcClusteringOptions
        {
            Application = name,
            Keyspace = keyspace,
            ServiceKey = own.ServiceKey,
            ConnectionName = own.ConnectionName,
            ConnectionString = own.ConnectionString,
        };
        return ActivatorUtilities.CreateInstance<ClusterStore>(
            services, Options.Create(place), Options.Create(new ClusterOptions { ClusterId = cluster }));
    }

    [LoggerMessage(6804, LogLevel.Warning, "The search for the application's reminders in other keyspaces has failed. If it has any "
        + "there, they do not fire, so check the setting ReminderKeyspace: {Reason}")]
    private static partial void LogNotSearched(ILogger logger, string reason);
}
