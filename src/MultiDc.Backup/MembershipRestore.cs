using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>Keeps Orleans' membership tables out of restores, because an outdated table can shut down running silos.</summary>
internal sealed class MembershipRestore(BackupRestore restore, Reporter progress)
{
    /// <summary>The warning for a keyspace that has membership tables, but does not declare so.</summary>
    public static string DescribeUndeclared(KeyspaceBackup keyspace) =>
        $"{keyspace.Settings.Name}: warning: this keyspace has Orleans' membership tables, which the restore brings back too. An outdated "
        + "table can shut down running silos. Give membership its own keyspace: see docs/operate/keyspaces.md#purpose";

    /// <summary>The live keyspace decides if it has a purpose, so that a wrong one can be corrected before a restore.</summary>
    public async Task<bool> AppliesToAsync(KeyspaceBackup backup, string name, CancellationToken cancellationToken)
    {
        var live = await restore.ListAsync(name, cancellationToken).ConfigureAwait(false);
        return (live?.Purpose ?? backup.Settings.Purpose) == KeyspacePurpose.Membership;
    }

    /// <summary>Creates the keyspace empty if it is missing, and otherwise leaves it alone.</summary>
    /// <exception cref="BackupException">It cannot be created.</exception>
    public async Task<RestoredKeyspace> RunAsync(KeyspaceBackup backup, string name, CancellationToken cancellationToken)
    {
        if (await restore.ListAsync(name, cancellationToken).ConfigureAwait(false) is null)
        {
            await restore.CreateAsync(backup, name, cancellationToken).ConfigureAwait(false);
            await restore.LimitAsync(backup, name, cancellationToken).ConfigureAwait(false);
        }

        progress.Notice($"{name}: no keys are restored, because it is a membership keyspace. Silos register again when they start");
        return new(backup.Settings.Name, name, Written: 0, Same: 0, Deleted: 0, Expired: 0);
    }
}
