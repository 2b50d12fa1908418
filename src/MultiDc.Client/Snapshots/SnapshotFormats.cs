using MultiDc.Client.Files;

namespace MultiDc.Client.Snapshots;

/// <summary>The size of entries and changes in memory, and their bytes in the temporary files of a scan.</summary>
internal static class SnapshotFormats
{
    /// <summary>What an entry or a change needs in memory besides its key and value.</summary>
    public const int OverheadBytes = 128;

    public static readonly SpillFormat<KeyValueEntry> Entries = new(Write, ReadEntry);

    public static readonly SpillFormat<ShardChange> Changes = new(Write, ReadChange);

    public static long SizeOf(ReadOnlyMemory<byte> key, KeyValueEntry? entry) => OverheadBytes + key.Length + (entry?.Value.Length ?? 0);

    private static void Write(BinaryWriter writer, KeyValueEntry entry)
    {
        Write(writer, entry.Key.Span);
        Write(writer, entry.Value.Span);
        writer.Write(entry.CreateRevision.Value);
        writer.Write(entry.ModifyRevision.Value);
        writer.Write(entry.Version);
        writer.Write(entry.Lease.Value);
    }

    private static KeyValueEntry ReadEntry(BinaryReader reader) => new(
        ReadBytes(reader), ReadBytes(reader), new(reader.ReadUInt64()), new(reader.ReadUInt64()), reader.ReadUInt64(),
        new(reader.ReadUInt64()));

    // No key has revision zero, so that stands for an absent one.
    private static void Write(BinaryWriter writer, ShardChange change)
    {
        writer.Write(change.Shard);
        writer.Write(change.Revision.Value);
        writer.Write(change.Event.PreviousRevision?.Value ?? 0);
        writer.Write(change.Event.Entry is not null);
        if (change.Event.Entry is { } entry)
        {
            Write(writer, entry);
        }
        else
        {
            Write(writer, change.Event.Key.Span);
        }
    }

    private static ShardChange ReadChange(BinaryReader reader)
    {
        var shard = reader.ReadInt32();
        var revision = new Revision(reader.ReadUInt64());
        Revision? previous = reader.ReadUInt64() is > 0 and var number ? new Revision(number) : null;
        var entry = reader.ReadBoolean() ? ReadEntry(reader) : null;
        return new(shard, revision, new(entry?.Key ?? ReadBytes(reader), entry, previous));
    }

    private static void Write(BinaryWriter writer, ReadOnlySpan<byte> bytes)
    {
        writer.Write(bytes.Length);
        writer.Write(bytes);
    }

    private static ReadOnlyMemory<byte> ReadBytes(BinaryReader reader) => reader.ReadBytes(reader.ReadInt32());
}
