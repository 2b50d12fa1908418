using System.Text;

namespace MultiDc.Backup.Undelete;

/// <summary>Selects the missing keys to restore.</summary>
/// <param name="Prefix">The prefix of the keys. An empty prefix selects all keys.</param>
/// <param name="DryRun">If set, nothing is written, and this is called with each key that would be restored.</param>
internal sealed record MissingKeysRequest(byte[] Prefix, Action<ReadOnlyMemory<byte>>? DryRun)
{
    /// <summary>True if reminders also come back beside a state that has changed since the backup.</summary>
    public bool AllReminders { get; init; }

    /// <summary>Reads the entries that have a prefix.</summary>
    /// <exception cref="BackupDamagedException">A part is damaged.</exception>
    public static IEnumerable<BackupEntry> Read(BackupFolder folder, KeyspaceBackup backup, string prefix) =>
        new MissingKeysRequest(Encoding.UTF8.GetBytes(prefix), null).Read(folder, backup).SelectMany(static entries => entries);

    /// <summary>Reads the entries that have the prefix, one part at a time. No array is empty.</summary>
    /// <exception cref="BackupDamagedException">A part is damaged.</exception>
    public IEnumerable<BackupEntry[]> Read(BackupFolder folder, KeyspaceBackup backup) => PartsOf(backup)
        .Select(part => folder.Read(part).Where(entry => entry.Key.Span.StartsWith(Prefix)).ToArray())
        .Where(static entries => entries.Length > 0);

    /// <summary>The parts that can contain keys with the prefix.</summary>
    public IEnumerable<BackupPart> PartsOf(KeyspaceBackup backup)
    {
        foreach (var part in backup.Parts.SkipWhile(part => part.Last.AsSpan().SequenceCompareTo(Prefix) < 0))
        {
            yield return part;
            if (!part.Last.AsSpan().StartsWith(Prefix))
            {
                yield break;
            }
        }
    }
}

/// <summary>What happened to the backup's keys with the prefix, or would happen to them in a dry run.</summary>
internal sealed class MissingKeysResult(string nameInBackup, string name)
{
    public string NameInBackup => nameInBackup;

    public string Name => name;

    public long Written { get; set; }

    /// <summary>Keys that exist, whatever their values are.</summary>
    public long Existing { get; set; }

    public long Expired { get; set; }

    /// <summary>Locks, claims, keys of streams, finished reminders, and parts that no grain state uses.</summary>
    public long Skipped { get; set; }

    /// <summary>Large grain states that were not restored, because one of their parts is lost.</summary>
    public long Incomplete { get; set; }

    /// <summary>Keys that clients deleted during the restore, and that stay deleted.</summary>
    public long DeletedMeanwhile { get; set; }

    /// <summary>Keys that clients deleted during the restore, and that it may have brought back.</summary>
    public long Doubtful { get; set; }
}
