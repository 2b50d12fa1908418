using System.Text;

namespace MultiDc.Backup.Undelete;

/// <summary>Finds the <see cref="GrainKeyTypes"/> of an application for a restore.</summary>
internal static class RecordedKeyTypes
{
    /// <summary>What the backup has recorded. It describes the backup's grains, even if a class has changed since.</summary>
    /// <exception cref="BackupDamagedException">A part is damaged.</exception>
    public static GrainKeyTypes Read(BackupFolder folder, KeyspaceBackup backup, string application)
    {
        var key = GrainKeyTypes.KeyOf(application);
        var records = MissingKeysRequest.Read(folder, backup, key).Where(entry => Encoding.UTF8.GetString(entry.Key.Span) == key);
        return GrainKeyTypes.Of(records.Select(static one => new KeyValueEntry(one.Key, one.Value!.Value, default, default, 0))
            .FirstOrDefault());
    }

    /// <summary>The live keyspaces add the classes that the backup has not recorded.</summary>
    /// <exception cref="BackupException">The backup has no such grains, a keyspace does not answer, or a part is damaged.</exception>
    public static async Task<GrainKeyTypes> ReadAsync(
        BackupWork work, BackupManifest manifest, IReadOnlyList<(KeyspaceBackup Keyspace, string NewName)> chosen, string application,
        CancellationToken cancellationToken)
    {
        var types = GrainKeyTypes.Unknown;
        var key = GrainKeyTypes.KeyOf(application);
        try
        {
            // Otherwise a wrong keyspace or application would look like a class whose key type is unknown.
            GrainRollback.RequireKeyspacesOf(application, work, manifest, chosen);
            foreach (var (backup, name) in chosen.Where(one => MissingKeysRequest.Read(work.Folder, one.Keyspace, $"{application}/").Any()))
            {
                var live = await new GrainKeys(work, name).TryScanAsync(key, 1, cancellationToken).ConfigureAwait(false);
                types = types.With(GrainKeyTypes.Of(live?.FirstOrDefault())).With(Read(work.Folder, backup, application));
            }
        }
        catch (BackupDamagedException damage)
        {
            throw new BackupException(BackupError.Damaged, $"{damage.Message}. Nothing was changed", damage);
        }

        return types;
    }
}
