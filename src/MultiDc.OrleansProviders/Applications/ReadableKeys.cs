using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;

namespace MultiDc.OrleansProviders.Applications;

/// <summary>Searches only where the user may read, because silos audit and count every request that they deny.</summary>
internal sealed class ReadableKeys(IMultiDcClient client, CallerReport? caller)
{
    /// <summary>Empty if the client has not logged in.</summary>
    public string User => caller?.User ?? "";

    /// <exception cref="MultiDcException">No datacenter answers.</exception>
    public static async Task<ReadableKeys> OfAsync(IMultiDcClient client, CancellationToken cancellationToken) =>
        new(client, await Client.Integrations.Callers.DescribeAsync(client, cancellationToken).ConfigureAwait(false));

    public bool MayRead(string keyspace, string prefix) =>
        caller is not { Mode: not AccessMode.Off, IsAdministrator: false } || caller.Roles.Any(role =>
            (role.Keyspace == keyspace || role.Keyspace == AccessRole.AllKeyspaces)
            && prefix.StartsWith(role.Prefix, StringComparison.Ordinal));

    /// <exception cref="MultiDcException">The keyspace does not answer.</exception>
    public ValueTask<bool> HasKeysAsync(string keyspace, string prefix, CancellationToken cancellationToken) =>
        client.ScanWithoutValuesAsync(keyspace, KeyInterval.OfPrefix(prefix), cancellationToken).AnyAsync(cancellationToken);

    /// <summary>True if the keyspace has state, reminders or streams of the application.</summary>
    /// <exception cref="MultiDcException">The keyspace does not answer.</exception>
    public async Task<bool> HasDataAsync(string keyspace, string application, CancellationToken cancellationToken)
    {
        var keys = new ApplicationKeys(application);
        foreach (var prefix in new[] { keys.AllStates, keys.AllReminders, keys.AllStreams })
        {
            if (await HasKeysAsync(keyspace, prefix, cancellationToken).ConfigureAwait(false))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The keyspaces in which the user could see keys of the application, also while permissions are only reported.</summary>
    public IEnumerable<string> KeyspacesOf(RingSnapshot ring, string application) => ring.Keyspaces
        .Where(static one => !one.HasRegisters && one.Purpose != KeyspacePurpose.Consul)
        .Where(one => caller?.Mode != AccessMode.Enforce || MayRead(one.Name, $"{application}/"))
        .Select(static one => one.Name);

    /// <summary>
    /// Another keyspace with the application's data, if its own keyspaces have none. Otherwise null. The keyspaces that it uses only for
    /// reminders are skipped, because they say nothing about its state.
    /// </summary>
    /// <exception cref="MultiDcException">A keyspace does not answer.</exception>
    public async Task<string?> FindDataElsewhereAsync(
        RingSnapshot ring, string application, IReadOnlyCollection<string> own, IReadOnlyCollection<string> onlyForReminders,
        CancellationToken cancellationToken)
    {
        foreach (var keyspace in KeyspacesOf(ring, application).Except(onlyForReminders).OrderBy(one => !own.Contains(one)))
        {
            if (await HasDataAsync(keyspace, application, cancellationToken).ConfigureAwait(false))
            {
                return own.Contains(keyspace) ? null : keyspace;
            }
        }

        return null;
    }

    /// <summary>False also if the keyspace does not exist, or the user may not read it.</summary>
    /// <exception cref="MultiDcException">The keyspace does not answer.</exception>
    public async Task<bool> HasRemindersAsync(
        RingSnapshot ring, string keyspace, string application, CancellationToken cancellationToken) =>
        KeyspacesOf(ring, application).Contains(keyspace)
        && await HasKeysAsync(keyspace, new ApplicationKeys(application).AllReminders, cancellationToken).ConfigureAwait(false);

    /// <summary>
    /// Another keyspace that has the application's reminders, but none of its other data. Null if there is none. A keyspace that has both
    /// is probably a restored copy.
    /// </summary>
    /// <exception cref="MultiDcException">A keyspace does not answer.</exception>
    public async Task<string?> FindReminderKeyspaceAsync(
        RingSnapshot ring, string application, IReadOnlyCollection<string> own, CancellationToken cancellationToken)
    {
        var keys = new ApplicationKeys(application);
        var declared = ring.Keyspaces.Where(static one => one.Purpose == KeyspacePurpose.Application).Select(static one => one.Name);
        foreach (var keyspace in declared.Except(own))
        {
            if (await HasRemindersAsync(ring, keyspace, application, cancellationToken).ConfigureAwait(false)
                && !await HasKeysAsync(keyspace, keys.AllGlobal, cancellationToken).ConfigureAwait(false)
                && !await HasKeysAsync(keyspace, keys.AllStates, cancellationToken).ConfigureAwait(false))
            {
                return keyspace;
            }
        }

        return null;
    }
}
