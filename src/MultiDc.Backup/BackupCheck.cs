namespace MultiDc.Backup;

/// <summary>Reads every byte of a backup.</summary>
internal static class BackupCheck
{
    /// <summary>Checks all parts, and optionally shows the entries of each to the caller.</summary>
    /// <exception cref="BackupException">Something is damaged.</exception>
    public static void Require(
        BackupFolder folder, string id, IEnumerable<KeyspaceBackup> keyspaces, Reporter progress, CancellationToken cancellationToken,
        Action<KeyspaceBackup, IEnumerable<BackupEntry>>? onPart = null)
    {
        if (FindDamage(folder, keyspaces, progress, onPart, cancellationToken).ToArray() is { Length: > 0 } damage)
        {
            throw new BackupException(
                BackupError.Damaged, $"backup {id} is damaged: {Counted.Of(damage.Length, "file")} of it cannot be used")
            {
                Damage = damage,
            };
        }
    }

    /// <summary>Returns what is damaged, part by part. Reads on after damage, so that all of it is known.</summary>
    private static IEnumerable<string> FindDamage(
        BackupFolder folder, IEnumerable<KeyspaceBackup> keyspaces, Reporter progress,
        Action<KeyspaceBackup, IEnumerable<BackupEntry>>? onPart, CancellationToken cancellationToken)
    {
        var (checkedKeys, bytes) = (0L, 0L);
        foreach (var keyspace in keyspaces)
        {
            byte[]? after = null;
            foreach (var part in keyspace.Parts)
            {
                cancellationToken.ThrowIfCancellationRequested();
                string? damage = null;
                try
                {
                    var entries = folder.Read(part, after);
                    onPart?.Invoke(keyspace, entries);
                }
                catch (BackupDamagedException exception)
                {
                    var keys = $"{Counted.Of(part.Keys, "key")} {(after is null ? "" : $"after {Shown.Quoted(after)} ")}up to "
                        + Shown.Quoted(part.Last);
                    damage = $"{exception.Message}. It has {keys} of keyspace {Shown.Quoted(keyspace.Settings.Name)}";
                }

                if (damage is not null)
                {
                    yield return damage;
                }

                after = part.Last;
                bytes += part.Bytes;
                progress.Report(BackupStep.Checking, keyspace.Settings.Name, checkedKeys += part.Keys, bytes);
            }
        }
    }
}
