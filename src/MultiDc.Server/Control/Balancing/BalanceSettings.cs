using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MultiDc.Server.Control.Balancing;

/// <summary>
/// What operators have decided about the replicas of a datacenter. The ring's shard keeps it under <c>balance/DATACENTER</c>.
/// </summary>
/// <param name="IsOn">True if replicas are spread evenly over the silos.</param>
/// <param name="MovesAtOnce">How many replicas may move at the same time.</param>
/// <param name="Leaving">The silos that all replicas shall leave, in order.</param>
internal sealed record BalanceSettings(bool IsOn, int MovesAtOnce, ImmutableArray<string> Leaving)
{
    private const int Format = 1;

    /// <summary>How many bytes per second each silo may send when it copies replicas. Null: as in its configuration.</summary>
    public long? BytesPerSecond { get; init; }

    /// <summary>
    /// Nothing moves before an operator says so.
    /// </summary>
    public static readonly BalanceSettings Default = new(false, 4, []);

    /// <summary>The record's key.</summary>
    public static string KeyOf(DatacenterId datacenter) => $"balance/{datacenter}";

    public byte[] Serialize() => JsonSerializer.SerializeToUtf8Bytes(
        new Stored(Format, IsOn, MovesAtOnce, Leaving, BytesPerSecond), StoredSettingsJson.Default.Stored);

    /// <exception cref="FormatException">The bytes are no such settings, or have a later format.</exception>
    public static BalanceSettings Deserialize(ReadOnlySpan<byte> bytes)
    {
        Stored? stored;
        try
        {
            stored = JsonSerializer.Deserialize(bytes, StoredSettingsJson.Default.Stored);
        }
        catch (JsonException exception)
        {
            throw new FormatException("the settings of balancing are not readable", exception);
        }

        return stored is { Format: Format, MovesAtOnce: > 0, Leaving.IsDefault: false, BytesPerSecond: null or > 0 }
            ? new(stored.IsOn, stored.MovesAtOnce, stored.Leaving) { BytesPerSecond = stored.BytesPerSecond }
            : throw new FormatException($"settings of balancing of format {stored?.Format}; this version reads {Format}");
    }

    internal sealed record Stored(int Format, bool IsOn, int MovesAtOnce, ImmutableArray<string> Leaving, long? BytesPerSecond = null);
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(BalanceSettings.Stored))]
internal sealed partial class StoredSettingsJson : JsonSerializerContext;
