using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;
using Orleans.Streams;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>
/// Stores a stream reference in grain state. It has the same JSON as Orleans' converter, but asks the named provider for the stream, so a
/// stored reference still works after that provider was replaced.
/// </summary>
internal sealed class NewtonsoftStreamConverter(IServiceProvider services) : JsonConverter
{
    private static readonly MethodInfo GetStream = typeof(IStreamProvider).GetMethod(nameof(IStreamProvider.GetStream))!;

    public override bool CanConvert(Type objectType) => objectType.IsGenericType
        && objectType.GetGenericTypeDefinition() is var open && (open == typeof(IAsyncStream<>) || open == typeof(DurableStream<>));

    public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer)
    {
        var stream = (IAsyncStream)value!;
        writer.WriteStartObject();
        writer.WritePropertyName("streamId");
        serializer.Serialize(writer, stream.StreamId);
        writer.WritePropertyName("providerName");
        writer.WriteValue(stream.ProviderName);
        writer.WritePropertyName("isRewindable");
        writer.WriteValue(stream.IsRewindable);
        writer.WriteEndObject();
    }

    public override object? ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer)
    {
        if (reader.TokenType == JsonToken.Null)
        {
            return null;
        }

        var stored = JObject.Load(reader);
        if (stored["streamId"] is not { } id || stored.Value<string>("providerName") is not { } name)
        {
            throw new JsonSerializationException("A stream reference needs the properties streamId and providerName.");
        }

        return GetStream.MakeGenericMethod(objectType.GetGenericArguments()).Invoke(
            services.GetRequiredKeyedService<IStreamProvider>(name), BindingFlags.DoNotWrapExceptions, binder: null,
            [id.ToObject<StreamId>()], culture: null);
    }
}
