using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>Copies a keyspace of registers. Nobody tells what has changed in it, so an interrupted copy begins anew.</summary>
internal static class RegisterCopy
{
    /// <exception cref="BackupException">The acceptors did not answer, or refused.</exception>
    public static async Task<KeyspaceBackup> RunAsync(BackupWork work, KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        var (scan, parts, keys, bytes) = (new RegisterScan(work, keyspace), new List<BackupPart>(), 0L, 0L);
        using var writer = new PartWriter(work.Folder, keyspace, parts.Add);
        await foreach (var found in scan.RunAsync(null, null, cancellationToken).ConfigureAwait(false))
        {
            var entry = BackupEntry.Of(found);
            writer.Add(entry);
            work.Progress.Report(BackupStep.Reading, keyspace.Name, ++keys, bytes += EntryCodec.LengthOf(entry));
            await work.Rate.SpendAsync(EntryCodec.LengthOf(entry), cancellationToken).ConfigureAwait(false);
        }

        writer.Finish();
        return Describe(keyspace, scan.LastRevision, parts);
    }

    /// <summary>A keyspace of registers in a backup. In place of a shard's revision, it has the greatest one of its keys.</summary>
    public static KeyspaceBackup Describe(KeyspaceDescriptor keyspace, Revision last, IReadOnlyList<BackupPart> parts) => new(
        keyspace, WatchToken.OfAllShards(keyspace.Group, [last]), parts.Sum(static part => (long)part.Keys),
        new Dictionary<LeaseOfShard, DateTimeOffset>(), parts);
}
