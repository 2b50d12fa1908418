using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>Decides whether a backup of one system may change another. Every kind of restore applies this rule before it writes.</summary>
internal static class RestoreOrigin
{
    /// <param name="work">The restore.</param>
    /// <param name="backup">Its backup.</param>
    /// <param name="named">The system whose backup the user expects. Null if none was named.</param>
    /// <param name="target">The system that is restored into.</param>
    /// <param name="changesLiveData">Finds out whether the restore would change keyspaces that have keys, or permissions.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>True if the restore is allowed only because it changes no live data.</returns>
    /// <exception cref="BackupException">The backup is not of the named system, or the target requires a name.</exception>
    public static async Task<bool> RequireAsync(
        BackupWork work, BackupManifest backup, string? named, SystemFacts target, Func<Task<bool>> changesLiveData,
        CancellationToken cancellationToken)
    {
        var source = $"{backup.Id} is of the system {Shown.Quoted(backup.ClusterId)}";
        if (named is not null && named != backup.ClusterId)
        {
            throw new BackupException(
                BackupError.InvalidArgument,
                $"backup {source}, but {work.Words.FromSystem} is {Shown.Quoted(named)}. Nothing was restored");
        }

        var hasOtherName = target.ClusterId.Length > 0 && target.ClusterId != backup.ClusterId;
        if (await IsOfTargetAsync(work, backup, hasOtherName, cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        var both = $"{source}, and the target is "
            + (hasOtherName ? $"the system {Shown.Quoted(target.ClusterId)}" : "not known to be the same system, despite its name");
        var mustBeNamed = named is null && target.RefusesForeignRestores;
        if (mustBeNamed && await changesLiveData().ConfigureAwait(false))
        {
            throw new BackupException(
                BackupError.InvalidArgument,
                $"backup {both}. Nothing was restored. To change the target's live data anyway, name the backup's system with "
                    + $"{work.Words.FromSystem} {Shown.Argument(backup.ClusterId)}");
        }

        work.Progress.Notice($"Backup {both}");
        return mustBeNamed;
    }

    private static async Task<bool> IsOfTargetAsync(
        BackupWork work, BackupManifest backup, bool hasOtherName, CancellationToken cancellationToken)
    {
        var ring = await work.Client.GetRingAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned its keyspaces");
        var identity = SystemFacts.IdentityOf(ring);
        if (backup.Identity is not null)
        {
            return backup.Identity == identity;
        }

        if (hasOtherName || identity is null)
        {
            return !hasOtherName;
        }

        foreach (var saved in backup.Keyspaces)
        {
            if (ring.TryGetKeyspace(saved.Settings.Name, out var live)
                && await HasHadRevisionsAsync(work, saved, live, cancellationToken).ConfigureAwait(false))
            {
                return true;
            }
        }

        return false;
    }

    // For a backup without an identity. A keyspace's revisions begin at the microsecond of its creation, and then grow far more slowly
    // than the clock. So the keyspaces of two systems hardly ever have a revision in common.
    private static async Task<bool> HasHadRevisionsAsync(
        BackupWork work, KeyspaceBackup saved, KeyspaceDescriptor live, CancellationToken cancellationToken)
    {
        var last = saved.LastRevision.Value;
        if (live.DescendsFrom(saved.Revisions.Keyspace))
        {
            return live.Ancestors.Any(parent => parent.FirstIndex <= last) && last < live.FirstIndex;
        }

        return live.FirstIndex <= last
            && !await new RestoredRevisions(work).MustRaiseAsync(saved, live, cancellationToken).ConfigureAwait(false);
    }
}
