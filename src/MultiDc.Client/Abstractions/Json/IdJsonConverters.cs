using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MultiDc.Json;

// The converters are public only because source-generated JSON contexts of applications must create them.

/// <summary>Writes the revision of a result as a number. It also reads the object that release 0.2.0 wrote.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RevisionJsonConverter : JsonConverter<Revision>
{
    /// <inheritdoc/>
    public override Revision Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        new(JsonMembers.NumberOf(JsonElement.ParseValue(ref reader)));

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, Revision value, JsonSerializerOptions options) =>
        writer.WriteNumberValue(value.Value);
}

/// <summary>Writes the datacenter of a result as its name. It also reads the object that release 0.2.0 wrote.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class DatacenterJsonConverter : JsonConverter<DatacenterId>
{
    /// <inheritdoc/>
    public override DatacenterId Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        new(JsonMembers.Unwrap(JsonElement.ParseValue(ref reader))?.GetString()!);

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, DatacenterId value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.Value);
}

/// <summary>Writes a token of a watch as its text.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WatchTokenJsonConverter : JsonConverter<WatchToken>
{
    /// <inheritdoc/>
    public override WatchToken Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        WatchToken.TryParse(reader.GetString(), out var token) ? token : throw new JsonException("the text is not a watch token");

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, WatchToken value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.ToString());
}

/// <summary>Writes a token of a scan as its text.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ScanTokenJsonConverter : JsonConverter<ScanToken>
{
    /// <inheritdoc/>
    public override ScanToken Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        ScanToken.TryParse(reader.GetString(), out var token) ? token : throw new JsonException("the text is not a scan token");

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, ScanToken value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.ToString());
}
