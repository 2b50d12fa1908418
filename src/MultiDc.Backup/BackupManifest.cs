using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using MultiDc.Access;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>A keyspace in a backup.</summary>
/// <param name="Settings">The keyspace, without its incarnation and its first index.</param>
/// <param name="Revisions">The revision of each shard. A watch that starts here returns what was written since the backup.</param>
/// <param name="Keys">The number of keys.</param>
/// <param name="Leases">When the leases of keys end. Keys whose lease is missing had ended already.</param>
/// <param name="Parts">The files with its keys, in key order.</param>
internal sealed record KeyspaceBackup(
    KeyspaceDescriptor Settings, WatchToken Revisions, long Keys, IReadOnlyDictionary<LeaseOfShard, DateTimeOffset> Leases,
    IReadOnlyList<BackupPart> Parts)
{
    /// <summary>True for a restore point whose shards were read at different moments, even if it has transactions.</summary>
    public bool IsStaggered { get; init; }

    /// <summary>True if its shards are of one instant, even if the whole backup is not. Backups up to 0.6.0 do not say so.</summary>
    public bool IsOneMoment { get; init; }

    public long Bytes => Parts.Sum(static part => (long)part.Bytes);

    /// <summary>The greatest revision of its shards.</summary>
    public Revision LastRevision => new(Revisions.Shards.Max(shard => Revisions.RevisionOf(shard)!.Value.Value));

    /// <summary>True if the keyspace limits the sizes of values or shards.</summary>
    public bool HasLimits => Settings.MaxValueBytes is not null || Settings.MaxShardBytes is not null;
}

/// <summary>
/// What belongs to a complete backup. In the file, each line is a JSON object: the backup, then each keyspace followed by its parts, then
/// the end with the SHA-256 of all lines before it.
/// </summary>
/// <param name="Id">The name of the backup: when it began.</param>
/// <param name="ClusterId">The system that was backed up.</param>
/// <param name="StartedAt">When the backup began.</param>
/// <param name="From">It has all writes that were acknowledged before this.</param>
/// <param name="To">It has no write that began after this.</param>
/// <param name="IsExact">True if all keys are of one instant. Registers never are.</param>
/// <param name="Keyspaces">The keyspaces.</param>
internal sealed record BackupManifest(
    string Id, string ClusterId, DateTimeOffset StartedAt, DateTimeOffset From, DateTimeOffset To, bool IsExact,
    IReadOnlyList<KeyspaceBackup> Keyspaces)
{
    /// <summary>
    /// The format that is written. All formats have the same lines. Format 2 allows a time to live of more than a day, and format 3 allows
    /// registers and transactions.
    /// </summary>
    public const int Format = 3;

    private const int FirstFormat = 1;

    /// <summary>How the files of backups are written. What is missing or null in them is an error.</summary>
    public static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    /// <summary>The roles of users. Null: they are not known.</summary>
    public IReadOnlyList<AccessRole>? Access { get; init; }

    /// <summary>The <see cref="RingSnapshot.Founding"/> of the system. Null if the backup's writer has not recorded it.</summary>
    public ulong? Identity { get; init; }

    public long Keys => Keyspaces.Sum(static keyspace => keyspace.Keys);

    public long Bytes => Keyspaces.Sum(static keyspace => keyspace.Bytes);

    /// <summary>A moment in milliseconds.</summary>
    public static string Precisely(DateTimeOffset moment) =>
        moment.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss.fff 'UTC'", CultureInfo.InvariantCulture);

    public BackupInfo ToInfo() =>
        new(Id, ClusterId, [.. Keyspaces.Select(static one => one.Settings.Name)], Keys, Bytes, From, To, IsExact);

    /// <summary>The settings of a keyspace as they are stored: as in the ring.</summary>
    public static JsonElement ToJson(KeyspaceDescriptor keyspace)
    {
        // In a ring, acceptors have a generation, and that is one of its versions.
        var version = keyspace.HasRegisters ? 1UL : 0;
        var settings = keyspace.Changed.WithoutSplits()
            with { Incarnation = 0, FirstIndex = 0, AcceptorGeneration = version, NextAcceptors = null };
        return JsonDocument.Parse(RingSnapshotJson.Serialize(new(new(version), [], [settings]))).RootElement;
    }

    public static KeyspaceDescriptor FromJson(JsonElement json) =>
        RingSnapshotJson.Deserialize(Encoding.UTF8.GetBytes(json.GetRawText())).Keyspaces is [var keyspace] ? keyspace
            : throw new FormatException("the settings of a keyspace are not those of one");

    public void Write(BackupFolder folder)
    {
        using var content = new MemoryStream();
        Line(new BackupLine("backup", Format, Id, ClusterId, StartedAt, From, To, IsExact, Access, Identity));
        foreach (var keyspace in Keyspaces)
        {
            Line(new KeyspaceLine(
                "keyspace", ToJson(keyspace.Settings), keyspace.Revisions.ToString(), keyspace.Keys,
                keyspace.Leases.OrderBy(static lease => lease.Key.Shard).ThenBy(static lease => lease.Key.Lease)
                    .ToDictionary(static lease => lease.Key.ToString(), static lease => lease.Value),
                keyspace.IsStaggered, keyspace.IsOneMoment && !IsExact));
            foreach (var part in keyspace.Parts)
            {
                Line(new PartLine("part", part.Sha256, part.Bytes, part.Keys, part.Last));
            }
        }

        Line(new EndLine("end", HashOf(content.GetBuffer().AsSpan(0, (int)content.Length))));
        folder.Add(Id, Keyspaces.SelectMany(static keyspace => keyspace.Parts), content.GetBuffer().AsSpan(0, (int)content.Length));

        void Line<T>(T line)
        {
            JsonSerializer.Serialize(content, line, Json);
            content.WriteByte((byte)'\n');
        }
    }

    /// <exception cref="BackupDamagedException">The file is damaged, or of a later version.</exception>
    public static BackupManifest Read(BackupFolder folder, string id)
    {
        var file = folder.ManifestOf(id);
        var line = 0;
        try
        {
            var content = File.ReadAllBytes(file);
            var endAt = content.AsSpan(0, Math.Max(0, content.Length - 1)).LastIndexOf((byte)'\n') + 1;
            var lines = Encoding.UTF8.GetString(content).Split('\n');
            line = 1;
            var head = Parse<BackupLine>(lines[0], "backup");
            if (head.Format is < FirstFormat or > Format)
            {
                throw new BackupDamagedException(
                    $"{file} has format {head.Format}, and this version of multidc reads formats {FirstFormat} to {Format}");
            }

            if (lines is not [.., var last, ""] || !last.StartsWith("""{"type":"end",""", StringComparison.Ordinal))
            {
                throw new BackupDamagedException($"{file} is incomplete: its last line is missing");
            }

            if (Parse<EndLine>(last, "end").Sha256 != HashOf(content.AsSpan(0, endAt)))
            {
                throw new BackupDamagedException($"{file} is damaged: its checksum, in the last line, does not match");
            }

            var keyspaces = new List<KeyspaceBackup>();
            for (line = 2; line < lines.Length - 1; line++)
            {
                if (lines[line - 1].StartsWith("""{"type":"part",""", StringComparison.Ordinal) && keyspaces.Count > 0)
                {
                    var part = Parse<PartLine>(lines[line - 1], "part").ToPart();
                    ((List<BackupPart>)keyspaces[^1].Parts).Add(
                        part.DescribeProblem() is { } problem ? throw new FormatException(problem) : part);
                }
                else
                {
                    keyspaces.Add(Parse<KeyspaceLine>(lines[line - 1], "keyspace").ToKeyspace());
                }
            }

            return new(id, head.ClusterId, head.StartedAt, head.From, head.To, head.IsExact, keyspaces)
            {
                Access = head.Roles,
                Identity = head.Identity,
            };
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new BackupDamagedException($"{file} cannot be read: {exception.Message}");
        }
        catch (Exception exception) when (exception is JsonException or FormatException or OverflowException or ArgumentException)
        {
            throw new BackupDamagedException($"line {line} of {file} is damaged: {exception.Message}");
        }
    }

    private static string HashOf(ReadOnlySpan<byte> content) => Convert.ToHexStringLower(SHA256.HashData(content));

    private static T Parse<T>(string text, string type)
        where T : Line => JsonSerializer.Deserialize<T>(text, Json) is { } line && line.Type == type ? line
            : throw new FormatException($"it is not of type '{type}', or lacks something");

    private abstract record Line([property: JsonPropertyOrder(-1)] string Type);

    private sealed record BackupLine(
        string Type, int Format, string Id, string ClusterId, DateTimeOffset StartedAt,
        DateTimeOffset From, DateTimeOffset To, bool IsExact, IReadOnlyList<AccessRole>? Roles = null,
        ulong? Identity = null) : Line(Type);

    private sealed record KeyspaceLine(
        string Type, JsonElement Ring, string Revisions, long Keys,
        Dictionary<string, DateTimeOffset> Leases,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool IsStaggered = false,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool IsOneMoment = false) : Line(Type)
    {
        public KeyspaceBackup ToKeyspace()
        {
            var settings = FromJson(Ring);
            return settings.DescribeProblem() is { } problem ? throw new FormatException(problem)
                : new(
                    settings,
                    WatchToken.Parse(Revisions),
                    Keys,
                    Leases.ToDictionary(static lease => LeaseOfShard.Parse(lease.Key), static lease => lease.Value),
                    new List<BackupPart>()) { IsStaggered = IsStaggered, IsOneMoment = IsOneMoment };
        }
    }

    private sealed record PartLine(
        string Type, string Sha256, int Bytes, int Keys, byte[] Last) : Line(Type)
    {
        public BackupPart ToPart() => new(Sha256, Bytes, Keys, Last);
    }

    private sealed record EndLine(string Type, string Sha256) : Line(Type);
}
