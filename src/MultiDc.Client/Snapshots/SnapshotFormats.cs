using System.Runtime.InteropServices;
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

    // Every entry of a large scan passes here, so its numbers take one call of the stream, and its bytes one array.
    private static void Write(BinaryWriter writer, KeyValueEntry entry)
    {
        var header = new EntryHeader(
            entry.Key.Length, entry.Value.Length, entry.CreateRevision.Value, entry.ModifyRevision.Value, entry.Version, entry.Lease.Value);
        writer.Write(MemoryMarshal.AsBytes(new ReadOnlySpan<EntryHeader>(in header)));
        writer.Write(entry.Key.Span);
        writer.Write(entry.Value.Span);
    }

    private static KeyValueEntry ReadEntry(BinaryReader reader)
    {
        var header = default(EntryHeader);
        reader.ReadExactly(MemoryMarshal.AsBytes(new Span<EntryHeader>(ref header)));
        var bytes = new byte[header.KeyLength + header.ValueLength];
        reader.ReadExactly(bytes);
        return new(
            bytes.AsMemory(0, header.KeyLength), bytes.AsMemory(header.KeyLength), new(header.Created), new(header.Modified),
            header.Version, new(header.Lease));
    }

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

    private readonly record struct EntryHeader(int KeyLength, int ValueLength, ulong Created, ulong Modified, ulong Version, ulong Lease);
}
