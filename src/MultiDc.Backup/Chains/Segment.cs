using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using MultiDc.Access;

namespace MultiDc.Backup.Chains;

/// <summary>An object in the log of a chain: a line of JSON, and then changes. It names only objects whose upload was confirmed.</summary>
/// <param name="From">Its changes follow these revisions.</param>
/// <param name="To">It has all changes up to these.</param>
/// <param name="Parts">The parts that were stored since the segment before.</param>
/// <param name="Scan">How far the scan is.</param>
/// <param name="Leases">What is known about times to live.</param>
/// <param name="Previous">Null in the first segment.</param>
/// <param name="Transactions">The parts of transactions among its revisions. Only 0.6.0 and earlier write them.</param>
/// <param name="Point">A state that this segment completes.</param>
internal sealed record Segment(
    WatchToken From, WatchToken To, IReadOnlyList<ChainPart> Parts, ScanPosition Scan, LeaseNotes Leases, SegmentLink? Previous = null,
    IReadOnlyList<SeenPart>? Transactions = null, ChainPoint? Point = null)
{
    [JsonIgnore]
    public ReadOnlyMemory<byte> Changes { get; init; }

    /// <summary>True if the chain has had a key of a stream so far. Only 0.6.0 and earlier write it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasStreams { get; init; }

    public static string HashOf(byte[] content) => Convert.ToHexStringLower(SHA256.HashData(content));

    /// <exception cref="BackupDamagedException">It is none.</exception>
    public static Segment Decode(string name, byte[] content)
    {
        try
        {
            var length = content.AsSpan().IndexOf((byte)'\n') + 1;
            return (JsonSerializer.Deserialize<Segment>(content.AsSpan(0, length), BackupManifest.Json) ?? throw new JsonException("null"))
                with { Changes = content.AsMemory(length) };
        }
        catch (JsonException exception)
        {
            throw new BackupDamagedException($"{name} is not a segment: {exception.Message}");
        }
    }

    public byte[] Encode() => [.. JsonSerializer.SerializeToUtf8Bytes(this, BackupManifest.Json), (byte)'\n', .. Changes.Span];

    /// <exception cref="BackupDamagedException">One is damaged.</exception>
    public IEnumerable<BackupEntry> ReadChanges(string name)
    {
        for (var (at, length) = (0, 0); at < Changes.Length; at += length)
        {
            yield return EntryCodec.TryRead(Changes[at..], out var entry, out length) ? entry
                : throw new BackupDamagedException($"{name} has a damaged change");
        }
    }
}

internal sealed record SegmentLink(string Name, string Sha256);

internal sealed record ChainPart(string Name, BackupPart Part);

internal sealed record ScanPosition(
    bool IsDone, byte[]? LastKey = null, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] int Parts = 0);

/// <summary>A state to which a keyspace can be restored.</summary>
/// <param name="From">It has all writes that were acknowledged before this.</param>
/// <param name="To">It has no write that began after this.</param>
/// <param name="Cut">Which revisions it has.</param>
/// <param name="ClusterId">The name of the system.</param>
/// <param name="Settings">Of the keyspace.</param>
/// <param name="Deadlines">When the last deadline of each shard ends. A shard is missing if that had passed.</param>
/// <param name="Keyspaces">The names of all keyspaces of the system.</param>
/// <param name="Roles">The roles of all users. Null: they are not known.</param>
/// <param name="Ring">The version of the ring, which orders creations, drops and splits without a clock. Null in points of 0.4.0.</param>
internal sealed record ChainPoint(
    DateTimeOffset From, DateTimeOffset To, ExactCut Cut, string ClusterId, JsonElement Settings, IReadOnlyList<ClockReading> Deadlines,
    IReadOnlyList<string> Keyspaces, IReadOnlyList<AccessRole>? Roles = null, ulong? Ring = null)
{
    /// <summary>True if all shards are known to be of one moment. Otherwise it can have a write and lack an earlier one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsOneMoment { get; init; }

    /// <summary>See <see cref="BackupManifest.Identity"/>.</summary>
    public ulong? Identity { get; init; }

    /// <summary>
    /// Identifies what each keyspace of the backup contained at this instant, or is empty for one that did not answer. Another keyspace's
    /// point belongs to this instant if it has the same text for itself. Null for registers, and in points of 0.6.0 and earlier.
    /// </summary>
    public IReadOnlyDictionary<string, string>? Contents { get; init; }
}
