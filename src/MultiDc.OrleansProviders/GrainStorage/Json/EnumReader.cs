using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Reads the enums of a state that a version with other values has written.</summary>
internal sealed class EnumReader(EnumTranslation translation) : StringEnumConverter
{
    public override bool CanWrite => false;

    public override object? ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer)
    {
        if (reader.TokenType == JsonToken.Null)
        {
            return null;
        }

        var isNumber = reader.TokenType == JsonToken.Integer;
        var value = base.ReadJson(reader, objectType, existingValue, serializer);
        return isNumber ? translation.Translate(value!) : value;
    }
}
