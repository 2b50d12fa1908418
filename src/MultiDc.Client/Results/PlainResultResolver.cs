using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client;

/// <summary>Writes all public properties of results, and ignores their JSON attributes. Release 0.2.0 had no such attributes.</summary>
internal sealed class PlainResultResolver : IJsonTypeInfoResolver
{
    private static readonly Dictionary<Type, Func<JsonSerializerOptions, JsonTypeInfo>> Results = new[]
    {
        Of<WriteResult>(), Of<Applied>(), Of<AppliedNumber>(), Of<AppliedBatch>(), Of<AppliedKeepAlive>(), Of<Rejected>(),
        Of<ReadResult>(), Of<ReadServed>(), Of<ReadRejected>(), Of<KeyValueEntry>(), Of<ScanToken>(),
        Of<WatchBatch>(), Of<WatchEvent>(), Of<WatchToken>(),
    }.ToDictionary();

    public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options) =>
        Results.TryGetValue(type, out var describe) ? describe(options) : null;

    private static KeyValuePair<Type, Func<JsonSerializerOptions, JsonTypeInfo>> Of<T>() => new(typeof(T), Describe<T>);

    private static JsonTypeInfo Describe<T>(JsonSerializerOptions options)
    {
        var plain = JsonTypeInfo.CreateJsonTypeInfo<T>(options);
        if (plain.Kind != JsonTypeInfoKind.Object)
        {
            // The application has a converter of its own.
            return plain;
        }

        foreach (var property in typeof(T).GetProperties(BindingFlags.Public | BindingFlags.Instance))
        {
            var member = plain.CreateJsonPropertyInfo(property.PropertyType, Json.JsonMembers.NameOf(property.Name, options));
            member.Get = property.GetValue;
            if (property.PropertyType == typeof(TransactionPart))
            {
                // Release 0.2.0 lacks it, and only a watcher that asks gets one.
                member.ShouldSerialize = static (_, part) => part is not null;
            }

            plain.Properties.Add(member);
        }

        var result = JsonMetadataServices.CreateValueInfo<T>(options, new PlainConverter<T>(plain));
        result.PolymorphismOptions = null;
        return result;
    }

    // A contract that is built by hand cannot call a constructor with parameters. So the usual contracts read.
    private sealed class PlainConverter<T>(JsonTypeInfo<T> plain) : JsonConverter<T>
    {
        private readonly JsonSerializerOptions reading = new(plain.Options) { TypeInfoResolver = new DefaultJsonTypeInfoResolver() };

        public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            JsonSerializer.Deserialize<T>(ref reader, reading);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value, plain);
    }
}
