using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>Copies a keyspace of registers. Nobody tells what has changed in it, so an interrupted copy begins anew.</summary>
internal static class RegisterCopy
{
    /// <exception cref="BackupException">The acceptors did not answer, or refused.</exception>
    public static async Task<KeyspaceBackup> RunAsync(BackupWork work, KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        var reader = new KeyspaceReader(work, keyspace);
        var parts = new List<BackupPart>();
        await reader.ScanAsync(null, null, new FolderScanOutput(work.Folder, parts.Add), cancellationToken).ConfigureAwait(false);
        return Describe(keyspace, reader.LastRevision, parts);
    }

    /// <summary>A keyspace of registers in a backup. In place of a shard's revision, it has the greatest one of its keys.</summary>
    public static KeyspaceBackup Describe(KeyspaceDescriptor keyspace, Revision last, IReadOnlyList<BackupPart> parts) => new(
        keyspace, WatchToken.OfAllShards(keyspace.Group, [last]), parts.Sum(static part => (long)part.Keys),
        new Dictionary<LeaseOfShard, DateTimeOffset>(), parts);
}
