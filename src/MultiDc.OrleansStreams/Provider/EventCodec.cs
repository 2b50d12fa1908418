using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;
using MultiDc.OrleansStreams.Storage;
using Orleans.Runtime.Placement;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.WireProtocol;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>Converts items to events and back, together with the request context and the trace of their producer.</summary>
internal sealed class EventCodec(IServiceProvider services)
{
    // These describe the producer's own call. Its call chain, for example, must not let the consumer's calls interleave.
    private static readonly string[] KeysOfCall = ["#CCR", "traceparent", "tracestate", IPlacementDirector.PlacementHintKey];

    // Whoever shows the text escapes it for its own medium.
    private static readonly JsonSerializerOptions ForOperators = new()
    {
        IncludeFields = true,
        ReferenceHandler = ReferenceHandler.IgnoreCycles,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly Serializer serializer = services.GetRequiredService<Serializer>();
    private readonly ConcurrentDictionary<Type, MovedTypes> movedByItemType = new();

    public static Activity? StartPublishing(StreamName stream) =>
        Describe(GlobalGrainMetrics.Spans.StartActivity("stream publish", ActivityKind.Producer), stream);

    /// <summary>The span continues the trace of the first event, and links to those of the others.</summary>
    public static Activity? StartProcessing(StreamName stream, ArraySegment<DeliveredEvent> events)
    {
        if (!GlobalGrainMetrics.Spans.HasListeners())
        {
            return null;
        }

        var producers = events.Select(static one => ActivityContext.TryParse(one.Event.Trace, null, true, out var span) ? span : default)
            .Where(static span => span != default).Distinct().ToArray();
        var links = producers.Skip(1).Select(static span => new ActivityLink(span));
        var parent = producers.FirstOrDefault();
        return Describe(GlobalGrainMetrics.Spans.StartActivity("stream process", ActivityKind.Consumer, parent, links: links), stream);
    }

    public StreamEvent[] Encode<T>(IEnumerable<T> items)
    {
        var entries = RequestContext.Entries
            .Where(static one => !KeysOfCall.Contains(one.Key) && !one.Key.StartsWith("multidc.", StringComparison.OrdinalIgnoreCase))
            .ToDictionary();
        var context = entries.Count == 0 ? [] : serializer.SerializeToArray(entries);
        var trace = Activity.Current is { IdFormat: ActivityIdFormat.W3C } span ? span.Id : null;
        return [.. items.Select(item => new StreamEvent(serializer.SerializeToArray<object?>(item), context, trace))];
    }

    /// <exception cref="UnreadableEventException">The event is not a <typeparamref name="T"/>, or this process lacks a type.</exception>
    public T ItemOf<T>(StreamEvent stored)
    {
        var moved = NamesOnlyKnownTypes(stored.Payload)
            ? null
            : movedByItemType.GetOrAdd(typeof(T), static (type, services) => new(services, type), services);
        try
        {
            return (T)(moved?.Serializer ?? serializer).Deserialize<object>(stored.Payload)!;
        }
        catch (Exception failure)
        {
            var type = EventPayload.TypeNameOf(stored.Payload);
            var missing = moved?.FindMissingIn(stored.Payload);
            if (missing is null && failure is not TypeLoadException)
            {
                throw new UnreadableEventException(
                    $"The event has the type '{type}', which cannot be read as {typeof(T)}. Subscribe with a type that covers all events "
                    + "of the stream, and do not change the types of its members.",
                    failure);
            }

            throw new UnreadableEventException(
                $"The event has the type '{type}', and this process lacks '{missing ?? type}'. If the type is new, deploy it to all "
                + "consumers. If you have renamed it, give it its former full name in an [Alias] attribute.",
                failure);
        }
    }

    public string Describe(StreamEvent stored) => JsonSerializer.Serialize(ItemOf<object>(stored), ForOperators);

    public void ImportContext(StreamEvent stored) =>
        RequestContextExtensions.Import(stored.Context is [] ? null : serializer.Deserialize<Dictionary<string, object>>(stored.Context));

    private static Activity? Describe(Activity? span, StreamName stream) =>
        span?.SetTag("messaging.system", "multidc").SetTag("messaging.destination.name", stream.Text);

    // Orleans reads a type that it cannot find as the type that it expects, also in a member or in an element of a collection.
    private bool NamesOnlyKnownTypes(byte[] payload)
    {
        using var session = serializer.SessionPool.GetSession();
        var reader = Reader.Create(payload, session);
        try
        {
            while (reader.Position < payload.Length)
            {
                var field = reader.ReadFieldHeader();
                if (field is { WireType: not WireType.Extended, SchemaType: SchemaType.Encoded, FieldType: null })
                {
                    return false;
                }

                if (field.WireType != WireType.TagDelimited)
                {
                    reader.SkipField(field);
                }
            }

            return true;
        }
        catch (Exception)
        {
            // An assembly is missing, or a custom codec has its own layout. The careful reader handles both, and reports anything else.
            return false;
        }
    }
}
