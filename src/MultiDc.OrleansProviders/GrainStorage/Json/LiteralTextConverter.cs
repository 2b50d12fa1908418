using Newtonsoft.Json;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Keeps the reader from reformatting a grain key that looks like a date, which would make it the key of another grain.</summary>
internal sealed class LiteralTextConverter(JsonConverter inner) : JsonConverter
{
    public override bool CanConvert(Type objectType) => inner.CanConvert(objectType);

    public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer) =>
        inner.WriteJson(writer, value, serializer);

    public override object? ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer)
    {
        var usual = reader.DateParseHandling;
        reader.DateParseHandling = DateParseHandling.None;
        try
        {
            return inner.ReadJson(reader, objectType, existingValue, serializer);
        }
        finally
        {
            reader.DateParseHandling = usual;
        }
    }
}
