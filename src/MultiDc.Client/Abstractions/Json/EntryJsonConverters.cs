using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MultiDc.Json;

/// <summary>
/// Writes an entry with its key and value as text. Bytes that are not UTF-8 become <c>KeyBase64</c> or <c>ValueBase64</c>, as on the
/// command line. It also reads what release 0.2.0 wrote.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class KeyValueEntryJsonConverter : JsonConverter<KeyValueEntry>
{
    /// <inheritdoc/>
    public override KeyValueEntry Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        Read(new(JsonElement.ParseValue(ref reader), options));

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, KeyValueEntry value, JsonSerializerOptions options) =>
        WriteEntry(writer, value, options);

    internal static KeyValueEntry Read(JsonMembers json)
    {
        var isEarlier = json.IsObject(nameof(KeyValueEntry.ModifyRevision));
        return new(
            json.Bytes(nameof(KeyValueEntry.Key), isEarlier), json.Bytes(nameof(KeyValueEntry.Value), isEarlier),
            new(json.Number(nameof(KeyValueEntry.CreateRevision)) ?? 0), new(json.Number(nameof(KeyValueEntry.ModifyRevision)) ?? 0),
            json.Number(nameof(KeyValueEntry.Version)) ?? 0, new(json.Number(nameof(KeyValueEntry.Lease)) ?? 0));
    }

    internal static void WriteEntry(Utf8JsonWriter writer, KeyValueEntry entry, JsonSerializerOptions options)
    {
        writer.WriteStartObject();
        JsonMembers.WriteBytes(writer, nameof(entry.Key), entry.Key.Span, options);
        JsonMembers.WriteBytes(writer, nameof(entry.Value), entry.Value.Span, options);
        writer.WriteNumber(JsonMembers.NameOf(nameof(entry.CreateRevision), options), entry.CreateRevision.Value);
        writer.WriteNumber(JsonMembers.NameOf(nameof(entry.ModifyRevision), options), entry.ModifyRevision.Value);
        writer.WriteNumber(JsonMembers.NameOf(nameof(entry.Version), options), entry.Version);
        if (!entry.Lease.IsNone)
        {
            writer.WriteNumber(JsonMembers.NameOf(nameof(entry.Lease), options), entry.Lease.Value);
        }

        writer.WriteEndObject();
    }
}

/// <summary>Writes a change like <see cref="KeyValueEntryJsonConverter"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WatchEventJsonConverter : JsonConverter<WatchEvent>
{
    /// <inheritdoc/>
    public override WatchEvent Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        var json = new JsonMembers(JsonElement.ParseValue(ref reader), options);
        var entry = json.Find(nameof(WatchEvent.Entry)) is { } found ? KeyValueEntryJsonConverter.Read(new(found, options)) : null;
        return new(
            entry?.Key ?? json.Bytes(nameof(WatchEvent.Key), isBase64: json.IsObject(nameof(WatchEvent.PreviousRevision))), entry,
            json.Number(nameof(WatchEvent.PreviousRevision)) is { } previous ? new Revision(previous) : null);
    }

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, WatchEvent value, JsonSerializerOptions options)
    {
        writer.WriteStartObject();
        JsonMembers.WriteBytes(writer, nameof(value.Key), value.Key.Span, options);
        writer.WritePropertyName(JsonMembers.NameOf(nameof(value.Entry), options));
        if (value.Entry is { } entry)
        {
            KeyValueEntryJsonConverter.WriteEntry(writer, entry, options);
        }
        else
        {
            writer.WriteNullValue();
        }

        if (value.PreviousRevision is { } previous)
        {
            writer.WriteNumber(JsonMembers.NameOf(nameof(value.PreviousRevision), options), previous.Value);
        }

        writer.WriteEndObject();
    }
}
