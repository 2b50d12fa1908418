using System.Buffers;
using System.IO.Hashing;
using System.Security.Cryptography;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>
/// Cuts a stream of entries into parts. The keys and sizes of entries decide where a part ends. So after a change, all parts but those
/// around it are the same as before, and need not be stored again.
/// </summary>
/// <param name="folder">Where parts are stored.</param>
/// <param name="keyspace">The keyspace of the entries.</param>
/// <param name="onPart">Is told every finished part.</param>
internal sealed class PartWriter(BackupFolder folder, KeyspaceDescriptor keyspace, Action<BackupPart> onPart)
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
    private byte[] last = [];
    private int keys;

    /// <summary>True if the next entry begins a new part.</summary>
    public bool IsBetweenParts => keys == 0;

    public void Add(in BackupEntry entry)
    {
        if (keys++ == 0)
        {
            content.Write(Format);
        }

        EntryCodec.Write(content, entry);
        last = entry.Key.ToArray();
        if (LeaseOfShard.Of(entry, keyspace) is { } lease)
        {
            leases.Add(lease);
        }

        if (content.WrittenCount >= FullBytes || EndsPart(entry))
        {
            Finish();
        }
    }

    /// <summary>Ends the part that is being written, if there is one.</summary>
    public void Finish()
    {
        if (keys == 0)
        {
            return;
        }

        var hash = Convert.ToHexStringLower(SHA256.HashData(content.WrittenSpan));
        var part = new BackupPart(hash, content.WrittenCount, keys, last) { Leases = [.. leases] };
        folder.Store(part, content.WrittenSpan);
        content.ResetWrittenCount();
        leases.Clear();
        keys = 0;
        onPart(part);
    }

    // The greater an entry, the likelier it ends a part, so that parts have about the same size whatever the values are.
    private static bool EndsPart(in BackupEntry entry) =>
        XxHash32.HashToUInt32(entry.Key.Span) < (ulong)EntryCodec.LengthOf(entry) * (uint.MaxValue / AverageBytes);
}
