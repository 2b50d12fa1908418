namespace MultiDc.Backup;

/// <summary>Keeps a restore from taking another system's backup just because it is the newest in a folder.</summary>
internal static class SharedFolderCheck
{
    /// <exception cref="BackupException">Several systems use the folder, and the newest backup is not the target's.</exception>
    public static async Task RequireAsync(
        BackupWork work, BackupManifest newest, string assumedClusterId, CancellationToken cancellationToken)
    {
        var newestOfEach = ReadNewestFirst(work).DistinctBy(static backup => (backup.ClusterId, backup.Identity)).ToArray();
        if (newestOfEach.Length <= 1)
        {
            return;
        }

        var name = await CreateRun.FindClusterIdAsync(work, assumedClusterId, cancellationToken).ConfigureAwait(false);
        var ring = await work.Client.GetRingAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned its keyspaces");

        // A new system has no backups of its own, and takes the newest one if that has its name.
        var namesakes = Array.FindAll(newestOfEach, backup => backup.ClusterId == name);
        var own = Array.Find(namesakes, backup => backup.Identity == SystemFacts.IdentityOf(ring)) ?? namesakes.FirstOrDefault();
        var hasSeveralNames = Array.Exists(newestOfEach, backup => backup.ClusterId != newest.ClusterId);
        if (own is null ? hasSeveralNames : own.Id != newest.Id && (newest.Identity is not null || newest.ClusterId != name))
        {
            var choices = newestOfEach.Select(backup =>
                $"\n  {work.Words.BackupId} {backup.Id}    ClusterId {Shown.Quoted(backup.ClusterId)}"
                + (backup == own ? " (the target of this restore)" : ""));
            throw new BackupException(
                BackupError.InvalidArgument, $"{work.Folder.Path} has backups of several systems. Choose one:{string.Concat(choices)}");
        }
    }

    private static IEnumerable<BackupManifest> ReadNewestFirst(BackupWork work) =>
        work.Folder.List().Reverse().Select(id => TryRead(work, id)).OfType<BackupManifest>();

    private static BackupManifest? TryRead(BackupWork work, string id)
    {
        try
        {
            return BackupManifest.Read(work.Folder, id);
        }
        catch (BackupDamagedException exception)
        {
            work.Progress.Notice($"The earlier backup {id} cannot be read: {exception.Message}");
            return null;
        }
    }
}
