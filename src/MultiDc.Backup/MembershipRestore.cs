using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>Restores no keys of a membership keyspace, because they all belong to running silos.</summary>
internal sealed class MembershipRestore(BackupRestore restore, Reporter progress)
{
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
            await restore.CreateAsync(backup, name, closedFor: null, cancellationToken).ConfigureAwait(false);
            await restore.LimitAsync(backup, name, cancellationToken).ConfigureAwait(false);
        }

        progress.Notice($"{name}: no keys are restored, because it is a membership keyspace. Silos register again when they start");
        return new(backup.Settings.Name, name, Written: 0, Same: 0, Deleted: 0, Expired: 0);
    }
}
