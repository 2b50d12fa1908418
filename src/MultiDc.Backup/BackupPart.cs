using System.Globalization;
using System.Text.Json.Serialization;
using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>
/// A file with some consecutive entries of a keyspace, in key order. Its name is the hash of its content. So backups that have the same
/// part share its file.
/// </summary>
/// <param name="Sha256">The SHA-256 of the file, in lower-case hexadecimal digits.</param>
/// <param name="Bytes">The size of the file.</param>
/// <param name="Keys">The number of entries.</param>
/// <param name="Last">The last key.</param>
internal sealed record BackupPart(string Sha256, int Bytes, int Keys, byte[] Last)
{
    /// <summary>The leases of its keys. Only while the backup is made.</summary>
    [JsonIgnore]
    public IReadOnlyCollection<LeaseOfShard> Leases { get; init; } = [];

    /// <summary>True if a part can have this name.</summary>
    public static bool IsName(string? text) => text is { Length: 64 } && text.All(char.IsAsciiHexDigitLower);

    /// <summary>The keys after one key and up to another. Null: from the first key, or up to the last.</summary>
    public static KeyInterval Between(byte[]? after, byte[]? upTo)
    {
        byte[] from = after is null ? [] : [.. after, 0];
        return upTo is null ? KeyInterval.Between(from, (ReadOnlyMemory<byte>?)null) : KeyInterval.Between(from, (byte[])[.. upTo, 0]);
    }

    /// <summary>Describes what is wrong with a part that was read from a file. Null if nothing is.</summary>
    public string? DescribeProblem() =>
        !IsName(Sha256) ? "a part has no valid hash"
        : Bytes is < 1 or > PartCutter.MaxBytes ? $"a part of {Bytes} bytes"
        : Keys < 1 || Last is not { Length: >= 1 and <= KeyLimits.MaxKeyBytes } ? "a part without keys"
        : null;
}

/// <summary>A lease and its shard, because each shard counts its own leases.</summary>
internal readonly record struct LeaseOfShard(int Shard, ulong Lease)
{
    /// <summary>The lease of a key. Null if it has none.</summary>
    public static LeaseOfShard? Of(in BackupEntry entry, KeyspaceDescriptor keyspace) =>
        entry.Lease == 0 ? null : new(keyspace.ShardOf(entry.Key.Span).Number, entry.Lease);

    public override string ToString() => $"{Shard}/{Lease}";

    /// <exception cref="FormatException">The text is no such name.</exception>
    public static LeaseOfShard Parse(string text) => text.Split('/') is [var shard, var lease]
        ? new(
            int.Parse(shard, NumberStyles.None, CultureInfo.InvariantCulture),
            ulong.Parse(lease, NumberStyles.None, CultureInfo.InvariantCulture))
        : throw new FormatException($"'{text}' is not a lease of a shard");
}
