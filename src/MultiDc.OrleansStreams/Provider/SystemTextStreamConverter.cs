using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>Stores stream references and handles with System.Text.Json. A reference has the same JSON as with Orleans' converter.</summary>
internal sealed class SystemTextStreamConverter(IServiceProvider services) : JsonConverterFactory
{
    public override bool CanConvert(Type typeToConvert) => typeToConvert.IsGenericType
        && typeToConvert.GetGenericTypeDefinition() is var open
        && (open == typeof(IAsyncStream<>) || open == typeof(StreamSubscriptionHandle<>));

    public override JsonConverter? CreateConverter(Type typeToConvert, JsonSerializerOptions options)
    {
        var item = typeToConvert.GetGenericArguments();
        return (JsonConverter?)(typeToConvert.IsInterface
            ? Activator.CreateInstance(typeof(OfStream<>).MakeGenericType(item), services)
            : Activator.CreateInstance(typeof(OfHandle<>).MakeGenericType(item)));
    }

    private sealed class OfStream<T>(IServiceProvider services) : JsonConverter<IAsyncStream<T>>
    {
        public override IAsyncStream<T> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            var stored = JsonElement.ParseValue(ref reader);
            var provider = services.GetRequiredKeyedService<IStreamProvider>(stored[0].GetString());
            return provider.GetStream<T>(stored[1].Deserialize<StreamId>(options));
        }

        public override void Write(Utf8JsonWriter writer, IAsyncStream<T> value, JsonSerializerOptions options)
        {
            writer.WriteStartArray();
            writer.WriteStringValue(value.ProviderName);
            JsonSerializer.Serialize(writer, value.StreamId, options);
            writer.WriteEndArray();
        }
    }

    private sealed class OfHandle<T> : JsonConverter<StreamSubscriptionHandle<T>>
    {
        public override StreamSubscriptionHandle<T> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            var stored = JsonElement.ParseValue(ref reader);
            var stream = stored[0].Deserialize<IAsyncStream<T>>(options) as DurableStream<T> ?? throw OfOtherProvider();
            return new DurableHandle<T>(stream, stored[1].GetGuid(), stored[2].GetBoolean());
        }

        public override void Write(Utf8JsonWriter writer, StreamSubscriptionHandle<T> value, JsonSerializerOptions options)
        {
            var handle = value as DurableHandle<T> ?? throw OfOtherProvider();
            writer.WriteStartArray();
            JsonSerializer.Serialize<IAsyncStream<T>>(writer, handle.Stream, options);
            writer.WriteStringValue(handle.Id);
            writer.WriteBooleanValue(handle.IsImplicit);
            writer.WriteEndArray();
        }

        private static JsonException OfOtherProvider() => new("System.Text.Json can only store the handles of MultiDc streams.");
    }
}
