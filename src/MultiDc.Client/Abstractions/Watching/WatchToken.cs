using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.IO.Hashing;
using System.Text;

namespace MultiDc;

/// <summary>
/// The position of a watch: for each watched shard, the revision up to which all changes have been returned. Immutable. Its text,
/// <c>w1:keyspace:shards:shard=revision,…:check</c>, can be stored, and used by another process in another datacenter.
/// </summary>
/// <remarks>
/// The token of a snapshot can also name single later revisions that the snapshot contains, which a watch then skips. Its text begins with
/// <c>w2</c>, and has <c>shard=revision+later+later</c>.
/// </remarks>
[System.Text.Json.Serialization.JsonConverter(typeof(Json.WatchTokenJsonConverter))]
public sealed class WatchToken : IEquatable<WatchToken>
{
    private const string Format = "w1";
    private const string FormatWithLater = "w2";

    private readonly int first;
    private readonly ImmutableList<Revision> revisions;
    private readonly ImmutableSortedSet<(int Shard, ulong Revision)> later;

    private WatchToken(
        string keyspace, int shardCount, int first, ImmutableList<Revision> revisions,
        ImmutableSortedSet<(int Shard, ulong Revision)>? later = null) =>
        (Keyspace, ShardCount, this.first, this.revisions, this.later) = (keyspace, shardCount, first, revisions, later ?? []);

    /// <summary>The name of the keyspace's shards, <see cref="Ring.KeyspaceDescriptor.Group"/>.</summary>
    public string Keyspace { get; }

    /// <summary>How many shards the keyspace has.</summary>
    public int ShardCount { get; }

    /// <summary>True if all shards of the keyspace are watched, false if only one is.</summary>
    public bool IsOfAllShards => revisions.Count == ShardCount;

    /// <summary>The shards that are watched, by number.</summary>
    public IEnumerable<int> Shards => Enumerable.Range(first, revisions.Count);

    /// <summary>
    /// Starts a watch of one key or one tag after a revision of its shard. This does not check whether the token fits the keyspace; the
    /// watch does.
    /// </summary>
    public static WatchToken OfShard(string keyspace, int shardCount, int shard, Revision revision) => new(keyspace, shardCount, shard, [revision]);

    /// <summary>Starts a watch of all shards after a revision of each, in the order of their numbers.</summary>
    public static WatchToken OfAllShards(string keyspace, IEnumerable<Revision> revisions)
    {
        var all = revisions.ToImmutableList();
        return new(keyspace, all.Count, 0, all);
    }

    /// <summary>The revision up to which all changes of the shard have been returned. Null if the shard is not watched.</summary>
    public Revision? RevisionOf(int shard) => shard >= first && shard - first < revisions.Count ? revisions[shard - first] : null;

    /// <summary>Returns a token that continues after this revision of one of the shards.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The shard is not watched.</exception>
    public WatchToken With(int shard, Revision revision)
    {
        if (RevisionOf(shard) is null)
        {
            throw new ArgumentOutOfRangeException(nameof(shard), shard, "the shard is not watched");
        }

        var left = later.IsEmpty ? later : later.Except(later.Where(one => one.Shard == shard && one.Revision <= revision.Value));
        return new(Keyspace, ShardCount, first, revisions.SetItem(shard - first, revision), left);
    }

    /// <summary>True if the holder of this token has the changes of that revision.</summary>
    internal bool Contains(int shard, Revision revision) =>
        revision.Value <= RevisionOf(shard)?.Value || (!later.IsEmpty && later.Contains((shard, revision.Value)));

    /// <summary>Returns a token that also contains these single revisions.</summary>
    internal WatchToken Including(IEnumerable<(int Shard, Revision Revision)> single) => new(
        Keyspace, ShardCount, first, revisions,
        later.Union(single.Where(one => !Contains(one.Shard, one.Revision)).Select(static one => (one.Shard, one.Revision.Value))));

    /// <summary>Reads the text form.</summary>
    /// <exception cref="FormatException">The text is not a token, was changed, or comes from a later version.</exception>
    public static WatchToken Parse(string text) => TryParse(text, out var token)
        ? token
        : throw new FormatException($"'{text}' is not a valid watch token, which begins with '{Format}:' and has a checksum");

    /// <summary>Reads the text form. Returns false if it is not a token, was changed, or comes from a later version.</summary>
    public static bool TryParse([NotNullWhen(true)] string? text, [NotNullWhen(true)] out WatchToken? token)
    {
        token = null;
        if (text?.Split(':') is not [(Format or FormatWithLater) and var format, var keyspace, var count, var shards, var check]
            || check != CheckOf(text.AsSpan(0, text.Length - check.Length - 1))
            || !Names.IsGroup(keyspace)
            || !TryParseNumber(count, out var shardCount)
            || shardCount is 0 or > Ring.KeyspaceDescriptor.MaxShardCount)
        {
            return false;
        }

        var revisions = ImmutableList.CreateBuilder<Revision>();
        var later = ImmutableSortedSet.CreateBuilder<(int Shard, ulong Revision)>();
        var first = -1;
        foreach (var pair in shards.Split(','))
        {
            if (pair.Split('=') is not [var number, var list]
                || list.Split('+') is not [var revision, .. var singles]
                || !TryParseNumber(number, out var shard)
                || shard >= (ulong)shardCount
                || !TryParseNumber(revision, out var value)
                || (first >= 0 && shard != (ulong)(first + revisions.Count)))
            {
                return false;
            }

            first = first < 0 ? (int)shard : first;
            revisions.Add(new(value));
            foreach (var single in singles)
            {
                if (!TryParseNumber(single, out var after) || after <= value)
                {
                    return false;
                }

                later.Add(((int)shard, after));
            }
        }

        if ((revisions.Count != 1 && revisions.Count != (int)shardCount) || (format == Format) != (later.Count == 0))
        {
            return false;
        }

        token = new(keyspace, (int)shardCount, first, revisions.ToImmutable(), later.ToImmutable());
        return true;
    }

    /// <inheritdoc/>
    public override string ToString()
    {
        var singles = later.ToLookup(static one => one.Shard, static one => $"+{one.Revision}");
        var shards = revisions.Select((revision, i) => $"{first + i}={revision}{string.Concat(singles[first + i])}");
        var text = $"{(later.IsEmpty ? Format : FormatWithLater)}:{Keyspace}:{ShardCount}:{string.Join(',', shards)}";
        return $"{text}:{CheckOf(text)}";
    }

    /// <inheritdoc/>
    public bool Equals(WatchToken? other) => other is not null && Keyspace == other.Keyspace && ShardCount == other.ShardCount && first == other.first
        && (ReferenceEquals(revisions, other.revisions) || revisions.SequenceEqual(other.revisions)) && later.SetEquals(other.later);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as WatchToken);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Keyspace, ShardCount, first, revisions[^1]);

    // Without the checksum, a lost digit would silently skip changes.
    private static string CheckOf(ReadOnlySpan<char> text)
    {
        var bytes = new byte[Encoding.UTF8.GetByteCount(text)];
        Encoding.UTF8.GetBytes(text, bytes);
        return Crc32.HashToUInt32(bytes).ToString("x8", CultureInfo.InvariantCulture);
    }

    private static bool TryParseNumber(string text, out ulong number) => ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);
}
