using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using MultiDc.Client.Values;

namespace MultiDc.Client;

/// <summary>Converts stored values to .NET types, as JSON or with <see cref="MultiDcClientOptions.ValueSerializer"/>.</summary>
public static class MultiDcClientValueExtensions
{
    /// <summary>Converts the value of an entry to a .NET type, for example after a scan or in a watch.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="client">The client whose serializer is used.</param>
    /// <param name="json">JSON metadata of the type, which can be source-generated. Null: use the client's serializer.</param>
    /// <exception cref="ValueFormatException">The value cannot be converted to this type.</exception>
    public static T ValueAs<T>(this KeyValueEntry entry, IMultiDcClient client, JsonTypeInfo<T>? json = null)
        where T : notnull
    {
        ArgumentNullException.ThrowIfNull(entry);
        ArgumentNullException.ThrowIfNull(client);
        return Read(entry, client.ValueSerializer, json);
    }

    /// <summary>Finds the stored members that the type does not know. Null if there are none, or if the format is not known.</summary>
    internal static KeptMembers? FindKept<T>(KeyValueEntry entry, T value, IValueSerializer serializer, JsonTypeInfo<T>? json)
    {
        if (ShapeOf(serializer, json) is not { Kind: not JsonTypeInfoKind.None } shape)
        {
            return null;
        }

        var stored = json is null && serializer == JsonValueSerializer.Web ? StoredNames.Match(entry.Value, shape) : entry.Value;
        return KeptMembers.Find(stored, value!, shape, () => Write(value, serializer, json));
    }

    /// <exception cref="ValueTooLargeException">The value is too large. Callers turn that into their usual rejection.</exception>
    internal static ReadOnlyMemory<byte> Write<T>(T value, IValueSerializer serializer, JsonTypeInfo<T>? json, KeptMembers? kept)
    {
        var bytes = Write(value, serializer, json);
        return kept is not null && ShapeOf(serializer, json) is { } shape ? kept.AddTo(bytes, value!, shape) : bytes;
    }

    /// <inheritdoc cref="Write{T}(T, IValueSerializer, JsonTypeInfo{T}, KeptMembers)"/>
    internal static ReadOnlyMemory<byte> Write<T>(T value, IValueSerializer serializer, JsonTypeInfo<T>? json)
    {
        if (value is null)
        {
            throw new ArgumentNullException(nameof(value), "a value is not null: delete the key instead");
        }

        if (json is null)
        {
            return serializer.Serialize(value);
        }

        var bytes = LimitedJson.Write(value, json);
        RoundTrip.Require(value, () => JsonSerializer.Deserialize(bytes, json), json);
        return bytes;
    }

    internal static T Read<T>(KeyValueEntry entry, IValueSerializer serializer, JsonTypeInfo<T>? json)
    {
        T? value;
        try
        {
            value = json is null ? serializer.Deserialize<T>(entry.Value) : JsonSerializer.Deserialize(entry.Value.Span, json);
        }
        catch (Exception exception)
        {
            throw new ValueFormatException(entry.Key, typeof(T), exception.Message, exception);
        }

        return value ?? throw new ValueFormatException(entry.Key, typeof(T), "it is null", null);
    }

    private static JsonTypeInfo? ShapeOf<T>(IValueSerializer serializer, JsonTypeInfo<T>? json) =>
        json ?? (serializer as JsonValueSerializer)?.ShapeOf<T>();
}
