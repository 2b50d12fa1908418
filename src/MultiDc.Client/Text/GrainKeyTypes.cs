using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Unicode;
using MultiDc.Client;

namespace MultiDc;

/// <summary>What the keys of a grain class are. A compound key has the type of its first part. The names are a stored format.</summary>
internal enum GrainKeyType
{
    String,
    Integer,
    Guid,
}

/// <summary>A grain that a typed ID can mean.</summary>
/// <param name="Grain">Its ID as Orleans stores it.</param>
/// <param name="KeyType">The type that its key has in this reading.</param>
internal readonly record struct GrainReading(GrainId Grain, GrainKeyType KeyType);

/// <summary>
/// Converts between a grain's ID as Orleans stores it, and as the application writes it. Orleans stores the number 66 as <c>42</c>, and a
/// GUID without dashes. The ID does not say which type its key has, so the silos record that for each class.
/// </summary>
internal sealed class GrainKeyTypes(IReadOnlyDictionary<string, GrainKeyType> types)
{
    private static readonly JsonSerializerOptions Json = new()
    {
        Converters = { new JsonStringEnumConverter<GrainKeyType>(JsonNamingPolicy.CamelCase, allowIntegerValues: false) },
    };

    public static GrainKeyTypes Unknown { get; } = new(new Dictionary<string, GrainKeyType>());

    private static ReadOnlySpan<byte> Header => "1:"u8;

    private IReadOnlyDictionary<string, GrainKeyType> Types => types;

    /// <summary>The key of an application's record.</summary>
    public static string KeyOf(string application) => $"{application}/keytypes";

    /// <summary>A record that is absent or in another format knows no class. Nothing is then guessed.</summary>
    public static GrainKeyTypes Of(KeyValueEntry? record)
    {
        if (record is null || !record.Value.Span.StartsWith(Header))
        {
            return Unknown;
        }

        try
        {
            return new(JsonSerializer.Deserialize<Dictionary<string, GrainKeyType>>(record.Value.Span[Header.Length..], Json) ?? []);
        }
        catch (JsonException)
        {
            return Unknown;
        }
    }

    /// <summary>A user who may not read the record knows no class.</summary>
    public static async Task<GrainKeyTypes> ReadAsync(MultiDcKeyspace keyspace, string application, CancellationToken cancellationToken)
    {
        try
        {
            return Of(await keyspace.GetEntryAsync(KeyOf(application), cancellationToken).ConfigureAwait(false));
        }
        catch (MultiDcRejectedException refusal) when (refusal.Reason == RejectionReason.AccessDenied)
        {
            return Unknown;
        }
    }

    /// <summary>The ID as an application with this key type writes it. It need not be text.</summary>
    public static byte[] Format(GrainId grain, GrainKeyType keyType)
    {
        var key = grain.Key.AsSpan();
        if (Utf8.IsValid(key) && Split(Encoding.UTF8.GetString(key)) is var (first, rest) && Decode(first, keyType) is { } written)
        {
            key = Encoding.UTF8.GetBytes(written + rest);
        }

        return [.. grain.Type.AsSpan(), (byte)'/', .. key];
    }

    /// <summary>Lists the readings for a message, such as "the string '42' (stored as 'order/42'), or the integer …".</summary>
    public static string Describe(IEnumerable<GrainReading> readings) => string.Join(", or ", readings.Select(static one =>
    {
        var key = Format(one.Grain, one.KeyType).AsSpan(one.Grain.Type.AsSpan().Length + 1);
        var type = one.KeyType == GrainKeyType.Guid ? "GUID" : $"{one.KeyType}".ToLowerInvariant();
        return $"the {type} {Shown.Quoted(key)} (stored as {Shown.Quoted($"{one.Grain}")})";
    }));

    /// <summary>Null if no silo has recorded the class. The arguments of a generic class do not matter.</summary>
    public GrainKeyType? TypeOf(GrainType type) => types.TryGetValue($"{type}".Split('[')[0], out var known) ? known : null;

    /// <summary>The ID as the application writes it, or as it is stored if its class is unknown. It need not be text.</summary>
    public byte[] Format(GrainId grain) => Format(grain, TypeOf(grain.Type) ?? GrainKeyType.String);

    public string Show(GrainId grain) => Encoding.UTF8.GetString(Format(grain));

    /// <summary>True if the class is unknown, and the stored key would be another number if the class had integer keys.</summary>
    public bool MayMislead(GrainId grain) =>
        TypeOf(grain.Type) is null && !Format(grain, GrainKeyType.Integer).AsSpan().SequenceEqual(Format(grain, GrainKeyType.String));

    /// <summary>The grains that TYPE/KEY can mean. None if the text has another form, and two if only its author knows.</summary>
    /// <param name="text">What was typed. A stored key that is no decimal number or GUID, such as <c>2A</c>, means itself.</param>
    /// <param name="stated">The key type, if the person has named it. It overrides the record.</param>
    public GrainReading[] Read(string text, GrainKeyType? stated = null)
    {
        if (!GrainId.TryParse(text, out var literal) || literal.Type.AsSpan().IsEmpty)
        {
            return [];
        }

        var (first, rest) = Split($"{literal.Key}");
        var known = stated ?? TypeOf(literal.Type);
        GrainKeyType[] candidates = known is { } only ? [only] : Enum.GetValues<GrainKeyType>();
        var readings = candidates.Select(type => new GrainReading(
            Encode(first, type) is { } stored ? GrainId.Create(literal.Type, stored + rest) : literal, type));
        return [.. readings.DistinctBy(static one => one.Grain)];
    }

    /// <summary>Adds the classes of a silo. Other silos may have other classes, so none is removed.</summary>
    public GrainKeyTypes With(GrainKeyTypes newer) => new(newer.Types.UnionBy(types, static one => one.Key).ToDictionary());

    public byte[] ToRecord()
    {
        var sorted = new SortedDictionary<string, GrainKeyType>(types.ToDictionary(), StringComparer.Ordinal);
        return [.. Header, .. JsonSerializer.SerializeToUtf8Bytes(sorted, Json)];
    }

    // The extension of a compound key includes its plus sign.
    private static (string First, string Extension) Split(string key) =>
        key.IndexOf('+', StringComparison.Ordinal) is >= 0 and var plus ? (key[..plus], key[plus..]) : (key, "");

    private static string? Encode(string written, GrainKeyType type) => type switch
    {
        GrainKeyType.Integer when long.TryParse(written, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) =>
            number.ToString("X", CultureInfo.InvariantCulture),
        GrainKeyType.Guid when Guid.TryParse(written, out var guid) => guid.ToString("N"),
        _ => null,
    };

    // Null unless Orleans would store the result as exactly this text.
    private static string? Decode(string stored, GrainKeyType type)
    {
        var written = type switch
        {
            GrainKeyType.Integer when long.TryParse(stored, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number) =>
                number.ToString(CultureInfo.InvariantCulture),
            GrainKeyType.Guid when Guid.TryParseExact(stored, "N", out var guid) => guid.ToString("D"),
            _ => null,
        };
        return written is not null && Encode(written, type) == stored ? written : null;
    }
}
