using System.Buffers;
using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>
/// A file with everything that a keyspace's watch has returned since the backup of the keyspace began. After the changes of a revision
/// comes a mark: an entry without key, whose revision is the shard's and whose lease is the shard's number. What follows the last mark is
/// incomplete, because the process was ended there.
/// </summary>
internal sealed class ChangeLog : IDisposable
{
    private const int BufferBytes = 128 * 1024;
    private const int BatchesBetweenAllMarks = 1024;

    private readonly KeyspaceDescriptor keyspace;
    private readonly FileStream file;
    private readonly ArrayBufferWriter<byte> batch = new();
    private readonly Revision?[] marks;
    private int sinceAllMarks;

    /// <summary>Opens the file, or creates it.</summary>
    public ChangeLog(string path, KeyspaceDescriptor keyspace)
    {
        this.keyspace = keyspace;
        marks = new Revision?[keyspace.ShardCount];
        file = new(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.ReadWrite, 0);
        var complete = 0L;
        foreach (var (entry, end) in Read(path))
        {
            if (entry.Key.IsEmpty && entry.Lease < (ulong)marks.Length)
            {
                marks[entry.Lease] = new(entry.Revision);
                complete = end;
            }
        }

        file.SetLength(complete);
        file.Position = complete;
    }

    /// <summary>Up to where all changes are in the file. Null if it is new.</summary>
    public WatchToken? Position =>
        Array.TrueForAll(marks, static mark => mark is not null)
            ? WatchToken.OfAllShards(keyspace.Group, marks.Select(static mark => mark!.Value))
            : null;

    /// <summary>Adds what a watch has returned.</summary>
    public void Add(WatchBatch changes)
    {
        foreach (var change in KeyspaceReader.ChangesOf(changes))
        {
            EntryCodec.Write(batch, change);
        }

        Mark(changes.Shard.Number, changes.Revision);

        // A token can also bring the progress of other shards.
        if (changes.IsProgress || ++sinceAllMarks >= BatchesBetweenAllMarks)
        {
            AddMarks(changes.Token);
        }
        else
        {
            Write();
        }
    }

    /// <summary>Notes for every shard up to where its changes are in the file.</summary>
    public void AddMarks(WatchToken token)
    {
        sinceAllMarks = 0;
        for (var number = 0; number < marks.Length; number++)
        {
            Mark(number, token.RevisionOf(number)!.Value);
        }

        Write();
    }

    public void Dispose() => file.Dispose();

    /// <summary>Returns the last change of each key up to a revision of its shard, in key order.</summary>
    /// <param name="path">The file.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="upTo">Later changes do not count.</param>
    /// <param name="memory">About how many bytes of keys and values to keep in memory.</param>
    /// <exception cref="BackupDamagedException">The file does not have all changes up to there.</exception>
    public static IEnumerable<BackupEntry> ReadLastChanges(string path, KeyspaceDescriptor keyspace, WatchToken upTo, long memory)
    {
        using var sorter = new ChangeSorter(Path.GetDirectoryName(path)!, memory);
        var read = new ulong[keyspace.ShardCount];
        foreach (var (entry, _) in Read(path))
        {
            if (entry.Key.IsEmpty && entry.Lease < (ulong)read.Length)
            {
                read[entry.Lease] = entry.Revision;
            }

            if (!entry.Key.IsEmpty && entry.Revision <= upTo.RevisionOf(keyspace.ShardOf(entry.Key.Span).Number)!.Value.Value)
            {
                sorter.Add(entry);
            }
        }

        // Reading ends at the first damage, and what follows it would be missing in the backup.
        if (upTo.Shards.Any(shard => read[shard] < upTo.RevisionOf(shard)!.Value.Value))
        {
            throw new BackupDamagedException($"{path} is damaged, so changes are missing");
        }

        foreach (var entry in sorter.Read())
        {
            yield return entry;
        }
    }

    private void Mark(int shard, Revision revision)
    {
        if (marks[shard] != revision)
        {
            marks[shard] = revision;
            EntryCodec.Write(batch, new(default, null, revision.Value, (ulong)shard));
        }
    }

    private void Write()
    {
        file.Write(batch.WrittenSpan);
        batch.ResetWrittenCount();
    }

    // Ends at the first entry that is not whole.
    private static IEnumerable<(BackupEntry Entry, long End)> Read(string path)
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, BufferBytes);
        while (EntryCodec.Read(file) is { } entry)
        {
            yield return (entry, file.Position);
        }
    }
}
