namespace MultiDc.Backup;

/// <summary>Keeps a restore from taking another system's backup just because it is the newest in a folder.</summary>
internal static class SharedFolderCheck
{
    /// <exception cref="BackupException">Several systems use the folder, and the newest backup is not the target's.</exception>
    public static async Task RequireAsync(
        BackupWork work, BackupManifest newest, string assumedClusterId, CancellationToken cancellationToken)
    {
        var newestOfEach = ReadNewestFirst(work).DistinctBy(static backup => backup.ClusterId).ToArray();
        if (newestOfEach.Length <= 1)
        {
            return;
        }

        var target = await CreateRun.FindClusterIdAsync(work, assumedClusterId, cancellationToken).ConfigureAwait(false);
        if (newest.ClusterId != target)
        {
            var choices = newestOfEach.Select(backup =>
                $"\n  {work.Words.BackupId} {backup.Id}    ClusterId {Shown.Quoted(backup.ClusterId)}"
                + (backup.ClusterId == target ? " (the target of this restore)" : ""));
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
