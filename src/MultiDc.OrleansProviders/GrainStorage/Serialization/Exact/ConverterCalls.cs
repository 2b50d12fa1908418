using System.Globalization;
using System.Text.RegularExpressions;
using MultiDc.OrleansProviders.GrainStorage.Json;
using Newtonsoft.Json;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;

/// <summary>Lets Newtonsoft.Json convert one value of an exact copy, with the converter of its member or type.</summary>
internal sealed partial class ConverterCalls(JsonSerializerSettings settings, StateBinder binder)
{
    public string Write(object value, JsonConverter? converter)
    {
        var serializer = NewSerializer();
        using var text = new SizeLimitedText();
        using var writer = new DepthLimitedWriter(text, settings.MaxDepth);
        serializer.Serialize(writer, converter is null ? value : new Converted(value, converter));
        return text.ToString();
    }

    public object? Read(string json, Type type, JsonConverter? converter, object? initial, bool isLiteral)
    {
        var serializer = NewSerializer();
        if (isLiteral)
        {
            serializer.DateParseHandling = DateParseHandling.None;
        }

        using var reader = new JsonTextReader(new StringReader(json));
        if (converter is not { CanRead: true })
        {
            return serializer.Deserialize(reader, type);
        }

        serializer.Converters.Insert(0, new Adapter((inner, proxy) => new(converter.ReadJson(inner, type, initial, proxy), converter)));
        return serializer.Deserialize<Converted>(reader)!.Value;
    }

    /// <summary>True if the reader would change a text that looks like a date. Otherwise, the converter may rely on parsed dates.</summary>
    public bool NeedsLiteralText(string json, Type type, JsonConverter? converter)
    {
        return DateLike().IsMatch(json) && !ComesBack(isLiteral: false) && ComesBack(isLiteral: true);

        bool ComesBack(bool isLiteral) =>
            json.Equals(Contracts.TryGet(() => Write(Read(json, type, converter, null, isLiteral)!, converter)));
    }

    [GeneratedRegex(@"\d{4}-\d\d-\d\dT|/Date\(")]
    private static partial Regex DateLike();

    private JsonSerializer NewSerializer()
    {
        var serializer = JsonSerializer.CreateDefault(settings);
        serializer.SerializationBinder = binder;
        serializer.Converters.Insert(0, new Adapter(null));
        return serializer;
    }

    private sealed class SizeLimitedText() : StringWriter(CultureInfo.InvariantCulture)
    {
        // Every token is followed by a single character, such as a comma.
        public override void Write(char value)
        {
            StateTooLargeException.ThrowIfExceeded(GetStringBuilder().Length);
            base.Write(value);
        }
    }

    private sealed record Converted(object? Value, JsonConverter Converter);

    // Only a serializer can apply its settings to a reader or writer, so it has to make the call.
    private sealed class Adapter(Func<JsonReader, JsonSerializer, Converted>? read) : JsonConverter
    {
        public override bool CanConvert(Type objectType) => objectType == typeof(Converted);

        public override object? ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer) =>
            read!(reader, serializer);

        public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer)
        {
            var converted = (Converted)value!;
            converted.Converter.WriteJson(writer, converted.Value, serializer);
        }
    }
}
