namespace MultiDc.Backup;

/// <summary>Decides whether a backup of one system may change another. Every kind of restore applies this rule before it writes.</summary>
internal static class RestoreOrigin
{
    /// <param name="work">The restore.</param>
    /// <param name="backup">Its backup.</param>
    /// <param name="named">The system whose backup the user expects. Null if none was named.</param>
    /// <param name="target">The system that is restored into.</param>
    /// <param name="changesLiveData">Finds out whether the restore would change keyspaces that have keys, or permissions.</param>
    /// <exception cref="BackupException">The backup is not of the named system, or the target requires a name.</exception>
    public static async Task RequireAsync(
        BackupWork work, BackupManifest backup, string? named, SystemFacts target, Func<Task<bool>> changesLiveData)
    {
        var source = $"{backup.Id} is of the system {Shown.Quoted(backup.ClusterId)}";
        if (named is not null && named != backup.ClusterId)
        {
            throw new BackupException(
                BackupError.InvalidArgument,
                $"backup {source}, but {work.Words.FromSystem} is {Shown.Quoted(named)}. Nothing was restored");
        }

        if (target.ClusterId.Length == 0 || target.ClusterId == backup.ClusterId)
        {
            return;
        }

        var both = $"{source}, and the target is the system {Shown.Quoted(target.ClusterId)}";
        if (named is null && target.RefusesForeignRestores && await changesLiveData().ConfigureAwait(false))
        {
            throw new BackupException(
                BackupError.InvalidArgument,
                $"backup {both}, which has MultiDc:RefuseForeignRestores set. Nothing was restored. To change its live data anyway, "
                    + $"name the backup's system with {work.Words.FromSystem}");
        }

        work.Progress.Notice($"Backup {both}");
    }
}
