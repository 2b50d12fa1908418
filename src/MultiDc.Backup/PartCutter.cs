using System.Buffers;
using System.IO.Hashing;
using System.Security.Cryptography;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>
/// Cuts a stream of entries into parts. The keys and sizes of entries decide where a part ends. So after a change, all parts but those
/// around it are the same as before, and need not be stored again.
/// </summary>
internal sealed class PartCutter(KeyspaceDescriptor keyspace)
{
    /// <summary>The first bytes of every part: its format.</summary>
    public static ReadOnlySpan<byte> Format => "MDCPART1"u8;

    /// <summary>The greatest size of a part. Only the entry that exceeds <see cref="FullBytes"/> can make it so large.</summary>
    public const int MaxBytes = FullBytes + EntryCodec.MaxBytes;

    private const int FullBytes = 8 * 1024 * 1024;

    // The average size of a part.
    private const uint AverageBytes = 1024 * 1024;

    private readonly ArrayBufferWriter<byte> content = new(64 * 1024);
    private readonly HashSet<LeaseOfShard> leases = [];
    private ReadOnlyMemory<byte> last;
    private int keys;

    /// <summary>True if the next entry begins a new part.</summary>
    public bool IsBetweenParts => keys == 0;

    /// <summary>Returns the part that the entry ends, if any.</summary>
    public (BackupPart Part, byte[] Content)? Add(in BackupEntry entry)
    {
        if (keys++ == 0)
        {
            content.Write(Format);
        }

        EntryCodec.Write(content, entry);
        last = entry.Key;
        if (LeaseOfShard.Of(entry, keyspace) is { } lease)
        {
            leases.Add(lease);
        }

        return content.WrittenCount >= FullBytes || EndsPart(entry) ? Finish() : null;
    }

    /// <summary>Ends the part that is being written, if there is one.</summary>
    public (BackupPart Part, byte[] Content)? Finish()
    {
        if (keys == 0)
        {
            return null;
        }

        var hash = Convert.ToHexStringLower(SHA256.HashData(content.WrittenSpan));
        var part = new BackupPart(hash, content.WrittenCount, keys, last.ToArray()) { Leases = [.. leases] };
        var bytes = content.WrittenSpan.ToArray();
        content.ResetWrittenCount();
        leases.Clear();
        keys = 0;
        return (part, bytes);
    }

    // The greater an entry, the likelier it ends a part, so that parts have about the same size whatever the values are.
    private static bool EndsPart(in BackupEntry entry) =>
        XxHash32.HashToUInt32(entry.Key.Span) < (ulong)EntryCodec.LengthOf(entry) * (uint.MaxValue / AverageBytes);
}
